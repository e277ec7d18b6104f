"""Keep one alert for a node that fails repeatedly, and limit its notifications. No I/O."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from dataclasses import replace

from bot.cluster.health._open_measures import RECOVERY
from bot.cluster.health.host.previous_boot import UNCLEAN_RESTART
from bot.core.i18n import Text, join_texts
from bot.core.timeparse import format_timestamp
from bot.core.units import MINUTE_US
from bot.services.monitoring._absence_effects import SETTLE_US, follows_from_absence, open_entries
from bot.services.monitoring._outage_alert import follow_outage, merge_incidents
from bot.services.monitoring.incidents import FailureSeries, Incident, IncidentEntry, MonitorState
from bot.services.monitoring.snapshot import (
    CEPH,
    MARGIN,
    OFF,
    QUORUM,
    SILENT_KINDS,
    HealthIssue,
    HealthSnapshot,
    freeze_text,
)

_HOUR_US = 60 * MINUTE_US
_POSTS_PER_HOUR = 3
_POSTS_KEPT = 10
_NODES_SHOWN = 3
_MIN_PATIENCE_US = 5 * MINUTE_US
_MAX_PATIENCE_US = 10 * MINUTE_US
_JITTER_US = 2 * MINUTE_US  # polls see the start and the end of an issue late
_PAST_EVENTS = frozenset({UNCLEAN_RESTART, "was-off"})  # reported for a day, so that their lasting means nothing
# Worse than an absence, but each failure can bring them again. Kinds, or whole keys.
_CLUSTER_COMPLICATIONS = frozenset(
    {
        *(QUORUM, MARGIN, "congested", "parted", "pmxcfs-sync", "ha-master", "replication-reconnect"),
        *("ceph-unresponsive", f"{CEPH} PG_AVAILABILITY", f"{CEPH} PG_DEGRADED", f"{CEPH} SLOW_OPS"),
    }
)
_NODE_COMPLICATIONS = frozenset({RECOVERY, "ha-recovery", "start-failed", "units", "bond", "replication"})


def follow_failures(memory: MonitorState, current: HealthSnapshot) -> MonitorState:
    """Do what `follow_outage` does, and treat the failures of a flapping node as one outage."""
    memory = _count_failures(memory, current)
    for series in memory.failures:
        memory = replace(memory, incidents=_reopen(memory.incidents, series, current))
    memory = follow_outage(memory, current)
    incidents = []
    for incident in memory.incidents:
        limited = _limit_notifications(incident, memory.failures, current)
        incidents.append(_with_recurrences(limited, memory.failures))
    failures = tuple(_with_closed_alert(series, incidents) for series in memory.failures)
    return replace(memory, incidents=tuple(incidents), failures=failures)


def forget_failures(memory: MonitorState, nodes: Collection[str]) -> MonitorState:
    """Stop following nodes. Their alerts keep the count, but not "stays down", which nothing would retract."""
    final = [replace(series, is_down=False) if series.node in nodes else series for series in memory.failures]
    incidents = tuple(_with_recurrences(incident, final) for incident in memory.incidents)
    return replace(memory, incidents=incidents, failures=tuple(series for series in final if series.node not in nodes))


def _count_failures(memory: MonitorState, current: HealthSnapshot) -> MonitorState:
    known = {series.node: series for series in memory.failures if 0 <= current.at_us - series.seen_down_us < _HOUR_US}
    absences: dict[str, list[IncidentEntry]] = {node: [] for node in known}
    for line in open_entries(memory):
        if line.trouble.kind in SILENT_KINDS and not _is_loss_of_contact(line.trouble, current):
            absences.setdefault(line.trouble.subjects[0], []).append(line)
    failures = []
    for node, lines in absences.items():
        if any(line.is_snoozed for line in lines):
            continue  # planned reboots are no failures
        series = known.get(node)
        seen = [line for line in lines if _is_present(line, current)]
        if series and series.is_down:
            is_down = any(line.trouble.about not in memory.missed for line in lines)
            series = replace(series, seen_down_us=current.at_us) if is_down else _as_returned(series)
        elif series and seen:
            series = _as_failed_again(series, seen[-1], current.at_us)
        elif seen:
            series = FailureSeries(node, seen[0].since_us, seen[0].since_us, current.at_us)
        if series:
            failures.append(_with_posts(series, memory.incidents, current))
    return replace(memory, failures=tuple(failures))


def _is_loss_of_contact(issue: HealthIssue, current: HealthSnapshot) -> bool:
    """Return whether a node is one of several whose state no member can tell."""
    return issue.kind in SILENT_KINDS and issue.kind != OFF and issue.is_severe and len(current.mute) > 1


def _is_present(line: IncidentEntry, current: HealthSnapshot) -> bool:
    return any(issue.about == line.trouble.about for issue in current.troubles)


def _as_returned(series: FailureSeries) -> FailureSeries:
    length_us = series.seen_down_us - series.latest_us if series.count > 1 else 0
    return replace(series, is_down=False, longest_us=max(series.longest_us, length_us))


def _as_failed_again(series: FailureSeries, line: IncidentEntry, at_us: int) -> FailureSeries:
    """Count a recurrence. Its entry is that of the previous failure if only one poll found the node back."""
    latest_us = line.since_us if line.since_us > series.seen_down_us else at_us
    return replace(series, count=series.count + 1, is_down=True, latest_us=latest_us, seen_down_us=at_us)


def _stays_down(series: FailureSeries) -> bool:
    patience_us = min(max(_MIN_PATIENCE_US, series.longest_us + _JITTER_US), _MAX_PATIENCE_US)
    return series.is_down and series.seen_down_us - series.latest_us >= patience_us


def _is_unsettled(series: FailureSeries, at_us: int) -> bool:
    return at_us - series.seen_down_us < SETTLE_US and not _stays_down(series)


def _is_absence(line: IncidentEntry, series: FailureSeries) -> bool:
    return line.trouble.kind in SILENT_KINDS and line.trouble.subjects[0] == series.node


def _is_alert_of(incident: Incident, series: FailureSeries) -> bool:
    return any(_is_absence(line, series) for line in incident.lines)


def _came_with(line: IncidentEntry, series: FailureSeries, current: HealthSnapshot) -> bool:
    issue = line.trouble
    if line.is_snoozed or line.since_us < series.first_us - _JITTER_US or _is_loss_of_contact(issue, current):
        return False
    if issue.kind in _NODE_COMPLICATIONS:
        return series.node in issue.subjects
    if not _CLUSTER_COMPLICATIONS.isdisjoint({issue.kind, issue.about}):
        return line.since_us <= series.seen_down_us + _JITTER_US
    return follows_from_absence(line, {series.node}, current.troubles)


def _signature(issue: HealthIssue) -> str:
    return f"{issue.about} {issue.level.value}"


def _with_posts(series: FailureSeries, incidents: Sequence[Incident], current: HealthSnapshot) -> FailureSeries:
    """Record what earlier polls have delivered. A message that Slack refused does not count."""
    posts = dict(series.posts)
    announced = set(series.announced)
    for incident in incidents:
        lines = [line for line in incident.lines if _came_with(line, series, current)]
        if incident.ts and lines:
            posts.setdefault(incident.ts, current.at_us)
            announced.update(_signature(line.trouble) for line in lines if not (line.is_due or line.is_held))
    return replace(series, posts=dict([*posts.items()][-_POSTS_KEPT:]), announced=tuple(sorted(announced)))


def _posts_left(series: FailureSeries, at_us: int) -> int:
    return _POSTS_PER_HOUR - sum(at_us - posted_us < _HOUR_US for posted_us in series.posts.values())


def _reopen(incidents: tuple[Incident, ...], series: FailureSeries, current: HealthSnapshot) -> tuple[Incident, ...]:
    """Merge all that a node's failures have raised into its alert, even if that was resolved."""
    is_single_failure = series.count == 1 and _posts_left(series, current.at_us) > 0
    if is_single_failure or not _is_unsettled(series, current.at_us):
        return incidents

    def is_part(incident: Incident) -> bool:
        has_effect = any(line.over_us is None and _came_with(line, series, current) for line in incident.lines)
        has_past_absence = any(line.over_us is not None and _is_absence(line, series) for line in incident.lines)
        return has_effect or (has_past_absence and bool(incident.ts))

    parts = [*filter(is_part, incidents)]
    if all(part.over_us is not None for part in parts):
        return incidents
    messages = {ts for incident in incidents for ts in (incident.ts, *incident.earlier)}
    if series.closed_alert and series.closed_alert.ts not in messages:
        parts.append(series.closed_alert)
    alert = merge_incidents(sorted(parts, key=lambda part: part.began_us)) if len(parts) > 1 else parts[0]
    lines = [_as_recurrence(line, series, current) for line in alert.lines if not _is_stale(line, series)]
    return (*(incident for incident in incidents if incident not in parts), replace(alert, lines=tuple(lines)))


