"""Read the pools, tags and backups that a card shows, where neither the change nor the health watch has."""

from collections.abc import Sequence
from dataclasses import dataclass, field, replace
from functools import partial
from typing import Any

from bot.cluster.backups import facts as backups
from bot.cluster.backups.guest_files import BackupOptions
from bot.cluster.backups.latest import listing_age_s, with_latest_backup
from bot.cluster.backups.neighbors import BackupNeighbors
from bot.cluster.parsing.results import select_nodes
from bot.cluster.pve.guests.index import GuestIndex
from bot.cluster.pve.node_metrics import NodeMetrics
from bot.cluster.pve.tasks.history import TaskHistory
from bot.cluster.pve.vzdump_jobs import PoolMembers, VzdumpJobs
from bot.commands.cluster_access import SlowReader
from bot.commands.reads.followups import INTERACTIVE
from bot.commands.reads.gather import FactCollector
from bot.core.action import NOT_QUERIED, FollowupReads, PerNode
from bot.core.guest_profile import GuestProfile
from bot.core.names import NodeName
from bot.core.reads import PromptReads

_LISTING_WAIT_S = 3  # as for a guest's details. An emergency must not wait for a slow backup server
_FROM_SOURCE = (NodeMetrics, VzdumpJobs)


@dataclass(frozen=True)
class ProfileFacts(backups.BackupFacts):
    """`tasks` tell whether a cached listing lacks a backup."""

    tasks: PerNode[TaskHistory] = field(kw_only=True)
    pools: PerNode[PoolMembers] = field(default=NOT_QUERIED, kw_only=True)


def read_profiles(
    collector: FactCollector, cache: SlowReader | None, known: Any, nodes: Sequence[NodeName], *, lists_backups: bool
) -> dict[int, GuestProfile]:
    """Return the guests that share an /etc/pve with the plan's `nodes`. If those are down, another member is asked."""
    failed = collector.failed_nodes()
    source = next((node for node in (*nodes, *collector.nodes.names) if node not in failed), None)
    if source is None:
        return {}

    def is_wanted(fact: type, node: NodeName) -> bool:
        if fact is TaskHistory:
            return node in nodes
        return node == source or fact not in _FROM_SOURCE

    facts = _as_seen_from(source, collector.gather_more(ProfileFacts, known, is_wanted, lambda _facts: {}))
    is_other_host = source not in nodes and facts.views.is_unjoined(source)
    if is_other_host or not facts.readers:
        return {}
    source = source if source in facts.readers else facts.readers[0]
    # No step rests on these reads, so the cache may answer.
    facts = replace(collector, cache=cache).gather_followups(
        facts, partial(_followup_reads, source, lists_backups=lists_backups)
    )
    profiles = _build_profiles(facts, source)
    return _with_backups(profiles, facts) if lists_backups else profiles


def _as_seen_from(source: NodeName, facts: ProfileFacts) -> ProfileFacts:
    """Leave out the hosts with another /etc/pve, whose VMIDs and storages are unrelated."""
    hosts = {*facts.members.by_node, *facts.members.errors}
    standalone = set(filter(facts.views.is_unjoined, hosts))
    nodes = {source} if source in standalone else hosts - standalone
    return replace(
        facts,
        quorum=select_nodes(facts.quorum, nodes),
        members=select_nodes(facts.members, nodes),
        conf=select_nodes(facts.conf, nodes),
        neighbors=BackupNeighbors(),  # the follow-ups fill them in
    )


def _followup_reads(source: NodeName, facts: ProfileFacts, *, lists_backups: bool) -> FollowupReads:
    labels = {"index": {source: GuestIndex.ARGV}, "pools": {source: PoolMembers.ARGV}}
    if not lists_backups:
        return labels
    return {**labels, "options": {source: BackupOptions.ARGV}, "listings": _listing_reads(facts)}


def _listing_reads(facts: ProfileFacts) -> PromptReads:
    tasks = [task for history in facts.tasks.by_node.values() for task in history.tasks]
    return backups.listing_reads(facts, tasks, _LISTING_WAIT_S)


def _build_profiles(facts: ProfileFacts, source: NodeName) -> dict[int, GuestProfile]:
    index = facts.index.by_node.get(source)
    pools = facts.pools.by_node.get(source)
    profiles = {}
    for guest in index.by_id.values() if index else ():
        profiles[guest.id] = GuestProfile(guest.id, pools.by_id.get(guest.id, "") if pools else None, guest.tags)
    return profiles


def _with_backups(profiles: dict[int, GuestProfile], facts: ProfileFacts) -> dict[int, GuestProfile]:
    # While a listing takes too long, the cache gives the one before.
    is_outdated = listing_age_s(facts) > min(_listing_reads(facts).max_age_s, INTERACTIVE.max_age_s) + _LISTING_WAIT_S
    completed = {}
    for vmid, profile in profiles.items():
        with_backup = with_latest_backup(profile, facts)
        completed[vmid] = replace(with_backup, are_backups_listed=False) if is_outdated else with_backup
    return completed
