"""The copies of the guests' local disks, and what replication has done to them."""

from dataclasses import dataclass, replace


@dataclass(frozen=True)
class DiskCopy:
    """A guest's disk on one node. `writes` identifies the changes that it holds."""

    vmid: int
    node: str
    writes: frozenset[int] = frozenset({0})


@dataclass(frozen=True)
class DiskSync:
    """The last run of a replication job between two nodes. Both have its snapshot, and `source` has its state."""

    job: str
    source: str
    target: str
    at_s: int


@dataclass(frozen=True)
class LeftVolume:
    """A volume to which no configuration refers.

    Attributes:
        node: Empty on a shared storage.
        is_unique: Whether it holds changes that no other copy has.
        writes: As in `DiskCopy`, if it was one.
        syncs: The replication runs whose snapshots it has.
    """

    vmid: int
    node: str
    volume: str
    is_unique: bool = True
    writes: frozenset[int] = frozenset()
    syncs: tuple[DiskSync, ...] = ()


@dataclass(frozen=True)
class Disks:
    """All copies. `overwritten` has the VMID, node and cause of each loss of changes that no other copy held."""

    copies: tuple[DiskCopy, ...] = ()
    syncs: tuple[DiskSync, ...] = ()
    overwritten: tuple[tuple[int, str, str], ...] = ()
    left: tuple[LeftVolume, ...] = ()
    damaged_archives: frozenset[str] = frozenset()  # a fault, by volume ID

    @property
    def is_tracked(self) -> bool:
        """Whether the simulation follows the contents of local disks."""
        return bool(self.copies) or any(left.writes for left in self.left)

    def writes_of(self, vmid: int) -> dict[str, frozenset[int]]:
        """Return the guest's copies by node. A guest on shared storage has none."""
        return {copy.node: copy.writes for copy in self.copies if copy.vmid == vmid}

    def has_unique_writes(self, vmid: int, node: str) -> bool:
        writes = self.writes_of(vmid)
        return bool(writes.pop(node, frozenset()).difference(*writes.values()))

    def with_write(self, vmid: int, node: str) -> Disks:
        """Let a running guest change its disk. One write stands for all since the last sync."""
        writes = self.writes_of(vmid)
        if node not in writes or self.has_unique_writes(vmid, node):
            return self
        newest = max(map(max, writes.values()))
        return self.with_copy(DiskCopy(vmid, node, writes[node] | {newest + 1}))

    def with_transfer(self, vmid: int, source: str, target: str, cause: str) -> Disks:
        """Replace the target's copy with the source's, as `zfs receive -F` does."""
        disks = self.with_copy(DiskCopy(vmid, target, self.writes_of(vmid)[source]))
        if self.has_unique_writes(vmid, target):
            return replace(disks, overwritten=(*self.overwritten, (vmid, target, cause)))
        return disks

    def with_sync(self, sync: DiskSync) -> Disks:
        return replace(self, syncs=(*(other for other in self.syncs if other.job != sync.job), sync))

    def without_copy(self, vmid: int, node: str) -> Disks:
        return replace(self, copies=tuple(copy for copy in self.copies if (copy.vmid, copy.node) != (vmid, node)))

    def with_copies_left(self, vmid: int, volume: str) -> Disks:
        """Detach all copies of the guest's disk from its VMID, which gets another disk."""
        syncs = [sync for sync in self.syncs if sync.job.startswith(f"{vmid}-")]
        left = list(self.left)
        for node, writes in self.writes_of(vmid).items():
            snapshots = tuple(sync for sync in syncs if node in {sync.source, sync.target})
            left.append(LeftVolume(vmid, node, volume, self.has_unique_writes(vmid, node), writes, snapshots))
        copies = tuple(copy for copy in self.copies if copy.vmid != vmid)
        return replace(
            self, copies=copies, syncs=tuple(sync for sync in self.syncs if sync not in syncs), left=tuple(left)
        )

    def without_stale_volumes(self, job: str, target: str, cause: str) -> Disks:
        """Delete the left volumes that have the job's snapshots (pve-manager, CLI/pvesr.pm: prepare_local_job)."""
        stale = [left for left in self.left if left.node == target and any(sync.job == job for sync in left.syncs)]
        losses = [(left.vmid, target, cause) for left in stale if left.is_unique]
        kept = tuple(left for left in self.left if left not in stale)
        return replace(self, left=kept, overwritten=(*self.overwritten, *losses))

    def with_copy(self, copy: DiskCopy) -> Disks:
        return replace(self, copies=(*self.without_copy(copy.vmid, copy.node).copies, copy))
