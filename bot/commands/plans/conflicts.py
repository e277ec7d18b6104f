"""Warn if `guest snapshot` or `guest backup` would get in the way of an approved rollout or change."""

from collections.abc import Callable, Iterator
from dataclasses import replace

from bot.cluster.changes.approved_guests import ApprovedGuest, ApprovedGuests
from bot.cluster.operations.moved_guests import find_moved_guests
from bot.commands.rollout.effects import RolloutSchedule
from bot.core.action import Finding, Severity
from bot.core.delegate_findings import for_delegates
from bot.core.finding_traits import FindingTrait
from bot.core.guest_selector import guest_type
from bot.core.i18n import Text
from bot.core.plan import Plan
from bot.core.times.parsing import format_timestamp
from bot.core.units import SECOND_US
from bot.core.wording.guest_label import guest_label

_NO_MIGRATION, _NO_LIVE_MIGRATION = "guest.snapshot-pins-guest", "guest.snapshot-no-live-migration"


def with_snapshot_conflicts(plan: Plan, load_schedule: Callable[[], RolloutSchedule]) -> Plan:
    """Warn if the snapshot would prevent a migration. Call this before the routine verdict, which the warnings decide."""
    if (plan.action, plan.subcommand) != ("guest", "snapshot"):
        return plan
    schedule = load_schedule()
    findings: list[Finding] = []
    for guest in ApprovedGuests.from_stored(plan.preconditions).guests:
        codes = {finding.code for finding in plan.findings if guest.vmid in finding.subject.guests}
        runs = guest.status != "stopped"
        if _NO_MIGRATION in codes or (runs and _NO_LIVE_MIGRATION in codes):
            findings += _find_conflicts(guest, schedule, runs=runs)
    return replace(plan, findings=(*findings, *plan.findings))


def _find_conflicts(guest: ApprovedGuest, schedule: RolloutSchedule, *, runs: bool) -> Iterator[Finding]:
    vmid = guest.vmid
    node = guest.node
    label = f"{guest_type(guest.kind)} {guest_label(vmid, guest.name)}"
    for rollout in schedule.rollouts:
        is_drained = any(work.node == node and work.drains for work in rollout.remaining)
        if runs and is_drained and vmid not in rollout.scope.guests.shutdown:
            moment = format_timestamp(rollout.begun_us or rollout.scope.start_us)
            text = _BREAKS_ROLLOUT.format(id=rollout.parent.id, moment=moment, node=node, guest=label)
            yield Finding(Severity.WARNING, text, _AVOID)
    for request in schedule.waiting_changes:
        if vmid in find_moved_guests(request.plan, with_maintenance=runs):
            text = _BREAKS_CHANGE.format(id=request.id, words=request.plan.summary, guest=label)
            yield Finding(Severity.WARNING, text, _AVOID)


def with_backup_overlap(plan: Plan, load_schedule: Callable[[], RolloutSchedule]) -> Plan:
    """Warn if a rollout would wait for the backup. Call this before the routine verdict, which the warning decides."""
    if (plan.action, plan.subcommand) != ("guest", "backup"):
        return plan
    schedule = load_schedule()
    end_us = schedule.now_us + int(str(plan.preconditions["backup_duration_s"])) * SECOND_US
    findings = []
    for rollout in schedule.rollouts:
        if rollout.begun_us is not None or rollout.scope.start_us <= end_us:
            moment = format_timestamp(rollout.begun_us or rollout.scope.start_us)
            findings.append(Finding(Severity.WARNING, _OVERLAPS.format(id=rollout.parent.id, moment=moment)))
    return replace(plan, findings=(*findings, *plan.findings))


_BREAKS_ROLLOUT = for_delegates(
    Text(
        "This snapshot would halt rollout {id} (from {moment}), which has to migrate {guest} off {node}",
        code="guest.snapshot-breaks-rollout",
        traits=FindingTrait.ENDS_OTHER_RUN,
    ),
    Text("This snapshot would block an approved migration of the guest"),
)
_BREAKS_CHANGE = for_delegates(
    Text(
        "This snapshot would block the approved request {id} ({words}), which has to migrate {guest}",
        code="guest.snapshot-breaks-request",
        traits=FindingTrait.ENDS_OTHER_RUN,
    ),
    Text("This snapshot would block an approved migration of the guest"),
)
_AVOID = Text("Take the snapshot afterwards, or make a backup instead")


_OVERLAPS = Text(
    "Rollout {id} (from {moment}) would wait for this backup, and may then not finish in its window",
    code="guest.backup-overlaps-rollout",
    traits=FindingTrait.NEVER_MERGED | FindingTrait.SHOWN_TO_DELEGATES,
)
