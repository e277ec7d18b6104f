"""Derive incidents from successive health snapshots. No I/O."""

import json
from collections.abc import Callable, Collection, Iterator, Mapping
from dataclasses import asdict, dataclass, field, replace
from typing import Any

import msgspec

from bot.approvals.repository import BOT
from bot.cluster.health.corosync.membership import MARGIN
from bot.cluster.health.declaration import OFF, Resolution
from bot.cluster.health.open_measures import RECOVERY
from bot.core.action import Json, Severity
from bot.core.events import Event, EventType
from bot.core.i18n import Text, join_texts
from bot.core.legacy.monitoring import upgrade_impact, upgrade_state
from bot.core.plan import Plan
from bot.core.units import HOUR_US
from bot.services.monitoring.contact import Contact
from bot.services.monitoring.guest_faults import Fault, Faults
from bot.services.monitoring.resolution import cleared_guests, describe_resolution
from bot.services.monitoring.run_effects import predicts_no_margin
from bot.services.monitoring.snapshot import SILENT_KINDS, STATUS, WORSE, HealthIssue, HealthSnapshot, decode_issue

_RANK = (Severity.BAD, Severity.WARNING)
_NIGHT_US = 12 * HOUR_US
_STORAGE_KINDS = frozenset({"storage", "space", "space-full"})


@dataclass(frozen=True)
class ShownPower:
    """The reading of a BMC that an entry's text states. `state` is "" if unknown. The BMC last confirmed it `at_us`."""

    state: str
    faults: tuple[str, ...] | None = None
    has_events: bool = False
    at_us: int = field(default=0, compare=False)


@dataclass(frozen=True)
class IncidentEntry:
    """One issue in an incident.

    Attributes:
        over_us: When it was resolved.
        is_worse: Whether it is a worse state of an issue that was open, so that earlier snoozes do not cover it.
        note: Who snoozed or acknowledged it, and until when.
        is_due: Whether its snooze has ended, so that it needs a new message.
        resolution: What was observed when it was resolved. None if an earlier release resolved it. An open issue
            of an outage has one while it seems to be over.
        cleared: The guests that the issue names but no longer affects.
        began_us: When its own incident began, if that was merged into a later one. The ledger names this time.
        is_outdated: Whether later events have made its text untrue.
        is_held: Whether it is part of a series of failures, and notifies only if it lasts.
        is_unconfirmed: Whether the last poll could not see the down guest that it is about.
    """

    trouble: HealthIssue
    since_us: int
    over_us: int | None = None
    is_worse: bool = field(default=False, kw_only=True)
    note: Text | None = field(default=None, kw_only=True)
    is_snoozed: bool = field(default=False, kw_only=True)
    is_due: bool = field(default=False, kw_only=True)
    resolution: Resolution | None = field(default=None, kw_only=True)
    cleared: tuple[int, ...] = field(default=(), kw_only=True)
    power: ShownPower | None = field(default=None, kw_only=True)
    began_us: int = field(default=0, kw_only=True)
    is_outdated: bool = field(default=False, kw_only=True)
    is_held: bool = field(default=False, kw_only=True)
    is_unconfirmed: bool = field(default=False, kw_only=True)

    @property
    def outcome(self) -> Resolution:
        """What is true once it is resolved."""
        return self.resolution or describe_resolution(self.trouble)


@dataclass(frozen=True)
class NodeImpact:
    """What the failure of a node costs, as of `at_us`. `text` is None if that is unknown or not for the channel.

    Attributes:
        offers_recover: Whether plain `recover` is offered. It refuses a node that `is_on` according to its BMC.
        offers_fence: Whether `recover --fence` is offered instead.
        command: The offered command with its options.
        guests_down: How many of its guests should run and do not.
        risks_data: Whether `text` tells of lost or outdated disks.
        outlook: The names of the guests that are down, by what brings them back.
    """

    node: str
    text: Text | None = None
    offers_recover: bool = False
    at_us: int = field(default=0, compare=False)
    is_on: bool = field(default=False, kw_only=True)
    offers_fence: bool = field(default=False, kw_only=True)
    command: str = field(default="", kw_only=True)
    guests_down: int = field(default=0, kw_only=True)
    risks_data: bool = field(default=False, kw_only=True)
    outlook: Mapping[str, list[str]] = field(default_factory=dict, kw_only=True, hash=False)


