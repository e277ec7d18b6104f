"""The reads behind an impact assessment. Their number does not depend on the number of guests."""

from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from functools import cached_property

from bot.cluster.changes.guest_runs import find_arrivals
from bot.cluster.ha.facts import HaFacts, followup_guests
from bot.cluster.ha.log import FenceLog
from bot.cluster.ha.selection import HaScheduler
from bot.cluster.health.reads import NO_ANSWERS
from bot.cluster.host.file_systems import FileSystems
from bot.cluster.host.network.addresses import Addresses
from bot.cluster.host.root_disk import RootDisk, RootInodes
from bot.cluster.host.services import Daemons
from bot.cluster.impact.found_disks import DiskListings
from bot.cluster.node_verdict import NodeVerdict
from bot.cluster.placement import facts as placement
from bot.cluster.placement.facts import PlacementFacts
from bot.cluster.placement.guest import Guest
from bot.cluster.placement.model import ClusterModel
from bot.cluster.pve.ceph import Ceph
from bot.cluster.pve.guests.index import GuestIndex
from bot.cluster.pve.pools import ZfsErrors, ZfsPools
from bot.cluster.pve.resources import Resources
from bot.cluster.pve.storage.datasets import ZfsDatasets
from bot.cluster.pve.storage.local_volumes import LocalVolumes
from bot.cluster.pve.storage.replicas import Replica, ReplicaEvidence, ReplicaSnapshots, find_replicas, replica_reads
from bot.cluster.pve.storage.replication import Replication, ReplicationStates
from bot.cluster.pve.storage.storages import Storages
from bot.cluster.pve.tasks.running import Tasks
from bot.cluster.pveceph.crush import CephCrushMap
from bot.cluster.pveceph.followups import retry_query
from bot.cluster.pveceph.health import CephStatus
from bot.cluster.pveceph.maps import CephOsdMap, CephPlacementGroups, CephQuorum, with_longer_limit
from bot.cluster.quorum.views import ClusterViews
from bot.core.action import NOT_QUERIED, FollowupReads, PerNode
from bot.core.bmc import BmcState
from bot.core.i18n import Text
from bot.core.names import NodeName


