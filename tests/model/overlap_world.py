"""Overlapping requests on the real repository, queue and runner, with workers that move one operation at a time."""

from collections.abc import Callable
from contextlib import suppress
from dataclasses import replace
from itertools import count
from types import SimpleNamespace
from typing import Any

from bot.approvals.lost_step import SECOND_PERSON, StepCheck
from bot.approvals.messages import InboundCommand, Interaction, InteractionType
from bot.approvals.queue import find_runnable
from bot.approvals.request import Progress, Request, State
from bot.approvals.requirements import ApprovalRequirements, ApproverQuota
from bot.commands.plans.submission import build_request
from bot.commands.result import Proposal, ReplanResult
from bot.core.action import Risk, Step
from bot.core.i18n import UserError, verbatim
from bot.core.names import NodeName, Secret
from bot.core.plan import Plan
from bot.core.units import SECOND_US
from bot.services.approval_service import ApprovalService
from bot.services.execution.cluster_support import support_for
from bot.services.execution.resumption import LostStepWatch
from bot.services.execution.runner import Runner
from bot.services.execution.step_monitor import StepMonitor
from bot.services.execution.turns import load_passed_ids
from bot.services.lost_steps import LostSteps
from bot.store import SqlLedger, SqlRequestRepository
from bot.store.db.engine import write_tx
from bot.store.repositories.requests import insert_request
from tests.model.clock import Clock
from tests.model.fakes import FakePeople, account
from tests.model.overlap_invariants import Invariants
from tests.model.overlap_nodes import SlowNodes, Unit
from tests.model.rollout_fakes import HOST, REQUIREMENTS, WillingPlanner
from tests.model.rollout_world import Pausing
from tests.model.stepping import IDLE, SteppedWorker
from tests.support.sample_changes import CHANGES

NODES = ("pve01", "pve02", "pve03")
ANSWERS = (InteractionType.DID, InteractionType.DID_NOT, InteractionType.CANNOT_TELL)
_STEP_NOT_OVER = {"request.step-running", "request.step-may-start"}
_DAY_S = 86_400
_PATIENT = replace(REQUIREMENTS, approve_within_s=_DAY_S, execute_within_s=_DAY_S)
_TICK_S = 130  # more than a silent node's grace period
_COOLDOWN_S = 2 * _TICK_S
_POLLING = "sleep"
_MAX_ROUNDS = 100


def sample_plan(cluster: str, name: str) -> Plan:
    change, text = CHANGES[name], verbatim(name)
    steps = tuple(Step(NodeName(node), text, (name,), timeout_s=_DAY_S) for node in change.step_nodes)
    hosts = {step.on: HOST for step in steps}
    return Plan(cluster, name, name, name, Risk.DESTRUCTIVE, text, steps, text, {}, hosts, claims=change.claims)


class _Planner(WillingPlanner):
    """`seen` has the steps that had ended at the last recheck."""

    def __init__(self, world: OverlapWorld) -> None:
        self._world = world
        self._nodes = world.nodes
        self.seen: set[Unit] = set()

    def replan(self, approved: Plan, requirements: object) -> ReplanResult:
        self.seen = {*self._nodes.ran} - {*self._nodes.active}
        return super().replan(approved, requirements)

    def current_requirements(self, approved: Plan) -> object:
        return self._world.requirements_of(approved.line)


class _StepChecks(LostSteps):
    """The real check of a step's status. No other node and no BMC has anything to add."""

    def check(self, request: Request) -> StepCheck:
        return self.check_status(request)

    def statement_approvers(self, _request: Request) -> tuple[ApproverQuota, ...]:
        return SECOND_PERSON


