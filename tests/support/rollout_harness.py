"""The real services, repository and actions on the demo's simulated cluster, in process and with a fake clock."""

from collections.abc import Callable, Sequence
from dataclasses import dataclass, field, replace
from io import BytesIO
from itertools import count
from pathlib import Path

from sqlalchemy import Engine

from bot.approvals.messages import InboundCommand, Interaction, InteractionType
from bot.approvals.queue import find_runnable
from bot.approvals.reminders import GroupMembers
from bot.approvals.request import Request
from bot.commands.cluster import Cluster
from bot.commands.policy import Rule
from bot.commands.rollout import schedule
from bot.connectors.ssh.login import Login
from bot.connectors.ssh.step_executor import NodeStepExecutor
from bot.core.action import CommandResult, NodeUnreachableError, RemoteCommand
from bot.core.i18n import verbatim
from bot.core.identity import User
from bot.core.names import ClusterName, NodeName
from bot.core.plan import Host
from bot.core.step_ticket import StepTicket
from bot.core.units import SECOND_US
from bot.demo.cluster.model.defects import Defects
from bot.demo.cluster.model.layout import Layout
from bot.demo.cluster.model.state import ClusterState, Power
from bot.demo.cluster.simulated import SimulatedCluster
from bot.demo.cluster.workloads import with_shared_disks
from bot.services.approval_service import ApprovalService
from bot.services.command_handler import CommandHandler
from bot.services.execution.children import FreshPlans
from bot.services.execution.cluster_support import support_for
from bot.services.execution.runner import Runner
from bot.services.execution.step_monitor import StepMonitor
from bot.services.lost_steps import LostSteps
from bot.services.request_history import StoredRequestHistory
from bot.services.request_timers import RequestTimers
from bot.services.rollouts import RolloutService
from bot.slack.outbound.notices import RequestNotices
from bot.store import SqlLedger, SqlRequestRepository
from tests.support.approval_harness import FakeChannels, FakeDirectory
from tests.support.builders import ALICE, BOB, CAROL, NOON_US
from tests.support.in_process import ACTIONS
from tests.support.processors import make_processor
from tests.support.simulated_nodes import wait_for_unit

CLUSTER, CHANNEL = ClusterName("pve-prod"), "C0OPS"


@dataclass
class FakeClock:
    us: int = NOON_US

    def __call__(self) -> int:
        return self.us

    def advance(self, seconds: float) -> None:
        self.us += round(seconds * SECOND_US)


def three_nodes(**layout) -> ClusterState:
    """Return a healthy cluster whose guests are on shared storage."""
    options = {"nodes": ("pve01", "pve02", "pve03"), "has_qdevice": False, "guests_per_node": 1, **layout}
    return ClusterState(with_shared_disks(Layout(**options)))


