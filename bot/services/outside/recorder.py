"""Read what a cluster's nodes have logged, and record the changes that bypassed the bot. Nobody is notified."""

from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace

import structlog

from bot.approvals.repository import BOT
from bot.cluster.task_records.follower import ActivityFacts, follow, select_reads
from bot.cluster.task_records.new_activity import START, NewActivity
from bot.commands.cluster_access import NodeReader
from bot.commands.reads.gather import FactCollector
from bot.core.events import Event
from bot.core.names import ClusterName, NodeName
from bot.core.units import DAY_S, SECOND_US
from bot.ledger.outside import GapCause, OutsideGap, OutsideRecord
from bot.services.outside.progress import NodeProgress, Progress, ProgressRepository
from bot.services.outside.records import build_records

log = structlog.get_logger()
_FAILURES_FOR_GAP = 2  # a read may fail once while its node shuts down


@dataclass(frozen=True)
class OutsideRecorder:
    """`recorded` is given each round's records, once they are stored."""

    cluster: ClusterName
    nodes: NodeReader
    repository: ProgressRepository
    now_us: Callable[[], int]
    every_us: int
    recorded: Callable[[Sequence[OutsideRecord]], None] = lambda _records: None

    def record_if_due(self) -> None:
        """Read the cluster, unless this or another replica has just done so."""
        lease = self.repository.take(self.cluster, self.every_us)
        if lease is None:
            return
        progress, records = self._read(lease.progress)
        events = [
            Event(record.KIND, BOT, self.cluster, outcome=record.outcome, detail=record.to_detail())
            for record in records
        ]
        self.repository.store(lease, progress, events)
        self.recorded(records)

    def _read(self, stored: Progress) -> tuple[Progress, list[OutsideRecord]]:
        now_s = self.now_us() // SECOND_US
        # A node that has left the config is not asked, but what it has already reported is still recorded.
        before = {node: NodeProgress() for node in self.nodes.names} | dict(stored)
        trails = {node: entry.trail for node, entry in before.items()}
        collector = FactCollector(self.nodes)
        facts = collector.gather_followups(ActivityFacts(), lambda _facts: select_reads(trails))
        trails, changes = follow(trails, facts, now_s)
        answering = {read.node for read in collector.seen if read.exit is not None} | collector.reader_errors.keys()

        progress = {}
        records: list[OutsideRecord] = []
        for node, entry in before.items():
            updated, gap = entry, None
            if activity := facts.activity.by_node.get(node):
                updated, gap = _note_read(node, entry, activity, now_s)
            elif node in answering:
                updated, gap = _note_failure(node, entry, now_s)
                if gap:
                    log.warning("outside changes unreadable", node=node, reason=str(facts.activity.errors.get(node)))
            on_node = [change for change in changes if change.record.node == node]
            built, allowance = build_records(on_node, entry.allowance, now_s)
            records += [gap, *built] if gap else built
            if node in self.nodes.names or not all(followed.is_judged for followed in trails[node].tasks):
                progress[node] = replace(updated, trail=trails[node], allowance=allowance)
        return progress, records


def _note_read(
    node: NodeName, entry: NodeProgress, activity: NewActivity, now_s: int
) -> tuple[NodeProgress, OutsideGap | None]:
    if entry.trail.is_new:
        earlier = OutsideGap(node=node, since_s=None, until_s=now_s, cause=GapCause.FIRST_START)
        return NodeProgress(read_s=now_s, recorded_s=now_s), earlier
    if activity.cursor == START != activity.place and not activity.has_lost_place:
        # The node has tasks but no line about them, as with journald's Storage=none. Edits cannot be seen.
        return _note_failure(node, entry, now_s)
    gap = None
    if activity.has_lost_place:
        gap = OutsideGap(node=node, since_s=entry.read_s, until_s=now_s, cause=GapCause.ROTATED)
    if activity.has_more:
        return replace(entry, failures=0, reported_s=None), gap
    return NodeProgress(read_s=now_s, recorded_s=entry.read_s), gap


def _note_failure(node: NodeName, entry: NodeProgress, now_s: int) -> tuple[NodeProgress, OutsideGap | None]:
    """Record a gap once a day. The node's place is kept, so that a later read can still catch up."""
    entry = replace(entry, failures=entry.failures + 1)
    is_reported = entry.reported_s is not None and abs(now_s - entry.reported_s) < DAY_S
    if entry.failures < _FAILURES_FOR_GAP or is_reported:
        return entry, None
    gap = OutsideGap(node=node, since_s=entry.read_s, until_s=now_s, cause=GapCause.UNREADABLE)
    return replace(entry, reported_s=now_s), gap
