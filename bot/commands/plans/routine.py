"""Decide from its plan whether a change is routine, so that a policy can let the requester confirm it alone.

The verdict is a note in the plan, so it is hashed, shown and logged with it. A plan without the note is not routine.
"""

from dataclasses import replace
from typing import Any

from bot.approvals.other_guests import names_other_guests
from bot.cluster.operations.evacuate import checks, scripts
from bot.cluster.operations.replication_jobs import keeps_newer_disks
from bot.commands.delegation.record import record_of
from bot.commands.syntax.parser import Command
from bot.core.action import Finding, Severity, Step
from bot.core.i18n import Text
from bot.core.plan import Plan

_MIGRATE = ("guest", "migrate")
_DISABLE_JOB = ("replication", "disable")
# A warning on these topics needs a second person unless it is listed below, and so does one that is added later.
_GUEST_TOPICS = ("guest.", "placement.", "evacuate.")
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
    }
)
# What a shutdown or a reboot is for. Only a delegation lets the requester confirm those.
_CLEAN_STOP_WARNINGS = frozenset({"guest.shutdown-downtime", "guest.reboot-downtime"})
_CLEAN_STOPS = frozenset({("guest", "shutdown"), ("guest", "reboot")})
_CLEAN_STOP_ARGUMENTS = frozenset({"guest", "timeout"})  # any other one may force the guest off
# A live migration is harmless to an operator, but a delegate does not decide alone on another guest.
_HA_MOVES_OTHERS = frozenset(
    {
        "guest.moves-along",
        "placement.balancer-not-checked",
        "placement.ha-migrates-guests",
        "placement.ha-moves-stopped-guests",
        "placement.ha-not-checked",
        "placement.ha-rebalances",
        "placement.ha-rebalances-containers",
        "placement.ha-recovers-guests",
        "placement.ha-restarts-guests",
    }
)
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


def with_verdict(plan: Plan, command: Command, facts: Any) -> Plan:
    """Add a note that says whether the plan of a command that can be routine is so and, if not, why."""
    objection = _find_objection(plan, command, facts)
    text = _NOT_ROUTINE.format(why=objection) if objection else _ROUTINE
    return replace(plan, findings=(*plan.findings, Finding(Severity.NOTE, text)))


def describe_lapse(approved: Plan, now: Plan) -> Text | None:
    """Return why a plan that was routine must not run, if the fresh one is not."""
    if not is_routine(approved) or is_routine(now):
        return None
    return _NO_LONGER_ROUTINE


def _find_objection(plan: Plan, command: Command, facts: Any) -> Text | None:
    name = (plan.action, plan.subcommand)
    if record_of(plan) and (objection := _find_delegate_objection(plan, command)):
        return objection
    if name == _MIGRATE and not _migrates_live(plan):
        return _NOT_LIVE
    if name == _DISABLE_JOB:
        if any(step.argv[:2] != ("pvesr", "disable") for step in plan.steps):
            return _DELETES_JOB
        if not keeps_newer_disks(command.args, facts):
            return _KEEPS_NOTHING
    if plan.statement or any(_is_risk(finding) for finding in plan.findings):
        return _HAS_RISK
    return None


def _find_delegate_objection(plan: Plan, command: Command) -> Text | None:
    given = {name for name, value in vars(command.args).items() if value is not None and value is not False}
    if "accept" in given:
        return _ACCEPTS_RISK
    if (plan.action, plan.subcommand) in _CLEAN_STOPS and not given <= _CLEAN_STOP_ARGUMENTS:
        return _FORCES
    if any(finding.code in _HA_MOVES_OTHERS for finding in plan.findings):
        return _MOVES_OTHERS
    if names_other_guests(plan):
        return _CONCERNS_OTHERS
    return None


def _is_risk(finding: Finding) -> bool:
    if finding.blocks or finding.code in _UNCHECKED_RISKS:
        return True
    if finding.code in _CLEAN_STOP_WARNINGS:
        return False
    is_warning = finding.level not in {Severity.GOOD, Severity.NOTE}
    return is_warning and finding.code.startswith(_GUEST_TOPICS) and finding.code not in _HARMLESS_WARNINGS


def _migrates_live(plan: Plan) -> bool:
    """Check the findings too: a request to HA shows neither whether its VM runs, nor which guests move along."""
    if any(finding.code in {checks.DOWNTIME.code, checks.STOPPED.code} for finding in plan.findings):
        return False
    return all(step.wait or _is_live_migration(step) for step in plan.steps)


def _is_live_migration(step: Step) -> bool:
    match step.argv:
        case ("qm", "migrate", *options) | ("sh", "-c", _, scripts.RETRY_NAME, "qm", *options):
            return "--online" in options
        case ("sh", "-c", _, scripts.NAME, _, *services):
            return all(service.startswith("vm:") for service in services)
    return False


_ROUTINE = Text("The policy treats this change as routine", code="policy.routine")
_NOT_ROUTINE = Text("Not routine, so it needs approval: {why}", code="policy.not-routine")
_NOT_LIVE = Text("a guest restarts or migrates offline")
_DELETES_JOB = Text("a job is deleted")
_KEEPS_NOTHING = Text("the bot knows of no newer disks for at least one job")
_ACCEPTS_RISK = Text("it accepts a risk with --accept")
_FORCES = Text("a guest may be forced off")
_MOVES_OTHERS = Text("HA may move another guest")
_CONCERNS_OTHERS = Text("it concerns other guests too")
_HAS_RISK = Text("the checks cannot rule out harm to a guest or its data")
_NO_LONGER_ROUTINE = Text(
    "This change is no longer routine, so it needs approval. Submit the request again", code="policy.no-longer-routine"
)