@dataclass(frozen=True)
class Incident:
    """Issues that appeared together, or belong to one outage, and share one Slack message.

    Attributes:
        verdict: The cluster's quorum when the incident last changed.
        ts: The message's timestamp, or "" before it is posted.
        is_told: Whether the message is up to date.
        impacts: One for each of its nodes that is dead now.
        protections: By node, the command that keeps replication from overwriting its newer disks.
        mentions: The Slack IDs of the users and user groups that the message mentioned when it was posted.
        earlier: The timestamps of the messages that this one has replaced.
        retired: Those of `earlier` that point to this one, or cannot be edited.
        replaced_by: The current message's timestamp, in the copy that is sent to retire the message `ts`.
        newer_disks: The nodes that hold newer disks of recovered guests.
        refused_overwrites: Those of them whose `return --accept replication` would be refused.
        recurrences: How often its problems have occurred, if more than once.
    """

    began_us: int
    lines: tuple[IncidentEntry, ...]
    verdict: Text
    ts: str = ""
    is_told: bool = False
    impacts: tuple[NodeImpact, ...] = ()
    protections: Mapping[str, str] = field(default_factory=dict, kw_only=True, hash=False)
    mentions: tuple[str, ...] = field(default=(), kw_only=True)
    earlier: tuple[str, ...] = field(default=(), kw_only=True)
    retired: tuple[str, ...] = field(default=(), kw_only=True)
    replaced_by: str = field(default="", kw_only=True)
    newer_disks: tuple[str, ...] = field(default=(), kw_only=True)
    refused_overwrites: tuple[str, ...] = field(default=(), kw_only=True)
    recurrences: Text | None = field(default=None, kw_only=True)

    @property
    def unannounced(self) -> list[HealthIssue]:
        """The open issues that need a new message."""
        open_lines = (line for line in self.lines if line.over_us is None and not line.is_snoozed)
        return [line.trouble for line in open_lines if line.is_due or not self.ts]

    @property
    def over_us(self) -> int | None:
        """When the last issue was resolved, or None while one is open."""
        ends = [line.over_us for line in self.lines if line.over_us is not None]
        return max(ends) if len(ends) == len(self.lines) else None

    def has_open_issue(self, about: str) -> bool:
        return any(line.trouble.about == about and line.over_us is None for line in self.lines)

    @property
    def level(self) -> Severity:
        """The worst severity, including resolved issues."""
        return min((line.trouble.level for line in self.lines), key=rank)


@dataclass(frozen=True)
class FailureSeries:
    """The occurrences of a problem that followed each other within an hour.

    Attributes:
        node: The node, if the problem is its absence.
        about: Otherwise the problem's key. Both are empty for the loss of contact with the whole cluster.
        latest_us: When the latest failure began.
        seen_down_us: The last poll that found the problem.
        longest_us: The length of the longest recurrence that is over.
        posts: The time of each recent message about the problem, by its timestamp in Slack.
        announced: What those messages reported: each issue's key with its severity, code, guests and parts.
    """

    node: str
    first_us: int
    latest_us: int
    seen_down_us: int
    count: int = 1
    is_down: bool = True
    longest_us: int = 0
    posts: Mapping[str, int] = field(default_factory=dict)
    announced: tuple[str, ...] = ()
    about: str = field(default="", kw_only=True)


@dataclass(frozen=True)
class Shutdown:
    """A node that is not back from a clean shutdown, which was first observed `since_us` and last at `seen_us`."""

    node: str
    since_us: int
    seen_us: int