def _is_stale(line: IncidentEntry, series: FailureSeries) -> bool:
    """Return whether an issue ended before the latest failure. Another node's absence ties that node to the alert."""
    is_other_absence = line.trouble.kind in SILENT_KINDS and not _is_absence(line, series)
    return line.over_us is not None and line.over_us < series.latest_us and not is_other_absence


def _as_recurrence(line: IncidentEntry, series: FailureSeries, current: HealthSnapshot) -> IncidentEntry:
    """Flag the news that an outage would only edit in, since nobody may be watching this alert."""
    if line.over_us is not None or series.count == 1 or not _came_with(line, series, current):
        return line
    if line.trouble.kind == RECOVERY and _signature(line.trouble) not in series.announced:
        return replace(line, is_due=True)
    is_down_again = _is_absence(line, series) and series.latest_us == current.at_us
    return replace(line, is_held=True) if is_down_again and not line.is_due else line


def _limit_notifications(incident: Incident, failures: Sequence[FailureSeries], current: HealthSnapshot) -> Incident:
    if not incident.ts:
        return incident
    unsettled = [series for series in failures if _is_unsettled(series, current.at_us)]
    limited = replace(incident, lines=tuple(_hold_or_release(line, unsettled, current) for line in incident.lines))
    if any(issue.is_severe for issue in limited.unannounced):  # the new message reports the held issues too
        return replace(limited, lines=tuple(replace(line, is_held=False) for line in limited.lines))
    return limited


