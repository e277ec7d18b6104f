"""A runner with a real database, fake users and a file-backed node that survives worker crashes."""

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path

import pytest
from sqlalchemy import Engine

from bot.approvals.messages import InboundCommand, OutboundMessage
from bot.approvals.repository import RequestUpdate
from bot.approvals.request import Progress, Request, Transition, Trigger, Verdict, Vote
from bot.cluster.host.clock import Clock
from bot.commands.cluster import Cluster
from bot.commands.plans.submission import build_request
from bot.commands.policy import Rule
from bot.commands.processor import CommandProcessor
from bot.core.action import Action, CommandResult, NodeUnreachableError, RemoteCommand, Report
from bot.core.i18n import UserError, verbatim
from bot.core.identity import Account, MembershipStatus, User
from bot.core.names import ClusterName, NodeName, Secret
from bot.core.node_access import StepExecutor
from bot.core.step_ticket import StepTicket
from bot.ledger.mac import NO_MAC, RowMac
from bot.services.clock import monotonic_us, now_us
from bot.services.execution.cluster_support import support_for
from bot.services.execution.runner import Runner
from bot.services.execution.step_monitor import StepMonitor
from bot.store import SqlRequestRepository, open_engine
from bot.store.db.engine import write_tx
from bot.store.repositories.requests import insert_request
from tests.app.dispatch.directory import OpenDirectory
from tests.app.dispatch.harness import ALICE, BOB, ONE_OTHER
from tests.app.dispatch.nodes import FileNodes, NodeBehavior
from tests.app.dispatch.sample_action import NUMBER, WORK
from tests.support.processors import make_processor

HOUR_US = 3_600_000_000
BUSY = "a2"


@dataclass(frozen=True)
class ScriptedNodes(FileNodes):
    """A node whose responses the test controls.

    Attributes:
        number: The value it reports before any step starts; None if unreachable.
        then: The value after a step has started, or a function called for each read; None if unreachable.
        clock: Its `date` output in Unix seconds. Reads are sent at time 0.
        meanwhile: Called just before a step starts.
        afterwards: Called just after a step starts.
    """

    number: int | None = NUMBER
    then: int | Callable[[], int] | None = NUMBER
    clock: str = "0.000000000"
    is_silent: bool = False
    meanwhile: Callable[[], object] = lambda: None
    afterwards: Callable[[], object] = lambda: None

    def ask(self, calls: Sequence[RemoteCommand]) -> list[CommandResult | NodeUnreachableError]:
        number = self._then() if self.sent() else self.number
        if number is None:
            return [NodeUnreachableError(verbatim("no route")) for _ in calls]
        return [CommandResult(call.node, 0, self.clock if call.argv == Clock.ARGV else str(number)) for call in calls]

    def _then(self) -> int | None:
        return self.then() if callable(self.then) else self.then

    def boot_id(self, node: NodeName) -> str:
        if self.is_silent:
            raise NodeUnreachableError(verbatim("no route"))
        return super().boot_id(node)

    def start(self, ticket: StepTicket) -> str:
        self.meanwhile()
        result = super().start(ticket)
        self.afterwards()
        return result


@dataclass
class FakeDirectory:
    """A user directory that the test controls.

    Attributes:
        standing: The voters' status; None if Slack is unavailable.
        asker: The requester's status.
        groups: The groups that everyone is in.
        unknown: The groups that cannot be read.
    """

    standing: MembershipStatus | None = MembershipStatus.MEMBER
    asker: MembershipStatus = MembershipStatus.MEMBER
    person: str = ""
    groups: frozenset[str] = frozenset({"ops"})
    unknown: frozenset[str] = frozenset()

    def look_up_user(self, account: Account) -> User:
        if self.standing is None:
            raise UserError(verbatim("Slack does not answer"))
        unknown = dict.fromkeys(self.unknown, "timeout")
        now = replace(OpenDirectory().who(account), groups=self.groups - self.unknown, unknown_groups=unknown)
        if account == ALICE:
            return replace(now, standing=self.asker, person=self.person or now.person)
        return replace(now, standing=self.standing)


