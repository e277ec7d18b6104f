"""`ha disarm`: release all watchdogs and suspend recovery until HA is armed again."""

from collections.abc import Iterator
from dataclasses import replace

from bot.actions.ha import messages, steps
from bot.actions.ha.checks import DISARMED_ALREADY, NOT_USED, check_disarm_supported, check_prerequisites
from bot.actions.ha.facts import DisarmArgs, Facts
from bot.actions.ha.reporting import build_report, report_data
from bot.cluster.ha import checks
from bot.cluster.ha.status import DISARMED, FENCE, RECOVERY, Ha
from bot.core.action import Finding, ReminderSpec, Report, Severity, Step, blocker
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text, UserError

FREEZE = "freeze"


def summarize(args: DisarmArgs, facts: Facts) -> Text:
    return SUMMARY.format(cluster=facts.views.name, mode=mode(args))


def plan(args: DisarmArgs, facts: Facts) -> tuple[Step, ...]:
    return (steps.crm_step(facts, DISARM, "disarm-ha", mode(args)),)


def mode(args: DisarmArgs) -> str:
    return str(args.mode or FREEZE)


def describe_undo(_args: DisarmArgs, _facts: Facts) -> Text:
    return steps.undo_command("ha arm")


def remind(_args: DisarmArgs, facts: Facts) -> Report | None:
    """Return a reminder while HA is disarmed, or None once it is armed.

    Raises:
        UserError: No quorate node reported the HA state. Other nodes may have a stale copy.
    """
    best = facts.views.best
    if best is None or not best.quorate or facts.state is None:
        raise UserError(messages.STATE_UNKNOWN)
    if not facts.state.disarm:
        return None
    warning = checks.suggest_arming(Finding(Severity.WARNING, NO_RECOVERY), facts.views, facts.state)
    return Report(
        Severity.WARNING,
        STILL_DISARMED.format(state=facts.state.disarm),
        findings=facts.offerable([warning]),
        data=report_data(facts),
    )


REMINDER = ReminderSpec(of=lambda _args: "ha disarm", remind=remind)


def describe_impact(args: DisarmArgs, facts: Facts) -> Iterator[Finding]:
    running = [
        sid for sid, (_, state) in (facts.state.services if facts.state else {}).items() if state not in Ha.AT_REST
    ]
    yield Finding(Severity.WARNING, NOTHING_RECOVERED.format(services=", ".join(sorted(running)) or "–"))
    # `stopall` skips HA guests, and the LRM stops none that is frozen (pve-manager 9.2.11, API2/Nodes.pm; LRM.pm).
    if running and mode(args) == FREEZE:
        yield Finding(Severity.WARNING, _KILLED_AT_POWER_OFF, _USE_IGNORE, command="ha disarm --mode ignore")
    elif running:  # see bot.cluster.ha.shutdown
        yield Finding(Severity.WARNING, _SHUTDOWN_HANGS, _ARM_BEFORE_REBOOT)
    # pve-ha-manager 5.2.0, Manager.pm, handle_disarm
    if waiting := [
        sid for sid in sorted(running) if facts.state and facts.state.display_state(sid) in {FENCE, RECOVERY}
    ]:
        yield Finding(Severity.WARNING, DISARM_DEFERRED.format(services=", ".join(waiting)))
    if facts.state and args.mode == "ignore" and (armed := replace(facts.state, disarm=DISARMED).armed):
        yield Finding(
            Severity.WARNING, WATCHDOG_STAYS_ARMED.format(nodes=", ".join(sorted(armed))), command="ha disarm"
        )
    yield Finding(Severity.NOTE, ARM_AGAIN)


def check(args: DisarmArgs, facts: Facts) -> list[Finding]:
    if bad := check_prerequisites(facts, (facts.ha_package, checks.PACKAGE_LABEL)):
        return bad
    bad = [*facts.require_master(), *check_disarm_supported(facts), *facts.offerable(_check_armed(facts))]
    # The working LRMs still release their watchdogs, which a repair may need.
    unconfirmed = facts.views.fitness.check_disarming()
    warnings = [replace(finding, level=Severity.WARNING, blocks=False) for finding in unconfirmed]
    return bad or [*warnings, *describe_impact(args, facts)]


def _check_armed(facts: Facts) -> Iterator[Finding]:
    state = facts.state
    if state and state.disarm:
        yield blocker(DISARMED_ALREADY.format(state=state.disarm), command="ha arm")
    if not (state and state.services) and not facts.armed:
        yield blocker(NOT_USED)


def report(_args: DisarmArgs, _before: Facts, after: Facts) -> Report:
    if after.state is None:
        return build_report(after, Severity.UNKNOWN, messages.STATE_UNKNOWN)
    if after.state.disarm == DISARMED:
        armed = ", ".join(sorted(after.armed))
        level, text = (Severity.WARNING, PARTLY_DISARMED.format(nodes=armed)) if armed else (Severity.GOOD, IS_DISARMED)
        return build_report(after, level, text, Finding(Severity.WARNING, STAYS_DISARMED, command="ha arm"))
    return build_report(after, Severity.WARNING, DISARM_PENDING if after.state.disarm else STILL_ARMED)


SUMMARY = Text("Disarm HA on {cluster} ({mode})")
DISARM = Text("Release the watchdogs and suspend recovery")
STILL_DISARMED = Text("HA is still {state}")
NO_RECOVERY = Text("Guests are not recovered if their node fails", code="ha.still-disarmed")
NOTHING_RECOVERED = Text(
    "While HA is disarmed, these resources are not recovered: {services}", code="ha.disables-recovery"
)
_KILLED_AT_POWER_OFF = Text(
    "In mode `freeze`, a node that powers off or reboots kills its HA guests without a clean shutdown. The mode cannot "
    "be changed while HA is disarmed",
    code="ha.freeze-kills-guests",
)
_USE_IGNORE = Text("To power nodes off, use {suggestion} instead").suggest("ha disarm --mode ignore")
_SHUTDOWN_HANGS = Text(
    "In mode `ignore`, a node with HA resources hangs with its watchdog armed if it reboots under the shutdown policy "
    "`conditional` (the default) or `freeze`, or powers off under `freeze`",
    code="ha.ignore-hangs-shutdown",
)
_ARM_BEFORE_REBOOT = Text("Arm HA before you reboot a node")
WATCHDOG_STAYS_ARMED = Text(
    "In mode `ignore`, the watchdog stays armed on nodes in maintenance that still have HA resources: "
    "{nodes}. The default mode `freeze` releases it",
    code="ha.watchdog-kept",
)
ARM_AGAIN = Text(
    "HA stays disarmed across reboots until you rearm it. The bot sends reminders",
    code="ha.disarm-persists",
    traits=FindingTrait.CAUTION,
)
DISARM_DEFERRED = Text("HA finishes disarming only after it has recovered {services}", code="ha.disarm-deferred")
IS_DISARMED = Text("HA is disarmed: fencing and recovery are suspended")
PARTLY_DISARMED = Text("HA is disarmed, but its watchdog is still armed on {nodes}")
STAYS_DISARMED = Text("HA stays disarmed until you rearm it", code="ha.rearm-needed")
DISARM_PENDING = Text("HA is still disarming")
STILL_ARMED = Text("HA is still armed")
