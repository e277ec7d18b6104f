"""What a new snapshot does to a guest: a pause, storage space and its ability to migrate."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import replace

from bot.actions.guest._freezing import STOP_FIRST, allows_fuse
from bot.actions.guest.snapshots.facts import GuestWithSnapshots
from bot.cluster.health.changes import Dependencies, check_dependencies
from bot.cluster.health.node_health import LOW_PERCENT
from bot.cluster.parsing.property_string import parse_boolean, parse_properties
from bot.cluster.placement import refusals
from bot.cluster.placement.guest import Guest
from bot.cluster.placement.model import ClusterModel
from bot.cluster.placement.obstacles import departure_obstacles
from bot.cluster.pve.guest_needs import Disk
from bot.cluster.pve.resources import LXC, QEMU
from bot.cluster.pve.snapshot_support import SnapshotMethod, snapshot_method
from bot.cluster.pve.storages import Storage
from bot.core.action import Finding, Severity, Subject, blocker
from bot.core.i18n import Text
from bot.core.names import NodeName
from bot.core.sizes import format_bytes

_DEVICE_STATE_BYTES = 500 << 20
_FREEZE_KEYS = ("freeze-fs", "freeze-fs-on-backup", "guest-fsfreeze")
_OBEYS_FREEZE_OPTION = (
    9,
    1,
    5,
)  # before this qemu-server, only backups do (its changelog, and QemuConfig.pm in 8.4.10)
_SNAPSHOT_REFUSALS = (refusals.SNAPSHOTS, refusals.CDROM_IN_SNAPSHOT)


def describe_pause(subject: GuestWithSnapshots, *, saves_ram: bool) -> Iterator[Finding]:
    guest = subject.guest
    if not subject.runs:
        return
    if volumes := subject.volumes_with(SnapshotMethod.INTERNAL_QCOW2):
        yield Finding(Severity.WARNING, _BLOCKS.format(guest=guest.label, volumes=", ".join(volumes)))
    if saves_ram:
        yield Finding(Severity.WARNING, _SAVES_RAM.format(guest=guest.label))
    elif not volumes:
        yield Finding(Severity.NOTE, (_FREEZES if guest.entry.kind == LXC else _PAUSES).format(guest=guest.label))


def check_freeze_risks(subject: GuestWithSnapshots, *, saves_ram: bool) -> Iterator[Finding]:
    guest = subject.guest
    options = subject.listed.current.options
    if saves_ram or not subject.runs:
        return
    if allows_fuse(options):
        yield Finding(Severity.WARNING, _FUSE.format(guest=guest.label), STOP_FIRST)
    agent = parse_properties(options.get("agent", ""), "enabled")
    if not parse_boolean(agent.get("enabled")):
        return
    packages = subject.facts.placement.qemu.by_node.get(guest.node)
    is_freeze_off = any(parse_boolean(agent.get(key)) is False for key in _FREEZE_KEYS)
    if not is_freeze_off:
        yield Finding(Severity.NOTE, _AGENT_FREEZES.format(guest=guest.label))
    elif packages is None or packages.server < _OBEYS_FREEZE_OPTION:
        yield Finding(Severity.WARNING, _IGNORES_OPTION.format(guest=guest.label), STOP_FIRST)


def check_space(subject: GuestWithSnapshots, *, saves_ram: bool) -> Iterator[Finding]:
    node = subject.guest.node
    for storage, size in _needed_bytes(subject, saves_ram=saves_ram).items():
        room = subject.facts.model.resources.rooms.get((node, storage))
        values = {"storage": storage, "node": node}
        if room is None or not (room.is_there and room.size):
            yield Finding(Severity.WARNING, _SPACE_UNKNOWN.format(**values))
        elif _allocates_at_once(subject, storage) and size > room.free:
            yield blocker(_NO_SPACE.format(**values, size=format_bytes(size), free=format_bytes(room.free)))
        elif (percent := 100 * (room.used + size) // room.size) >= LOW_PERCENT:
            yield Finding(Severity.WARNING, _CROWDED.format(**values, percent=min(percent, 100)))


def check_space_together(subjects: Sequence[GuestWithSnapshots], *, with_ram: bool) -> Iterator[Finding]:
    """Warn of a storage that is crowded only by the snapshots of several guests."""
    sizes: dict[tuple[NodeName, str], list[int]] = {}
    rooms = {}
    for subject in subjects:
        for storage, size in _needed_bytes(subject, saves_ram=with_ram and subject.runs).items():
            if room := subject.facts.model.resources.rooms.get((subject.guest.node, storage)):
                place = (subjects[0].guest.node if room.is_shared else subject.guest.node, storage)
                sizes.setdefault(place, []).append(size)
                rooms[place] = room
    for (node, storage), room in rooms.items():
        limit = room.size * LOW_PERCENT / 100 - room.used
        if room.size and max(sizes[node, storage]) < limit <= sum(sizes[node, storage]):
            percent = min(100, 100 * (room.used + sum(sizes[node, storage])) // room.size)
            yield Finding(Severity.WARNING, _CROWDED.format(storage=storage, node=node, percent=percent))


def find_filled_storages(subject: GuestWithSnapshots, *, saves_ram: bool) -> set[str]:
    """Return the storages on which the snapshot takes space at once: for the RAM, or for a copy of a thick volume."""
    storages = {disk.storage for disk in subject.listed.current.disks if _reserves_a_copy(subject, disk)}
    return storages | {_state_storage(subject)} if saves_ram else storages


def _needed_bytes(subject: GuestWithSnapshots, *, saves_ram: bool) -> dict[str, int]:
    """Return the most that the snapshot takes at once on each of its storages. Later writes add to that."""
    needed = Counter[str]()
    for disk in subject.listed.current.disks:
        needed[disk.storage] += disk.size if _reserves_a_copy(subject, disk) else 0
    placed = subject.facts.model.guest(subject.guest.id)
    if saves_ram and placed:
        storage = _state_storage(subject)
        # qemu-server 9.2.6, QemuConfig.pm: __snapshot_save_vmstate. Only thick volumes occupy the reserve.
        needed[storage] += placed.memory * (2 if _is_thick(subject, storage) else 1) + _DEVICE_STATE_BYTES
    return needed


def _storage(subject: GuestWithSnapshots, storage_id: str) -> Storage:
    return subject.storages.by_id.get(storage_id) or Storage("dir")


def _allocates_at_once(subject: GuestWithSnapshots, storage_id: str) -> bool:
    return _storage(subject, storage_id).type == "lvm"


def _is_thick(subject: GuestWithSnapshots, storage_id: str) -> bool:
    storage = _storage(subject, storage_id)
    return storage.type == "lvm" or (storage.type in {"zfs", "zfspool"} and not storage.is_sparse)


def _reserves_a_copy(subject: GuestWithSnapshots, disk: Disk) -> bool:
    """LVM allocates a whole new volume. A thick zvol reserves room to overwrite all its data (zfs(8), refreservation)."""
    is_subvolume = snapshot_method(disk, subject.storages) is SnapshotMethod.ZFS and subject.guest.entry.kind != QEMU
    return _is_thick(subject, disk.storage) and not is_subvolume


def _state_storage(subject: GuestWithSnapshots) -> str:
    """Choose as qemu-server 9.2.6 does (QemuConfig.pm: find_vmstate_storage): shared first, and then with files."""
    current = subject.listed.current
    chosen: dict[bool, str] = {}
    for storage_id in sorted({disk.storage for disk in current.disks}):
        storage = _storage(subject, storage_id)
        if storage.is_shared not in chosen or "path" in storage.options:
            chosen[storage.is_shared] = storage_id
    return current.options.get("vmstatestorage") or chosen.get(True) or chosen.get(False) or "local"


def check_migration(subject: GuestWithSnapshots) -> Iterator[Finding]:
    guest, model = subject.guest, subject.facts.model
    placed = model.guest(guest.id)
    if placed is None or guest.is_standalone:
        return
    disks = tuple(_in_snapshot(disk) for disk in placed.conditions.disks)
    with_snapshot = replace(placed, conditions=replace(placed.conditions, disks=disks))
    for runs, text in ((False, _NO_MIGRATION), (True, _NO_LIVE_MIGRATION)):
        volumes = _held_volumes(model, with_snapshot, runs=runs)
        if volumes and not _held_volumes(model, placed, runs=runs):
            yield Finding(
                Severity.WARNING, text.format(guest=guest.label, volumes=volumes), subject=Subject(guests=(guest.id,))
            )
            return


def _in_snapshot(disk: Disk) -> Disk:
    if not disk.is_attached or disk.is_cloudinit:
        return disk
    return replace(disk, in_snapshot=True, cdrom_snapshots=(disk.key,) if disk.is_cdrom else ())


def _held_volumes(model: ClusterModel, guest: Guest, *, runs: bool) -> str:
    guest = replace(guest, resource=None, conditions=replace(guest.conditions, runs=runs))
    return ", ".join(detail for refusal, detail in departure_obstacles(model, guest) if refusal in _SNAPSHOT_REFUSALS)


def check_health(subject: GuestWithSnapshots, findings: Sequence[Finding]) -> list[Finding]:
    guest = subject.guest
    storages = tuple(sorted({disk.storage for disk in subject.listed.current.disks}))
    needs = Dependencies(guest.node, guests=(guest.id,), storages=storages, targets=(guest.node,))
    return check_dependencies(guest.facts.health, needs, said=findings)


_PAUSES = Text("{guest} pauses for a moment while the snapshot is taken", code="guest.snapshot-pause")
_FREEZES = Text("{guest} is frozen for a moment while the snapshot is taken", code="guest.snapshot-freeze")
_AGENT_FREEZES = Text(
    "The guest agent freezes the file systems of {guest} meanwhile", code="guest.snapshot-agent-freeze"
)
_FUSE = Text("{guest} may use FUSE (fuse=1), so the snapshot's freeze can deadlock it", code="guest.snapshot-fuse")
_IGNORES_OPTION = Text(
    "{guest} has freeze-fs-on-backup=0, but before qemu-server 9.1.5 a snapshot freezes it anyway. "
    "A freeze that hangs can block the VM for an hour",
    code="guest.snapshot-ignores-freeze-option",
)
_SAVES_RAM = Text(
    "{guest} runs slower while its RAM is saved, and pauses at the end. A busy VM can pause for minutes",
    code="guest.snapshot-ram",
)
_BLOCKS = Text(
    "{guest} is paused while QEMU writes the snapshot into {volumes}. For a large qcow2 image, that can take minutes",
    code="guest.snapshot-blocks",
)
_SPACE_UNKNOWN = Text("Not checked: the free space of {storage} on {node}", code="guest.space-not-checked")
_NO_SPACE = Text(
    "The snapshot needs {size} on {storage}, which has {free} free on {node}", code="guest.snapshot-no-space"
)
_CROWDED = Text(
    "{storage} on {node} may be {percent}% full after the snapshot, which grows with every write",
    code="guest.snapshot-crowds-storage",
)
_NO_MIGRATION = Text(
    "{guest} cannot migrate until the snapshot is deleted, because of {volumes}", code="guest.snapshot-pins-guest"
)
_NO_LIVE_MIGRATION = Text(
    "{guest} cannot migrate while it runs until the snapshot is deleted, because of {volumes}",
    code="guest.snapshot-no-live-migration",
)
