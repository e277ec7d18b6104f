"""Replay of a model walk on the real code, with a database, two workers and a fake node."""

from collections.abc import Callable
from dataclasses import dataclass, field
from functools import partial
from typing import cast

from sqlalchemy import Engine

from bot.approvals.messages import InboundCommand, Interaction, InteractionType
from bot.approvals.reminders import GroupMembers
from bot.approvals.repository import RequestRepository
from bot.approvals.request import Progress, Request, State, Verdict
from bot.approvals.requirements import ApproverQuota
from bot.commands.cluster import Cluster
from bot.commands.cluster_access import NodeReader
from bot.commands.plans.submission import build_request
from bot.commands.policy import Rule
from bot.core.i18n import UserError
from bot.core.names import ClusterName, Secret
from bot.core.node_access import StepExecutor
from bot.services.approval_service import ApprovalService
from bot.services.execution.cluster_support import support_for
from bot.services.execution.runner import Runner
from bot.services.execution.step_monitor import StepMonitor
from bot.services.request_timers import RequestTimers
from bot.store.db.engine import write_tx
from bot.store.ledger.repository import SqlLedger
from bot.store.repositories.requests import SqlRequestRepository, insert_request
from tests.model.fakes import FakeNode, FakePeople, ReadOnlyNodes, SteppedNodes, account
from tests.model.flow import APPROVE_BY, RUN_WITHIN, ModelState, Phase, Step, TicketState
from tests.model.sample_action import TURN
from tests.model.stepping import SteppedRepository, SteppedWorker
from tests.support.processors import make_processor

TICK_US = 900_000_000
RULE = Rule(
    approvals=(ApproverQuota("g1"), ApproverQuota("g2")),
    approve_within_s=APPROVE_BY * TICK_US // 1_000_000,
    execute_within_s=RUN_WITHIN * TICK_US // 1_000_000,
)
CHANGES = frozenset({Phase.SUPERSEDE, Phase.CLAIM, Phase.BEGIN, Phase.RECORD, Phase.TELL})
INTERACTIONS = {
    "approves": InteractionType.APPROVE,
    "denies": InteractionType.DENY,
    "cancels": InteractionType.CANCEL,
    "stops": InteractionType.STOP,
    "says it did": InteractionType.DID,
}
ENDS = {"node ends well": "success exited 0", "node ends badly": "exit-code exited 3"}
PROGRESS = {Progress.NEVER: Progress.REFUSED}  # the model has one word for both
NODES = {
    (False, False, ""): {TicketState.WHOLE},
    (True, False, ""): {TicketState.BURNT, TicketState.LOST},
    (True, True, ""): {TicketState.ACTIVE},
    (True, False, "success exited 0"): {TicketState.DONE},
    (True, False, "exit-code exited 3"): {TicketState.FAILED},
    (True, False, "exit-code"): {TicketState.REFUSED},
}


class _RespondingMonitor(StepMonitor):
    """The model's node always responds, so the check for silence after a Stop is not one of its operations."""

    def stays_silent(self, _request: Request, _number: int) -> bool:
        return False


