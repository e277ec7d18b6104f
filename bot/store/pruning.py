"""The oldest events out of the database: into a sealed file that is read back first, and then nothing but those."""

from __future__ import annotations

import json
from collections.abc import Callable, Collection, Mapping
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import Any

from sqlalchemy import Connection, Engine, and_, delete, func, insert, or_, select, text

from bot.checkpoint import Signed, Signer
from bot.event import Event, Kind
from bot.request import BUSY, OPEN
from bot.store.archives import Archive, archives, start
from bot.store.checkpoints import signed_of
from bot.store.engine import reading, writing
from bot.store.holds import HELD, holds
from bot.store.ledger import append
from bot.store.seal import Seal
from bot.store.stated import CARRIED, stated_in
from bot.store.tables import (
    CHAIN,
    audit_anchor,
    audit_archive,
    audit_checkpoint,
    audit_event,
    audit_head,
    feed,
    request,
)
from bot.text import Refused, Text

RECEIPTS = "receipts"


@dataclass(frozen=True)
class Segment:
    """The rows *from_seq* to the end of *signed*, all to be taken out at once."""

    from_seq: int
    signed: Signed

    @property
    def to_seq(self) -> int:
        return self.signed.checkpoint.size

    @property
    def events(self) -> int:
        return self.to_seq - self.from_seq + 1

    @property
    def file_name(self) -> str:
        return f"audit-{self.from_seq:09}-{self.to_seq:09}.jsonl"


@dataclass(frozen=True)
class SqlPruning:
    """*signer*: whose seal the archive has. *feeds*: those of the configuration, none of which loses an event."""

    engine: Engine
    now_us: Callable[[], int]
    signer: Signer
    feeds: Collection[str] = ()

    def segment(self, before_us: int) -> Segment:
        """As much as can go of what happened before that moment. Raise `Refused`, with what keeps it, if nothing can."""
        with reading(self.engine) as connection:
            first = start(connection).frontier.size + 1
            kept, why = min(self._keepers(connection), key=lambda one: one[0])
            signed = _last_checkpoint(connection, min(kept, _until(connection, before_us)), first)
            if signed is not None:
                return Segment(first, signed)
            limited = _last_checkpoint(connection, _until(connection, before_us), first) is not None
        raise Refused(NOTHING.fill(why=why if limited else NONE_SO_OLD))

    def seal(self, segment: Segment, path: Path, file_sha256: str, actor: str) -> None:
        """It is in the file at *path*: say so, take it out, and record that, in one transaction.

        Raise `Refused` if it must stay after all, because of what was said meanwhile.
        """
        with writing(self.engine) as connection:
            head = connection.execute(select(audit_head).where(audit_head.c.chain == CHAIN).with_for_update()).one()
            kept, why = min(self._keepers(connection), key=lambda one: one[0])
            if kept < segment.to_seq or start(connection).frontier.size + 1 != segment.from_seq:
                raise Refused(NOTHING.fill(why=why))
            if connection.dialect.name == "postgresql":
                connection.execute(text("SET LOCAL statement_timeout = 0"))
            sealed = _archive(connection, segment, path, file_sha256)
            values = {**asdict(sealed), "carried": json.dumps(sealed.carried)}
            connection.execute(insert(audit_archive).values(values))
            connection.execute(delete(audit_event).where(_within(segment)))
            seal = Seal.of(sealed, self.signer, head.hash)
            append(connection, Event(Kind.AUDIT_PRUNED, actor, outcome="pruned", detail=seal.detail), self.now_us())

    def _keepers(self, connection: Connection) -> list[tuple[int, Text]]:
        """Up to which number each thing lets events go."""
        found = [(_last_size(connection, self.signer) - 1, UNSIGNED)]
        found += [(first - 1, HELD.fill(what=what)) for what, first in holds(connection).items()]
        found += [(_open(connection) - 1, STILL_OPEN)]
        sent = {row.name: row.kept_seq for row in connection.execute(select(feed.c.name, feed.c.kept_seq))}
        found += [(sent.get(name, 0), NOT_SENT.fill(feed=name)) for name in self.feeds]
        given = select(audit_anchor.c.number).where(audit_anchor.c.target == RECEIPTS)
        return found + [(number, NO_RECEIPT) for number in connection.execute(given).scalars()]


def _within(segment: Segment) -> Any:
    return and_(audit_event.c.chain == CHAIN, audit_event.c.seq.between(segment.from_seq, segment.to_seq))


