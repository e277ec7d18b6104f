"""Looks at the open requests now and then: what time made due, what a changed policy overtook."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass, field, replace
from functools import partial

import structlog

from bot.approvals import timers
from bot.approvals.messages import OutboundMessage
from bot.approvals.repository import RequestRepository, RequestUpdate, request_event
from bot.approvals.request import Request, State, Transition, Trigger
from bot.approvals.requirements import can_view
from bot.approvals.timers import Timer, TimerType
from bot.commands.planner import POLICY_CHANGED
from bot.commands.processor import CommandProcessor
from bot.core.events import EventType
from bot.core.i18n import UserError
from bot.core.identity import User, assume_unknown_groups
from bot.core.units import MINUTE_US

log = structlog.get_logger()
WAITING = (State.PENDING, State.APPROVED)
MAX_REQUESTS = 10_000


@dataclass(frozen=True)
class Reminder:
    """*hangs*: where its card hangs already. *added*: who gets it now, of those it escalates to; *left_out*: not all of
    them, for some may not see it.
    """

    due: TimerType
    hangs: tuple[str, ...] = ()
    added: tuple[str, ...] = ()
    left_out: bool = False


ReminderRenderer = Callable[[Request, Reminder], tuple[OutboundMessage, ...]]
"""The messages of a reminder, or of an escalation."""

CardLocator = Callable[[str], Sequence[str]]
"""The places where the cards of a request hang."""


@dataclass(frozen=True)
class GroupMembers:
    """The people of a group, whatever their standing. *is_all*: they are all known."""

    people: tuple[User, ...] = ()
    is_all: bool = True


GroupLookup = Callable[[str], GroupMembers]
"""Who is in a group, as far as that can be known now."""


@dataclass(frozen=True)
class RequestTimers:
    docket: RequestRepository
    workflow: CommandProcessor
    remind: ReminderRenderer
    members: GroupLookup
    hangs: CardLocator
    _again_us: dict[str, int] = field(default_factory=dict, init=False)

    def fire_due_timers(self) -> None:
        at_us = self.docket.clock_us()
        for request in self.docket.due(at_us):
            self._safely(partial(self._on_time, at_us), request)

    def supersede_on_policy_change(self) -> None:
        """What is open was asked for under other rules: it must be asked for again."""
        for request in self.docket.find(WAITING, limit=MAX_REQUESTS):
            self._safely(self._on_policy, request)

    def _safely(self, look: Callable[[Request], None], request: Request) -> None:
        """A mistake about one request keeps no other from being looked at."""
        try:
            look(request)
        except UserError:
            raise
        except Exception:
            log.exception("a request could not be looked at", request=request.id)

    def _on_time(self, at_us: int, request: Request) -> None:
        timer = timers.due_timer(request, at_us)
        if timer is None or timer.moved:
            self.docket.change(request.id, partial(self._timer_update, Reminder(TimerType.EXPIRE)))
            return
        reminder = self._escalation(at_us, request) if timer.due is TimerType.ESCALATE else Reminder(timer.due)
        if reminder:
            reminder = replace(reminder, hangs=tuple(self.hangs(request.id)))
            self.docket.change(request.id, partial(self._timer_update, reminder))

    def _escalation(self, at_us: int, request: Request) -> Reminder | None:
        """To those who may see it. None: not everybody is known yet, and there is time to ask again in a minute."""
        if at_us < self._again_us.get(request.id, 0):
            return None
        called = self.members(request.demand.escalate_to or "")
        told = [who for who in called.people if _may_see(who, request)]
        is_all = called.is_all and len(told) == sum(
            _may_see(assume_unknown_groups(who), request) for who in called.people
        )
        if not is_all and at_us < (last_us := timers.escalation_deadline_us(request)):
            self._again_us[request.id] = min(at_us + MINUTE_US, last_us)
            return None
        self._again_us.pop(request.id, None)
        added = tuple(dict.fromkeys(who.account.user for who in told))
        return Reminder(TimerType.ESCALATE, added=added, left_out=len(told) < len(called.people))

    def _on_policy(self, request: Request) -> None:
        if self.workflow.demand_now(request.plan) != request.demand:
            self.docket.change(request.id, _supersede_update)

    def _timer_update(self, reminder: Reminder, request: Request, at_us: int) -> RequestUpdate | None:
        """Looked at again under the lock, by the database's clock."""
        timer = timers.due_timer(request, at_us)
        if timer is None:
            return None
        return RequestUpdate(moved=timer.moved) if timer.moved else self._reminder_update(request, timer, reminder)

    def _reminder_update(self, request: Request, timer: Timer, reminder: Reminder) -> RequestUpdate:
        kind = EventType.REQUEST_ESCALATED if timer.due is TimerType.ESCALATE else EventType.REQUEST_REMINDED
        events = (request_event(request, kind, "bot", timer.due, number=timer.reminded),)
        letters = self.remind(request, replace(reminder, due=timer.due))
        return RequestUpdate(fields={"reminded": timer.reminded}, events=events, letters=letters, places=reminder.added)


def _may_see(who: User, request: Request) -> bool:
    return who.is_member and can_view(who, request.demand)


def _supersede_update(request: Request, _at_us: int) -> RequestUpdate | None:
    return RequestUpdate(moved=Transition(Trigger.SUPERSEDE, POLICY_CHANGED)) if request.state in WAITING else None
