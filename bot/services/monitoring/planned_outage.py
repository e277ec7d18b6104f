"""Apply a cluster's open `poweroff --all` to reports and to the health watch."""

from collections.abc import Collection, Sequence
from dataclasses import dataclass, replace

from bot.approvals.request import NEVER_RAN, Request, State
from bot.cluster.health.corosync.power_loss import NO_POWER
from bot.cluster.health.nodes.power import reading_of
from bot.cluster.operations.outage.record import OUTAGE_KEY
from bot.cluster.parsing.results import worst_severity
from bot.core.action import Finding, Report, Severity
from bot.core.finding_traits import FindingTrait, has_trait
from bot.core.i18n import Text, suggest
from bot.core.names import NodeName
from bot.core.wording.suggestion import Suggestion


@dataclass(frozen=True)
class PlannedOutage:
    """An open `poweroff --all`, and the runs that lock its cluster.

    Attributes:
        can_power_on: Whether `return --all` can power on every silent node.
        back: The nodes that have run since their power-off.
    """

    request: Request
    runs: Sequence[Request]
    can_power_on: bool = False
    back: Collection[NodeName] = ()

    @property
    def active_run(self) -> Request | None:
        """The `poweroff --all` or `return --all` that locks the cluster, if any."""
        return next((run for run in self.runs if OUTAGE_KEY in run.plan.preconditions), None)

    @property
    def powered_off(self) -> set[NodeName]:
        """The nodes that were told to power off."""
        started = (self.request.plan.steps[run.number] for run in self.request.steps if run.progress not in NEVER_RAN)
        return {step.on for step in started if step.until_silent}

    @property
    def finding(self) -> Finding:
        run, request = self.active_run, self.request
        text = _POWERED_OFF if request.state is State.SUCCEEDED or request.did else _UNFINISHED
        text = _POWERED_OFF_WITH_BMCS if self.can_power_on and text is _POWERED_OFF else text
        fix = _POWER_ON_AND_RETURN if self.can_power_on else _RETURN
        if run and run.state is State.INDETERMINATE:
            fix = _RESOLVE_FIRST.format(id=run.id)
        elif run and run.plan.action == "return":
            text, fix = _RETURNING.format(run=run.id), _FOLLOW.format(id=run.id)
        elif run:
            text = _POWERING_OFF
        return Finding(Severity.WARNING, text.format(id=request.id).with_code(_POWERED_OFF.code), fix)

    def lead(self, report: Report) -> Report:
        """Headline the outage in a report of `status` or `diagnose`. The report is at least a warning."""
        finding = self.finding
        silent = [
            node for other in report.findings if other.has(FindingTrait.NODE_SILENT) for node in other.subject.nodes
        ]
        if self.is_overtaken(silent):
            unfinished = replace(finding, text=_NOT_RETURNED.format(id=self.request.id).with_code(finding.code))
            return replace(report, findings=(*report.findings, replace(unfinished, fix=_RETURN)))
        report = _without_power_loss(report)
        return replace(
            report,
            level=Severity.WARNING if report.level in {Severity.GOOD, Severity.NOTE} else report.level,
            headline=finding.text,
            summary=report.summary or report.headline,
            findings=(finding, *map(_without_remedy, report.findings)),
            next=tuple(text for text in report.next if not text.is_from(suggest("expected"))),
        )

    def is_overtaken(self, silent: Collection[str]) -> bool:
        """Return whether nodes are silent although all had come back, which is a new failure."""
        were_all_back = bool(self.powered_off) and self.powered_off.issubset(self.back)
        return were_all_back and self.active_run is None and not self.powered_off.isdisjoint(silent)

    def returned_keys(self, at_us: int, silent: Collection[str], remembered: Collection[str]) -> tuple[str, ...]:
        """Return a key for each node that has responded after its power-off, for the watch to remember."""
        has_ended = self.request.ended_us is not None and self.request.ended_us < at_us
        keys = {node: self._key(node) for node in sorted(self.powered_off)}
        return tuple(key for node, key in keys.items() if key in remembered or (has_ended and node not in silent))

    def is_in_effect(self, silent: Collection[str], remembered: Collection[str]) -> bool:
        """Return whether one of the two runs is in progress, or a node has not come back yet."""
        is_running = self.active_run is not None and self.active_run.state is State.RUNNING
        return is_running or any(node in silent and self._key(node) not in remembered for node in self.powered_off)

    def _key(self, node: NodeName) -> str:
        return f"{RETURNED} {self.request.id} {node}"


def _without_power_loss(report: Report) -> Report:
    """Drop the suspicion of a power failure, which arises if a node was already off before `poweroff --all`."""
    findings = tuple(finding for finding in report.findings if finding.code != NO_POWER.code)
    if findings == report.findings:
        return report
    return replace(report, level=worst_severity(finding.level for finding in findings), findings=findings)


def _without_remedy(finding: Finding) -> Finding:
    is_planned = is_planned_state(finding.code) or reading_of(finding)
    return replace(finding, fix=None, command="") if is_planned else finding


def is_planned_state(code: str) -> bool:
    """Return whether `return --all` is the remedy for this kind of finding during an outage."""
    return has_trait(code, FindingTrait.CAUSED_BY_PLANNED_OUTAGE)


RETURNED = "returned"
_POWERED_OFF = Text(
    "Request {id} powered off the cluster as planned. Silence does not prove that a node is off",
    code="cluster.powered-off",
    traits=FindingTrait.OUTAGE,
)
_POWERED_OFF_WITH_BMCS = Text("Request {id} powered off the cluster as planned")
_NOT_RETURNED = Text("The nodes had come back after request {id}, but `return --all` has not finished")
_POWERING_OFF = Text("Request {id} is powering off the cluster as planned")
_UNFINISHED = Text("Request {id} began to power off the cluster, but did not finish")
_RETURNING = Text("Request {run} is returning the cluster to service after the planned power-off {id}")
_RETURN = Text("To return the cluster to service, power on all nodes and run `{suggestion}`").suggest(
    "return --all", has_button=False
)
_POWER_ON_AND_RETURN = Text("To power the nodes on and return the cluster to service: {suggestion}").suggest(
    "return --all"
)
_FOLLOW = Text("`return --all` waits for every node. To follow it: {suggestion}").suggest("requests {id}")
_RESOLVE_FIRST = (
    Text("The outcome of request {id} is unknown. Resolve it with `{suggestion}`, then run `{return_command}`")
    .suggest("requests {id}", has_button=False)
    .format(return_command=Suggestion("return --all", has_button=False))
)
