"""The audit ledger: one row per thing that happened, each bound to all before it."""

from __future__ import annotations

import json
from collections.abc import Callable, Sequence
from dataclasses import dataclass, fields
from typing import Any
from uuid import uuid4

from sqlalchemy import Connection, Engine, Select, insert, select, update
from sqlalchemy import Row as SqlRow

from bot.approvals.messages import OutboundMessage
from bot.core.action import Json
from bot.core.events import Event, EventType, canonical, chain_hash
from bot.core.i18n import Text
from bot.store.db.engine import read_tx, write_tx
from bot.store.db.errors import WRITE_DISCARDED, StorageError, display_url
from bot.store.db.outbox import encode_message
from bot.store.db.tables import CHAIN, audit_event, audit_head, outbox
from bot.store.ledger.archives import load_chain_start
from bot.store.ledger.outputs import load_output


@dataclass(frozen=True)
class LedgerRow:
    """One event as it is stored; *body* is the exact text that was hashed."""

    seq: int
    event_id: str
    at_us: int
    kind: str
    actor: str
    cluster: str | None
    action: str | None
    request_id: str | None
    outcome: str | None
    body: str
    prev_hash: str
    hash: str

    @property
    def parsed_body(self) -> dict[str, Json] | None:
        """What the body says, or None if somebody made it something else than the text of an event."""
        try:
            body = json.loads(self.body)
        except (ValueError, RecursionError):
            return None
        return body if isinstance(body, dict) else None

    @property
    def detail(self) -> Json:
        return self.parsed_body.get("detail") if self.parsed_body else None


@dataclass(frozen=True)
class VerificationResult:
    """What a check of the whole chain found: *rows* good ones, then the first *problem*, if any.

    *unread*: how many of the rows lie in archives whose files are not here; what was signed of them is.
    *excused*: the numbers of anchors of what was lost, for which somebody took responsibility.
    *keys*: the ids of those that signed it and that nobody named but the ledger itself, to which anybody could add one.
    """

    rows: int
    problem: str | None = None
    unread: int = 0
    excused: tuple[int, ...] = ()
    keys: tuple[str, ...] = ()

    @property
    def is_intact(self) -> bool:
        return self.problem is None


@dataclass(frozen=True)
class SqlLedger:
    """The ledger in a database that is at head."""

    engine: Engine
    now_us: Callable[[], int]

    def append(self, event: Event, connection: Connection) -> int:
        """Add it within the caller's transaction: it stands or falls with what it tells. Return its number."""
        return append_event(connection, event, self.now_us())

    def record(self, event: Event, letters: Sequence[OutboundMessage] = ()) -> int:
        """Add it by itself, durably, with the messages that tell of it. Raise `NotRecorded` if that cannot be done."""
        with write_tx(self.engine) as connection:
            if letters:
                connection.execute(insert(outbox), [encode_message(letter) for letter in letters])
            return self.append(event, connection)

    def page(
        self,
        *,
        kind: EventType | None = None,
        actor: str | None = None,
        cluster: str | None = None,
        action: str | None = None,
        request: str | None = None,
        since_us: int | None = None,
        until_us: int | None = None,
        before: int | None = None,
        limit: int = 50,
    ) -> list[LedgerRow]:
        """The newest *limit* that fit, oldest of them first. *until_us* and *before* (a number) are not included."""
        column = audit_event.c
        same = {"kind": kind, "actor": actor, "cluster": cluster, "action": action, "request_id": request}
        query = select_rows().where(*(column[name] == value for name, value in same.items() if value is not None))
        if since_us is not None:
            query = query.where(column.at_us >= since_us)
        if until_us is not None:
            query = query.where(column.at_us < until_us)
        if before is not None:
            query = query.where(column.seq < before)
        with read_tx(self.engine) as connection:
            found = connection.execute(query.order_by(column.seq.desc()).limit(limit)).all()
        return [decode_row(row) for row in reversed(found)]

    def row(self, seq: int) -> LedgerRow | None:
        with read_tx(self.engine) as connection:
            found = connection.execute(select_rows().where(audit_event.c.seq == seq)).one_or_none()
        return decode_row(found) if found else None

    def problem(self, row: LedgerRow) -> str | None:
        """What is wrong with *row* by itself, as the one after the row before it, or with what its step printed; or None."""
        if problem := self._check_link(row):
            return problem
        with read_tx(self.engine) as connection:
            is_so = load_output(connection, row.detail) is not None
        return None if is_so else "what it printed is not as it was kept"

    def _check_link(self, row: LedgerRow) -> str | None:
        before = self.row(row.seq - 1)
        if before is not None:
            return check_row(row, row.seq, before.hash, before.at_us)
        with read_tx(self.engine) as connection:
            first = load_chain_start(connection)
        if row.seq != first.frontier.size + 1:
            return f"gap: {row.seq - 1} is missing"
        return check_row(row, row.seq, first.hash, first.at_us)

    def verify(self) -> VerificationResult:
        """Read everything again: see `bot.store.ledger.verify`."""
        from bot.store.ledger.verify import verify_database  # which reads rows by what stands here

        return verify_database(self.engine)


