"""The execution order of approved requests: emergencies first, then by approval, side by side unless they conflict.

Changes to one guest keep their order, whatever the earlier one waits for. Only an urgent request passes.
"""

import math
from collections import defaultdict
from collections.abc import Collection, Iterable, Sequence
from dataclasses import dataclass, replace

from bot.approvals.repository import QueueEntry
from bot.approvals.request import State
from bot.core.claims import ClaimType, conflicts, find_crowded_nodes, overrules
from bot.core.plan import Plan
from bot.core.units import SECOND_US

MAX_ORDINARY_RUNS = 4  # per cluster, so that its slow guests leave workers for the other clusters
_UNFORESEEABLE = math.inf


@dataclass(frozen=True)
class Turn:
    """What stands between a request and its run.

    Attributes:
        ahead: The requests that it waits for, running ones first.
        overruled: The runs that it stops. One is also `ahead` if its current step has to end first.
        is_at_limit: Whether it waits only because `MAX_ORDINARY_RUNS` are running, which are then `ahead`.
        passed: For an urgent request, the earlier changes to its guests that it does not wait for.
    """

    ahead: tuple[QueueEntry, ...] = ()
    overruled: tuple[QueueEntry, ...] = ()
    is_at_limit: bool = False
    passed: tuple[QueueEntry, ...] = ()

    def runs_to_stop(self, id_: str) -> list[QueueEntry]:
        """Return the runs that this request has to stop now. It stops none while it waits for anything else."""
        if any(entry not in self.overruled for entry in self.ahead):
            return []
        return [entry for entry in self.overruled if id_ not in entry.overruled_by]


class Turns:
    """The turns of all requests at `at_us`, from one pass through the queue of each cluster that is asked for."""

    def __init__(self, line: Sequence[QueueEntry], at_us: int) -> None:
        self.line = line
        self.at_us = at_us
        self._queues: dict[str, _ClusterQueue] = {}

    def find(self, target: QueueEntry, cooldown_s: int = 0) -> Turn:
        """Return the request's turn at the end of its cooldown, if the queue stays as it is.

        A pending request counts as the latest approval, with `cooldown_s` still to come.
        """
        if target.cluster not in self._queues:
            entries = [entry for entry in self.line if entry.cluster == target.cluster]
            self._queues[target.cluster] = _ClusterQueue(entries, self.at_us)
        queue = self._queues[target.cluster]
        due_us = max(self.at_us, target.not_before_us or self.at_us + cooldown_s * SECOND_US)
        return queue.turns.get(target.id) or queue.find_turn(target, due_us)


def find_runnable(
    line: Sequence[QueueEntry], at_us: int, live: Collection[str] = (), resting: Collection[str] = ()
) -> list[QueueEntry]:
    """Return the requests to start now: orphaned runs, then the approved ones whose turn has come.

    Args:
        line: The queue.
        at_us: The current time.
        live: IDs of requests that a worker is handling.
        resting: IDs of requests waiting for a retry. Changes to other guests may overtake them.
    """
    turns: dict[str, Turn] = {}
    for cluster in {entry.cluster for entry in line}:
        turns |= _ClusterQueue([entry for entry in line if entry.cluster == cluster], at_us, live, resting).turns

    idle = [entry for entry in line if entry.id not in live and entry.id not in resting]
    runnable = [entry for entry in idle if entry.state is State.RUNNING]
    for entry in sorted(idle, key=_queue_order):
        if entry.state is State.APPROVED and (entry.not_before_us or 0) <= at_us:
            turn = turns[entry.id]
            if not turn.ahead or turn.runs_to_stop(entry.id):
                runnable.append(entry)
    return runnable


def check_claim(line: Sequence[QueueEntry], target: QueueEntry) -> Turn:
    """Return the turn by the rules that no claim may break: those of `check_holders`, and the order per guest."""
    turn = check_holders(line, target)
    others = [entry for entry in line if entry.cluster == target.cluster and entry.id != target.id]
    waiting = [entry for entry in others if entry.state is State.APPROVED]
    if target.is_urgent:
        passed = [entry for entry in waiting if _is_passed(entry, target)]
        return replace(turn, passed=tuple(sorted(passed, key=_queue_order)))
    earlier = [entry for entry in waiting if _is_earlier_change(entry, target)]
    return replace(turn, ahead=(*turn.ahead, *sorted(earlier, key=_queue_order)))


