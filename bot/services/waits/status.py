"""Load the requests that one has to wait for, and those that it will stop."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace

from bot.approvals.queue import Turn, find_turn
from bot.approvals.repository import CorruptRequestError, QueueEntry, RequestRepository
from bot.approvals.request import Request, State
from bot.approvals.requirements import can_view
from bot.core.i18n import Text, UserError
from bot.core.identity import User
from bot.core.units import SECOND_US
from bot.services.waits.failed_attempts import find_last_failure


@dataclass(frozen=True)
class OtherChange:
    """Another request in the queue. `request` is None if it is corrupt, or the reader may not see it."""

    entry: QueueEntry
    request: Request | None = None
    is_corrupt: bool = False

    @property
    def rollout(self) -> Request | None:
        """The rollout that can be stopped to free the cluster. An unknown outcome has to be resolved instead."""
        parent = self.request.parent if self.request else None
        return parent if parent and parent.is_open and self.entry.state is not State.INDETERMINATE else None


@dataclass(frozen=True)
class QueueStatus:
    """A request's `Turn` at the time `at_us`, as one reader may see it.

    Attributes:
        last_failure: Why the bot could not start an approved request that has nothing ahead.
        suspension: Why the bot starts no change at all.
    """

    at_us: int = 0
    ahead: tuple[OtherChange, ...] = ()
    overruled: tuple[OtherChange, ...] = ()
    is_at_limit: bool = False
    last_failure: Text | None = None
    suspension: Text | None = None

    @property
    def blockers(self) -> list[OtherChange]:
        """The changes that the request waits for without stopping them."""
        return [other for other in self.ahead if other not in self.overruled]


def can_queue(request: Request) -> bool:
    """Return whether the request has yet to take its turn. A rollout never does, but its children do."""
    return request.state in {State.PENDING, State.APPROVED} and not request.is_rollout


def forecast_turn(line: Sequence[QueueEntry], request: Request, at_us: int) -> Turn:
    """Return the request's turn at the end of its cooldown, if the queue stays as it is."""
    due_us = request.not_before_us or at_us + request.requirements.cooldown_s * SECOND_US
    return find_turn(line, QueueEntry.of(request), max(at_us, due_us))


def load_status(
    requests: RequestRepository, request: Request, is_visible: Callable[[Request], bool] = lambda _other: True
) -> QueueStatus:
    if not can_queue(request):
        return QueueStatus()
    at_us = requests.clock_us()
    turn = forecast_turn(requests.line(), request, at_us)
    others = {entry.id: _load_other(requests, entry, is_visible) for entry in (*turn.ahead, *turn.overruled)}
    ahead = tuple(others[entry.id] for entry in turn.ahead)
    overruled = tuple(others[entry.id] for entry in turn.overruled)
    status = QueueStatus(at_us, ahead, overruled, turn.is_at_limit)
    if request.state is not State.APPROVED:
        return status
    last_failure = None if ahead else find_last_failure(requests, request)
    return replace(status, last_failure=last_failure, suspension=_find_suspension(requests))


def _find_suspension(requests: RequestRepository) -> Text | None:
    try:
        requests.require_open()
    except UserError as refused:
        return refused.text
    return None


def load_status_for(requests: RequestRepository, request: Request, reader: User | None) -> QueueStatus:
    """Load the status for one reader, or None if unidentified.

    The policy restricts all requests of a cluster alike, and a waiting request has its current version.
    """
    may_view = can_view(reader, request.requirements) if reader else not request.requirements.seen_by
    return load_status(requests, request, lambda _other: may_view)


def _load_other(requests: RequestRepository, entry: QueueEntry, is_visible: Callable[[Request], bool]) -> OtherChange:
    try:
        other = requests.get(entry.id)
    except CorruptRequestError:
        return OtherChange(entry, is_corrupt=True)
    return OtherChange(entry, other if other and is_visible(other) else None)
