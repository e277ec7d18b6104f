"""Apply snoozes and acknowledgements to the open incidents. No I/O."""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from functools import cached_property

from bot.cluster.health.brief import is_data_risk
from bot.cluster.health.ceph.status import CEPH
from bot.cluster.health.corosync.membership import QUORUM
from bot.cluster.health.declaration import OFF
from bot.core.action import Finding, Severity
from bot.core.units import DAY_US, SECOND_US
from bot.services.monitoring.absence_effects import (
    SETTLE_US,
    follows_from_absence,
    is_part_of_any_outage,
    note_absences,
    open_entries,
)
from bot.services.monitoring.flapping import forget_failures, is_occurrence
from bot.services.monitoring.incidents import FailureSeries, IncidentEntry, MonitorState
from bot.services.monitoring.snapshot import SILENT_KINDS, STATUS, HealthIssue, HealthSnapshot
from bot.services.monitoring.snoozes import Snooze, is_snoozed, note_for
from bot.services.monitoring.stored_findings import freeze_text


def apply_snoozes(memory: MonitorState, snoozes: Sequence[Snooze], current: HealthSnapshot) -> MonitorState:
    """Mark each open issue. One that is no longer snoozed becomes due."""
    memory = _note_cluster_snooze(note_absences(memory, current), snoozes, current)
    marker = _Marker(memory, snoozes, current)
    incidents = []
    for incident in memory.incidents:
        lines = tuple(marker.mark(line) if line.over_us is None else line for line in incident.lines)
        incidents.append(replace(incident, lines=lines, is_told=incident.is_told and lines == incident.lines))
    memory = replace(memory, incidents=tuple(incidents))
    # Forget that a snoozed problem has flapped, so that whatever outlasts the snooze notifies at once.
    return forget_failures(memory, lambda series: _is_series_snoozed(series, memory, snoozes, current))


def _note_cluster_snooze(memory: MonitorState, snoozes: Sequence[Snooze], current: HealthSnapshot) -> MonitorState:
    """Update `snoozed_since_us`. A renewal replaces the stored snooze, and must not start the first day again."""
    of_cluster = next((snooze for snooze in snoozes if snooze.is_for_cluster), None)
    if of_cluster is None:
        return replace(memory, snoozed_since_us=0)
    since_us = memory.snoozed_since_us or of_cluster.since_us
    return replace(memory, snoozed_since_us=min(since_us, current.at_us))  # the clock may be reset


def _cluster_snooze_covers_death(node: str, memory: MonitorState, current: HealthSnapshot) -> bool:
    """After its first day, a cluster's snooze covers the death of a node only if that is known to have no guests."""
    if not memory.snoozed_since_us:
        return False
    if current.at_us - memory.snoozed_since_us < DAY_US:
        return True
    guests = next((figures.guests for figures in current.figures.nodes if figures.name == node), None)
    return guests is not None and guests["total"] == 0


def _is_series_snoozed(
    series: FailureSeries, memory: MonitorState, snoozes: Sequence[Snooze], current: HealthSnapshot
) -> bool:
    if series.node:
        has_own_snooze = any(snooze.node == series.node for snooze in snoozes)
        if has_own_snooze or _cluster_snooze_covers_death(series.node, memory, current):
            return True
    return any(line.is_snoozed and is_occurrence(line, series) for line in open_entries(memory))


