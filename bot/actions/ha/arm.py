"""`ha arm`: arm the watchdogs and resume service recovery."""

from collections.abc import Iterator
from dataclasses import replace

from bot.actions.ha import failback, messages, missing_nodes, shutdown, steps
from bot.actions.ha.checks import NOT_DISARMED, check_disarm_supported, check_prerequisites, failure_count
from bot.actions.ha.facts import ArmArgs, Facts
from bot.actions.ha.reporting import build_report
from bot.cluster.changes.off_proof import confirm_off_steps
from bot.cluster.ha import checks
from bot.cluster.ha.status import Ha
from bot.cluster.quorum.votes import as_votes
from bot.core import overrides
from bot.core.action import Finding, FollowupReads, Json, NoArgs, Report, Severity, Step, blocker
from bot.core.i18n import Text
from bot.core.step_intents import ArmHa


def followup_reads(args: NoArgs, facts: Facts) -> FollowupReads:
    probes = missing_nodes.followup_probes(args, facts)
    return {**shutdown.arming_reads(args, facts), **probes, **failback.followup_reads(args, facts)}


def summarize(_args: NoArgs, facts: Facts) -> Text:
    return SUMMARY.format(cluster=facts.views.name)


def plan(_args: NoArgs, facts: Facts) -> tuple[Step, ...]:
    still_off = missing_nodes.guard_lines(facts, steps.require_executor(facts))
    confirm = confirm_off_steps((node.verdict for node in missing_nodes.find(facts)), facts.bmcs)
    arm = steps.crm_step(facts, ARM, "arm-ha", also_require=still_off)
    return (*confirm, replace(arm, declares=ArmHa()))


def preconditions(args: NoArgs, facts: Facts) -> dict[str, Json]:
    """Bind the statement to the missing nodes' resources, and to the ring ID, which changes if a node returns briefly."""
    common = steps.crm_preconditions(args, facts)
    missing: dict[str, Json] = {node.name: [*node.sids] for node in missing_nodes.find(facts)}
    if not missing:
        return common
    return common | {"missing_nodes": missing, "ring_id": facts.view(steps.require_executor(facts)).ring}


def describe_undo(_args: NoArgs, _facts: Facts) -> Text:
    return steps.undo_command("ha disarm")


def describe_impact(facts: Facts) -> Iterator[Finding]:
    best = facts.views.best
    if best is not None:
        yield Finding(
            Severity.WARNING,
            SELF_FENCING.format(seconds=Ha.WATCHDOG_S, failures=failure_count(as_votes(best).survives)),
        )


def check(_args: NoArgs, facts: Facts) -> list[Finding]:
    if bad := check_prerequisites(facts, (facts.ha_package, checks.PACKAGE_LABEL)):
        return bad
    is_disarmed = facts.state is not None and bool(facts.state.disarm)
    bad = [*facts.require_master(), *check_disarm_supported(facts), *([] if is_disarmed else [blocker(NOT_DISARMED)])]
    findings = bad or [*missing_nodes.check(facts), *shutdown.check_arming(facts)]
    if blockers := [finding for finding in findings if finding.blocks]:
        return blockers
    args = _args if isinstance(_args, ArmArgs) else ArmArgs()
    return overrides.with_offer([*findings, *failback.check_all(facts), *describe_impact(facts)], "ha arm", args)


def report(_args: NoArgs, _before: Facts, after: Facts) -> Report:
    if after.state is None:
        return build_report(after, Severity.UNKNOWN, messages.STATE_UNKNOWN)
    return (
        build_report(after, Severity.WARNING, STILL_DISARMED)
        if after.state.disarm
        else build_report(after, Severity.GOOD, IS_ARMED)
    )


SUMMARY = Text("Rearm HA on {cluster}")
ARM = Text("Arm the watchdogs and resume recovery")
SELF_FENCING = Text(
    "Nodes with HA resources will self-fence (reset) {seconds} s after losing quorum. The cluster tolerates {failures}",
    code="ha.enables-fencing",
)
IS_ARMED = Text("HA is armed")
STILL_DISARMED = Text("HA is still disarmed")