@dataclass(frozen=True)
class MonitorState:
    """The state carried from one poll of a cluster to the next.

    Attributes:
        judged_us: The time of the last evaluated snapshot.
        suspected: Issues seen only once, with the time. A poll that cannot check one keeps it.
        missed: Open issues, or faults of those that follow guests, that were absent once.
        meant: Issues that an approved plan caused on purpose, guests that were off before they were watched, and the
            nodes that have been back after an outage.
        ahead_us: How far early polls have put the watch ahead of one poll per interval.
        closed_alerts: The resolved alerts of `failures`, which a recurrence reopens.
        away_us: By node, when it was last seen offline or shutting down, or booted.
        running_guests: The guests with `onboot` that were seen running, and whose stop nothing has explained since.
        snoozed_since_us: Since when the whole cluster has been snoozed without a break, or 0.
    """

    judged_us: int = 0
    suspected: Mapping[str, int] = field(default_factory=dict)
    missed: tuple[str, ...] = ()
    meant: tuple[str, ...] = ()
    incidents: tuple[Incident, ...] = ()
    ahead_us: int = field(default=0, kw_only=True)
    failures: tuple[FailureSeries, ...] = field(default=(), kw_only=True)
    contact: Contact = field(default_factory=Contact, kw_only=True)
    shutdowns: tuple[Shutdown, ...] = field(default=(), kw_only=True)
    closed_alerts: tuple[Incident, ...] = field(default=(), kw_only=True)
    away_us: Mapping[str, int] = field(default_factory=dict, kw_only=True)
    running_guests: tuple[str, ...] = field(default=(), kw_only=True)
    snoozed_since_us: int = field(default=0, kw_only=True)

    @property
    def text(self) -> str:
        """The JSON form that `decode_state` reads."""
        return json.dumps(asdict(self))


def decode_state(text: str) -> MonitorState:
    document = upgrade_state(json.loads(text) if text else {})
    for key in ("incidents", "closed_alerts"):
        document[key] = tuple(map(_decode_incident, document.get(key, ())))
    for key in ("missed", "meant", "running_guests"):
        document[key] = tuple(document.get(key, ()))
    document["failures"] = msgspec.convert(document["failures"], tuple[FailureSeries, ...])
    document["contact"] = msgspec.convert(document.get("contact", {}), Contact)
    document["shutdowns"] = msgspec.convert(document.get("shutdowns", ()), tuple[Shutdown, ...])
    return MonitorState(**document)


def expected_issues(plans: Collection[Plan]) -> frozenset[str]:
    """Return the issues that these completed plans predicted, which need no alert."""
    stopped = {
        f"{OFF} {plan.preconditions['node']}"
        for plan in plans
        if (plan.action, plan.subcommand) == ("corosync", "stop")
    }
    # A rollout, or a plan that disrupts a node, predicts the votes during the absence, not afterwards.
    lasting = [plan for plan in plans if not (plan.scope or plan.parent or any(step.disrupts for step in plan.steps))]
    margins = {MARGIN for plan in lasting if predicts_no_margin(plan)}
    return frozenset(stopped | margins)


