"""What a finished request still offers. Its next steps end when they are done, overtaken or a day old."""

from dataclasses import replace

from bot.approvals.deleted_snapshots import has_taken, list_deleted
from bot.approvals.next_steps import NextStep
from bot.approvals.repository import QueueEntry
from bot.approvals.request import Request, State
from bot.core.claims import ClaimType, vmid_of
from bot.core.plan import Plan
from bot.core.units import HOUR_US

OFFER_US = 24 * HOUR_US  # the bot does not learn of a step that was taken in Proxmox VE
REPEATABLE = frozenset({State.EXPIRED, State.SUPERSEDED, State.FAILED, State.ABORTED})
_CHANGE_NODE_STATE = frozenset({"evacuate", "maintenance", "poweroff", "reboot", "recover", "remove", "return"})


def offers_end_us(request: Request) -> int | None:
    """Return when the request's next steps are withdrawn, if it has any."""
    if request.next_steps and request.ended_us is not None:
        return request.ended_us + OFFER_US
    return None


def repeat_end_us(request: Request) -> int | None:
    """Return when Request again is withdrawn, if it would cut a guest's power. Any other one stays."""
    command = request.plan.command
    if request.state in REPEATABLE and not request.overtaken_by and command and command.forces_guests:
        return request.created_us + OFFER_US
    return None


def list_lapses_us(request: Request) -> list[int]:
    """Return the times at which its card loses a button."""
    return sorted(filter(None, (offers_end_us(request), repeat_end_us(request))))


def without_old_offers(request: Request, now_us: int) -> Request:
    end_us = offers_end_us(request)
    return replace(request, next_steps=()) if end_us is not None and end_us <= now_us else request


def after_later_run(earlier: Request, later: Request) -> Request:
    """Return a finished request without what the later run has done or outdated."""
    is_overtaken = _overtakes(later, earlier)
    steps = tuple(step for step in earlier.next_steps if not _is_obsolete(step, later, is_overtaken=is_overtaken))
    return replace(earlier, next_steps=steps, overtaken_by=later.id if is_overtaken else earlier.overtaken_by)


def after_deletion(earlier: Request, later: Request) -> Request:
    """Outdate the request, and with it its Undo, if the later run has deleted a snapshot that it took."""
    return replace(earlier, overtaken_by=later.id) if has_taken(earlier, list_deleted(later)) else earlier


def has_thawed(run: Request) -> bool:
    """Return whether the run has ended a freeze, which is reason enough for a guest to ignore a shutdown."""
    claims = run.plan.claims
    return run.state is State.SUCCEEDED and claims is not None and claims.type is ClaimType.THAW


def _overtakes(later: Request, earlier: Request) -> bool:
    """Return whether the earlier result no longer describes its guest or node."""
    if later.plan.command and later.plan.command == earlier.plan.command:
        return True
    node = later.plan.preconditions.get("node")
    if earlier.plan.scope:  # a halted rollout offers the return of its last node
        return later.plan.action == "return" and any(work.node == node for work in earlier.plan.scope.nodes)
    if not earlier.may_have_begun:
        return False
    if earlier.plan.action == "guest":
        shares_guest = not QueueEntry.of(earlier).guests.isdisjoint(QueueEntry.of(later).guests)
        return shares_guest and _is_same_kind(earlier.plan, later.plan)
    is_same_node = node is not None and node == earlier.plan.preconditions.get("node")
    return is_same_node and later.plan.action in _CHANGE_NODE_STATE


def _is_same_kind(first: Plan, second: Plan) -> bool:
    if first.subcommand == second.subcommand:
        return True
    return not first.guest_effect.keeps_state and not second.guest_effect.keeps_state


def _is_obsolete(step: NextStep, later: Request, *, is_overtaken: bool) -> bool:
    if step.repeats(later.plan):
        return True
    if step.parsed is None or step.parsed.action != "guest" or not step.parsed.guests:
        return is_overtaken
    changed = {vmid_of(key) for key in QueueEntry.of(later).guests}
    changes_state = is_overtaken or not later.plan.guest_effect.keeps_state
    ends_hang = step.parsed.forces_guests and has_thawed(later)
    return (changes_state or ends_hang) and not changed.isdisjoint(step.parsed.guests)
