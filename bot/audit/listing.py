"""A page of the ledger, and one event of it, as they are told. Pure."""

from __future__ import annotations

import json
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, replace
from datetime import tzinfo

from bot.action import Cell, Code, Finding, Json, Level, Report, Table
from bot.attached import Turn
from bot.audit.particulars import particulars
from bot.inquiry import Entry, Page
from bot.kind_words import MEANINGS
from bot.moments import local
from bot.names import ClusterName
from bot.text import Text, same

COUNTED = 1000
LONGEST = 120
PRINTED_MOST = 2_000


@dataclass(frozen=True)
class Reader:
    """*zone* None: that of this machine. *names*: of the accounts."""

    zone: tzinfo | None
    names: Mapping[str, str]

    def time(self, at_us: int) -> str:
        try:
            return local(at_us, self.zone).strftime("%Y-%m-%d %H:%M:%S")
        except (ValueError, ArithmeticError, OSError, TypeError):  # somebody wrote no time there
            return str(at_us)

    def name(self, actor: str) -> str:
        return self.names.get(actor) or actor


def listed(page: Page, count: int | None, again: str, reader: Reader) -> Report:
    """*count*: of all that fit, more than COUNTED for more; None on later pages. *again*: the same question, as a line."""
    shown = str(count) if count is not None and count <= COUNTED else f"{COUNTED}+"
    shown += "+" if page.looked_back_us is not None else ""
    headline = EVENTS.fill(count=shown) if count is not None else OLDER_ONES.fill(span=_span(page, reader))
    columns = (SEQ, WHEN.fill(zone=zone_name(reader.zone)), WHO, WHAT, CLUSTER, OUTCOME, PARTICULARS)
    table = Table(columns, tuple(_row(entry, reader) for entry in page.entries))
    return Report(
        Level.NOTE,
        headline if page.entries else NOTHING,
        findings=tuple(_looked_back(page, reader)),
        tables=(table,) if page.entries else (),
        next=(ONE_OF_THEM,) if page.entries else (),
        turns=tuple(_turns(page, again)),
        data={"events": [data(entry) for entry in page.entries], "older": page.older, "newer": page.newer},
    )


def not_shown(report: Report, closed: Mapping[ClusterName, Text]) -> Report:
    hidden = (Finding(Level.NOTE, NOT_SHOWN.fill(cluster=name, why=why)) for name, why in closed.items())
    return replace(report, findings=(*report.findings, *hidden))


def one(entry: Entry, problem: str | None, reader: Reader, printed: str | None = "") -> Report:
    """*printed*: by the step whose end it tells."""
    pairs: list[tuple[Text, Cell]] = [
        (WHEN.fill(zone=zone_name(reader.zone)), reader.time(entry.at_us)),
        (WHO, who(entry.actor, reader)),
        (WHAT, _meaning(entry.kind)),
    ]
    more = ((CLUSTER, entry.cluster), (ACTION, entry.action), (REQUEST, entry.request_id), (OUTCOME, entry.outcome))
    pairs += [(label, value) for label, value in more if value]
    pairs += [(CHAIN, AS_WRITTEN)] if problem is None else []
    detail = json.dumps(entry.detail, indent=2, ensure_ascii=False) if entry.detail else entry.body
    found = [Finding(Level.BAD, ALTERED.fill(seq=entry.seq, problem=problem))] if problem else []
    found += [Finding(Level.NOTE, ERASED)] if printed == "" and prints(entry) else []
    story = (ITS_STORY.fill(id=entry.request_id),) if entry.request_id else ()
    return Report(
        Level.BAD if problem else Level.NOTE,
        EVENT.fill(seq=entry.seq, kind=entry.kind),
        tuple(pairs),
        findings=tuple(found),
        code=(Code(DETAIL, detail), *_end(printed or "", entry.seq)),
        next=story,
        data={**data(entry), "hash": entry.hash, "prev_hash": entry.prev_hash, "problem": problem},
    )


def prints(entry: Entry) -> bool:
    """Whether it tells the end of a step that printed something."""
    output = entry.detail.get("output")
    return isinstance(output, dict) and bool(output.get("digest") and output.get("bytes"))


def _end(printed: str, seq: int) -> Iterable[Code]:
    before = len(printed) - PRINTED_MOST
    if printed:
        yield Code(PRINTED_BEFORE.fill(count=before, seq=seq) if before > 0 else PRINTED, printed[-PRINTED_MOST:])


def who(actor: str, reader: Reader) -> str:
    name = reader.names.get(actor)
    return f"{name} ({actor})" if name else actor


def data(entry: Entry) -> dict[str, Json]:
    """As the body has it."""
    return {
        "seq": entry.seq,
        "at_us": entry.at_us,
        "kind": entry.kind,
        "actor": entry.actor,
        "cluster": entry.cluster,
        "action": entry.action,
        "request_id": entry.request_id,
        "outcome": entry.outcome,
        "detail": dict(entry.detail),
    }


