"""Build a plan from a command and facts, and check later whether an approved plan is still valid."""

from collections.abc import Mapping
from dataclasses import dataclass, replace
from functools import partial
from itertools import chain
from typing import Any

from bot.approvals.requirements import (
    ApprovalRequirements,
    ReadOnlyRequirements,
    RedeclaredRequirements,
    UnsecuredRequirements,
)
from bot.cluster.placement.ha_reactions import describe_new_moves
from bot.commands.plans.formatting import abridge_packages, describe_timeout, format_packages, format_steps
from bot.commands.plans.routine import describe_lapse
from bot.commands.plans.stale_preconditions import describe_changes
from bot.commands.policy import risk_of
from bot.commands.rollout.effects import describe_new_halt
from bot.commands.rollout.plan import show_scope
from bot.commands.syntax.parser import Command
from bot.commands.syntax.usage import options, positionals
from bot.core.action import Cell, Change, Finding, Json, Report, Severity, Step
from bot.core.i18n import Text, join_texts
from bot.core.introspect import argument_tokens
from bot.core.names import NodeName
from bot.core.plan import Host, Plan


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
        preconditions=change.preconditions(args, facts),
        findings=findings,
        before=before,
        after=after,
        confirm=change.confirm(args, facts) or ((cluster or command.action.name) if must_type else ""),
        statement=_join_questions(change.statement(args, facts), findings),
        claims=change.claims(args, facts, steps),
    )


def _join_questions(own_question: Text | None, findings: tuple[Finding, ...]) -> Text | None:
    questions = [own_question] if own_question else []
    for finding in findings:
        if finding.question and finding.question not in questions:
            questions.append(finding.question)
    return join_texts(questions, " ") if len(questions) > 1 else next(iter(questions), None)


def change_of(command: Command) -> Change[Any, Any]:
    """Return the subcommand's `Change`, or raise `TypeError` if it is read-only."""
    if command.subcommand.change is None:
        raise TypeError(f"{command.action.name} {command.subcommand.name} changes nothing")
    return command.subcommand.change


def stale_reason(approved: Plan, now: Plan) -> Text | None:
    """Compare the approved plan with a fresh one; return why it must not run, or None if it is still valid."""
    blocking = next((finding for finding in now.findings if finding.blocks), None)
    if blocking is not None:
        return FORBIDDEN.format(finding=blocking.text)
    differing = _changed_keys(approved.preconditions, now.preconditions)
    if differing:
        return CHANGED.format(what=describe_changes(differing, approved.preconditions, now.preconditions))
    has_new_question = any(_is_unanswered(finding, approved) for finding in now.findings)
    has_own_question = now.statement not in (None, _join_questions(None, now.findings))
    if has_new_question or (has_own_question and not approved.statement):
        return _NEEDS_STATEMENT
    if approved.hosts != now.hosts:
        return HOST_CHANGED.format(nodes=", ".join(_changed_keys(_logins(approved.hosts), _logins(now.hosts))))
    if _untitled_steps(approved) != _untitled_steps(now):
        return STEPS_CHANGED
    moves = describe_new_moves(approved.findings, now.findings)
    lapse = describe_lapse(approved, now) or describe_new_halt(approved, now)
    return lapse or (_MOVES_OTHER_GUESTS.format(finding=moves) if moves else _describe_new_claims(approved, now))


def _describe_new_claims(approved: Plan, now: Plan) -> Text | None:
    """Return why the plan must not run, if its claims would no longer keep conflicting changes away."""
    return _CLAIMS_MORE if approved.claims and not approved.claims.covers(now.claims) else None


def _is_unanswered(finding: Finding, approved: Plan) -> bool:
    """Return whether the finding asks something that the approvers were not asked."""
    if finding.question is None:
        return False
    shown = [earlier for earlier in approved.findings if earlier.code == finding.code]
    asked = {earlier.question.render("en") for earlier in shown if earlier.question}
    return finding.question.render("en") not in asked if asked else not shown


def _untitled_steps(plan: Plan) -> list[Step]:
    """Return the steps without their wording, which may differ between versions of the bot."""
    return [replace(step, title=NODE, key_commands=(), key_files=(), phase=None) for step in plan.steps]


def with_last_step(report: Report, plan: Plan, number: int) -> Report:
    """Name the step at which a plan in phases ended: among its many steps, a number does not tell which guest."""
    step = plan.steps[number] if number < len(plan.steps) else None
    if step is None or step.phase is None:
        return report
    text = ENDED_AT.format(number=number + 1, title=step.title, node=step.on)
    return replace(report, findings=(Finding(Severity.NOTE, text), *report.findings))


def blocked_report(command: Command, found: tuple[Finding, ...]) -> Report:
    """Report that a check blocked the change, with all findings."""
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


def describe_policy_change(current: ApprovalRequirements | None) -> Text:
    """Return why a request cannot start, given the `current` requirements that differ from its own."""
    if isinstance(current, RedeclaredRequirements):
        return _REDECLARED
    if isinstance(current, UnsecuredRequirements):
        return _UNSECURED
    return READ_ONLY_SETUP if isinstance(current, ReadOnlyRequirements) else POLICY_CHANGED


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


def _logins(hosts: Mapping[NodeName, Host]) -> dict[str, Json]:
    return {node: f"{host.login} {host.fingerprint}" for node, host in hosts.items()}


def _changed_keys(first: Mapping[str, Json], second: Mapping[str, Json]) -> list[str]:
    """Return the keys whose values differ. A missing key differs from a None value."""
    both = first.keys() & second.keys()
    return sorted((first.keys() ^ second.keys()) | {key for key in both if first[key] != second[key]})


OPTION_RENAMED = Text("Using {meant} instead of {typed}, which pvecm no longer accepts", code="request.option-renamed")
ENDED_AT = Text("The run ended at step {number}, on {node}: {title}", code="request.ended-at-step")
BLOCKED = Text("Cannot run {action}. No request was created.")
DRY_RUN = Text("Dry run, no request created: {words}")
NODE = Text("Node")
STEP = Text("{number}. {title} · on {node}")
UNDO = Text("To undo")
NEEDS = Text("Would need")
FORBIDDEN = Text("A check now blocks this change: {finding}")
CHANGED = Text("Preconditions have changed since the request was made: {what}")
HOST_CHANGED = Text("The SSH login or host key differs from the approved plan: {nodes}")
STEPS_CHANGED = Text(
    "The commands would no longer be the approved ones: the cluster or the bot's version changed. Submit the request again"
)
_UNSECURED = Text(
    "Changes are off, because the audit log has no key or no rule names who may request this one. "
    "Request it again to see the fix."
)
READ_ONLY_SETUP = Text(
    "The bot is read-only and starts no changes. Use --dry-run to see a plan. To enable changes, its administrator "
    "runs `pve-cluster-bot init --no-read-only` on the bot's host, with sudo if the bot is a service.",
    code="policy.read-only",
)
POLICY_CHANGED = Text("The policy or the cluster's config has changed since the request was made. Submit it again.")
_NEEDS_STATEMENT = Text(
    "The bot can no longer verify a condition itself, so the approver has to. Submit the request again"
)
_MOVES_OTHER_GUESTS = Text(
    "The change now affects a guest that its card did not name. {finding}. Submit the request again",
    code="request.moves-other-guests",
)
_REDECLARED = Text("The command was edited in the config after this request. Submit a new request.")
_CLAIMS_MORE = Text(
    "The change now affects further guests, nodes or storages. Submit the request again", code="request.claims-grown"
)
