"""Choose between the two jobs of `return NODE`: finishing an outage, and undoing planned work."""

from collections.abc import Callable
from dataclasses import replace

from bot.actions.return_node import failback_checks, failback_plan, failback_report
from bot.actions.return_node.failback import RUNNING_KEY, Failback, is_failback
from bot.actions.return_node.plan import Args
from bot.actions.return_node.power import planned_nodes
from bot.actions.return_node.while_off import ReturnFacts
from bot.cluster.ha.log import FenceLog
from bot.cluster.operations.boot_check import with_split
from bot.cluster.operations.reboot.args import MAX_MINUTES
from bot.cluster.operations.reboot.plan import BAD_MINUTES
from bot.cluster.placement import facts as placement
from bot.cluster.pve.recovery_state import RecoveryState
from bot.core import overrides
from bot.core.action import Finding, FollowupReads, Report, Severity, Subcommand, blocker


def with_failback(undo: Subcommand[Args, ReturnFacts]) -> Subcommand[Args, ReturnFacts]:
    change = undo.change
    if change is None or change.failure_report is None:
        raise TypeError(f"{undo.name} is no change with a failure report")
    report_failed_undo = change.failure_report

    def followup_reads(args: Args, facts: ReturnFacts) -> FollowupReads:
        return {**undo.followup_reads(args, facts), **_recovery_reads(args, facts)}

    def check(args: Args, facts: ReturnFacts) -> list[Finding]:
        if (args.minutes or 0) > MAX_MINUTES:
            return [blocker(BAD_MINUTES.format(most=MAX_MINUTES))]
        if args.keep_disks and args.gives_up_disks:
            return [blocker(failback_checks.CONTRADICTION)]
        return _either(_check, change.check)(args, facts)

    def report(args: Args, before: ReturnFacts, after: ReturnFacts) -> Report:
        if is_failback(args, after):
            return with_split(failback_report.result(Failback(args, after), Failback(args, before)), after.views)
        return _with_remaining(undo.report(args, before, after), Failback(args, after))

    def report_failure(args: Args, before: ReturnFacts, after: ReturnFacts, step: int) -> Report:
        if is_failback(args, after):
            return with_split(failback_report.failure(Failback(args, after)), after.views)
        return report_failed_undo(args, before, after, step)

    both = replace(
        change,
        summary=_either(failback_plan.summarize, change.summary),
        check=check,
        plan=_either(failback_plan.plan, change.plan),
        preconditions=_either(failback_plan.preconditions, change.preconditions),
        undo=_either(failback_plan.describe_undo, change.undo),
        votes=_either(failback_plan.predict_votes, change.votes),
        failure_report=report_failure,
        receivers=lambda args, _facts: (args.node,),
        moved_guests=_either(lambda failback: [guest.id for guest in failback.moving], change.moved_guests),
        guests=_either(lambda failback: [guest.id for guest in failback.recovered], change.guests),
    )
    return replace(undo, followup_reads=followup_reads, report=report, change=both)


def _either[T](
    for_failback: Callable[[Failback], T], for_undo: Callable[[Args, ReturnFacts], T]
) -> Callable[[Args, ReturnFacts], T]:
    def choose(args: Args, facts: ReturnFacts) -> T:
        return for_failback(Failback(args, facts)) if is_failback(args, facts) else for_undo(args, facts)

    return choose


def _recovery_reads(args: Args, facts: ReturnFacts) -> FollowupReads:
    views = facts.views
    reads = {}
    if facts.uses_ha and not args.guests:
        reads["fence_logs"] = dict.fromkeys(views.ring, FenceLog.ARGV)
    if views.ring and is_failback(args, facts):
        reads["recovery"] = {views.lowest_node: RecoveryState.argv(args.node)}
    if facts.approved.get(RUNNING_KEY) and planned_nodes(facts.approved):  # to name the VMs that do not fit the node
        return {**reads, **placement.followup_facts(views, live=False)}
    return reads


def _check(failback: Failback) -> list[Finding]:
    return overrides.with_offer(failback_checks.check(failback), "return", failback.args)


def _with_remaining(report: Report, after: Failback) -> Report:
    remaining = tuple(failback_report.describe_remaining(after))
    is_unfinished = any(finding.level in failback_report.UNFINISHED_LEVELS for finding in remaining)
    if report.level is Severity.GOOD and is_unfinished:
        report = replace(report, level=Severity.WARNING)
    return replace(report, findings=(*report.findings, *remaining))