@dataclass(frozen=True)
class ImpactFacts(HaFacts):
    """Derive an action's facts from this class, or hold it in a field."""

    storages: PerNode[Storages] = NO_ANSWERS
    replication: PerNode[Replication] = NO_ANSWERS
    addresses: PerNode[Addresses] = NO_ANSWERS
    ceph_status: PerNode[CephStatus] = NO_ANSWERS
    ceph_quorum: PerNode[CephQuorum] = NO_ANSWERS
    ceph_daemons: PerNode[Ceph] = NOT_QUERIED
    ceph_osds: PerNode[CephOsdMap] = NOT_QUERIED
    ceph_groups: PerNode[CephPlacementGroups] = NOT_QUERIED
    index: PerNode[GuestIndex] = NOT_QUERIED
    snapshots: PerNode[ReplicaSnapshots] = NOT_QUERIED
    fence_logs: PerNode[FenceLog] = NOT_QUERIED
    placement: PlacementFacts = field(default_factory=PlacementFacts)
    pools: PerNode[ZfsPools] = field(default=NOT_QUERIED, kw_only=True)
    pool_errors: PerNode[ZfsErrors] = field(default=NOT_QUERIED, kw_only=True)
    datasets: PerNode[ZfsDatasets] = field(default=NOT_QUERIED, kw_only=True)
    replication_states: PerNode[ReplicationStates] = field(default=NOT_QUERIED, kw_only=True)
    tasks: PerNode[Tasks] = field(default=NOT_QUERIED, kw_only=True)
    ceph_crush: PerNode[CephCrushMap] = field(default=NOT_QUERIED, kw_only=True)
    ceph_retry: PerNode[CephStatus] = field(default=NOT_QUERIED, kw_only=True)
    volumes: PerNode[LocalVolumes] = field(default=NOT_QUERIED, kw_only=True)
    # The collector judges the targets' fitness from these.
    daemons: PerNode[Daemons] = field(default=NO_ANSWERS, kw_only=True)
    root_disks: PerNode[RootDisk] = field(default=NO_ANSWERS, kw_only=True)
    root_inodes: PerNode[RootInodes] = field(default=NO_ANSWERS, kw_only=True)
    file_systems: PerNode[FileSystems] = field(default=NO_ANSWERS, kw_only=True)

    @cached_property
    def scheduler(self) -> HaScheduler:
        return super().scheduler.with_balancer(self.placement.balancer)

    @cached_property
    def model(self) -> ClusterModel:
        return ClusterModel(
            self._named_resources().with_processes(self.placement.processes),
            self._prefer_main_partition(self.storages) or Storages(),
            self._prefer_main_partition(self.replication) or Replication(),
            self.scheduler,
            self.placement,
            fitness=self.views.fitness,
            arrivals=find_arrivals(self.views),
        )

    def _named_resources(self) -> Resources:
        """Add the names, which the API forgets five minutes after a node fails."""
        resources, known = self.resources.any or Resources(), self.index.any.by_id if self.index.any else {}
        unnamed = (guest for guest in resources.guests.values() if not guest.name and guest.id in known)
        named = {guest.id: replace(guest, name=known[guest.id].name) for guest in unnamed}
        return replace(resources, guests={**resources.guests, **named})

    @cached_property
    def online(self) -> tuple[NodeName, ...]:
        """The members of the main partition, ordered by ID."""
        views = self.views
        return tuple(node for node in self.nodes if views.online(node))

    @cached_property
    def replicas(self) -> Mapping[int, Mapping[NodeName, Replica]]:
        model = self.model
        homes = {id_: guest.node for id_, guest in model.resources.guests.items()}
        evidence = ReplicaEvidence(self.pools, self.datasets, homes, (self.tasks.any or Tasks()).replaced_s)
        return find_replicas(model.needs, model.replication, model.storages, self.snapshots, evidence)

    @cached_property
    def disk_listings(self) -> DiskListings:
        return DiskListings(
            storages=self.model.storages,
            replication=self.model.replication,
            states=self.replication_states,
            snapshots=self.snapshots,
            volumes=self.volumes,
            replaced_s=(self.tasks.any or Tasks()).replaced_s,
        )

    @property
    def unread(self) -> Text | None:
        """Why the guests, storages, replication jobs or HA configuration could not be read, if so."""
        ring = self.views.ring
        for read in (self.resources, self.storages, self.replication, self.services, self.rules, self.ha):
            if ring.keys().isdisjoint(read.by_node):
                return next((why for node, why in read.errors.items() if node in ring), NO_MEMBER)
        return None

    @cached_property
    def now_s(self) -> int:
        """The time of the reads, by the bot's clock."""
        times = [read.asked_at_s for read in self.lrm.by_node.values()]
        return max([0, *times, *(read.asked_at_s for read in self.snapshots.by_node.values())])

    @property
    def bmc_states(self) -> PerNode[BmcState]:
        """What the BMCs report. A subclass that reads them overrides this."""
        return NOT_QUERIED

    @cached_property
    def views(self) -> ClusterViews:
        other_reads = (self.identity, self.clocks)
        return self.build_views(bmc=self.bmc_states, other_reads=other_reads)

    def verdict(self, node: NodeName) -> NodeVerdict:
        return self.views.verdict(node)

    def responds(self, node: NodeName) -> bool:
        return self.verdict(node).responds

    def addresses_of(self, node: NodeName) -> frozenset[str]:
        """Return the node's addresses. Of a dead node, only those in corosync.conf and .members are known."""
        addresses, file = self.addresses.by_node.get(node), self.views.file
        links = file.nodes[node].addresses.values() if file and node in file.nodes else ()
        listed = (members.nodes[node].address for members in self.members.by_node.values() if node in members.nodes)
        return frozenset((*(addresses.reachable if addresses else ()), *links, *listed)) - {""}

    def guests_on(self, node: NodeName) -> tuple[Guest, ...]:
        """Return the guests and templates whose configuration belongs to `node`, ordered by ID."""
        return tuple(filter(None, (self.model.guest(resident.id) for resident in self.model.residents(node))))

    def guests_without_disks(self, node: NodeName) -> tuple[Guest, ...]:
        """Return the unreplicated guests that HA has moved elsewhere, while their disks stayed on `node`."""
        replicated = {job.guest for job in self.model.replication.jobs}
        guests = []
        for entry in self.views.measures.recovered:
            guest = self.model.guest(entry.guest) if entry.lacks_disks and entry.disk_holder == node else None
            if (
                guest
                and guest.node == entry.target
                and not guest.runs
                and guest.id not in replicated
                and self.model.local_disks(guest)
            ):
                guests.append(guest)
        return tuple(guests)


