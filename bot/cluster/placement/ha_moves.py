"""The migrations that HA makes by itself once it runs a guest, where they would do harm."""

from collections.abc import Collection, Iterable, Iterator
from dataclasses import replace

from bot.cluster.ha.arrivals import forecast_arrivals, is_allowed, is_drawn
from bot.cluster.ha.balancer import LoadBalancer
from bot.cluster.overwrites import with_loss
from bot.cluster.placement.guest import Guest
from bot.cluster.placement.model import ClusterModel
from bot.cluster.placement.start_needs import arrival_obstacle, refuse_arrivals
from bot.core.action import Finding, Severity, Subject, blocker
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text
from bot.core.names import NodeName
from bot.core.overrides import REPLICATION


def check_ha_moves(model: ClusterModel, vmids: Iterable[int], online: Collection[NodeName]) -> Iterator[Finding]:
    """Refuse to let HA run these guests if it may then migrate one onto its newer disks, or to an unfit node."""
    usable = model.ha.usable_nodes
    available = {node for node in usable if node in online}
    for guest in filter(None, map(model.guest, sorted(vmids))):
        if guest.node not in online:  # HA recovers it, which copies nothing
            continue
        broken = [node for node in available if node != guest.node and model.fitness.target_fault(node, by_ha=True)]
        chosen = [node for node in broken if _may_move(model, guest, node, available)]
        yield from model.fitness.check_ha_targets({guest.sid: chosen})
        unfit = [node for node in available if node != guest.node and arrival_obstacle(model, guest, node)]
        yield from refuse_arrivals(model, guest, [node for node in unfit if _may_move(model, guest, node, available)])
        for target in usable:
            # When an offline node returns, an enabled job overwrites its disks whatever HA does.
            if target not in online and not model.disabled_job(guest, target):
                continue
            detail = model.describe_newer_disks(guest, target)
            if detail and _may_move(model, guest, target, available | {target}):
                yield refuse_overwrite(model, guest, target, detail)


def check_arrivals(
    model: ClusterModel, node: NodeName, online: Collection[NodeName], checked: Collection[str]
) -> Iterator[Finding]:
    """Refuse to end a node's maintenance if HA may then migrate a guest, other than the `checked`, onto newer disks."""
    arrivals = forecast_arrivals(model.ha, node, online)
    for guest in filter(None, map(model.guest, sorted({job.guest for job in model.replication.jobs}))):
        may_arrive = guest.sid in arrivals and guest.sid not in checked
        if may_arrive and (detail := model.describe_newer_disks(guest, node)):
            yield refuse_overwrite(model, guest, node, detail)


def warn_of_balanced_overwrites(model: ClusterModel, sids: Collection[str]) -> Iterator[Finding]:
    """Any change of the load can make the balancer move these services, so this is no reason to refuse one."""
    available = [node for node in model.ha.usable_nodes if node in model.resources.nodes]
    for guest in filter(None, map(model.guest, sorted({job.guest for job in model.replication.jobs}))):
        targets = model.replication_targets(guest).intersection(available) if guest.sid in sids else ()
        for target in sorted(targets):
            detail = model.describe_newer_disks(guest, target)
            if detail and is_allowed(model.ha, guest.sid, target, available):
                refusal = refuse_overwrite(model, guest, target, detail)
                yield replace(refusal, level=Severity.WARNING, blocks=False, override="")


def refuse_overwrite(model: ClusterModel, guest: Guest, target: NodeName, detail: Text) -> Finding:
    text = _HA_OVERWRITES.format(guest=guest.label, target=target, detail=detail)
    refusal = blocker(text, _KEEP_AWAY.format(sid=guest.sid), override=REPLICATION)
    return replace(with_loss(refusal, [model.disk_at_risk(guest, target)]), subject=Subject(guests=(guest.id,)))


def _may_move(model: ClusterModel, guest: Guest, target: NodeName, available: Collection[NodeName]) -> bool:
    """Follow pve-ha-manager 5.2.0, Manager.pm: next_state_request_start, next_state_started and load_balance.

    `ha_reactions` adds the moves that affinity rules cause.
    """
    ha = model.ha
    if not is_allowed(ha, guest.sid, target, available):
        return False
    balancer = model.facts.balancer.any or LoadBalancer()
    is_balanced = balancer.is_on and not ha.is_exempt_from_balancing(guest.sid)
    is_placed_on_start = balancer.moves_on_start and not guest.runs
    return is_balanced or is_placed_on_start or is_drawn(ha, guest.sid, NodeName(guest.node), target, available)


_HA_OVERWRITES = Text(
    "HA may then migrate {guest} to {target}. That overwrites its disks there, which may hold the only copy of newer "
    "data ({detail})",
    code="placement.ha-overwrites-newer-disks",
    traits=FindingTrait.LOSES_DATA | FindingTrait.SHOWN_TO_DELEGATES,
)
_KEEP_AWAY = Text(
    "Copy what you need from those disks first. Until then, keep the job disabled, and {sid} out of HA or ignored by it"
)
