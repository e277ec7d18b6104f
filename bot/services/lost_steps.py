"""Find out whether a step with an unknown outcome can still be running, from the evidence that `recover` uses."""

from __future__ import annotations

from dataclasses import dataclass, field
from functools import partial

from bot.actions.recover.plan import ATTEST_OFF
from bot.approvals.lost_step import UNCHECKED, StepCheck
from bot.approvals.repository import RequestRepository
from bot.approvals.request import Progress, Request, State, StepRun
from bot.approvals.requirements import ApproverQuota
from bot.cluster.changes.absence import Absence, address_probes
from bot.cluster.conf.model import CorosyncConf
from bot.cluster.host.reachability import Paths
from bot.cluster.links.state import LinkStats
from bot.cluster.node_verdict import NodeVerdict
from bot.cluster.pve.api_status import ApiStatus
from bot.cluster.pve.key_lists import KeyLists
from bot.cluster.pve.members import Members
from bot.cluster.quorum.quorumtool import Quorum
from bot.cluster.quorum.views import ClusterViews
from bot.commands import policy
from bot.commands.gather import FactCollector
from bot.commands.processor import Cluster, CommandProcessor
from bot.core.action import NOT_QUERIED, FollowupReads, NodeUnreachableError, PerNode
from bot.core.bmc import Bmcs, BmcState, Power
from bot.core.i18n import Text
from bot.core.names import ClusterName, NodeName
from bot.core.silence import is_silence
from bot.core.step_ticket import START_WITHIN_S, StepOutcome, StepStatus, interpret_status, ticket_id, unit_name
from bot.core.units import SECOND_US
from bot.services._measures_from_runs import switches_power_off
from bot.services.execution.step_monitor import build_ticket

_LATEST_START_US = 2 * START_WITHIN_S * SECOND_US  # the node's clock decides, and may be behind


@dataclass(frozen=True)
class _Facts:
    quorum: PerNode[Quorum]
    members: PerNode[Members]
    conf: PerNode[CorosyncConf]
    keys: PerNode[KeyLists]
    api: PerNode[ApiStatus]
    link_stats: PerNode[LinkStats]
    bmcs: Bmcs = field(default_factory=Bmcs)
    paths: PerNode[Paths] = NOT_QUERIED
    power: PerNode[BmcState] = NOT_QUERIED


@dataclass(frozen=True)
class LostSteps:
    """The checks behind the answer "cannot tell". They only read."""

    requests: RequestRepository
    processor: CommandProcessor

    def statement_approvers(self, request: Request) -> tuple[ApproverQuota, ...]:
        """Return who would have to vouch for a node in a `recover` on this cluster."""
        rules = policy.matching_rules("recover", "recover", ClusterName(request.cluster), self.processor.rules)
        return policy.approver_quotas("recover", "recover", rules)

    def check(self, request: Request) -> StepCheck:
        """Ask the step's node and, if that fails, the other nodes and its BMC."""
        by_node: dict[NodeName, list[StepRun]] = {}
        for run in _find_doubtful_steps(request):
            step = request.plan.steps[run.number]
            if not step.wait and not step.on_bmc:
                by_node.setdefault(step.on, []).append(run)
        checks: list[StepCheck] = []
        for node, runs in by_node.items():
            check = self._check_steps(request, node, runs)
            # A hung node can show signs of life forever, and the power cut that ends the step waits behind this request.
            if (check.is_refused or check.question) and (power_cut := self._find_waiting_power_cut(request, node)):
                check = StepCheck(_CUT_WAITS.format(id=power_cut.id, node=node), _ATTEST_HUNG.format(node=node))
            checks.append(check)
        return _strictest(checks)

    def _check_steps(self, request: Request, node: NodeName, runs: list[StepRun]) -> StepCheck:
        cluster = self.processor.clusters.get(ClusterName(request.cluster))
        if cluster is None or cluster.executor is None or node not in {*cluster.nodes.names, *cluster.beside}:
            return UNCHECKED
        checks: list[StepCheck] = []
        for run in runs:
            try:
                status = cluster.executor.trace(build_ticket(request, run.number))
            except NodeUnreachableError as error:
                return _strictest([*checks, _check_node(_read_verdict(cluster, node), error.text)])
            checks.append(self._check_status(request, run, status))
        return _strictest(checks)

    def _check_status(self, request: Request, run: StepRun, status: StepStatus) -> StepCheck:
        step = request.plan.steps[run.number]
        outcome = interpret_status(status, run.boot_id).fate
        if outcome is StepOutcome.ACTIVE:
            unit = unit_name(ticket_id(request.id, run.number))
            return StepCheck(_STILL_RUNNING.format(node=step.on, unit=unit), is_refused=True)
        if outcome is StepOutcome.NEVER and self.requests.clock_us() < (run.started_us or 0) + _LATEST_START_US:
            return StepCheck(_MAY_START.format(node=step.on), is_refused=True)
        return StepCheck(_OVER.format(node=step.on))

    def _find_waiting_power_cut(self, request: Request, node: NodeName) -> Request | None:
        if request.is_shared:  # a power cut passes it
            return None
        for other in self.requests.find((State.APPROVED,), cluster=request.cluster):
            is_due = (other.not_before_us or 0) <= self.requests.clock_us() < (other.execute_by_us or 0)
            if is_due and any(step.on == node and switches_power_off(step) for step in other.plan.steps):
                return other
        return None


