"""Offer the first of a refused change's alternatives that passes all checks without an override."""

from collections.abc import Callable, Sequence
from dataclasses import replace
from functools import partial

from bot.approvals.requirements import ApprovalRequirements
from bot.commands.at_rest import at_rest
from bot.commands.plans.builder import PlanBuilder, has_blocker
from bot.commands.plans.planner import change_of, run_checks
from bot.commands.reads.collectors import Observation, gather_facts
from bot.commands.replies.suggestions import carry_reason_and_ticket
from bot.commands.result import Response
from bot.commands.syntax.parser import Command
from bot.core.action import Finding, Severity
from bot.core.alternatives import Alternative
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text, UserError, suggest
from bot.core.introspect import argument_value, format_line
from bot.core.reads import StagedReads

_MAX_READ_AGAIN = 3  # each delays the refusal by a whole plan's reads


def with_alternative(
    refusal: Response,
    command: Command,
    observation: Observation,
    builder: PlanBuilder,
    requirements: ApprovalRequirements,
) -> Response:
    """Add it after the causes. Its button keeps the reason and the ticket, which the policy may demand."""
    report = refusal.report
    if report is None:
        return refusal
    offer = _find_alternative(command, observation, report.findings, partial(_can_plan, builder, requirements))
    if offer is None:
        return refusal
    causes = [finding for finding in report.findings if finding.blocks]
    others = [finding for finding in report.findings if not finding.blocks]
    report = replace(report, findings=(*causes, offer, *others))
    return replace(refusal, report=carry_reason_and_ticket(report, command.action.name, command.reason, command.ticket))


def _can_plan(
    builder: PlanBuilder, requirements: ApprovalRequirements, command: Command, observation: Observation
) -> bool:
    facts = at_rest(command, observation.facts, observation.collector.work)
    findings = run_checks(command, facts)
    if has_blocker(findings):
        return False
    plan = builder.build(command, replace(observation, facts=facts), _format(command), requirements, findings)
    return not has_blocker(plan.findings)


def _find_alternative(
    command: Command,
    observation: Observation,
    refusal: Sequence[Finding],
    can_plan: Callable[[Command, Observation], bool],
) -> Finding | None:
    blockers = [finding for finding in refusal if finding.blocks]
    if any(finding.has(FindingTrait.UNKNOWN_NODE) for finding in blockers):
        return None  # the requester has to correct the name
    # Any other refusal is rarely about the place, and its reader should not wait for further reads.
    reads_left = _MAX_READ_AGAIN if all(finding.override for finding in blockers) else 0

    for alternative in change_of(command).alternatives(command.args, observation.facts):
        other = _build_command(command, alternative)
        try:
            if _has_same_reads(command, other, observation):
                is_possible = can_plan(other, observation)
            elif reads_left:
                reads_left -= 1
                is_possible = can_plan(other, replace(observation, facts=gather_facts(observation.collector, other)))
            else:
                continue
        except UserError:
            continue
        if is_possible:
            return _describe(alternative, other)
    return None


def _build_command(refused: Command, alternative: Alternative) -> Command:
    subcommand = refused.subcommand
    if alternative.subcommand:
        subcommand = next(other for other in refused.action.subcommands if other.name == alternative.subcommand)
    args = alternative.args
    if argument_value(args, "accept"):  # accepting a risk takes more than one tap
        args = replace(args, accept=None)
    return replace(refused, subcommand=subcommand, args=args)


def _has_same_reads(refused: Command, other: Command, observation: Observation) -> bool:
    if other.subcommand is not refused.subcommand:
        return False
    reads = other.subcommand.followup_reads(other.args, observation.facts)
    if isinstance(reads, StagedReads):
        return False
    return reads == refused.subcommand.followup_reads(refused.args, observation.facts)


def _format(command: Command) -> str:
    name = " ".join(dict.fromkeys((command.action.name, command.subcommand.name)))
    line = format_line(name, command.args)
    return f"{line} --dry-run" if command.dry_run else line


def _describe(alternative: Alternative, command: Command) -> Finding:
    line = _format(command)
    text = _ALTERNATIVE.format(reason=alternative.reason)
    return Finding(Severity.NOTE, text, suggest(line), command=line)


_ALTERNATIVE = Text(
    "Possible instead: {reason}",
    code="request.alternative",
    traits=FindingTrait.WAY_OUT | FindingTrait.SHOWN_TO_DELEGATES,
)
