"""A change on real nodes as the bot makes it: proposed, filed, approved by people of the test, run by a runner over SSH."""

from __future__ import annotations

import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from functools import partial

from bot.app.factories import base
from bot.app.factories.base import Connect
from bot.approvals.messages import InboundCommand, Interaction, InteractionType, OutboundMessage
from bot.approvals.request import Request, State, StepRun
from bot.approvals.requirements import REQUESTER
from bot.commands.processor import CommandProcessor
from bot.commands.result import Response
from bot.commands.submission import Submission, build_request
from bot.config.loader import Config, database_url, resolve_secret
from bot.core.action import Report
from bot.core.events import Event, EventType
from bot.core.identity import Account, MembershipStatus, User
from bot.services.approval_service import ApprovalService
from bot.services.clock import now_us
from bot.services.execution.runner import Runner
from bot.services.execution.step_monitor import PollTiming, StepMonitor
from bot.store import SqlLedger, SqlRequestRepository, open_engine
from tests.lab.conftest import ALICE

StepHook = Callable[[int], object]
BOB = User(Account("T1", "U2"), "bob", "bob", MembershipStatus.MEMBER, "en")


def no_hook(_number: int) -> None:
    """What happens beside a step where nothing is to happen."""


def at_step(number: int, happens: Callable[[], object]) -> StepHook:
    """What happens beside this one step only."""
    return lambda step: happens() if step == number else None


class StubDirectory:
    """Alice and Bob, whenever they are asked for."""

    def who_now(self, account: Account) -> User:
        return next(who for who in (ALICE, BOB) if who.account == account)

    def require_ours_now(self, channel: str) -> None:
        assert channel == "C0OPS"


@dataclass
class ChangeDriver:
    """*reports*: those of the runs that came to an end."""

    workflow: CommandProcessor
    docket: SqlRequestRepository
    ledger: SqlLedger
    follower: StepMonitor
    reports: list[Report] = field(default_factory=list)

    def ask(self, line: str) -> Response:
        return self.workflow.process(line, ALICE, "C0OPS")

    def refused(self, line: str) -> list[str]:
        """What forbids it."""
        answer = self.ask(line)
        assert answer.blocked, answer
        assert answer.report is not None
        return [found.text.render("en") for found in answer.report.findings if found.blocks]

    def file(self, line: str) -> Request:
        """Alice asks for it."""
        answer = self.ask(line)
        assert answer.proposal is not None, _describe_response(answer)
        id_ = f"t{time.monotonic_ns()}"
        asked = InboundCommand(id_, line, ALICE.account, "slack", now_us(), "C0OPS")
        request = build_request(answer.proposal, asked, ALICE, id_, "C0OPS", now_us())
        self.docket.file(Submission(request, ()), Event(EventType.COMMAND_ANSWERED, str(ALICE.account)))
        return request

    def approve(self, request: Request) -> None:
        """Bob does, by typing and stating whatever is wanted; where it takes the requester, Alice."""
        plan = request.plan
        statement = "I stand before them" if plan.statement else ""
        act = Interaction(
            InteractionType.APPROVE, request.id, "button", request.plan_hash, typed=plan.confirm, statement=statement
        )
        by_herself = any(slot.group == REQUESTER for slot in request.demand.slots)
        self._interact(act, ALICE if by_herself else BOB)

    def settle(self, request: Request, deed: InteractionType) -> None:
        """Bob has looked there: it did run, or it did not."""
        self._interact(Interaction(deed, request.id, "button", request.plan_hash))

    def _interact(self, act: Interaction, who: User = BOB) -> None:
        alarm = lambda _request, _said: ()  # noqa: E731 - one use, one line
        judge = ApprovalService(
            self.docket, StubDirectory(), self.ledger.record, alarm, rules=self.workflow, channels=StubDirectory()
        )
        judge.handle(act, who.account)

    def run(self, request: Request, before_step: StepHook = no_hook, after_step: StepHook = no_hook) -> Request:
        """As it ended. Both are told the number of the step, from 0: *before_step* right before it is sent to its node,
        the first time between the last look of the bot and the first step; *after_step* when the bot knows how it ended.
        """
        follower = _HookedMonitor(self.follower, before_step, after_step)
        runner = Runner(self.docket, self.workflow, StubDirectory(), self.tell, follower, time.sleep, "lab")  # type: ignore[arg-type]  # a Follower but for the moments
        assert runner.run(request.id)
        return self.now(request)

    def change(self, line: str) -> Request:
        """Asked for, approved, run."""
        request = self.file(line)
        self.approve(request)
        return self.run(request)

    def now(self, request: Request) -> Request:
        found = self.docket.get(request.id)
        assert found is not None
        return found

    def tell(self, _request: Request, report: Report) -> tuple[OutboundMessage, ...]:
        self.reports.append(report)
        return ()


@dataclass(frozen=True)
class _HookedMonitor:
    """A follower that lets the world change in the last moment before a step, and in the first after it."""

    follower: StepMonitor
    before_step: StepHook
    after_step: StepHook

    def __getattr__(self, name: str) -> object:
        return getattr(self.follower, name)

    def start(self, request: Request, number: int) -> str:
        self.before_step(number)
        return self.follower.start(request, number)

    def follow(self, request: Request, number: int, heard: Callable[[str], object]) -> StepRun:
        ended = self.follower.follow(request, number, heard)
        self.after_step(number)
        return ended


@contextmanager
def open_driver(config: Config, connect: Connect) -> Iterator[ChangeDriver]:
    """The bot's own parts, on the configuration's database and over real SSH."""
    engine = open_engine(database_url(config))
    with base.open_clusters(config, connect) as clusters:
        hands = {name: cluster.hands for name, cluster in clusters.items() if cluster.hands}
        follower = StepMonitor(
            hands, now_us, time.sleep, partial(resolve_secret, folder=config.folder), PollTiming(grace_s=60)
        )
        workflow = base.build_processor(config, clusters)
        yield ChangeDriver(workflow, SqlRequestRepository(engine, now_us), SqlLedger(engine, now_us), follower)
    engine.dispose()


def describe_run(request: Request) -> str:
    """How it ended and what its steps printed."""
    why = request.why.render("en") if request.why else ""
    return "\n".join([str(request.state), why, *(step.said for step in request.steps)])


def assert_state(request: Request, state: State) -> None:
    assert request.state is state, describe_run(request)


def _describe_response(answer: Response) -> str:
    if answer.refusal:
        return answer.refusal.render("en")
    found = answer.report.findings if answer.report else ()
    return "\n".join(finding.text.render("en") for finding in found)
