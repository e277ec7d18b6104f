"""Name a missing or outdated reader as the cause of what a reply could not check.

A check takes a refused read for a fact that is absent, so it may blame a node, a file or the cluster.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace

from bot.cluster.health.headlines import lead_with_cause, states
from bot.cluster.health.reads import NO_READER, reader_finding
from bot.commands.plans.planner import refusal_data
from bot.commands.result import Response
from bot.core.action import Finding, Report, Severity
from bot.core.i18n import Text
from bot.core.names import NodeName
from bot.core.silence import is_reader_error

_FAULTS = (Severity.BAD, Severity.WARNING)


def blame_reader(response: Response, errors: Mapping[NodeName, Text]) -> Response:
    """Report the reader in place of what only its refusals suggest. `errors` has the refusal of each node."""
    if response.report is None or not errors:
        return response
    explain = _explain_refusal if response.blocked else _explain_report
    return replace(response, report=explain(response.report, errors))


def _explain_refusal(report: Report, errors: Mapping[NodeName, Text]) -> Report:
    """Keep only the findings about other nodes: any of the rest may stem from a refused read."""
    cause = replace(reader_finding(errors), level=Severity.BAD, blocks=True)
    elsewhere = [
        each for each in report.findings if each.subject.nodes and errors.keys().isdisjoint(each.subject.nodes)
    ]
    findings = (cause, *elsewhere)
    return replace(report, findings=findings, data=refusal_data(findings))


def _explain_report(report: Report, errors: Mapping[NodeName, Text]) -> Report:
    """Keep a report from being OK, and from giving another reason for being unknown."""
    findings = [finding for finding in report.findings if not _is_symptom(finding)]
    if all(finding.code != NO_READER.code for finding in findings):
        findings.append(reader_finding(errors))
    explained = replace(report, findings=tuple(findings), level=_level(report, findings))

    if report.level in {Severity.GOOD, Severity.NOTE}:
        return lead_with_cause(explained)
    if explained.level is report.level and report.level in _FAULTS and not _leads_with_symptom(report):
        return explained
    if any(states(report.headline, finding.text) for finding in findings):
        return explained
    # The former headline gave its own reason for the missing facts, so it does not become the summary.
    return replace(lead_with_cause(explained), summary=report.summary)


def _level(report: Report, findings: Sequence[Finding]) -> Severity:
    """Return the report's level without its symptoms, and unknown at best."""
    if report.level not in _FAULTS:
        return Severity.UNKNOWN
    if not any(_is_symptom(finding) and finding.level is report.level for finding in report.findings):
        return report.level
    levels = {finding.level for finding in findings}
    return next((level for level in _FAULTS if level in levels), Severity.UNKNOWN)


def _leads_with_symptom(report: Report) -> bool:
    return any(_is_symptom(finding) and states(report.headline, finding.text) for finding in report.findings)


def _is_symptom(finding: Finding) -> bool:
    reasons = (value for value in (*finding.text.values.values(), finding.fix) if isinstance(value, Text))
    return finding.level in _FAULTS and any(map(is_reader_error, reasons))
