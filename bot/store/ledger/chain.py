"""The ledger's hash chain: appending an event, and checking a row against its predecessor."""

import json
from dataclasses import dataclass, fields
from typing import Any
from uuid import uuid4

from sqlalchemy import Connection, Engine, Select, insert, select, update
from sqlalchemy import Row as SqlRow

from bot.core.action import Json
from bot.core.events import Event, EventType, canonical, chain_hash
from bot.core.i18n import Text
from bot.store.db.clock import paused_time_us
from bot.store.db.engine import read_tx
from bot.store.db.errors import WRITE_DISCARDED, StorageError, display_url
from bot.store.db.tables import CHAIN, audit_event, audit_head


@dataclass(frozen=True)
class LedgerRow:
    """A stored event. `body` is the exact text that was hashed."""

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
        """The decoded body, or None if it is not a JSON object."""
        try:
            body = json.loads(self.body)
        except ValueError, RecursionError:
            return None
        return body if isinstance(body, dict) else None

    @property
    def detail(self) -> Json:
        return self.parsed_body.get("detail") if self.parsed_body else None


@dataclass(frozen=True)
class VerificationResult:
    """The result of verifying the whole ledger.

    Attributes:
        rows: The number of good rows.
        problem: The first problem, if any.
        unread: Rows in archives whose files are unavailable. Only their signatures were checked.
        excused: The numbers of anchors whose loss an operator acknowledged.
        keys: The ids of signing keys known only from the ledger itself, where any writer could have added them.
    """

    rows: int
    problem: str | None = None
    unread: int = 0
    excused: tuple[int, ...] = ()
    keys: tuple[str, ...] = ()

    @property
    def is_intact(self) -> bool:
        return self.problem is None


def check_head(engine: Engine) -> Text | None:
    """Return a message if the head does not match the last event, which blocks all appends."""
    event = audit_event.c
    head = audit_head.c
    last = select(event.seq, event.hash).where(event.chain == CHAIN).order_by(event.seq.desc()).limit(1)
    with read_tx(engine) as connection:
        stored_head = connection.execute(select(head.seq, head.hash).where(head.chain == CHAIN)).one_or_none()
        is_last = stored_head is not None and connection.execute(last).one_or_none() == stored_head
    return None if is_last else HEAD_MISMATCH


def last_event_seq(engine: Engine) -> int:
    with read_tx(engine) as connection:
        return int(connection.execute(select(audit_head.c.seq).where(audit_head.c.chain == CHAIN)).scalar_one())


# Built once: rebuilding these statements and looking up their compiled form took half the time of an append.
_HEAD_FILTER = audit_head.c.chain == CHAIN
# This lock serializes writers on PostgreSQL. On SQLite, BEGIN IMMEDIATE already has.
_LOCK_HEAD = select(audit_head).where(_HEAD_FILTER).with_for_update()
_INSERT_EVENT = insert(audit_event).execution_options(preserve_rowcount=True)
_UPDATE_HEAD = update(audit_head).where(_HEAD_FILTER)


def append_event(connection: Connection, event: Event, now_us: int) -> int:
    """Append an event and return its number. Raise `StorageError` if the database silently discards it."""
    head = connection.execute(_LOCK_HEAD).one()
    # Event times never decrease, even if the clock is set back.
    body: dict[str, Json] = {"seq": head.seq + 1, "event_id": str(uuid4()), "at_us": max(now_us, head.at_us)}
    body |= {"kind": str(event.kind), "actor": event.actor, "cluster": event.cluster, "action": event.action}
    body |= {"request_id": event.request_id, "outcome": event.outcome}
    paused_us = paused_time_us(connection, head.at_us) if now_us < head.at_us else None
    real = {} if paused_us is None or event.kind is EventType.CLOCK_RESET else {"real_us": max(now_us, paused_us)}
    text = canonical({"v": 1, **body, **real, "detail": dict(event.detail)})
    new_hash = chain_hash(head.hash, text)
    added = connection.execute(
        _INSERT_EVENT, {"chain": CHAIN, "body": text, "prev_hash": head.hash, "hash": new_hash, **body}
    )
    updated = connection.execute(_UPDATE_HEAD, {"seq": body["seq"], "hash": new_hash, "at_us": body["at_us"]})
    if (added.rowcount, updated.rowcount) != (1, 1):
        raise StorageError(WRITE_DISCARDED.format(database=display_url(connection.engine.url)))
    return int(head.seq) + 1


_COLUMNS = tuple(field.name for field in fields(LedgerRow))
_IN_BODY = _COLUMNS[: _COLUMNS.index("body")]


def select_rows() -> Select[Any]:
    """Select the columns of `LedgerRow` from the bot's chain."""
    return select(*(audit_event.c[name] for name in _COLUMNS)).where(audit_event.c.chain == CHAIN)


def decode_row(row: SqlRow[Any]) -> LedgerRow:
    return LedgerRow(**row._mapping)


def check_row(row: LedgerRow, expected: int, previous: str, at_us: int) -> str | None:
    """Return why the row cannot be number `expected` after a row with hash `previous` and time `at_us`, or None."""
    if row.seq != expected:
        return f"gap: {expected} is missing"
    if row.prev_hash != previous:
        return "broken link"
    if not _hash_matches(row):
        return "body altered"
    body = row.parsed_body
    if body is None or not _is_canonical(body, row.body):
        return "invalid event body"
    if any(body.get(name) != getattr(row, name) for name in _IN_BODY):
        return "columns differ from the body"
    return None if isinstance(row.at_us, int) and row.at_us >= at_us else "timestamp out of order"


def _is_canonical(body: dict[str, Json], text: str) -> bool:
    """Return whether the text is canonical JSON, the only form that `verify_audit.py` accepts."""
    try:
        return body.get("v") == 1 and canonical(body) == text
    except ValueError, TypeError, RecursionError:
        return False


def _hash_matches(row: LedgerRow) -> bool:
    try:
        return chain_hash(row.prev_hash, row.body) == row.hash
    except ValueError, AttributeError:  # SQLite allows any type in any column
        return False


HEAD_MISMATCH = Text(
    "Cannot append: the head of the audit log does not match its last event. Run pve-cluster-bot audit verify "
    "--config F"
)