def zone_name(zone: tzinfo | None) -> Text:
    return same(str(zone)) if zone is not None else HERE


def _row(entry: Entry, reader: Reader) -> tuple[Cell, ...]:
    return (
        str(entry.seq),
        reader.time(entry.at_us),
        reader.name(entry.actor),
        entry.kind,
        entry.cluster or "",
        entry.outcome or "",
        particulars(entry, LONGEST),
    )


def _turns(page: Page, again: str) -> Iterable[Turn]:
    if page.newer is not None:
        yield Turn(NEWER, f"{again} --after {page.newer}")
    if page.older is not None:
        yield Turn(OLDER, f"{again} --before {page.older}")
    yield Turn(FILTER, again, has_form=True)


def _span(page: Page, reader: Reader) -> str:
    if not page.entries:
        return ""
    return f"{reader.time(page.entries[-1].at_us)} – {reader.time(page.entries[0].at_us)}"


def _looked_back(page: Page, reader: Reader) -> Iterable[Finding]:
    if page.looked_back_us is not None:
        yield Finding(Level.NOTE, LOOKED_BACK.fill(time=reader.time(page.looked_back_us)))


def _meaning(kind: str) -> Text:
    meaning = MEANINGS.get(kind)
    return MEANS.fill(kind=kind, meaning=meaning) if meaning else same(kind)


EVENTS = Text(en="Events: {count}, the newest first", fr="Événements : {count}, les plus récents d'abord")
OLDER_ONES = Text(en="Events of {span}", fr="Événements de {span}")
NOTHING = Text(code="audit.no-events", en="Nothing like that happened", fr="Rien de tel ne s'est passé")
EVENT = Text(en="Event {seq}: {kind}", fr="Événement {seq} : {kind}")
MEANS = Text(en="{kind}: {meaning}", fr="{kind} : {meaning}")
HERE = Text(en="local time", fr="heure locale")
SEQ = Text(en="No.", fr="N°")
WHEN = Text(en="When ({zone})", fr="Quand ({zone})")
WHO = Text(en="Who", fr="Qui")
WHAT = Text(en="What", fr="Quoi")
CLUSTER = Text(en="Cluster", fr="Cluster")
ACTION = Text(en="Action", fr="Action")
REQUEST = Text(en="Request", fr="Demande")
OUTCOME = Text(en="Outcome", fr="Issue")
PARTICULARS = Text(en="Particulars", fr="Détails")
DETAIL = Text(en="All that is recorded of it", fr="Tout ce qui en est enregistré")
PRINTED = Text(en="What it printed", fr="Ce qu'elle a affiché")
PRINTED_BEFORE = Text(
    en="The end of what it printed. The {count} characters before this, on the bot's server: pve-cluster-bot audit show {seq} --output",
    fr="La fin de ce qu'elle a affiché. Les {count} caractères précédents, sur le serveur du bot : pve-cluster-bot audit show "
    "{seq} --output",
)
ERASED = Text(
    code="audit.output-erased",
    en="What it printed was erased: who did that, and why, is told by its request",
    fr="Ce qu'elle a affiché fut effacé : par qui, et pourquoi, sa demande le dit",
)
CHAIN = Text(en="In the ledger", fr="Dans le registre")
AS_WRITTEN = Text(en="as it was written", fr="tel qu'il fut écrit")
ALTERED = Text(
    code="audit.event-altered",
    en="Event {seq} is not as it was written: {problem}",
    fr="L'événement {seq} n'est pas tel qu'il fut écrit : {problem}",
)
ITS_STORY = Text(en="Its request: /pve-cluster audit request {id}", fr="Sa demande : /pve-cluster audit request {id}")
ONE_OF_THEM = Text(
    en="All of one: /pve-cluster audit show NO.; a request from its beginning: /pve-cluster audit request ID",
    fr="Tout d'un seul : /pve-cluster audit show N° ; une demande depuis le début : /pve-cluster audit request ID",
)
OLDER = Text(en="Older", fr="Plus anciens")
NEWER = Text(en="Newer", fr="Plus récents")
FILTER = Text(en="Filter…", fr="Filtrer…")
LOOKED_BACK = Text(
    code="audit.scan-limit",
    en="Looked back to {time}: what is older is looked at with “Older”, or with since: and until:",
    fr="Recherché jusqu'au {time} : plus ancien, avec « Plus anciens », ou avec since: et until:",
)
NOT_SHOWN = Text(
    code="audit.cluster-hidden",
    en="Those of {cluster} are not shown to you. {why}",
    fr="Ceux de {cluster} ne vous sont pas montrés. {why}",
)
