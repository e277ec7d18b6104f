"""Random kills, freezes and database crashes, while users submit requests and click twice or too late.

No request may start twice, get lost or stuck, run late, or overlap with one that it conflicts with.
"""

import random
import signal
import time
from collections import Counter
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass, field, replace
from itertools import combinations
from pathlib import Path

from bot.approvals.messages import InteractionType
from bot.approvals.request import OPEN, Request, State
from bot.core.i18n import UserError
from bot.core.identity import Account
from bot.store import verify_database
from tests.app.dispatch.harness import DONE_S, ONE_OTHER, DispatchHarness, Worker, dispatch_harness
from tests.app.dispatch.nodes import FileNodes, NodeBehavior, TicketRecord
from tests.connectors.ssh.sshd import until
from tests.support.sample_changes import CHANGES, SampleChange, must_wait

CLUSTERS = ("a", "b", "c", "d", "short")
HABITS = NodeBehavior(lasts_s=(0.03, 0.1, 0.3), delay_s=0.03)
SHORT = replace(ONE_OTHER, clusters=frozenset({"short"}), approve_within_s=1, execute_within_s=2)
CAROL = Account("T1", "carol")
DRAIN_S = 120
MAX_BACKLOG = 10  # per cluster. Users are faster than bots that keep dying, and the backlog must drain in time


@dataclass(frozen=True)
class TortureSettings:
    """The settings of a run that lasts `for_s`. If given, `crash` crashes the database once, halfway.

    With `has_claims`, the requests are of every type. Otherwise each holds its cluster.
    """

    seed: int
    for_s: float
    replicas: int
    crash: Callable[[], None] | None = None
    has_claims: bool = False


@dataclass
class Torture:
    plan: TortureSettings
    harness: DispatchHarness
    chance: random.Random
    asked: list[str] = field(default_factory=list)
    late: list[tuple[float, str]] = field(default_factory=list)
    waking: list[tuple[float, Worker]] = field(default_factory=list)
    done: Counter[str] = field(default_factory=Counter)
    next_s: float = 0.0

    def run(self) -> None:
        bots = [self.harness.starts() for _ in range(self.plan.replicas)]
        if self.plan.has_claims:
            self._overlap_through_kills(bots)
        end_s = time.monotonic() + self.plan.for_s
        crash_s = end_s - self.plan.for_s / 2
        while time.monotonic() < end_s:
            with suppress(UserError):  # the database may be down
                self._simulate_users()
            self._inject_fault(bots)
            if self.plan.crash and time.monotonic() > crash_s:
                crash_s = float("inf")
                self.plan.crash()
                self.done["crashes"] += 1
            time.sleep(self.chance.uniform(0, 0.1))  # pacing, not synchronization
        for _, bot in self.waking:
            bot.send(signal.SIGCONT)

    def _overlap_through_kills(self, bots: list[Worker]) -> None:
        """Hold four runs side by side, with a rival for each, while every bot is replaced. No timing can prevent that."""
        nodes = self.harness.task.nodes("a")
        nodes.changes(replace(HABITS, lasts_s=(3600,)))
        held = []
        for name in ("snapshot-101", "start-103", "recover", "force-301"):
            held.append(self._submit("a", f"do-{name}"))
            self._click(held[-1], 1)
            until(lambda: f"{held[-1]}-0" in nodes.runs(), DONE_S)
        nodes.changes(HABITS)
        for name in ("force-101", "start-104", "expected", "update"):
            self._click(self._submit("a", f"do-{name}"), 1)
        self.harness.answers()
        for number in range(len(bots)):
            self._kill(bots, number)
        until(lambda: all(self.harness.request(id_).fence > 1 for id_ in held), DONE_S)
        for id_ in held:
            nodes.ends(f"{id_}-0")

    def _submit(self, cluster: str, action: str) -> str:
        self.asked.append(self.harness.asked(cluster, action))
        return self.asked[-1]

    def _simulate_users(self) -> None:
        """Submit a request and approve it, sometimes repeatedly or too late."""
        clusters = ("a",) if self.plan.has_claims else CLUSTERS
        if len(self.harness.requests.line()) + self.harness.waiting() >= MAX_BACKLOG * len(clusters):
            self.settle()
            return
        if self.plan.has_claims:
            cluster, action = "a", f"do-{self.chance.choice(sorted(CHANGES))}"
        else:
            cluster, action = self.chance.choice(CLUSTERS), "work"
        id_ = self._submit(cluster, action)
        if cluster == "short" and self.chance.random() < 0.5:
            self.late.append((time.monotonic() + 1.2, id_))
        else:
            self._click(id_, self.chance.choice((1, 1, 3)))
        for due_s, one in list(self.late):
            if time.monotonic() > due_s:
                self.late.remove((due_s, one))
                self._click(one, 1)
        if self.chance.random() < 0.05:
            self.harness.clicks(self.chance.choice(self.asked), InteractionType.STOP)
        self.settle()

    def _click(self, id_: str, times: int) -> None:
        for number in range(times):
            self.harness.clicks(id_, who=CAROL if number == 2 else BOB)

    def settle(self) -> None:
        """Reconcile indeterminate requests, as users would."""
        self.harness.minute_passes()
        for request in self.harness.requests.find((State.INDETERMINATE,)):
            self.done["people said"] += 1
            self.harness.clicks(request.id, InteractionType.DID_NOT)

    def _inject_fault(self, bots: list[Worker]) -> None:
        for due_s, bot in list(self.waking):
            if time.monotonic() > due_s:
                self.waking.remove((due_s, bot))
                bot.send(signal.SIGCONT)
        if time.monotonic() < self.next_s:
            return
        self.next_s = time.monotonic() + self.chance.uniform(0.5, 2.5)
        number = self.chance.randrange(len(bots))
        asleep = [bot for _, bot in self.waking]
        if len(bots) > 1 and self.chance.random() < 0.3 and bots[number] not in asleep:
            self._stop(bots[number])
        elif self.chance.random() < 0.15:
            self.harness.task.nodes("a" if self.plan.has_claims else self.chance.choice(CLUSTERS)).boots()
            self.done["boots"] += 1
        else:
            self._kill(bots, number)

    def _stop(self, bot: Worker) -> None:
        """Freeze a worker for long enough to count as dead."""
        bot.send(signal.SIGSTOP)
        self.waking.append((time.monotonic() + 2 * self.harness.task.dead_s, bot))
        self.done["stops"] += 1

    def _kill(self, bots: list[Worker], number: int) -> None:
        bots[number].process.kill()
        bots[number].ends()
        self.waking = [(due_s, bot) for due_s, bot in self.waking if bot is not bots[number]]
        bots[number] = self.harness.starts()
        self.done["kills"] += 1


