"""Keep one incident for an outage, and keep what it states true of the latest snapshot. No I/O."""

from collections.abc import Sequence
from dataclasses import replace

from bot.cluster.health.corosync.membership import MARGIN, QUORUM
from bot.cluster.health.ha.unrestored import NOT_RESTORED
from bot.cluster.health.host.previous_boot import UNCLEAN_RESTART
from bot.cluster.health.nodes.shutdown import SHUTDOWN
from bot.cluster.health.open_measures import RECOVERY
from bot.core.down_guests import is_down_guest
from bot.core.units import HOUR_US
from bot.services.monitoring.incidents import Incident, IncidentEntry, MonitorState
from bot.services.monitoring.resolution import describe_resolution
from bot.services.monitoring.snapshot import (
    SILENT_KINDS,
    STATUS,
    WORSE,
    HealthIssue,
    HealthSnapshot,
    follows_from_outage,
)

# An outage lasts as long as an issue of one of these kinds is open.
OUTAGE_KINDS = frozenset({*SILENT_KINDS, SHUTDOWN, RECOVERY, QUORUM, "split", "forced", "ha-fence", "ha-recovery"})
_FURTHER_EFFECTS = frozenset({UNCLEAN_RESTART, "was-off", "start-failed", "osd-down", "replication-reconnect"})
_CLUSTER_WIDE_EFFECTS = ("ha-", "ceph", "replication")
_NEED_QUORUM = frozenset({"forced", "ha-fence", "ha-recovery", "ha-master"})
_GUEST_CHANGE = "guest "
_REPAIRS = ("corosync ", "daemon ", _GUEST_CHANGE)
_EFFECTS_WITHIN_US = HOUR_US  # a node that stays off for weeks does not explain every later fault


def is_outage(incident: Incident) -> bool:
    return any(line.trouble.kind in OUTAGE_KINDS for line in incident.lines)


def follow_outage(memory: MonitorState, current: HealthSnapshot) -> MonitorState:
    """Merge the incidents of an outage, including those that an earlier release stored, and restate their issues."""
    incidents = memory.incidents
    parts = _outage_parts(incidents)
    if len(parts) > 1:
        incidents = (*(incident for incident in incidents if incident not in parts), merge_incidents(parts))
    return replace(memory, incidents=tuple(_restate(incident, current) for incident in incidents))


def _alerting(incident: Incident) -> list[IncidentEntry]:
    return [line for line in incident.lines if line.over_us is None and not line.is_snoozed]


def _outage_parts(incidents: Sequence[Incident]) -> list[Incident]:
    causes = [line for incident in incidents for line in _alerting(incident) if line.trouble.kind in OUTAGE_KINDS]

    def is_part(incident: Incident) -> bool:
        return any(_belongs_to(line, cause) for line in _alerting(incident) for cause in causes)

    return sorted(filter(is_part, incidents), key=lambda incident: incident.began_us)


def _belongs_to(line: IncidentEntry, cause: IncidentEntry) -> bool:
    issue = line.trouble
    if issue.kind in OUTAGE_KINDS:
        return True
    if issue.kind == MARGIN:  # an older lack of margin would outlast the outage
        return line.since_us >= cause.since_us
    if not 0 <= line.since_us - cause.since_us <= _EFFECTS_WITHIN_US:
        return False
    if not (follows_from_outage(issue) or issue.kind in _FURTHER_EFFECTS):
        return False
    if issue.kind.startswith(_CLUSTER_WIDE_EFFECTS) or not (issue.subjects and cause.trouble.subjects):
        return True
    nodes = {*issue.subjects, *(issue.subject.nodes if issue.subject else ())}
    return not nodes.isdisjoint(cause.trouble.subjects)


def merge_incidents(parts: Sequence[Incident]) -> Incident:
    """Continue the latest message. An issue that was never posted is due, which gives the outage a new message."""
    newest = parts[-1]
    posted = sorted((part for part in parts if part.ts), key=lambda part: (len(part.ts), part.ts))
    lines: list[IncidentEntry] = []
    for part in parts:
        reopened = {line.trouble.about for line in part.lines}
        lines = [line for line in lines if line.over_us is None or line.trouble.about not in reopened]
        for line in part.lines:
            is_news = bool(posted) and not part.ts and not _is_progress(line, posted)
            began_us = line.began_us or (0 if part is newest else part.began_us)
            lines.append(replace(line, began_us=began_us, is_due=line.is_due or (is_news and not line.is_snoozed)))
    impacts = {impact.node: impact for part in parts for impact in part.impacts}
    messages = [ts for part in posted for ts in (*part.earlier, part.ts)]
    return replace(
        posted[-1] if posted else newest,
        began_us=newest.began_us,
        lines=tuple(lines),
        impacts=tuple(impacts.values()),
        earlier=tuple(messages[:-1]),
        is_told=False,
    )


def _is_progress(line: IncidentEntry, posted: Sequence[Incident]) -> bool:
    """Return whether a new issue is what remains of a worse one, so that it needs no notification."""
    earlier_kinds = {earlier.trouble.kind for incident in posted for earlier in incident.lines}
    follows_lost_quorum = line.trouble.kind == MARGIN and not earlier_kinds.isdisjoint({QUORUM, "forced"})
    return follows_lost_quorum or line.trouble.kind == RECOVERY