def find_ended(line: Sequence[QueueEntry], target: QueueEntry, plan: Plan) -> list[QueueEntry]:
    """Return the requests that the target's plan would end: the runs that it stops, and some that it passes.

    A passed request is superseded if it could undo the plan. So is a list that no longer fits one of its guests.
    """
    turn = check_claim(line, target)
    ended = list(turn.overruled)
    for entry in turn.passed:
        if entry.may_undo(plan) or not entry.guests <= target.guests:
            ended.append(entry)
    return ended


def check_holders(line: Sequence[QueueEntry], target: QueueEntry) -> Turn:
    """Return the request's turn with regard only to the runs that hold claims, whoever else waits."""
    ahead, overruled = [], []
    for holder in sorted(_list_holders(line), key=_queue_order):
        if holder.cluster != target.cluster or holder.id == target.id:
            continue
        claims = holder.claims
        if holder.is_background:
            if target.backup_waits.includes(claims):
                ahead.append(holder)
            continue
        is_lost_node_step = holder.state is State.INDETERMINATE and not (claims and claims.is_shared)
        if is_lost_node_step and target.id in holder.overruled_by:
            continue  # approvers let this power cut pass the step of a hung node
        if holder.state is State.RUNNING and overrules(target.claims, claims):
            overruled.append(holder)
            claims = holder.claims_once_stopped
        if conflicts(claims, target.claims):
            ahead.append(holder)
    if not ahead:
        ahead = _find_memory_rivals([entry for entry in line if entry.holds_cluster], target)
    return Turn(tuple(ahead), tuple(overruled))


class _ClusterQueue:
    """One cluster's approved requests, taken in order. Each either starts, or keeps its place ahead of later ones.

    A request holds back later changes to its guests in any case. It holds back others that it conflicts with only
    once it is ready, which means that it waits for no cooldown, retry, backup or unknown outcome, not even
    through another request.
    """

    def __init__(
        self, line: Sequence[QueueEntry], at_us: int, live: Collection[str] = (), resting: Collection[str] = ()
    ) -> None:
        self.turns: dict[str, Turn] = {}
        self._line = line
        self._holders = _list_holders(line)
        self._starting = [entry for entry in line if entry.state is State.APPROVED and entry.id in live]
        self._index = _ClaimIndex()
        self._ready_us: dict[str, float] = {entry.id: at_us for entry in self._starting}
        for entry in self._holders:
            self._ready_us[entry.id] = at_us if _occupies_worker(entry) else _UNFORESEEABLE

        for entry in sorted((entry for entry in line if entry.state is State.APPROVED), key=_queue_order):
            if entry.id not in live:
                due_us = max(at_us, entry.not_before_us or 0)
                turn = self.turns[entry.id] = self.find_turn(entry, due_us)
                ready_us = max([due_us, *(self._ready_us[other.id] for other in turn.ahead)])
                self._ready_us[entry.id] = _UNFORESEEABLE if entry.id in resting else ready_us
                if not turn.ahead and self._ready_us[entry.id] == at_us:
                    self._starting.append(entry)
            self._index.add(entry)

    def find_turn(self, entry: QueueEntry, due_us: int) -> Turn:
        # A request that is not in the queue yet would be placed before the rollout's child, and an urgent one first.
        starting = [other for other in self._starting if entry.state is State.APPROVED or not other.is_child]
        if entry.is_urgent:  # one that has to wait must not keep another from running
            turn = check_claim(self._line, entry)
            rivals = [other for other in starting if other.is_urgent and conflicts(other.claims, entry.claims)]
            passed = tuple(other for other in turn.passed if other not in rivals)
            return replace(turn, ahead=(*turn.ahead, *rivals), passed=passed)

        running = [other for other in self._holders if _occupies_worker(other)]
        ordinary = [other for other in (*running, *starting) if not other.is_urgent]
        is_at_limit = len(ordinary) >= MAX_ORDINARY_RUNS and not entry.is_thaw

        ahead = [*check_holders(self._holders, entry).ahead]
        ahead += [other for other in starting if conflicts(other.claims, entry.claims)]
        # Comparing the memory of every two queued starts is costly, and needless for one that waits anyway.
        related = self._index.find_related(entry, by_memory=not ahead and not is_at_limit)
        ahead += self._find_queued_ahead(entry, related, due_us, {other.id for other in ahead})
        if not ahead:
            ahead = _find_memory_rivals([*(other for other in self._holders if other.holds_cluster), *starting], entry)
        if not ahead and is_at_limit:
            return Turn(tuple(sorted(ordinary, key=_queue_order)), is_at_limit=True)
        return Turn(tuple(ahead))

    def _find_queued_ahead(
        self, entry: QueueEntry, related: Iterable[QueueEntry], due_us: int, known_ids: Collection[str]
    ) -> list[QueueEntry]:
        queued = []
        for other in related:
            if other.id in known_ids or (other.is_child and not entry.is_child):
                continue
            is_ready = self._ready_us[other.id] <= due_us
            if _is_earlier_change(other, entry) or (is_ready and conflicts(other.claims, entry.claims)):
                queued.append(other)
        return queued


