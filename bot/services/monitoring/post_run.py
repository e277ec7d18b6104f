"""Periodic checks on finished requests: drift alerts and reminders.

Notifications are recorded in the ledger, so a restart neither loses nor repeats them.
"""

from abc import ABC, abstractmethod
from collections.abc import Callable, Collection, Hashable, Iterator
from dataclasses import dataclass, field
from functools import partial
from typing import Any, ClassVar

import structlog

from bot.approvals.messages import OutboundMessage
from bot.approvals.repository import BOT, RequestRepository, RequestUpdate, request_event
from bot.approvals.request import Request, State
from bot.commands.processor import CommandProcessor
from bot.core.action import Change, Report, Severity
from bot.core.events import EventType, text_detail
from bot.core.i18n import Text, UserError
from bot.core.plan import Plan
from bot.core.units import DAY_US, HOUR_US, SECOND_US
from bot.services.measures.record import get_readable
from bot.services.own_work import describe_run, load_work

log = structlog.get_logger()
INTERVAL_S = 300.0
MAX_WATCHED = 2_000  # newest requests
MAX_REMINDED = 10_000
ENDED = (State.SUCCEEDED, State.FAILED, State.RECONCILED)  # A failed run may still have taken effect.
REMINDED_STATES = (*ENDED, State.ABORTED)  # A run may be stopped after its first step.
_DRIFT_EVENTS = frozenset({EventType.RUN_UNDONE, EventType.RUN_CLEARED})

_UpdateBuilder = Callable[[Request], RequestUpdate | None]


@dataclass
class FollowedRequests:
    """The newest request in `states` for each subject.

    The first update searches the newest `limit` requests. Later ones load only those that have ended since, so their
    cost does not depend on the age of the database.
    """

    states: Collection[State]
    limit: int
    _by_subject: dict[Hashable, Request] = field(default_factory=dict, init=False)
    _seq: int = field(default=0, init=False)

    def update(
        self,
        requests: RequestRepository,
        skipped_actions: Collection[str],
        subject_of: Callable[[Request], Hashable | None],
        sleep: Callable[[float], object],
    ) -> list[Request]:
        """Add the requests that have ended and have a subject. Return all that are followed, newest first."""
        ended = requests.find_ended(self.states, self._seq, self.limit)
        if ended.is_complete:
            self._by_subject.clear()
        for id_, action in ended.actions.items():
            sleep(0)  # Raises ShutdownRequestedError during shutdown.
            request = None if action in skipped_actions else get_readable(requests, id_)
            subject = subject_of(request) if request else None
            if request is None or subject is None:
                continue
            known = self._by_subject.get(subject)
            if known is None or known.created_us < request.created_us:
                self._by_subject[subject] = request
        self._seq = ended.head_seq
        return sorted(self._by_subject.values(), key=lambda request: request.created_us, reverse=True)

    def forget(self, request: Request) -> None:
        self._by_subject = {subject: other for subject, other in self._by_subject.items() if other.id != request.id}


class _PostRunCheck(ABC):
    """The loop that inspects finished requests and records each observation once."""

    _FAILURE_LOG: ClassVar[str]
    requests: RequestRepository
    sleep: Callable[[float], object]

    def check_all(self) -> None:
        """Check every request that is due. One whose cluster cannot be queried is retried on the next call."""
        for request in filter(self._is_due, self._candidates()):
            self.sleep(0)  # Raises ShutdownRequestedError during shutdown.
            try:
                if build_update := self._inspect(request):
                    self.requests.change(request.id, partial(self._update_if_due, build_update))
            except UserError as error:
                log.info(self._FAILURE_LOG, request_id=request.id, reason=str(error))

    def _update_if_due(self, build_update: _UpdateBuilder, request: Request, _at_us: int) -> RequestUpdate | None:
        """Check again under the request's lock, because another replica may have reported it meanwhile."""
        return build_update(request) if self._is_due(request) else None

    @abstractmethod
    def _candidates(self) -> Iterator[Request]:
        """Yield the finished requests that this check applies to."""

    @abstractmethod
    def _is_due(self, request: Request) -> bool:
        """Return whether a report is outstanding, according to the ledger."""

    @abstractmethod
    def _inspect(self, request: Request) -> _UpdateBuilder | None:
        """Query the cluster outside any lock. Return None if there is nothing to record."""


