"""The shared storages that fail with a node: those that it serves itself, and Ceph pools that need it."""

import re
from collections.abc import Collection, Iterator
from dataclasses import dataclass, replace

from bot.cluster.impact.facts import ImpactFacts
from bot.cluster.pve.ceph import Ceph
from bot.cluster.pve.storage.storages import Storage, Storages
from bot.cluster.pveceph.copies import count_copies, estimate_copies
from bot.cluster.pveceph.crush import CephCrushMap
from bot.cluster.pveceph.followups import with_retry
from bot.cluster.pveceph.health import CephStatus, cluster_status, describe_status
from bot.cluster.pveceph.maps import CephOsdMap, CephPlacementGroups, CephQuorum
from bot.core.action import NOT_QUERIED, FactGroup, Finding, FollowupReads, PerNode, Severity, Subject
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text
from bot.core.names import NodeName

_SERVER_OPTIONS = ("server", "server2", "portal", "portals", "monhost")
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
        unknown: Why the maps could not be read. The fields above are then meaningless.
        has_manager: Whether a manager is active now. If not, the pools are judged by the OSD and CRUSH maps.
        loses_manager: Whether the node runs the only manager.
        unknown_pools: The pools that are not known to be either available or blocked.
    """

    monitors: int = 0
    monitors_left: int = 0
    osds: tuple[int, ...] = ()
    blocked_pools: tuple[str, ...] = ()
    lost_pools: tuple[str, ...] = ()
    cephfs_pools: tuple[str, ...] = ()
    has_mds: bool = True
    unknown: Text | None = None
    has_manager: bool = True
    loses_manager: bool = False
    unknown_pools: tuple[str, ...] = ()

    @property
    def has_quorum(self) -> bool:
        return 2 * self.monitors_left > self.monitors

    @property
    def keeps_manager(self) -> bool:
        return self.has_manager and not self.loses_manager


@dataclass(frozen=True)
class CephReads(FactGroup):
    """The Ceph reads of `ImpactFacts`, for a command that needs none of the others."""

    ceph_status: PerNode[CephStatus] = NOT_QUERIED
    ceph_quorum: PerNode[CephQuorum] = NOT_QUERIED
    ceph_daemons: PerNode[Ceph] = NOT_QUERIED
    ceph_osds: PerNode[CephOsdMap] = NOT_QUERIED
    ceph_groups: PerNode[CephPlacementGroups] = NOT_QUERIED
    ceph_crush: PerNode[CephCrushMap] = NOT_QUERIED

    @staticmethod
    def followups(node: NodeName) -> FollowupReads:
        """Request everything in one round. Without a manager, the placement groups time out and CRUSH is used."""
        return {
            "ceph_status": {node: CephStatus.ARGV},
            "ceph_quorum": {node: CephQuorum.ARGV},
            "ceph_daemons": {node: Ceph.ARGV},
            "ceph_osds": {node: CephOsdMap.ARGV},
            "ceph_groups": {node: CephPlacementGroups.ARGV},
            "ceph_crush": {node: CephCrushMap.ARGV},
        }

    def assess(self, lost: Collection[NodeName]) -> CephImpact | None:
        """Assess the loss of all these nodes at once. Return None if Ceph is not set up."""
        status = cluster_status(self.ceph_status)
        if status:
            return _assess_loss(self, status, lost)
        errors = list(self.ceph_status.errors.values())
        if errors:
            return CephImpact(unknown=errors[0])
        return None


def assess_ceph(facts: ImpactFacts, lost: NodeName) -> CephImpact | None:
    """Return None if no node runs Ceph."""
    status = cluster_status(with_retry(facts.ceph_status, facts.ceph_retry))
    if status is not None:
        return _assess_loss(facts, status, (lost,))
    # Every read of an offline node fails, so only the error of a member can hide a running Ceph.
    member_errors = [error for node, error in facts.ceph_status.errors.items() if node in facts.views.ring]
    if not member_errors:
        return None
    if any(_is_local_ceph(storage) for storage in _enabled(facts).values()):
        return CephImpact(unknown=member_errors[0])
    return None


def _assess_loss(facts: ImpactFacts | CephReads, status: CephStatus, lost: Collection[NodeName]) -> CephImpact:
    daemons = facts.ceph_daemons.any
    osd_map = facts.ceph_osds.any
    groups = facts.ceph_groups.any
    crush = facts.ceph_crush.any
    if not status.health or daemons is None or osd_map is None or not (groups or crush):
        return CephImpact(unknown=_why_unread(facts, status), has_manager=status.details.has_manager)

    lost_daemons: set[str] = set()
    for node in lost:
        lost_daemons.update(daemons.on(node))
    lost_osds = sorted(int(name.removeprefix("osd.")) for name in lost_daemons if name.startswith("osd."))
    surviving_types = _surviving_daemon_types(daemons, lost_daemons)
    has_manager = groups is not None  # only an active manager lists the placement groups
    runs_manager = any(name.startswith("mgr.") for name in lost_daemons)
    impact = CephImpact(
        monitors=status.monitors,
        monitors_left=_count_monitors_left(facts.ceph_quorum, status, lost_daemons),
        osds=tuple(lost_osds),
        cephfs_pools=tuple(pool.name for pool in osd_map.pools.values() if pool.is_cephfs),
        has_mds="mds" in surviving_types,
        has_manager=has_manager,
        loses_manager=has_manager and runs_manager and "mgr" not in surviving_types,
    )
    if groups:
        return _judge_by_groups(impact, osd_map, groups)
    return _judge_by_crush(impact, osd_map, crush or CephCrushMap())


def _surviving_daemon_types(daemons: Ceph, lost_daemons: Collection[str]) -> set[str]:
    types: set[str] = set()
    for names in daemons.by_node.values():
        types.update(name.partition(".")[0] for name in names if name not in lost_daemons)
    return types


def _count_monitors_left(quorums: PerNode[CephQuorum], status: CephStatus, lost_daemons: Collection[str]) -> int:
    """Count only monitors that are in quorum now: one that is down already cannot help."""
    names = next((quorum.names for quorum in quorums.by_node.values() if quorum.names), status.details.quorum)
    return sum(f"mon.{name}" not in lost_daemons for name in names)


def _why_unread(facts: ImpactFacts | CephReads, status: CephStatus) -> Text:
    for read in (facts.ceph_daemons, facts.ceph_osds, facts.ceph_groups, facts.ceph_crush):
        if status.health and read.errors:
            return next(iter(read.errors.values()))
    return describe_status(status)


def _judge_by_groups(impact: CephImpact, osd_map: CephOsdMap, groups: CephPlacementGroups) -> CephImpact:
    blocked = []
    lost = []
    unknown = []
    for pool_id, copies_left in count_copies(osd_map, groups, impact.osds).items():
        pool = osd_map.pools[pool_id]
        # A group that no OSD has reported to a new manager has no acting set, whatever its copies.
        if groups.has_state(pool_id, "unknown"):
            unknown.append(pool.name)
            continue
        if copies_left < pool.min_size or groups.has_state(pool_id, "down", "incomplete"):
            blocked.append(pool.name)
        if not copies_left:
            lost.append(pool.name)
    return replace(impact, blocked_pools=tuple(blocked), lost_pools=tuple(lost), unknown_pools=tuple(unknown))


def _judge_by_crush(impact: CephImpact, osd_map: CephOsdMap, crush: CephCrushMap) -> CephImpact:
    """Call no pool blocked or lost: the maps give only an estimate of its copies."""
    down_osds = osd_map.down.union(impact.osds)
    copies = estimate_copies(osd_map, crush, down_osds)
    unproven = [pool.name for pool_id, pool in osd_map.pools.items() if copies[pool_id] < pool.min_size]
    return replace(impact, unknown_pools=tuple(unproven))


def check_manager(ceph: CephImpact | None, lost: NodeName) -> Iterator[Finding]:
    """Warn if Ceph has no manager, or would have none without `lost`."""
    if ceph and not ceph.has_manager:
        yield Finding(Severity.WARNING, _NO_MANAGER if ceph.unknown else _ESTIMATED, _CREATE_MANAGER)
    elif ceph and ceph.loses_manager:
        yield Finding(Severity.WARNING, _ONLY_MANAGER.format(node=lost), _CREATE_STANDBY, subject=Subject((lost,)))


def find_storage_losses(facts: ImpactFacts, lost: NodeName, ceph: CephImpact | None) -> dict[str, StorageLoss]:
    """Return the storages that the other nodes cannot use without `lost`, by ID."""
    losses: dict[str, StorageLoss | None] = {}
    addresses = facts.addresses_of(lost)
    enabled = _enabled(facts)
    for id_, storage in enabled.items():
        if _is_served_by(storage, lost, addresses):
            # The servers of a Ceph storage are its monitors, which hold no disks.
            loses_data = storage.type not in _CEPH_TYPES
            losses[id_] = StorageLoss(SERVED.format(storage=id_, node=lost), loses_data=loses_data)
        elif ceph and _is_local_ceph(storage):
            losses[id_] = _ceph_loss(id_, storage, ceph)

    # LVM on an iSCSI volume fails with the storage of that volume.
    for id_, storage in enabled.items():
        losses.setdefault(id_, losses.get(_base_of(storage)))
    return {id_: loss for id_, loss in losses.items() if loss}


def find_served_storages(storages: Storages, node: NodeName, addresses: Collection[str]) -> set[str]:
    """Return the storages whose only server is `node`, and the LVM storages on top of them."""
    served = {id_ for id_, storage in storages.by_id.items() if _is_served_by(storage, node, addresses)}
    return served.union(id_ for id_, storage in storages.by_id.items() if _base_of(storage) in served)


def _base_of(storage: Storage) -> str:
    return storage.options.get("base", "").partition(":")[0]


def _enabled(facts: ImpactFacts) -> dict[str, Storage]:
    return {id_: storage for id_, storage in facts.model.storages.by_id.items() if not storage.is_disabled}


def _is_local_ceph(storage: Storage) -> bool:
    return storage.type in _CEPH_TYPES and "monhost" not in storage.options


def _is_served_by(storage: Storage, node: NodeName, addresses: Collection[str]) -> bool:
    """Return whether every server of the storage is `node`."""
    hosts = _server_hosts(storage)
    if not hosts:
        return False
    return all(host in addresses or host.partition(".")[0] == node.lower() for host in hosts)


def _server_hosts(storage: Storage) -> list[str]:
    """Return the names or addresses of the storage's servers, without ports."""
    hosts = []
    for option in _SERVER_OPTIONS:
        for server in re.findall(r"[^\s,;]+", storage.options.get(option, "")):
            match = _HOST.fullmatch(server)
            if match:
                hosts.append(match[match.lastindex or 0].lower())
    return hosts


