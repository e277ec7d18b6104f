"""The follow-ups that a use of break-glass covers, so that trying the gentle way first costs nobody their only use."""

from collections.abc import Sequence
from typing import Any

from bot.approvals.request import REVIEW_WAIVED, Request
from bot.core.plan import Plan
from bot.core.units import MINUTE_US

FOLLOW_UP_US = 15 * MINUTE_US


def is_follow_up(request: Request, use: Request, at_us: int, all_uses: Sequence[Request]) -> bool:
    """Return whether the card of `use` has just offered this command, and nobody has taken up that offer yet."""
    if not use.waits_for_review or use.ended_us is None:
        return False
    if not use.ended_us <= at_us < use.ended_us + FOLLOW_UP_US:
        return False
    if (request.person, request.cluster) != (use.person, use.cluster):
        return False
    is_offered = any(step.repeats(request.plan) for step in use.next_steps)
    if not is_offered or not _has_same_subject(request.plan, use.plan):
        return False
    for other in all_uses:
        is_later = other.id != use.id and (other.approved_us or 0) >= use.ended_us
        if is_later and other.reviewed_by != REVIEW_WAIVED and other.plan.command == request.plan.command:
            return False
    return True


def _has_same_subject(follow_up: Plan, first: Plan) -> bool:
    """Leave out an offer that moves on, as to the next node's update."""
    node = first.preconditions.get("node")
    guests = _list_guests(follow_up)
    if not guests:
        return node is not None and follow_up.preconditions.get("node") == node
    vmids = first.guests | {guest["vmid"] for guest in _list_guests(first)}
    return all(guest["vmid"] in vmids or guest["guest_node"] == node for guest in guests)


def _list_guests(plan: Plan) -> list[Any]:
    """Return the stored preconditions of each guest of a `guest` plan."""
    stored: Any = plan.preconditions
    if plan.action != "guest":
        return []
    return [stored] if "vmid" in stored else list(stored.get("guest_list", ()))
