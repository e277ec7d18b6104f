"""`pvecm delnode`: a node leaves the cluster's corosync.conf."""

import os
from contextlib import suppress

from .command import CommandError
from .conf_change import LOCK, ConfChange, wait_until_loaded
from .files import CONF, NODE
from .members import require_quorum
from .programs import run, run_visible


def remove(name: str) -> None:
    """Remove a node given by name or address."""
    is_clustered, unknown = os.path.isfile(CONF), f"Node/IP: {name} is not a known host of the cluster."
    if name == NODE and is_clustered:
        raise CommandError("Cannot delete myself from cluster!")
    require_quorum()
    if not is_clustered:
        raise CommandError(unknown, 2)
    with ConfChange() as change:
        nodes = change.conf["nodelist"]["node"]
        found = [node for node in nodes if name in (node["name"], node.get("ring0_addr"), node.get("ring1_addr"))]
        if not found:
            raise CommandError(unknown)
        run_visible("corosync-cfgtool", "-k", found[0]["nodeid"])
        nodes.remove(found[0])
        change.leaves_lock = True
    # pmxcfs reloads corosync before the write returns (pve-cluster 9.1.6, dcdb.c). If that costs the quorum, the unlock
    # fails silently (recording: delnode-on-lone-survivor-leaves-lock.txt).
    wait_until_loaded()
    if run("corosync-quorumtool", "-s").returncode == 0:
        with suppress(OSError):
            os.rmdir(LOCK)
