"""One rollout on the real service, runner and repository, with two replicas that move one operation at a time."""

from collections.abc import Callable, Iterator
from contextlib import suppress
from dataclasses import dataclass, field
from functools import partial
from itertools import count
from threading import get_ident
from typing import Any

from bot.approvals.messages import InboundCommand, Interaction, InteractionType
from bot.approvals.queue import find_runnable
from bot.approvals.request import Progress, Request, State
from bot.commands.plans.submission import build_request
from bot.commands.result import Proposal
from bot.commands.rollout import schedule
from bot.core.i18n import UserError
from bot.core.names import NodeName, Secret
from bot.core.plan import Plan
from bot.core.units import SECOND_US
from bot.services.approval_service import ApprovalService
from bot.services.execution.children import FreshPlans
from bot.services.execution.cluster_support import support_for
from bot.services.execution.runner import Runner
from bot.services.execution.step_monitor import StepMonitor
from bot.services.rollouts import RolloutService
from bot.store import SqlLedger, SqlRequestRepository
from bot.store.admin.recover import close_open_requests
from bot.store.db.engine import write_tx
from bot.store.repositories.requests import insert_request
from tests.model.clock import Clock
from tests.model.fakes import FakePeople, account
from tests.model.rollout_fakes import REQUIREMENTS, RecordingNodes, WillingPlanner, node_plan, rollout_plan
from tests.model.stepping import IDLE, SteppedWorker

TICK_US = 50 * SECOND_US
MAX_ROUNDS = 200
WRITES = frozenset({"change", "add_child"})
# Every write, the commands sent to nodes, and the reads on which a later write rests.
PAUSES = WRITES | {"start", "children", "events", "ran_since", "plan_child", "check_soak"}


@dataclass
class Pausing:
    """A proxy that pauses a worker before each of `PAUSES`, except in a thread that the worker has started."""

    target: object
    worker: Callable[[], SteppedWorker | None]

    def __getattr__(self, name: str) -> Any:
        method = getattr(self.target, name)
        if name == "replanner":
            return Pausing(method, self.worker)

        def paused(*args: Any, **kwargs: Any) -> Any:
            if worker := self.worker():
                worker.wait(name)
            return method(*args, **kwargs)

        return paused if name in PAUSES else method


class Replica:
    """A process with its rollout task and one runner. `holds` is the request that the runner works on."""

    def __init__(self, world: World, name: str) -> None:
        self.world, self.name, self.holds, self.is_frozen = world, name, "", False
        self.task, self.worker = SteppedWorker(self._advance), SteppedWorker(self._run)
        self._threads: dict[int, SteppedWorker] = {}
        self._boot()

    def crash(self) -> None:
        """Lose the pending operations and everything in memory, and start again."""
        self.world.crashes += 1
        self.task.kill()
        self.worker.kill()
        self._boot()

    def _boot(self) -> None:
        world, fresh = self.world, FreshPlans()
        pausing = partial(Pausing, worker=lambda: self._threads.get(get_ident()))
        requests, planner = pausing(world.requests), pausing(world.new_planner())
        monitor = StepMonitor({world.id: pausing(world.nodes)}, world.nodes.now_us, lambda _s: None, Secret)
        self._service = RolloutService(
            requests, planner, world.people, world.new_id, lambda *_: (), fresh=fresh, calendar=schedule
        )
        parts = (requests, planner, world.people, lambda *_: (), monitor)
        self._runner = Runner(*parts, lambda _s: None, self.name, fresh=fresh, build_support=support_for(planner))

    def _advance(self, worker: SteppedWorker) -> None:
        self._as(worker, self._service.advance_all)

    def _run(self, worker: SteppedWorker) -> None:
        world = self.world
        live = {other.holds for other in world.replicas if not other.is_frozen}
        line = [entry for entry in world.requests.line() if entry.cluster == world.id]
        for entry in find_runnable(line, world.bot_clock(), live, world.resting):
            self.holds = entry.id
            try:
                self._as(worker, partial(self._attempt, entry.id))
            finally:
                self.holds = ""

    def _attempt(self, id_: str) -> None:
        if not self._runner.run(id_):
            self.world.resting.add(id_)

    def _as(self, worker: SteppedWorker, work: Callable[[], object]) -> None:
        self._threads[get_ident()] = worker
        try:
            work()
        finally:
            del self._threads[get_ident()]


