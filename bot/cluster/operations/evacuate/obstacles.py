"""What an evacuation adds to the placement model: HA's state, its rules for manual migrations, `--keep` and protection."""

from collections.abc import Iterator

from bot.cluster.operations.evacuate import refusals
from bot.cluster.operations.evacuate.facts import Evacuation, Guest
from bot.cluster.placement.obstacles import departure_obstacles, migration_obstacle
from bot.cluster.pve.guests import protected
from bot.cluster.pve.resources import LXC
from bot.core.delegate_findings import for_delegates
from bot.core.i18n import Text
from bot.core.names import NodeName

_STABLE_STATES = frozenset({"", "started", "stopped", "disabled", "request_start", "request_stop", "queued"})
_MOVING = frozenset({"migrate", "relocate"})


def guest_obstacles(evac: Evacuation, guest: Guest) -> Iterator[tuple[Text, str]]:
    """Yield (refusal, detail) for each reason why the guest cannot migrate to any target."""
    yield from departure_obstacles(evac.model, guest, evac.base_volumes)
    if guest.kind == LXC and guest.runs and guest.id in evac.facts.protected:
        yield protected.RESTART, ""
    yield from _ha_obstacles(evac, guest) if guest.is_ha else ()
    if stay := [str(other.id) for other in affinity_group(evac, guest) if other in evac.kept]:
        yield refusals.KEPT_TOGETHER, ", ".join(stay)


def _ha_obstacles(evac: Evacuation, guest: Guest) -> Iterator[tuple[Text, str]]:
    state = evac.ha.services.get(guest.sid, ("", ""))[1]
    if evac.ha.disarm:
        yield refusals.HA_DISARMED, evac.ha.disarm
    if state in _MOVING:
        yield refusals.HA_MOVES, state
    elif evac.in_maintenance(evac.node) and state not in evac.ha.AT_REST:
        pinning = evac.model.ha.pinning_rules(guest.sid, evac.others)
        yield (refusals.HA_PINNED, ", ".join(pinning)) if pinning else (refusals.HA_MOVES, state)
    elif state not in _STABLE_STATES:
        yield refusals.HA_ERROR, state


def target_obstacle(evac: Evacuation, guest: Guest, target: NodeName) -> Text | None:
    """Return why the target cannot take the guest regardless of other placements, or None."""
    rule = evac.model.ha.node_rule(guest.sid) if guest.is_ha else None
    if rule and not rule.allows(target):
        return BY_RULE.format(target=target, rule=rule.name)
    return migration_obstacle(evac.model, guest, target) or _broken_next_node(evac, guest, target)


def _broken_next_node(evac: Evacuation, guest: Guest, target: NodeName) -> Text | None:
    """Return an obstacle if HA would move the guest on from `target`, to a broken node of higher priority."""
    model = evac.model
    if model.fitness.faults and guest.is_ha and guest.runs and model.ha.would_relocate(guest.sid, target, evac.others):
        for refusal in model.fitness.check_ha_targets({guest.sid: model.ha.candidates(guest.sid, evac.others)}):
            return refusal.text
    return None


def affinity_group(evac: Evacuation, guest: Guest) -> tuple[Guest, ...]:
    """Return the guest and those that HA migrates along with it (Manager.pm, queue_resource_motion)."""
    sids = evac.rules.colocated(guest.sid) if guest.is_ha else ()
    return tuple(other for other in evac.guests if other.is_ha and other.sid in sids) if len(sids) > 1 else (guest,)


def ha_priority(evac: Evacuation, guest: Guest, node: NodeName) -> int:
    """Return the node's priority in the guest's HA rule, or -1 if the rule omits the node."""
    return evac.model.ha.priority(guest.sid, node) if guest.is_ha else 0


def would_fail_back(evac: Evacuation, guest: Guest, target: NodeName) -> bool:
    """Return whether HA would move the guest straight back. It never does so to a node in maintenance."""
    if not guest.is_ha or evac.by_maintenance or evac.in_maintenance(evac.node):
        return False
    return evac.model.ha.fails_back(guest.sid) and ha_priority(evac, guest, evac.node) > ha_priority(
        evac, guest, target
    )


BY_RULE = for_delegates(Text("{target}: excluded by HA rule {rule}"), Text("{target}: excluded by an HA rule"))
