"""Outgoing messages, kept across restarts until Slack accepts them."""

import json
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any

from sqlalchemy import ColumnElement, Engine, Row, delete, exists, insert, or_, select, update

from bot.approvals.messages import (
    ANSWERS_KEY,
    CLUSTER_KEY,
    DRY_RUN_KEY,
    POSTED_KEY,
    ROOT_KEY,
    SET_ASIDE,
    SHARE_KEY,
    THREAD_KEY,
    OutboundMessage,
)
from bot.core.units import DAY_US
from bot.store.db.engine import read_tx, write_tx
from bot.store.db.tables import outbox

LEASE_US = 25 * 1_000_000  # up to three delivery methods, 8 s each
FAILING_ATTEMPTS = 3
RETENTION_US = DAY_US


@dataclass(frozen=True)
class SqlOutbox:
    """The SQL implementation of `Outbox`."""

    engine: Engine

    def put(self, messages: Sequence[OutboundMessage]) -> None:
        """Queue messages that belong to no state change."""
        with write_tx(self.engine) as connection:
            for message in messages:
                connection.execute(insert(outbox), encode_message(message))

    def due(self, limit: int, *, now_us: int) -> list[OutboundMessage]:
        """Lease the oldest due message of each recipient, so that messages arrive in order."""
        free = or_(outbox.c.lent_us.is_(None), outbox.c.lent_us < now_us - LEASE_US)
        waiting = outbox.c.done_us.is_(None) & (outbox.c.due_us <= now_us) & free & ~_has_older_pending()
        query = select(outbox).where(waiting).order_by(outbox.c.id).limit(limit)
        with read_tx(self.engine) as connection:
            if connection.execute(query).first() is None:
                return []
        with write_tx(self.engine) as connection:
            rows = connection.execute(query.with_for_update(skip_locked=True)).all()
            connection.execute(update(outbox).where(outbox.c.id.in_([r.id for r in rows])).values(lent_us=now_us))
            connection.execute(delete(outbox).where(outbox.c.done_us < now_us - RETENTION_US))
            return [_decode_message(row) for row in rows]

    def hold(self, message: OutboundMessage, *, now_us: int) -> None:
        self._update(message, lent_us=now_us)

    def sent(self, message: OutboundMessage, *, now_us: int) -> None:
        has_place = POSTED_KEY in message.payload or ROOT_KEY in message.payload
        posted = {"payload": json.dumps(message.payload)} if has_place else {}
        self._update(message, done_us=now_us, why=None, **posted)

    def previous(self, message: OutboundMessage) -> tuple[OutboundMessage, bool] | None:
        """Return the message before this one in the same thread, and whether its delivery has ended."""
        thread = message.to.partition("/")[0]
        there = (outbox.c.to == thread) | outbox.c.to.startswith(f"{thread}/", autoescape=True)
        query = select(outbox).where(there, outbox.c.id < message.id).order_by(outbox.c.id.desc()).limit(1)
        with read_tx(self.engine) as connection:
            row = connection.execute(query).first()
        return None if row is None else (_decode_message(row), row.done_us is not None)

    def find_posted(self, channel: str, ts: str) -> OutboundMessage | None:
        """Return the latest content of a message that may be edited. Sent messages are kept for a day."""
        marker = json.dumps({POSTED_KEY: {"channel": channel, "ts": ts}})[1:-1]
        query = select(outbox).where(outbox.c.way == "message", outbox.c.payload.contains(marker, autoescape=True))
        with read_tx(self.engine) as connection:
            row = connection.execute(query.order_by(outbox.c.id.desc()).limit(1)).first()
        return None if row is None else _decode_message(row)

    def shareable(self, id_: str) -> dict[str, Any] | None:
        """Return the copy of a report that was stored with its reply. Sent messages are kept for a day."""
        return self._stored(SHARE_KEY, id_)

    def dry_run(self, id_: str) -> dict[str, Any] | None:
        """Return the details that were stored with a dry run's reply."""
        return self._stored(DRY_RUN_KEY, id_)

    def _stored(self, key: str, id_: str) -> dict[str, Any] | None:
        marker = json.dumps({key: {"id": id_}})[1:-2]
        query = select(outbox.c.payload).where(outbox.c.payload.contains(marker, autoescape=True))
        with read_tx(self.engine) as connection:
            payload = connection.execute(query.order_by(outbox.c.id.desc()).limit(1)).scalar()
        return dict(json.loads(payload)[key]) if payload else None

    def find_cluster(self, channel: str, ts: str) -> str:
        """Return the cluster of the bot's message there, or of its answer to the user's message there, or ""."""
        place = f"{channel}/{ts}"
        return next(iter(self._find_clusters(_has_value(ROOT_KEY, place) | _has_value(ANSWERS_KEY, place))), "")

    def list_answered(self, channel: str, thread: str, user: str) -> list[str]:
        """Return the clusters of the answers that the user got in a thread."""
        is_to_user = outbox.c.to.endswith(f"{channel}/{user}", autoescape=True)
        return self._find_clusters(is_to_user & _has_value(THREAD_KEY, thread))

    def _find_clusters(self, condition: ColumnElement[bool]) -> list[str]:
        with read_tx(self.engine) as connection:
            payloads = connection.execute(select(outbox.c.payload).where(condition)).scalars().all()
        clusters = {json.loads(payload).get(CLUSTER_KEY) for payload in payloads}
        return sorted(filter(None, clusters))

    def later(self, message: OutboundMessage, *, due_us: int, why: str) -> None:
        self._update(message, due_us=due_us, attempts=message.attempts + 1, lent_us=None, why=why)

    def mark_failed(self, message: OutboundMessage, *, why: str, now_us: int) -> None:
        self._update(message, done_us=now_us, attempts=message.attempts + 1, why=why)

    def delivery_error(self, channel: str) -> str | None:
        """Return why the newest message to a channel or its threads was abandoned or keeps failing, or None."""
        there = (outbox.c.to == channel) | outbox.c.to.startswith(f"{channel}#", autoescape=True)
        tried = (
            outbox.c.done_us.is_not(None) | (outbox.c.attempts >= FAILING_ATTEMPTS) | outbox.c.why.endswith(SET_ASIDE)
        )
        ended = select(outbox.c.why).where(there, tried).order_by(outbox.c.id.desc())
        with read_tx(self.engine) as connection:
            why: str | None = connection.execute(ended.limit(1)).scalar_one_or_none()
        return why and why.removesuffix(SET_ASIDE)

    def _update(self, message: OutboundMessage, **values: int | str | None) -> None:
        still_open = (outbox.c.id == message.id) & outbox.c.done_us.is_(None)
        with write_tx(self.engine) as connection:
            connection.execute(update(outbox).where(still_open).values(values))


def _has_value(key: str, value: str) -> ColumnElement[bool]:
    """Match a key of the payload. A user's text cannot match, because its quotation marks are escaped."""
    return outbox.c.payload.contains(json.dumps({key: value})[1:-1], autoescape=True)


def _has_older_pending() -> ColumnElement[bool]:
    older = outbox.alias()
    same_recipient = (older.c.to == outbox.c.to) & older.c.done_us.is_(None)
    # Uploads go to another host, which a proxy may block while messages get through.
    stuck_upload = (older.c.way == "file") & (older.c.attempts >= FAILING_ATTEMPTS)
    set_aside = older.c.why.is_not(None) & older.c.why.endswith(SET_ASIDE)
    return exists().where(same_recipient, ~stuck_upload, ~set_aside, older.c.id < outbox.c.id)


def encode_message(message: OutboundMessage) -> dict[str, object]:
    values = {"way": message.way, "to": message.to, "due_us": message.due_us, "attempts": message.attempts}
    return {**values, "payload": json.dumps(message.payload)}


def _decode_message(row: Row[Any]) -> OutboundMessage:
    return OutboundMessage(row.way, row.to, json.loads(row.payload), row.due_us, row.id, row.attempts)
