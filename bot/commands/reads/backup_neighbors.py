"""Ask the other configured clusters whether they use the same namespace of Proxmox Backup Server, and for which guests.

These reads are not among a command's own: they fail no command, and its log and recording do not have them.
"""

import math
from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from typing import Any

from bot.cluster.backups.listing import BackupListings
from bot.cluster.backups.neighbors import BackupNeighbors, NamespaceUse, list_namespaces
from bot.cluster.backups.record import BackupRecord
from bot.cluster.pve.guests.index import GuestIndex
from bot.cluster.pve.storage.storages import BackupNamespace, Storages
from bot.commands.cluster_access import NodeReader, SlowReader
from bot.commands.reads.fact_fields import declared_fields, get_field, per_node_fields, with_value
from bot.commands.reads.followups import CachePolicy
from bot.commands.reads.read_runner import build_call, parse_outputs
from bot.core.names import NodeName

# A cluster that is down must not hold up another's emergency for long, or its watch at all.
_AWAITED = CachePolicy(max_age_s=5, wait_s=4)
_UNAWAITED = CachePolicy(max_age_s=300, wait_s=0)
_MAX_NODES = 3  # any one member has the files


@dataclass(frozen=True)
class Neighbor:
    """Another configured cluster. Its last poll stands in for an answer."""

    nodes: NodeReader
    cache: SlowReader | None
    load_record: Callable[[], BackupRecord]

    def start_reads(self, policy: CachePolicy) -> None:
        if self.cache:
            calls = [build_call(Storages, node, Storages.ARGV) for node in self.nodes.names[:_MAX_NODES]]
            self.cache.ask(calls, policy.max_age_s, 0)

    def find_use(self, own: set[BackupNamespace], policy: CachePolicy) -> NamespaceUse:
        """Await the started reads. Ask for the guests only if the cluster shares one of the namespaces `own`."""
        for node in self.nodes.names[:_MAX_NODES]:
            storages = self._read(Storages, node, replace(policy, max_age_s=math.inf))
            if storages is None or not storages.by_id:  # without /etc/pve, the file is missing
                continue
            use = NamespaceUse(list_namespaces(storages))
            if not any(map(use.may_include, own)):
                return use
            index = self._read(GuestIndex, node, policy)
            if index is None:
                return replace(use, guests=self.load_record().use.guests)
            return replace(use, guests=frozenset((guest.id, guest.kind) for guest in index.by_id.values()))
        return self.load_record().use

    def _read(self, fact: Any, node: NodeName, policy: CachePolicy) -> Any:
        calls = [build_call(fact, node, fact.ARGV)]
        (output,) = self.cache.ask(calls, policy.max_age_s, policy.wait_s) if self.cache else self.nodes.ask(calls)
        return parse_outputs(fact, [(node, output)]).any


def with_neighbors(facts: Any, neighbors: Sequence[Neighbor], *, may_wait: bool) -> Any:
    """Fill in the `BackupNeighbors` fields, if the facts have any and concern a Proxmox Backup Server."""
    if not neighbors or not any(kind is BackupNeighbors for _, kind, _ in declared_fields(type(facts))):
        return facts
    listings = _list_results(facts, BackupListings)
    if listings and not any(result.by_node for result in listings):
        return facts
    own: set[BackupNamespace] = set()
    for result in _list_results(facts, Storages):
        own.update(*map(list_namespaces, result.by_node.values()))
    if not own:
        return facts
    policy = _AWAITED if may_wait else _UNAWAITED
    for neighbor in neighbors:
        neighbor.start_reads(policy)
    uses = (neighbor.find_use(own, policy) for neighbor in neighbors)
    sharing = tuple(use for use in uses if any(map(use.may_include, own)))
    return with_value(facts, BackupNeighbors, BackupNeighbors(sharing)) if sharing else facts


def _list_results(facts: Any, wanted: type) -> list[Any]:
    return [get_field(facts, path) for path, fact in per_node_fields(type(facts)).items() if fact is wanted]