def update_incidents(
    memory: MonitorState,
    sight: HealthSnapshot,
    meant: Collection[str] = (),
    is_excused: Callable[[HealthIssue], bool] = lambda _issue: False,
) -> MonitorState:
    """Apply a snapshot. An issue opens when seen twice in a row and resolves when absent twice in a row.

    An excused issue does neither, because the run in progress may be causing or hiding it. An open issue that gets
    worse opens again, in a new incident. A guest that takes a reported fault to another node changes nothing.
    """
    opened: dict[str, list[HealthIssue]] = {}
    known = tuple(_update_advice(_complete(incident, sight), sight) for incident in memory.incidents)
    for line in (line for incident in known for line in incident.lines if line.over_us is None):
        opened.setdefault(line.trouble.about, []).append(line.trouble)
    reported = _reported_faults([issue for each in opened.values() for issue in each])
    new = [
        issue
        for issue in sight.troubles
        if issue.about not in memory.meant and _is_news(issue, opened.get(issue.about, []), reported)
    ]
    # A value that has dipped just below its limit is no news while the alert for that limit is open.
    new = [issue for issue in new if _worse_key(issue) not in opened or _worse_key(issue) not in sight.near_limit]
    unexpected = [issue for issue in new if issue.about not in meant and not is_excused(issue)]
    missed = tuple(dict.fromkeys(name for each in opened.values() for name in _absent(each, sight, is_excused)))
    # The alert for a node stays open until it can show what the node's recovery has left to do.
    continued = {f"{OFF} {issue.subjects[0]}" for issue in new if issue.kind == RECOVERY}
    resolved = (set(missed) & set(memory.missed)) - continued
    incidents = tuple(_resolve(_forget_parts(incident, resolved, sight), resolved, sight) for incident in known)
    confirmed = [
        IncidentEntry(issue, memory.suspected[issue.about], is_worse=issue.about in opened)
        for issue in unexpected
        if issue.about in memory.suspected
    ]
    return MonitorState(
        sight.at_us,
        {issue.about: sight.at_us for issue in unexpected if issue.about not in memory.suspected},
        tuple(about for about in missed if about not in resolved),
        (
            *(about for about in memory.meant if sight.may_still_have(about)),
            *(issue.about for issue in new if issue.about in meant),
        ),
        _add_entries(*_join_failed_night(incidents, confirmed, reported, sight.at_us), sight),
        failures=memory.failures,
        closed_alerts=memory.closed_alerts,
        away_us=memory.away_us,
        running_guests=memory.running_guests,
        snoozed_since_us=memory.snoozed_since_us,
    )


def _worse_key(issue: HealthIssue) -> str:
    return " ".join([WORSE.get(issue.kind, ""), *issue.subjects])


def transition_events(cluster: str, before: MonitorState, after: MonitorState) -> Iterator[Event]:
    """Yield ledger events for the issues that opened or resolved between two states."""
    previous = {
        (incident.began_us, line.trouble.about): line.over_us
        for incident in _unmerged(before)
        for line in incident.lines
    }
    for incident in _unmerged(after):
        new = [line for line in incident.lines if (incident.began_us, line.trouble.about) not in previous]
        over = [
            line
            for line in incident.lines
            if line.over_us and previous.get((incident.began_us, line.trouble.about), 0) is None
        ]
        for kind, lines in ((EventType.INCIDENT_BEGAN, new), (EventType.INCIDENT_OVER, over)):
            if lines:
                about: list[Json] = [line.trouble.about for line in lines]
                descriptions = dict.fromkeys(line.trouble.text.render("en") for line in lines)
                guests = {vmid for line in lines if line.trouble.subject for vmid in line.trouble.subject.guests}
                detail: dict[str, Json] = {
                    "about": about,
                    "seen": "; ".join(descriptions),
                    "began_us": incident.began_us,
                    "seen_text": _in_both_languages([line.trouble.text for line in lines]),
                    "guests": [*sorted(guests)],
                }
                if kind is EventType.INCIDENT_OVER:
                    detail["resolution"] = _in_both_languages([line.outcome.text for line in lines])
                yield Event(kind, BOT, cluster, outcome=str(incident.level), detail=detail)


def _unmerged(state: MonitorState) -> Iterator[Incident]:
    """Yield the incidents as they began, so that the events for the start and end of an issue name the same one."""
    for incident in state.incidents:
        by_start: dict[int, list[IncidentEntry]] = {}
        for line in incident.lines:
            by_start.setdefault(line.began_us or incident.began_us, []).append(line)
        for began_us, lines in by_start.items():
            yield replace(incident, began_us=began_us, lines=tuple(lines))


def _in_both_languages(texts: list[Text]) -> Json:
    distinct = {text.render("en"): text for text in texts}
    joined = join_texts(distinct.values(), "; ")
    return {"en": joined.render("en"), "fr": joined.render("fr")}


def _complete(incident: Incident, snapshot: HealthSnapshot) -> Incident:
    """Add what open issues lack to be compared, because an earlier release stored them or a read had failed."""
    current = {issue.about: issue for issue in snapshot.troubles}
    lines = []
    for line in incident.lines:
        issue = line.trouble
        latest = current.get(issue.about) if line.over_us is None else None
        if latest and issue.subject is None:
            issue = latest
        elif latest and not issue.follows_guests:
            known_kinds = {part.part_kind for part in issue.faults}
            missing = [part for part in latest.faults if part.part_kind not in known_kinds]
            issue = replace(issue, faults=(*issue.faults, *missing))
        lines.append(replace(line, trouble=issue))
    return replace(incident, lines=tuple(lines))