@dataclass(frozen=True)
class DriftCheck(_PostRunCheck):
    """A check that a change still holds, e.g. that a removed node stays away. It alerts once, until its all-clear."""

    _FAILURE_LOG = "cannot run the follow-up check"

    requests: RequestRepository
    workflow: CommandProcessor
    render_result: Callable[[Request, Report], tuple[OutboundMessage, ...]]
    now_us: Callable[[], int]
    sleep: Callable[[float], object] = lambda _s: None
    _followed: FollowedRequests = field(default_factory=lambda: FollowedRequests(ENDED, MAX_WATCHED), init=False)

    def _candidates(self) -> Iterator[Request]:
        """Yield the newest request for each change. Repeating one, as after a rejoin, ends the earlier one's watch."""
        unwatched = _actions_without(self.workflow, lambda change: change.watch_s > 0)
        for request in self._followed.update(self.requests, unwatched, self._subject, self.sleep):
            passed_us = self.now_us() - (request.ended_us or 0)
            if passed_us >= self.workflow.reporter.watch_s(request.plan) * SECOND_US:
                self._followed.forget(request)
            elif _is_check_due(passed_us):
                yield request

    def _subject(self, request: Request) -> Hashable:
        return request.cluster, _identify_change(request.plan)

    def _is_due(self, _request: Request) -> bool:
        return True

    def _inspect(self, request: Request) -> _UpdateBuilder | None:
        report = self.workflow.reporter.drift_report(request.plan)
        return partial(self._build_update, report) if self._is_news(report, request) else None

    def _is_news(self, report: Report | None, request: Request) -> bool:
        kinds = [event.kind for event in self.requests.events(request.id) if event.kind in _DRIFT_EVENTS]
        has_alerted = kinds[-1:] == [EventType.RUN_UNDONE]
        return has_alerted if report is None else not has_alerted

    def _build_update(self, report: Report | None, request: Request) -> RequestUpdate | None:
        if not self._is_news(report, request):
            return None
        if report is None:
            all_clear = Report(Severity.GOOD, _ALL_CLEAR.format(summary=request.plan.summary))
            event = request_event(request, EventType.RUN_CLEARED, BOT, str(all_clear.level))
            return RequestUpdate(events=(event,), messages=self.render_result(request, all_clear))
        seen = text_detail("seen", report.headline)
        event = request_event(request, EventType.RUN_UNDONE, BOT, str(report.level), **seen)
        return RequestUpdate(events=(event,), messages=self.render_result(request, report))


def _is_check_due(passed_us: int) -> bool:
    """Check on every round during the first day, then once or twice an hour."""
    return passed_us < DAY_US or passed_us % HOUR_US < 2 * INTERVAL_S * SECOND_US


@dataclass(frozen=True)
class ReminderSchedule:
    """The delay from the end of a run to the first reminder, and the interval between later ones."""

    first_s: float
    then_s: float

    def due(self, passed_us: int) -> int:
        """Return how many reminders should have been sent after `passed_us`."""
        since_us = passed_us - self.first_s * SECOND_US
        return 0 if since_us < 0 else 1 + int(since_us // (self.then_s * SECOND_US))


@dataclass(frozen=True)
class Reminders(_PostRunCheck):
    """Reminders about a state that someone must end, e.g. maintenance mode. `remind` renders the messages."""

    _FAILURE_LOG = "cannot check whether the change is still active"

    requests: RequestRepository
    workflow: CommandProcessor
    remind: Callable[[Request, Report], tuple[OutboundMessage, ...]]
    now_us: Callable[[], int]
    pace: ReminderSchedule
    sleep: Callable[[float], object] = lambda _s: None
    _followed: FollowedRequests = field(
        default_factory=lambda: FollowedRequests(REMINDED_STATES, MAX_REMINDED), init=False
    )

    def _candidates(self) -> Iterator[Request]:
        """Yield the newest request for each cluster, action and reminder key."""
        silent = _actions_without(self.workflow, lambda change: change.reminder is not None)
        for request in self._followed.update(self.requests, silent, self._subject, self.sleep):
            if any(event.kind == EventType.RUN_OVER for event in self.requests.events(request.id)):
                self._followed.forget(request)
            else:
                yield request

    def _subject(self, request: Request) -> Hashable | None:
        key = self.workflow.reporter.reminder_key(request.plan) if request.may_have_begun else None
        return None if key is None else (request.cluster, request.plan.action, key)

    def _is_due(self, request: Request) -> bool:
        events = self.requests.events(request.id)
        is_over = any(event.kind == EventType.RUN_OVER for event in events)
        numbers = [int(event.detail["number"]) for event in events if event.kind == EventType.RUN_REMINDED]
        return not is_over and self._number(request) > max(numbers, default=0)

    def _number(self, request: Request) -> int:
        return self.pace.due(self.now_us() - (request.ended_us or 0))

    def _inspect(self, request: Request) -> _UpdateBuilder | None:
        report = self.workflow.reporter.reminder_report(request.plan)
        return None if report and self._is_worked_on(request) else partial(self._build_update, report)

    def _is_worked_on(self, request: Request) -> bool:
        """Return whether a run, such as `return`, is changing one of its nodes. The reminder waits for its end."""
        work = load_work(self.requests, request.cluster, None)
        runs = [run for node in describe_run(request).nodes for run in work.runs_on(node)]
        return any(run.action != "guest" and not run.is_unknown for run in runs)

    def _build_update(self, seen: Report | None, request: Request) -> RequestUpdate:
        if seen is None:
            return RequestUpdate(events=(request_event(request, EventType.RUN_OVER, BOT, "over"),))
        detail = {"number": self._number(request), **text_detail("seen", seen.headline)}
        event = request_event(request, EventType.RUN_REMINDED, BOT, str(seen.level), **detail)
        return RequestUpdate(events=(event,), messages=self.remind(request, seen))


def _actions_without(workflow: CommandProcessor, has_check: Callable[[Change[Any, Any]], bool]) -> set[str]:
    """Return the actions whose requests need not even be loaded, because none of their changes has the check."""
    return {
        name
        for name, action in workflow.actions.items()
        if not any(subcommand.change and has_check(subcommand.change) for subcommand in action.subcommands)
    }


def _identify_change(plan: Plan) -> Hashable:
    """Return what the repetitions of a change share."""
    if plan.action != "remove":
        arguments = frozenset(plan.command.arguments.items()) if plan.command else plan.line
        return plan.action, plan.subcommand, arguments
    is_cleanup = "ring" not in plan.preconditions  # only the removal itself rests on the membership
    return plan.confirm, is_cleanup, bool(plan.preconditions.get("ceph"))


_ALL_CLEAR = Text("All clear: the follow-up check of “{summary}” passes again")
