"""Expire, remind about and escalate open requests, and supersede them when the policy changes."""

from collections.abc import Callable, Sequence
from dataclasses import dataclass, field, replace
from functools import partial

import structlog

from bot.approvals import timers
from bot.approvals.queue import Turns
from bot.approvals.reminders import GroupMembers, Reminder, ReminderRenderer
from bot.approvals.repository import QueueEntry, RequestRepository, RequestUpdate, request_event
from bot.approvals.request import Request, State, Transition, Trigger
from bot.approvals.requirements import ApprovalRequirements, can_view
from bot.approvals.staleness import describe_policy_change
from bot.approvals.timers import Timer, TimerType
from bot.commands.processor import CommandProcessor
from bot.core.events import EventType
from bot.core.i18n import Text, UserError, join_texts
from bot.core.identity import User, assume_unknown_groups
from bot.core.units import MINUTE_US
from bot.services.clock_lead import MAX_LEAD_US, describe_lead
from bot.services.periodic import ItemFailures
from bot.services.waits.expiry import build_extension, explain_missed_start
from bot.services.waits.failed_attempts import find_last_failure, find_runs_in_way

log = structlog.get_logger()
WAITING = (State.PENDING, State.APPROVED)
MAX_REQUESTS = 10_000


CardLocator = Callable[[str], Sequence[str]]
"""Return the channels and users that have a request's card."""


GroupLookup = Callable[[str], GroupMembers]
"""Return the members of a group that can currently be looked up."""


