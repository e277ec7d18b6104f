"""Apply what only the bot's database shows to health reports: which runs are open, and how a power-off ended."""

from collections.abc import Iterator, Sequence
from dataclasses import replace

from bot.actions.diagnose.report import NO_NODE_ANSWERED, build_report
from bot.approvals.repository import CorruptRequestError, RequestRepository
from bot.approvals.request import BUSY, NEVER_RAN, Progress, Request, State
from bot.cluster.health.evidence import ORDER, evidence_of, with_evidence, without_evidence
from bot.cluster.health.headlines import lead_with_cause
from bot.cluster.health.host.previous_boot import unclean_boot_of, with_power_cut, with_power_on
from bot.cluster.health.nodes.absence import POWERED_OFF
from bot.cluster.health.nodes.drained import DRAINED
from bot.cluster.health.nodes.past_outages import WAS_OFF, with_power_offs
from bot.cluster.health.nodes.power import can_power_on_all, reading_of, with_power
from bot.cluster.parsing.results import worst_severity
from bot.cluster.quorum.checks import OFFLINE, POWER
from bot.cluster.work import Run, Work
from bot.commands.syntax.parser import Command
from bot.core.action import Finding, Report, Severity, Step
from bot.core.bmc import powered_on, was_not_needed
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text, UserError
from bot.core.names import ClusterName, NodeName, abbreviate
from bot.core.units import SECOND_US
from bot.services.measures.from_runs import is_power_cut
from bot.services.measures.outages import find_outage
from bot.services.measures.record import find_power_requests, load_record
from bot.services.monitoring.planned_outage import PlannedOutage
from bot.services.own_work import describe_run, find_serviced_nodes

_SILENT_NODE_CODES = frozenset({"link.node-unreachable", "listing.node-offline"})
_SHUTDOWN_S = 180  # the LRM may outlive sshd, whose silence ends the run


def find_open_runs(requests: RequestRepository, cluster: ClusterName) -> list[Request]:
    """Return the requests that lock the cluster, or none if they cannot be read."""
    try:
        unfinished = requests.find(BUSY, cluster=cluster)
    except UserError, CorruptRequestError:  # the finding's own advice applies only "if that request has ended"
        return []
    return [request for request in unfinished if request.holds_cluster and not request.is_shared]


def find_power_offs(requests: RequestRepository, cluster: ClusterName) -> list[Request]:
    """Return the `poweroff` requests that have begun, and the `power` requests that ended such an absence.

    The newest comes first. The requests that cut a node's power follow. There are none if they cannot be read.
    """
    try:
        runs = find_power_requests(requests, cluster)
    except UserError, CorruptRequestError:
        return []
    planned = [run for run in runs if (run.may_have_begun if run.plan.action == "poweroff" else _brought_up(run))]
    return planned + [run for run in runs if run not in planned and any(_power_cuts(run))]


def _power_cuts(run: Request) -> Iterator[tuple[NodeName, int]]:
    """Yield each node whose power the run has cut through its BMC, with the time."""
    for record in run.steps:
        step = run.plan.steps[record.number]
        if is_power_cut(step, record) and record.started_us:
            yield step.on, record.started_us


def _shutdowns(runs: Sequence[Request]) -> Iterator[tuple[NodeName, int]]:
    """Yield each node that one of the runs has told to power off, with the time."""
    for run in runs:
        for record in run.steps:
            step = run.plan.steps[record.number]
            if step.until_silent and not step.wait and record.started_us and record.progress not in NEVER_RAN:
                yield step.on, record.started_us


def _brought_up(run: Request) -> set[NodeName]:
    return powered_on(run.plan.steps) if run.state is State.SUCCEEDED else set()


def find_planned_outage(requests: RequestRepository, cluster: ClusterName) -> PlannedOutage | None:
    """Return the cluster's open `poweroff --all`. If the requests cannot be read, nothing counts as planned."""
    try:
        request = find_outage(requests, cluster)
        back = load_record(requests, cluster).measures.back_from_power_off if request else ()
    except UserError, CorruptRequestError:
        return None
    return PlannedOutage(request, find_open_runs(requests, cluster), back=back) if request else None


