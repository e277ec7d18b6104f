"""The rows that tell a reviewer about a use of break-glass, wherever its request is shown."""

from bot.approvals.request import REVIEW_WAIVED, UNREVIEWED_MARKS, Request
from bot.core.action import Cell
from bot.core.i18n import Text


def break_glass_rows(request: Request) -> list[tuple[Text, Cell]]:
    if not request.is_break_glass:
        return []
    return [(_BREAK_GLASS, _describe_review(request)), *break_glass_reason_rows(request)]


def break_glass_reason_rows(request: Request) -> list[tuple[Text, Cell]]:
    reason = " ".join(request.break_glass_reason.split())  # on one line, so that it cannot pass for another row
    return [(_REASON, reason)] if reason else []


def _describe_review(request: Request) -> Text:
    if request.reviewed_by == REVIEW_WAIVED:
        return _NO_REVIEW
    return _UNREVIEWED if request.reviewed_by in UNREVIEWED_MARKS else _REVIEWED_BY.format(name=request.reviewed_by)


_BREAK_GLASS = Text("Break-glass")
_REASON = Text("Reason for break-glass")
_REVIEWED_BY = Text("reviewed by {name}")
_UNREVIEWED = Text("awaiting review")
_NO_REVIEW = Text("nothing ran, so it needs no review")
