"""A stored event, and the filters and read access that select events."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field

from bot.core.action import Json


@dataclass(frozen=True)
class ReadAccess:
    """The events a user may read: those of `accounts` or `clusters`, or all if `is_all`.

    Events of the clusters in `but` are always excluded.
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
    """Event filters. Fields are combined with AND, and the values in a set with OR.

    `kinds` and `actions` form a single filter. `text` is a case-insensitive search of the whole event. `since_us` is
    inclusive and `until_us` exclusive. `reach` limits the results to what the user may read.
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
    """A stored event. `body` is the hashed text; `detail` is parsed from it, and empty if it is corrupt."""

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
