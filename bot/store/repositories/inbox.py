"""Incoming commands. Each is stored before it is acknowledged, and completed once, atomically with its reply."""

import json
from collections.abc import Callable, Sequence
from dataclasses import asdict, dataclass, field
from typing import Any
from uuid import uuid4

from sqlalchemy import ColumnElement, Connection, Engine, Row, bindparam, delete, func, insert, or_, select, update
from sqlalchemy.dialects import postgresql, sqlite

from bot.approvals.messages import InboundCommand, Interaction, InteractionType, OutboundMessage
from bot.approvals.repository import BOT
from bot.commands.plans.submission import Submission
from bot.core.action import Json
from bot.core.events import Event, EventType, canonical
from bot.core.i18n import Text
from bot.core.identity import Account
from bot.core.names import truncate
from bot.core.output.redact import redact
from bot.core.units import DAY_US
from bot.ledger.mac import NO_MAC, RowMac
from bot.store.db.engine import ACK_BUSY_MS, read_tx, write_tx
from bot.store.db.errors import StorageError
from bot.store.db.outbox import encode_message
from bot.store.db.tables import audit_archive, audit_event, inbox, outbox, sight
from bot.store.ledger.chain import append_event
from bot.store.repositories.cards import release_card_leases
from bot.store.repositories.requests import insert_submission

_INTERACTION_TYPE_KEY = "deed"  # as stored
DEAD_AFTER_US = 20 * 1_000_000  # a frozen replica's commands must be answered within 30 s
CLOCK_SKEW_US = 60 * 1_000_000
PROBE_BYTES = 16_000  # the size of the longest command
RETENTION_US = DAY_US  # Slack redelivers for an hour; a key must outlive that


@dataclass(frozen=True)
class SqlInbox:
    """The SQL implementation of `Inbox`.

    A worker keeps its claims by calling `beat`, so the clocks of all replicas must agree within seconds. Rows whose
    MAC does not match `stamp` are rejected.
    """

    engine: Engine
    now_us: Callable[[], int]
    owner: str = field(default_factory=lambda: uuid4().hex)
    stamp: RowMac = NO_MAC
    _under_way: set[int] = field(default_factory=set)

    def put(self, *asked: InboundCommand) -> int:
        """Store commands and return how many are new. Raise `StorageError` within about 1 s, as Slack waits only 3."""
        into = postgresql.insert if self.engine.dialect.name == "postgresql" else sqlite.insert
        new = (
            into(inbox)
            .values([self._encode(item) for item in asked])
            .on_conflict_do_nothing(index_elements=["dedupe_key"])
            .returning(inbox.c.id)
        )
        with write_tx(self.engine, ACK_BUSY_MS) as connection:
            return len(connection.execute(new).all())

    def probe_write(self) -> None:
        """Insert and delete a dummy row that no worker takes. Raise `StorageError` if that fails."""
        key = f"try/{uuid4()}"
        with write_tx(self.engine, ACK_BUSY_MS) as connection:
            connection.execute(insert(inbox).values(dedupe_key=key, asked=" " * PROBE_BYTES, at_us=0, done_us=0))
        with write_tx(self.engine, ACK_BUSY_MS) as connection:
            connection.execute(delete(inbox).where(inbox.c.dedupe_key == key))

    def take(self, limit: int, *, now_us: int) -> list[InboundCommand]:
        query = select(inbox).where(self._claimable(now_us)).order_by(inbox.c.id).limit(limit)
        with read_tx(self.engine) as connection:
            if connection.execute(query).first() is None:
                return []
        with write_tx(self.engine) as connection:
            rows = connection.execute(query.with_for_update(skip_locked=True)).all()
            rows = self._filter_authentic(connection, rows, now_us)
            taken = [_decode_command(row) for row in rows]
            new = [command for command, row in zip(taken, rows, strict=True) if row.claimed_us is None]
            claim = update(inbox).where(inbox.c.id.in_([command.id for command in taken]))
            connection.execute(claim.values(claimed_us=now_us, claimed_by=self.owner))
            for command in new:
                append_event(connection, _received_event(command), now_us)
            connection.execute(delete(inbox).where(inbox.c.done_us < now_us - RETENTION_US))
        self._under_way.update(command.id for command in taken)
        return taken

    def beat(self, *, now_us: int) -> None:
        """Renew this worker's claims."""
        if not self._under_way:
            return
        condition = (
            inbox.c.id.in_(tuple(self._under_way)) & (inbox.c.claimed_by == self.owner) & inbox.c.done_us.is_(None)
        )
        with write_tx(self.engine) as connection:
            connection.execute(update(inbox).where(condition).values(claimed_us=now_us))

    def leave(self, asked: InboundCommand) -> None:
        """Stop renewing a claim. If the command is unfinished, any worker may take it after `DEAD_AFTER_US`."""
        self._under_way.discard(asked.id)

    def finish(
        self, asked: InboundCommand, event: Event, messages: Sequence[OutboundMessage], filing: Submission | None = None
    ) -> None:
        """Complete a command and queue its reply. Raise `StorageError` if another worker has taken it over."""
        with write_tx(self.engine) as connection:
            self._mark_done(connection, asked)
            append_event(connection, event, self.now_us())
            if filing is not None:
                insert_submission(connection, filing, self.now_us(), self.stamp)
            _drop_interim(connection, asked)
            if messages:
                connection.execute(insert(outbox), [encode_message(message) for message in messages])
        self.leave(asked)

    def _encode(self, asked: InboundCommand) -> dict[str, object]:
        key = _replace_surrogates(asked.key)
        text = _serialize(asked)
        stamp = self.stamp.of(f"{key}{text}")
        return {"dedupe_key": key, "asked": f"{text}\n{stamp}" if stamp else text, "at_us": asked.at_us}

    def _filter_authentic(self, connection: Connection, rows: Sequence[Row[Any]], now_us: int) -> list[Row[Any]]:
        """Return the rows written by a bot with this key, and reject the others."""
        forged = [row for row in rows if not self._is_authentic(connection, row)]
        for row in forged:
            _reject_forged(connection, row, now_us)
        return [row for row in rows if row not in forged]

    def _is_authentic(self, connection: Connection, row: Row[Any]) -> bool:
        """Return whether the row has a valid MAC and does not replay an answered command."""
        text, _, stamp = str(row.asked).partition("\n")
        if not self.stamp.verify(stamp, f"{row.dedupe_key}{text}"):
            return False
        is_replay = bool(self.stamp.key) and _is_answered(connection, _decode_command(row))
        return not is_replay

    def _claimable(self, now_us: int) -> ColumnElement[bool]:
        unclaimed = or_(inbox.c.claimed_by.is_(None), inbox.c.claimed_us < now_us - DEAD_AFTER_US)
        # Never take our own commands again, even if a heartbeat could not be written.
        return inbox.c.done_us.is_(None) & unclaimed & inbox.c.id.not_in(tuple(self._under_way))

    def _mark_done(self, connection: Connection, asked: InboundCommand) -> None:
        condition = (inbox.c.id == asked.id) & (inbox.c.claimed_by == self.owner) & inbox.c.done_us.is_(None)
        if connection.execute(update(inbox).where(condition).values(done_us=self.now_us())).rowcount != 1:
            raise StorageError(CLAIM_LOST.format(key=asked.key))