def _find_doubtful_steps(request: Request) -> list[StepRun]:
    """Unless the runner itself gave up on a step, later ones may have started: the database may have been restored."""
    lost = [run for run in request.steps if run.progress is Progress.UNKNOWN]
    return lost or [run for run in request.steps if run.progress in {Progress.STARTED, Progress.TODO}]


def _strictest(checks: list[StepCheck]) -> StepCheck:
    return max(
        checks, key=lambda check: (check.is_refused, check.question is not None), default=StepCheck(_NOT_ON_NODE)
    )


def _read_verdict(cluster: Cluster, node: NodeName) -> NodeVerdict:
    collector = FactCollector(cluster.nodes, cluster.api, bmcs=cluster.bmcs, is_for_change=True)
    facts = collector.gather(_Facts, partial(_followup_reads, node))
    views = ClusterViews(facts.quorum, facts.members, facts.conf, facts.power, facts.api, (facts.keys,))
    return Absence(node, facts).verdict(views, facts.link_stats)


def _followup_reads(node: NodeName, facts: _Facts) -> FollowupReads:
    absence = Absence(node, facts)
    power = {node: BmcState.POWER} if node in facts.bmcs else {}
    return {**address_probes(absence.ring, absence.addresses), "power": power}


def _check_node(verdict: NodeVerdict, status_error: Text) -> StepCheck:
    """Decide on a step whose status cannot be read."""
    node = verdict.node
    evidence = verdict.describe()
    if verdict.is_off:
        return StepCheck(evidence)
    # A reinstalled node is alive, but will never show the step's status.
    if verdict.has_new_host_key or (verdict.has_output and not is_silence(status_error)):
        return StepCheck(status_error, UNCHECKED.question)
    if verdict.is_running:
        can_cut_power = verdict.power is Power.ON and verdict.is_silent
        advice = (_RECONNECT_OR_CUT if can_cut_power else _RECONNECT).format(node=node)
        return StepCheck(_NODE_ALIVE.format(evidence=evidence, advice=advice), is_refused=True)
    if verdict.is_on_but_silent:
        return StepCheck(_CUT_FIRST.format(evidence=evidence, node=node), UNCHECKED.question)
    return StepCheck(evidence, ATTEST_OFF.format(node=node))


_NOT_ON_NODE = Text("No command of this request is running on a node")
_OVER = Text("{node} reports that the step is not running")
_STILL_RUNNING = Text(
    "The step is still running on {node}. Answer again once it has ended. To follow it there: `systemctl status {unit}`",
    code="request.step-running",
)
_MAY_START = Text("The step can still start on {node}. Answer again in 2 minutes.", code="request.step-may-start")
_NODE_ALIVE = Text("{evidence}. The step may still be running there. {advice}", code="request.step-node-alive")
_RECONNECT = Text("Restore the bot's SSH access to {node}, or power it off if it hangs. Then answer again.")
_RECONNECT_OR_CUT = Text(
    "Restore the bot's SSH access to {node}. If it hangs, get `power off {node}` approved. Then answer again."
)
_CUT_FIRST = Text("{evidence}. If the step may still be running, get `power off {node}` approved first")
_CUT_WAITS = Text("Request {id} is approved to cut the power of {node}, which ends the step")
_ATTEST_HUNG = Text("How do you know that {node} hangs, and is not still working on the step?")