def mark_open_runs(requests: RequestRepository, command: Command, cluster: ClusterName, report: Report) -> Report:
    """Apply the cluster's open runs and power-offs to a report."""
    is_diagnosis = command.action.name == "diagnose"
    if any(map(_depends_on_runs, report.findings)):
        runs = [*find_open_runs(requests, cluster), *find_power_offs(requests, cluster)]
        report = _diagnosis_with_runs(report, runs) if is_diagnosis else status_with_runs(report, runs)
    if not is_diagnosis and any(map(_is_silent_node_problem, report.findings)):
        report = _with_planned_absences(report, _find_planned_absences(requests, cluster))
    shows_outage = command.subcommand.name not in {"join", "certs"} if is_diagnosis else command.action.name == "status"
    if not (shows_outage and (outage := find_planned_outage(requests, cluster))):
        return report
    led = replace(outage, can_power_on=can_power_on_all(report.data)).lead(report)
    if not is_diagnosis:
        return led
    rebuilt = build_report(str(report.data["chapter"]), led.findings, led.headline)
    summary = report.headline if _is_unanswered(report) else None
    return replace(led, summary=summary, data={**report.data, **rebuilt.data})


def _is_silent_node_problem(finding: Finding) -> bool:
    return finding.level is Severity.BAD and finding.code in _SILENT_NODE_CODES


def _find_planned_absences(requests: RequestRepository, cluster: ClusterName) -> set[NodeName]:
    """Return the nodes that have not been seen since their planned power-off."""
    try:
        measures = load_record(requests, cluster).measures
    except UserError, CorruptRequestError:
        return set()
    return {entry.node for entry in measures.power_offs}


def _with_planned_absences(report: Report, absences: set[NodeName]) -> Report:
    """Make the silence of these nodes a warning, as it is in the summaries."""
    findings = []
    for finding in report.findings:
        nodes = finding.subject.nodes
        if _is_silent_node_problem(finding) and absences.issuperset(nodes):
            fix = _PLANNED.format(nodes=abbreviate(nodes), n=len(nodes))
            findings.append(replace(finding, level=Severity.WARNING, fix=fix, command=""))
        else:
            findings.append(finding)
    if findings == [*report.findings]:
        return report
    level = worst_severity(finding.level for finding in findings) if report.level is Severity.BAD else report.level
    return replace(report, level=level, findings=tuple(findings))


def _depends_on_runs(finding: Finding) -> bool:
    codes = {DRAINED.code, POWERED_OFF.code, WAS_OFF.code}
    return finding.code in codes or _offers_return(finding) or bool(reading_of(finding) or unclean_boot_of(finding))


def _offers_return(finding: Finding) -> bool:
    return finding.command.startswith("return ")


def _is_unanswered(diagnosis: Report) -> bool:
    return diagnosis.headline.includes(NO_NODE_ANSWERED)


