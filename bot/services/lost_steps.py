"""Find out whether a step with an unknown outcome can still be running, from the evidence that `recover` uses."""

from dataclasses import dataclass, field, replace
from functools import partial

from bot.actions.recover.plan import ATTEST_OFF
from bot.approvals.lost_step import UNCHECKED, StepCheck, find_doubtful_steps, find_followable_step, switches_power_off
from bot.approvals.repository import RequestRepository
from bot.approvals.request import Request, State, StepRun
from bot.approvals.requirements import ApproverQuota
from bot.cluster.changes.absence import Absence, address_probes
from bot.cluster.host.network.reachability import Paths
from bot.cluster.links.state import LinkStats
from bot.cluster.node_verdict import NodeVerdict
from bot.cluster.pve.api_status import ApiStatus
from bot.cluster.pve.key_lists import KeyLists
from bot.cluster.quorum.membership import Membership
from bot.commands import policy
from bot.commands.cluster import Cluster
from bot.commands.processor import CommandProcessor
from bot.core.action import NOT_QUERIED, FollowupReads, NodeUnreachableError, PerNode
from bot.core.bmc import Bmcs, BmcState, Power
from bot.core.i18n import Text
from bot.core.names import ClusterName, NodeName
from bot.core.silence import is_silence
from bot.core.step_ticket import START_WITHIN_S, StepOutcome, StepStatus, interpret_status, ticket_id, unit_name
from bot.core.units import SECOND_US
from bot.services.execution.step_monitor import build_ticket

_LATEST_START_US = 2 * START_WITHIN_S * SECOND_US  # the node's clock decides, and may be behind


@dataclass(frozen=True)
class _Facts(Membership):
    keys: PerNode[KeyLists]
    api: PerNode[ApiStatus]
    link_stats: PerNode[LinkStats]
    bmcs: Bmcs = field(default_factory=Bmcs)
    paths: PerNode[Paths] = NOT_QUERIED
    power: PerNode[BmcState] = NOT_QUERIED


@dataclass(frozen=True)
class LostSteps:
    """The checks behind the answers to an unknown outcome. They only read."""

    requests: RequestRepository
    processor: CommandProcessor

    def statement_approvers(self, request: Request) -> tuple[ApproverQuota, ...]:
        """Return who would have to vouch for a node in a `recover` on this cluster."""
        rules = policy.matching_rules("recover", "recover", ClusterName(request.cluster), self.processor.rules)
        return policy.approver_quotas("recover", "recover", rules)

    def check_status(self, request: Request) -> StepCheck:
        """Ask only the step's node."""
        checks, _errors = self._ask_nodes(request)
        return _strictest(checks)

    def check(self, request: Request) -> StepCheck:
        """Ask the step's node and, if that fails, the other nodes and its BMC."""
        checks, errors = self._ask_nodes(request)
        for node, error in errors.items():
            checks.append(self._check_unreadable(request, node, error))
        return _strictest(checks)

    def _ask_nodes(self, request: Request) -> tuple[list[StepCheck], dict[NodeName, Text]]:
        """Return what the nodes report, and the error of each that does not."""
        cluster = self.processor.clusters.get(ClusterName(request.cluster))
        checks: list[StepCheck] = []
        errors: dict[NodeName, Text] = {}
        for run in find_doubtful_steps(request):
            node = request.plan.steps[run.number].on
            if cluster is None or cluster.executor is None or node not in {*cluster.nodes.names, *cluster.beside}:
                checks.append(UNCHECKED)
            elif node not in errors:
                try:
                    status = cluster.executor.trace(build_ticket(request, run.number))
                except NodeUnreachableError as error:
                    errors[node] = error.text
                else:
                    checks.append(self._judge_status(request, run, status))
        return checks, errors

    def _judge_status(self, request: Request, run: StepRun, status: StepStatus) -> StepCheck:
        node = request.plan.steps[run.number].on
        outcome = interpret_status(status, run.boot_id).fate
        if outcome is StepOutcome.ACTIVE:
            text = _FOLLOWED if run == find_followable_step(request) else _STILL_RUNNING
            unit = unit_name(ticket_id(request.id, run.number))
            return StepCheck(text.format(node=node, unit=unit), is_refused=True, is_active=True)
        if outcome is StepOutcome.NEVER and self.requests.clock_us() < (run.started_us or 0) + _LATEST_START_US:
            return StepCheck(_MAY_START.format(node=node), is_refused=True, is_active=True)
        return StepCheck(_OVER.format(node=node))

    def _check_unreadable(self, request: Request, node: NodeName, error: Text) -> StepCheck:
        verdict = _read_verdict(self.processor.clusters[ClusterName(request.cluster)], node)
        # A hung node can show signs of life forever, and the power cut that ends the step waits behind this request.
        if not verdict.is_off and (power_cut := self._find_waiting_power_cut(request, node)):
            evidence = _MAY_BE_RUNNING.format(evidence=verdict.describe())
            return StepCheck(evidence, _ATTEST_HUNG.format(node=node), power_cut=power_cut)
        return _check_node(verdict, error)

    def _find_waiting_power_cut(self, request: Request, node: NodeName) -> Request | None:
        if request.is_shared:  # a power cut passes it
            return None
        for other in self.requests.find((State.APPROVED,), cluster=request.cluster):
            is_due = (other.not_before_us or 0) <= self.requests.clock_us() < (other.execute_by_us or 0)
            if is_due and any(step.on == node and switches_power_off(step) for step in other.plan.steps):
                return other
        return None


def _strictest(checks: list[StepCheck]) -> StepCheck:
    def rank(check: StepCheck) -> tuple[bool, ...]:
        return check.is_active, check.is_refused, check.power_cut is not None, check.question is not None

    return max(checks, key=rank, default=StepCheck(_NOT_ON_NODE))


def _read_verdict(cluster: Cluster, node: NodeName) -> NodeVerdict:
    collector = replace(cluster.passive_collector(), api=cluster.api, bmcs=cluster.bmcs, is_for_change=True)
    facts = collector.gather(_Facts, partial(_followup_reads, node))
    views = facts.build_views(bmc=facts.power, api=facts.api, other_reads=(facts.keys,))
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
    code="request.step-running-unfollowed",
)
_FOLLOWED = Text(
    "The step is still running on {node}. No answer is needed: the bot follows it again, and reports its result.",
    code="request.step-running",
)
_MAY_START = Text("The step can still start on {node}. Answer again in 2 minutes.", code="request.step-may-start")
_NODE_ALIVE = Text("{evidence}. The step may still be running there. {advice}", code="request.step-node-alive")
_RECONNECT = Text("Restore the bot's SSH access to {node}, or power it off if it hangs. Then answer again.")
_RECONNECT_OR_CUT = Text(
    "Restore the bot's SSH access to {node}. If it hangs, get `power off {node}` approved. Then answer again."
)
_CUT_FIRST = Text("{evidence}. If the step may still be running, get `power off {node}` approved first")
_MAY_BE_RUNNING = Text("{evidence}. The bot cannot read the step, which may still be running")
_ATTEST_HUNG = Text("How do you know that {node} hangs, and is not still working on the step?")
