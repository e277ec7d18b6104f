"""What this node's daemon knows of the cluster."""

import os

from .command import CommandError
from .files import NODE, PVE, load, read

PID = "/run/pve-cluster.pid"
_MEMBERS = f"{PVE}/.members"


def members():
    """Empty outside a cluster or when the daemon does not run."""
    try:
        return load(_MEMBERS, {})
    except ValueError:
        return {}


def listed():
    """{name: {online, …}} of all nodes of the cluster; empty outside one."""
    return members().get("nodelist", {})


def nodes():
    """The same, and outside a cluster this node alone."""
    return listed() or {NODE: {"online": 1}}


def is_quorate() -> bool:
    """As the cluster filesystem sees it: a node of no cluster is always quorate."""
    is_lost = '"quorate": 0' in read(_MEMBERS)  # as the daemon writes it: nothing to import for this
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
