"""Reminders and escalations of a pending request, and the group that an escalation reaches."""

from collections.abc import Callable
from dataclasses import dataclass

from bot.approvals.messages import OutboundMessage
from bot.approvals.request import Request
from bot.approvals.timers import TimerType
from bot.core.identity import User


@dataclass(frozen=True)
class Reminder:
    """A reminder or escalation to send.

    Attributes:
        hangs: The channels and users that already have the card.
        added: The users who receive the card through this escalation.
        left_out: Whether some of the escalation group may not see the request.
        is_urgent: Whether a person or an alert caused it. `hangs` then holds the users to remind.
    """

    due: TimerType
    hangs: tuple[str, ...] = ()
    added: tuple[str, ...] = ()
    left_out: bool = False
    is_urgent: bool = False


ReminderRenderer = Callable[[Request, Reminder], tuple[OutboundMessage, ...]]
"""Render the messages of a reminder or escalation."""


@dataclass(frozen=True)
class GroupMembers:
    """A group's users, whatever their membership status. `is_all` is False if the list is incomplete."""

    people: tuple[User, ...] = ()
    is_all: bool = True