def followup_facts(facts: ImpactFacts, node: NodeName | None = None) -> FollowupReads:
    """Request what is needed to find targets for the guests of `node`, or of every node."""
    views = facts.views
    if not views.ring:
        return {}
    has_failed = not set((node,) if node else facts.nodes).issubset(facts.online)
    return {
        **followup_guests(None, facts),
        # Other nodes' guests may use a storage that fails with this one.
        **placement.followup_facts(views, live=False, removed=None if node in views.ids else node),
        **facts.placement.log_reads(),
        "index": {views.lowest_node: GuestIndex.ARGV},
        **_followup_replicas(facts, has_failed=has_failed),
        **_followup_ceph(facts),
        "volumes": dict.fromkeys(facts.online if facts.scheduler.config.by_sid else (), LocalVolumes.ARGV),
        "fence_logs": dict.fromkeys(views.ring if has_failed and facts.scheduler.config.by_sid else (), FenceLog.ARGV),
    }


def _followup_replicas(facts: ImpactFacts, *, has_failed: bool) -> FollowupReads:
    """Ask both ends of each job. A dead source cannot vouch for its replicas, so the task list has to date its guests.

    HA may have moved a guest to any node, and the job may be gone since.
    """
    replication = facts.model.replication
    sources = {job.source for job in replication.jobs}
    ends = [*replica_reads(replication, facts.online), *(node for node in facts.online if sources & {node, ""})]
    after_failure = ends if has_failed else []
    ha_targets = facts.online if has_failed and facts.scheduler.config.by_sid else ()
    return {
        "snapshots": dict.fromkeys((*ends, *ha_targets), ReplicaSnapshots.ARGV),
        "pools": dict.fromkeys(ends, ZfsPools.ARGV),
        "pool_errors": dict.fromkeys(ends, ZfsErrors.ARGV),
        "datasets": dict.fromkeys(facts.online if after_failure else ends, ZfsDatasets.ARGV),
        "replication_states": dict.fromkeys(after_failure, ReplicationStates.ARGV),
        "tasks": dict.fromkeys((*after_failure, *ha_targets)[:1], Tasks.ARGV),
    }


def _followup_ceph(facts: ImpactFacts) -> FollowupReads:
    node = next((node for node, status in facts.ceph_status.by_node.items() if status.health), None)
    has_manager = node and facts.ceph_status.by_node[node].details.has_manager
    copies = {"ceph_groups": CephPlacementGroups.ARGV} if has_manager else {"ceph_crush": CephCrushMap.ARGV}
    reads = {"ceph_daemons": Ceph.ARGV, "ceph_osds": CephOsdMap.ARGV, **copies}
    return {name: {node: argv} for name, argv in reads.items()} if node else {}


def retry_ceph(facts: ImpactFacts) -> FollowupReads:
    """Read Ceph with a longer limit if `ceph status` was slow on every node. A dead Ceph costs that time, so alerts skip it."""
    retry = retry_query(facts.ceph_status)
    if not retry:
        return {}
    reads = {"ceph_retry": retry, "ceph_daemons": dict.fromkeys(retry, Ceph.ARGV)}
    # Whether a manager can list the placement groups is not known yet.
    maps = {"ceph_osds": CephOsdMap.ARGV, "ceph_groups": CephPlacementGroups.ARGV, "ceph_crush": CephCrushMap.ARGV}
    for name, argv in maps.items():
        reads[name] = dict.fromkeys(retry, with_longer_limit(argv))
    return reads


NO_MEMBER = Text("No cluster member responded")