def release_claims(engine: Engine) -> None:
    """Release the claims and leases of a dead process. The caller must hold the `ProcessLock`."""
    with write_tx(engine) as connection:
        # claimed_us stays: the command was recorded as received.
        connection.execute(update(inbox).where(inbox.c.done_us.is_(None)).values(claimed_by=None))
        connection.execute(update(outbox).where(outbox.c.done_us.is_(None)).values(lent_us=None))
        release_card_leases(connection)
        connection.execute(update(sight).values(lent_us=0))


def _drop_interim(connection: Connection, asked: InboundCommand) -> None:
    """Delete unsent interim messages. They are out of date, and one awaiting a retry would delay the reply."""
    unsent = outbox.c.done_us.is_(None) & outbox.c.lent_us.is_(None)
    connection.execute(delete(outbox).where(unsent, outbox.c.payload.contains(f'"block_id": "{asked.interim_id}"')))


def _received_event(asked: InboundCommand) -> Event:
    detail = {
        "key": asked.key,
        "line": redact(asked.line),
        "via": asked.via,
        "channel": asked.channel,
        "at_us": asked.at_us,
    }
    return Event(EventType.COMMAND_RECEIVED, str(asked.account), detail=detail)


def _serialize(asked: InboundCommand) -> str:
    values: dict[str, Any] = {**asdict(asked), "line": _replace_surrogates(asked.line)}
    if asked.act:
        values["act"][_INTERACTION_TYPE_KEY] = values["act"].pop("type")
    return json.dumps(values)  # as JSON, because PostgreSQL's text holds no NUL


def _replace_surrogates(text: str) -> str:
    """Replace lone surrogates, which the ledger cannot store, with U+FFFD."""
    return text.encode("utf-16-le", "surrogatepass").decode("utf-16-le", "replace")


def _decode_command(row: Row[Any]) -> InboundCommand:
    values = json.loads(row.asked.partition("\n")[0])  # the MAC is on the second line
    act = _decode_interaction(values["act"]) if values.get("act") else None
    return InboundCommand(**{**values, "account": Account(**values["account"]), "id": row.id, "act": act})


def _decode_interaction(stored: dict[str, Any]) -> Interaction:
    values = dict(stored)
    return Interaction(type=InteractionType(values.pop(_INTERACTION_TYPE_KEY)), **values)


# Built once, because building a statement costs about as much as running it.
_PRUNED_US = select(func.max(audit_archive.c.last_us))
_SINCE = select(audit_event.c.body).where(
    audit_event.c.actor == bindparam("actor"),
    audit_event.c.at_us >= bindparam("since_us"),
    audit_event.c.kind != EventType.COMMAND_RECEIVED,
)


def _is_answered(connection: Connection, asked: InboundCommand) -> bool:
    """Return whether the ledger records the command's outcome. Assume so if that period is archived."""
    if asked.at_us < (connection.execute(_PRUNED_US).scalar() or 0):
        return True
    since_us = asked.at_us - CLOCK_SKEW_US  # clocks of several hosts differ by seconds
    bodies = connection.execute(_SINCE, {"actor": str(asked.account), "since_us": since_us}).scalars()
    key_member = canonical({"key": asked.key})[1:-1]  # as the JSON of an event has it
    return any(key_member in body for body in bodies)


def _reject_forged(connection: Connection, row: Row[Any], now_us: int) -> None:
    """Record the rejection without replying, since the real sender is unknown."""
    connection.execute(update(inbox).where(inbox.c.id == row.id).values(done_us=now_us))
    detail: dict[str, Json] = {"key": truncate(str(row.dedupe_key)), "why": NOT_AUTHENTIC.render("en")}
    append_event(connection, Event(EventType.COMMAND_REFUSED, BOT, outcome="refused", detail=detail), now_us)


NOT_AUTHENTIC = Text(
    "This command failed authentication or was already answered. The database was edited, or audit.key has changed."
)
CLAIM_LOST = Text("Command {key} was already answered or claimed by another process")