def check_head(engine: Engine) -> Text | None:
    """Why no event can follow the last one, or None."""
    event, head = audit_event.c, audit_head.c
    last = select(event.seq, event.hash).where(event.chain == CHAIN).order_by(event.seq.desc()).limit(1)
    with read_tx(engine) as connection:
        led = connection.execute(select(head.seq, head.hash).where(head.chain == CHAIN)).one_or_none()
        is_last = led is not None and connection.execute(last).one_or_none() == led
    return None if is_last else HEAD_MISMATCH


# Made once: to make them anew, and to find what they were compiled to, took half the time of an append.
_HEAD_FILTER = audit_head.c.chain == CHAIN
# On PostgreSQL the head's lock puts writers in a row; on SQLite BEGIN IMMEDIATE has done it.
_LOCK_HEAD = select(audit_head).where(_HEAD_FILTER).with_for_update()
_INSERT_EVENT = insert(audit_event).execution_options(preserve_rowcount=True)
_UPDATE_HEAD = update(audit_head).where(_HEAD_FILTER)


def append_event(connection: Connection, event: Event, now_us: int) -> int:
    """Return its number. Raise `NotRecorded` if the database took it without a word, but did not keep it."""
    head = connection.execute(_LOCK_HEAD).one()
    # Never back in time, even when the clock is.
    body: dict[str, Json] = {"seq": head.seq + 1, "event_id": str(uuid4()), "at_us": max(now_us, head.at_us)}
    body |= {"kind": str(event.kind), "actor": event.actor, "cluster": event.cluster, "action": event.action}
    body |= {"request_id": event.request_id, "outcome": event.outcome}
    text = canonical({"v": 1, **body, "detail": dict(event.detail)})
    new = chain_hash(head.hash, text)
    added = connection.execute(
        _INSERT_EVENT, {"chain": CHAIN, "body": text, "prev_hash": head.hash, "hash": new, **body}
    )
    followed = connection.execute(_UPDATE_HEAD, {"seq": body["seq"], "hash": new, "at_us": body["at_us"]})
    if (added.rowcount, followed.rowcount) != (1, 1):
        raise StorageError(WRITE_DISCARDED.format(database=display_url(connection.engine.url)))
    return int(head.seq) + 1


_COLUMNS = tuple(field.name for field in fields(LedgerRow))
_IN_BODY = _COLUMNS[: _COLUMNS.index("body")]


def select_rows() -> Select[Any]:
    """All that a `Row` holds, of the one chain."""
    return select(*(audit_event.c[name] for name in _COLUMNS)).where(audit_event.c.chain == CHAIN)


def decode_row(found: SqlRow[Any]) -> LedgerRow:
    return LedgerRow(**found._mapping)


def check_row(row: LedgerRow, expected: int, previous: str, at_us: int) -> str | None:
    """What is wrong with *row* as number *expected* after a row with the hash *previous*, written at *at_us*."""
    if row.seq != expected:
        return f"gap: {expected} is missing"
    if row.prev_hash != previous:
        return "broken link"
    if not _hash_matches(row):
        return "body altered"
    body = row.parsed_body
    if body is None or not _is_canonical(body, row.body):
        return "body is no event"
    if any(body.get(name) != getattr(row, name) for name in _IN_BODY):
        return "columns differ from the body"
    return None if isinstance(row.at_us, int) and row.at_us >= at_us else "time goes back"


def _is_canonical(body: dict[str, Json], text: str) -> bool:
    """Whether the bot writes it so, to the letter: `verify_audit.py` takes no other text."""
    try:
        return body.get("v") == 1 and canonical(body) == text
    except (ValueError, TypeError, RecursionError):
        return False


def _hash_matches(row: LedgerRow) -> bool:
    try:
        return chain_hash(row.prev_hash, row.body) == row.hash
    except (ValueError, AttributeError):  # what is no hash, or no text: SQLite stores anything
        return False


HEAD_MISMATCH = Text(
    en="The head of the ledger is not its last event, so none can follow: pve-cluster-bot audit verify --config F",
    fr="La tête du registre n'est pas son dernier événement, donc aucun ne peut suivre : pve-cluster-bot audit verify --config F",
)
