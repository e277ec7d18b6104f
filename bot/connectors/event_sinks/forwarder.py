"""Sends what is new to one receiver, and comes back to what it did not take."""

from __future__ import annotations

import time
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from typing import Protocol

import structlog

from bot.connectors.event_sinks.errors import SinkError
from bot.core.i18n import UserError
from bot.ledger.formats import Record
from bot.ledger.formats.cursor import FeedCursor

log = structlog.get_logger()
MAX_BATCH_EVENTS = 200  # events at a time
MAX_BATCH_BYTES = 256 * 1024  # of their bodies, but one at least
MAX_BACKOFF_S = 300.0


class FeedSource(Protocol):
    """Where events come from, and where it is kept how far they went."""

    def place(self, name: str) -> FeedCursor:
        """How far the feed *name* is; a new one is before the first event that is there."""

    def after(self, place: FeedCursor, most: int) -> list[Record]:
        """The next *most* events, in order. Raise `Refused` if the ledger does not go on from *place*."""

    def move(self, name: str, old: FeedCursor, new: FeedCursor) -> None:
        """Unless it is no longer at *old*: another bot has moved it."""

    def behind(self, place: FeedCursor) -> int:
        """How many events are not sent yet."""


class EventSink(Protocol):
    """*says_what_it_keeps*: what it took it has, so it is never sent again."""

    @property
    def says_what_it_keeps(self) -> bool: ...

    def send(self, records: Sequence[Record]) -> None:
        """Raise `NotSent` unless it has taken them all."""


@dataclass
class EventForwarder:
    """One feed, by its name in the configuration. *why*: what keeps it from sending; "" for nothing."""

    name: str
    books: FeedSource
    receiver: EventSink
    monotonic: Callable[[], float] = time.monotonic
    why: str = field(default="", init=False)
    _failures: int = field(default=0, init=False)
    _rests_until: float = field(default=float("-inf"), init=False)

    def round(self) -> bool:
        """Send the next events, unless the receiver is left alone for a while because it took nothing before.

        Whether there may be more.
        """
        try:
            if self.monotonic() < self._rests_until or not self._send_next_batch():
                return False
        except UserError as reason:
            self._record_failure(str(reason))
            return False
        self._record_success()
        return True

    def behind(self) -> int:
        """How many events are not sent yet."""
        return self.books.behind(self.books.place(self.name))

    def _send_next_batch(self) -> bool:
        """Whether there was something, and it was sent."""
        place = self.books.place(self.name)
        records = _limit_batch(self.books.after(place, MAX_BATCH_EVENTS))
        if not records:
            return False
        try:
            self.receiver.send(records)
        except SinkError:
            self.books.move(self.name, place, place.rewound)
            raise
        self.books.move(self.name, place, place.advance(records[-1], is_kept=self.receiver.says_what_it_keeps))
        return True

    def _record_success(self) -> None:
        if self._failures:
            log.info("events of the ledger are sent again", feed=self.name)
        self.why, self._failures, self._rests_until = "", 0, float("-inf")

    def _record_failure(self, why: str) -> None:
        if why != self.why:
            log.warning("events of the ledger wait: they cannot be sent", feed=self.name, why=why)
        self.why, self._failures = why, self._failures + 1
        self._rests_until = self.monotonic() + min(MAX_BACKOFF_S, 2.0 ** min(self._failures, 10))


def _limit_batch(records: Sequence[Record]) -> Sequence[Record]:
    size = 0
    for count, record in enumerate(records):
        size += len(record.text)
        if size > MAX_BATCH_BYTES:
            return records[: max(count, 1)]
    return records
