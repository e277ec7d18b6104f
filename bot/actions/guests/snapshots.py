"""`guests --snapshots`: list the snapshots of the selected guests, oldest first. Their age is no fault."""

from collections.abc import Iterator, Sequence
from functools import partial

from bot.actions.guests.facts import Facts, GuestsArgs, ListedGuest
from bot.cluster.health.listing import with_problems
from bot.cluster.health.snapshot_list import explain_snapshots, with_snapshots
from bot.cluster.health.storage.snapshots import ListedSnapshot, SnapshotFacts
from bot.cluster.pve.guests.index import GuestIndex
from bot.cluster.pve.pools import ThinPools, ZfsPools
from bot.cluster.pve.storage.storages import Storages
from bot.cluster.pve.vzdump_jobs import PoolMembers
from bot.core.action import FollowupReads, Report, Severity, followups_in
from bot.core.i18n import Text, join_texts
from bot.core.names import NodeName
from bot.core.reads import StagedReads


def snapshot_reads(args: GuestsArgs, facts: Facts) -> FollowupReads:
    reads = facts.followups(index=GuestIndex.ARGV, pools=PoolMembers.ARGV, storages=Storages.ARGV)
    return StagedReads(reads, then=partial(_pool_reads, args))


def _pool_reads(args: GuestsArgs, facts: Facts) -> FollowupReads:
    nodes = [node for node in facts.members.by_node if args.node in {None, node}]
    return {
        **followups_in("space", SnapshotFacts.followup_reads(facts.health, facts.sources, nodes)),
        "thin_pools": dict.fromkeys(nodes, ThinPools.ARGV),
        "zfs_pools": dict.fromkeys(nodes, ZfsPools.ARGV),
    }


def report_snapshots(
    args: GuestsArgs, facts: Facts, sources: Sequence[NodeName], guests: Sequence[ListedGuest]
) -> Report:
    if not facts.space.index.by_node.keys() >= set(sources):
        unread = Report(Severity.UNKNOWN, _NOT_CHECKED, next=(_ONE_GUEST,), data={"snapshots": None})
        return with_problems(unread, facts.screen(explain_snapshots((), facts.space)))
    snapshots = sorted(_select(args, facts, sources, guests), key=lambda snapshot: snapshot.taken_s)
    listing = Report(Severity.GOOD, _headline(snapshots))
    listing = with_snapshots(listing, snapshots, facts.space, facts.health, show_all=args.all)
    problems = (
        *facts.check_sources({guest.node for guest in guests}),
        *facts.check_reads(storage=(facts.storages,), guests=(facts.base.metrics,)),
        *explain_snapshots(snapshots, facts.space),
    )
    if not facts.member and args.node is None:
        problems += tuple(facts.check_reads(guests=(facts.members,)))  # a standalone host that is off
    return with_problems(listing, facts.screen(problems), show_all=args.all)


def _select(
    args: GuestsArgs, facts: Facts, sources: Sequence[NodeName], guests: Sequence[ListedGuest]
) -> Iterator[ListedSnapshot]:
    """Keep what only ZFS knows, even of a guest that is gone or elsewhere, unless a filter asks for certain guests."""
    is_filtered = any((args.guest, args.tag, args.pool, args.state)) or facts.visible.guests is not None
    for source in sources:
        vmids = {guest.id for guest in guests if guest.source == source}
        for snapshot in facts.space.find(facts.health, facts.failures, source):
            is_selected = snapshot.vmid in vmids or not is_filtered
            if is_selected and args.node in {None, snapshot.node} and not snapshot.is_replica:
                yield snapshot


def _headline(snapshots: Sequence[ListedSnapshot]) -> Text:
    if not snapshots:
        return _NONE
    count = sum(snapshot.count for snapshot in snapshots)
    parts = [_HEADLINE.format(n=count, guests=len({snapshot.vmid for snapshot in snapshots}))]
    if blocking := sum(snapshot.blocks is not None for snapshot in snapshots):
        parts.append(_BLOCKING.format(n=blocking))
    return join_texts(parts, " · ")


_HEADLINE = Text("{n} {n:snapshot|snapshots} of {guests} {guests:guest|guests}")
_BLOCKING = Text("{n} {n:blocks|block} a migration")
_NONE = Text("No snapshots")
_NOT_CHECKED = Text("The list of snapshots was not read")
_ONE_GUEST = Text("To see the snapshots of one guest: /pve-cluster guests GUEST")