def _pools_of(storage: Storage, ceph: CephImpact) -> tuple[str, ...]:
    if storage.type == "cephfs":
        return ceph.cephfs_pools
    return storage.options.get("pool", "rbd"), storage.options.get("data-pool", "")


def _ceph_loss(id_: str, storage: Storage, ceph: CephImpact) -> StorageLoss | None:
    if ceph.unknown:
        return StorageLoss(_WITH_CAUSE.format(loss=CEPH_UNKNOWN.format(storage=id_), why=ceph.unknown), is_unknown=True)
    pools = _pools_of(storage, ceph)
    # A blocked pool comes first, because no other cause can mean that data is lost.
    blocked = [pool for pool in pools if pool in ceph.blocked_pools]
    if blocked:
        loses_data = not set(blocked).isdisjoint(ceph.lost_pools)
        return StorageLoss(BELOW_MIN_SIZE.format(storage=id_, pool=blocked[0]), loses_data=loses_data)
    if not ceph.has_quorum:
        return StorageLoss(NO_MONITOR_QUORUM.format(storage=id_))
    if storage.type == "cephfs" and not ceph.has_mds:
        return StorageLoss(NO_MDS.format(storage=id_))
    unknown = [pool for pool in pools if pool in ceph.unknown_pools]
    if unknown:
        text = _POOL_UNREPORTED if ceph.has_manager else _POOL_NEEDS_MANAGER
        return StorageLoss(text.format(storage=id_, pool=unknown[0]), is_unknown=True)
    return None


