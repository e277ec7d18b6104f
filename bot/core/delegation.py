"""What `[[delegation]]` grants: which guests a team sees, and which subcommands it may request for them."""

from collections.abc import Collection, Iterable
from dataclasses import dataclass

from bot.core.identity import User

CONFIRMABLE_ALONE = (
    "guest start",
    "guest shutdown",
    "guest reboot",
    "guest resume",
    "guest thaw",
    "guest migrate",
    "guest unlock",
    "guest snapshot",
    "guest backup",
)
"""What `confirm_alone` may list. Each plan is judged too: force and `--accept` are never confirmed alone."""
DELEGABLE = (*CONFIRMABLE_ALONE, "guest rollback", "guest delsnapshot")
DELEGATION_KEY = "delegation"  # among the preconditions of a plan that was requested under one


@dataclass(frozen=True, kw_only=True)
class Delegation:
    """A `[[delegation]]` entry.

    Attributes:
        clusters: Where it applies; empty for every cluster.
        pools: Resource pools, each with the pools nested in it.
        tags: Guest tags. A guest needs one of these, or one of the pools.
        actions: The subcommands that members may request, such as "guest reboot".
        confirm_alone: Those of `actions` that the requester confirms, if the plan is harmless.
    """

    groups: frozenset[str]
    actions: frozenset[str]
    clusters: frozenset[str] = frozenset()
    pools: frozenset[str] = frozenset()
    tags: frozenset[str] = frozenset()
    confirm_alone: frozenset[str] = frozenset()

    def applies_to(self, cluster: str | None) -> bool:
        """Return whether it applies to the cluster. Without one, whether it does to any."""
        return cluster is None or not self.clusters or cluster in self.clusters

    def covers(self, pool: str, tags: Iterable[str]) -> bool:
        """Return whether it names a guest with this pool ("" for none) and these tags."""
        return self.has_pool(pool) or any(map(self.has_tag, tags))

    def has_pool(self, pool: str) -> bool:
        return any(f"{pool}/".startswith(f"{name}/") for name in self.pools)

    def has_tag(self, tag: str) -> bool:
        """Ignore case, as Proxmox VE does by default."""
        return tag.lower() in {name.lower() for name in self.tags}


@dataclass(frozen=True)
class Grant:
    """What one person's delegations give on one cluster. It is false if they give nothing."""

    delegations: tuple[Delegation, ...] = ()

    def __bool__(self) -> bool:
        return bool(self.delegations)

    @property
    def actions(self) -> frozenset[str]:
        """The subcommands that the person may request for at least some guests."""
        return frozenset[str]().union(*(delegation.actions for delegation in self.delegations))

    def covers(self, pool: str, tags: Collection[str]) -> bool:
        """Return whether the person sees a guest with this pool ("" for none) and these tags."""
        return any(delegation.covers(pool, tags) for delegation in self.delegations)

    def actions_for(self, pool: str, tags: Collection[str]) -> frozenset[str]:
        """Return the subcommands that the person may request for such a guest."""
        covering = tuple(delegation for delegation in self.delegations if delegation.covers(pool, tags))
        return Grant(covering).actions


def find_grant(user: User, cluster: str | None, delegations: Iterable[Delegation]) -> Grant:
    """Return what the user is granted on the cluster. With None, only `bool` and `actions` are meaningful."""
    granted = []
    for delegation in delegations:
        if delegation.applies_to(cluster) and not delegation.groups.isdisjoint(user.groups):
            granted.append(delegation)
    return Grant(tuple(granted))
