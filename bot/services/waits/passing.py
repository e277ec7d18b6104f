"""Say which earlier changes an emergency passes, before its approval and after its run."""

from __future__ import annotations

from collections.abc import Callable

from bot.approvals.request import Request, State
from bot.core.action import Cell
from bot.core.i18n import Text
from bot.services.waits.status import MAX_NAMED, OtherChange, QueueStatus


def passed_rows(request: Request, status: QueueStatus, name: Callable[[OtherChange], Text]) -> list[tuple[Text, Cell]]:
    """List every change that is passed. Beyond the first few, their IDs have to do."""
    is_forecast = request.state in {State.PENDING, State.APPROVED}
    label = _WILL_PASS if is_forecast else _PASSED
    rows: list[tuple[Text, Cell]] = []
    for other in status.passed[:MAX_NAMED]:
        is_dropped = is_forecast and other.entry.may_undo(request)
        rows.append((label, _TO_BE_SUPERSEDED.format(change=name(other)) if is_dropped else name(other)))
    if rest := [other.entry.id for other in status.passed[MAX_NAMED:]]:
        rows.append((label, _OTHERS.format(n=len(rest), ids=", ".join(rest[:_MAX_IDS]))))
    return rows


_MAX_IDS = 20
_WILL_PASS = Text("Will go ahead of")
_PASSED = Text("Went ahead of")
_TO_BE_SUPERSEDED = Text("{change}, which will be superseded because it could start the guest again")
_OTHERS = Text("{n} more earlier {n:request|requests}: {ids}")
