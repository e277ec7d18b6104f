"""Who may read how much of the ledger. Pure."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from dataclasses import dataclass, field

from bot.core.identity import User
from bot.ledger.query import Entry, ReadAccess, Scope

_WIDTH = {Scope.OWN: 0, Scope.CLUSTERS: 1, Scope.ALL: 2}


@dataclass(frozen=True)
class ReadPermissions:
    """`[audit.reading]`: what everybody may read, and, in its place, what the members of a group may."""

    everybody: Scope = Scope.CLUSTERS
    groups: Mapping[str, Scope] = field(default_factory=dict)

    def scope(self, who: User) -> Scope:
        """Of several groups the widest; a group of which nobody says now who is in it never widens anything."""
        theirs = [scope for group, scope in self.groups.items() if group in who.groups]
        if theirs:
            return max(theirs, key=_WIDTH.__getitem__)
        unknown = [scope for group, scope in self.groups.items() if group in who.unknown_groups]
        return min([self.everybody, *unknown], key=_WIDTH.__getitem__)


def resolve_access(
    scope: Scope, accounts: Collection[str], clusters: Collection[str], closed: Collection[str]
) -> ReadAccess:
    """*accounts*: all of that person. *clusters*: all there are; *closed*: those that the policy closes to them."""
    if scope is Scope.ALL:
        return ReadAccess(is_all=True, accounts=frozenset(accounts), but=frozenset(closed))
    of_clusters = frozenset(clusters) - frozenset(closed) if scope is Scope.CLUSTERS else frozenset[str]()
    return ReadAccess(accounts=frozenset(accounts), clusters=of_clusters, but=frozenset(closed))


def may_read_history(how_far: ReadAccess, story: Collection[Entry]) -> bool:
    """All of a request that they may read of its cluster, or in which they did something themselves."""
    return any(how_far.permits(entry) for entry in story)