SERVED = Text("storage {storage} is served by {node}")
CEPH_UNKNOWN = Text("storage {storage} is on Ceph, which could not be checked")
_WITH_CAUSE = Text("{loss} ({why})")
BELOW_MIN_SIZE = Text("storage {storage} is blocked: Ceph pool {pool} is below min_size")
NO_MONITOR_QUORUM = Text("storage {storage} is blocked: the Ceph monitors have no quorum")
NO_MDS = Text("storage {storage} is blocked: no Ceph metadata server is left")
_POOL_UNREPORTED = Text("storage {storage} may be blocked: Ceph pool {pool} has placement groups in an unknown state")
_POOL_NEEDS_MANAGER = Text(
    "storage {storage} may be blocked: only a Ceph manager can tell whether pool {pool} has enough copies"
)
_NO_MANAGER = Text(
    "Ceph has no active manager, so its placement groups cannot be checked",
    code="ceph.no-manager",
    traits=FindingTrait.ABOUT_CEPH,
)
_ESTIMATED = Text(
    "Ceph has no active manager, so its pools were judged by the OSD map. A pool that was already degraded may still "
    "be blocked",
    code="ceph.judged-without-manager",
    traits=FindingTrait.ABOUT_CEPH,
)
_CREATE_MANAGER = Text("To check the placement groups, run `pveceph mgr create` on a Ceph node that has no manager")
_ONLY_MANAGER = Text(
    "{node} runs the only Ceph manager. Guests do not need one, but without it Ceph cannot report the state of its data",
    code="ceph.only-manager",
    traits=FindingTrait.ABOUT_CEPH,
)
_CREATE_STANDBY = Text("Add a standby: run `pveceph mgr create` on another Ceph node")
