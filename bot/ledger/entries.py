"""A stored event, and the filters and read access that select events."""

from collections.abc import Mapping
from dataclasses import dataclass, field

from bot.core.action import Json
from bot.ledger.holders import selects


@dataclass(frozen=True)
class ClusterTraces:
    """What gives hidden clusters away in an event that is not recorded under them.

    Attributes:
        names: Their names, and those of their nodes.
        channels: Their channels.
        is_default: Whether one of them gets the commands that neither name an open cluster nor come from its channel.
        is_public: Whether a whole channel reads along, so that the user's own events are no exception.
    """

    names: frozenset[str]
    channels: frozenset[str] = frozenset()
    is_default: bool = False
    open_clusters: frozenset[str] = frozenset()
    open_channels: frozenset[str] = frozenset()
    is_public: bool = False


@dataclass(frozen=True)
class ReadAccess:
    """The events a user may read: those of `accounts` or `clusters`, or all if `is_all`.

    Events of the clusters in `but` are always excluded. Queries also exclude the events that have their `traces`,
    which `permits` cannot tell from a single entry. `accounts` holds `Tenure.selector`s, as does `AuditQuery.actors`.
    """

    is_all: bool = False
    accounts: frozenset[str] = frozenset()
    clusters: frozenset[str] = frozenset()
    but: frozenset[str] = frozenset()
    traces: ClusterTraces | None = None

    def permits(self, entry: Entry) -> bool:
        if entry.cluster in self.but:
            return False
        return self.is_all or entry.cluster in self.clusters or selects(self.accounts, entry.actor, entry.at_us)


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