def _hold_or_release(line: IncidentEntry, unsettled: Sequence[FailureSeries], current: HealthSnapshot) -> IncidentEntry:
    if line.over_us is not None or not (line.is_due or line.is_held):
        return line
    causes = [series for series in unsettled if _came_with(line, series, current)]
    nodes = {series.node for series in unsettled}
    if not causes and line.trouble.kind == CEPH and follows_from_absence(line, nodes, current.troubles):
        causes = [*unsettled]  # the daemons of several nodes
    if line.is_held:
        has_lasted = not causes and line.resolution is None
        return replace(line, is_held=False, is_due=True) if has_lasted else line
    if not causes or any(_may_notify(line, series, nodes, current) for series in causes):
        return line
    return replace(line, is_due=False, is_held=line.trouble.kind not in _PAST_EVENTS)


def _may_notify(line: IncidentEntry, series: FailureSeries, nodes: set[str], current: HealthSnapshot) -> bool:
    """Decide for one of the failing `nodes`. A state that is worse than any before notifies beyond the limit."""
    issue = line.trouble
    is_new = _signature(issue) not in series.announced
    is_absence = _is_absence(line, series)
    is_effect = follows_from_absence(line, nodes, current.troubles)
    is_worse = issue.is_severe if is_absence else not is_effect
    if is_new and is_worse:
        return True
    posts_left = _posts_left(series, current.at_us)
    if series.count == 1 or issue.kind == QUORUM or (is_new and issue.is_severe):
        return posts_left > 0
    # Once the team knows that the node flaps, the last message of the hour is saved for news.
    return is_absence and not line.is_worse and posts_left > (0 if series.count == 2 else 1)


def _with_recurrences(incident: Incident, failures: Sequence[FailureSeries]) -> Incident:
    flapping = [series for series in failures if series.count > 1 and _is_alert_of(incident, series)]
    if not flapping:
        return incident
    sentences = []
    for series in sorted(flapping, key=lambda series: not _stays_down(series))[:_NODES_SHOWN]:
        template = _STAYS_DOWN if _stays_down(series) else _RECURRENCES
        sentences.append(template.format(node=series.node, n=series.count, since=format_timestamp(series.first_us)))
    text = freeze_text(join_texts(sentences, ". "))
    return incident if text == incident.recurrences else replace(incident, recurrences=text, is_told=False)


def _with_closed_alert(series: FailureSeries, incidents: Sequence[Incident]) -> FailureSeries:
    for incident in reversed(incidents):
        if incident.ts and _is_alert_of(incident, series):
            return replace(series, closed_alert=incident if incident.over_us is not None else None)
    return series


_RECURRENCES = Text("{node} has failed {n} times since {since}")
_STAYS_DOWN = Text("{node} has failed {n} times since {since}, and now stays down")
