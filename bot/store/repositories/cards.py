"""The Slack locations of request cards, and when each needs an update. Card content is never read back."""

from collections.abc import Collection
from dataclasses import asdict, dataclass
from typing import Any

from sqlalchemy import Connection, Engine, Row, bindparam, delete, func, insert, select, update

from bot.approvals.messages import REPLY_SUFFIX, OutboundMessage
from bot.approvals.repository import Card
from bot.store.db.engine import read_tx, write_tx
from bot.store.db.outbox import encode_message
from bot.store.db.tables import card, outbox, request

MIN_UPDATE_INTERVAL_US = 2_000_000  # per card
LEASE_US = 20 * 1_000_000
_IS_FOLLOWER = card.c.place.contains("/")
_MARK_STALE = {  # built once, since every update of a request runs it
    dialect: update(card)
    .where(card.c.request_id == bindparam("id"))
    .values(due_us=later(card.c.drawn_us + MIN_UPDATE_INTERVAL_US, bindparam("at_us", type_=card.c.due_us.type)))
    for dialect, later in (("sqlite", func.max), ("postgresql", func.greatest))
}


@dataclass(frozen=True)
class SqlCards:
    """The SQL card repository."""

    engine: Engine

    def due(self, limit: int, *, now_us: int) -> list[Card]:
        """Lease the due cards for 20 s. Channels come before direct messages, and new cards before updates."""
        order = (func.substr(card.c.place, 1, 1).in_(("U", "W")), card.c.ts != "", card.c.due_us)
        query = select(card).where(card.c.due_us <= now_us).order_by(*order).limit(limit)
        with read_tx(self.engine) as connection:
            if connection.execute(query).first() is None:
                return []
        with write_tx(self.engine) as connection:
            rows = connection.execute(query.with_for_update(skip_locked=True)).all()
            for row in rows:
                _update_card(connection, row.request_id, row.place, due_us=now_us + LEASE_US)
            return [_decode_card(row) for row in rows]

    def drawn(self, drawn: Card, *, now_us: int, again_us: int | None) -> None:
        """Record that the card was posted or updated.

        It is next due at `again_us`, or soon if the request changed or a repost was requested in the meantime.
        """
        condition = (card.c.request_id == drawn.request_id) & (card.c.place == drawn.place)
        of_request = select(request.c.version).where(request.c.id == drawn.request_id)
        with write_tx(self.engine) as connection:
            # Lock before reading the version: a request update marks its cards last.
            stored = connection.execute(select(card).where(condition).with_for_update()).one()
            is_stale = connection.execute(of_request).scalar_one() > drawn.drawn
            values = {"channel": drawn.channel, "ts": drawn.ts, "drawn": drawn.drawn, "drawn_us": now_us, "attempts": 0}
            if stored.drawn < 0 and stored.ts == drawn.ts:
                values, is_stale = {**values, "drawn": stored.drawn}, True
            due_us = now_us + MIN_UPDATE_INTERVAL_US if is_stale else again_us
            _update_card(connection, drawn.request_id, drawn.place, due_us=due_us, **values)

    def later(self, drawn: Card, *, due_us: int | None) -> None:
        """Record a failed attempt. Retry at `due_us`, or never if that is None.

        A repost that was requested or made during the attempt keeps its own schedule.
        """
        unchanged = update(card).where(
            card.c.request_id == drawn.request_id,
            card.c.place == drawn.place,
            card.c.ts == drawn.ts,
            card.c.drawn == drawn.drawn,
        )
        with write_tx(self.engine) as connection:
            connection.execute(unchanged.values(due_us=due_us, attempts=drawn.attempts + 1))

    def postpone(self, waiting: Card, *, due_us: int) -> None:
        """Release a leased card without counting an attempt."""
        with write_tx(self.engine) as connection:
            _update_card(connection, waiting.request_id, waiting.place, due_us=due_us)

    def notify_once(self, message: OutboundMessage) -> None:
        """Queue a message about a card, unless the outbox already has it. Sent messages stay there for a day."""
        row = encode_message(message)
        same = select(outbox.c.id).where(outbox.c.to == message.to, outbox.c.payload == row["payload"])
        with write_tx(self.engine) as connection:
            if connection.execute(same).first() is None:
                connection.execute(insert(outbox), row)

    def repost(self, request_id: str, place: str, *, now_us: int) -> None:
        """Schedule the card as a new message in `place`, even if it was posted there before."""
        with write_tx(self.engine) as connection:
            if _update_card(connection, request_id, place, drawn=-1, due_us=now_us, attempts=0) == 0:
                insert_cards(connection, request_id, (place,), now_us)

    def places(self, request_id: str) -> list[str]:
        """Return the channels and users that have the request's card."""
        with read_tx(self.engine) as connection:
            return card_destinations(connection, request_id)

    def follow(self, follower: Card, *, now_us: int) -> None:
        """Store a follower, in place of an identical one."""
        same = (card.c.request_id == follower.request_id) & (card.c.place == follower.place)
        with write_tx(self.engine) as connection:
            connection.execute(delete(card).where(same))
            connection.execute(insert(card).values(**asdict(follower), drawn_us=0, due_us=now_us))

    def find(self, request_id: str, place: str) -> Card | None:
        """Return the posted card for a user or channel. A direct message's channel finds its user's card."""
        is_there = (card.c.channel == place) | (card.c.place == place)
        query = select(card).where(card.c.request_id == request_id, is_there, card.c.ts != "", ~_IS_FOLLOWER)
        with read_tx(self.engine) as connection:
            row = connection.execute(query).first()
        return _decode_card(row) if row else None

    def find_cluster(self, channel: str, ts: str) -> str:
        """Return the cluster of the request whose card is this message, or an empty string."""
        query = select(request.c.cluster).join_from(card, request).where(card.c.channel == channel, card.c.ts == ts)
        with read_tx(self.engine) as connection:
            return connection.execute(query.limit(1)).scalar_one_or_none() or ""


