"""Which disks a migration copies, how much space they need on the target, and how long that may take."""

from __future__ import annotations

from bot.cluster.operations.evacuate.facts import Evacuation, Guest
from bot.cluster.operations.evacuate.obstacles import ZFS, local_disks
from bot.cluster.pve.migration import Disk
from bot.core.names import NodeName

UNKNOWN_SIZE_H = 24
_MIN_BYTES_PER_S = 20 * 1024**2  # bytes per second; without a bandwidth limit, a slower migration is stuck


def copied_disks(evac: Evacuation, guest: Guest, target: NodeName) -> tuple[Disk, ...]:
    """Return the disks copied in full. A replica only gets the changes (qemu-server 9.2.6, QemuMigrate.pm)."""
    disks = local_disks(evac, guest)
    if not disks or not has_replica(evac, guest, target):
        return disks
    return tuple(disk for disk in disks if not disk.replicate or evac.storage_of(disk).type != ZFS)


def has_replica(evac: Evacuation, guest: Guest, target: NodeName) -> bool:
    """Return whether the target holds a replica of the guest.

    Without a replication state, an enabled job is assumed to have run; the plan then carries a warning.
    """
    job, synced = evac.replication.find(guest.id, target), evac.settings.synced
    if job is None or job.is_being_removed:
        return False
    return job.is_enabled if synced is None else (guest.id, target) in synced


def is_thin(evac: Evacuation, guest: Guest, disk: Disk) -> bool:
    """Return whether the copy may need far less than the disk's nominal size."""
    storage = evac.storage_of(disk)
    if storage.type == ZFS:
        return storage.is_sparse or disk.volume.partition(":")[2].startswith(("subvol-", "basevol-"))
    # A live mirror can allocate every block, hence the agent option fstrim_cloned_disks (qm(1)).
    return storage.type in {"lvmthin", "dir", "btrfs"} and not guest.migrates_live


def unsized_disks(evac: Evacuation, guest: Guest) -> tuple[Disk, ...]:
    """Return the local disks of unknown size, except cloud-init images, which take only a few MiB."""
    return tuple(disk for disk in local_disks(evac, guest) if not disk.size and "cloudinit" not in disk.volume)


def duration_s(evac: Evacuation, guest: Guest) -> int:
    """Return the longest plausible transfer time. Replicas count in full, since any amount may have changed."""
    settings = evac.settings
    memory_s = guest.memory // _rate(settings.bwlimit, settings.speeds.get(guest.id, 0)) if guest.runs else 0
    disks = local_disks(evac, guest)
    disks_s = sum(disk.size // _rate(settings.bwlimit, evac.storage_of(disk).bwlimit) for disk in disks)
    return memory_s + disks_s + (UNKNOWN_SIZE_H * 3600 if unsized_disks(evac, guest) else 0)


def _rate(*limits: int) -> int:
    """Assume half the lowest limit: data that changes meanwhile is sent again."""
    return min([_MIN_BYTES_PER_S, *(max(1, limit // 2) for limit in limits if limit)])
