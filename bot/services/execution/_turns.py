"""Check for runs in a request's way, and stop those that an emergency or a forced stop overrules."""

from __future__ import annotations

from functools import partial

from bot.approvals.queue import check_holders
from bot.approvals.repository import (
    BOT,
    OVERRULED_BY_KEY,
    ClusterBusyError,
    QueueEntry,
    RequestRepository,
    RequestUpdate,
    request_event,
)
from bot.approvals.request import Request, State
from bot.core.events import EventType


def require_turn(requests: RequestRepository, request: Request) -> None:
    """Raise `ClusterBusyError` if the request can neither claim nor stop the runs in its way."""
    if request.state is not State.APPROVED:
        return
    turn = check_holders(requests.line(), QueueEntry.of(request))
    if turn.ahead and not turn.runs_to_stop(request.id):
        raise ClusterBusyError(request.cluster)


def is_behind_run(requests: RequestRepository, request: Request) -> bool:
    """Return whether a conflicting run is at work, whose passing locks would make the request look stale."""
    turn = check_holders(requests.line(), QueueEntry.of(request))
    return any(entry.state is State.RUNNING for entry in turn.ahead)


def stop_overruled(requests: RequestRepository, request: Request) -> None:
    """Record a Stop on each run that the request overrules. It must have passed its rechecks."""
    line = requests.line()
    if not any(entry.id == request.id for entry in line):  # cancelled during the rechecks
        return
    for entry in check_holders(line, QueueEntry.of(request)).runs_to_stop(request.id):
        requests.change(entry.id, partial(_stop_update, request))


def _stop_update(urgent: Request, overruled: Request, _at_us: int) -> RequestUpdate | None:
    if overruled.state is not State.RUNNING:
        return None
    detail = {OVERRULED_BY_KEY: urgent.id, "reason": f"{urgent.plan.line} ({urgent.id})"}
    event = request_event(overruled, EventType.RUN_STOPPING, BOT, "stopping", **detail)
    return RequestUpdate(fields={"stop_by": overruled.stop_by or f"{urgent.name} ({urgent.id})"}, events=(event,))
