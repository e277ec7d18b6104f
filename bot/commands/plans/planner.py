"""Build a plan from a command and facts, or the report of a refusal or a dry run."""

from dataclasses import dataclass, replace
from functools import partial
from itertools import chain
from typing import Any

from bot.approvals.requirements import (
    ApprovalRequirements,
)
from bot.approvals.routine import with_verdict
from bot.commands.plans.formatting import abridge_packages, describe_timeout, format_packages, format_steps
from bot.commands.plans.parsed_commands import reduce_command
from bot.commands.policy import risk_of
from bot.commands.rollout.plan import show_scope
from bot.commands.syntax.parser import Command
from bot.commands.syntax.usage import options, positionals
from bot.core.action import Cell, Change, Finding, Json, Report, Severity, Step
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text
from bot.core.introspect import argument_tokens, argument_value
from bot.core.plan import Plan, join_questions


@dataclass(frozen=True)
class DryRunReport(Report):
    """The complete report of a dry run, with what Slack needs to summarize it.

    Attributes:
        subject: The command with its flags, but without options that take a value.
        plan: The plan, or None if a check blocks the change.
        needs: The approvals that a request would need.
    """

    subject: str = ""
    plan: Plan | None = None
    needs: Cell = ""


def run_checks(command: Command, facts: Any) -> tuple[Finding, ...]:
    """Return the check's findings, blockers first, followed by notes about renamed options."""
    findings = sorted(change_of(command).check(command.args, facts), key=lambda finding: not finding.blocks)
    taken = (
        Finding(Severity.NOTE, OPTION_RENAMED.format(typed=typed, meant=current)) for typed, current in command.taken_as
    )
    return (*findings, *taken)


def build_plan(
    command: Command,
    cluster: str,
    line: str,
    facts: Any,
    requirements: ApprovalRequirements,
    findings: tuple[Finding, ...] | None = None,
) -> Plan:
    """Build the plan, without its hosts.

    `cluster` is empty for a change that involves no cluster. `findings` saves running the checks again.
    """
    change, args = change_of(command), command.args
    before, after = change.votes(args, facts)
    findings = run_checks(command, facts) if findings is None else findings
    must_type = requirements.typed or any(finding.question for finding in findings)
    steps = change.plan(args, facts)
    preconditions = change.preconditions(args, facts)
    accepted = argument_value(args, "accept")
    return Plan(
        cluster=cluster,
        line=line,
        action=command.action.name,
        subcommand=command.subcommand.name,
        risk=risk_of(command),
        summary=change.summary(args, facts),
        steps=steps,
        guests=frozenset(change.guests(args, facts)),
        undo=change.undo(args, facts),
        preconditions=preconditions,
        findings=findings,
        before=before,
        after=after,
        confirm=change.confirm(args, facts) or ((cluster or command.action.name) if must_type else ""),
        statement=join_questions(change.statement(args, facts), findings),
        claims=change.claims(args, facts, steps),
        accepted=accepted.risks if accepted else (),
        command=reduce_command(command, cluster, preconditions),
    )


def judge_routine(plan: Plan, command: Command, facts: Any) -> Plan:
    """Record in the plan whether it is routine."""
    return with_verdict(plan, change_of(command).routine_objection(command.args, facts))


def change_of(command: Command) -> Change[Any, Any]:
    """Return the subcommand's `Change`, or raise `TypeError` if it is read-only."""
    if command.subcommand.change is None:
        raise TypeError(f"{command.action.name} {command.subcommand.name} changes nothing")
    return command.subcommand.change


def with_last_step(report: Report, plan: Plan, number: int) -> Report:
    """Name the step at which a plan in phases ended: among its many steps, a number does not tell which guest."""
    step = plan.steps[number] if number < len(plan.steps) else None
    if step is None or step.phase is None:
        return report
    text = ENDED_AT.format(number=number + 1, title=step.title, node=step.on)
    return replace(report, findings=(Finding(Severity.NOTE, text), *report.findings))


def blocked_report(command: Command, found: tuple[Finding, ...]) -> Report:
    """Report that a check blocked the change, with all findings but those that describe its run."""
    found = tuple(finding for finding in found if finding.blocks or not finding.has(FindingTrait.DESCRIBES_RUN))
    action, subcommand = command.action, command.subcommand
    named = [action.name] if subcommand.is_bare or subcommand.name == action.name else [action.name, subcommand.name]
    given = [getattr(command.args, word.name) for word in positionals(subcommand)]
    given += [flag.option for flag in options(subcommand) if flag.is_flag and getattr(command.args, flag.name)]
    what = " ".join([*named, *(word for value in given for word in argument_tokens(value))])
    kind = partial(DryRunReport, subject=what) if command.dry_run else Report
    return kind(
        Severity.BAD, BLOCKED.format(action=what.removeprefix("run ")), findings=found, data=refusal_data(found)
    )


def refusal_data(found: tuple[Finding, ...]) -> dict[str, Json]:
    return {"refused": [finding.text.render("en") for finding in found if finding.blocks]}


def dry_run_report(made: Plan, needs: Text) -> Report:
    """Show the plan, its findings and the approvals it would need."""
    steps = tuple(chain(format_packages(made), *format_steps(abridge_packages(made), _step_title)))
    data: dict[str, Json] = {"steps": [{"on": s.on, "argv": list(s.argv)} for s in made.steps]}
    pairs = ((UNDO, made.undo), (NEEDS, needs))
    headline = DRY_RUN.format(words=made.summary)
    report = DryRunReport(
        Severity.NOTE,
        headline,
        pairs,
        made.findings,
        code=steps,
        data=data,
        subject=made.action,
        plan=made,
        needs=needs,
    )
    return show_scope(report, made, made.scope) if made.scope else report


def _step_title(number: int, step: Step) -> Text:
    title = STEP.format(number=number, title=step.title, node=step.on)
    return describe_timeout(title, step) if step.wait or not step.kill_on_timeout else title


OPTION_RENAMED = Text("Using {meant} instead of {typed}, which pvecm no longer accepts", code="request.option-renamed")
ENDED_AT = Text("The run ended at step {number}, on {node}: {title}", code="request.ended-at-step")
BLOCKED = Text("Cannot run {action}. No request was created.")
DRY_RUN = Text("Dry run, no request created: {words}")
STEP = Text("{number}. {title} · on {node}")
UNDO = Text("To undo")
NEEDS = Text("Would need")
