"""Keep `ha add`, `ha set` and `ha arm` from letting HA migrate a recovered guest onto its newer disks.

Nor do `add` and `set` hand a guest to a broken node.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from bot.actions.ha.facts import AddArgs, ArmFacts, Facts, SetArgs
from bot.cluster.fitness import Part
from bot.cluster.ha.balancer import LoadBalancer
from bot.cluster.ha.facts import followup_guests, service_id
from bot.cluster.placement._ha_moves import check_ha_moves
from bot.cluster.placement.facts import PlacementFacts
from bot.cluster.placement.model import ClusterModel
from bot.cluster.pve.resources import Resources
from bot.core.action import Finding, FollowupReads

_STARTED = frozenset({"started", "enabled"})  # `enabled` is an alias


def followup_reads(args: object, facts: Facts) -> FollowupReads:
    """Request nothing while every job has synced from its guest's node."""
    if not isinstance(facts, ArmFacts) or not facts.views.ring:
        return {}
    views = facts.views
    owners = facts.owners or {}
    on_zfs = facts.disk_evidence.followup_reads(views)
    has_reversed = any(owners.get(job.guest) == job.target for job in facts.disk_evidence.config(views).jobs)
    if not (on_zfs or has_reversed or views.measures.newer_disks or views.fitness.faults):
        return {}
    return {**on_zfs, **followup_guests(args, facts), "balancer": {views.lowest_node: LoadBalancer.ARGV}}


def check_resource(args: AddArgs | SetArgs, facts: Facts) -> Iterator[Finding]:
    """HA migrates only started resources by itself."""
    if args.state != "ignored":
        yield from _check_owner(args, facts)
    if args.state in {None, "started"}:
        yield from _check(facts, [args.sid.id])


def _check_owner(args: AddArgs | SetArgs, facts: Facts) -> Iterator[Finding]:
    """Check the node whose LRM has to act: the guest's own or, if that is missing, any to which HA may recover it."""
    guest = facts.guest(args.sid)
    views = facts.views
    if guest and views.online(guest.node):
        yield from views.fitness.without(Part.SYNC).check_source(guest.node, by_ha=True)
    elif guest and args.state in {None, "started"}:
        sid = service_id(guest)
        available = [node for node in facts.nodes if views.online(node) and node not in facts.scheduler.status.asked]
        yield from views.fitness.check_ha_targets({sid: facts.scheduler.candidates(sid, available)})


def check_all(facts: Facts) -> Iterator[Finding]:
    started = {sid for sid, resource in facts.scheduler.config.by_sid.items() if resource.state in _STARTED}
    guests = (facts.resources.any or Resources()).guests.values()
    yield from _check(facts, {guest.id for guest in guests if service_id(guest) in started} - facts.failed_guests)


def _check(facts: Facts, vmids: Iterable[int]) -> Iterator[Finding]:
    if not isinstance(facts, ArmFacts):
        return
    model = ClusterModel(
        facts.resources.any or Resources(),
        replication=facts.disk_evidence.config(facts.views),
        ha=facts.scheduler,
        facts=PlacementFacts(balancer=facts.balancer),
        disk_evidence=facts.disk_evidence,
        newer_disks=facts.views.measures.newer_disks,
        fitness=facts.views.fitness,
    )
    yield from check_ha_moves(model, vmids, [node for node in facts.nodes if facts.views.online(node)])