class Attempt:
    """A worker's attempt at one request. It is also its runner's repository, so that it sees every write."""

    def __init__(self, world: OverlapWorld, id_: str, owner: str) -> None:
        self.id = id_
        self.worker = SteppedWorker(self._run)
        self.is_taken_for_dead = False
        self._world = world
        self._owner = owner
        self._planner = _Planner(world)

    def __getattr__(self, name: str) -> Any:
        return getattr(self._world.requests, name)

    def change(self, id_: str, edit: Callable[..., Any]) -> Request:
        self.worker.wait("change")
        invariants, nodes = self._world.invariants, self._world.nodes
        before = invariants.requests[id_]
        after = self._world.requests.change(id_, edit)
        if (before.state, after.state) == (State.APPROVED, State.RUNNING):
            invariants.check_claim(after, {*nodes.ran} - {*nodes.active} - self._planner.seen)
            invariants.check_record(after, load_passed_ids(self._world.requests, after))
        if after.stop_by != before.stop_by:
            invariants.check_overruling(invariants.requests[self.id], after)
        invariants.requests[id_] = after
        return after

    def run_until_it_polls(self) -> None:
        self.worker.go()
        while self.worker.at not in {IDLE, _POLLING}:
            self.worker.go()

    def _run(self, worker: SteppedWorker) -> None:
        world = self._world
        worker.wait("read")
        executors = {world.cluster: Pausing(world.nodes, lambda: worker)}
        monitor = StepMonitor(executors, world.clock.now_us, lambda _s: worker.wait(_POLLING), Secret)
        parts = (self, self._planner, world.people, lambda *_: (), monitor)
        runner = Runner(*parts, lambda _s: None, self._owner, build_support=support_for(self._planner))
        if not runner.run(self.id):
            world.resting.add(self.id)


