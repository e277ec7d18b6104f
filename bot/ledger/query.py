"""MERGED

What somebody wants to know of the ledger, how much of it they may read, and what is found. A port.

How much of the ledger somebody may read. Pure.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping
from dataclasses import dataclass, field
from enum import StrEnum
from typing import Literal, NamedTuple, Protocol

from bot.core.action import Json
from bot.core.units import SECOND_US

QUARTER_US = 900 * SECOND_US  # no time zone begins its hour elsewhere
FilterColumn = Literal["actor", "action", "cluster", "outcome"]


@dataclass(frozen=True)
class ReadAccess:
    """How far somebody's reading goes: the events of these accounts, and of these clusters.

    *is_all*: everything, whatever else it names. *but*: the clusters of which nothing is read, whoever did it.
    """

    is_all: bool = False
    accounts: frozenset[str] = frozenset()
    clusters: frozenset[str] = frozenset()
    but: frozenset[str] = frozenset()

    def permits(self, entry: Entry) -> bool:
        if entry.cluster in self.but:
            return False
        return self.is_all or entry.actor in self.accounts or entry.cluster in self.clusters


FULL_ACCESS = ReadAccess(is_all=True)


@dataclass(frozen=True)
class AuditQuery:
    """All that is given must hold; of several in one set, one. *since_us* is included, *until_us* is not.

    *kinds* and *actions* are one question: what. *text*: anywhere in the event, capitals or not.
    """

    actors: frozenset[str] = frozenset()
    kinds: frozenset[str] = frozenset()
    actions: frozenset[str] = frozenset()
    outcomes: frozenset[str] = frozenset()
    cluster: str = ""
    node: str = ""
    request: str = ""
    text: str = ""
    since_us: int | None = None
    until_us: int | None = None
    reach: ReadAccess = FULL_ACCESS


@dataclass(frozen=True)
class Entry:
    """One event as it is read. *body*: the text that was hashed. *detail*: of the body, empty where that is none."""

    seq: int
    at_us: int
    kind: str
    actor: str
    cluster: str | None
    action: str | None
    request_id: str | None
    outcome: str | None
    body: str
    hash: str
    prev_hash: str
    detail: Mapping[str, Json] = field(default_factory=dict)


@dataclass(frozen=True)
class Page:
    """*entries*: the newest first. *older*, *newer*: the number to go on from, None where there is nothing more.

    *looked_back_us*: so far back was looked and no further, None where all was.
    """

    entries: tuple[Entry, ...] = ()
    older: int | None = None
    newer: int | None = None
    looked_back_us: int | None = None


class ActivityKey(NamedTuple):
    """Who did what, in the quarter of an hour that began at *from_us*. *what*: the action, else the kind of event."""

    from_us: int
    actor: str
    what: str


@dataclass(frozen=True)
class Activity:
    """How often each deed was done. *looked_back_us*: so far back was looked and no further, None where all was."""

    deeds: Mapping[ActivityKey, int] = field(default_factory=dict)
    looked_back_us: int | None = None


class LedgerReader(Protocol):
    """The ledger, for those who ask. Nothing is checked here of who that is but by *reach*."""

    def page(
        self, inquiry: AuditQuery, *, before: int | None = None, after: int | None = None, limit: int = 10
    ) -> Page:
        """The newest that fit. *before*, *after*: those older, or newer, than that event, and nearest to it."""

    def count(self, inquiry: AuditQuery, most: int) -> int:
        """How many there are, *most* + 1 for more than that. A search in texts counts as far back as it looks."""

    def extent(self, inquiry: AuditQuery, most: int) -> int | None:
        """How many there are in all, *most* + 1 for more than that; None if it would take long to find out."""

    def activity(self, inquiry: AuditQuery, most: int) -> Activity:
        """Of the newest *most* events. A command counts when it ends."""

    def entry(self, seq: int) -> Entry | None: ...

    def story(self, request: str, limit: int) -> list[Entry]:
        """All that is said of a request, in order."""

    def problem(self, entry: Entry) -> str | None:
        """What is wrong with it by itself and as the one after the one before it, or None."""

    def printed(self, entry: Entry) -> str | None:
        """All that the step printed whose end it tells, "" for nothing, or where it was erased; None: it was altered."""

    def known(self, what: FilterColumn) -> list[str]:
        """All that were ever recorded."""

    def names(self, actors: Collection[str]) -> dict[str, str]:
        """How each was called when they last did something, as far as that is recorded."""


class Scope(StrEnum):
    """OWN: one's own events and requests. CLUSTERS: also all of the clusters one may read of. ALL: everything."""

    OWN = "own"
    CLUSTERS = "clusters"
    ALL = "all"
