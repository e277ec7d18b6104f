"""The shared storages that fail with a node: those that it serves itself, and Ceph pools that need it."""

from __future__ import annotations

import re
from collections.abc import Collection
from dataclasses import dataclass

from bot.cluster.impact.facts import ImpactFacts
from bot.cluster.pve.storages import Storage
from bot.cluster.pveceph.health import NOT_RESPONDING, cluster_status
from bot.core.i18n import Text
from bot.core.names import NodeName

_SERVER_OPTIONS = ("server", "server2", "portal", "monhost")
_CEPH_TYPES = frozenset({"rbd", "cephfs"})
_HOST = re.compile(r"\[(.+)\](?::\d+)?|([^:]+):\d+|(.+)")


@dataclass(frozen=True)
class StorageLoss:
    """Why a storage is unusable, or with `is_unknown` why that could not be checked.

    Attributes:
        loses_data: Whether the only copy of some data is on the node.
    """

    why: Text
    loses_data: bool = False
    is_unknown: bool = False


@dataclass(frozen=True)
class CephImpact:
    """Ceph without one node.

    Attributes:
        monitors_left: The monitors in quorum on the other nodes, of `monitors` in all.
        osds: The node's OSDs.
        blocked_pools: The pools in which a placement group has fewer than `min_size` OSDs left.
        lost_pools: Those in which one has none left.
        cephfs_pools: The pools of all file systems.
        unknown: Why the maps could not be read. The other fields are then meaningless.
    """

    monitors: int = 0
    monitors_left: int = 0
    osds: tuple[int, ...] = ()
    blocked_pools: tuple[str, ...] = ()
    lost_pools: tuple[str, ...] = ()
    cephfs_pools: tuple[str, ...] = ()
    has_mds: bool = True
    unknown: Text | None = None

    @property
    def has_quorum(self) -> bool:
        return 2 * self.monitors_left > self.monitors


def assess_ceph(facts: ImpactFacts, lost: NodeName) -> CephImpact | None:
    """Return None if no node runs Ceph."""
    status = cluster_status(facts.ceph_status)
    if status is None:
        unread = [why for node, why in facts.ceph_status.errors.items() if node in facts.views.ring]
        return CephImpact(unknown=unread[0]) if unread and any(map(_is_local_ceph, _enabled(facts).values())) else None
    daemons, osd_map, groups = facts.ceph_daemons.any, facts.ceph_osds.any, facts.ceph_groups.any
    if daemons is None or osd_map is None or groups is None:
        reads = (facts.ceph_daemons, facts.ceph_osds, facts.ceph_groups)
        return CephImpact(unknown=next((why for read in reads for why in read.errors.values()), NOT_RESPONDING))
    own = {name for host, names in daemons.by_node.items() if host.partition(".")[0] == lost for name in names}
    others = {name for names in daemons.by_node.values() for name in names} - own
    osds = sorted(int(name.removeprefix("osd.")) for name in own if name.startswith("osd."))
    up = osd_map.up.difference(osds)
    copies = {
        pool: min(len(acting & up) for acting in groups.acting[id_])
        for id_, pool in osd_map.pools.items()
        if id_ in groups.acting
    }
    in_quorum = next((quorum.names for quorum in facts.ceph_quorum.by_node.values() if quorum.names), frozenset())
    return CephImpact(
        status.monitors,
        sum(f"mon.{name}" not in own for name in in_quorum),
        tuple(osds),
        tuple(pool.name for pool, left in copies.items() if left < pool.min_size),
        tuple(pool.name for pool, left in copies.items() if not left),
        tuple(pool.name for pool in copies if pool.is_cephfs),
        has_mds=any(name.startswith("mds.") for name in others),
    )


def find_storage_losses(facts: ImpactFacts, lost: NodeName, ceph: CephImpact | None) -> dict[str, StorageLoss]:
    """Return the storages that the other nodes cannot use without `lost`, by ID."""
    found: dict[str, StorageLoss | None] = {}
    addresses, enabled = facts.addresses_of(lost), _enabled(facts)
    for id_, storage in enabled.items():
        if _is_served_by(storage, lost, addresses):
            found[id_] = StorageLoss(SERVED.format(storage=id_, node=lost), loses_data=storage.type not in _CEPH_TYPES)
        elif ceph and _is_local_ceph(storage):
            found[id_] = _ceph_loss(id_, storage, ceph)
    for id_, storage in enabled.items():  # LVM on an iSCSI volume
        found.setdefault(id_, found.get(storage.options.get("base", "").partition(":")[0]))
    return {id_: loss for id_, loss in found.items() if loss}


def _enabled(facts: ImpactFacts) -> dict[str, Storage]:
    return {id_: storage for id_, storage in facts.model.storages.by_id.items() if not storage.is_disabled}


def _is_local_ceph(storage: Storage) -> bool:
    return storage.type in _CEPH_TYPES and "monhost" not in storage.options


def _is_served_by(storage: Storage, node: NodeName, addresses: Collection[str]) -> bool:
    words = (word for key in _SERVER_OPTIONS for word in re.findall(r"[^\s,;]+", storage.options.get(key, "")))
    hosts = [match[match.lastindex or 0].lower() for word in words if (match := _HOST.fullmatch(word))]
    return bool(hosts) and all(host in addresses or host.partition(".")[0] == node.lower() for host in hosts)


def _ceph_loss(id_: str, storage: Storage, ceph: CephImpact) -> StorageLoss | None:
    if ceph.unknown:
        return StorageLoss(CEPH_UNKNOWN.format(storage=id_), is_unknown=True)
    is_cephfs, options = storage.type == "cephfs", storage.options
    pools = ceph.cephfs_pools if is_cephfs else (options.get("pool", "rbd"), options.get("data-pool", ""))
    if blocked := [pool for pool in pools if pool in ceph.blocked_pools]:
        loses_data = not set(blocked).isdisjoint(ceph.lost_pools)
        return StorageLoss(BELOW_MIN_SIZE.format(storage=id_, pool=blocked[0]), loses_data=loses_data)
    if not ceph.has_quorum:
        return StorageLoss(NO_MONITOR_QUORUM.format(storage=id_))
    return StorageLoss(NO_MDS.format(storage=id_)) if is_cephfs and not ceph.has_mds else None


SERVED = Text("storage {storage} is served by {node}")
CEPH_UNKNOWN = Text("storage {storage} is on Ceph, which could not be checked")
BELOW_MIN_SIZE = Text("storage {storage} is blocked: Ceph pool {pool} is below min_size")
NO_MONITOR_QUORUM = Text("storage {storage} is blocked: the Ceph monitors have no quorum")
NO_MDS = Text("storage {storage} is blocked: no Ceph metadata server is left")
