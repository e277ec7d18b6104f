"""The execution order of approved requests: first approved, first run, one at a time per cluster."""

from __future__ import annotations

from collections.abc import Collection, Sequence

from bot.approvals.repository import QueueEntry
from bot.approvals.request import BUSY, State


def find_runnable(
    line: Sequence[QueueEntry], at_us: int, live: Collection[str] = (), resting: Collection[str] = ()
) -> list[QueueEntry]:
    """Return the requests to start now: orphaned runs, then the earliest approval on each idle cluster.

    Args:
        line: The queue.
        at_us: The current time.
        live: IDs of requests that a worker is handling.
        resting: IDs of requests waiting for a retry. Others may overtake them.
    """
    orphans = [entry for entry in line if entry.state is State.RUNNING and entry.id not in {*live, *resting}]
    taken = {entry.lane for entry in line if entry.state in BUSY or entry.id in live}
    waiting = [entry for entry in line if entry.state is State.APPROVED and (entry.not_before_us or 0) <= at_us]
    for entry in sorted(waiting, key=_queue_order):
        if entry.cluster not in taken and entry.id not in resting:
            taken.add(entry.cluster)
            orphans.append(entry)
    return orphans


def find_predecessor(line: Sequence[QueueEntry], id_: str) -> QueueEntry | None:
    """Return what an approved request waits for: the holder of its cluster, else an earlier approval, else None."""
    target = next((entry for entry in line if entry.id == id_), None)
    others = [entry for entry in line if target and entry.lane == target.cluster and entry.id != id_]
    if target is None or target.state is not State.APPROVED:
        return None
    holders = [entry for entry in others if entry.holds_cluster]
    before = [entry for entry in others if _queue_order(entry) < _queue_order(target)]
    return next(iter([*holders, *sorted(before, key=_queue_order)]), None)


def _queue_order(entry: QueueEntry) -> tuple[int, str]:
    return (entry.approved_us or 0, entry.id)