@dataclass
class RunnerHarness:
    engine: Engine
    nodes: ScriptedNodes
    people: FakeDirectory = field(default_factory=FakeDirectory)
    told: list[Report] = field(default_factory=list)
    rule: Rule = ONE_OTHER
    glass_group: str = "ops"  # everyone is a member
    action: Action = WORK
    sleep: Callable[[float], object] = lambda _s: None  # called by the runner between polls
    stamp: RowMac = NO_MAC
    line: str = "work"

    def __post_init__(self) -> None:
        self.requests = SqlRequestRepository(self.engine, now_us, stamp=self.stamp)

    def workflow(self, **nodes: object) -> CommandProcessor:
        with_them = replace(self.nodes, **nodes)  # type: ignore[arg-type]  # keyword arguments
        cluster = Cluster(ClusterName("a"), with_them, frozenset({"C1"}), executor=with_them)
        return make_processor({cluster.name: cluster}, {WORK.name: self.action}, (self.rule,))

    def runner(self, **nodes: object) -> Runner:
        processor = self.workflow(**nodes)
        executors = {name: cluster.executor for name, cluster in processor.clusters.items() if cluster.executor}
        return self.runner_of(processor, executors)

    def runner_without_cluster(self) -> Runner:
        """Build a runner whose configuration no longer has the cluster."""
        return self.runner_of(make_processor({}, {WORK.name: WORK}, (self.rule,)), {})

    def runner_of(self, processor: CommandProcessor, executors: Mapping[ClusterName, StepExecutor]) -> Runner:
        step_monitor = StepMonitor(executors, monotonic_us, lambda _s: None, Secret)
        parts = (self.requests, processor, self.people, self.tell, step_monitor)
        return Runner(*parts, self.sleep, "me", self.glass_group, build_support=support_for(processor))

    def tell(self, _request: Request, report: Report) -> tuple[OutboundMessage, ...]:
        self.told.append(report)
        return ()

    def asked(self, id_: str = "a1", **nodes: object) -> str:
        who = OpenDirectory().who(ALICE)
        answer = self.workflow(**nodes).process(self.line, who)
        assert answer.proposal is not None, answer
        new = build_request(
            answer.proposal, InboundCommand(id_, self.line, ALICE, "slack", 0), who, id_, "C1", now_us()
        )
        with write_tx(self.engine) as connection:
            insert_request(connection, new, (), now_us(), self.stamp)
        return id_

    def approved(
        self,
        id_: str = "a1",
        *,
        after_us: int = 0,
        within_us: int = HOUR_US,
        is_break_glass: bool = False,
        breaker: Account = ALICE,
        **nodes: object,
    ) -> str:
        """Submit and approve a request. `breaker` is the requester's account that uses break-glass."""

        def edit(now: Request, at_us: int) -> RequestUpdate:
            begin_us = at_us + after_us
            times = {"approved_us": at_us, "not_before_us": begin_us, "execute_by_us": begin_us + within_us}
            who = (breaker, now.person, now.name) if is_break_glass else (BOB, "bob", "bob")
            vote = Vote(Verdict.APPROVE, *who, now.plan_hash, at_us, "button")
            return RequestUpdate(
                str(vote.account), Transition(Trigger.APPROVE, fields={**times, "by_glass": is_break_glass}), vote=vote
            )

        self.requests.change(self.asked(id_, **nodes), edit)
        return id_

    def request(self, id_: str = "a1") -> Request:
        found = self.requests.get(id_)
        assert found is not None
        return found

    def why(self) -> str:
        why = self.request().why
        assert why is not None
        assert why.render("fr") != why.render("en") or why.render("en") == "worked"
        return why.render("en")

    def sets(self, **fields: object) -> None:
        self.requests.change("a1", lambda _now, _at_us: RequestUpdate(fields=fields))

    def progress(self) -> list[Progress]:
        return [step.progress for step in self.request().steps]


def die() -> None:
    raise KeyboardInterrupt


@pytest.fixture
def runner_env(sqlite_url: str, tmp_path: Path) -> Iterator[RunnerHarness]:
    engine = open_engine(sqlite_url)
    nodes = ScriptedNodes(tmp_path / "a")
    nodes.made(NodeBehavior(lasts_s=(0.0,)))
    yield RunnerHarness(engine, nodes)
    engine.dispose()
