"""A delegated request on the real services, for every order of a vote, a run and something that ends the grant."""

from dataclasses import dataclass, field, replace
from functools import partial
from itertools import permutations

import pytest

from bot.approvals.messages import InboundCommand, Interaction, InteractionType
from bot.approvals.request import State, Verdict
from bot.commands.plans.submission import build_request
from bot.core.names import ClusterName
from bot.demo.cluster.model.defects import NONE
from bot.demo.cluster.simulated import SimulatedCluster
from bot.services.request_history import StoredRequestHistory
from bot.store.db.engine import write_tx
from bot.store.repositories.requests import insert_request
from tests.model.fakes import FakeNode, FakePeople, account
from tests.model.flow import Step
from tests.model.replay import Replay
from tests.model.stepping import IDLE, SteppedWorker
from tests.support.delegated_cluster import (
    ALONE,
    DELEGATION,
    OPERATORS_RULE,
    POOLED,
    POOLS,
    configured,
    with_files,
)
from tests.support.in_process import build_processor
from tests.support.simulated_nodes import SimulatedNodes

SHARED = DELEGATION.replace('["devs"]', '["devs", "qa"]')


@dataclass
class Teams(FakePeople):
    """r requests, m and b share the delegation, a is an operator, and x is from another organization."""

    groups: dict = field(default_factory=lambda: {"r": "devs", "m": "devs", "b": "qa", "a": "operators", "x": "devs"})

    def look_up_user(self, account):
        user = super().look_up_user(account)
        return replace(user, groups=frozenset({self.groups[user.person]}))


class UnguardedNode(FakeNode):
    """It runs any step, so that only the bot's own checks can prevent one."""

    def start(self, ticket):
        return super().start(replace(ticket, guard=str(self.number)))


@dataclass
class DelegatedReplay(Replay):
    delegation: str = SHARED

    def _submit(self):
        self.cluster = SimulatedCluster(POOLED, defects=NONE, pace=0)
        self.workflow = build_processor(SimulatedNodes(self.cluster), name=ClusterName(self.name))
        self.workflow = replace(self.workflow, history=StoredRequestHistory(self.requests))
        self.reload(self.delegation)
        self._submit_first()

    def _submit_first(self):
        super()._submit()

    def reload(self, delegation):
        self.workflow = configured(self.workflow, OPERATORS_RULE + delegation)
        self.approvals = replace(self.approvals, rules=self.workflow)

    def happen(self, event):
        match event.split():
            case ["delegation", "removed"]:
                self.reload("")
            case ["qa", "removed"]:
                self.reload(DELEGATION)
            case ["confirm_alone", "removed"]:
                self.reload(SHARED)
            case ["guest", "leaves"]:
                self.cluster.change(lambda state: with_files(state, {"user.cfg": POOLS.replace(":100,", ":")}))
            case [person, "joins", group]:
                self.people.groups[person] = group
            case [person, "stops"]:
                self.take(Step("stops", person))
            case ["run"]:
                self.take(Step("works", "0"))
                while self.workers[0].at != IDLE and not self.node.runs:
                    self.take(Step("works", "0"))
            case [person]:
                self.take(Step("approves", person))


@dataclass
class ForceReplay(DelegatedReplay):
    """r's forced shutdown of guest 100 meets an earlier reboot, whose first step never ends."""

    earlier: tuple = ()  # its requester, command and approver

    def _submit_first(self):
        self.earlier_id = f"{self.name}-earlier"
        self.workers.append(SteppedWorker(partial(self._work, "worker-2", request_id=self.earlier_id)))

    def happen(self, event):
        match event:
            case "force":
                Replay._submit(self)
            case "reboot":
                self._start_earlier()
            case "run":
                self._work_until(self.workers[0], lambda: self.request.state is not State.APPROVED)
            case _:
                super().happen(event)

    def _start_earlier(self):
        person, line, approver = self.earlier
        user = self.people.look_up_user(account(person))
        asked = InboundCommand(self.earlier_id, line, user.account, "slack", self.now_us(), "C1")
        proposal = self.workflow.process(line, user, "C1").proposal
        request = build_request(proposal, asked, user, self.earlier_id, "C1", self.now_us())
        with write_tx(self.engine) as connection:
            insert_request(connection, request, ("C1",), self.now_us())
        vote = Interaction(InteractionType.APPROVE, request.id, "button", request.plan_hash)
        self.approvals.handle(vote, account(approver))
        self._work_until(self.workers[2], lambda: self.node.runs)

    def _work_until(self, worker, condition):
        worker.go()
        while worker.at != IDLE and not condition():
            worker.go()