def _diagnosis_with_runs(report: Report, runs: Sequence[Request]) -> Report:
    findings = [_with_run(finding, runs) for finding in report.findings]
    if findings == [*report.findings]:
        return report
    ranked = tuple(sorted(findings, key=lambda finding: ORDER.index(finding.level)))
    rebuilt = build_report(str(report.data["chapter"]), ranked, ranked[0].text)
    lead = report if _is_unanswered(report) else rebuilt
    return replace(
        report,
        level=lead.level,
        headline=lead.headline,
        findings=rebuilt.findings,
        data={**report.data, **rebuilt.data},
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
    if finding.code == WAS_OFF.code or unclean_boot_of(finding):
        return _explain_restart(finding, runs)
    if finding.code not in {DRAINED.code, POWERED_OFF.code}:
        if _offers_return(finding):
            return _with_open_return(finding, runs)
        # Without a quorate member, a boot cannot be checked. `return` does not need that after a planned power-off.
        is_unchecked = finding.command.startswith("power status ") and finding.code != OFFLINE.code
        return _without_record(finding, runs) if is_unchecked or finding.command.startswith("power on ") else finding
    return _with_drain(finding, runs)


def _find_servicing_run(runs: Sequence[Request], node: str) -> Run | None:
    return Work(tuple(map(describe_run, runs))).find_servicing_run(node)


def _with_drain(finding: Finding, runs: Sequence[Request]) -> Finding:
    node = finding.subject.nodes[0]
    if finding.code == POWERED_OFF.code:
        for request in runs:
            if node in _brought_up(request) | find_serviced_nodes(request.plan):
                return _with_power_off(finding, request)
        return finding
    run = _find_servicing_run(runs, node)
    if run is None:
        return finding
    if run.is_unknown:  # `return` would wait in the queue
        return replace(finding, fix=_RESOLVE_FIRST.format(id=run.request), command="")
    return Finding(Severity.NOTE, IN_PROGRESS.format(node=node, id=run.request), subject=finding.subject)


def _with_open_return(finding: Finding, runs: Sequence[Request]) -> Finding:
    """Point to a `return` that has begun, instead of offering a second one."""
    node = finding.command.split()[1]
    run = _find_servicing_run(runs, node)
    if run is None or run.action != "return":
        return finding
    advice = _RESOLVE_FIRST if run.is_unknown else _RETURNING
    return replace(finding, fix=advice.format(node=node, id=run.request), command=f"requests {run.request}")


def _explain_restart(finding: Finding, runs: Sequence[Request]) -> Finding:
    if finding.code == WAS_OFF.code:
        return with_power_offs(finding, [*_shutdowns(runs)])
    cuts = [(at_us, run.id) for run in runs for node, at_us in _power_cuts(run) if (node,) == finding.subject.nodes[:1]]
    for at_us, request_id in sorted(cuts):
        if explained := with_power_cut(finding, request_id, at_us):
            return explained
    for run in runs:
        for record in run.steps:
            is_own_boot = finding.subject.nodes[0] in powered_on([run.plan.steps[record.number]])
            has_switched = is_own_boot and record.progress is Progress.DONE and not was_not_needed(record.output)
            if has_switched and (explained := with_power_on(finding, run.id, record.started_us or 0)):
                return explained
    return finding


def _without_record(finding: Finding, runs: Sequence[Request]) -> Finding:
    """Point to `return` after a power-off whose record cannot be read, because no member responds."""
    reading = reading_of(finding)
    if not finding.subject.nodes or (reading and reading.was_back):
        return finding
    node = finding.subject.nodes[0]
    run = next((run for run in runs if run.plan.preconditions.get("node") == node), None)
    if finding.code == OFFLINE.code or run is None or run.plan.action != "poweroff" or not _has_powered_off(run):
        return finding
    return replace(finding, fix=_RETURN.format(node=node, id=run.id), command=f"return {node}")


def _started_steps(run: Request) -> list[Step]:
    return [run.plan.steps[step.number] for step in run.steps if step.progress not in NEVER_RAN]


def _has_powered_off(run: Request) -> bool:
    return any(step.until_silent for step in _started_steps(run))


def _with_power_off(finding: Finding, run: Request) -> Finding:
    """Report a failure unless the node went down as planned. The record precedes the drain and outlasts the boot."""
    node, reading = finding.subject.nodes[0], reading_of(finding)
    if node in _brought_up(run):
        reason = _CAME_BACK
    elif run.plan.action != "poweroff":  # `return` is running, so the node was back, unless that run is to start it
        is_starting = node in powered_on(run.plan.steps)
        if is_starting and all(step.wait or powered_on([step]) for step in _started_steps(run)):
            return replace(finding, fix=(_STARTING if run.state is State.RUNNING else _RESOLVE_FIRST).format(id=run.id))
        reason = _CAME_BACK if is_starting else _WAS_BACK
    elif not _has_powered_off(run):
        reason = _NOT_POWERED_OFF
    elif run.ended_us and _last_seen_s(finding) > run.ended_us // SECOND_US + _SHUTDOWN_S:
        reason = _RAN_AFTERWARDS
    else:
        return replace(finding, fix=_RESOLVE_FIRST.format(id=run.id)) if run.state is State.INDETERMINATE else finding
    offline = Finding(Severity.BAD, OFFLINE.format(node=node), POWER.format(node=node), subject=finding.subject)
    details = [*reading.details()] if reading else []
    others = (text for text in evidence_of(finding.text) if text not in details)
    offline = with_evidence(offline, reason.format(node=node, id=run.id), *others)
    return with_power(offline, reading) if reading else offline


def _last_seen_s(finding: Finding) -> int:
    return int(str(without_evidence(finding.text).values["last_seen_s"]))


_WAS_BACK = Text("{node} had come back when request {id} began")
_CAME_BACK = Text("{node} had come back during request {id}")
_STARTING = Text("Request {id} is powering it on and returning it to service: {suggestion}").suggest("requests {id}")
_RETURNING = Text("Request {id} is returning {node} to service")
_RETURN = Text("Request {id} powered it off. To power it on and put it back in service: {suggestion}").suggest(
    "return {node}"
)
_PLANNED = Text("{nodes} {n:was|were} powered off as planned. For the way back: {suggestion}").suggest("status")
_NOT_POWERED_OFF = Text("Request {id} has not powered off {node}")
_RAN_AFTERWARDS = Text("{node} was running after its power-off request {id} had ended")
IN_PROGRESS = Text(
    "{node} is drained for request {id}, which is still running",
    code="node.drained-for-run",
    traits=FindingTrait.IMPACT_RECOVERY,
)
_RESOLVE_FIRST = Text("The outcome of request {id} is unknown. Resolve it first: {suggestion}").suggest("requests {id}")
