"""Judge the disks that a recovered guest has found on its new node. `impact` and the record of open measures share this."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import KW_ONLY, dataclass

from bot.cluster.pve.guests.needs import Disk
from bot.cluster.pve.storage.local_volumes import LocalVolumes
from bot.cluster.pve.storage.replicas import ReplicaSnapshot, ReplicaSnapshots, dataset_of
from bot.cluster.pve.storage.replication import Replication, ReplicationJob, ReplicationStates
from bot.cluster.pve.storage.storages import Storage, Storages
from bot.core.action import PerNode
from bot.core.i18n import Text
from bot.core.names import NodeName
from bot.core.units import HOUR_S

OVERDUE_AFTER_S = HOUR_S
"""How long after its next scheduled run a job counts as having stopped."""
_LAST_WRITE_MARGIN_S = 60  # a node can go on working for a moment after its last status


@dataclass(frozen=True)
class OldVolumes:
    """The `volumes` of a guest that `node` has, but not as a current replica, or in `unknown` why they were not checked."""

    node: NodeName
    volumes: tuple[str, ...] = ()
    unknown: Text | None = None


def needed_disks(local_disks: Iterable[Disk]) -> list[Disk]:
    """Leave out what a start does not need, and the cloud-init image, which it recreates."""
    return [disk for disk in local_disks if disk.is_attached and not disk.is_cloudinit]


@dataclass(frozen=True, kw_only=True)
class DiskListings:
    """What the nodes have on their local storages. `replaced_s` says when guests were last created or restored."""

    storages: Storages
    replication: Replication
    states: PerNode[ReplicationStates]
    snapshots: PerNode[ReplicaSnapshots]
    volumes: PerNode[LocalVolumes]
    replaced_s: Mapping[int, int]

    def creation_times(self, node: NodeName, disks: Sequence[Disk]) -> Mapping[str, int] | Text:
        """Return when `node` got each of the disks that it has, or why that is unknown."""
        listing = self.volumes.by_node.get(node)
        times = {}
        for disk in disks:
            storage = self.storages.by_id.get(disk.storage) or Storage("")
            if storage.is_disabled or (storage.nodes and node not in storage.nodes):
                continue  # no guest can start from this storage on the node
            if listing is None or disk.storage not in listing.by_storage:
                return self.volumes.errors.get(node) or _NOT_LISTED.format(storage=disk.storage, node=node)
            created_s = listing.created_s(disk.volume)
            if created_s is not None:
                times[disk.volume] = created_s
        return times

    def replica_snapshots(self, node: NodeName, vmid: int, disk: Disk) -> list[ReplicaSnapshot]:
        """Leave out the snapshot of a run from `node` that has not succeeded. It says nothing about the data."""
        listing = self.snapshots.by_node.get(node, ReplicaSnapshots())
        attempts_s = set()
        for (guest, _), state in self.states.by_node.get(node, ReplicationStates()).by_job.items():
            if guest == vmid and state.last_try_s != state.last_sync_s:
                attempts_s.add(state.last_try_s)
        snapshots = listing.by_dataset.get(dataset_of(disk, self.storages, node), ())
        return [snapshot for snapshot in snapshots if snapshot.guest == vmid and snapshot.at_s not in attempts_s]


@dataclass(frozen=True)
class FoundDisks:
    """The `needed_disks` of a guest whose configuration was moved from `lost` to `node`, at `moved_s` at the latest.

    Attributes:
        created_s: When the guest was created, or 0.
        last_seen_s: The last sign of life of `lost`.
    """

    listings: DiskListings
    _: KW_ONLY
    vmid: int
    created_s: int
    disks: Sequence[Disk]
    node: NodeName
    lost: NodeName
    moved_s: int
    last_seen_s: int

    def old_volumes(self) -> OldVolumes | None:
        """Return the disks that the guest's present node had before the failure, other than as a current replica."""
        listings = self.listings
        failed_s = self._failed_s
        if self._replaced_s >= failed_s:  # somebody has restored the guest
            return None
        unreplicated = [disk for disk in self.disks if not self._synced_s(self.node, disk)]
        times = listings.creation_times(self.node, unreplicated)
        if isinstance(times, Text):
            return OldVolumes(self.node, unknown=times)
        old_disks = [disk for disk in unreplicated if disk.volume in times and times[disk.volume] < failed_s]
        if not old_disks:
            return None
        # Only its snapshots tell a current ZFS replica from a leftover.
        snapshot_error = listings.snapshots.errors.get(self.node)
        if snapshot_error and any(dataset_of(disk, listings.storages, self.node) for disk in old_disks):
            return OldVolumes(self.node, unknown=snapshot_error)
        return OldVolumes(self.node, tuple(disk.volume for disk in old_disks))

    def replica_nodes(self, nodes: Iterable[NodeName]) -> tuple[NodeName, ...]:
        """Return those of the other nodes that have a current replica of every local disk, newest first."""
        synced_s = {}
        for node in nodes:
            if node == self.node:
                continue
            oldest_s = min((self._synced_s(node, disk) for disk in self.disks), default=0)
            if oldest_s:
                synced_s[node] = oldest_s
        return tuple(sorted(synced_s, key=lambda node: -synced_s[node]))

    def _synced_s(self, node: NodeName, disk: Disk) -> int:
        """Return the time of the disk's replica on `node`, or 0 unless its job was on schedule until the failure.

        The job may have been reversed or deleted since, so the snapshots decide.
        """
        job = self._job_to(node)
        newest_s = 0
        for snapshot in self.listings.replica_snapshots(node, self.vmid, disk):
            # From the new node, the guest's other jobs take and send snapshots of whatever data it has found.
            is_of_reversed_job = node == self.node and job is not None and job.id == f"{snapshot.guest}-{snapshot.job}"
            if snapshot.at_s <= self._failed_s or is_of_reversed_job:
                newest_s = max(newest_s, snapshot.at_s)
        interval_s = job.max_interval_s if job else 0
        is_overdue = interval_s is not None and newest_s < self.last_seen_s - interval_s - OVERDUE_AFTER_S
        is_of_earlier_guest = newest_s < max(self.created_s, self._replaced_s)
        is_leftover = node == self.node and job is None and self._was_replicated_elsewhere(disk, newest_s)
        if is_overdue or is_of_earlier_guest or is_leftover:
            return 0
        return newest_s

    def _was_replicated_elsewhere(self, disk: Disk, after_s: int) -> bool:
        """Return whether replication went on without the guest's node, whose job was then deleted before the failure."""
        listings = self.listings
        if any(job.guest == self.vmid for job in listings.replication.jobs):
            return True
        for node in listings.snapshots.by_node:
            if any(snapshot.at_s > after_s for snapshot in listings.replica_snapshots(node, self.vmid, disk)):
                return True
        return False

    @property
    def _failed_s(self) -> int:
        return min(self.moved_s, self.last_seen_s + _LAST_WRITE_MARGIN_S)

    @property
    def _replaced_s(self) -> int:
        return self.listings.replaced_s.get(self.vmid, 0)

    def _job_to(self, node: NodeName) -> ReplicationJob | None:
        """Return the job that replicated to `node`. On the guest's new node, it is reversed within a minute."""
        replication = self.listings.replication
        return replication.find(self.vmid, node) or replication.find(self.vmid, self.lost)


_NOT_LISTED = Text("storage {storage} could not be listed on {node}")
