"""`pvecm qdevice`: set up or remove the external vote from corosync-qnetd."""

from .command import CommandError, echo
from .conf_change import ConfChange, wait_until_loaded
from .corosync_conf import cluster_conf, nodes_of
from .members import listed
from .programs import run_checked, run_visible
from .qdevice_certificates import exchange


def set_up(address: str, *, is_forced: bool) -> int:
    conf = cluster_conf()
    nodes = _online_nodes(conf)
    if "device" in conf["quorum"]:
        raise CommandError(
            "Qdevice already configured, must be removed before setting up new one!"
            if is_forced
            else "QDevice already configured!"
        )
    if len(nodes) % 2 and not is_forced:
        raise CommandError("Clusters with an odd node count are not officially supported!")
    exchange(address, nodes, conf["totem"]["cluster_name"], is_forced=is_forced)
    echo("\nINFO: add QDevice to cluster configuration")
    with ConfChange() as change:
        change.conf["quorum"]["device"] = _device(address, is_odd=len(nodes) % 2 == 1)
    wait_until_loaded()
    for node in nodes:
        echo(f"\nINFO: start and enable corosync qdevice daemon on node '{node}'...")
        run_checked("systemctl", "start", "corosync-qdevice", node=node)
        run_checked("systemctl", "enable", "corosync-qdevice", node=node)
    return run_visible("corosync-cfgtool", "-R")


def remove() -> None:
    nodes = _online_nodes(cluster_conf())
    with ConfChange() as change:
        if "device" not in change.conf["quorum"]:
            raise CommandError("No QDevice configured!")
        del change.conf["quorum"]["device"]
    for node in nodes:
        run_checked("rm", "-rf", "/etc/corosync/qdevice", node=node)
    for node in nodes:
        run_checked("systemctl", "stop", "corosync-qdevice", node=node)
        run_checked("systemctl", "disable", "corosync-qdevice", node=node)
    run_visible("corosync-cfgtool", "-R")
    echo("\nRemoved Qdevice.")


def _online_nodes(conf) -> list[str]:
    """Return all node names, or fail if any node is offline."""
    names = [node["name"] for node in nodes_of(conf)]
    for name in names:
        if not listed().get(name, {}).get("online"):
            raise CommandError(f"All nodes must be online! Node {name} is offline, aborting.")
    return names


def _device(address: str, *, is_odd: bool):
    net = {"algorithm": "lms" if is_odd else "ffsplit", "host": address, "tls": "on"}
    return {"model": "net", "net": net} | ({} if is_odd else {"votes": "1"})
