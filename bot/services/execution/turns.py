"""Check for runs in a request's way, and end the changes that an emergency or a forced stop overrules."""

from collections.abc import Sequence
from functools import partial

from bot.approvals.queue import check_claim, check_holders, find_ended
from bot.approvals.repository import (
    BOT,
    OVERRULED_BY_KEY,
    PASSED_KEY,
    ClusterBusyError,
    QueueEntry,
    RequestRepository,
    RequestUpdate,
    request_event,
)
from bot.approvals.request import Request, State, Transition, Trigger
from bot.approvals.team_limits import may_team_approve
from bot.core.events import EventType
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text


def require_turn(requests: RequestRepository, request: Request) -> None:
    """Raise `ClusterBusyError` if the request can neither claim nor stop the runs in its way."""
    if request.state is not State.APPROVED:
        return
    turn = check_claim(requests.line(), QueueEntry.of(request))
    if turn.ahead and not turn.runs_to_stop(request.id):
        raise ClusterBusyError(request.cluster)


def is_behind_run(requests: RequestRepository, request: Request) -> bool:
    """Return whether a conflicting run is at work, whose passing locks would make the request look stale."""
    turn = check_holders(requests.line(), QueueEntry.of(request))
    return any(entry.state is State.RUNNING for entry in turn.ahead)


def stop_overruled(requests: RequestRepository, request: Request) -> Text | None:
    """Record a Stop on each run that the request overrules. It must have passed its rechecks.

    If it may not end one of them, stop none, and return why.
    """
    line = requests.line()
    if not any(entry.id == request.id for entry in line):  # cancelled during the rechecks
        return None
    target = QueueEntry.of(request)
    refusal = _refuse_foreign_end(request, find_ended(line, target, request.plan))
    if refusal:
        return refusal
    for entry in check_holders(line, target).runs_to_stop(request.id):
        requests.change(entry.id, partial(_stop_update, request))
    return None


def _refuse_foreign_end(request: Request, ended: Sequence[QueueEntry]) -> Text | None:
    """Refuse a plan that needed no operator, if another person's run has come in its way since it was made."""
    if request.is_break_glass or not may_team_approve(request.plan):
        return None
    if any(entry.person != request.person for entry in ended):
        return _ENDS_FOREIGN_RUN
    return None


def supersede_passed(requests: RequestRepository, urgent: Request) -> None:
    """End the requests that a claimed one has passed and that could undo it. None of them can claim meanwhile."""
    passed_ids = load_passed_ids(requests, urgent)
    for entry in requests.line() if passed_ids else ():
        if entry.id in passed_ids and entry.may_undo(urgent.plan):
            requests.change(entry.id, partial(_supersede_update, urgent))


def load_passed_ids(requests: RequestRepository, request: Request) -> list[str]:
    """Return the requests that an urgent one passed, from the audit event of its claim."""
    if not (request.fence and request.plan.claims and request.plan.claims.is_urgent):
        return []
    for event in requests.events(request.id):
        if event.kind == EventType.RUN_CLAIMED:
            ids = event.detail.get(PASSED_KEY)
            return [*map(str, ids)] if isinstance(ids, list) else []
    return []


def _supersede_update(urgent: Request, passed: Request, _at_us: int) -> RequestUpdate | None:
    if passed.state is not State.APPROVED:
        return None
    return RequestUpdate(moved=Transition(Trigger.SUPERSEDE, _PASSED_BY_FORCE.format(id=urgent.id)))


def _stop_update(urgent: Request, overruled: Request, _at_us: int) -> RequestUpdate | None:
    if overruled.state is not State.RUNNING:
        return None
    detail = {OVERRULED_BY_KEY: urgent.id, "reason": f"{urgent.plan.line} ({urgent.id})"}
    event = request_event(overruled, EventType.RUN_STOPPING, BOT, "stopping", **detail)
    return RequestUpdate(fields={"stop_by": overruled.stop_by or f"{urgent.name} ({urgent.id})"}, events=(event,))


_PASSED_BY_FORCE = Text(
    "The forced stop {id} went ahead of this request, which could start the guest again. "
    "Submit it again if it is still needed",
    code="request.passed-by-force",
)
_ENDS_FOREIGN_RUN = Text(
    "This change would now end another person's request, which needs an operator's approval. Submit it again",
    code="delegation.ends-other-request",
    traits=FindingTrait.SHOWN_TO_DELEGATES,
)
