"""Whether a replication job's target holds data that its guest lacks, as the guest's old node does after a recovery.

A migration takes a job's state along and reverses the job at once. A recovery does neither (qemu-server 9.2.6,
QemuMigrate.pm; pve-guest-common 6.0.2, ReplicationState.pm). So only a job without a sync needs a look at ZFS.
"""

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, field
from functools import cached_property

from bot.cluster.ha.checks import from_main_partition
from bot.cluster.measures import NewerDisk
from bot.cluster.placement.messages import DETAIL
from bot.cluster.pve.storage.datasets import ZfsDatasets
from bot.cluster.pve.storage.replicas import ReplicaSnapshots
from bot.cluster.pve.storage.replication import Replication, ReplicationJob, ReplicationStates
from bot.cluster.quorum.views import ClusterViews
from bot.core.action import NOT_QUERIED, FactGroup, Finding, FollowupReads, PerNode, Severity, followups_in
from bot.core.i18n import Text, join_texts
from bot.core.names import NodeName


@dataclass(frozen=True)
class DiskEvidence(FactGroup):
    """Hold it in a facts field named `disk_evidence`."""

    replication: PerNode[Replication] = field(default_factory=lambda: PerNode({}, {}))
    states: PerNode[ReplicationStates] = field(default_factory=lambda: PerNode({}, {}))
    snapshots: PerNode[ReplicaSnapshots] = NOT_QUERIED
    datasets: PerNode[ZfsDatasets] = NOT_QUERIED

    def config(self, views: ClusterViews) -> Replication:
        return from_main_partition(views, self.replication) or Replication()

    def followup_reads(self, views: ClusterViews) -> FollowupReads:
        """Ask ZFS on both ends of each job that has not synced. A healthy cluster has none."""
        ends: set[str] = set()
        for job in self.config(views).jobs:
            sources = (job.source,) if job.source else tuple(views.ring)
            if not any(self.has_synced(job, NodeName(source)) for source in sources):
                ends.update(sources, (job.target,))
        nodes = [node for node in views.ring if node in ends]
        if not nodes:
            return {}
        argvs = {"snapshots": ReplicaSnapshots.ARGV, "datasets": ZfsDatasets.ARGV}
        return followups_in("disk_evidence", {name: dict.fromkeys(nodes, argv) for name, argv in argvs.items()})

    def has_synced(self, job: ReplicationJob, home: NodeName) -> bool:
        return job.has_synced_from(home, self.states.by_node.get(home))

    def replica_nodes(self, views: ClusterViews, vmid: int, home: NodeName) -> set[NodeName]:
        """Return the targets of the guest's jobs, except those that are known to have no replica yet."""
        nodes = set()
        for job in self.config(views).jobs:
            if job.guest != vmid or job.is_being_removed:
                continue
            target = NodeName(job.target_from(home) or home)
            is_empty = target in self.snapshots.by_node and not self._last_snapshots(target, vmid)
            if self.has_synced(job, home) or not is_empty:
                nodes.add(target)
        return nodes

    def shows_newer_disks(self, job: ReplicationJob, home: NodeName, target: NodeName) -> bool:
        """Judge a job that is not known to have synced from `home`, the guest's node."""
        if target in self.snapshots.by_node:
            if not self._last_snapshots(target, job.guest):
                return False  # without a common snapshot, a run fails instead of overwriting
            if target in self.datasets.by_node:
                return self._is_ahead(job.guest, home, target)
        if job.source == target:  # pvescheduler corrects this within a minute of a recovery
            return True
        # A job that has left snapshots but no state ran on another node. A new job has left neither.
        may_have_run = home in self.snapshots.errors or bool(self._last_snapshots(home, job.guest))
        return may_have_run and home in self.states.by_node

    def lacks_common_snapshot(self, vmid: int, home: NodeName, target: NodeName) -> bool:
        """Return whether the guest's disks on `target` are known to share no replication snapshot with those on `home`.

        A job then fails, and overwrites nothing (pve-guest-common 6.0.16, Replication.pm: find_common_replication_snapshot).
        """
        listings = self.snapshots.by_node
        if home not in listings:
            return False
        own = listings[home].by_dataset
        if target not in listings:
            return not self._last_snapshots(home, vmid)
        held = listings[target].by_dataset
        return any(
            set(held[dataset]).isdisjoint(own.get(dataset, ())) for dataset in self._last_snapshots(target, vmid)
        )

    def is_unread(self, home: NodeName, target: NodeName) -> bool:
        """Return whether neither the jobs' state nor the target's disks could be read."""
        return home in self.states.errors and (target in self.snapshots.errors or target in self.datasets.errors)

    def replica_time_s(self, vmid: int, home: NodeName, target: NodeName) -> int:
        """Return up to when `home` has the writes of `target`, or 0 if that is unknown."""
        return min(min(self._last_snapshots(node, vmid).values(), default=0) for node in (home, target))

    def _is_ahead(self, vmid: int, home: NodeName, target: NodeName) -> bool:
        """Return whether a disk was written after its last snapshot, or has a snapshot that never reached `home`."""
        written = self.datasets.by_node[target].written
        received = self._last_snapshots(home, vmid)
        return any(
            written.get(dataset) or at_s > received.get(dataset, at_s)
            for dataset, at_s in self._last_snapshots(target, vmid).items()
        )

    def _last_snapshots(self, node: NodeName, vmid: int) -> Mapping[str, int]:
        """Return the time of the newest replication snapshot of each of the guest's datasets on the node."""
        return self._snapshot_times.get((node, vmid), {})

    @cached_property
    def _snapshot_times(self) -> Mapping[tuple[NodeName, int], Mapping[str, int]]:
        times: dict[tuple[NodeName, int], dict[str, int]] = {}
        for node, listing in self.snapshots.by_node.items():
            for dataset, snapshots in listing.by_dataset.items():
                newest = max(snapshots)
                times.setdefault((node, newest.guest), {})[dataset] = newest.at_s
        return times


def describe_recorded(disks: Iterable[NewerDisk], job: ReplicationJob, target: NodeName) -> Text | None:
    """Name the job and the recovery, if the bot's record has newer disks of the job's guest on `target`."""
    for disk in disks:
        if disk.guest == job.guest and disk.node == target:
            return _RECORDED.format(target=target, job=job.id, origin=disk.origin.describe())
    return None


def warn_of_recorded(disks: Iterable[NewerDisk], node: NodeName) -> Iterator[Finding]:
    """Warn before the node leaves the cluster, after which the bot no longer protects its disks."""
    guests = [DETAIL.format(guest=str(disk.guest), why=disk.origin.describe()) for disk in disks if disk.node == node]
    if guests:
        fix = _COPY_BEFORE_REUSE.format(node=node)
        yield Finding(Severity.WARNING, _HOLDS_NEWER_DISKS.format(node=node, guests=join_texts(guests, ", ")), fix)


_RECORDED = Text("{target}: {job}, recovery: {origin}")
_HOLDS_NEWER_DISKS = Text(
    "The disks on {node} may hold the only copy of changes that these recovered guests lack: {guests}",
    code="replication.newer-disks-remain",
)
_COPY_BEFORE_REUSE = Text("Copy what you need before you reinstall {node} or replicate to it again")
