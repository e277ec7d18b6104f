"""The nodes to which HA may recover a guest although they lack its disks. HA checks no storage (`ha.recovery`)."""

from collections.abc import Collection

from bot.cluster.ha.selection import HaScheduler
from bot.cluster.pve.guests.needs import Disk, GuestNeeds
from bot.cluster.pve.storage.replicas import dataset_of
from bot.cluster.pve.storage.storages import Storages
from bot.core.i18n import Text
from bot.core.names import NodeName


def find_nodes_without_disks(
    ha: HaScheduler, sid: str, home: str, needs: GuestNeeds, storages: Storages, replica_nodes: Collection[NodeName]
) -> list[NodeName]:
    """Only a strict rule keeps HA off a node. It takes a node of lower priority whenever the others are unavailable."""
    rule = ha.node_rule(sid)
    # A start recreates the cloud-init image.
    disks = [disk for disk in needs.disks if disk.is_attached and not (disk.is_cdrom or disk.is_cloudinit)]
    nodes = []
    for node in ha.nodes:
        if node == home or (rule and not rule.allows(node)):
            continue
        if not all(_has_disk(node, disk, storages, replica_nodes) for disk in disks):
            nodes.append(node)
    return nodes


def _has_disk(node: NodeName, disk: Disk, storages: Storages, replica_nodes: Collection[NodeName]) -> bool:
    storage = storages.by_id.get(disk.storage)
    if storage is None:  # the guest cannot start anywhere, which other checks report
        return True
    if storage.is_shared:
        return not storage.nodes or node in storage.nodes
    return node in replica_nodes and bool(dataset_of(disk, storages, node))


PROVIDE_DISKS = Text(
    "Replicate the disks to those nodes, move them to shared storage, or exclude the nodes with a strict HA rule or a "
    "restricted group"
)
