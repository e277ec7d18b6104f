"""What each storage can do with snapshots.

Sources: pve-storage 9.1.7, each plugin's volume_has_feature, volume_qemu_snapshot_method and
volume_rollback_is_possible; pve-guest-common 6.0.2, AbstractConfig.pm.
"""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from enum import Enum, auto
from typing import ClassVar, Self

from bot.cluster.pve.guests.needs import Disk
from bot.cluster.pve.guests.snapshots import GuestSnapshots, Snapshot
from bot.cluster.pve.storage.storages import Storage, Storages
from bot.core.action import CommandResult, ParseError
from bot.core.command_patterns import DATASET, NO_OPTION, CommandPattern
from bot.core.masks import NO_SECRETS

REPLICATION_PREFIX = "__replicate_"
_FILE_TYPES = frozenset({"cephfs", "cifs", "dir", "glusterfs", "nfs"})


class SnapshotMethod(Enum):
    NONE = auto()
    UNKNOWN = auto()  # a third-party plugin
    INTERNAL_QCOW2 = auto()
    VOLUME_CHAIN = auto()
    ZFS = auto()
    STORAGE = auto()


def snapshot_method(disk: Disk, storages: Storages) -> SnapshotMethod:
    storage = storages.by_id.get(disk.storage) or Storage("dir" if disk.storage == "local" else "")
    if storage.type in {*_FILE_TYPES, "lvm"}:
        if not disk.volume.endswith(".qcow2"):
            return SnapshotMethod.NONE
        is_chain = storage.has_snapshot_chains or storage.type == "lvm"
        return SnapshotMethod.VOLUME_CHAIN if is_chain else SnapshotMethod.INTERNAL_QCOW2
    if storage.type in {"zfs", "zfspool"}:
        return SnapshotMethod.ZFS
    if storage.type in {"iscsi", "iscsidirect"} or disk.volume.endswith(".vmdk"):
        return SnapshotMethod.NONE
    return SnapshotMethod.STORAGE if storage.type in {"btrfs", "lvmthin", "rbd"} else SnapshotMethod.UNKNOWN


def find_unsupported_volumes(guest: GuestSnapshots, storages: Storages) -> tuple[str, ...]:
    """Return the volumes and host paths, any one of which rules out a snapshot of the guest."""
    disks = (disk for disk in guest.current.disks if snapshot_method(disk, storages) is SnapshotMethod.NONE)
    return (*(disk.volume for disk in disks), *guest.current.host_paths)


def find_newer_blockers(guest: GuestSnapshots, target: Snapshot, storages: Storages) -> list[str]:
    """Name the guest's snapshots that rule out a rollback: ZFS and volume chains go back only to their newest."""
    linear = {SnapshotMethod.ZFS, SnapshotMethod.VOLUME_CHAIN}
    volumes = {disk.volume for disk in target.settings.disks if snapshot_method(disk, storages) in linear}
    newer = (snapshot for snapshot in guest.snapshots if snapshot.taken_s > target.taken_s)
    return [snapshot.name for snapshot in newer if any(disk.volume in volumes for disk in snapshot.settings.disks)]


def is_thick(storage: Storage) -> bool:
    """Return whether a new VM disk on the storage takes its full size at once."""
    return storage.type == "lvm" or (storage.type in {"zfs", "zfspool"} and not storage.is_sparse)


def has_tpm_in_chain(disks: Iterable[Disk], storages: Storages) -> bool:
    return any(
        disk.key == "tpmstate0" and snapshot_method(disk, storages) is SnapshotMethod.VOLUME_CHAIN for disk in disks
    )


def rolls_back_atomically(disks: Sequence[Disk], storages: Storages) -> bool:
    """Return whether a failed rollback leaves these volumes as they were: ZFS takes one transaction for each."""
    return len(disks) == 1 and snapshot_method(disks[0], storages) is SnapshotMethod.ZFS


def local_dataset(disk: Disk, storages: Storages) -> str:
    """Return the volume's ZFS dataset on the guest's node, or "" if it has none there."""
    storage = storages.by_id.get(disk.storage)
    if storage is None or storage.type != "zfspool":
        return ""
    return f"{storage.options.get('pool', '')}/{disk.volume.partition(':')[2].rpartition('/')[2]}"


@dataclass(frozen=True)
class VolumeSnapshots:
    """The names of the snapshots of some ZFS datasets, oldest first. Replication and other software take some too."""

    COMMAND: ClassVar = ("zfs", "list", "-H", "-t", "snapshot", "-d", "1", "-o", "name", "-s", "creation")
    MASKS: ClassVar = NO_SECRETS
    MAX_BYTES: ClassVar[int] = 8 << 20
    ALLOWED_COMMANDS: ClassVar = (
        CommandPattern(COMMAND, repeated=(DATASET,)),
        CommandPattern(COMMAND, repeated=(NO_OPTION,), needs_root_login=True),  # ZFS allows spaces in a name
    )

    by_dataset: Mapping[str, tuple[str, ...]] = field(default_factory=dict)

    @staticmethod
    def argv(datasets: Iterable[str]) -> tuple[str, ...]:
        return (*VolumeSnapshots.COMMAND, *datasets)

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        stdout = output.complete_stdout()
        names: dict[str, list[str]] = {}
        for number, line in enumerate(stdout.splitlines(), 1):
            dataset, _, name = line.partition("@")
            if not name:
                raise ParseError(f"line {number}: {line[:80]!r}")
            names.setdefault(dataset, []).append(name)
        return cls({dataset: tuple(snapshots) for dataset, snapshots in names.items()})

    def has_prefix(self, dataset: str, prefix: str) -> bool:
        return any(name.startswith(prefix) for name in self.by_dataset.get(dataset, ()))

    def newer_than(self, name: str) -> list[str]:
        """Name the later snapshots of any dataset, except those of replication, which a rollback removes itself."""
        newer: list[str] = []
        for names in self.by_dataset.values():
            newer += names[names.index(name) + 1 :] if name in names else ()
        return [later for later in dict.fromkeys(newer) if not later.startswith(REPLICATION_PREFIX)]
