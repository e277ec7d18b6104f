"""Say which guests the findings and the results of `guest` are about. That decides what a delegate may read."""

from collections.abc import Callable, Iterable, Sequence
from dataclasses import replace
from functools import wraps
from typing import Any

from bot.core.action import AnySubcommand, Finding, Report
from bot.core.finding_traits import FindingTrait, declare_traits
from bot.core.guest_selector import GuestList, resolve_guest

# The code of a result's own headline, which tells only of the plan's guests.
_RESULT_CODE = "guest.result"
declare_traits(_RESULT_CODE, FindingTrait.SHOWN_TO_DELEGATES)


def with_subjects(subcommand: AnySubcommand) -> AnySubcommand:
    """Extend a finished subcommand, whose check includes what HA does to other guests."""
    change = subcommand.change
    if change is None or change.failure_report is None:
        raise TypeError("only a change with a failure report has guests as its subject")

    @wraps(change.check)
    def check(args: Any, facts: Any) -> list[Finding]:
        findings = change.check(args, facts)
        vmids = [resolve_guest(selector, facts.entries).id for selector in GuestList(args.guest).selectors]
        return name_guests(findings, vmids)

    extended = replace(change, check=check, failure_report=_with_headline_code(change.failure_report))
    return replace(subcommand, report=_with_headline_code(subcommand.report), change=extended)


def name_guests(findings: Sequence[Finding], vmids: Iterable[int]) -> list[Finding]:
    """Give these guests, and those that HA moves because of them, to each finding whose subject has none."""
    guests = [*vmids]
    for finding in findings:
        if finding.has(FindingTrait.MOVES_GUESTS):
            guests += finding.subject.guests
    named = []
    for finding in findings:
        subject = replace(finding.subject, guests=tuple(dict.fromkeys(guests)))
        named.append(replace(finding, subject=subject) if _lacks_guests(finding) else finding)
    return named


def _lacks_guests(finding: Finding) -> bool:
    """Leave alone what is about the cluster or about unknown guests. A question's subject counts as asked about."""
    is_about_others = finding.is_context or finding.has(FindingTrait.MOVES_GUESTS)
    return not (finding.subject.guests or is_about_others or finding.question)


def _with_headline_code(report: Callable[..., Report]) -> Callable[..., Report]:
    @wraps(report)
    def call(*arguments: Any) -> Report:
        result = report(*arguments)
        return result if result.headline.code else replace(result, headline=result.headline.with_code(_RESULT_CODE))

    return call
