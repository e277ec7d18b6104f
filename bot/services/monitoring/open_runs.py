"""Apply what only the bot's database shows to health reports: which runs are open, and how a power-off ended."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

from bot.actions.diagnose.report import NO_NODE_ANSWERED, build_report
from bot.approvals.repository import CorruptRequestError, RequestRepository
from bot.approvals.request import BUSY, NEVER_RAN, Request, State
from bot.cluster.health.absence import POWERED_OFF
from bot.cluster.health.drained import DRAINED
from bot.cluster.health.evidence import ORDER, evidence_of, with_evidence, without_evidence
from bot.cluster.health.headlines import lead_with_cause
from bot.cluster.parsing.results import worst_severity
from bot.cluster.pve.run_record import record_path
from bot.cluster.quorum.checks import OFFLINE, POWER
from bot.commands.parser import Command
from bot.core.action import Finding, Report, Severity
from bot.core.i18n import Text, UserError
from bot.core.names import ClusterName
from bot.core.units import SECOND_US
from bot.services.monitoring.planned_outage import PlannedOutage
from bot.services.outages import find_outage, find_started

_SHUTDOWN_S = 180  # the LRM may outlive sshd, whose silence ends the run


def find_open_runs(requests: RequestRepository, cluster: ClusterName) -> list[Request]:
    """Return the requests that lock the cluster, or none if they cannot be read."""
    try:
        return requests.find(BUSY, cluster=cluster)
    except (UserError, CorruptRequestError):  # the finding's own advice applies only "if that request has ended"
        return []


def find_power_offs(requests: RequestRepository, cluster: ClusterName) -> list[Request]:
    """Return the `poweroff` requests that have begun, newest first, or none if they cannot be read."""
    try:
        found = find_started(requests, cluster, "poweroff")
    except (UserError, CorruptRequestError):
        return []
    return [request for request in found if request.may_have_begun]


def find_planned_outage(requests: RequestRepository, cluster: ClusterName) -> PlannedOutage | None:
    """Return the cluster's open `poweroff --all`. If the requests cannot be read, nothing counts as planned."""
    try:
        request = find_outage(requests, cluster)
    except (UserError, CorruptRequestError):
        return None
    return PlannedOutage(request, find_open_runs(requests, cluster)) if request else None


def mark_open_runs(requests: RequestRepository, command: Command, cluster: ClusterName, report: Report) -> Report:
    """Apply the cluster's open runs and power-offs to a report of `status` or `diagnose`. Others are unchanged."""
    is_diagnosis = command.action.name == "diagnose"
    if any(finding.code in {DRAINED.code, POWERED_OFF.code} for finding in report.findings):
        runs = [*find_open_runs(requests, cluster), *find_power_offs(requests, cluster)]
        report = _diagnosis_with_runs(report, runs) if is_diagnosis else status_with_runs(report, runs)
    shows_outage = command.verb.name not in {"join", "certs"} if is_diagnosis else command.action.name == "status"
    if not (shows_outage and (outage := find_planned_outage(requests, cluster))):
        return report
    led = outage.lead(report)
    if not is_diagnosis:
        return led
    rebuilt = build_report(str(report.data["chapter"]), led.findings, led.headline)
    summary = report.headline if report.headline == NO_NODE_ANSWERED else None
    return replace(led, summary=summary, data={**report.data, **rebuilt.data})


def _diagnosis_with_runs(report: Report, runs: Sequence[Request]) -> Report:
    findings = [_with_run(finding, runs) for finding in report.findings]
    if findings == [*report.findings]:
        return report
    ranked = tuple(sorted(findings, key=lambda finding: ORDER.index(finding.level)))
    rebuilt = build_report(str(report.data["chapter"]), ranked, ranked[0].text)
    return replace(
        report, level=rebuilt.level, headline=rebuilt.headline, findings=ranked, data={**report.data, **rebuilt.data}
    )


def status_with_runs(report: Report, runs: Sequence[Request]) -> Report:
    """Return a report of `status` in which a drain that is in progress is only a note.

    `runs` are the open runs, then the power-offs.
    """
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
    if finding.code not in {DRAINED.code, POWERED_OFF.code}:
        return finding
    node = finding.subject.nodes[0]
    run = next((run for run in runs if any(record_path(node) in step.key_files for step in run.plan.steps)), None)
    if finding.code == POWERED_OFF.code:
        return _with_power_off(finding, run) if run else finding
    if run is None or run.state not in BUSY:
        return finding
    if run.state is State.INDETERMINATE:  # `return` would wait in the queue
        return replace(finding, fix=_RESOLVE_FIRST.format(id=run.id), command="")
    return Finding(Severity.NOTE, IN_PROGRESS.format(node=node, id=run.id), subject=finding.subject)


def _with_power_off(finding: Finding, run: Request) -> Finding:
    """Report a failure unless the node went down as planned. The record precedes the drain and outlasts the boot."""
    if run.plan.action != "poweroff":  # `return` is running, so the node was back
        reason = _WAS_BACK
    elif not any(run.plan.steps[one.number].until_silent for one in run.steps if one.progress not in NEVER_RAN):
        reason = _NOT_POWERED_OFF
    elif run.ended_us and _last_seen_s(finding) > run.ended_us // SECOND_US + _SHUTDOWN_S:
        reason = _RAN_AFTERWARDS
    else:
        return replace(finding, fix=_RESOLVE_FIRST.format(id=run.id)) if run.state is State.INDETERMINATE else finding
    node = finding.subject.nodes[0]
    offline = Finding(Severity.BAD, OFFLINE.format(node=node), POWER.format(node=node), subject=finding.subject)
    return with_evidence(offline, reason.format(node=node, id=run.id), *evidence_of(finding.text))


def _last_seen_s(finding: Finding) -> int:
    return int(str(without_evidence(finding.text).values["last_seen_s"]))


_WAS_BACK = Text("{node} had come back when request {id} began")
_NOT_POWERED_OFF = Text("Request {id} has not powered off {node}")
_RAN_AFTERWARDS = Text("{node} was running after its power-off request {id} had ended")
IN_PROGRESS = Text("{node} is drained for request {id}, which is still running", code="node.drained-for-run")
_RESOLVE_FIRST = Text("The outcome of request {id} is unknown. Resolve it first: /pve-cluster requests {id}")
