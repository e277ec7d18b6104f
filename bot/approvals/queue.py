"""The execution order of approved requests: emergencies first, then by approval, side by side unless they conflict."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from dataclasses import dataclass

from bot.approvals.repository import QueueEntry
from bot.approvals.request import State
from bot.core.claims import conflicts, overrules

MAX_ORDINARY_RUNS = 4  # per cluster, so that its slow guests leave workers for the other clusters


@dataclass(frozen=True)
class Turn:
    """What stands between a request and its run.

    Attributes:
        ahead: The requests that it waits for, running ones first.
        overruled: The runs that it stops. One is also `ahead` if its current step has to end first.
        is_at_limit: Whether it waits only because `MAX_ORDINARY_RUNS` are running, which are then `ahead`.
    """

    ahead: tuple[QueueEntry, ...] = ()
    overruled: tuple[QueueEntry, ...] = ()
    is_at_limit: bool = False

    def runs_to_stop(self, id_: str) -> list[QueueEntry]:
        """Return the runs that this request has to stop now. It stops none while it waits for anything else."""
        if any(entry not in self.overruled for entry in self.ahead):
            return []
        return [entry for entry in self.overruled if id_ not in entry.overruled_by]


def find_runnable(
    line: Sequence[QueueEntry], at_us: int, live: Collection[str] = (), resting: Collection[str] = ()
) -> list[QueueEntry]:
    """Return the requests to start now: orphaned runs, then the approved ones whose turn has come.

    Args:
        line: The queue.
        at_us: The current time.
        live: IDs of requests that a worker is handling.
        resting: IDs of requests waiting for a retry. Others may overtake them.
    """
    skipped = {*live, *resting}
    runnable = [entry for entry in line if entry.state is State.RUNNING and entry.id not in skipped]
    waiting = [entry for entry in line if _is_due(entry, at_us) and entry.id not in skipped]
    for entry, turn in _take_turns(line, waiting, live):
        if not turn.ahead or turn.runs_to_stop(entry.id):
            runnable.append(entry)
    return runnable


def find_turn(line: Sequence[QueueEntry], target: QueueEntry, at_us: int) -> Turn:
    """Return what a request waits for at `at_us`. One that is still pending is treated as the latest approval."""
    others = [entry for entry in line if entry.cluster == target.cluster and entry.id != target.id]
    waiting = [entry for entry in others if _is_due(entry, at_us)]
    return next(turn for entry, turn in _take_turns(others, [*waiting, target]) if entry is target)


def check_holders(line: Sequence[QueueEntry], target: QueueEntry) -> Turn:
    """Return the request's turn with regard only to the runs that hold claims, whoever else waits."""
    ahead, overruled = [], []
    for holder in sorted(_list_holders(line), key=_queue_order):
        if holder.cluster != target.cluster or holder.id == target.id:
            continue
        claims = holder.claims
        if holder.state is State.RUNNING and overrules(target.claims, claims):
            overruled.append(holder)
            claims = holder.claims_once_stopped
        if conflicts(claims, target.claims):
            ahead.append(holder)
    return Turn(tuple(ahead), tuple(overruled))


def find_predecessor(line: Sequence[QueueEntry], id_: str) -> QueueEntry | None:
    """Return the first request that an approved one waits for once all cooldowns have ended, if any."""
    target = next((entry for entry in line if entry.id == id_), None)
    if target is None or target.state is not State.APPROVED:
        return None
    all_due_us = max(entry.not_before_us or 0 for entry in line)
    return next(iter(find_turn(line, target, all_due_us).ahead), None)


def _take_turns(
    line: Sequence[QueueEntry], waiting: Sequence[QueueEntry], live: Collection[str] = ()
) -> list[tuple[QueueEntry, Turn]]:
    """Go through the waiting requests in order. Each either starts, or keeps its place ahead of later ones."""
    starting = [entry for entry in line if entry.state is State.APPROVED and entry.id in live]
    holders = _list_holders(line)
    queued: list[QueueEntry] = []
    turns = []
    for entry in sorted(waiting, key=_queue_order):
        turn = _next_turn(holders, entry, starting, queued)
        if not turn.ahead:
            starting.append(entry)
        elif all(other.state is not State.INDETERMINATE for other in turn.ahead):  # that can last for days
            queued.append(entry)
        turns.append((entry, turn))
    return turns


def _next_turn(
    holders: Sequence[QueueEntry], entry: QueueEntry, starting: Sequence[QueueEntry], queued: Sequence[QueueEntry]
) -> Turn:
    held = check_holders(holders, entry)
    # An emergency that has to wait must not keep another from running.
    earlier = [other for other in starting if other.is_urgent] if entry.is_urgent else [*starting, *queued]
    rivals = [other for other in earlier if other.cluster == entry.cluster and conflicts(other.claims, entry.claims)]
    ahead = (*held.ahead, *rivals)
    if ahead or entry.is_urgent:
        return Turn(ahead, held.overruled)

    running = [other for other in holders if other.state is State.RUNNING]
    ordinary = [other for other in (*running, *starting) if other.cluster == entry.cluster and not other.is_urgent]
    if len(ordinary) >= MAX_ORDINARY_RUNS:
        return Turn(tuple(sorted(ordinary, key=_queue_order)), is_at_limit=True)
    return Turn()


def _list_holders(line: Sequence[QueueEntry]) -> list[QueueEntry]:
    return [entry for entry in line if entry.holds_cluster]


def _is_due(entry: QueueEntry, at_us: int) -> bool:
    return entry.state is State.APPROVED and (entry.not_before_us or 0) <= at_us


def _queue_order(entry: QueueEntry) -> tuple[bool, bool, bool, int, str]:
    """Put a rollout's child last, because it gives way to every other request."""
    return (not entry.is_urgent, entry.is_child, entry.state is State.PENDING, entry.approved_us or 0, entry.id)
