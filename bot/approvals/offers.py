"""What a finished request still offers. Its next steps end when they are done, overtaken or a day old."""

import re
from dataclasses import replace

from bot.approvals.next_steps import NextStep
from bot.approvals.repository import QueueEntry
from bot.approvals.request import Request, State
from bot.core.plan import Plan
from bot.core.units import HOUR_US

OFFER_US = 24 * HOUR_US  # the bot does not learn of a step that was taken in Proxmox VE
REPEATABLE = frozenset({State.EXPIRED, State.SUPERSEDED, State.FAILED, State.ABORTED})
_KEEP_GUEST_STATE = frozenset({"backup", "delsnapshot", "snapshot", "unlock"})
_CHANGE_NODE_STATE = frozenset({"evacuate", "maintenance", "poweroff", "reboot", "recover", "remove", "return"})
_NAMED_VMIDS = re.compile(r"guest \S+ ([\d,]+)(?: |$)")
_EXPLANATION = re.compile(r" --(?:cluster|reason|ticket)[ =].*", re.DOTALL)


def offers_end_us(request: Request) -> int | None:
    """Return when the request's next steps are withdrawn, if it has any."""
    if request.next_steps and request.ended_us is not None:
        return request.ended_us + OFFER_US
    return None


def without_old_offers(request: Request, now_us: int) -> Request:
    end_us = offers_end_us(request)
    return replace(request, next_steps=()) if end_us is not None and end_us <= now_us else request


def as_offered(plan: Plan) -> str:
    """Return the command line with a guest's VMID in place of its name."""
    words = plan.line.split()
    if plan.action == "guest" and "vmid" in plan.preconditions:
        words[2] = str(plan.preconditions["vmid"])
    return " ".join(words)


def after_later_run(earlier: Request, later: Request) -> Request:
    """Return a finished request without what the later run has done or outdated."""
    is_overtaken = _overtakes(later, earlier)
    steps = tuple(step for step in earlier.next_steps if not _is_obsolete(step, later, is_overtaken=is_overtaken))
    return replace(earlier, next_steps=steps, overtaken_by=later.id if is_overtaken else earlier.overtaken_by)


def _overtakes(later: Request, earlier: Request) -> bool:
    """Return whether the earlier result no longer describes its guest or node."""
    if _command_of(later.plan) == _command_of(earlier.plan):
        return True
    node = later.plan.preconditions.get("node")
    if earlier.plan.scope:  # a halted rollout offers the return of its last node
        return later.plan.action == "return" and any(work.node == node for work in earlier.plan.scope.nodes)
    if not earlier.may_have_begun:
        return False
    if earlier.plan.action == "guest":
        is_same_kind = earlier.plan.subcommand == later.plan.subcommand or (
            _changes_state(earlier) and _changes_state(later)
        )
        return is_same_kind and not QueueEntry.of(earlier).guests.isdisjoint(QueueEntry.of(later).guests)
    is_same_node = node is not None and node == earlier.plan.preconditions.get("node")
    return is_same_node and later.plan.action in _CHANGE_NODE_STATE


def _is_obsolete(step: NextStep, later: Request, *, is_overtaken: bool) -> bool:
    if _EXPLANATION.sub("", step.command) == _command_of(later.plan):
        return True
    named = _NAMED_VMIDS.match(step.command)
    if named is None:
        return is_overtaken
    changed = {key.partition("@")[0] for key in QueueEntry.of(later).guests}
    return (is_overtaken or _changes_state(later)) and not changed.isdisjoint(named[1].split(","))


def _changes_state(request: Request) -> bool:
    return request.plan.action != "guest" or request.plan.subcommand not in _KEEP_GUEST_STATE


def _command_of(plan: Plan) -> str:
    return _EXPLANATION.sub("", as_offered(plan))
