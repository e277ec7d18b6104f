"""The ZFS replicas that replication has left on its targets, which remain readable when the source is dead.

Sources: pve-guest-common 6.0.2, Replication.pm and ReplicationState.pm; pve-storage 9.1.7, ZFSPoolPlugin.pm.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass, field
from typing import ClassVar, Self

from bot.cluster.pve.guest_needs import Disk, GuestNeeds
from bot.cluster.pve.replication import Replication
from bot.cluster.pve.storages import Storages
from bot.core.action import CommandResult, ParseError, PerNode
from bot.core.i18n import Text
from bot.core.names import NodeName

NOT_LISTED = Text("the replicas on {node} were not listed")

# Processes come first, so that a receive which ends in between is still reported. Other snapshots can be numerous.
# One line, so that sudoers can list it.
_SCRIPT = (
    "set -eu; command -v zfs >/dev/null || exit 0; "
    "pgrep -af '^zfs (recv|rollback) ' || [ $? -eq 1 ]; "
    "names=$(timeout -k 1 10 zfs list -H -t snapshot -o name -s name); "
    'echo "$names" | grep -F @__replicate_ || [ $? -eq 1 ]'
)
_SNAPSHOT = re.compile(r"([^@]+)@__replicate_(.*)")
_JOB_AND_TIME = re.compile(r"(\d{1,9})-(\d{1,9})_(\d{1,11})__")
_RECEIVE = re.compile(r"\d+ zfs (?:recv|rollback) (?:.* )?([^@ ]+)(?:@\S+)?")
_TIMED_OUT = frozenset({124, 137})


@dataclass(frozen=True, order=True)
class ReplicaSnapshot:
    """A snapshot `__replicate_GUEST-JOB_TIME__`. The time is the start of the run, by the source's clock."""

    at_s: int
    guest: int
    job: int


