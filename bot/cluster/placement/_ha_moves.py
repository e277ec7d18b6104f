"""The migrations that HA makes by itself once it runs a guest, where they would do harm."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator
from dataclasses import replace

from bot.cluster._overwrites import with_loss
from bot.cluster.ha.balancer import LoadBalancer
from bot.cluster.ha.status import MAINTENANCE
from bot.cluster.placement.guest import Guest
from bot.cluster.placement.model import ClusterModel
from bot.core.action import Finding, Subject, blocker
from bot.core.i18n import Text
from bot.core.names import NodeName
from bot.core.overrides import REPLICATION


def check_ha_moves(model: ClusterModel, vmids: Iterable[int], online: Collection[NodeName]) -> Iterator[Finding]:
    """Refuse to let HA run these guests if it may then migrate one onto its newer disks, or to a broken node."""
    manager = model.ha.status
    usable = [node for node in model.ha.nodes if node not in manager.asked and manager.nodes.get(node) != MAINTENANCE]
    available = {node for node in usable if node in online}
    for guest in filter(None, map(model.guest, sorted(vmids))):
        if guest.node not in online:  # HA recovers it, which copies nothing
            continue
        broken = [node for node in available if node != guest.node and model.fitness.target_fault(node, by_ha=True)]
        chosen = [node for node in broken if _may_move(model, guest, node, available)]
        yield from model.fitness.check_ha_targets({guest.sid: chosen})
        for target in usable:
            # When an offline node returns, an enabled job overwrites its disks whatever HA does.
            if target not in online and not model.disabled_job(guest, target):
                continue
            detail = model.describe_newer_disks(guest, target)
            if detail and _may_move(model, guest, target, available | {target}):
                text = _HA_OVERWRITES.format(guest=guest.label, target=target, detail=detail)
                refusal = blocker(text, _KEEP_AWAY.format(sid=guest.sid), override=REPLICATION)
                refusal = with_loss(refusal, [model.disk_at_risk(guest, target)])
                yield replace(refusal, subject=Subject(guests=(guest.id,)))


def _may_move(model: ClusterModel, guest: Guest, target: NodeName, available: Collection[NodeName]) -> bool:
    """Follow pve-ha-manager 5.2.0, Manager.pm: next_state_request_start, next_state_started and load_balance."""
    ha = model.ha
    if ha.status.homes.get(guest.sid) == target and ha.fails_back(guest.sid):
        is_drawn = True  # back to the node that it left for maintenance
    else:
        is_drawn = ha.would_relocate(guest.sid, NodeName(guest.node), available)
    balancer = model.facts.balancer.any or LoadBalancer()
    is_balanced = balancer.is_on or (balancer.moves_on_start and not guest.runs)
    partners = ha.colocated(guest.sid) - {guest.sid}
    joins_partner = any(ha.status.services.get(sid) == (target, "started") for sid in partners)
    # The guests that HA keeps together with this one move along, so they do not hold it back.
    is_allowed = not ha.vetoes(guest.sid, available, dict.fromkeys(partners, target))[target]
    return is_allowed and (is_drawn or is_balanced or joins_partner)


_HA_OVERWRITES = Text(
    "HA may then migrate {guest} to {target}. That overwrites its disks there, which may hold the only copy of newer "
    "data ({detail})",
    code="placement.ha-overwrites-newer-disks",
)
_KEEP_AWAY = Text(
    "Copy what you need from those disks first. Until then, keep the job disabled, and {sid} out of HA or ignored by it"
)