def play(clock, name, events, delegation=SHARED, line="guest reboot 100"):
    replay = DelegatedReplay(clock.engine, clock.now_us, clock.set, name, UnguardedNode(), Teams(), line, delegation)
    try:
        for event in events:
            replay.happen(event)
        outcome = replay.request, len(replay.node.runs)
        replay.take(Step("cancels", "r"))  # a person may have only a few pending requests
        return outcome
    finally:
        replay.close()


@pytest.mark.parametrize(
    ("voter", "obstacle"),
    [
        ("m", "delegation removed"),
        ("a", "delegation removed"),
        ("b", "qa removed"),
        ("m", "guest leaves"),
        ("m", "m joins security"),
        ("a", "r joins security"),
    ],
)
def test_it_runs_only_if_a_second_person_approved_and_the_grant_still_holds(clock, voter, obstacle):
    for number, events in enumerate(permutations((voter, "run", obstacle))):
        request, runs = play(clock, f"walk{number}", ("r", "r2", "x", *events))
        assert runs == (events == (voter, "run", obstacle)), events
        assert {vote.person for vote in request.votes_for(Verdict.APPROVE)} <= {voter}
        if events == (voter, obstacle, "run"):
            assert not request.is_open


@pytest.mark.parametrize("obstacle", ["confirm_alone removed", "guest leaves", "r joins operators", "r joins qa"])
def test_it_runs_alone_only_if_confirmed_and_the_grant_still_holds(clock, obstacle):
    for number, events in enumerate(permutations(("r", "run", obstacle))):
        request, runs = play(clock, f"walk{number}", ("a", "m", *events), SHARED + ALONE)
        assert runs == (events == ("r", "run", obstacle)), events
        assert {vote.person for vote in request.votes_for(Verdict.APPROVE)} <= {"r"}


def test_force_is_not_confirmed_alone(clock):
    request, runs = play(clock, "alone", ("r", "r2", "run"), SHARED + ALONE, "guest reboot 100 --force")
    assert (request.state, request.votes, runs) == (State.PENDING, (), 0)


@pytest.mark.parametrize(("person", "is_stopped"), [("a", True), ("m", True), ("b", False)])
def test_operators_and_the_team_can_stop_what_was_confirmed_alone(clock, person, is_stopped):
    _, runs = play(clock, "stopped", ("r", f"{person} stops", "run"), DELEGATION + ALONE)
    assert runs == (not is_stopped)


@pytest.mark.parametrize(("risk", "approvers"), [("space", {"a"}), ("memory", {"a"}), ("network", {"a", "m"})])
def test_only_an_operator_approves_a_risk_to_something_shared(clock, risk, approvers):
    line = f"guest migrate 100 pve02 --accept {risk}"
    for number, events in enumerate(permutations(("m", "a", "run"))):
        request, runs = play(clock, f"walk{number}", ("r", *events), SHARED + ALONE, line)
        assert runs == (not approvers.isdisjoint(events[: events.index("run")])), events
        assert {vote.person for vote in request.votes_for(Verdict.APPROVE)} <= approvers


@pytest.mark.parametrize("voter", ["m", "a"])
@pytest.mark.parametrize(
    "earlier", [("b", "guest reboot 100,300", "a"), ("m", "guest reboot 100", "a"), ("r", "guest reboot 100,200", "m")]
)
def test_only_an_operator_approves_ending_the_run_of_another_person(clock, earlier, voter):
    orders = (("reboot", "force", voter), ("force", "reboot", voter), ("force", voter, "reboot"))
    for number, events in enumerate(orders):
        people = Teams()
        people.groups["b"] = "operators"
        parts = (clock.engine, clock.now_us, clock.set, f"walk{number}", UnguardedNode(), people)
        replay = ForceReplay(*parts, "guest shutdown 100 --force", earlier=earlier)
        try:
            for event in events:
                replay.happen(event)
            if not replay.node.runs:  # the force was approved first, so the reboot waits for it
                assert replay.requests.get(replay.earlier_id).state is State.APPROVED
                continue
            replay.happen("run")
            was_ended = bool(replay.requests.get(replay.earlier_id).stop_by)
            was_shown = events[0] == "reboot"
            assert was_ended == (earlier[0] == "r" or (voter == "a" and was_shown)), events
            if not (was_ended or was_shown):
                assert replay.request.state is State.SUPERSEDED
        finally:
            replay.take(Step("cancels", "r"))
            replay.close()
