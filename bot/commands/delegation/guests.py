"""Read the pool and the tags of every guest, by which delegations select them."""

from dataclasses import dataclass, replace

from bot.cluster.pve.guests.index import GuestEntry, GuestIndex
from bot.cluster.pve.vzdump_jobs import PoolMembers
from bot.cluster.quorum.membership import Membership
from bot.commands.reads.gather import FactCollector
from bot.core.action import NodeUnreachableError, PerNode
from bot.core.delegate_findings import READ_FAILED, for_delegates
from bot.core.guest_selector import guest_type
from bot.core.i18n import Text
from bot.core.names import NodeName
from bot.core.wording.guest_label import guest_label


@dataclass(frozen=True)
class PooledGuest(GuestEntry):
    """A guest with its resource pool, which is "" if it has none."""

    pool: str = ""

    @property
    def label(self) -> str:
        return f"{guest_type(self.kind)} {guest_label(self.id, self.name)}"


@dataclass(frozen=True, kw_only=True)
class _Facts(Membership):
    index: PerNode[GuestIndex]
    pools: PerNode[PoolMembers]


def read_guests(collector: FactCollector) -> list[PooledGuest]:
    """Return the guests as the cluster's main partition lists them, and those of standalone hosts.

    Raises:
        NodeUnreachableError: No node listed both its guests and its pools.
    """
    facts: _Facts = replace(collector, is_for_change=False, updates_measures=False).gather(_Facts)
    views = facts.build_views()
    answering = [node for node in facts.index.by_node if node in facts.pools.by_node]
    if not answering:
        errors = [*facts.pools.errors.values(), *facts.index.errors.values()]
        raise NodeUnreachableError(_UNREAD.format(why=errors[0]))

    guests = []
    members = [node for node in answering if not views.is_unjoined(node)]
    if members:
        source = min(members, key=lambda node: (node not in views.ring, views.verdict(node).fault is not None))
        guests += _list_guests(facts, source)
    for host in filter(views.is_unjoined, answering):
        guests += [guest for guest in _list_guests(facts, host) if guest.node == host]
    return guests


def _list_guests(facts: _Facts, node: NodeName) -> list[PooledGuest]:
    pools = facts.pools.by_node[node].by_id
    entries = facts.index.by_node[node].by_id.values()
    return [PooledGuest(**vars(entry), pool=pools.get(entry.id, "")) for entry in entries]


_UNREAD = for_delegates(Text("Cannot read the guests' pools and tags: {why}", code="delegation.not-read"), READ_FAILED)