@dataclass(frozen=True)
class _Marker:
    memory: MonitorState
    snoozes: Sequence[Snooze]
    current: HealthSnapshot

    def mark(self, line: IncidentEntry) -> IncidentEntry:
        issue = line.trouble
        if line.is_snoozed and issue.about in self.memory.missed:
            return line  # it seems to be over, so the end of its snooze is no news yet
        in_force = [snooze for snooze in self.snoozes if not self._is_suspended(snooze, line)]
        marks = [snooze for snooze in in_force if not line.is_worse or snooze.since_us >= line.since_us]
        if not is_snoozed(issue, marks) and (wider := self._wider_snooze(line, in_force)):
            marks.append(replace(wider, about=issue.about, level=issue.level))
        note = note_for(issue, marks)
        is_silent = is_snoozed(issue, marks)
        return replace(
            line,
            note=freeze_text(note) if note else None,
            is_snoozed=is_silent,
            is_due=(line.is_due or line.is_snoozed) and not is_silent,
            is_held=line.is_held and not is_silent,
        )

    def _is_suspended(self, snooze: Snooze, line: IncidentEntry) -> bool:
        is_in_advance = bool(snooze.node or snooze.is_for_cluster) and snooze.since_us < line.since_us
        return is_in_advance and self._lacks_quorum

    @cached_property
    def _lacks_quorum(self) -> bool:
        """Whether quorum is lost, or no node can show it. One poll alone proves neither."""
        confirmed = {line.trouble.about for line in open_entries(self.memory)}
        for issue in self.current.troubles:
            if issue.kind == QUORUM:
                return QUORUM in confirmed and not is_snoozed(issue, self.snoozes)
        observed = self.current.observed
        is_unknown = observed.tolerance is None if observed else self.current.verdicts[STATUS].level is Severity.UNKNOWN
        silent = {issue.about for issue in self.current.troubles if issue.kind in SILENT_KINDS}
        is_confirmed = silent.intersection(self.memory.suspected) <= confirmed
        return is_unknown and is_confirmed and len(silent) > 1  # a single host has no quorum to lose

    def _wider_snooze(self, line: IncidentEntry, snoozes: Sequence[Snooze]) -> Snooze | None:
        """Return the snooze of a node or of the cluster that covers an issue."""
        of_nodes = [snooze for snooze in snoozes if snooze.node and self._is_at_work(snooze.node, snooze, line)]
        for group in (*([snooze] for snooze in of_nodes), of_nodes):
            if group and self._follows_from(line, {snooze.node for snooze in group}):
                return min(group, key=lambda snooze: snooze.until_us)
        of_cluster = next((snooze for snooze in snoozes if snooze.is_for_cluster), None)
        issue = line.trouble
        if of_cluster is None or issue.kind == QUORUM:
            return None
        if self._is_death(issue) and not _cluster_snooze_covers_death(issue.subjects[0], self.memory, self.current):
            return None
        text = issue.text.format(check=issue.subjects[0]) if issue.kind == CEPH else issue.text
        if not is_data_risk(Finding(issue.level, text.with_code(issue.code or "watch.ongoing"))):
            return of_cluster
        members = self.current.observed.online if self.current.observed else ()
        nodes = {node for node in (*members, *self._away, *issue.subjects) if self._is_at_work(node, of_cluster, line)}
        return of_cluster if self._follows_from(line, nodes) else None

    def _is_death(self, issue: HealthIssue) -> bool:
        """Return whether the issue is about a node that neither the bot nor the other members hear from."""
        if issue.kind not in SILENT_KINDS:
            return False
        node = issue.subjects[0]
        online = self.current.observed.online if self.current.observed else {}
        return node not in self.current.figures.responding and not online.get(node)

    def _is_at_work(self, node: str, snooze: Snooze, line: IncidentEntry) -> bool:
        """Return whether the work on a snoozed node can explain an issue, given when that began."""
        away_us = self.memory.away_us.get(node, 0)
        if is_part_of_any_outage(line.trouble) or line.since_us <= away_us + SETTLE_US:
            return True
        if away_us >= snooze.since_us:
            return False  # the node had come back and settled
        # The node has not left yet. It may be about to, or be rewired while it runs.
        return not line.trouble.is_severe or self.current.at_us < snooze.since_us + SETTLE_US

    def _follows_from(self, line: IncidentEntry, nodes: set[str]) -> bool:
        is_ceph_recovering = line.is_snoozed and line.trouble.kind == CEPH
        were_away = is_ceph_recovering or not nodes.isdisjoint(self._away)
        return follows_from_absence(line, nodes, self._other_causes(line), were_away=were_away)

    def _other_causes(self, line: IncidentEntry) -> list[HealthIssue]:
        """Leave out the issues that are unconfirmed, or were reported before this one began."""
        return [other.trouble for other in open_entries(self.memory) if other.since_us >= line.since_us]

    @cached_property
    def _away(self) -> set[str]:
        """The nodes that are offline, or have only just returned."""
        lines = [line for incident in self.memory.incidents for line in incident.lines]
        recent = [line.trouble for line in lines if line.over_us in {None, self.current.at_us}]
        offline = {issue.subjects[0] for issue in (*recent, *self.current.troubles) if issue.kind == OFF}
        uptimes_s = self.current.observed.uptime_s if self.current.observed else {}
        return offline | {node for node, uptime_s in uptimes_s.items() if uptime_s * SECOND_US < SETTLE_US}
