"""Commands that arrived: recorded before they are acknowledged, done once, and with their answer in one transaction."""

from __future__ import annotations

import json
from collections.abc import Callable, Sequence
from dataclasses import asdict, dataclass, field
from typing import Any
from uuid import uuid4

from sqlalchemy import ColumnElement, Connection, Engine, Row, bindparam, delete, func, insert, or_, select, update
from sqlalchemy.dialects import postgresql, sqlite

from bot.approvals.messages import InboundCommand, Interaction, InteractionType, OutboundMessage
from bot.approvals.repository import BOT
from bot.commands.submission import Submission
from bot.core.action import Json
from bot.core.events import Event, EventType, canonical
from bot.core.i18n import Text
from bot.core.identity import Account
from bot.core.names import truncate
from bot.core.redact import redact
from bot.ledger.mac import NO_MAC, RowMac
from bot.store.db.engine import ACK_BUSY_MS, read_tx, write_tx
from bot.store.db.errors import StorageError
from bot.store.db.outbox import encode_message
from bot.store.db.tables import audit_archive, audit_event, inbox, outbox, sight
from bot.store.ledger.chain import append_event
from bot.store.repositories.cards import release_card_leases
from bot.store.repositories.requests import insert_request

DEAD_AFTER_US = 20 * 1_000_000  # a frozen replica's commands must be answered within 30 s
CLOCK_SKEW_US = 60 * 1_000_000
PROBE_BYTES = 16_000  # bytes, as the longest command has
RETENTION_US = 24 * 3600 * 1_000_000  # Slack redelivers for an hour; a key must outlive that


@dataclass(frozen=True)
class SqlInbox:
    """The `Inbox` of the desk, in the database.

    What one takes is its own as long as it says so (`beat`); processes on several hosts need clocks that agree to
    within some seconds. What has not the *stamp* of this bot is refused.
    """

    engine: Engine
    now_us: Callable[[], int]
    owner: str = field(default_factory=lambda: uuid4().hex)
    stamp: RowMac = NO_MAC
    _under_way: set[int] = field(default_factory=set)

    def put(self, *asked: InboundCommand) -> int:
        """Raise `NotRecorded` within about a second if they cannot be written: Slack waits for three."""
        into = postgresql.insert if self.engine.dialect.name == "postgresql" else sqlite.insert
        new = (
            into(inbox)
            .values([self._encode(one) for one in asked])
            .on_conflict_do_nothing(index_elements=["dedupe_key"])
            .returning(inbox.c.id)
        )
        with write_tx(self.engine, ACK_BUSY_MS) as connection:
            return len(connection.execute(new).all())

    def probe_write(self) -> None:
        """Raise `NotRecorded` unless a command could be put here now. What is put to see that is done already."""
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
            rows = self._filter_authentic(
                connection, connection.execute(query.with_for_update(skip_locked=True)).all(), now_us
            )
            taken = [_decode_command(row) for row in rows]
            new = [asked for asked, row in zip(taken, rows, strict=True) if row.claimed_us is None]
            claim = update(inbox).where(inbox.c.id.in_([a.id for a in taken]))
            connection.execute(claim.values(claimed_us=now_us, claimed_by=self.owner))
            for asked in new:
                append_event(connection, _received_event(asked), now_us)
            connection.execute(delete(inbox).where(inbox.c.done_us < now_us - RETENTION_US))
        self._under_way.update(asked.id for asked in taken)
        return taken

    def beat(self, *, now_us: int) -> None:
        """Say that what was taken here is still being done: nobody else takes it then."""
        if not self._under_way:
            return
        own = inbox.c.id.in_(tuple(self._under_way)) & (inbox.c.claimed_by == self.owner) & inbox.c.done_us.is_(None)
        with write_tx(self.engine) as connection:
            connection.execute(update(inbox).where(own).values(claimed_us=now_us))

    def leave(self, asked: InboundCommand) -> None:
        """It is not being done any more, and not finished: after `DEAD_AFTER_US` whoever comes takes it again."""
        self._under_way.discard(asked.id)

    def finish(
        self, asked: InboundCommand, event: Event, letters: Sequence[OutboundMessage], filing: Submission | None = None
    ) -> None:
        """Raise `NotRecorded` if it is another's by now, who took this one for dead: it is answered once."""
        with write_tx(self.engine) as connection:
            self._mark_done(connection, asked)
            append_event(connection, event, self.now_us())
            if filing is not None:
                insert_request(connection, filing.request, filing.places, self.now_us(), self.stamp)
            _drop_interim(connection, asked)
            if letters:
                connection.execute(insert(outbox), [encode_message(letter) for letter in letters])
        self.leave(asked)

    def _encode(self, asked: InboundCommand) -> dict[str, object]:
        key, text = _replace_surrogates(asked.key), _serialize(asked)
        stamp = self.stamp.of(f"{key}{text}")
        return {"dedupe_key": key, "asked": f"{text}\n{stamp}" if stamp else text, "at_us": asked.at_us}

    def _filter_authentic(self, connection: Connection, found: Sequence[Row[Any]], now_us: int) -> list[Row[Any]]:
        """Those that a bot with this key wrote; the others are refused."""
        forged = [row for row in found if not self._is_authentic(connection, row)]
        for row in forged:
            _reject_forged(connection, row, now_us)
        return [row for row in found if row not in forged]

    def _is_authentic(self, connection: Connection, row: Row[Any]) -> bool:
        """Whether it is as it was written, and was not put back since it was answered."""
        text, _, stamp = str(row.asked).partition("\n")
        is_own = self.stamp.verify(stamp, f"{row.dedupe_key}{text}")
        return is_own and not (self.stamp.key and _is_answered(connection, _decode_command(row)))

    def _claimable(self, now_us: int) -> ColumnElement[bool]:
        unclaimed = or_(inbox.c.claimed_by.is_(None), inbox.c.claimed_us < now_us - DEAD_AFTER_US)
        # What is being done here is not taken a second time, even when no beat could be written.
        return inbox.c.done_us.is_(None) & unclaimed & inbox.c.id.not_in(tuple(self._under_way))

    def _mark_done(self, connection: Connection, asked: InboundCommand) -> None:
        own = (inbox.c.id == asked.id) & (inbox.c.claimed_by == self.owner) & inbox.c.done_us.is_(None)
        if connection.execute(update(inbox).where(own).values(done_us=self.now_us())).rowcount != 1:
            raise StorageError(CLAIM_LOST.format(key=asked.key))


