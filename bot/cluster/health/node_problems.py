"""Show a node's open Problems in every report about that node, whatever the report's own subject is."""

from collections.abc import Iterable
from dataclasses import replace

from bot.cluster.health.causes import group_by_cause
from bot.cluster.health.evidence import rank_findings, symptom_codes
from bot.cluster.health.facts import Facts
from bot.cluster.health.headlines import lead_with_cause
from bot.cluster.health.listing import MAX_FINDINGS
from bot.cluster.health.overview import check_overview
from bot.core.action import Finding, Json, Report, Severity
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text
from bot.core.names import NodeName


def find_problems(facts: Facts, node: NodeName) -> list[Finding]:
    """Return the Problems that `status` reports for the node, one for each cause."""
    return [*group_by_cause(finding for finding in check_overview(facts) if is_problem_of(node, finding))]


def is_problem_of(node: NodeName, finding: Finding) -> bool:
    return finding.level is Severity.BAD and node in finding.subject.nodes


def explains_absence(report: Report, node: NodeName) -> bool:
    """Return whether the report says why the node is out of the cluster."""
    problems = (finding for finding in report.findings if is_problem_of(node, finding))
    return any(finding.has(FindingTrait.ABOUT_MEMBERSHIP) for finding in problems)


def with_node_problems(report: Report, node: NodeName, problems: Iterable[Finding]) -> Report:
    """Put those that the report lacks first. The worst becomes the headline, unless that already is a Problem."""
    is_explained = explains_absence(report, node)
    added = []
    for problem in rank_findings(problems):
        restates_absence = is_explained and problem.has(FindingTrait.ABOUT_MEMBERSHIP)
        if not (restates_absence or any(_states(finding, problem) for finding in report.findings)):
            added.append(problem)
    if not added:
        return report

    more = [_MORE.format(n=len(added) - MAX_FINDINGS, node=node)] if len(added) > MAX_FINDINGS else []
    known = report.data.get("node_problems")
    data: list[Json] = [*(known if isinstance(known, list) else ()), *map(_to_json, added)]
    result = replace(
        report,
        level=Severity.BAD,
        findings=(*added[:MAX_FINDINGS], *report.findings),
        findings_first=True,
        next=(*more, *report.next),
        data={**report.data, "node_problems": data},
    )
    return result if report.level is Severity.BAD and report.summary is None else lead_with_cause(result)


def _states(finding: Finding, problem: Finding) -> bool:
    """One finding can stand for several nodes or guests, and for its symptoms."""
    shown, subject = finding.subject, problem.subject
    is_same_subject = set(shown.guests) >= set(subject.guests) and shown.storage == subject.storage
    return problem.code in symptom_codes(finding) or (finding.code == problem.code and is_same_subject)


def _to_json(finding: Finding) -> Json:
    return {"code": finding.code, "text": finding.text.render("en"), "subject": finding.subject.to_json()}


_MORE = Text("{node} has {n} more {n:Problem|Problems}: {suggestion}").suggest("diagnose")
