"""What became of a cluster from look to look: what is worse than before, told once; what is well again. Pure."""

from __future__ import annotations

import json
from collections.abc import Collection, Iterator, Mapping
from dataclasses import asdict, dataclass, field, replace
from typing import Any

from bot.approvals.repository import BOT
from bot.core.action import Json, Severity
from bot.core.events import Event, EventType
from bot.core.i18n import Text
from bot.core.plan import Plan
from bot.services.monitoring.snapshot import MARGIN, OFF, STATUS, HealthIssue, HealthSnapshot, decode_issue

_RANK = (Severity.BAD, Severity.WARNING)


@dataclass(frozen=True)
class IncidentEntry:
    """A trouble that was told, or will be. *over_us*: since when it was not seen any more."""

    trouble: HealthIssue
    since_us: int
    over_us: int | None = None


@dataclass(frozen=True)
class Incident:
    """What went wrong together, and has one message. *verdict*: of the cluster, when the last of it changed.

    *ts*: of the message, "" before there is one. *is_told*: whether it shows this.
    """

    began_us: int
    lines: tuple[IncidentEntry, ...]
    verdict: Text
    ts: str = ""
    is_told: bool = False

    @property
    def over_us(self) -> int | None:
        """When the last of it was over; None: it is not."""
        ends = [line.over_us for line in self.lines if line.over_us is not None]
        return max(ends) if len(ends) == len(self.lines) else None

    def has_open_issue(self, about: str) -> bool:
        return any(line.trouble.about == about and line.over_us is None for line in self.lines)

    @property
    def level(self) -> Severity:
        """Of the worst that was ever in it."""
        return min((line.trouble.level for line in self.lines), key=rank)


@dataclass(frozen=True)
class MonitorState:
    """*suspected*: what was seen once, and when. *missed*: what was told, and once not seen. *meant*: what a plan left so.

    *judged_us*: of the last look that counted.
    """

    judged_us: int = 0
    suspected: Mapping[str, int] = field(default_factory=dict)
    missed: tuple[str, ...] = ()
    meant: tuple[str, ...] = ()
    incidents: tuple[Incident, ...] = ()

    @property
    def text(self) -> str:
        """`read(memory.text) == memory`."""
        return json.dumps(asdict(self))


def decode_state(text: str) -> MonitorState:
    document = json.loads(text) if text else {}
    made = {name: tuple(document.get(name, ())) for name in ("missed", "meant")}
    return MonitorState(
        **{**document, **made, "incidents": tuple(map(_decode_incident, document.get("incidents", ())))}
    )


def expected_issues(plans: Collection[Plan]) -> frozenset[str]:
    """What those that were done to the end said would be so: it is no news to who approved them."""
    stopped = {f"{OFF} {plan.rests_on['node']}" for plan in plans if (plan.action, plan.verb) == ("corosync", "stop")}
    margins = {MARGIN for plan in plans if plan.after and plan.after.quorate and plan.after.survives == 0}
    return frozenset(stopped | margins)


def update_incidents(memory: MonitorState, sight: HealthSnapshot, meant: Collection[str] = ()) -> MonitorState:
    """After *sight*. A thing counts when it was seen twice, and is over when it was twice not seen."""
    told = [line.trouble.about for one in memory.incidents for line in one.lines if line.over_us is None]
    new = [trouble for trouble in sight.troubles if trouble.about not in {*told, *memory.meant}]
    unmeant = [trouble for trouble in new if trouble.about not in meant]
    missed = tuple(about for about in told if not sight.may_still_have(about))
    over = set(missed) & set(memory.missed)
    incidents = tuple(_resolve(one, over, sight) for one in memory.incidents)
    sure = [IncidentEntry(one, memory.suspected[one.about]) for one in unmeant if one.about in memory.suspected]
    return MonitorState(
        sight.at_us,
        {one.about: sight.at_us for one in unmeant if one.about not in memory.suspected},
        tuple(about for about in missed if about not in over),
        (
            *(one for one in memory.meant if sight.may_still_have(one)),
            *(one.about for one in new if one.about in meant),
        ),
        _add_entries(incidents, tuple(sure), sight) if sure else incidents,
    )


def transition_events(cluster: str, before: MonitorState, after: MonitorState) -> Iterator[Event]:
    """What the ledger says of the way from one to the other."""
    were = {(one.began_us, line.trouble.about): line.over_us for one in before.incidents for line in one.lines}
    for one in after.incidents:
        new = [line for line in one.lines if (one.began_us, line.trouble.about) not in were]
        over = [line for line in one.lines if line.over_us and were.get((one.began_us, line.trouble.about), 0) is None]
        for kind, lines in ((EventType.INCIDENT_BEGAN, new), (EventType.INCIDENT_OVER, over)):
            if lines:
                about: list[Json] = [line.trouble.about for line in lines]
                said = [line.trouble.text.render("en") for line in lines]
                detail: dict[str, Json] = {"about": about, "seen": "; ".join(said), "began_us": one.began_us}
                yield Event(kind, BOT, cluster, outcome=str(one.level), detail=detail)


def _resolve(incident: Incident, over: Collection[str], sight: HealthSnapshot) -> Incident:
    if not any(line.over_us is None and line.trouble.about in over for line in incident.lines):
        return incident
    lines = tuple(
        replace(line, over_us=sight.at_us) if line.over_us is None and line.trouble.about in over else line
        for line in incident.lines
    )
    return replace(incident, lines=lines, verdict=sight.verdicts[STATUS].text, is_told=False)


def _add_entries(
    incidents: tuple[Incident, ...], lines: tuple[IncidentEntry, ...], sight: HealthSnapshot
) -> tuple[Incident, ...]:
    """A message that is only changed calls nobody: so only what was seen together is told together."""
    verdict = sight.verdicts[STATUS].text
    of = [(line, _related_incident(incidents, line)) for line in lines]
    found = tuple(_extend(one, [line for line, cause in of if cause is one], verdict) for one in incidents)
    new = tuple(line for line, cause in of if cause is None)
    return (*found, Incident(sight.at_us, new, verdict)) if new else found


def _related_incident(incidents: tuple[Incident, ...], line: IncidentEntry) -> Incident | None:
    """The incident that had just begun when this was first seen, unless this is worse."""
    last = next((one for one in incidents if one.began_us == line.since_us and one.over_us is None), None)
    return last if last and rank(line.trouble.level) >= rank(last.level) else None


def _extend(incident: Incident, lines: list[IncidentEntry], verdict: Text) -> Incident:
    if not lines:
        return incident
    return replace(incident, lines=(*incident.lines, *lines), verdict=verdict, is_told=False)


def rank(level: Severity) -> int:
    """The worst is 0."""
    return _RANK.index(level) if level in _RANK else len(_RANK)


def _decode_incident(document: dict[str, Any]) -> Incident:
    lines = tuple(
        IncidentEntry(decode_issue(one["trouble"]), one["since_us"], one["over_us"]) for one in document["lines"]
    )
    return Incident(**{**document, "lines": lines, "verdict": Text(**document["verdict"])})
