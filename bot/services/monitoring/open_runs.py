"""Tell a node that was left drained from one whose run is still open, which the nodes' facts cannot show."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

from bot.actions.diagnose.report import build_report
from bot.approvals.repository import CorruptRequestError, RequestRepository
from bot.approvals.request import BUSY, Request, State
from bot.cluster.health.drained import DRAINED
from bot.cluster.health.evidence import ORDER
from bot.cluster.health.headlines import lead_with_cause
from bot.cluster.parsing.results import worst_severity
from bot.cluster.pve.run_record import record_path
from bot.commands.parser import Command
from bot.core.action import Finding, Report, Severity
from bot.core.i18n import Text, UserError
from bot.core.names import ClusterName


def find_open_runs(requests: RequestRepository, cluster: ClusterName) -> list[Request]:
    """Return the requests that lock the cluster, or none if they cannot be read."""
    try:
        return requests.find(BUSY, cluster=cluster)
    except (UserError, CorruptRequestError):  # the finding's own advice applies only "if that request has ended"
        return []


def mark_open_runs(requests: RequestRepository, command: Command, cluster: ClusterName, report: Report) -> Report:
    """Apply the cluster's open runs to a report of `status` or `diagnose`. Other reports are unchanged."""
    if all(finding.code != DRAINED.code for finding in report.findings):
        return report
    runs = find_open_runs(requests, cluster)
    if command.action.name != "diagnose":
        return status_with_runs(report, runs)
    findings = [_with_run(finding, runs) for finding in report.findings]
    if findings == [*report.findings]:
        return report
    ranked = tuple(sorted(findings, key=lambda finding: ORDER.index(finding.level)))
    rebuilt = build_report(str(report.data["chapter"]), ranked, ranked[0].text)
    return replace(
        report, level=rebuilt.level, headline=rebuilt.headline, findings=ranked, data={**report.data, **rebuilt.data}
    )


def status_with_runs(report: Report, runs: Sequence[Request]) -> Report:
    """Return a report of `status` in which a drain that is in progress is only a note."""
    findings = [_with_run(finding, runs) for finding in report.findings]
    if findings == [*report.findings]:
        return report
    level = worst_severity(finding.level for finding in findings if finding.level is not Severity.NOTE)
    marked = replace(
        report,
        level=level if report.level is Severity.WARNING else report.level,
        findings=tuple(sorted(findings, key=lambda finding: finding.level is Severity.NOTE)),
    )
    return lead_with_cause(marked) if marked.summary else marked


def _with_run(finding: Finding, runs: Sequence[Request]) -> Finding:
    if finding.code != DRAINED.code:
        return finding
    node = finding.subject.nodes[0]
    run = next((run for run in runs if any(record_path(node) in step.key_files for step in run.plan.steps)), None)
    if run is None:
        return finding
    if run.state is State.INDETERMINATE:  # `return` would wait in the queue
        return replace(finding, fix=_RESOLVE_FIRST.format(id=run.id), command="")
    return Finding(Severity.NOTE, IN_PROGRESS.format(node=node, id=run.id), subject=finding.subject)


IN_PROGRESS = Text("{node} is drained for request {id}, which is still running", code="node.drained-for-run")
_RESOLVE_FIRST = Text("The outcome of request {id} is unknown. Resolve it first: /pve-cluster requests {id}")
