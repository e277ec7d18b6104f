"""Assign guests to targets: largest first, each to the node with the most uncommitted memory.

Configured memory decides, because actual usage changes constantly and the plan must stay as approved. Usage only
matters where it would get the plan refused.
"""

from collections.abc import Collection, Iterable, Mapping
from collections.abc import Set as AbstractSet
from dataclasses import dataclass, field, replace
from functools import cached_property, reduce
from itertools import accumulate

from bot.cluster.operations.evacuate.facts import Evacuation, Guest
from bot.cluster.operations.evacuate.obstacles import (
    BY_RULE,
    affinity_group,
    guest_obstacles,
    ha_priority,
    target_obstacle,
)
from bot.cluster.placement import space
from bot.cluster.placement.capacity import Intake
from bot.cluster.placement.risks import (
    DATA_LOSS_CODES,
    FAULTY_TARGET,
    MAY_REJECT_CONFIG,
    OLDER_TARGET,
    OUTAGE_CODES,
    find_risks,
    has_severe_fault,
)
from bot.core.i18n import Text
from bot.core.names import NodeName

GuestGroup = tuple[Guest, ...]  # the guests migrated in one step: a single guest or an HA affinity group
MAX_GUESTS = 100
"""The most guests in one request, limited by what a Slack form can show."""
_LESSER_RISKS = frozenset({OLDER_TARGET.code, MAY_REJECT_CONFIG.code, FAULTY_TARGET.code})


@dataclass(frozen=True)
class _Headroom:
    """The bytes of memory that a target has left: by usage, and by the configuration of its running or all guests."""

    free: int
    beside_running: int
    beside_all: int