def _decode_card(row: Row[Any]) -> Card:
    return Card(row.request_id, row.place, row.channel, row.ts, row.drawn, row.attempts)


def card_destinations(connection: Connection, request_id: str) -> list[str]:
    """Return the channels and users that have or will get the request's card."""
    query = select(card.c.place).where(card.c.request_id == request_id, ~_IS_FOLLOWER).order_by(card.c.place)
    return list(connection.execute(query).scalars())


def insert_cards(connection: Connection, request_id: str, places: Collection[str], at_us: int) -> None:
    rows = [
        {"request_id": request_id, "place": place, "channel": "", "ts": "", "drawn": 0, "drawn_us": 0}
        | {"due_us": at_us, "attempts": 0}
        for place in dict.fromkeys(places)
    ]
    if rows:
        connection.execute(insert(card), rows)


def add_missing_cards(connection: Connection, request_id: str, wanted: Collection[str], at_us: int) -> None:
    """Schedule a card for each wanted destination that has none."""
    insert_cards(
        connection, request_id, set(wanted) - set(card_destinations(connection, request_id)) if wanted else (), at_us
    )


def mark_cards_stale(connection: Connection, request_id: str, at_us: int) -> None:
    """Schedule an update of the request's cards, at most one every two seconds for each."""
    connection.execute(_MARK_STALE[connection.dialect.name], {"id": request_id, "at_us": at_us})


def mark_replies_stale(connection: Connection, cluster: str, at_us: int) -> None:
    """Schedule a check of the replies that still offer a change on the cluster. Only those have a due time."""
    of_cluster = select(request.c.id).where(request.c.id == card.c.request_id, request.c.cluster == cluster).exists()
    is_offering = card.c.due_us.is_not(None) & card.c.place.endswith(REPLY_SUFFIX)
    connection.execute(update(card).where(is_offering, of_cluster).values(due_us=at_us))


def release_card_leases(connection: Connection) -> None:
    """Make all waiting cards due after their worker died. The minimum update interval still applies."""
    soonest = card.c.drawn_us + MIN_UPDATE_INTERVAL_US
    connection.execute(update(card).where(card.c.due_us > soonest).values(due_us=soonest))


def _update_card(connection: Connection, request_id: str, place: str, **values: object) -> int:
    condition = (card.c.request_id == request_id) & (card.c.place == place)
    return connection.execute(update(card).where(condition).values(**values)).rowcount
