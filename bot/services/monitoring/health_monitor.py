"""Looks at clusters now and then: one that is watched every minute, telling what is worse; any other when somebody wants to see it."""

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
    """`[clusters.<name>.watch]`. *hours*: when a message may begin, "" for always."""

    channel: str
    every_s: float = 60
    hours: str = ""


IncidentNotifier = Callable[[str, str, Incident], str]
"""Has *channel* show what became of a cluster, as a new message or in the place of its own; its ts. Raise `Refused`."""


@dataclass
class HealthMonitor:
    """*seen*: called after each look. *why*: what keeps the watch from looking or telling, by cluster."""

    clusters: Mapping[ClusterName, Cluster]
    watched: Mapping[ClusterName, WatchSettings]
    sights: SnapshotRepository
    docket: RequestRepository
    tell: IncidentNotifier
    now_us: Callable[[], int]
    seen: Callable[[], object] = lambda: None
    why: dict[str, Text] = field(default_factory=dict)

    def refresh(self, name: ClusterName) -> None:
        """Look at it, unless that was done a moment ago. Nothing is judged: only the watch has seen what came before."""
        turn = self.sights.take(name, round(STALE_AFTER_S * SECOND_US))
        if turn is not None:
            try:
                self.sights.keep(turn, self._take_snapshot(name))
            finally:
                self.sights.give_back(turn)
            self.seen()

    def watch(self, name: ClusterName) -> None:
        """If it is time, and nobody else does. Raise nothing that is no mistake: `why` says it."""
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
        """Nothing is said of what one of the bot's own changes does meanwhile; only of what it leaves, and did not mean to."""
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
        """Each as soon as it can be; one that ended before anybody was to hear of it, never. A lost quorum waits for nothing."""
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
    """What is over and needs no more telling is in the ledger."""
    left = tuple(one for one in memory.incidents if one.over_us is None or (one.ts and not one.is_told))
    return replace(memory, incidents=left)