class OverlapWorld:
    """One cluster.

    Attributes:
        resting: The requests whose attempt is repeated after the next tick.
        with_cooldown: The names of the changes that may start only two ticks after their approval.
    """

    def __init__(self, clock: Clock, cluster: str) -> None:
        self.clock = clock
        self.cluster = cluster
        self.people = FakePeople()
        self.invariants = Invariants(clock.now_us)
        self.nodes = SlowNodes(lambda unit: self.invariants.check_step(unit, self.nodes.active))
        self.requests = SqlRequestRepository(clock.engine, clock.now_us)
        self.resting: set[str] = set()
        self.with_cooldown: set[str] = set()
        self._attempts: list[Attempt] = []
        self._numbers = count()
        record = SqlLedger(clock.engine, clock.now_us).record
        known = SimpleNamespace(executor=self.nodes, nodes=SimpleNamespace(names=NODES), beside=())
        lost_steps = _StepChecks(self.requests, SimpleNamespace(clusters={cluster: known}))
        self._approvals = ApprovalService(
            self.requests,
            self.people,
            record,
            lambda *_: (),
            rules=_Planner(self),
            channels=self.people,
            lost_steps=lost_steps,
        )

    @property
    def attempts(self) -> list[Attempt]:
        return [attempt for attempt in self._attempts if attempt.worker.at != IDLE]

    def state_of(self, id_: str) -> State:
        return self.invariants.requests[id_].state

    def requirements_of(self, name: str) -> ApprovalRequirements:
        return replace(_PATIENT, cooldown_s=_COOLDOWN_S) if name in self.with_cooldown else _PATIENT

    def submit(self, name: str) -> str:
        id_ = f"{self.cluster}r{next(self._numbers)}"
        who, at_us = self.people.look_up_user(account("r")), self.clock.at_us
        command = InboundCommand(id_, name, who.account, "slack", at_us, "C1")
        proposal = Proposal(sample_plan(self.cluster, name), self.requirements_of(name), "", "")
        request = build_request(proposal, command, who, id_, "C1", at_us)
        with write_tx(self.clock.engine) as connection:
            insert_request(connection, request, ("C1",), at_us)
        self.invariants.requests[id_] = request
        return id_

    def approve(self, id_: str) -> str:
        self.clock.set(self.clock.at_us + SECOND_US)
        self._click(InteractionType.APPROVE, id_)
        return id_

    def request(self, name: str) -> str:
        """Approve a change, and let the bot do all that it can."""
        id_ = self.approve(self.submit(name))
        self.settle()
        return id_

    def stop(self, id_: str) -> None:
        with suppress(UserError):  # too late
            self._click(InteractionType.STOP, id_)

    def resolve(self, id_: str, *, can_tell: bool = True) -> None:
        """Cut the power of the lost step's node, and then give a true answer."""
        request = self.invariants.requests[id_]
        for run in request.steps:
            if run.progress is Progress.UNKNOWN:
                self.nodes.reset(request.plan.steps[run.number].on)
        has_run = any(unit.request_id == id_ for unit in self.nodes.ran)
        answer = InteractionType.DID if has_run else InteractionType.DID_NOT
        self._try_answer(answer if can_tell else InteractionType.CANNOT_TELL, id_)

    def answer_unchecked(self, id_: str, answer: InteractionType) -> None:
        """Answer while the node can report that the step is active. Of a silent node, people have the last word."""
        active = [unit for unit in self.nodes.active if unit.request_id == id_]
        if active and active[0].node not in self.nodes.silent:
            self._try_answer(answer, id_)
            self.invariants.check_claims_kept(self.invariants.requests[id_])

    def follow_lost_steps(self) -> None:
        monitor = StepMonitor({self.cluster: self.nodes}, self.clock.now_us, lambda _s: None, Secret)
        checks = LostStepWatch(self.requests, monitor).jobs_by_request()
        for request in self.invariants.in_state(State.INDETERMINATE):
            checks[request.id]()
            self.invariants.requests[request.id] = self.requests.get(request.id)

    def _try_answer(self, answer: InteractionType, id_: str) -> None:
        try:
            self._click(answer, id_, "I pulled its plug")
        except UserError as refused:
            if refused.text.code not in _STEP_NOT_OVER:
                raise

    def tick(self) -> None:
        self.clock.set(self.clock.at_us + _TICK_S * SECOND_US)
        self.resting.clear()

    def dispatch(self) -> None:
        live = {attempt.id for attempt in self.attempts if not attempt.is_taken_for_dead}
        line = [entry for entry in self.requests.line() if entry.cluster == self.cluster]
        for entry in find_runnable(line, self.clock.at_us, live, self.resting):
            self.invariants.check_dispatch(self.invariants.requests[entry.id], self.resting)
            self.attempt(entry.id)

    def attempt(self, id_: str) -> Attempt:
        """Give the request to a worker, whatever the queue says, as a replica with an outdated view of it may."""
        attempt = Attempt(self, id_, f"worker-{next(self._numbers)}")
        self._attempts = [*self.attempts, attempt]
        attempt.worker.go()
        return attempt

    def settle(self) -> None:
        """Let the bot work until it only polls, and check that nothing waits without a reason."""
        quiet_rounds = 0
        for _ in range(_MAX_ROUNDS):
            before = dict(self.invariants.requests)
            self.resting.clear()
            self.dispatch()
            attempts = self.attempts
            for attempt in attempts:
                attempt.run_until_it_polls()
            quiet_rounds = quiet_rounds + 1 if self.invariants.requests == before else 0
            if quiet_rounds > (0 if self.attempts == attempts else 1):  # a refused attempt gets one more
                self.invariants.check_waits()
                return
        raise AssertionError("the bot does not come to rest")

    def end_steps(self, id_: str | None = None) -> None:
        """End the current step of one request, or of all."""
        for unit in list(self.nodes.active):
            if id_ in {None, unit.request_id}:
                self.nodes.end(unit)

    def finish(self) -> None:
        """Repair the nodes and let every step end, after which nothing may be left."""
        self.nodes.silent.clear()
        if self.with_cooldown:
            self.clock.set(self.clock.at_us + _COOLDOWN_S * SECOND_US)
        for _ in range(_MAX_ROUNDS):
            self.end_steps()
            for request in self.invariants.in_state(State.INDETERMINATE):
                self.resolve(request.id)
            if self.invariants.in_state(State.INDETERMINATE):  # its step could still start
                self.tick()
            self.settle()
            if not self.invariants.in_state(State.RUNNING, State.INDETERMINATE):
                break
        self.invariants.check_end(self.nodes)

    def close(self) -> None:
        """Kill every worker, as a crash does."""
        for attempt in self.attempts:
            attempt.worker.kill()

    def _click(self, interaction_type: InteractionType, id_: str, statement: str = "") -> None:
        plan_hash = self.invariants.requests[id_].plan_hash
        self._approvals.handle(
            Interaction(interaction_type, id_, "modal", plan_hash, statement=statement), account("a")
        )
        self.invariants.requests[id_] = self.requests.get(id_)