@dataclass(frozen=True)
class Placement:
    """An assignment of guests to target nodes.

    Attributes:
        homes: The target of each placed guest, by VMID.
        without: For each unplaced guest, the reason why each target rejects it.
        cramped: Likewise for each guest that was placed although its disks fit nowhere, which `--accept` can allow.
    """

    evac: Evacuation
    homes: Mapping[int, NodeName] = field(default_factory=dict)
    without: Mapping[int, tuple[Text, ...]] = field(default_factory=dict)
    cramped: Mapping[int, tuple[Text, ...]] = field(default_factory=dict)

    @cached_property
    def moves(self) -> tuple[tuple[Guest, NodeName], ...]:
        return tuple((guest, self.homes[guest.id]) for guest in self.evac.leaving if guest.id in self.homes)

    @property
    def steps(self) -> tuple[tuple[GuestGroup, NodeName], ...]:
        """The (group, target) pairs in execution order."""
        groups = (group for group in _groups(self.evac) if group[0].id in self.homes)
        return tuple((group, self.homes[group[0].id]) for group in groups)

    @property
    def receivers(self) -> tuple[NodeName, ...]:
        return tuple(sorted(set(self.homes.values())))

    @property
    def storages(self) -> tuple[str, ...]:
        """The storages that the leaving guests use, whether or not they can migrate."""
        return tuple(sorted({storage for guest in self.evac.leaving for storage in guest.storages}))

    @cached_property
    def destinations(self) -> dict[int, tuple[NodeName, ...]]:
        """The nodes on which each placed guest may end up: its target, or all that HA may choose."""
        ha, others = self.evac.model.ha, self.evac.others
        return {
            guest.id: ha.candidates(guest.sid, others) if self._ha_chooses(guest) else (target,)
            for guest, target in self.moves
        }

    @property
    def overwriting(self) -> tuple[Guest, ...]:
        """The guests whose migration may overwrite newer disks."""
        return tuple(guest for guest, _ in self.moves if self._may_overwrite(guest))

    def _may_overwrite(self, guest: Guest) -> bool:
        model = self.evac.model
        destinations = self.destinations[guest.id]
        if any(model.leaves_newer_disks(guest, node) for node in destinations):
            return True
        targets = model.replication_targets(guest).intersection(destinations)
        return any(model.disabled_job(guest, node) or model.describe_newer_disks(guest, node) for node in targets)

    def arriving(self, target: NodeName) -> tuple[Guest, ...]:
        return tuple(self._by_target.get(target, ()))

    @cached_property
    def _by_target(self) -> dict[NodeName, list[Guest]]:
        guests_by_target: dict[NodeName, list[Guest]] = {}
        for guest, target in (*self.evac.earlier, *self.moves):
            guests_by_target.setdefault(target, []).append(guest)
        return guests_by_target

    def intake(self, target: NodeName) -> Intake:
        return Intake(self.evac.model, target, self.arriving(target))

    def needed_bytes(self, target: NodeName) -> int:
        """Return the memory that the running guests assigned to the target are expected to use."""
        return self.intake(target).expected_memory

    def free_bytes(self, target: NodeName) -> int:
        """Return the target's free memory after the migrations. A negative value gets the plan refused."""
        return self.intake(target).free_memory - self.needed_bytes(target)

    @property
    def arrivals(self) -> space.Arrivals:
        """The guests that each target receives, with those of the request's earlier migrations."""
        return {target: self.arriving(target) for target in self.receivers}

    @property
    def ha_arrivals(self) -> space.Arrivals:
        """The guests with local disks that each node may receive if HA chooses their targets."""
        model = self.evac.model
        chosen_by_ha = (guest for guest, _ in self.moves if self._ha_chooses(guest) and model.local_disks(guest))
        return space.by_target((guest, self.destinations[guest.id]) for guest in chosen_by_ha)

    def _may_get_tight(self, group: GuestGroup, target: NodeName) -> bool:
        return space.may_get_tight(self.evac.model, target, self.arriving(target), group)

    def place(self, group: GuestGroup) -> Placement:
        ids = [guest.id for guest in group]
        vetoes = self._vetoes(group)
        if favorite := self._flawless_favorite(group, vetoes):
            return self._assign(ids, favorite, self.cramped)

        obstacles = {target: self._obstacle(group, target, rule) for target, rule in vetoes.items()}
        possible = [target for target, obstacle in obstacles.items() if obstacle is None]
        tight = {target for target in possible if self._may_get_tight(group, target)}
        shortages = {
            target: space.find_shortage(self.evac.model, target, self.arriving(target), group) for target in tight
        }
        reasons = obstacles | shortages
        why = dict.fromkeys(ids, tuple(filter(None, reasons.values())))
        if not possible:
            return replace(self, without={**self.without, **why})
        roomy = [target for target in possible if reasons[target] is None]
        risks = {target: self._risks(group, target) for target in roomy or possible}
        best = self._rank(group, risks, tight)[0]
        return self._assign(ids, best, self.cramped if roomy else {**self.cramped, **why})

    def _assign(self, ids: list[int], target: NodeName, cramped: Mapping[int, tuple[Text, ...]]) -> Placement:
        placement = replace(self, homes={**self.homes, **dict.fromkeys(ids, target)}, cramped=cramped)
        changed = {target, *map(self.homes.get, ids)}
        placement._headrooms.update({node: room for node, room in self._headrooms.items() if node not in changed})
        return placement

    def _flawless_favorite(self, group: GuestGroup, vetoes: Mapping[NodeName, str]) -> NodeName | None:
        """Risks and lack of space are slow to find and only lower a rank, so a favorite without either wins."""
        no_risks = dict.fromkeys((target for target, rule in vetoes.items() if not rule), frozenset[str]())
        for target in self._rank(group, no_risks, tight=()):
            if self._obstacle(group, target) is None:
                return None if self._may_get_tight(group, target) or self._risks(group, target) else target
        return None

    def _risks(self, group: GuestGroup, target: NodeName) -> set[str]:
        return {text.code for guest in group for text, _ in find_risks(self.evac.model, guest, self.evac.node, target)}

    def _ha_chooses(self, guest: Guest) -> bool:
        return guest.is_ha and self.evac.by_maintenance

    def _vetoes(self, group: GuestGroup) -> dict[NodeName, str]:
        """Name the HA rule that excludes each node, or "" if none does. HA knows nothing of `--to`."""
        evac, first = self.evac, group[0]
        if self._ha_chooses(first):
            planned = {guest.sid: target for guest, target in self.moves}
            return evac.model.ha.vetoes(first.sid, evac.others, planned)
        return {target: self._manual_veto(group, target) for target in evac.targets}

    def _obstacle(self, group: GuestGroup, target: NodeName, veto: str = "") -> Text | None:
        """Return the node's first obstacle for any guest in the group."""
        if veto:
            return BY_RULE.format(target=target, rule=veto)
        return next(filter(None, (target_obstacle(self.evac, guest, target) for guest in group)), None)

    def _manual_veto(self, group: GuestGroup, target: NodeName) -> str:
        """Name the resource affinity rule that forbids a manual migration, for which stopped guests count too."""
        if not group[0].is_ha:
            return ""
        ha, sid = self.evac.model.ha, group[0].sid
        rivals = (rival for member in sorted(ha.colocated(sid)) for rival in ha.rules.separated(member).items())
        apart = (rule for other, rule in rivals if self._final_node(other) == target)
        is_split = any(self._final_node(other) not in {None, target} for other in ha.colocated(sid) - {sid})
        return next(apart, ha.together_rule(sid) if is_split else "")

    def _final_node(self, sid: str) -> NodeName | None:
        """Return the node that a service stays on or is assigned to, or None if it has yet to be placed."""
        number = sid.partition(":")[2]
        guest = self.evac.resources.guests.get(int(number)) if number.isdecimal() else None
        if guest is None or not self.evac.services.manages(sid):
            return None
        for moved, target in self.evac.earlier:
            if moved.id == guest.id:
                return target
        return self.homes.get(guest.id) if guest.node == self.evac.node else guest.node

    def _rank(
        self, group: GuestGroup, risks: Mapping[NodeName, AbstractSet[str]], tight: Collection[NodeName]
    ) -> list[NodeName]:
        """Sort the targets in `risks`, best first. Stopped guests are placed as if all guests were running."""
        evac, model = self.evac, self.evac.model
        stopped_too = not _any_running(group)
        memory = sum(guest.memory for guest in group)
        expected_memory = sum(guest.expected_memory for guest in group if guest.runs)
        with_rule = [guest for guest in group if model.ha.node_rule(guest.sid)]
        replicas = [node for guest in group for node in model.replication_targets(guest)]
        avoided = {node for guest in group for node in model.facts.avoided_targets(guest.id)}
        allowed = set(evac.targets)

        def sort_key(target: NodeName) -> tuple[int | NodeName, ...]:
            codes = risks[target]
            headroom = self._headroom(target)
            left = headroom.beside_all if stopped_too else headroom.beside_running
            return (
                -sum(ha_priority(evac, guest, target) for guest in with_rule) if with_rule else 0,
                not DATA_LOSS_CODES.isdisjoint(codes),
                not OUTAGE_CODES.isdisjoint(codes),
                expected_memory > headroom.free,
                len(codes - _LESSER_RISKS),
                has_severe_fault(model, target),
                target in avoided,
                FAULTY_TARGET.code in codes,
                -replicas.count(target),
                target in tight,
                bool(codes) or left < memory,
                target not in allowed,
                target not in evac.preferred,
                -left,
                target,
            )

        return sorted(risks, key=sort_key)

    @cached_property
    def _headrooms(self) -> dict[NodeName, _Headroom]:
        """Those computed so far. The next placement inherits them, except where it assigns other guests."""
        return {}

    def _headroom(self, target: NodeName) -> _Headroom:
        if target not in self._headrooms:
            beside_running = self._uncommitted_bytes(target, stopped_too=False)
            beside_all = self._uncommitted_bytes(target, stopped_too=True)
            self._headrooms[target] = _Headroom(self.free_bytes(target), beside_running, beside_all)
        return self._headrooms[target]

    def _uncommitted_bytes(self, target: NodeName, *, stopped_too: bool) -> int:
        committed = self.evac.resources.allocated_memory(target, stopped_too=stopped_too)
        for guest in self._by_target.get(target, ()):
            if guest.runs or stopped_too:
                committed += guest.memory
        return self.evac.resources.nodes[target].memory - committed


def place_guests(evac: Evacuation) -> Placement:
    """Place all movable guests. The result does not depend on the order of the facts."""
    eligible = [group for group in _groups(evac) if not any(any(guest_obstacles(evac, guest)) for guest in group)]
    up_to = accumulate(map(len, eligible))
    first = [group for group, count in zip(eligible, up_to, strict=True) if count <= MAX_GUESTS]
    in_order = sorted(
        first, key=lambda group: (not _any_running(group), -sum(guest.memory for guest in group), group[0].id)
    )
    return reduce(Placement.place, in_order, Placement(evac))


def _groups(evac: Evacuation) -> Iterable[GuestGroup]:
    """Group the leaving guests by HA affinity, in VMID order."""
    groups = (affinity_group(evac, guest) for guest in evac.leaving)
    return {group[0].id: group for group in groups}.values()


def _any_running(group: GuestGroup) -> bool:
    return any(guest.runs for guest in group)