@dataclass
class Nodes:
    """The reader and step executor of a simulated cluster. A step has ended when `start` returns.

    Attributes:
        started: Every step that was sent.
        before_step: Called before a step reaches its node.
        keys: Host key fingerprints that differ from the initial ones.
    """

    cluster: SimulatedCluster
    clock: Callable[[], int]
    started: list[StepTicket] = field(default_factory=list)
    before_step: Callable[[StepTicket], object] = lambda _ticket: None
    keys: dict[str, str] = field(default_factory=dict)

    @property
    def names(self) -> tuple[NodeName, ...]:
        return tuple(NodeName(node) for node in self.cluster.situation.layout.nodes)

    def ask(self, calls: Sequence[RemoteCommand]) -> list[CommandResult | NodeUnreachableError]:
        return [self.send(call) for call in calls]

    def send(self, call: RemoteCommand, stdin: bytes = b"", _key: str = "") -> CommandResult | NodeUnreachableError:
        if self.cluster.situation.power_of(call.node) is not Power.ON:
            return NodeUnreachableError(verbatim("no route"))
        output = self.cluster.run(call.node, call.argv, BytesIO(stdin).read)
        return CommandResult(call.node, output.exit, output.stdout, output.stderr, sent_at_us=self.clock())

    def read(self, call: RemoteCommand) -> CommandResult | NodeUnreachableError:
        return self.send(call)

    def poll(self, call: RemoteCommand, _key: str) -> CommandResult | NodeUnreachableError:
        return self.send(call)

    def host(self, node: NodeName) -> Host:
        self.boot_id(node)
        return self.trusted_host(node)

    def trusted_host(self, node: NodeName) -> Host:
        return Host(f"root@{node}:22", self.keys.get(node, f"SHA256:{node}"))

    def boot_id(self, node: NodeName) -> str:
        return self._executor(node).boot_id()

    def check_status(self, _ticket: StepTicket) -> None:
        pass

    def start(self, ticket: StepTicket) -> str:
        self.before_step(ticket)
        self.started.append(ticket)
        error = self._executor(ticket.node).start(ticket)
        while self.trace(ticket).is_active:
            wait_for_unit(self.cluster, ticket.node, ticket.id)
        return error

    def trace(self, ticket: StepTicket):
        return self._executor(ticket.node).trace(ticket)

    def burn(self, ticket: StepTicket) -> bool:
        return self._executor(ticket.node).burn(ticket)

    def probe(self, node: NodeName, argv: tuple[str, ...], fingerprint: str) -> CommandResult:
        return self._executor(node).probe(argv, fingerprint, self.clock() // SECOND_US)

    def _executor(self, node: NodeName) -> NodeStepExecutor:
        return NodeStepExecutor(node, Login(node, 22, "root", Path("id_ed25519")), self)


class People(FakeDirectory, FakeChannels):
    """Slack's users and channels. Remove a user from `known` to make the lookup fail."""

    def __init__(self, *users: User) -> None:
        self.known, self.asked, self.shared = {user.account.user: user for user in users}, [], set()

    def who(self, account):
        return self.look_up_user(account)

    def of(self, _requirements, _channel):
        return [*self.known.values()]


@dataclass(frozen=True)
class Bot:
    """One process of the bot."""

    requests: SqlRequestRepository
    handler: CommandHandler
    approvals: ApprovalService
    runner: Runner
    rollouts: RolloutService
    timers: RequestTimers


class RolloutHarness:
    """A cluster, its people and a bot. Alice requests, and Bob approves.

    On PostgreSQL, deadlines follow the server's clock unless the test replaces it.
    """

    actions = ACTIONS
    renamed_to = None
    delegations = ()

    def __init__(
        self,
        engine: Engine,
        state: ClusterState | None = None,
        rules: Sequence[Rule] = (),
        clock: FakeClock | None = None,
        protected: frozenset[int] = frozenset(),
    ) -> None:
        self.protected, self.bmcs = protected, None
        self.engine, self.rules, self.clock = engine, rules, clock or FakeClock()
        self.cluster = SimulatedCluster(state or three_nodes(), lambda: self.clock() / SECOND_US, Defects(), pace=0)
        self.nodes, self.people = Nodes(self.cluster, self.clock), People(ALICE, BOB, CAROL)
        self._numbers = count(1)
        self.bot = self.new_bot()

    @property
    def cluster_name(self) -> ClusterName:
        return self.renamed_to or CLUSTER

    def new_bot(self) -> Bot:
        """Build another replica, which shares only the database and the cluster."""
        clock, people, fresh = self.clock, self.people, FreshPlans()
        cluster = Cluster(
            self.cluster_name,
            self.nodes,
            frozenset({CHANNEL}),
            executor=self.nodes,
            protected_guests=self.protected,
            bmcs=self.bmcs,
        )
        notices = RequestNotices(clock)
        requests = SqlRequestRepository(
            self.engine, clock, build_notices=notices.ended, build_rollout_notices=notices.rollout_ended
        )
        history = StoredRequestHistory(requests)
        flow = make_processor({self.cluster_name: cluster}, self.actions, self.rules, history=history, now_us=clock)
        flow = replace(flow, delegations=self.delegations)
        record = SqlLedger(self.engine, clock).record
        approvals = ApprovalService(requests, people, record, notices.alarm, "ops", rules=flow, channels=people)
        approvals = replace(approvals, lost_steps=LostSteps(requests, flow))
        # As in production, its monotonic clock tells no date.
        monitor = StepMonitor(
            {self.cluster_name: self.nodes}, lambda: clock() - NOON_US, clock.advance, lambda _name: None
        )
        monitor = replace(monitor, bmcs={self.cluster_name: self.bmcs} if self.bmcs else {})
        parts = (requests, flow, people, notices.tell, monitor)
        return Bot(
            requests,
            CommandHandler(flow, people, people, approvals, clock, self._new_id),
            approvals,
            Runner(*parts, clock.advance, self._new_id(), "ops", fresh=fresh, build_support=support_for(flow)),
            RolloutService(
                requests, flow, people, self._new_id, notices.rollout_rechecked, fresh=fresh, calendar=schedule
            ),
            RequestTimers(requests, flow, notices.remind, lambda _group: GroupMembers(), lambda _id: ()),
        )

    def restart(self, rules: Sequence[Rule] | None = None) -> None:
        """Replace the bot, as a restart or a reload does."""
        self.rules = self.rules if rules is None else rules
        self.bot = self.new_bot()
        self.bot.timers.supersede_on_policy_change()

    def submit(self, line: str, who: User = ALICE) -> str:
        """Create a request and return its ID."""
        done = self.bot.handler.handle(
            InboundCommand(self._new_id(), line, who.account, "slack", self.clock(), CHANNEL)
        )
        assert done.filing, done.answer.refusal or [one.text.render("en") for one in done.answer.report.findings]
        self.bot.requests.file(done.filing, done.event)
        return done.filing.request.id

    def act(self, interaction_type: InteractionType, id_: str, who: User = BOB, reason: str = "") -> str:
        """Press a button and return the reply. A refusal raises `UserError`."""
        request = self.get(id_)
        act = Interaction(interaction_type, id_, "button", request.plan_hash, typed=request.plan.confirm, reason=reason)
        return self.bot.approvals.handle(act, who.account).render("en")

    def approved(self, line: str) -> str:
        id_ = self.submit(line)
        self.act(InteractionType.APPROVE, id_)
        return id_

    def get(self, id_: str) -> Request:
        request = self.bot.requests.get(id_)
        assert request
        return request

    def children(self, id_: str) -> list[Request]:
        return self.bot.requests.children(id_)

    def advance(self, seconds: float = 0) -> None:
        """Let time pass, then fire the timers and advance the rollouts. No request is run."""
        self.clock.advance(seconds)
        self.bot.timers.fire_due_timers()
        self.bot.rollouts.advance_all()

    def dispatch(self) -> None:
        """Try each runnable request once, in the dispatcher's order."""
        tried: set[str] = set()
        while due := find_runnable(self.bot.requests.line(), self.bot.requests.clock_us(), resting=tried):
            tried.add(due[0].id)
            self.bot.runner.run(due[0].id)

    def tick(self, seconds: float = 0) -> None:
        self.advance(seconds)
        self.dispatch()

    def run_to_end(self, id_: str, step_s: float = 120, most: int = 50) -> Request:
        for _ in range(most):
            self.tick(step_s)
            if not (request := self.get(id_)).is_open:
                return request
        raise AssertionError(f"still {request.state}: {request.why and request.why.render('en')}")

    def change(self, **fields) -> None:
        """Replace fields of the simulated cluster's state."""
        self.cluster.change(lambda state: replace(state, **fields))

    def _new_id(self) -> str:
        return f"r{next(self._numbers)}"
