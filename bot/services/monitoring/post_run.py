"""MERGED

Looks at what was done for a while afterwards, and tells once when it no longer holds: a removed node that came back.

Reminds people of what lasts until somebody ends it, as long as its cluster says that it does: a node in maintenance.

What was told stands in the ledger, so a restart of the bot forgets nothing and repeats nothing.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import dataclass
from functools import partial

import structlog

from bot.approvals.messages import OutboundMessage
from bot.approvals.repository import BOT, RequestRepository, RequestUpdate, request_event
from bot.approvals.request import Request, State
from bot.commands.processor import CommandProcessor
from bot.core.action import Report
from bot.core.events import EventType
from bot.core.i18n import UserError
from bot.core.units import SECOND_US

log = structlog.get_logger()
INTERVAL_S = 300.0
MAX_WATCHED = 2_000  # of the newest
HOUR_US, DAY_US = 3600 * SECOND_US, 24 * 3600 * SECOND_US
ENDED = (State.SUCCEEDED, State.FAILED, State.RECONCILED)  # what failed may be done all the same: what is seen tells


@dataclass(frozen=True)
class DriftCheck:
    """*tell*: the messages that bring what was seen. *sleep* raises `Leaving` when the bot ends."""

    docket: RequestRepository
    workflow: CommandProcessor
    tell: Callable[[Request, Report], tuple[OutboundMessage, ...]]
    now_us: Callable[[], int]
    sleep: Callable[[float], object] = lambda _s: None

    def check_all(self) -> None:
        """At everything that is still watched. What cannot be seen now is looked at next time."""
        for request in self.docket.find(ENDED, limit=MAX_WATCHED):
            if self._is_watched(request):
                self.sleep(0)
                try:
                    self._check(request)
                except UserError as reason:
                    log.info("what was done cannot be watched", request=request.id, why=str(reason))

    def _is_watched(self, request: Request) -> bool:
        passed_us = self.now_us() - (request.ended_us or 0)
        is_its_time = _is_check_due(passed_us) and passed_us < self.workflow.watch_s(request.plan) * SECOND_US
        return is_its_time and not self._was_reported(request)

    def _check(self, request: Request) -> None:
        seen = self.workflow.drift_report(request.plan)
        if seen is not None:
            self.docket.change(request.id, partial(self._notify_once, seen))

    def _notify_once(self, seen: Report, request: Request, _at_us: int) -> RequestUpdate | None:
        """Once: another bot may have seen it as well."""
        if self._was_reported(request):
            return None
        event = request_event(request, EventType.RUN_UNDONE, BOT, str(seen.level), seen=seen.headline.render("en"))
        return RequestUpdate(events=(event,), letters=self.tell(request, seen))

    def _was_reported(self, request: Request) -> bool:
        return any(told.kind == EventType.RUN_UNDONE for told in self.docket.story(request.id))


def _is_check_due(passed_us: int) -> bool:
    """At each round on the first day, then once or twice an hour."""
    return passed_us < DAY_US or passed_us % HOUR_US < 2 * INTERVAL_S * SECOND_US


MAX_REMINDED = 10_000
REMINDED_STATES = (*ENDED, State.ABORTED)  # also what was stopped after its first step


@dataclass(frozen=True)
class ReminderSchedule:
    """When people are reminded: so many seconds after the run ended, then every so many."""

    first_s: float
    then_s: float

    def due(self, passed_us: int) -> int:
        """How many reminders there should have been by then."""
        since_us = passed_us - self.first_s * SECOND_US
        return 0 if since_us < 0 else 1 + int(since_us // (self.then_s * SECOND_US))


@dataclass(frozen=True)
class Reminders:
    """*remind*: the messages that bring a reminder. *sleep* raises `Leaving` when the bot ends."""

    docket: RequestRepository
    workflow: CommandProcessor
    remind: Callable[[Request, Report], tuple[OutboundMessage, ...]]
    now_us: Callable[[], int]
    pace: ReminderSchedule
    sleep: Callable[[float], object] = lambda _s: None

    def check_all(self) -> None:
        """At all of which people are to be reminded by now. What cannot be seen is looked at next time."""
        for request in self._newest():
            if self._is_due(request):
                self.sleep(0)
                try:
                    self._check(request)
                except UserError as reason:
                    log.info("whether it still lasts cannot be seen", request=request.id, why=str(reason))

    def _newest(self) -> Iterator[Request]:
        """Of those that did the same to the same cluster, the last."""
        seen: set[tuple[str, str, str]] = set()
        for request in self.docket.find(REMINDED_STATES, limit=MAX_REMINDED):
            what = self.workflow.reminder_key(request.plan) if request.may_have_begun else None
            if what is not None and (key := (request.cluster, request.plan.action, what)) not in seen:
                seen.add(key)
                yield request

    def _is_due(self, request: Request) -> bool:
        told = self.docket.story(request.id)
        is_over = any(one.kind == EventType.RUN_OVER for one in told)
        numbers = [int(one.detail["number"]) for one in told if one.kind == EventType.RUN_REMINDED]
        return not is_over and self._number(request) > max(numbers, default=0)

    def _number(self, request: Request) -> int:
        return self.pace.due(self.now_us() - (request.ended_us or 0))

    def _check(self, request: Request) -> None:
        seen = self.workflow.reminder_report(request.plan)
        self.docket.change(request.id, partial(self._notify_once, seen))

    def _notify_once(self, seen: Report | None, request: Request, _at_us: int) -> RequestUpdate | None:
        """Once each time: another bot may have told it as well."""
        if not self._is_due(request):
            return None
        if seen is None:
            return RequestUpdate(events=(request_event(request, EventType.RUN_OVER, BOT, "over"),))
        number, said = self._number(request), seen.headline.render("en")
        event = request_event(request, EventType.RUN_REMINDED, BOT, str(seen.level), number=number, seen=said)
        return RequestUpdate(events=(event,), letters=self.remind(request, seen))
