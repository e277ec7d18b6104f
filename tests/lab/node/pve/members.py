"""Cluster membership as this node's pmxcfs reports it."""

import os

from .command import CommandError
from .files import NODE, PVE, load, read

PID = "/run/pve-cluster.pid"
_MEMBERS = f"{PVE}/.members"


def members():
    """Return the parsed .members file, or an empty dict if it is unavailable."""
    try:
        return load(_MEMBERS, {})
    except ValueError:
        return {}


def listed():
    """{name: {online, …}} of all nodes of the cluster; empty outside one."""
    return members().get("nodelist", {})


def nodes():
    """Return the listed nodes, or only this node if it is standalone."""
    return listed() or {NODE: {"online": 1}}


def is_quorate() -> bool:
    """Return whether pmxcfs is quorate. A standalone node always is."""
    is_lost = '"quorate": 0' in read(_MEMBERS)  # avoids importing json
    return not is_lost and os.access(f"{PVE}/priv", os.W_OK) and not is_read_only()


def is_read_only() -> bool:
    return bool(os.statvfs(PVE).f_flag & os.ST_RDONLY)


def require_quorum() -> None:
    if not is_quorate():
        raise CommandError("cluster not ready - no quorum?")


def require_daemon() -> None:
    pid = read(PID).strip()
    if not pid or not os.path.exists(f"/proc/{pid}"):
        refused = "".join(f"ipcc_send_rec[{number}] failed: Connection refused\n" for number in (1, 2, 3))
        raise CommandError(f"{refused}Unable to load access control list: Connection refused", 111)