class _ClaimIndex:
    """Waiting requests by what they claim, so that unrelated guest changes are never compared."""

    def __init__(self) -> None:
        self._entries: list[QueueEntry] = []
        self._positions: defaultdict[str, list[int]] = defaultdict(list)
        self._cluster_wide: list[int] = []

    def add(self, entry: QueueEntry) -> None:
        position = len(self._entries)
        self._entries.append(entry)
        if keys := _list_keys(entry, with_memory=True):
            for key in keys:
                self._positions[key].append(position)
        else:
            self._cluster_wide.append(position)

    def find_related(self, entry: QueueEntry, *, by_memory: bool) -> Iterable[QueueEntry]:
        """Return the requests that may conflict with this one, in the order in which they were added."""
        keys = _list_keys(entry, with_memory=by_memory)
        if not keys:
            return self._entries
        positions = set(self._cluster_wide).union(*(self._positions[key] for key in keys))
        return [self._entries[position] for position in sorted(positions)]


def _list_keys(entry: QueueEntry, *, with_memory: bool) -> frozenset[str]:
    """Return all that a guest change can conflict over, or nothing for any other change."""
    claims = entry.claims
    if claims is None or not claims.is_shared:
        return frozenset()
    keys = claims.guests | claims.resources | claims.pools
    return keys | claims.memory_nodes if with_memory else keys


def _list_holders(line: Sequence[QueueEntry]) -> list[QueueEntry]:
    """Include the backups that have released the cluster, because Proxmox VE still works on their guests."""
    return [entry for entry in line if entry.holds_cluster or entry.state is State.RUNNING]


def _find_memory_rivals(runs: Sequence[QueueEntry], target: QueueEntry) -> list[QueueEntry]:
    """Return the runs that may together leave too little memory, although each alone would leave enough."""
    others = [run for run in runs if run.cluster == target.cluster and run.id != target.id]
    crowded = find_crowded_nodes((run.claims for run in others), target.claims)
    return [run for run in others if run.claims and run.claims.memory_nodes & crowded]


def _occupies_worker(entry: QueueEntry) -> bool:
    return entry.state is State.RUNNING and not entry.is_background


def _is_earlier_change(other: QueueEntry, entry: QueueEntry) -> bool:
    if entry.is_thaw:
        return False
    return other.approval_order < entry.approval_order and not other.guests.isdisjoint(entry.guests)


def _is_passed(other: QueueEntry, urgent: QueueEntry) -> bool:
    """Include the guest changes on an emergency's nodes, because a power cut affects guests that it does not claim."""
    if urgent.claims and urgent.claims.type is ClaimType.EMERGENCY and other.claims and other.guests:
        is_on_its_nodes = bool(urgent.claims.nodes & other.claims.nodes)
        if is_on_its_nodes and other.approval_order < urgent.approval_order:
            return True
    return _is_earlier_change(other, urgent)


def _queue_order(entry: QueueEntry) -> tuple[object, ...]:
    return (not entry.is_urgent, entry.approval_order)
