"""`guest snapshot`: take a snapshot of a guest's disks and configuration, and optionally of a VM's RAM."""

from collections.abc import Iterator
from dataclasses import dataclass, field, replace
from datetime import UTC
from itertools import count

from bot.actions.guest import binding, checks, claims, outcome
from bot.actions.guest.alternatives import list_instead_of_snapshot
from bot.actions.guest.facts import Args, Facts, Selected
from bot.actions.guest.lists.parts import as_argument, name_guest
from bot.actions.guest.lists.request import ListRequest
from bot.actions.guest.side_effects import with_side_effects
from bot.actions.guest.snapshots import effects, room, storage
from bot.actions.guest.snapshots.facts import (
    GuestWithSnapshots,
    SnapshotFacts,
    as_failure,
    check_guest,
    snapshot_reads,
    warn_of_copies,
)
from bot.actions.guest.snapshots.selection import SnapshotSelection
from bot.cluster.changes.approved_guests import ApprovedGuest
from bot.cluster.operations.evacuate.plan import RUN
from bot.cluster.placement import facts as placement
from bot.cluster.pve.guests.freeze import check_freeze
from bot.cluster.pve.guests.needs import format_volumes
from bot.cluster.pve.guests.snapshots import SnapshotName
from bot.cluster.pve.machines import QemuPackages
from bot.cluster.pve.resources import LXC, QEMU
from bot.cluster.pve.storage.snapshot_support import SnapshotMethod, find_unsupported_volumes
from bot.cluster.pve.usage import FAILED_STATES
from bot.core import overrides
from bot.core.action import Finding, FollowupReads, Json, Report, Severity, Step, Subcommand, blocker, followups_in
from bot.core.claims import Claims
from bot.core.finding_traits import FindingTrait
from bot.core.guest_selector import GuestList
from bot.core.i18n import Text, suggest
from bot.core.names import truncate
from bot.core.overrides import AcceptedRisks
from bot.core.parsed_command import GuestEffect
from bot.core.step_intents import SnapshotGuest
from bot.core.times.parsing import local_time
from bot.core.times.zones import find_zone
from bot.core.units import SECOND_US
from bot.core.wording import guest_buttons

SCRIPT_NAME, RAM_SCRIPT_NAME = "snapshot-guest", "snapshot-guest-with-ram"
_COMMAND = '"$tool" snapshot "$id" "$name" --description "$description"'
# In the locale C, Proxmox VE would garble a description that is not ASCII.
_SCRIPT = f"""set -eu
tool=$1 id=$2 name=$3 description=$4
LC_ALL=C.UTF-8 {_COMMAND}
"""
_RAM_COMMAND = f"{_COMMAND} --vmstate 1"
_RAM_SCRIPT = _SCRIPT.replace(_COMMAND, _RAM_COMMAND)
_OVERDUE_S = 1800
_MAX_DESCRIPTION = 300
_RESERVED = frozenset({"current", "pending", "vzdump"})
# qemu-server 9.2.6, QemuMigrate/Helpers.pm: check_non_migratable_resources. QEMU cannot save a PCI device either.
_WITHOUT_STATE = ("amd-sev", "hostpci", "intel-tdx", "virtiofs")


class _NewName(SnapshotName):
    SHOWN = "NAME"


@dataclass(frozen=True)
class _Args(Args):
    guest: GuestList
    name: _NewName | None = None
    ram: bool = field(default=False, kw_only=True)
    accept: AcceptedRisks | None = field(default=None, kw_only=True)


def _reads(args: _Args, facts: Facts) -> FollowupReads:
    reads = snapshot_reads(args, facts)
    guest = GuestWithSnapshots.select(args, facts).guest
    if facts.approved or not reads or guest.entry.kind == LXC:
        return reads
    return {**followups_in(placement.FIELD, {"qemu": {guest.node: QemuPackages.ARGV}}), **reads}


def _planned(subject: GuestWithSnapshots) -> ApprovedGuest:
    """Return what an earlier plan of this request has chosen for the guest, if there is one."""
    facts = subject.facts
    return facts.approved_guest if facts.approved else facts.rechecked_guests.find(subject.guest.id)


def _choose_name(args: _Args, subject: GuestWithSnapshots) -> str:
    if name := args.name or _planned(subject).snapshot:
        return str(name)
    now = local_time(subject.listed.asked_at_s * SECOND_US, find_zone(subject.facts.origin.zone) or UTC)
    dated = f"snap-{now:%Y%m%d-%H%M}"
    names = (f"{dated}-{number}" if number > 1 else dated for number in count(1))
    return next(name for name in names if not subject.listed.find(name))


