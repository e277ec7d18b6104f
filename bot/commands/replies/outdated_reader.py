"""Name a missing or outdated reader, or a read that is not allowed, as the cause of what a reply could not check.

A check takes a refused read for a fact that is absent, so it may blame a node, a file or the cluster.
"""

from collections.abc import Mapping, Sequence
from dataclasses import replace

from bot.cluster.health.headlines import lead_with_cause, states
from bot.cluster.health.reads import NO_READER, reader_finding
from bot.cluster.pve.members import Members
from bot.cluster.quorum.quorumtool import Quorum
from bot.commands.plans.planner import refusal_data
from bot.commands.reads.read_log import OutputDigest, find_refusal
from bot.commands.result import Response
from bot.core.action import Finding, Report, Severity
from bot.core.i18n import Text
from bot.core.names import NodeName
from bot.core.silence import is_reader_error

_FAULTS = (Severity.BAD, Severity.WARNING)
# Without these, checks take a node for offline, so no blocker about it can be trusted.
_BASIC_READS = frozenset(fact.ARGV for fact in (Quorum, Members))


def blame_reader(response: Response, errors: Mapping[NodeName, Text]) -> Response:
    """Report the reader in place of what only its refusals suggest. `errors` has the refusal of each node."""
    response = _name_unlisted_read(response)
    if response.report is None or not errors:
        return response
    if response.blocked:
        return replace(response, report=_explain_refusal(response.report, errors, response.outputs))
    return replace(response, report=_explain_report(response.report, errors))


def _name_unlisted_read(response: Response) -> Response:
    """Add the read that was not allowed to a report, which is then unknown at best. A fault keeps the headline."""
    report = response.report
    refusal = find_refusal(response.outputs)
    if report is None or refusal is None:
        return response
    report = replace(report, findings=(*report.findings, Finding(Severity.UNKNOWN, refusal)))
    if report.level in {Severity.GOOD, Severity.NOTE}:
        report = lead_with_cause(replace(report, level=Severity.UNKNOWN))
    return replace(response, report=report)


def _explain_refusal(report: Report, errors: Mapping[NodeName, Text], reads: Sequence[OutputDigest]) -> Report:
    """Lead with the blockers that an update of the reader would leave, and name the reader in place of the others."""
    lacks_basics = any(read.exit is None and read.node in errors and read.argv in _BASIC_READS for read in reads)
    blockers = []
    others = []
    for finding in report.findings:
        if finding.is_inconclusive or _quotes_reader_error(finding):
            continue
        is_about_other_nodes = bool(finding.subject.nodes) and errors.keys().isdisjoint(finding.subject.nodes)
        if finding.blocks and (is_about_other_nodes or not lacks_basics):
            blockers.append(finding)
        elif is_about_other_nodes:
            others.append(finding)

    cause = replace(reader_finding(errors), level=Severity.BAD, blocks=True)
    findings = (*blockers, cause, *others)
    return replace(report, findings=findings, data=refusal_data(findings))


def _quotes_reader_error(finding: Finding) -> bool:
    parts = list(finding.text.parts())
    if finding.fix:
        parts.extend(finding.fix.parts())
    return any(map(is_reader_error, parts))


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