def _update_advice(incident: Incident, snapshot: HealthSnapshot) -> Incident:
    """Keep the open issues' buttons current. `node_power` does that for a silent node."""
    lines = []
    for line in incident.lines:
        issue = line.trouble
        latest = _latest(issue, snapshot) if line.over_us is None and issue.kind not in SILENT_KINDS else None
        if latest and (issue.updates_advice or latest.command != issue.command):
            issue = replace(issue, fix=latest.fix, command=latest.command)
        lines.append(replace(line, trouble=issue))
    return replace(incident, lines=tuple(lines), is_told=incident.is_told and tuple(lines) == incident.lines)


def _reported_faults(issues: Collection[HealthIssue]) -> dict[str, Faults]:
    kinds = {issue.kind for issue in issues if issue.follows_guests}
    return {
        kind: Faults(fault for issue in issues if issue.kind == kind for fault in issue.all_faults) for kind in kinds
    }


def _new_faults(issue: HealthIssue, reported: Mapping[str, Faults]) -> list[Fault]:
    known = reported.get(issue.kind, Faults(()))
    return [fault for fault in issue.all_faults if not known.cover(fault)]


def _is_news(issue: HealthIssue, reported: list[HealthIssue], faults: Mapping[str, Faults]) -> bool:
    """Return whether an issue is more severe, or concerns more guests or parts, than all the open ones with its key."""
    if issue.follows_guests:
        is_more_severe = bool(reported) and all(rank(issue.level) < rank(earlier.level) for earlier in reported)
        return is_more_severe or bool(_new_faults(issue, faults))
    if reported and issue.kind == "ha-fence":
        return False  # fencing is the normal sequel of the wait that was reported
    guests = {vmid for earlier in reported if earlier.subject for vmid in earlier.subject.guests}
    is_wider = issue.subject is not None and not guests.issuperset(issue.subject.guests)
    has_spread = bool(set(issue.faults).difference(*(earlier.faults for earlier in reported)))
    return is_wider or has_spread or all(issue.impact < earlier.impact for earlier in reported)


def _absent(
    issues: list[HealthIssue], snapshot: HealthSnapshot, is_excused: Callable[[HealthIssue], bool]
) -> Iterator[str]:
    """Yield the key that these open issues share, or the names of their faults, if the snapshot shows them gone."""
    last = issues[-1]
    if last.follows_guests:
        faults = ((issue, fault) for issue in issues if not is_excused(issue) for fault in issue.all_faults)
        yield from (_name(issue, fault) for issue, fault in faults if not snapshot.may_still_have_fault(issue, fault))
    elif not (snapshot.may_still_have(last.about, last.subject.nodes if last.subject else ()) or is_excused(last)):
        yield last.about
    elif latest := _latest(last, snapshot):
        read_kinds = {part.part_kind for part in latest.faults}
        for issue in issues:
            gone = [part for part in issue.faults if part.part_kind in read_kinds and part not in latest.faults]
            yield from (_part_name(issue, part) for part in gone)


def _latest(issue: HealthIssue, snapshot: HealthSnapshot) -> HealthIssue | None:
    return next((current for current in snapshot.troubles if current.about == issue.about), None)


def _part_name(issue: HealthIssue, part: Fault) -> str:
    return f"{issue.about} {part.owner}"


def _forget_parts(incident: Incident, over: Collection[str], snapshot: HealthSnapshot) -> Incident:
    """Stop naming the parts of an open issue that have recovered, so that their next failure is reported."""
    lines = []
    for line in incident.lines:
        issue = line.trouble
        left = tuple(part for part in issue.faults if _part_name(issue, part) not in over)
        if line.over_us is None and left != issue.faults and (latest := _latest(issue, snapshot)):
            level = max(issue.level, latest.level, key=rank)  # a worse state needs a message of its own
            issue = replace(latest, level=level, faults=left)
        lines.append(replace(line, trouble=issue))
    return replace(incident, lines=tuple(lines), is_told=incident.is_told and tuple(lines) == incident.lines)


