"""Warn when a request that would have protected newer disks ends without doing so."""

from bot.approvals.repository import RequestRepository
from bot.approvals.request import Progress, Request
from bot.cluster.health.storage.disk_protection import offer_protection, report_overwrite
from bot.commands.processor import CommandProcessor
from bot.commands.replies.suggestions import add_suggestions
from bot.core.action import Finding, Report, Severity
from bot.core.i18n import Text, UserError, join_texts
from bot.core.names import ClusterName
from bot.core.step_intents import DeleteJob, DisableJob
from bot.services.measures.record import load_record


def with_disk_warning(why: Text, requests: RequestRepository, request: Request) -> Text:
    """Extend the reason for the request's end, which its card and its requester's notification show."""
    warnings = [finding.text for finding in _find_unprotected(requests, request)]
    return join_texts((why, *warnings), ". ").with_code(why.code) if warnings else why


def report_unprotected(requests: RequestRepository, processor: CommandProcessor, request: Request) -> Report | None:
    """Build the report for the request's thread. This reads the nodes, to leave out a button that would be refused."""
    findings = _find_unprotected(requests, request)
    if not findings:
        return None
    report = Report(Severity.WARNING, _NOT_PROTECTED.format(id=request.id), findings=tuple(findings))
    cluster = ClusterName(request.cluster)
    report = add_suggestions(report, processor.actions, processor.rules, cluster, source=request.plan.action)
    return processor.without_refused_buttons(report, cluster)


def _find_unprotected(requests: RequestRepository, request: Request) -> list[Finding]:
    plan = request.plan
    skipped = (plan.steps[run.number].intent for run in request.steps if run.progress is not Progress.DONE)
    jobs = {intent.job for intent in skipped if isinstance(intent, DisableJob | DeleteJob)}
    if not jobs:
        return []
    try:
        measures = load_record(requests, request.cluster).measures
    except UserError:  # the alert has the same warning
        return []
    nodes = set()
    for disk in (*measures.newer_disks, *measures.overwritten):
        if disk.node == plan.preconditions.get("node") or jobs.intersection(disk.jobs):
            nodes.add(disk.node)
    findings = []
    for node in sorted(nodes):
        findings += [offer_protection(measures, node), report_overwrite(measures, node)]
    return [finding for finding in findings if finding]


_NOT_PROTECTED = Text("Request {id} ended before it had protected the newer disks")