BOB = Account("T1", "bob")


def run_torture(plan: TortureSettings, folder: Path, url: str) -> Counter[str]:
    """Run the test, assert the invariants, and return the counts of faults, overlaps and outcomes."""
    with dispatch_harness(folder, url, CLUSTERS, HABITS, ONE_OTHER, SHORT) as one:
        torture = Torture(plan, one, random.Random(plan.seed))
        torture.run()
        _drain(torture)
        requests = [one.request(id_) for id_ in torture.asked]
        for cluster in CLUSTERS:
            _assert_invariants(one.task.nodes(cluster), [request for request in requests if request.cluster == cluster])
            torture.done += _check_overlaps(one.task.nodes(cluster).runs(), requests)
        problem = verify_database(one.engine).problem
        assert problem is None, problem
        return torture.done + Counter(str(request.state) for request in requests)


def _drain(torture: Torture) -> None:
    """Wait until every click is answered and every approved request has ended."""

    def is_drained() -> bool:
        with suppress(UserError):
            torture.settle()
            pending = {id_ for id_ in torture.asked if torture.harness.request(id_).state in OPEN - {State.PENDING}}
            return not pending and torture.harness.waiting() == 0
        return False

    until(is_drained, DRAIN_S)


def _assert_invariants(nodes: FileNodes, requests: list[Request]) -> None:
    sent, runs = Counter(nodes.sent()), nodes.runs()
    assert max(sent.values(), default=0) <= 1, "sent twice"
    by_id = {request.id: request for request in requests}
    assert set(runs) <= set(sent)
    for ticket, begun in runs.items():
        request = by_id[ticket.rpartition("-")[0]]
        assert request.approved_us is not None, f"{ticket} ran without approval"
        if ticket.endswith("-0"):
            _assert_in_time(begun, request)
    for request in requests:
        _assert_not_lost(request, runs)


def _assert_in_time(begun: TicketRecord, request: Request) -> None:
    claimed = request.state not in {State.EXPIRED, State.DENIED, State.CANCELLED, State.SUPERSEDED}
    assert claimed, f"{request.id} is {request.state}, and ran"


def _assert_not_lost(request: Request, runs: dict[str, TicketRecord]) -> None:
    steps = [f"{request.id}-{step.number}" in runs for step in request.steps]
    if request.state is State.SUCCEEDED:
        assert all(steps), f"{request.id} is told to have run, and did not"
    if request.approved_us is not None and request.cluster != "short":
        # Nobody denied it, and there was time enough.
        assert request.state is not State.EXPIRED, f"{request.id} was approved, and nobody ran it"


def _check_overlaps(runs: dict[str, TicketRecord], requests: list[Request]) -> Counter[str]:
    """Assert that only compatible steps ran side by side, and count them by kind."""
    changes = {request.id: _sample_of(request) for request in requests}
    overlaps: Counter[str] = Counter()
    for earlier, later in combinations(sorted(runs, key=lambda ticket: runs[ticket].at_s), 2):
        first_id, _, first_step = earlier.rpartition("-")
        second_id, _, second_step = later.rpartition("-")
        has_ended = runs[earlier].boot != runs[later].boot or runs[earlier].until_s <= runs[later].at_s
        if first_id == second_id or has_ended:
            continue
        first, second = changes[first_id], changes[second_id]
        # The nodes do not know which of them claimed first.
        is_forbidden = must_wait(second, first, {int(first_step)}) and must_wait(first, second, {int(second_step)})
        assert not is_forbidden, f"{earlier} ({first}) and {later} ({second}) ran side by side"
        overlaps[f"{second.kind} beside {first.kind}"] += 1
    return overlaps


def _sample_of(request: Request) -> SampleChange:
    return CHANGES.get(request.plan.action.removeprefix("do-"), SampleChange("exclusive"))
