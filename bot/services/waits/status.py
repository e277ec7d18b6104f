"""Load the requests that one has to wait for, and those that it will stop or pass."""

from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace

from bot.approvals.queue import Turns
from bot.approvals.repository import CorruptRequestError, QueueEntry, RequestRepository
from bot.approvals.request import Request, State
from bot.approvals.requirements import can_view
from bot.core.i18n import Text, UserError
from bot.core.identity import User
from bot.services.execution.turns import load_passed_ids
from bot.services.waits.failed_attempts import find_last_failure, find_runs_in_way

MAX_NAMED = 2  # of the requests ahead, and of those passed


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
        last_failure: Why the bot could not start an approved request that has nothing ahead in the queue.
        suspension: Why the bot starts no change at all.
    """

    at_us: int = 0
    ahead: tuple[OtherChange, ...] = ()
    overruled: tuple[OtherChange, ...] = ()
    is_at_limit: bool = False
    passed: tuple[OtherChange, ...] = ()
    last_failure: Text | None = None
    suspension: Text | None = None

    @property
    def blockers(self) -> list[OtherChange]:
        """The changes that the request waits for without stopping them."""
        return [other for other in self.ahead if other not in self.overruled]


def can_queue(request: Request) -> bool:
    """Return whether the request has yet to take its turn. A rollout never does, but its children do."""
    return request.state in {State.PENDING, State.APPROVED} and not request.is_rollout


def load_status(
    requests: RequestRepository, request: Request, is_visible: Callable[[Request], bool] = lambda _other: True
) -> QueueStatus:
    return describe_turn(requests, lambda: Turns(requests.line(), requests.clock_us()), request, is_visible)


def describe_turn(
    requests: RequestRepository,
    read_turns: Callable[[], Turns],
    request: Request,
    is_visible: Callable[[Request], bool],
) -> QueueStatus:
    """Load what a waiting request's turn names, or what an urgent one passed when it started."""
    if not can_queue(request):
        passed_ids = load_passed_ids(requests, request)
        return QueueStatus(passed=_load_passed(requests, request.cluster, passed_ids, is_visible))
    turns, target = read_turns(), QueueEntry.of(request)
    at_us = turns.at_us
    turn = turns.find(target, request.requirements.cooldown_s)
    last_failure = None
    if request.state is State.APPROVED and not turn.ahead:
        last_failure = find_last_failure(requests, request)
        turn = replace(turn, ahead=find_runs_in_way(turns.line, target, last_failure))
    # An urgent request's way out may name any run. Otherwise, the rest of a long queue is only counted.
    named = (*turn.ahead, *turn.overruled, *turn.passed[:MAX_NAMED]) if target.is_urgent else turn.ahead[:MAX_NAMED]
    others = {entry.id: OtherChange(entry) for entry in (*turn.ahead, *turn.passed)}
    others |= {entry.id: _load_other(requests, entry, is_visible) for entry in named}
    passed = tuple(others[entry.id] for entry in turn.passed)
    ahead = tuple(others[entry.id] for entry in turn.ahead)
    overruled = tuple(others[entry.id] for entry in turn.overruled)
    status = QueueStatus(at_us, ahead, overruled, turn.is_at_limit, passed)
    if request.state is not State.APPROVED:
        return status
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


def _load_passed(
    requests: RequestRepository, cluster: str, ids: Sequence[str], is_visible: Callable[[Request], bool]
) -> tuple[OtherChange, ...]:
    entries = [QueueEntry(id_, cluster, State.APPROVED, None, None) for id_ in ids]  # as they were then
    named = [_load_other(requests, entry, is_visible) for entry in entries[:MAX_NAMED]]
    return (*named, *map(OtherChange, entries[MAX_NAMED:]))


def _load_other(requests: RequestRepository, entry: QueueEntry, is_visible: Callable[[Request], bool]) -> OtherChange:
    try:
        other = requests.get(entry.id)
    except CorruptRequestError:
        return OtherChange(entry, is_corrupt=True)
    return OtherChange(entry, other if other and is_visible(other) else None)
