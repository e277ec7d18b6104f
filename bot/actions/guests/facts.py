"""The arguments and facts of `guests`, and the guests that they describe."""

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import KW_ONLY, dataclass, field, replace
from functools import cached_property
from typing import Self

from bot.cluster.backups.facts import BackupFacts
from bot.cluster.backups.guest_files import BackupOptions, ChangeTimes
from bot.cluster.backups.listing import BackupListings
from bot.cluster.backups.neighbors import BackupNeighbors
from bot.cluster.corosync.pmxcfs_log import PmxcfsLog
from bot.cluster.ha.config import HaResources, HaRules
from bot.cluster.ha.status import Ha, Lrms
from bot.cluster.health import facts as health
from bot.cluster.health.guests import failed_starts
from bot.cluster.health.inquorate_guests import InquorateFacts, InquorateGuests
from bot.cluster.health.listing import ListingFacts
from bot.cluster.health.load import LoadFacts
from bot.cluster.health.reads import NO_ANSWERS
from bot.cluster.health.storage.snapshots import SnapshotFacts
from bot.cluster.host.guest_support import GuestSupport
from bot.cluster.host.logs.kernel_log import KernelLog
from bot.cluster.parsing.results import select_nodes
from bot.cluster.pve.guests.addresses import GuestAddresses
from bot.cluster.pve.guests.exits import GuestExits
from bot.cluster.pve.guests.file_systems import GuestFileSystems
from bot.cluster.pve.guests.freeze import FreezeLogs
from bot.cluster.pve.guests.index import GuestEntry, GuestIndex
from bot.cluster.pve.guests.needs import GuestConfigs
from bot.cluster.pve.guests.processes import GuestProcesses
from bot.cluster.pve.guests.snapshots import GuestSnapshots, UnfinishedSnapshots
from bot.cluster.pve.guests.volumes import GuestVolumes
from bot.cluster.pve.pools import ThinPools, ZfsPools
from bot.cluster.pve.rrd_history import RrdHistory
from bot.cluster.pve.storage.backup_server import ServerSpace, with_datastores
from bot.cluster.pve.storage.replication import Replication
from bot.cluster.pve.storage.space import StorageSpace
from bot.cluster.pve.storage.storages import Storages
from bot.cluster.pve.tasks.activity import RecentTasks
from bot.cluster.pve.tasks.history import BACKUP, TaskEntry, TaskHistory, TaskLogs
from bot.cluster.pve.usage import ClusterUsage, GuestStatus
from bot.cluster.pve.vzdump_jobs import PoolMembers, VzdumpJobs
from bot.cluster.room import Pools
from bot.cluster.task_failures.tasks import FailureFacts
from bot.cluster.task_records.evidence import TaskMarkers, TaskUnits
from bot.core.action import NOT_QUERIED, Finding, FollowupReads, PerNode, ProtectedGuests, as_context, followups_in
from bot.core.delegate_findings import screen_findings
from bot.core.guest_selector import GuestSelector, guest_type
from bot.core.i18n import Text, UserError
from bot.core.names import NodeName, truncate
from bot.core.reads import LaterReads
from bot.core.supplied_facts import VisibleGuests

UNKNOWN = "unknown"
_SAVING = "save-vm"  # QEMU's state during a snapshot
_BAD_STATE = Text("“{word}” is not a state. Use running or stopped")
_BAD_SORT = Text("Cannot sort by “{word}”. Use cpu or memory")
_GRAPH_NEEDS_GUEST = Text("--graph needs a guest: /pve-cluster guests GUEST --graph")
_NOT_WITH_SNAPSHOTS = Text("--snapshots cannot be combined with --sort or --graph")


class _StateFilter(str):
    """The value of `--state`. Invalid input raises `UserError`."""

    SHOWN = "running|stopped"

    def __new__(cls, word: str) -> Self:
        if word.lower() not in cls.SHOWN.split("|"):
            raise UserError(_BAD_STATE.format(word=truncate(word)))
        return super().__new__(cls, word.lower())

    def admits(self, guest: ListedGuest) -> bool:
        """Hide only templates and the opposite state, so that a paused or unknown guest is always listed."""
        opposite = "stopped" if self == "running" else "running"
        return not guest.is_template and guest.state != opposite