def _describe_origin(subject: GuestWithSnapshots) -> str:
    if planned := _planned(subject).snapshot_description:
        return planned
    origin = subject.facts.origin
    requester = f"Requested by {origin.requester} through pve-cluster-bot" if origin.requester else "pve-cluster-bot"
    words = ": ".join(filter(None, (requester, origin.ticket, origin.reason))).split()
    return truncate(" ".join(words), _MAX_DESCRIPTION)


def _check(args: _Args, facts: Facts) -> list[Finding]:
    subject = GuestWithSnapshots.select(args, facts)
    guest = subject.guest
    refused = check_guest(subject) or [
        *_check_name(_choose_name(args, subject), subject),
        *_check_volumes(subject),
        *storage.check_snapshot(subject),
        *(_check_ram(subject) if args.ram else ()),
        *(checks.check_responsive(guest) if guest.status in FAILED_STATES else ()),
    ]
    if refused:
        return refused
    saves_ram = args.ram and subject.runs
    findings = [
        *effects.describe_pause(subject, saves_ram=saves_ram),
        *effects.check_freeze_risks(subject, saves_ram=saves_ram),
        *room.check_snapshots([subject], with_ram=args.ram),
        *effects.check_migration(subject),
        *warn_of_copies(subject),
        *storage.warn_of_unchecked(subject),
    ]
    if args.ram and not saves_ram:
        findings.append(Finding(Severity.NOTE, _NO_RAM.format(guest=guest.label)))
    if volumes := subject.volumes_with(SnapshotMethod.UNKNOWN):
        findings.append(Finding(Severity.WARNING, _SUPPORT_UNKNOWN.format(volumes=format_volumes(volumes))))
    return overrides.with_offer([*findings, *effects.check_health(subject, findings)], "guest snapshot", args)


def _check_name(name: str, subject: GuestWithSnapshots) -> Iterator[Finding]:
    if name.lower() in _RESERVED:
        yield blocker(_NAME_RESERVED.format(name=name))
    elif existing := subject.listed.find(name):
        yield blocker(_NAME_USED.format(guest=subject.guest.label, name=name, time=subject.describe_time(existing)))


def _check_volumes(subject: GuestWithSnapshots) -> Iterator[Finding]:
    if volumes := find_unsupported_volumes(subject.listed, subject.storages):
        text = _UNSUPPORTED.format(guest=subject.guest.label, volumes=format_volumes(volumes))
        yield checks.offer(blocker(text), subject.guest.command("backup"))


def _check_ram(subject: GuestWithSnapshots) -> Iterator[Finding]:
    guest = subject.guest
    placed = guest.facts.model.guest(guest.id)
    devices = [key for key in placed.conditions.devices if key.startswith(_WITHOUT_STATE)] if placed else []
    if guest.entry.kind == LXC:
        yield blocker(_CONTAINER_RAM.format(guest=guest.label), _WITHOUT_RAM)
    elif devices and subject.runs:
        yield blocker(_DEVICE_RAM.format(guest=guest.label, devices=", ".join(devices)), _WITHOUT_RAM)
    elif subject.runs:
        yield from room.check_state_storage(subject)


def _plan(args: _Args, facts: Facts) -> tuple[Step, ...]:
    subject = GuestWithSnapshots.select(args, facts)
    guest, name = subject.guest, _choose_name(args, subject)
    saves_ram = args.ram and subject.runs
    script = (_RAM_SCRIPT, RAM_SCRIPT_NAME) if saves_ram else (_SCRIPT, SCRIPT_NAME)
    argv = ("sh", "-c", *script, guest.tool, str(guest.id), name, _describe_origin(subject))
    writes = room.snapshot_writes(subject, with_ram=args.ram)
    # A snapshot that is killed leaves the guest locked.
    step = Step(
        guest.node,
        _summarize(args, facts),
        argv,
        binding.guard(guest, *room.require_room(subject, writes, args.accept)),
        timeout_s=_OVERDUE_S,
        key_commands=(_RAM_COMMAND if saves_ram else _COMMAND,),
        kill_on_timeout=False,
        declares=SnapshotGuest(guest.id, may_freeze=guest.entry.kind == QEMU and not saves_ram, saves_ram=saves_ram),
    )
    return (step,)


def _preconditions(args: _Args, facts: Facts) -> dict[str, Json]:
    subject = GuestWithSnapshots.select(args, facts)
    chosen: dict[str, Json] = {"snapshot": _choose_name(args, subject), "description": _describe_origin(subject)}
    return binding.preconditions(args, facts) | chosen


def _claim(args: _Args, facts: Facts, steps: tuple[Step, ...]) -> Claims:
    subject = GuestWithSnapshots.select(args, facts)
    guest = subject.guest
    storages = room.find_filled_storages(subject, with_ram=args.ram)
    return claims.with_space(claims.claim_guest(guest, steps), facts.model, subject.pools, guest.node, fills=storages)