def _restate(incident: Incident, current: HealthSnapshot) -> Incident:
    if incident.over_us is not None:
        return incident
    if not is_outage(incident):
        lines = tuple(_follow_repair(_confirm_guest(line, current), current) for line in incident.lines)
        return replace(incident, lines=lines, is_told=incident.is_told and lines == incident.lines)
    verdict = current.verdicts[STATUS].state
    # Figures in the text of an effect can change with each poll, and are not worth an edit of their own.
    is_edited = not incident.is_told or verdict != incident.verdict
    lines = tuple(
        _restate_entry(_confirm_guest(line, current), current, is_edited=is_edited) for line in incident.lines
    )
    nodes = {name for line in lines for name in line.trouble.subjects}
    newer_disks = tuple(node for node in current.newer_disks if node in nodes)
    refused = tuple(node for node in current.refused_overwrites if node in nodes)
    restated = replace(incident, lines=lines, verdict=verdict, newer_disks=newer_disks, refused_overwrites=refused)
    return replace(restated, is_told=incident.is_told and restated == incident)


def _confirm_guest(line: IncidentEntry, current: HealthSnapshot) -> IncidentEntry:
    """Note whether a down guest is still seen. While its node is silent, it cannot even be dismissed."""
    if line.over_us is not None or not is_down_guest(line.trouble):
        return line
    is_seen = any(topic_of(other) == topic_of(line.trouble) for other in current.troubles)
    return replace(line, is_unconfirmed=not is_seen and not _seems_over(line.trouble, current))


def _follow_repair(line: IncidentEntry, current: HealthSnapshot) -> IncidentEntry:
    """Withdraw the repair while its node cannot be checked, and offer it again once the node shows the fault."""
    issue = line.trouble
    if line.over_us is not None:
        return line
    latest = next((other for other in current.troubles if topic_of(other) == topic_of(issue)), None)
    if issue.code == NOT_RESTORED.code:  # its next step depends on the request, and on the guest's lock and status
        shown = latest or replace(issue, command="")
        return replace(line, trouble=replace(issue, text=shown.text, fix=shown.fix, command=shown.command))
    if latest and (issue.command or latest.command).startswith(_GUEST_CHANGE):  # offered only with quorum
        return replace(line, trouble=replace(issue, fix=latest.fix, command=latest.command))
    if latest is None and issue.command.startswith(_REPAIRS) and not _seems_over(issue, current):
        return replace(line, trouble=replace(issue, command=""))
    if latest and latest.command.startswith(_REPAIRS) and not issue.command:
        return replace(line, trouble=replace(issue, command=latest.command))
    return line


def _restate_entry(line: IncidentEntry, current: HealthSnapshot, *, is_edited: bool) -> IncidentEntry:
    issue = line.trouble
    if issue.follows_guests:
        return line
    latest = next((other for other in current.troubles if topic_of(other) == topic_of(issue)), None)
    if line.over_us is not None:
        return replace(line, is_outdated=latest is not None)
    if latest is None:
        is_over = _seems_over(issue, current)
        resolution = describe_resolution(issue, current, since_us=line.since_us) if is_over else None
        issue = replace(issue, command="")  # only the commands of this poll have been tried
        return replace(line, trouble=issue, resolution=resolution, is_outdated=_is_overtaken(issue, current))
    is_kept_by_node_power = issue.kind in SILENT_KINDS and (line.power or issue.subjects[0] in current.power)
    if not is_kept_by_node_power and (is_edited or issue.kind in OUTAGE_KINDS or issue.command != latest.command):
        # The code, level and subject stay, because they decide whether a later issue is worse.
        issue = replace(issue, text=latest.text.with_code(issue.code), fix=latest.fix, command=latest.command)
    return replace(line, trouble=issue, resolution=None, is_outdated=False)


def topic_of(issue: HealthIssue) -> str:
    """Return a key that is equal for the issues that state the same thing, such as that a node is missing."""
    return f"silent {issue.subjects[0]}" if issue.kind in {*SILENT_KINDS, SHUTDOWN} else issue.about


def _seems_over(issue: HealthIssue, current: HealthSnapshot) -> bool:
    """Return whether this snapshot disproves an open issue. Resolving it takes two, and the end of a run."""
    if issue.kind in SILENT_KINDS and current.observed and current.observed.online.get(issue.subjects[0]):
        return True
    return not current.may_still_have(issue.about, issue.subject.nodes if issue.subject else ())


def _is_overtaken(issue: HealthIssue, current: HealthSnapshot) -> bool:
    present = {other.about for other in current.troubles}
    if issue.kind == MARGIN or (issue.kind in _NEED_QUORUM and QUORUM in present):
        return True  # the alert states the votes, and HA does nothing without quorum
    return issue.kind in OUTAGE_KINDS and " ".join([WORSE.get(issue.kind, ""), *issue.subjects]) in present