class _SortKey(str):
    """The value of `--sort`. Invalid input raises `UserError`."""

    SHOWN = "cpu|memory"

    def __new__(cls, word: str) -> Self:
        if word.lower() not in cls.SHOWN.split("|"):
            raise UserError(_BAD_SORT.format(word=truncate(word)))
        return super().__new__(cls, word.lower())


@dataclass(frozen=True)
class GuestsArgs:
    guest: GuestSelector | None = None
    _: KW_ONLY
    tag: str | None = None
    pool: str | None = None
    node: NodeName | None = None
    all: bool = False
    state: _StateFilter | None = None
    sort: _SortKey | None = None
    graph: bool = False
    snapshots: bool = False

    def __post_init__(self) -> None:
        if self.snapshots and (self.sort or self.graph):
            raise UserError(_NOT_WITH_SNAPSHOTS)
        if self.graph and self.guest is None:
            raise UserError(_GRAPH_NEEDS_GUEST)


@dataclass(frozen=True, slots=True)
class ListedGuest:
    """One guest or template.

    Attributes:
        source: The node whose /etc/pve lists it.
        state: The published state, such as "running" or "io-error", or `UNKNOWN`.
        config: None if the configuration files were not read.
        figures: What its node published; None unless that is current.
        ha_state: "" if it is no HA resource, and None if that is unknown.
    """

    id: int
    kind: str
    node: str
    name: str
    source: NodeName
    state: str
    is_template: bool
    config: GuestEntry | None
    figures: GuestStatus | None
    pool: str
    ha_state: str | None

    @property
    def lock(self) -> str:
        return self.config.lock if self.config else ""

    @property
    def tags(self) -> tuple[str, ...]:
        return self.config.tags if self.config else ()