def release_claims(engine: Engine) -> None:
    """Let what a dead process had claimed or lent be taken at once. Only for whoever is known to be alone (`Sole`)."""
    with write_tx(engine) as connection:
        # claimed_us stays: the command was recorded as received.
        connection.execute(update(inbox).where(inbox.c.done_us.is_(None)).values(claimed_by=None))
        connection.execute(update(outbox).where(outbox.c.done_us.is_(None)).values(lent_us=None))
        release_card_leases(connection)
        connection.execute(update(sight).values(lent_us=0))


def _drop_interim(connection: Connection, asked: InboundCommand) -> None:
    """Unsent interim messages are out of date, and one that waits for a retry would delay the answer."""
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
    # As JSON: PostgreSQL's text holds no NUL.
    return json.dumps({**asdict(asked), "line": _replace_surrogates(asked.line)})


def _replace_surrogates(words: str) -> str:
    """Halves of a surrogate pair, which no ledger can hold, become the sign for an unreadable character."""
    return words.encode("utf-16-le", "surrogatepass").decode("utf-16-le", "replace")


def _decode_command(row: Row[Any]) -> InboundCommand:
    values = json.loads(row.asked.partition("\n")[0])  # after it comes the stamp
    act = (
        Interaction(**{**values["act"], "deed": InteractionType(values["act"]["deed"])}) if values.get("act") else None
    )
    return InboundCommand(**{**values, "account": Account(**values["account"]), "id": row.id, "act": act})


# Made once, as those of the ledger.
_PRUNED_US = select(func.max(audit_archive.c.last_us))
_SINCE = select(audit_event.c.body).where(
    audit_event.c.actor == bindparam("actor"),
    audit_event.c.at_us >= bindparam("since_us"),
    audit_event.c.kind != EventType.COMMAND_RECEIVED,
)


def _is_answered(connection: Connection, asked: InboundCommand) -> bool:
    """Whether the ledger has its end, or had: of what is in its archives nobody can tell here."""
    if asked.at_us < (connection.execute(_PRUNED_US).scalar() or 0):
        return True
    since_us = asked.at_us - CLOCK_SKEW_US  # clocks of several hosts differ by seconds
    told = connection.execute(_SINCE, {"actor": str(asked.account), "since_us": since_us}).scalars()
    return any(canonical({"key": asked.key})[1:-1] in body for body in told)


def _reject_forged(connection: Connection, row: Row[Any], now_us: int) -> None:
    """Nobody is told: who asked is not known."""
    connection.execute(update(inbox).where(inbox.c.id == row.id).values(done_us=now_us))
    detail: dict[str, Json] = {"key": truncate(str(row.dedupe_key)), "why": NOT_AUTHENTIC.render("en")}
    append_event(connection, Event(EventType.COMMAND_REFUSED, BOT, outcome="refused", detail=detail), now_us)


NOT_AUTHENTIC = Text(
    en="This command has not this bot's stamp, or was answered before: somebody wrote to the database, or audit.key is another one since",
    fr="Cette commande n'a pas le tampon de ce bot, ou a déjà sa réponse : quelqu'un a écrit dans la base, ou audit.key a changé depuis",
)
CLAIM_LOST = Text(
    en="Command {key} was already answered, or is another process's now",
    fr="La commande {key} a déjà sa réponse, ou est maintenant celle d'un autre processus",
)