def _name(issue: HealthIssue, fault: Fault) -> str:
    return " ".join([issue.about, fault.owner, fault.storage, *fault.task_nodes]) if fault.is_of_guest else issue.about


def _resolve(incident: Incident, over: Collection[str], snapshot: HealthSnapshot) -> Incident:
    ended = [line.trouble for line in incident.lines if line.over_us is None and line.trouble.about in over]
    lines = tuple(
        _describe(_resolve_entry(line, over, snapshot.at_us), snapshot, ended) if line.over_us is None else line
        for line in incident.lines
    )
    if [line.over_us for line in lines] == [line.over_us for line in incident.lines]:
        is_same = [line.cleared for line in lines] == [line.cleared for line in incident.lines]
        return replace(incident, lines=lines, is_told=incident.is_told and is_same)
    return replace(incident, lines=lines, verdict=snapshot.verdicts[STATUS].state, is_told=False)


def _describe(line: IncidentEntry, snapshot: HealthSnapshot, ended: list[HealthIssue]) -> IncidentEntry:
    if line.over_us is None:
        return replace(line, cleared=cleared_guests(line.trouble, snapshot))
    nodes = [issue.subjects[0] for issue in ended if _is_same_storage_fault(issue, line.trouble)]
    resolution = describe_resolution(line.trouble, snapshot, since_us=line.since_us, nodes=nodes)
    return replace(line, resolution=resolution, cleared=(), is_outdated=False)


def _is_same_storage_fault(issue: HealthIssue, other: HealthIssue) -> bool:
    """Return whether two issues come from one finding about a storage, which has a key for each of its nodes."""
    is_same_storage = issue.kind in _STORAGE_KINDS and issue.subjects[1:] == other.subjects[1:]
    return is_same_storage and issue.kind == other.kind and issue.text == other.text


def _resolve_entry(line: IncidentEntry, over: Collection[str], at_us: int) -> IncidentEntry:
    """Forget the guests that have recovered, so that their next failure is reported, and resolve it after the last."""
    issue = line.trouble
    if not issue.follows_guests:
        return replace(line, over_us=at_us) if issue.about in over else line
    left = tuple(fault for fault in issue.all_faults if _name(issue, fault) not in over)
    if not left:
        return replace(line, over_us=at_us)
    return replace(line, trouble=replace(issue, faults=left)) if issue.faults else line


def _join_failed_night(
    incidents: tuple[Incident, ...], lines: list[IncidentEntry], reported: Mapping[str, Faults], at_us: int
) -> tuple[tuple[Incident, ...], tuple[IncidentEntry, ...]]:
    """Add further guests to a recent alert on their storage, as each node's task ends. Also return the other lines."""
    updated, rest = [*incidents], []
    for line in lines:
        at = _night_of(updated, line, _new_faults(line.trouble, reported), at_us) if line.trouble.faults else None
        if at is None:
            rest.append(line)
        else:
            updated[at] = replace(updated[at], lines=_with_entry(updated[at].lines, line), is_told=False)
    return tuple(updated), tuple(rest)


def _night_of(incidents: list[Incident], line: IncidentEntry, faults: list[Fault], at_us: int) -> int | None:
    """Return the index of the incident to join. One guest's alert does not show that a storage fails for others."""
    causes = {(fault.storage, fault.has_failed) for fault in faults}
    alike = [
        (at, fault.owner)
        for at, incident in enumerate(incidents)
        if 0 <= at_us - incident.began_us < _NIGHT_US
        for earlier in incident.lines
        if earlier.over_us is None and not earlier.is_snoozed
        for fault in earlier.trouble.faults
        if fault.storage and causes == {(fault.storage, fault.has_failed)}
    ]
    if len({owner for _, owner in alike}) < 2:
        return None
    at = alike[-1][0]
    same_key = (earlier for earlier in incidents[at].lines if earlier.trouble.about == line.trouble.about)
    return None if any(earlier.over_us is not None or earlier.is_snoozed for earlier in same_key) else at


