"""Apply snoozes and acknowledgements to the open incidents. No I/O."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace
from functools import cached_property

from bot.cluster.health.brief import is_data_risk
from bot.core.action import Finding, Severity
from bot.core.units import SECOND_US
from bot.services.monitoring._absence_effects import SETTLE_US, follows_from_absence, open_entries
from bot.services.monitoring._flapping import forget_failures
from bot.services.monitoring.incidents import IncidentEntry, MonitorState
from bot.services.monitoring.snapshot import (
    CEPH,
    OFF,
    QUORUM,
    SILENT_KINDS,
    STATUS,
    HealthIssue,
    HealthSnapshot,
    freeze_text,
)
from bot.services.monitoring.snoozes import Snooze, is_snoozed, note_for


def apply_snoozes(memory: MonitorState, snoozes: Sequence[Snooze], current: HealthSnapshot) -> MonitorState:
    """Mark each open issue. One that is no longer snoozed becomes due."""
    marker = _Marker(memory, snoozes, current)
    incidents = []
    for incident in memory.incidents:
        lines = tuple(marker.mark(line) if line.over_us is None else line for line in incident.lines)
        incidents.append(replace(incident, lines=lines, is_told=incident.is_told and lines == incident.lines))
    memory = replace(memory, incidents=tuple(incidents))
    # Forget that a snoozed node has flapped, so that whatever outlasts the snooze notifies at once.
    nodes = _snoozed_nodes(memory, snoozes)
    return forget_failures(memory, nodes) if nodes else memory


def _snoozed_nodes(memory: MonitorState, snoozes: Sequence[Snooze]) -> set[str]:
    """Return those of the recently failed nodes whose absence is snoozed."""
    failed = {series.node for series in memory.failures}
    if any(snooze.is_for_cluster for snooze in snoozes):
        return failed
    issues = [line.trouble for line in open_entries(memory) if line.is_snoozed]
    silent = {issue.subjects[0] for issue in issues if issue.kind in SILENT_KINDS}
    return failed & (silent | {snooze.node for snooze in snoozes})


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
        of_nodes = [snooze for snooze in snoozes if snooze.node]
        for group in (*([snooze] for snooze in of_nodes), of_nodes):
            if group and self._follows_from(line, {snooze.node for snooze in group}):
                return min(group, key=lambda snooze: snooze.until_us)
        of_cluster = next((snooze for snooze in snoozes if snooze.is_for_cluster), None)
        issue = line.trouble
        if of_cluster is None or issue.kind == QUORUM:
            return None
        text = issue.text.format(check=issue.subjects[0]) if issue.kind == CEPH else issue.text
        if not is_data_risk(Finding(issue.level, text.with_code(issue.code or "watch.ongoing"))):
            return of_cluster
        members = self.current.observed.online if self.current.observed else ()
        return of_cluster if self._follows_from(line, {*members, *self._away, *issue.subjects}) else None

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