@dataclass
class World:
    """A rollout of `size` nodes, approved to start at the next tick. `id` also names its cluster.

    Attributes:
        resting: The requests whose last attempt has to be repeated, which happens after the next tick.
        allowed: Once the rollout was stopped or restored, the steps that had been recorded as started by then.
        before_emergency: Once an emergency was approved, the children that existed by then.
        running_at_emergency: The one of them that had claimed its run, if any.
    """

    clock: Clock
    id: str
    size: int = 2
    people: FakePeople = field(default_factory=FakePeople)
    crashes: int = 0
    resting: set[str] = field(default_factory=set)
    allowed: set[tuple[str, int]] | None = None
    before_emergency: set[str] | None = None
    running_at_emergency: set[str] = field(default_factory=set)

    def __post_init__(self) -> None:
        clock, numbers = self.clock, count()
        self.new_id = lambda: f"{self.id}c{next(numbers)}"
        self.emergency_id = f"{self.id}e"
        self.nodes = self.new_nodes()
        self.connect()
        self.replicas = [Replica(self, name) for name in ("first", "second")]
        self._submit(self.id, rollout_plan(self.id, self.size, clock.at_us + TICK_US))

    @property
    def bot_clock(self) -> Callable[[], int]:
        return self.clock.now_us

    def new_nodes(self) -> RecordingNodes:
        return RecordingNodes(self.clock.now_us)

    def new_planner(self) -> WillingPlanner:
        return WillingPlanner()

    def connect(self) -> None:
        """Open the database, without any memory of an earlier time."""
        self.requests = SqlRequestRepository(self.clock.engine, self.bot_clock)
        record = SqlLedger(self.clock.engine, self.bot_clock).record
        self._approvals = ApprovalService(
            self.requests, self.people, record, lambda *_: (), rules=WillingPlanner(), channels=self.people
        )

    @property
    def parent(self) -> Request:
        return self.requests.get(self.id)

    @property
    def children(self) -> list[Request]:
        return self.requests.children(self.id)

    @property
    def started(self) -> set[tuple[str, int]]:
        steps = ((child.id, step) for child in self.children for step in child.steps)
        return {(id_, step.number) for id_, step in steps if step.progress is not Progress.TODO}

    def tick(self) -> None:
        self.clock.set(self.clock.at_us + TICK_US)
        self.resting.clear()

    def stop(self) -> None:
        with suppress(UserError):  # too late
            self._click(InteractionType.STOP, self.id)
            self.allowed = self.started if self.allowed is None else self.allowed

    def emergency(self, plan: Plan | None = None) -> None:
        """Approve the plan, or the reboot of a node that is not part of the rollout."""
        if self.before_emergency is None:
            self._submit(self.emergency_id, plan or node_plan(self.id, NodeName("other")))
            self.before_emergency = {child.id for child in self.children}
            self.running_at_emergency = {child.id for child in self.children if child.state is State.RUNNING}

    def restore(self) -> None:
        """Treat the database as a backup taken now, of a rollout that went on afterwards, and recover it."""
        self.close()
        close_open_requests(self.requests, "operator")
        self.allowed = self.started if self.allowed is None else self.allowed

    def close(self) -> None:
        for replica in self.replicas:
            replica.crash()

    def operations(self, replica: Replica) -> Iterator[str]:
        """Let one replica finish the work, and yield before each operation. Time passes when nothing else does."""
        for _ in range(MAX_ROUNDS):
            version = self._version()
            for actor in (replica.worker, replica.task):
                actor.go()
                while actor.at != IDLE:
                    yield actor.at
                    if actor.at != IDLE:  # the caller may have killed it
                        actor.go()
            if self._version() == version:
                if not (self.parent.is_open or self.resting):
                    return
                self.tick()
                yield "tick"
        raise AssertionError(f"the rollout is stuck: {self.parent.state}, {self.parent.why}")

    def finish(self, replica: Replica) -> None:
        for _ in self.operations(replica):
            pass

    def _version(self) -> tuple[int, ...]:
        emergency = self.before_emergency is not None and self.requests.get(self.emergency_id)
        # A deferred attempt counts too: a dispatcher lets the next request overtake it long before the retry.
        return self.crashes, self.parent.version, emergency.version if emergency else 0, len(self.resting)

    def _submit(self, id_: str, plan: Plan) -> None:
        who, at_us = self.people.look_up_user(account("r")), self.clock.at_us
        asked = InboundCommand(id_, plan.line, who.account, "slack", at_us, "C1")
        request = build_request(Proposal(plan, REQUIREMENTS, "", ""), asked, who, id_, "C1", at_us)
        with write_tx(self.clock.engine) as connection:
            insert_request(connection, request, ("C1",), at_us)
        self._click(InteractionType.APPROVE, id_)

    def _click(self, interaction_type: InteractionType, id_: str) -> None:
        self._approvals.handle(
            Interaction(interaction_type, id_, "button", self.requests.get(id_).plan_hash), account("a")
        )