@dataclass(frozen=True)
class Facts(ListingFacts):
    """The files of /etc/pve are read on the sources only.

    `configs`, `replication` and the fields after `storages` are read only to show one guest, or the snapshots.
    """

    index: PerNode[GuestIndex] = NOT_QUERIED
    pools: PerNode[PoolMembers] = NOT_QUERIED
    ha: PerNode[Ha] = NOT_QUERIED
    lrm: PerNode[Lrms] = NOT_QUERIED
    resources: PerNode[HaResources] = NOT_QUERIED
    rules: PerNode[HaRules] = NOT_QUERIED
    configs: PerNode[GuestConfigs] = NOT_QUERIED
    replication: PerNode[Replication] = NOT_QUERIED
    pmxcfs: PerNode[PmxcfsLog] = NO_ANSWERS
    processes: PerNode[GuestProcesses] = NO_ANSWERS
    processes_again: PerNode[GuestProcesses] = NOT_QUERIED
    tasks: PerNode[RecentTasks] = NOT_QUERIED
    snapshots: PerNode[UnfinishedSnapshots] = NOT_QUERIED
    change_times: PerNode[ChangeTimes] = NOT_QUERIED
    exits: PerNode[GuestExits] = NOT_QUERIED
    kernel_logs: PerNode[KernelLog] = NOT_QUERIED
    failures: FailureFacts = field(default_factory=FailureFacts, kw_only=True)
    start_logs: PerNode[TaskLogs] = field(default=NOT_QUERIED, kw_only=True)
    visible: VisibleGuests = field(default_factory=VisibleGuests, kw_only=True)
    protected: ProtectedGuests = field(default_factory=ProtectedGuests, kw_only=True)
    storages: PerNode[Storages] = field(default=NOT_QUERIED, kw_only=True)
    job_files: PerNode[VzdumpJobs] = field(default=NOT_QUERIED, kw_only=True)
    backup_options: PerNode[BackupOptions] = field(default=NOT_QUERIED, kw_only=True)
    listings: PerNode[BackupListings] = field(default=NOT_QUERIED, kw_only=True)
    neighbors: BackupNeighbors = field(default_factory=BackupNeighbors, kw_only=True)
    addresses: PerNode[GuestAddresses] = field(default=NOT_QUERIED, kw_only=True)
    guest_volumes: PerNode[GuestVolumes] = field(default=NOT_QUERIED, kw_only=True)
    guest_snapshots: PerNode[GuestSnapshots] = field(default=NOT_QUERIED, kw_only=True)
    history: PerNode[RrdHistory] = field(default=NOT_QUERIED, kw_only=True)
    inquorate: InquorateFacts = field(default_factory=InquorateFacts, kw_only=True)
    support: PerNode[GuestSupport] = field(default=NOT_QUERIED, kw_only=True)
    freeze_logs: PerNode[FreezeLogs] = field(default=NOT_QUERIED, kw_only=True)
    task_units: PerNode[TaskUnits] = field(default=NOT_QUERIED, kw_only=True)
    task_markers: PerNode[TaskMarkers] = field(default=NOT_QUERIED, kw_only=True)
    file_systems: PerNode[GuestFileSystems] = field(default=NOT_QUERIED, kw_only=True)
    thin_pools: PerNode[ThinPools] = field(default=NOT_QUERIED, kw_only=True)
    storage_space: PerNode[StorageSpace] = field(default=NOT_QUERIED, kw_only=True)
    servers: PerNode[ServerSpace] = field(default=NOT_QUERIED, kw_only=True)
    zfs_pools: PerNode[ZfsPools] = field(default=NOT_QUERIED, kw_only=True)
    load: LoadFacts = field(default_factory=LoadFacts, kw_only=True)
    space: SnapshotFacts = field(default_factory=SnapshotFacts, kw_only=True)

    @cached_property
    def inquorate_guests(self) -> dict[str, InquorateGuests]:
        return {str(node): guests for node, guests in self.inquorate.assess(self.base.views).items()}

    @cached_property
    def health(self) -> health.Facts:
        return replace(
            self.base,
            ha=self.ha,
            lrm=self.lrm,
            resources=self.resources,
            rules=self.rules,
            pmxcfs=self.pmxcfs,
            storages=self.storages,
            thin_pools=self.thin_pools,
            zfs_pools=self.zfs_pools,
            processes=self.processes,
            start_logs=self.start_logs,
            processes_again=self.processes_again,
            guest_index=PerNode({node: index for node, index in self.index.by_node.items() if node == self.member}, {}),
        )

    def pools_of(self, source: NodeName) -> Pools:
        storages = self.storages.by_node.get(source) or Storages()
        measured = with_datastores(self.storage_space, self.servers)
        return Pools.of_usage(storages, measured, self.health.active_storages)

    def backups_of(self, source: NodeName) -> BackupFacts:
        """Return the shared backup facts for the guests of `source`. A standalone host has storages of its own."""
        standalone = set(self.base.standalone_hosts)
        nodes = {source} if source in standalone else {*self.members.by_node, *self.members.errors} - standalone
        return BackupFacts(
            quorum=select_nodes(self.quorum, nodes),
            members=select_nodes(self.members, nodes),
            conf=select_nodes(self.conf, nodes),
            measures=self.measures,
            fitness=self.fitness,
            work=self.work,
            metrics=select_nodes(self.base.metrics, [source]),
            storages=select_nodes(self.storages, nodes),
            job_files=select_nodes(self.job_files, [source]),
            index=select_nodes(self.index, [source]),
            options=select_nodes(self.backup_options, [source]),
            listings=self.listings,
            neighbors=self.neighbors,
        )

    def screen(self, findings: Iterable[Finding]) -> list[Finding]:
        """Return the findings as the reader may see them, before they decide a report's level, headline and buttons."""
        if self.visible.guests is None:
            return [*findings]
        return [*screen_findings(as_context(findings), {vmid for _node, vmid in self.visible.guests})]

    def has_list(self, source: NodeName) -> bool:
        metrics = self.base.metrics.by_node.get(source)
        return source in self.index.by_node or (metrics is not None and metrics.usage is not None)

    def guests_of(self, source: NodeName) -> Iterator[ListedGuest]:
        """Yield the guests in the /etc/pve of `source`, from its configuration files, its status list or both."""
        usage = self.base.usage_by_node.get(source, ClusterUsage())
        configs = self.index.by_node.get(source, GuestIndex()).by_id
        pools = self.pools.by_node.get(source, PoolMembers()).by_id
        for vmid in sorted({*usage.guests, *configs}):
            status, config, state = usage.guests.get(vmid), configs.get(vmid), usage.current_state(vmid)
            place, label = status or configs[vmid], config or usage.guests[vmid]
            if not self.visible.includes(label.node, vmid):
                continue
            inquorate = self.inquorate_guests.get(place.node)
            process_state = inquorate.state_of(vmid) if inquorate else ""
            guest = ListedGuest(
                vmid,
                place.kind,
                place.node,
                label.name or place.name,
                source,
                state or process_state or UNKNOWN,
                label.is_template,
                config,
                status if state else None,
                pools.get(vmid, ""),
                self._ha_state(source, f"{guest_type(place.kind).lower()}:{vmid}"),
            )
            yield replace(guest, state="running") if self._has_resumed(guest) else guest

    def tasks_of(self, guest: ListedGuest) -> list[TaskEntry]:
        """Return the guest's tasks on its node and the backups of several guests there, newest first."""
        history = self.failures.history.by_node.get(NodeName(guest.node), TaskHistory())
        return [task for task in history.tasks if task.vmid == guest.id or (task.type == BACKUP and not task.id)]

    def _has_resumed(self, guest: ListedGuest) -> bool:
        # The published state outlasts a snapshot by up to 10 s. Only one that went wrong can leave the VM in it.
        if guest.state != _SAVING or guest.config is None or guest.lock:
            return False
        last = next((task for task in self.tasks_of(guest) if task.type == "qmsnapshot"), None)
        is_unfinished = guest.id in self.snapshots.by_node.get(guest.source, UnfinishedSnapshots()).by_id
        return not (is_unfinished or (last and last.has_failed))

    def _ha_state(self, source: NodeName, sid: str) -> str | None:
        resources, manager = self.resources.by_node.get(source), self.ha.by_node.get(source)
        if resources is None:
            return None
        if sid not in resources.by_sid:
            return ""
        if not resources.manages(sid):
            return "ignored"
        state = (manager.display_state(sid) or "queued") if manager else UNKNOWN
        return "disabled" if state == "stopped" and resources.by_sid[sid].state == "disabled" else state


