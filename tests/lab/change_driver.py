"""Drive a change on lab nodes without Slack: plan, submit, approve and run it over SSH."""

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
from bot.commands.plans.submission import Submission, build_request
from bot.commands.processor import CommandProcessor
from bot.commands.request_history import EmptyHistory
from bot.commands.result import Response
from bot.config.loader import Config, database_url, resolve_secret
from bot.core.action import Report
from bot.core.events import Event, EventType
from bot.core.identity import Account, MembershipStatus, User
from bot.services.approval_service import ApprovalService
from bot.services.clock import now_us
from bot.services.execution.cluster_support import support_for
from bot.services.execution.runner import Runner
from bot.services.execution.step_monitor import PollTiming, StepMonitor
from bot.store import SqlLedger, SqlRequestRepository, open_engine
from tests.lab.conftest import ALICE

StepHook = Callable[[int], object]
BOB = User(Account("T1", "U2"), "bob", "bob", MembershipStatus.MEMBER, "en", ALICE.groups)


def no_hook(_number: int) -> None:
    """Do nothing; the default step hook."""


def at_step(number: int, happens: Callable[[], object]) -> StepHook:
    """Return a hook that calls `happens` for step `number` only."""
    return lambda step: happens() if step == number else None


class StubDirectory:
    """A directory that contains Alice and Bob."""

    def look_up_user(self, account: Account) -> User:
        return next(who for who in (ALICE, BOB) if who.account == account)

    def require_internal(self, channel: str) -> None:
        assert channel == "C0OPS"


@dataclass
class ChangeDriver:
    """The bot's services for one lab. `reports` collects the reports of finished runs."""

    workflow: CommandProcessor
    requests: SqlRequestRepository
    ledger: SqlLedger
    step_monitor: StepMonitor
    reports: list[Report] = field(default_factory=list)

    def ask(self, line: str) -> Response:
        return self.workflow.process(line, ALICE, "C0OPS")

    def refused(self, line: str) -> list[str]:
        """Assert that the command is blocked, and return the blocking messages."""
        answer = self.ask(line)
        assert answer.blocked, answer
        assert answer.report is not None
        return [found.text.render("en") for found in answer.report.findings if found.blocks]

    def file(self, line: str) -> Request:
        """Submit a request as Alice."""
        answer = self.ask(line)
        assert answer.proposal is not None, _describe_response(answer)
        id_ = f"t{time.monotonic_ns()}"
        asked = InboundCommand(id_, line, ALICE.account, "slack", now_us(), "C0OPS")
        request = build_request(answer.proposal, asked, ALICE, id_, "C0OPS", now_us())
        self.requests.file(Submission(request, ()), Event(EventType.COMMAND_ANSWERED, str(ALICE.account)))
        return request

    def approve(self, request: Request) -> None:
        """Approve with any required confirmation, as Bob, or as Alice if the requester must confirm."""
        plan = request.plan
        statement = "I stand before them" if plan.statement else ""
        act = Interaction(
            InteractionType.APPROVE, request.id, "button", request.plan_hash, typed=plan.confirm, statement=statement
        )
        by_herself = any(slot.group == REQUESTER for slot in request.requirements.slots)
        self._interact(act, ALICE if by_herself else BOB)

    def settle(self, request: Request, interaction_type: InteractionType) -> None:
        """Resolve an unknown step outcome as Bob."""
        self._interact(Interaction(interaction_type, request.id, "button", request.plan_hash))

    def _interact(self, act: Interaction, who: User = BOB) -> None:
        alarm = lambda _request, _said: ()  # noqa: E731 - one use, one line
        approvals = ApprovalService(
            self.requests, StubDirectory(), self.ledger.record, alarm, rules=self.workflow, channels=StubDirectory()
        )
        approvals.handle(act, who.account)

    def run(self, request: Request, before_step: StepHook = no_hook, after_step: StepHook = no_hook) -> Request:
        """Run the request and return its final state.

        Both hooks receive the zero-based step number. `before_step` runs just before the step is sent, and after the
        bot's final recheck. `after_step` runs once the outcome is known.
        """
        step_monitor = _HookedMonitor(self.step_monitor, before_step, after_step)
        parts = (self.requests, self.workflow, StubDirectory(), self.tell, step_monitor)
        runner = Runner(*parts, time.sleep, "lab", build_support=support_for(self.workflow))
        assert runner.run(request.id)
        return self.now(request)

    def change(self, line: str) -> Request:
        """Submit, approve and run a command."""
        request = self.file(line)
        self.approve(request)
        return self.run(request)

    def now(self, request: Request) -> Request:
        found = self.requests.get(request.id)
        assert found is not None
        return found

    def tell(self, _request: Request, report: Report) -> tuple[OutboundMessage, ...]:
        self.reports.append(report)
        return ()


@dataclass(frozen=True)
class _HookedMonitor:
    """A step monitor that calls hooks immediately before and after each step."""

    step_monitor: StepMonitor
    before_step: StepHook
    after_step: StepHook

    def __getattr__(self, name: str) -> object:
        return getattr(self.step_monitor, name)

    def start(self, request: Request, number: int) -> str:
        self.before_step(number)
        return self.step_monitor.start(request, number)

    def wait(self, request: Request, number: int, *args) -> StepRun:
        self.before_step(number)
        ended = self.step_monitor.wait(request, number, *args)
        self.after_step(number)
        return ended

    def follow(self, request: Request, number: int, *args) -> StepRun:
        ended = self.step_monitor.follow(request, number, *args)
        self.after_step(number)
        return ended


@contextmanager
def open_driver(config: Config, connect: Connect) -> Iterator[ChangeDriver]:
    """Yield a driver that uses the configured database and real SSH."""
    engine = open_engine(database_url(config))
    with base.open_clusters(config, connect) as clusters:
        executors = {name: cluster.executor for name, cluster in clusters.items() if cluster.executor}
        step_monitor = StepMonitor(
            executors, now_us, time.sleep, partial(resolve_secret, folder=config.folder), PollTiming(grace_s=60)
        )
        processor = base.build_processor(config, clusters, EmptyHistory())
        yield ChangeDriver(processor, SqlRequestRepository(engine, now_us), SqlLedger(engine, now_us), step_monitor)
    engine.dispose()


def describe_run(request: Request) -> str:
    """Return the request's state, reason and step output, for assertion messages."""
    reason = request.why.render("en") if request.why else ""
    return "\n".join([str(request.state), reason, *(step.output for step in request.steps)])


def assert_state(request: Request, state: State) -> None:
    assert request.state is state, describe_run(request)


def _describe_response(answer: Response) -> str:
    if answer.refusal:
        return answer.refusal.render("en")
    found = answer.report.findings if answer.report else ()
    return "\n".join(finding.text.render("en") for finding in found)
