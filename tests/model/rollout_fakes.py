"""Nodes and planning for the rollout model. Neither has a guard, so every invariant rests on the engine alone."""

from collections.abc import Callable
from dataclasses import dataclass, field, replace
from typing import NamedTuple

from bot.approvals.requirements import ApprovalRequirements, ApproverQuota
from bot.cluster.operations.rollout.soak import BASELINE_KEY
from bot.commands.result import ReplanResult
from bot.commands.verdicts import Ready
from bot.core.action import CommandResult, Report, Risk, Severity, Step
from bot.core.claims import Claims, ClaimType
from bot.core.i18n import verbatim
from bot.core.names import NodeName
from bot.core.plan import Host, Plan, hash_plan
from bot.core.rollout import ChildLink, ClusterShape, Effects, HostIdentity, NodeScope, Scope
from bot.core.step_ticket import StepStatus, StepTicket
from tests.support.builders import NOON_US

REQUIREMENTS = ApprovalRequirements((ApproverQuota("g1"),))
SOAK_S, LATER_SOAK_S, WINDOW_US = 100, 50, 3_600_000_000
HOST = Host("root@192.0.2.1:22", "SHA256:key")


class Execution(NamedTuple):
    """A command that a node ran for step `number` of a request."""

    request_id: str
    number: int
    node: str
    subcommand: str
    at_us: int


@dataclass
class RecordingNodes:
    """A step executor whose commands end at once. It runs a ticket only once, unless that was burnt before."""

    now_us: Callable[[], int]
    fails_next: bool = False
    log: list[Execution] = field(default_factory=list)
    failed: list[Execution] = field(default_factory=list)
    _results: dict[str, str] = field(default_factory=dict)

    def boot_id(self, node: str) -> str:
        return f"boot-{sum((one.node, one.subcommand) == (node, 'reboot') for one in self.log)}"

    def check_status(self, _ticket: StepTicket) -> None:
        pass

    def start(self, ticket: StepTicket) -> str:
        if ticket.id not in self._results:
            request_id, _, number = ticket.id.rpartition("-")
            execution = Execution(request_id, int(number), ticket.node, ticket.argv[0], self.now_us())
            (self.failed if self.fails_next else self.log).append(execution)
            self._results[ticket.id] = "exit-code exited 1" if self.fails_next else "success exited 0"
            self.fails_next = False
        return ""

    def trace(self, ticket: StepTicket) -> StepStatus:
        result = self._results.get(ticket.id)
        return StepStatus(self.boot_id(ticket.node), spent=result is not None, is_active=False, result=result or "")

    def burn(self, ticket: StepTicket) -> bool:
        is_whole = ticket.id not in self._results
        self._results.setdefault(ticket.id, "")
        return is_whole

    def probe(self, node: NodeName, _argv: tuple[str, ...], _fingerprint: str) -> CommandResult:
        return CommandResult(node, 0, "")


def node_plan(cluster: str, node: NodeName) -> Plan:
    """Return the plan that takes a node out of service, reboots it and puts it back."""
    steps = tuple(
        Step(node, verbatim(phase), (phase,), wait=phase == "wait", disrupts=(node,))
        for phase in ("drain", "reboot", "wait", "return")
    )
    line = f"reboot {node}"
    plan = Plan(
        cluster, line, "reboot", "reboot", Risk.DESTRUCTIVE, verbatim(line), steps, verbatim("–"), {}, {node: HOST}
    )
    return replace(plan, claims=Claims(ClaimType.NODE, nodes=frozenset({node})))


def forced_stop_plan(cluster: str, node: NodeName) -> Plan:
    return replace(
        node_plan(cluster, node),
        line="guest shutdown 100 --force",
        action="guest",
        subcommand="shutdown",
        steps=(Step(node, verbatim("force"), ("force",)),),
        claims=Claims(ClaimType.FORCE, frozenset({"100"}), frozenset({node})),
    )


def rollout_plan(cluster: str, count: int, start_us: int) -> Plan:
    nodes = [NodeName(f"pve{number}") for number in range(count)]
    scope = Scope(
        "reboot",
        tuple(NodeScope(node, "boot-0") for node in nodes),
        tuple(HostIdentity(node, HOST.login, HOST.fingerprint) for node in nodes),
        ClusterShape(),
        start_us,
        start_us + WINDOW_US,
        scheduled=True,
        soak_s=SOAK_S,
        later_soak_s=LATER_SOAK_S,
    )
    return replace(node_plan(cluster, nodes[0]), line="reboot --all", steps=(), hosts={}, scope=scope, claims=None)


class WillingPlanner:
    """A command processor that never objects, even to a node that has rebooted already."""

    @property
    def replanner(self) -> WillingPlanner:
        return self

    @property
    def reporter(self) -> WillingPlanner:
        return self

    def plan_child(self, parent: Plan, parent_id: str, position: int, _requirements: object) -> Ready:
        work = parent.scope.nodes[position]
        link = ChildLink(parent_id, hash_plan(parent.text), position, Effects(work))
        return Ready(replace(node_plan(parent.cluster, work.node), preconditions={BASELINE_KEY: []}, parent=link))

    def check_soak(self, _child: Plan, _boot_id: str, **_options: bool) -> None:
        return None

    def replan(self, approved: Plan, _requirements: object) -> ReplanResult:
        return ReplanResult(None, approved)

    def now_us(self) -> int:
        """Any time will do, because its reports state no age."""
        return NOON_US

    def final_report(self, _approved: Plan, _before: object) -> Report:
        return Report(Severity.GOOD, verbatim("back"))

    def failure_report(self, _approved: Plan, _before: object, _number: int) -> None:
        return None

    def settle_s(self, _approved: Plan) -> int:
        return 0

    def current_requirements(self, _approved: Plan) -> ApprovalRequirements:
        return REQUIREMENTS

    def may_ask(self, _who: object, _approved: Plan) -> bool:
        return True
