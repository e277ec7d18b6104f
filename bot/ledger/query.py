"""The interface for reading the ledger, with its arguments and results."""

from collections.abc import Collection, Mapping
from dataclasses import dataclass, field
from enum import StrEnum
from typing import Literal, NamedTuple, Protocol

from bot.core.units import SECOND_US
from bot.ledger.entries import FULL_ACCESS, AuditQuery, Entry, ReadAccess
from bot.ledger.history import HistoryPage, HistoryQuery, Participant, Position
from bot.ledger.holders import Holders
from bot.ledger.outside_history import OutsidePage, OutsideQuery

__all__ = [
    "FULL_ACCESS",
    "QUARTER_US",
    "Activity",
    "ActivityKey",
    "AuditQuery",
    "Entry",
    "FilterColumn",
    "LedgerReader",
    "Page",
    "ReadAccess",
    "Scope",
]

QUARTER_US = 900 * SECOND_US  # every time zone offset is a multiple of 15 minutes
FilterColumn = Literal["actor", "action", "cluster", "outcome"]


class Scope(StrEnum):
    """How much a user may read: their OWN events and requests, also those of their CLUSTERS, or ALL."""

    OWN = "own"
    CLUSTERS = "clusters"
    ALL = "all"


@dataclass(frozen=True)
class Page:
    """A page of events, newest first.

    Attributes:
        older: The sequence number to continue backwards from; None at the end.
        newer: The sequence number to continue forwards from; None at the end.
        looked_back_us: The earliest time searched; None if the search was complete.
    """

    entries: tuple[Entry, ...] = ()
    older: int | None = None
    newer: int | None = None
    looked_back_us: int | None = None


class ActivityKey(NamedTuple):
    """An actor, their name at the time and an action or event type (`what`), in the 15 minutes starting at `from_us`."""

    from_us: int
    actor: str
    what: str
    name: str = ""


@dataclass(frozen=True)
class Activity:
    """Event counts (`deeds`). `looked_back_us` is the earliest time counted, or None if all events were."""

    deeds: Mapping[ActivityKey, int] = field(default_factory=dict)
    looked_back_us: int | None = None


class LedgerReader(Protocol):
    """Read access to the ledger. It enforces no permissions other than `AuditQuery.reach`."""

    def page(
        self, inquiry: AuditQuery, *, before: int | None = None, after: int | None = None, limit: int = 10
    ) -> Page:
        """Return the newest matches, or those immediately `before` or `after` a sequence number."""

    def count(self, inquiry: AuditQuery, most: int) -> int:
        """Count matches, up to `most + 1`. A text search counts only within its search horizon."""

    def extent(self, inquiry: AuditQuery, most: int) -> int | None:
        """Count matches in the whole ledger, up to `most + 1`; return None if that would be slow."""

    def activity(self, inquiry: AuditQuery, most: int) -> Activity:
        """Aggregate the newest `most` events. A command is counted when it ends."""

    def history(
        self, query: HistoryQuery, *, before: Position | None = None, limit: int = 10, pages: int | None = 1
    ) -> HistoryPage:
        """Return the newest changes and incidents. Search as far as for that many `pages`, or all the way if None."""

    def outside(self, query: OutsideQuery, *, before: Position | None = None, limit: int = 10) -> OutsidePage:
        """Return the newest changes made outside the bot, and what may be missing."""

    def participants(self) -> list[Participant]:
        """Return every requester and voter."""

    def entry(self, seq: int) -> Entry | None: ...

    def events(self, request: str, limit: int) -> list[Entry]:
        """Return a request's events, oldest first."""

    def creations(self, requests: Collection[str]) -> list[Entry]:
        """Return the events that created these requests, oldest first. They hold the plans."""

    def child_events(self, rollout: str) -> dict[str, list[Entry]]:
        """Return the events of a rollout's children by request ID, both oldest first."""

    def problem(self, entry: Entry) -> str | None:
        """Verify an entry and its link to the previous one; return the error or None."""

    def printed(self, entry: Entry) -> str | None:
        """Return the output of the step this entry ends: empty if none or erased, None if tampered with."""

    def known(self, what: FilterColumn) -> list[str]:
        """Return the distinct values of a column."""

    def holders(self, actors: Collection[str]) -> Holders:
        """Return who held each of the accounts when."""