@dataclass(frozen=True)
class RequestTimers:
    requests: RequestRepository
    workflow: CommandProcessor
    remind: ReminderRenderer
    members: GroupLookup
    hangs: CardLocator
    has_alert: Callable[[str], bool] = field(default=lambda _cluster: False, kw_only=True)
    awaited: Callable[[Request], tuple[str, ...]] = field(default=lambda _request: (), kw_only=True)
    failures: ItemFailures = field(default_factory=ItemFailures, init=False)
    _again_us: dict[str, int] = field(default_factory=dict, init=False)

    def fire_due_timers(self) -> None:
        at_us = self.requests.clock_us()
        self._extend_deadlines(at_us)
        for request in self.requests.due(at_us):
            self._safely(partial(self._on_time, at_us), request)
        for request in self.requests.find((State.PENDING,), limit=MAX_REQUESTS):
            if timers.is_alert_reminder_due(request, at_us) and self.has_alert(request.cluster):
                self._safely(self._on_alert, request)

    def supersede_on_policy_change(self) -> None:
        """Supersede the waiting requests whose approval requirements have changed."""
        for request in self.requests.find(WAITING, limit=MAX_REQUESTS):
            self._safely(self._on_policy, request)

    def expire_after_stop(self, announced_lead_us: int) -> None:
        """At startup, expire the approved requests whose deadline passed while the bot was down.

        A time that is ahead stands still while no bot runs, so its lead has shrunk by that much since it was announced.
        Rollouts are left to their own check of the real clocks.
        """
        lost_us = announced_lead_us - self.requests.clock_lead_us() if announced_lead_us else 0

        def expire(request: Request, at_us: int) -> RequestUpdate | None:
            timer = timers.due_timer(request, at_us + lost_us) if request.state is State.APPROVED else None
            return RequestUpdate(moved=timer.moved) if timer else None

        for request in self.requests.find((State.APPROVED,), limit=MAX_REQUESTS) if lost_us > MAX_LEAD_US else ():
            self.requests.change(request.id, expire)

    def _safely(self, handle: Callable[[Request], None], request: Request) -> None:
        """Log a bug in handling one request, so that it does not block the others."""
        try:
            handle(request)
        except UserError:
            raise
        except Exception:
            log.exception("cannot process the request's timers", request_id=request.id)
            self.failures.record(request.id)
        else:
            self.failures.clear(request.id)

    def _extend_deadlines(self, at_us: int) -> None:
        due_soon = self.requests.due(at_us + timers.EXTEND_BEFORE_US, limit=MAX_REQUESTS)
        extendable = [request for request in due_soon if timers.due_extension_us(request, at_us)]
        turns = None
        for request in sorted(extendable, key=_urgent_then_oldest):
            turns = turns or Turns(self.requests.line(), at_us)
            if ahead := self._find_ahead(turns, request):
                self._safely(partial(self._extend, ahead[0]), request)
            elif timers.due_timer(request, at_us):  # at once, so that the next request is not extended on its account
                self._safely(partial(self._on_time, at_us), request)
                turns = None

    def _find_ahead(self, turns: Turns, request: Request) -> tuple[QueueEntry, ...]:
        entry = QueueEntry.of(request)
        return turns.find(entry).ahead or find_runs_in_way(turns.line, entry, find_last_failure(self.requests, request))

    def _extend(self, ahead: QueueEntry, request: Request) -> None:
        self.requests.change(request.id, partial(build_extension, ahead))

    def _on_time(self, at_us: int, request: Request) -> None:
        timer = timers.due_timer(request, at_us)
        if timer is None or timer.moved:
            missed = explain_missed_start(self.requests, request)
            self.requests.change(request.id, partial(self._expiry_update, self.requests.clock_lead_us(), missed))
            return
        reminder = self._escalation(at_us, request) if timer.due is TimerType.ESCALATE else Reminder(timer.due)
        if reminder:
            reminder = replace(reminder, hangs=tuple(self.hangs(request.id)))
            self.requests.change(request.id, partial(self._timer_update, reminder))

    def _on_alert(self, request: Request) -> None:
        reminder = Reminder(TimerType.REMIND, self.awaited(request), is_urgent=True)

        def remind(current: Request, at_us: int) -> RequestUpdate | None:
            if not timers.is_alert_reminder_due(current, at_us):  # another replica or a person was first
                return None
            event = request_event(current, EventType.REQUEST_REMINDED, "bot", reminder.due, during_alert=True)
            return RequestUpdate(events=(event,), messages=self.remind(current, reminder))

        self.requests.change(request.id, remind)

    def _escalation(self, at_us: int, request: Request) -> Reminder | None:
        """Escalate to the users who may see the request. Return None to retry an incomplete lookup in a minute."""
        if at_us < self._again_us.get(request.id, 0):
            return None
        group = self.members(request.requirements.escalate_to or "")
        recipients = [who for who in group.people if _may_see(who, request)]
        is_all = group.is_all and len(recipients) == sum(
            _may_see(assume_unknown_groups(who), request) for who in group.people
        )
        if not is_all and at_us < (last_us := timers.escalation_deadline_us(request)):
            self._again_us[request.id] = min(at_us + MINUTE_US, last_us)
            return None
        self._again_us.pop(request.id, None)
        added = tuple(dict.fromkeys(who.account.user for who in recipients))
        return Reminder(TimerType.ESCALATE, added=added, left_out=len(recipients) < len(group.people))

    def _on_policy(self, request: Request) -> None:
        current = self.workflow.current_requirements((request.parent or request).plan)
        if current != request.requirements or _has_new_start_limit(request, current):
            self.requests.change(request.id, partial(_supersede_update, describe_policy_change(current)))

    def _expiry_update(self, lead_us: int, missed: Text | None, request: Request, at_us: int) -> RequestUpdate | None:
        update = self._timer_update(Reminder(TimerType.EXPIRE), request, at_us)
        if update and request.state is State.APPROVED:
            update = replace(update, moved=timers.transition_for_missed_start(request, missed))
        if update and update.moved and update.moved.why and lead_us > MAX_LEAD_US:
            why = join_texts((update.moved.why, describe_lead(lead_us)), ". ")
            return replace(update, moved=replace(update.moved, why=why))
        return update

    def _timer_update(self, reminder: Reminder, request: Request, at_us: int) -> RequestUpdate | None:
        """Evaluate the timer again under the request's lock, using the database's clock."""
        timer = timers.due_timer(request, at_us)
        if timer is None:
            return None
        return RequestUpdate(moved=timer.moved) if timer.moved else self._reminder_update(request, timer, reminder)

    def _reminder_update(self, request: Request, timer: Timer, reminder: Reminder) -> RequestUpdate:
        kind = EventType.REQUEST_ESCALATED if timer.due is TimerType.ESCALATE else EventType.REQUEST_REMINDED
        events = (request_event(request, kind, "bot", timer.due, number=timer.reminded),)
        messages = self.remind(request, replace(reminder, due=timer.due))
        return RequestUpdate(
            fields={"reminded": timer.reminded}, events=events, messages=messages, places=reminder.added
        )


def _urgent_then_oldest(request: Request) -> tuple[bool, int]:
    return not QueueEntry.of(request).is_urgent, request.approved_us or 0


def _has_new_start_limit(request: Request, current: ApprovalRequirements | None) -> bool:
    """Notice a new `execute_within_min = 15`, which leaves the requirements equal. Rollouts have their own window."""
    if current is None or request.is_rollout or request.parent_id:
        return False
    return current.max_wait_s < request.requirements.max_wait_s


def _may_see(who: User, request: Request) -> bool:
    return who.is_member and can_view(who, request.requirements)


def _supersede_update(why: Text, request: Request, _at_us: int) -> RequestUpdate | None:
    return RequestUpdate(moved=Transition(Trigger.SUPERSEDE, why)) if request.state in WAITING else None
