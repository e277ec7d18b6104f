"""Where one card of a request hangs. A port: the database keeps it, the Slack edge draws it."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Protocol

from bot.message import Letter


@dataclass(frozen=True)
class Card:
    """*place*: a channel, or a person to whom it goes directly. *channel*, *ts*: of its message, "" before there is one.

    *drawn*: the version of the request that it shows; 0: not all of it was sent yet; negative: it is to be put up anew.
    """

    request_id: str
    place: str
    channel: str = ""
    ts: str = ""
    drawn: int = 0
    attempts: int = 0

    @property
    def is_anew(self) -> bool:
        """One hangs, or was deleted, and a new message is to take its place."""
        return self.drawn < 0 and self.ts != ""


class Cards(Protocol):
    """Which cards show the past, and where each hangs."""

    def due(self, limit: int, *, now_us: int) -> list[Card]:
        """Those to be drawn now. They are lent: for a while nobody else gets the same."""

    def drawn(self, drawn: Card, *, now_us: int, again_us: int | None) -> None:
        """It hangs at its channel and ts now. *again_us*: when to draw it anew even if nothing changes."""

    def later(self, drawn: Card, *, due_us: int | None) -> None:
        """It could not be drawn; None: it never can be."""

    def postpone(self, waiting: Card, *, due_us: int) -> None:
        """Return a lent card without counting an attempt."""

    def notify_once(self, letter: Letter) -> None:
        """Queue a message about a card, unless the same one was queued recently."""

    def put_up(self, request_id: str, place: str, *, now_us: int) -> None:
        """Hang it there anew: as a new message, also where one hung before."""

    def hung(self, request_id: str, channel: str) -> str:
        """The ts of its message in *channel*, or ""."""
