"""Extend the deadline of a request that waits behind another change, or say why it has expired."""

from bot.approvals import timers
from bot.approvals.queue import MAX_ORDINARY_RUNS
from bot.approvals.repository import BOT, QueueEntry, RequestRepository, RequestUpdate, request_event
from bot.approvals.request import WITH_RESULT, Request, State
from bot.core.claims import conflicts
from bot.core.events import EventType
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text
from bot.core.units import MINUTE_US
from bot.services.waits.status import OtherChange, load_status
from bot.services.waits.wording import name_change

_RECHECK_US = 2 * MINUTE_US  # a run that ends this close to the deadline may leave no time for the rechecks
_RECENT_RUNS = 10


def build_extension(ahead: QueueEntry, request: Request, at_us: int) -> RequestUpdate | None:
    execute_by_us = timers.due_extension_us(request, at_us)
    if execute_by_us is None:
        return None
    event = request_event(request, EventType.REQUEST_WAITING, BOT, "extended", behind=ahead.id)
    return RequestUpdate(fields={"execute_by_us": execute_by_us}, events=(event,))


def explain_missed_start(requests: RequestRepository, request: Request) -> Text | None:
    """Say what kept an approved request from starting, or return None if nothing is known to have."""
    if request.state is not State.APPROVED or request.parent_id:  # a child is planned again
        return None
    missed = timers.describe_missed_start(request)
    status = load_status(requests, request)
    if status.last_failure and not status.ahead:
        return _FAILED.format(missed=missed, error=status.last_failure)
    if status.is_at_limit:
        return _AT_LIMIT.format(missed=missed, n=MAX_ORDINARY_RUNS)
    ahead = status.ahead[0] if status.ahead else _find_last_blocker(requests, request)
    if ahead is None:
        return None
    if request.requirements.seen_by:  # the requester is told, and may have no right to see other requests
        ahead = OtherChange(ahead.entry)
    text = _BEHIND_UNKNOWN if ahead.entry.state is State.INDETERMINATE else _BEHIND
    return text.format(missed=missed, change=name_change(ahead))


def _find_last_blocker(requests: RequestRepository, request: Request) -> OtherChange | None:
    """Find a conflicting run that has ended, but too late for the request."""
    since_us = max((request.execute_by_us or 0) - _RECHECK_US, request.not_before_us or 0)
    recent = requests.find(WITH_RESULT, cluster=request.cluster, limit=_RECENT_RUNS)
    children = [run for run in recent if run.parent_id and (run.ended_us or 0) >= since_us]
    for run in (*requests.ran_since(request.cluster, since_us), *children):
        if not run.is_background and conflicts(run.plan.claims, request.plan.claims):
            return OtherChange(QueueEntry.of(run), run)
    return None


_FAILED = Text("{missed}. The last attempt to start it failed: {error}")
_AT_LIMIT = Text("{missed}. It waited behind {n} changes, the most that run at once")
_BEHIND = Text(
    "{missed}. It waited behind {change}", code="request.expired-behind", traits=FindingTrait.SHOWN_TO_DELEGATES
)
_BEHIND_UNKNOWN = Text(
    "{missed}. It waited behind {change}, whose outcome was unknown",
    code="request.expired-behind-unknown",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