def _start_log_reads(facts: Facts) -> Mapping[NodeName, tuple[str, ...]]:
    return failed_starts.log_reads(facts.health, facts.exits, facts.kernel_logs)


def followup_reads(args: GuestsArgs, facts: Facts) -> FollowupReads:
    reads = facts.followups(
        index=GuestIndex.ARGV,
        pools=PoolMembers.ARGV,
        ha=Ha.ARGV,
        lrm=Lrms.ARGV,
        resources=HaResources.ARGV,
        rules=HaRules.ARGV,
        snapshots=UnfinishedSnapshots.ARGV,
        change_times=ChangeTimes.ARGV,
    )
    on_each_node = {"tasks": RecentTasks.ARGV, "exits": GuestExits.ARGV, "kernel_logs": KernelLog.ARGV}
    on_each_node["storages"] = Storages.ARGV
    nodes = (*facts.base.readers, *facts.sources)
    reads = {**reads, **{name: dict.fromkeys(nodes, argv) for name, argv in on_each_node.items()}}
    reads = {**reads, "processes_again": dict.fromkeys(facts.processes.by_node, GuestProcesses.ARGV)}
    reads = {**reads, **facts.failures.followup_reads(), "start_logs": LaterReads(_start_log_reads)}
    reads = {**reads, **followups_in("inquorate", InquorateFacts.followup_reads(facts.base.views))}
    if args.guest is None:
        return reads
    members = facts.base.views.ids
    configs = {node: GuestConfigs.argv(*(members if node in members else (node,))) for node in facts.sources}
    return {**reads, "configs": configs, "replication": dict.fromkeys(facts.sources, Replication.ARGV)}
