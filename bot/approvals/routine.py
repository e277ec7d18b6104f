"""Decide from its plan whether a change is routine, so that a policy can let the requester confirm it alone.

The verdict is a note in the plan, so it is hashed, shown and logged with it. A plan without the note is not routine.
"""

from dataclasses import replace

from bot.approvals.delegation_record import record_of
from bot.approvals.team_limits import may_team_approve
from bot.core.action import Finding, Severity, Step, Subject
from bot.core.claims import ClaimType
from bot.core.delegate_findings import screen_findings
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text
from bot.core.plan import Plan
from bot.core.step_intents import MigrateByHa, MigrateGuest, MigrationMode, TimedForce

_MIGRATE = ("guest", "migrate")
# Any other warning needs a second person, unless a health check has added it as context.
_HARMLESS_WARNINGS = frozenset(
    {
        # Why the guest needs a start, and what happened to it earlier.
        "guest.died",
        "guest.died-earlier",
        "guest.down",
        "guest.left-down",
        "guest.paused-without-task",
        "guest.restarted-by-ha",
        "guest.start-failed",
        "guest.stopped-without-task",
        "guest.task-failed",
        # At worst, the guest ends up as it was before.
        "guest.ha-leaves-node",
        "guest.ha-will-stop",
        "guest.in-maintenance",
        "guest.may-not-start",
        "guest.migration-failed-before",
        "guest.resume-may-pause",
        "guest.start-in-doubt",
        "guest.backup-without-disks",
        "placement.config-check",
        "placement.start-in-doubt",
        # Unless the node is known not to have had the guest, the plan also has guest.may-run-elsewhere.
        "guest.copy-not-checked",
        # The ordinary effects of a start or a migration.
        "evacuate.disks-copied",
        "evacuate.disks-inflate",
        "evacuate.memory-overcommitted",
        "evacuate.replica-not-checked",  # only how much is copied
        "guest.moves-along",
        "guest.pending-changes",
        "guest.snapshot-no-live-migration",
        "guest.snapshot-pins-guest",
        "placement.drops-connections",
        "placement.ha-rebalances",  # only VMs, which migrate live
        # A node is left out, or the change may fail without harm.
        "node.step-may-fail",
        "pmxcfs.backup-database-only",
        "pmxcfs.backup-skipped",
        "updates.node-skipped",
        # What the requester asked for.
        "audit.export-to-channel",
        "replication.replicas-age",
        # HA may overwrite newer disks whether or not their job is disabled.
        "power.failback-deferred",
        "power.failback-overwrites",
        # What a shutdown or a reboot is for. Only a delegation lets the requester confirm those.
        "guest.shutdown-downtime",
        "guest.reboot-downtime",
    }
)
# A request to HA shows neither whether its VM runs, nor which guests move along.
_NOT_LIVE_CODES = frozenset({"evacuate.container-restart", "evacuate.offline-migration"})
# Only notes, but each stands for a check whose warning would need a second person.
_UNCHECKED_RISKS = frozenset(
    {
        "placement.disks-not-checked",
        "placement.hardware-not-checked",
        "placement.not-checked",
        "placement.not-compared",
        "placement.ovs-not-checked",
        "placement.raw-options-not-checked",
    }
)


def is_routine(plan: Plan) -> bool:
    return any(finding.code == _ROUTINE.code for finding in plan.findings)


def with_verdict(plan: Plan, objection_of_change: Text | None) -> Plan:
    """Add a note that says whether the plan of a command that can be routine is so and, if not, why."""
    objection = _find_delegate_objection(plan) or objection_of_change or _find_objection(plan)
    text = _NOT_ROUTINE.format(why=objection) if objection else _ROUTINE
    record = record_of(plan)
    subject = Subject(guests=tuple(sorted(record.vmids))) if record else Subject()
    return replace(plan, findings=(*plan.findings, Finding(Severity.NOTE, text, subject=subject)))


def describe_lapse(approved: Plan, now: Plan) -> Text | None:
    """Return why a plan that was routine must not run, if the fresh one is not."""
    if not is_routine(approved) or is_routine(now):
        return None
    return _NO_LONGER_ROUTINE.format(why=_explain_verdict(now))


def _explain_verdict(plan: Plan) -> object:
    """Quote the risk itself, if the requester may read it. Otherwise repeat the reason of the verdict."""
    risks = [finding for finding in plan.findings if _needs_second_person(finding)]
    if risks and _find_delegate_objection(plan) is None:
        record = record_of(plan)
        return (screen_findings(risks, record.vmids) if record else risks)[0].text
    for finding in plan.findings:
        if finding.code == _NOT_ROUTINE.code:
            return finding.text.values["why"]
    return _HAS_RISK


def _find_delegate_objection(plan: Plan) -> Text | None:
    if record_of(plan) is None:
        return None
    if plan.effects.accepted:
        return _ACCEPTS_RISK
    if _may_force(plan):
        return _FORCES
    # A live migration is harmless to an operator, but a delegate does not decide alone on another guest.
    if any(finding.has(FindingTrait.MOVES_GUESTS) for finding in plan.findings):
        return _MOVES_OTHERS
    if not may_team_approve(plan):
        return _CONCERNS_OTHERS
    return None


def _find_objection(plan: Plan) -> Text | None:
    if (plan.action, plan.subcommand) == _MIGRATE and not _migrates_live(plan):
        return _NOT_LIVE
    if plan.statement or any(_needs_second_person(finding) for finding in plan.findings):
        return _HAS_RISK
    return None


def _needs_second_person(finding: Finding) -> bool:
    if finding.blocks or finding.code in _UNCHECKED_RISKS:
        return True
    if finding.is_context:
        return False
    return finding.is_risk and finding.code not in _HARMLESS_WARNINGS


def _migrates_live(plan: Plan) -> bool:
    if any(finding.code in _NOT_LIVE_CODES for finding in plan.findings):
        return False
    return all(step.wait or _is_live_migration(step) for step in plan.steps)


def _is_live_migration(step: Step) -> bool:
    match step.intent:
        case MigrateGuest(mode=MigrationMode.LIVE):
            return True
        case MigrateByHa(sids=sids):
            return all(sid.startswith("vm:") for sid in sids)
    return False


def _may_force(plan: Plan) -> bool:
    if plan.claims and plan.claims.type is ClaimType.FORCE:
        return True
    return any(isinstance(step.intent, TimedForce) for step in plan.steps)


_ROUTINE = Text(
    "The policy treats this change as routine", code="policy.routine", traits=FindingTrait.SHOWN_TO_DELEGATES
)
_NOT_ROUTINE = Text(
    "Not routine, so it needs approval: {why}", code="policy.not-routine", traits=FindingTrait.SHOWN_TO_DELEGATES
)
_NOT_LIVE = Text("a guest restarts or migrates offline")
_ACCEPTS_RISK = Text("it accepts a risk with --accept")
_FORCES = Text("a guest may be forced off")
_MOVES_OTHERS = Text("HA may move another guest")
_CONCERNS_OTHERS = Text("it concerns other guests too")
_HAS_RISK = Text("the checks cannot rule out harm to a guest or its data")
_NO_LONGER_ROUTINE = Text(
    "This change is no longer routine, so it needs approval: {why}. Submit the request again",
    code="policy.no-longer-routine",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