def _until(connection: Connection, before_us: int) -> int:
    """The last event before that moment."""
    own = select(func.max(audit_event.c.seq)).where(audit_event.c.chain == CHAIN, audit_event.c.at_us < before_us)
    return int(connection.execute(own).scalar_one() or 0)


def _last_size(connection: Connection, signer: Signer) -> int:
    """Of its checkpoints: before the first one the ledger does not name its key."""
    own = select(func.max(audit_checkpoint.c.size)).where(audit_checkpoint.c.key_id == signer.key_id)
    return int(connection.execute(own).scalar_one() or 0)


def _open(connection: Connection) -> int:
    """The first event of those requests that are not over; past the end if there is none."""
    live = or_(request.c.state.in_(sorted({*OPEN, *BUSY})), and_(request.c.by_glass, request.c.reviewed_by == ""))
    own = audit_event.c.request_id.in_(select(request.c.id).where(live))
    return int(connection.execute(select(func.min(audit_event.c.seq)).where(own)).scalar_one() or 2**62)


def _last_checkpoint(connection: Connection, until: int, first: int) -> Signed | None:
    column = audit_checkpoint.c
    query = select(audit_checkpoint).where(column.size <= until, column.size >= first)
    found = connection.execute(query.order_by(column.number.desc()).limit(1)).one_or_none()
    return signed_of(found) if found else None


def _archive(connection: Connection, segment: Segment, path: Path, file_sha256: str) -> Archive:
    one, first = segment.signed.checkpoint, start(connection)
    last = audit_event.c.at_us
    at_us = connection.execute(select(last).where(audit_event.c.seq == one.size)).scalar_one()
    carried = _carried(connection, segment)
    return Archive(
        one.size, segment.from_seq, first.hash, one.head_hash, at_us, one.root, file_sha256, str(path), carried
    )


def _carried(connection: Connection, segment: Segment) -> Mapping[str, Any]:
    """Keys, what owners took on, which requests began: all that verifying later rows needs of these and those before."""
    [*before] = archives(connection)
    carried: dict[str, Any] = {**before[-1].carried} if before else {"keys": [], "recovered": [], "requests": []}
    carried["deployment"] = segment.signed.checkpoint.deployment
    kinds = (Kind.AUDIT_KEY_CHANGED, Kind.AUDIT_RECOVERED, Kind.REQUEST_CREATED)
    query = select(audit_event.c.kind, audit_event.c.body).where(_within(segment), audit_event.c.kind.in_(kinds))
    # In batches, so that the transaction is never idle for long.
    with connection.execute(query.order_by(audit_event.c.seq), execution_options={"yield_per": 1000}) as rows:
        for kind, body in rows:
            name, value = _carries(kind, json.loads(body))
            carried[name].append(value)
    return carried | _configured(connection, segment)


def _configured(connection: Connection, segment: Segment) -> dict[str, Any]:
    """What the configuration was at its end, if it says so: a start compares with that."""
    query = select(audit_event.c.body).where(_within(segment), audit_event.c.kind == Kind.CONFIG_CHANGED)
    body = connection.execute(query.order_by(audit_event.c.seq.desc()).limit(1)).scalar_one_or_none()
    stated = stated_in(body)
    return {CARRIED: stated} if stated else {}


def _carries(kind: str, body: Mapping[str, Any]) -> tuple[str, Any]:
    if kind == Kind.REQUEST_CREATED:
        return "requests", body["request_id"]
    if kind == Kind.AUDIT_KEY_CHANGED:
        return "keys", body["detail"]["public"]
    return "recovered", {**body["detail"], "seq": body["seq"]}


NOTHING = Text(en="Nothing is taken out: {why}", fr="Rien n'est retiré : {why}")
NONE_SO_OLD = Text(
    en="no checkpoint that is so old has events that are still here",
    fr="aucun point de contrôle aussi ancien n'a d'événements encore ici",
)
UNSIGNED = Text(
    en="what follows must be in a later checkpoint first: pve-cluster-bot audit checkpoint --config F",
    fr="la suite doit d'abord être dans un point de contrôle ultérieur : pve-cluster-bot audit checkpoint --config F",
)
STILL_OPEN = Text(
    en="a request that is so old is not over, or waits for its review",
    fr="une demande aussi ancienne n'est pas finie, ou attend sa revue",
)
NOT_SENT = Text(
    en="{feed} does not have these events yet: see /readyz for what keeps it",
    fr="{feed} n'a pas encore ces événements : voyez /readyz pour ce qui le retient",
)
NO_RECEIPT = Text(
    en="the receipts of destructive runs are not given yet: a running bot does that",
    fr="les reçus des opérations destructrices ne sont pas encore donnés : un bot en service s'en charge",
)
