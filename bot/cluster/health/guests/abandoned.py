"""Check for guests that were given up and are not restored yet, and name their old volumes."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import partial

from bot.cluster.changes.abandoned_guests import OLD_VOLUMES, RESTORE, advise_renaming, note_old_volumes
from bot.cluster.ha.left_disks import describe_left_disks
from bot.cluster.health.declaration import EVERYWHERE, Alert, InRollout, InStatus, Observed, Resolution, Topic, declare
from bot.cluster.health.facts import Facts
from bot.cluster.health.guests.down import EXITS_READ
from bot.cluster.health.guests.should_run import IdleGuest
from bot.cluster.measures import AbandonedGuest
from bot.cluster.pve.guests.exits import GuestExits
from bot.core.action import Finding, PerNode, Severity, Subject
from bot.core.down_guests import AWAITS_RESTORE
from bot.core.finding_traits import FindingTrait
from bot.core.guest_selector import guest_type
from bot.core.i18n import Text, join_texts
from bot.core.names import truncate
from bot.core.units import SECOND_US
from bot.core.wording.suggestion import Suggestion

_ALERT_DELAY_S = 270  # the result of the request before has just offered the next step
NOT_RESTORED = "guest-not-restored"
"""The kind of the alert."""


@dataclass(frozen=True)
class AwaitedGuest(IdleGuest):
    """A guest that waits for its restore. It has no config, and `node` is the one that failed."""

    entry: AbandonedGuest

    @property
    def should_run(self) -> bool:
        return True

    @property
    def last_ran_s(self) -> int:
        return self.entry.origin.at_us // SECOND_US

    @property
    def now_s(self) -> int:
        return max(self.last_ran_s, self.facts.cluster_usage.asked_at_s)

    @property
    def evidence(self) -> GuestExits:
        return self.exits.any or GuestExits()

    @property
    def kind(self) -> str:
        return guest_type(self.entry.kind)

    @property
    def label(self) -> str:
        return f"{self.kind} {self.entry.label}"


def list_awaited(facts: Facts, exits: PerNode[GuestExits]) -> Iterator[AwaitedGuest]:
    for entry in facts.views.measures.abandoned:
        if entry.is_awaited:
            yield AwaitedGuest(facts, exits, entry.source, entry.guest, entry)


def _check(facts: Facts) -> Iterator[Finding]:
    for guest in list_awaited(facts, facts.read(GuestExits)):
        yield _describe(guest)
    yield from _find_released(facts)
    for node in facts.views.ring if facts.views.measures.abandoned else ():
        yield from note_old_volumes(facts.views, node)


def _find_released(facts: Facts) -> Iterator[Finding]:
    """Go on reporting a guest without its disks once it is out of HA, whose check has reported it until then."""
    for entry in facts.views.measures.recovered:
        guest = facts.cluster_usage.guests.get(entry.guest)
        if not (entry.is_released and guest):
            continue
        if finding := describe_left_disks(facts.views, f"{guest_type(guest.kind).lower()}:{entry.guest}"):
            yield replace(finding, text=finding.text.format(vmid=str(entry.guest)).with_code(_WITHOUT_DISKS.code))


def _describe(guest: AwaitedGuest) -> Finding:
    entry = guest.entry
    values = {"guest": guest.label, "vmid": str(entry.guest), "node": entry.source, "origin": entry.origin.describe()}
    subject = Subject(guests=(entry.guest,))
    if note := guest.dismissal:
        return Finding(Severity.NOTE, _NOT_WANTED.format(**values, note=note), subject=subject)
    level = Severity.BAD if entry.should_run else Severity.WARNING
    if entry.is_restoring:
        fix = _SEE_TASKS.format(vmid=values["vmid"])
        return Finding(level, _RESTORING.format(**values, host=entry.host), fix, subject=subject)
    if entry.successor:
        text, advice, command = (
            _ID_TAKEN.format(name=truncate(entry.successor)),
            _CHOOSE_BACKUP,
            f"backups {entry.guest}",
        )
    elif entry.volumes and entry.are_volumes_seen:
        text, advice, command = _DISKS_BACK, advise_renaming(entry), ""
    else:
        text, advice, command = _GONE, RESTORE, f"guest restore {entry.guest}"
    fix = join_texts((advice.format(vmid=values["vmid"]), _DISMISS.format(vmid=values["vmid"])), ". ")
    return Finding(level, text.format(**values), fix, command=command, subject=subject)


def _describe_end(ended: Text, parts: Mapping[str, str], _guests: Sequence[int], observed: Observed) -> Resolution:
    if any(name.endswith(f" {parts['vmid']}") for name in observed.guests.running):
        return Resolution(_RUNS.format(**parts))
    return Resolution(ended.format(**parts), is_healthy=False)


def _declare_alert(kind: str, text: Text, ended: Text) -> Alert:
    outcome = partial(_describe_end, ended)
    return Alert(
        kind,
        {("vmid",): (text,)},
        delay_s=_ALERT_DELAY_S,
        is_cluster_wide=True,
        updates_advice=True,
        resolved=ended,
        outcome=outcome,
    )


_GONE = Text("{guest} was given up with {node} ({origin}), and has not been restored", code=AWAITS_RESTORE).format(
    vmid=""
)
_RESTORING = Text("{guest} was given up with {node}, and its restore on {host} has not finished").with_code(_GONE.code)
_SEE_TASKS = Text("To see whether the restore still runs: {suggestion}").suggest("tasks {vmid}")
_ID_TAKEN = Text("{guest} was given up with {node}, and a guest named {name} now has its VMID").with_code(_GONE.code)
_DISKS_BACK = Text(
    "{guest} was given up and has not been restored. {node} is back with its disks, which are newer than any backup"
).with_code(_GONE.code)
_WITHOUT_DISKS = Text("Guest {vmid} lacks its disks", code="recovery.guest-without-disks")
_NOT_WANTED = Text(
    "{guest} was given up with {node}, and is not to be restored. {note}", code="recovery.guest-dismissed"
)
_CHOOSE_BACKUP = Text(
    "Protect its backups from that guest's pruning, and restore one under another VMID: {suggestion}"
).suggest("backups {vmid}")
_DISMISS = Text("If it is no longer needed: {dismiss_command}").format(
    dismiss_command=Suggestion("guests dismiss {vmid}", has_button=False)
)
_RUNS = Text("Guest {vmid} is running again")
_NOT_WITHOUT_DISKS = Text("Guest {vmid} is no longer on a node without its disks")
_NOT_AWAITED = Text("Guest {vmid} no longer waits for a restore")

CHECK = declare(
    "abandoned-guests",
    _check,
    Topic(
        "abandoned-guests",
        Text("abandoned guests"),
        lambda facts: (facts.metrics,),  # the record follows the guests by their list
        # A failed read on a node never ends an entry of the record.
        unknown=lambda facts: [EVERYWHERE] if facts.views.measures.unread else [],
    ),
    reads=(EXITS_READ,),
    status=InStatus.ALL,
    rollout=InRollout.IGNORE,
    traits=FindingTrait.IMPACT_RECOVERY,
    without_alert=(_NOT_WANTED.code, OLD_VOLUMES.code),
    advice=(_NOT_WANTED.code,),
    alerts=(
        _declare_alert(NOT_RESTORED, _GONE, _NOT_AWAITED),
        _declare_alert("guest-without-disks", _WITHOUT_DISKS, _NOT_WITHOUT_DISKS),
    ),
)