def _with_entry(lines: tuple[IncidentEntry, ...], new: IncidentEntry) -> tuple[IncidentEntry, ...]:
    """Add an entry, or widen the one with its key. That keeps the faults of guests that have left the node."""
    old = next((line for line in lines if line.trouble.about == new.trouble.about), None)
    if old is None:
        return (*lines, new)
    issue = replace(new.trouble, faults=tuple(dict.fromkeys((*old.trouble.all_faults, *new.trouble.faults))))
    return tuple(replace(old, trouble=issue, cleared=()) if line is old else line for line in lines)


def _add_entries(
    incidents: tuple[Incident, ...], lines: tuple[IncidentEntry, ...], snapshot: HealthSnapshot
) -> tuple[Incident, ...]:
    """Open a new incident for unrelated issues, because editing an existing message notifies nobody."""
    verdict = snapshot.verdicts[STATUS].state
    causes = [(line, _related_incident(incidents, line)) for line in lines]
    extended = tuple(
        _extend(incident, [line for line, cause in causes if cause is incident], snapshot) for incident in incidents
    )
    new = tuple(line for line, cause in causes if cause is None)
    return (*extended, Incident(snapshot.at_us, new, verdict)) if new else extended


def _related_incident(incidents: tuple[Incident, ...], line: IncidentEntry) -> Incident | None:
    """Return the open incident that began when this issue was first seen, unless this issue is more severe."""
    last = next(
        (incident for incident in incidents if incident.began_us == line.since_us and incident.over_us is None), None
    )
    if last is None or line.is_worse or rank(line.trouble.level) < rank(last.level):
        return None
    alerted = [
        earlier.trouble for earlier in last.lines if not (earlier.is_snoozed or earlier.is_held or earlier.began_us)
    ]
    return last if any(issue.is_severe >= line.trouble.is_severe for issue in alerted) else None


def _extend(incident: Incident, lines: list[IncidentEntry], snapshot: HealthSnapshot) -> Incident:
    if not lines:
        return incident
    earlier = []
    for line in incident.lines:
        # Further nodes report a shared storage: all its entries get the text that names them all.
        latest = _latest(line.trouble, snapshot)
        has_spread = latest and any(_is_same_storage_fault(latest, new.trouble) for new in lines)
        earlier.append(replace(line, trouble=latest) if latest and has_spread else line)
    return replace(incident, lines=(*earlier, *lines), verdict=snapshot.verdicts[STATUS].state, is_told=False)


def rank(level: Severity) -> int:
    """Return a sort key that puts the worst severity first."""
    return _RANK.index(level) if level in _RANK else len(_RANK)


def _decode_entry(document: dict[str, Any]) -> IncidentEntry:
    note, resolution, power = document.get("note"), document.get("resolution"), document.get("power")
    decoded = {
        "trouble": decode_issue(document["trouble"]),
        "note": note and Text(**note),
        "resolution": resolution and Resolution(Text(**resolution["text"]), resolution["is_healthy"]),
        "power": power and msgspec.convert(power, ShownPower),
        "cleared": tuple(document.get("cleared", ())),
    }
    return IncidentEntry(**{**document, **decoded})


def _decode_incident(document: dict[str, Any]) -> Incident:
    if recurrences := document.get("recurrences"):
        document = {**document, "recurrences": Text(**recurrences)}
    lines = tuple(map(_decode_entry, document["lines"]))
    lists = ("mentions", "earlier", "retired", "newer_disks", "refused_overwrites")
    ids = {name: tuple(document.get(name, ())) for name in lists}
    impacts = tuple(
        NodeImpact(**{**upgrade_impact(impact), "text": impact["text"] and Text(**impact["text"])})
        for impact in document.get("impacts", ())
    )
    return Incident(**{**document, **ids, "lines": lines, "verdict": Text(**document["verdict"]), "impacts": impacts})
