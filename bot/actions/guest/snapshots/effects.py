"""What a new snapshot does to a guest: a pause, and its ability to migrate."""

from collections.abc import Iterator, Sequence
from dataclasses import replace

from bot.actions.guest.freezing import STOP_FIRST, allows_fuse
from bot.actions.guest.snapshots.facts import GuestWithSnapshots
from bot.cluster.health.changes import Dependencies, check_dependencies
from bot.cluster.parsing.property_string import parse_boolean, parse_properties
from bot.cluster.placement import refusals
from bot.cluster.placement.guest import Guest
from bot.cluster.placement.model import ClusterModel
from bot.cluster.placement.obstacles import departure_obstacles
from bot.cluster.pve.guests.needs import Disk, format_volumes
from bot.cluster.pve.resources import LXC
from bot.cluster.pve.storage.snapshot_support import SnapshotMethod
from bot.core.action import Finding, Severity, Subject
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text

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
        yield Finding(Severity.WARNING, _BLOCKS.format(guest=guest.label, volumes=format_volumes(volumes)))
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


_PAUSES = Text(
    "{guest} pauses for a moment while the snapshot is taken",
    code="guest.snapshot-pause",
    traits=FindingTrait.CAUTION | FindingTrait.SHOWN_TO_DELEGATES,
)
_FREEZES = Text(
    "{guest} is frozen for a moment while the snapshot is taken",
    code="guest.snapshot-freeze",
    traits=FindingTrait.CAUTION | FindingTrait.SHOWN_TO_DELEGATES,
)
_AGENT_FREEZES = Text(
    "The guest agent freezes the file systems of {guest} meanwhile",
    code="guest.snapshot-agent-freeze",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
_FUSE = Text(
    "{guest} may use FUSE (fuse=1), so the snapshot's freeze can deadlock it",
    code="guest.snapshot-fuse",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
_IGNORES_OPTION = Text(
    "{guest} has freeze-fs-on-backup=0, but before qemu-server 9.1.5 a snapshot freezes it anyway. "
    "A freeze that hangs can block the VM for an hour",
    code="guest.snapshot-ignores-freeze-option",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
_SAVES_RAM = Text(
    "{guest} runs slower while its RAM is saved, and pauses at the end. A busy VM can pause for minutes",
    code="guest.snapshot-ram",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
_BLOCKS = Text(
    "{guest} is paused while QEMU writes the snapshot into {volumes}. For a large qcow2 image, that can take minutes",
    code="guest.snapshot-blocks",
    traits=FindingTrait.DOWNTIME | FindingTrait.SHOWN_TO_DELEGATES,
)
_NO_MIGRATION = Text(
    "{guest} cannot migrate until the snapshot is deleted, because of {volumes}",
    code="guest.snapshot-pins-guest",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
_NO_LIVE_MIGRATION = Text(
    "{guest} cannot migrate while it runs until the snapshot is deleted, because of {volumes}",
    code="guest.snapshot-no-live-migration",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
