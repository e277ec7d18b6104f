"""Read permissions for the ledger. No I/O."""

from collections.abc import Collection, Mapping
from dataclasses import dataclass, field

from bot.core.events import EventType
from bot.core.identity import User
from bot.ledger.query import Entry, ReadAccess, Scope

_WIDTH = {Scope.OWN: 0, Scope.CLUSTERS: 1, Scope.ALL: 2}


@dataclass(frozen=True)
class ReadPermissions:
    """The `[audit.reading]` table: a default scope, and overrides by group."""

    everybody: Scope = Scope.CLUSTERS
    groups: Mapping[str, Scope] = field(default_factory=dict)

    def scope(self, who: User) -> Scope:
        """Return the widest scope among the user's groups. A group with unknown membership never widens it."""
        theirs = [scope for group, scope in self.groups.items() if group in who.groups]
        if theirs:
            return max(theirs, key=_WIDTH.__getitem__)
        unknown = [scope for group, scope in self.groups.items() if group in who.unknown_groups]
        return min([self.everybody, *unknown], key=_WIDTH.__getitem__)


def resolve_access(
    scope: Scope, accounts: Collection[str], clusters: Collection[str], closed: Collection[str]
) -> ReadAccess:
    """Return the access of the person with these `accounts`. `closed` lists the clusters the policy hides."""
    if scope is Scope.ALL:
        return ReadAccess(is_all=True, accounts=frozenset(accounts), but=frozenset(closed))
    of_clusters = frozenset(clusters) - frozenset(closed) if scope is Scope.CLUSTERS else frozenset[str]()
    return ReadAccess(accounts=frozenset(accounts), clusters=of_clusters, but=frozenset(closed))


def may_read_history(how_far: ReadAccess, events: Collection[Entry]) -> bool:
    """Allow a request's whole history to anyone who may read one of its events, such as a participant.

    A refused vote does not count, because anyone can cause one and read it as their own event.
    """
    return any(how_far.permits(entry) for entry in events if entry.kind != EventType.VOTE_REFUSED)