@dataclass
class Replay:
    """One replay. `now_us` and `set_now` share the database's clock; `name` is the cluster and the request id."""

    engine: Engine
    now_us: Callable[[], int]
    set_now: Callable[[int], None]
    name: str
    node: FakeNode = field(default_factory=FakeNode)
    people: FakePeople = field(default_factory=FakePeople)
    line: str = "turn"

    def __post_init__(self) -> None:
        looking = cast("NodeReader", ReadOnlyNodes(self.node))
        executor = cast("StepExecutor", looking)
        cluster = Cluster(ClusterName(self.name), looking, frozenset({"C1"}), executor=executor)
        self.workflow = make_processor({cluster.name: cluster}, {"turn": TURN}, (RULE,))
        self.requests = SqlRequestRepository(self.engine, self.now_us)
        ledger = SqlLedger(self.engine, self.now_us)
        alarm = lambda _request, _said: ()  # noqa: E731 - one use, one line
        self.approvals = ApprovalService(
            self.requests, self.people, ledger.record, alarm, rules=self.workflow, channels=self.people
        )
        self.sweep = RequestTimers(
            self.requests, self.workflow, lambda _request, _due: (), lambda _group: GroupMembers(), lambda _id: ()
        )
        self.workers = [SteppedWorker(partial(self._work, f"worker-{number}")) for number in (0, 1)]
        self._submit()

    def take(self, step: Step) -> UserError | None:
        """Perform a step. Return the error if a user action is refused."""
        if step.what in INTERACTIONS:
            return self._act(INTERACTIONS[step.what], step.who)
        if step.who.isdecimal():
            hand = self.workers[int(step.who)]
            hand.kill() if step.what == "crashes" else hand.go()
        else:
            self._world(step)
        return None

    def differences(self, flow: ModelState) -> list[str]:
        """Return the differences between the real state and the model's."""
        request = self.request
        is_, says = self._actual(request), self._expected(flow, request)
        return [f"{key}: {is_[key]!r}, the model says {says[key]!r}" for key in is_ if is_[key] != says[key]]

    def close(self) -> None:
        for hand in self.workers:
            hand.kill()

    @property
    def request(self) -> Request:
        request = self.requests.get(self.name)
        assert request is not None
        return request

    def _actual(self, request: Request) -> dict[str, object]:
        return {
            "state": request.state,
            "votes": {vote.account.user for vote in request.votes_for(Verdict.APPROVE)},
            "said": {vote.account.user for vote in request.votes_for(Verdict.DID)},
            "fence": request.fence,
            "progress": PROGRESS.get(request.steps[0].progress, request.steps[0].progress),
            "stopping": bool(request.stop_by),
            "run by": request.execute_by_us and (request.execute_by_us - self.start_us) // TICK_US,
            "runs": len(self.node.runs),
            "node": True,
            "workers": [hand.at for hand in self.workers],
        }

    def _expected(self, flow: ModelState, request: Request) -> dict[str, object]:
        trace = self.node.tickets.get(f"{request.id}-0")
        is_ = (trace.spent, trace.is_active, trace.result) if trace else (False, False, "")
        return {
            "state": flow.state,
            "votes": flow.votes,
            "said": flow.said,
            "fence": flow.fence,
            "progress": flow.progress,
            "stopping": flow.stopping,
            "run by": flow.run_by or None,
            "runs": flow.runs,
            "node": flow.node in NODES[is_] or f"{flow.node}, not {is_}",
            "workers": ["change" if worker.at in CHANGES else str(worker.at) for worker in flow.workers],
        }

    def _act(self, interaction_type: InteractionType, name: str) -> UserError | None:
        try:
            self.approvals.handle(
                Interaction(interaction_type, self.name, "button", self.request.plan_hash), account(name)
            )
        except UserError as refused:
            return refused
        return None

    def _world(self, step: Step) -> None:
        match step.what:
            case "tick":
                self.set_now(self.now_us() + TICK_US)
            case "cluster changes":
                self.node.number += 1
            case "is deactivated":
                self.people.gone = True
            case "sweep":
                self.sweep.fire_due_timers()
            case "node reboots":
                self.node.reboot()
            case _:
                self.node.end(ENDS[step.what])

    def _work(self, owner: str, hand: SteppedWorker, request_id: str = "") -> None:
        requests = cast("RequestRepository", SteppedRepository(self.requests, hand))
        executor = cast("StepExecutor", SteppedNodes(self.node, hand))
        step_monitor = _RespondingMonitor({ClusterName(self.name): executor}, self.now_us, lambda _s: None, Secret)
        parts = (requests, self.workflow, self.people, lambda _request, _report: (), step_monitor)
        runner = Runner(*parts, lambda _s: None, owner, build_support=support_for(self.workflow))
        runner.run(request_id or self.name)

    def _submit(self) -> None:
        requester = self.people.look_up_user(account("r"))
        answer = self.workflow.process(self.line, requester, "C1")
        assert answer.proposal is not None, answer
        self.start_us = self.now_us()
        asked = InboundCommand(self.name, self.line, requester.account, "slack", self.start_us, "C1")
        request = build_request(answer.proposal, asked, requester, self.name, "C1", self.start_us)
        assert request.state is State.PENDING
        with write_tx(self.engine) as connection:
            insert_request(connection, request, ("C1",), self.start_us)