def _summarize(args: _Args, facts: Facts) -> Text:
    subject = GuestWithSnapshots.select(args, facts)
    return _SUMMARY.format(name=_choose_name(args, subject), guest=subject.guest.label, node=subject.guest.node)


def _delete_command(args: _Args, facts: Facts) -> Text:
    subject = GuestWithSnapshots.select(args, facts)
    return suggest(f"guest delsnapshot {name_guest(subject.guest)} {_choose_name(args, subject)}", has_button=False)


def _report(args: _Args, _before: Facts, after: Facts, failed_step: int | None = None) -> Report:
    subject = GuestWithSnapshots.select(args, after)
    name = _choose_name(args, subject)
    snapshot = subject.listed.find(name)
    is_done = snapshot is not None and not snapshot.state
    report = subject.conclude(name, _DONE, is_done=is_done, failure=_INCOMPLETE if snapshot else _NOT_TAKEN)
    log = after.approved_guest.step_output
    findings = check_freeze(log, subject.guest.entry, has_copy=report.level is not Severity.BAD)
    findings = [*room.check_filled_pools(subject, snapshot), *findings]
    report = replace(report, is_final=report.level is Severity.GOOD)
    return with_side_effects(report if failed_step is None else as_failure(report), findings)


_SUMMARY = Text("Take snapshot {name} of {guest} on {node}")
_DONE = Text("{guest} has the new snapshot {name}")
_NOT_TAKEN = Text("Snapshot {name} of {guest} was not taken")
_INCOMPLETE = Text("Snapshot {name} of {guest} is incomplete, and cannot be rolled back to")
_NAME_RESERVED = Text(
    "Proxmox VE reserves the snapshot name {name}. Choose another",
    code="guest.snapshot-reserved",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
_NAME_USED = Text(
    "{guest} already has a snapshot {name}, taken {time}. Choose another name",
    code="guest.snapshot-exists",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
_UNSUPPORTED = Text(
    "Proxmox VE cannot take a snapshot of {guest}, because these volumes do not support it: {volumes}",
    code="guest.snapshot-unsupported",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
_SUPPORT_UNKNOWN = Text(
    "Not checked: whether the storage plugin can take a snapshot of {volumes}",
    code="guest.snapshot-not-checked",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
_CONTAINER_RAM = Text(
    "{guest} is a container, whose RAM cannot be saved",
    code="guest.container-ram",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
_DEVICE_RAM = Text(
    "The RAM of {guest} cannot be saved because of {devices}",
    code="guest.device-ram",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
_WITHOUT_RAM = Text("Leave out --ram")
_NO_RAM = Text(
    "{guest} is stopped, so the snapshot has no RAM", code="guest.no-ram", traits=FindingTrait.SHOWN_TO_DELEGATES
)

_SUBCOMMAND = Subcommand(
    name="snapshot",
    effect=GuestEffect.USES_DISKS,
    button_label=guest_buttons.SNAPSHOT,
    summary=Text("Take a snapshot of a guest"),
    form_title=Text("Take a snapshot"),
    help=Text(
        "Without NAME, the snapshot is named after the date and time. `--ram` saves the memory of a running VM "
        "too, so that a rollback resumes the VM."
    ),
    examples=("guest snapshot web01 before-upgrade",),
    args=_Args,
    facts=SnapshotFacts,
    followup_reads=_reads,
    report=_report,
    change=outcome.guest_change(
        summary=_summarize,
        check=_check,
        plan=_plan,
        preconditions=_preconditions,
        claims=_claim,
        alternatives=list_instead_of_snapshot,
        undo=lambda args, facts: RUN.format(line=_delete_command(args, facts)),
        failure_report=_report,
    ),
)


class SnapshotList(ListRequest):
    SUBCOMMAND = _SUBCOMMAND
    SUMMARY = Text("Take snapshots of {guest} on {node}")
    DONE = Text("Snapshots taken: {guests}")

    def is_in_wanted_state(self, _guest: Selected) -> bool:
        return False

    def check_together(self) -> Iterator[Finding]:
        subjects = [GuestWithSnapshots(part.guest) for part in self.parts]
        alone = [finding for subject in subjects for finding in room.check_snapshots([subject], with_ram=self.args.ram)]
        return (finding for finding in room.check_snapshots(subjects, with_ram=self.args.ram) if finding not in alone)

    def plan(self) -> tuple[Step, ...]:
        """Give each guest the list's `--accept`, which decides its guard."""
        return tuple(
            step for part in self.parts for step in _plan(replace(part.args, accept=self.args.accept), part.facts)
        )

    def undo(self) -> Text:
        names = SnapshotSelection.of(
            (name_guest(part.guest), _choose_name(part.args, GuestWithSnapshots(part.guest))) for part in self.parts
        )
        return RUN.format(line=suggest(f"guest delsnapshot {as_argument(self.parts)} {names}", has_button=False))
