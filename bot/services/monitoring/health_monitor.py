"""Poll watched clusters and announce incidents; refresh other clusters on demand."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field, replace

import structlog

from bot.approvals.repository import RequestRepository
from bot.approvals.request import Request, State
from bot.commands.gather import FactCollector
from bot.commands.processor import Cluster
from bot.core.i18n import Text, UserError
from bot.core.names import ClusterName
from bot.core.time_windows import is_within
from bot.core.units import SECOND_US
from bot.services.monitoring import snapshot
from bot.services.monitoring.incidents import (
    Incident,
    MonitorState,
    expected_issues,
    transition_events,
    update_incidents,
)
from bot.services.monitoring.repository import MonitorLease, SnapshotRepository
from bot.services.monitoring.snapshot import QUORUM, HealthSnapshot

log = structlog.get_logger()
STALE_AFTER_S = 120.0
ENDED = (State.SUCCEEDED, State.FAILED, State.ABORTED, State.RECONCILED)
MAX_RECENT_REQUESTS = 20


@dataclass(frozen=True)
class WatchSettings:
    """The `[clusters.<name>.watch]` table. `hours` limits when new alerts are posted; "" means always."""

    channel: str
    every_s: float = 60
    hours: str = ""


IncidentNotifier = Callable[[str, str, Incident], str]
"""Post or update an incident's message, given channel and cluster. Return its ts or raise `UserError`."""


@dataclass
class HealthMonitor:
    """The poller of cluster health.

    Attributes:
        seen: Called after each poll.
        why: The error that currently blocks polling or alerting, by cluster.
    """

    clusters: Mapping[ClusterName, Cluster]
    watched: Mapping[ClusterName, WatchSettings]
    sights: SnapshotRepository
    docket: RequestRepository
    tell: IncidentNotifier
    now_us: Callable[[], int]
    seen: Callable[[], object] = lambda: None
    why: dict[str, Text] = field(default_factory=dict)

    def refresh(self, name: ClusterName) -> None:
        """Replace a stale snapshot. Incidents are not updated, because that needs consecutive polls."""
        turn = self.sights.take(name, round(STALE_AFTER_S * SECOND_US))
        if turn is not None:
            try:
                self.sights.keep(turn, self._take_snapshot(name))
            finally:
                self.sights.give_back(turn)
            self.seen()

    def watch(self, name: ClusterName) -> None:
        """Poll a cluster if it is due and no other replica is polling it. Record expected errors in `why`."""
        try:
            turn = self.sights.take(name, round(self.watched[name].every_s * SECOND_US))
            if turn is not None:
                self._poll(turn, self.watched[name])
        except UserError as refused:
            log.warning("the watch waits", cluster=name, why=str(refused))
            self.why[name] = refused.text
        else:
            self.why.pop(name, None)

    def _poll(self, turn: MonitorLease, watched: WatchSettings) -> None:
        try:
            now = self._take_snapshot(ClusterName(turn.cluster))
            turn, before = self._evaluate(turn, now), turn.memory
            if self.sights.keep(turn, now, [*transition_events(turn.cluster, before, turn.memory)]):
                self.seen()
                self._notify(turn, watched)
        finally:
            self.sights.give_back(turn)

    def _take_snapshot(self, name: ClusterName) -> HealthSnapshot:
        at_us = self.now_us()
        return snapshot.build_snapshot(FactCollector(self.clusters[name].nodes).gather(snapshot.Facts), at_us)

    def _evaluate(self, turn: MonitorLease, now: HealthSnapshot) -> MonitorLease:
        """Update the incidents, ignoring snapshots taken during a run and issues that a plan predicted."""
        if self.docket.find((State.RUNNING,), cluster=turn.cluster, limit=1):
            return turn
        ended = [one for one in self._finished_requests(turn.cluster) if (one.ended_us or 0) > turn.memory.judged_us]
        if any((one.ended_us or 0) >= now.at_us for one in ended):
            return turn
        meant = expected_issues([one.plan for one in ended if _is_done(one)])
        return replace(turn, memory=update_incidents(turn.memory, now, meant))

    def _finished_requests(self, cluster: str) -> list[Request]:
        return self.docket.find(ENDED, cluster=cluster, limit=MAX_RECENT_REQUESTS)

    def _notify(self, turn: MonitorLease, watched: WatchSettings) -> None:
        """Post or update incident messages.

        During quiet hours only a loss of quorum is posted. An incident that ends before it is posted is skipped.
        """
        is_quiet = bool(watched.hours) and not is_within(watched.hours, self.now_us())
        for one in turn.memory.incidents:
            waits = one.over_us is not None or (is_quiet and not one.has_open_issue(QUORUM))
            if not one.is_told and (one.ts or not waits):
                ts = self.tell(watched.channel, turn.cluster, one)
                turn = replace(turn, memory=_replace_incident(turn.memory, one, replace(one, ts=ts, is_told=True)))
                self.sights.keep(turn)
        self.sights.keep(replace(turn, memory=_drop_resolved(turn.memory)))


def _is_done(request: Request) -> bool:
    return request.state is State.SUCCEEDED or (request.state is State.RECONCILED and request.did is True)


def _replace_incident(memory: MonitorState, old: Incident, new: Incident) -> MonitorState:
    return replace(memory, incidents=tuple(new if one is old else one for one in memory.incidents))


def _drop_resolved(memory: MonitorState) -> MonitorState:
    """Forget resolved incidents whose message needs no update. They remain in the ledger."""
    left = tuple(one for one in memory.incidents if one.over_us is None or (one.ts and not one.is_told))
    return replace(memory, incidents=left)