@dataclass(frozen=True)
class ReplicaSnapshots:
    """One node's replication snapshots by dataset. A node without ZFS has none.

    Attributes:
        receiving: The datasets that `zfs recv` is writing, or that are being rolled back after it failed.
        asked_at_s: The time of the read, by the bot's clock.
    """

    ARGV: ClassVar[tuple[str, ...]] = ("sh", "-c", _SCRIPT, "replica-snapshots")
    MAX_BYTES: ClassVar[int] = 8 << 20

    by_dataset: Mapping[str, Collection[ReplicaSnapshot]] = field(default_factory=dict)
    receiving: frozenset[str] = frozenset()
    asked_at_s: int = field(default=0, compare=False)

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        if output.exit in _TIMED_OUT:
            raise ParseError("zfs list timed out")
        if output.exit != 0 or output.truncated:
            raise ParseError(f"exit {output.exit}: {output.stderr.strip()[:200]!r}")
        found: dict[str, set[ReplicaSnapshot]] = {}
        receiving: set[str] = set()
        for number, line in enumerate(output.stdout.splitlines(), 1):
            if process := _RECEIVE.fullmatch(line):
                receiving.add(process[1])
            elif not (snapshot := _SNAPSHOT.fullmatch(line)):
                raise ParseError(f"line {number}: {line[:200]!r}")
            elif name := _JOB_AND_TIME.fullmatch(snapshot[2]):
                guest, job, at_s = map(int, name.groups())
                found.setdefault(snapshot[1], set()).add(ReplicaSnapshot(at_s, guest, job))
        return cls(found, frozenset(receiving), output.sent_at_us // 1_000_000)


@dataclass(frozen=True)
class Replica:
    """A guest's local disks on one target. Exactly one of `synced_at_s`, `missing` and `unknown` is set.

    Attributes:
        synced_at_s: The time of the newest snapshot common to all disks that the guest needs to start.
        missing: The volumes without that snapshot.
        unknown: Why the target's snapshots could not be listed.
        ahead: The volumes that an interrupted run has already updated. A guest starts from the newest state of each
            disk, so its disks would be from different times.
        left_behind: The unused disks and the volumes of guest snapshots that have no replica. They prevent no start.
        is_receiving: Whether the target is still receiving a disk. If that fails, Proxmox VE rolls the disk back
            (ZFSPoolPlugin.pm: volume_import), so the guest must not start yet.
    """

    synced_at_s: int | None = None
    missing: tuple[str, ...] = ()
    unknown: Text | None = None
    ahead: tuple[str, ...] = ()
    left_behind: tuple[str, ...] = ()
    is_receiving: bool = False


def replica_reads(
    replication: Replication, online: Collection[NodeName], guests: Collection[int] | None = None
) -> dict[NodeName, tuple[str, ...]]:
    """Return the follow-up read of `ReplicaSnapshots` for the online targets of `guests`, or of all guests."""
    wanted = None if guests is None else set(guests)
    targets = {job.target for job in replication.jobs if wanted is None or job.guest in wanted}
    return {node: ReplicaSnapshots.ARGV for node in online if node in targets}


def find_replicas(
    guests: Mapping[int, GuestNeeds], replication: Replication, storages: Storages, snapshots: PerNode[ReplicaSnapshots]
) -> dict[int, dict[NodeName, Replica]]:
    """Return the replicas by guest and target, for each of `guests` that has a job and needs a local disk.

    Snapshots on a node without a job do not count: they may belong to an earlier guest with the same ID.
    """
    found: dict[int, dict[NodeName, Replica]] = {}
    for job in replication.jobs:
        disks = [*_local_disks(guests[job.guest], storages)] if job.guest in guests else []
        if not any(disk.is_attached for disk in disks):
            continue
        if (listing := snapshots.by_node.get(job.target)) is None:
            replica = Replica(unknown=snapshots.errors.get(job.target) or NOT_LISTED.format(node=job.target))
        else:
            replica = _find_replica(job.guest, {disk: _dataset(disk, storages, job.target) for disk in disks}, listing)
        found.setdefault(job.guest, {})[job.target] = replica
    return found


def _local_disks(needs: GuestNeeds, storages: Storages) -> Iterator[Disk]:
    """Yield the disks on local storage, except cloud-init images, which each start creates anew."""
    for disk in needs.disks:
        storage = storages.by_id.get(disk.storage)
        if disk.storage and not (disk.is_cdrom or disk.is_cloudinit or (storage and storage.is_shared)):
            yield disk


def _dataset(disk: Disk, storages: Storages, target: NodeName) -> str:
    """Return the dataset of the disk's replica, or "" if it cannot have one on `target`."""
    storage = storages.by_id.get(disk.storage)
    if not disk.replicate or storage is None or storage.type != "zfspool" or storage.is_disabled:
        return ""
    if storage.nodes and target not in storage.nodes:
        return ""
    # A linked clone is named BASE/NAME, but its dataset is POOL/NAME (ZFSPoolPlugin.pm: parse_volname).
    return f"{storage.options.get('pool', '')}/{disk.volume.partition(':')[2].rpartition('/')[2]}"


def _find_replica(guest: int, datasets: Mapping[Disk, str], listing: ReplicaSnapshots) -> Replica:
    # Every job's snapshots count, because a stream carries those of the guest's other jobs too.
    held = {
        disk: {snapshot for snapshot in listing.by_dataset.get(dataset, ()) if snapshot.guest == guest}
        for disk, dataset in datasets.items()
    }
    needed = {disk.volume: snapshots for disk, snapshots in held.items() if disk.is_attached}
    is_receiving = not listing.receiving.isdisjoint(datasets.values())
    common = max(set.intersection(*needed.values()), default=None)
    if common is None:
        newest = max(set().union(*needed.values()), default=None)
        missing = [volume for volume, snapshots in needed.items() if not snapshots]
        behind = (volume for volume, snapshots in needed.items() if newest not in snapshots)
        return Replica(missing=tuple(missing or behind), is_receiving=is_receiving)
    return Replica(
        common.at_s,
        ahead=tuple(volume for volume, snapshots in needed.items() if max(snapshots) > common),
        left_behind=tuple(disk.volume for disk, snapshots in held.items() if not snapshots),
        is_receiving=is_receiving,
    )
