"""Assign guests to targets: largest first, each to the node with the most uncommitted memory.

Configured memory decides, because actual usage changes constantly and the plan must stay as approved. Usage only
matters where it would get the plan refused.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field, replace
from functools import reduce
from itertools import accumulate

from bot.cluster.ha.config import Affinity
from bot.cluster.operations.evacuate.facts import Evacuation, Guest
from bot.cluster.operations.evacuate.obstacles import affinity_group, guest_obstacles, ha_priority, target_obstacle
from bot.cluster.operations.evacuate.transfer import copied_disks, is_thin
from bot.core.i18n import Text
from bot.core.names import NodeName

GuestGroup = tuple[Guest, ...]  # the guests migrated in one step: a single guest or an HA affinity group
MAX_GUESTS = 100
"""The most guests in one request, limited by what a Slack form can show."""


@dataclass(frozen=True)
class Placement:
    """An assignment of guests to target nodes.

    Attributes:
        homes: The target of each placed guest, by VMID.
        without: For each unplaced guest, the reason why each target rejects it.
    """

    evac: Evacuation
    homes: Mapping[int, NodeName] = field(default_factory=dict)
    without: Mapping[int, tuple[Text, ...]] = field(default_factory=dict)

    @property
    def moves(self) -> tuple[tuple[Guest, NodeName], ...]:
        return tuple((guest, self.homes[guest.id]) for guest in self.evac.leaving if guest.id in self.homes)

    @property
    def steps(self) -> tuple[tuple[GuestGroup, NodeName], ...]:
        """The (group, target) pairs in execution order."""
        groups = (group for group in _groups(self.evac) if group[0].id in self.homes)
        return tuple((group, self.homes[group[0].id]) for group in groups)

    def arriving(self, target: NodeName) -> tuple[Guest, ...]:
        return tuple(guest for guest, home in self.moves if home == target)

    def needed_bytes(self, target: NodeName) -> int:
        """Return the configured memory of the running guests assigned to the target."""
        return sum(guest.memory for guest in self.arriving(target) if guest.runs)

    def free_bytes(self, target: NodeName) -> int:
        """Return the target's free memory after the migrations. A negative value gets the plan refused."""
        room = self.evac.resources.nodes[target]
        return room.memory - room.used - self.needed_bytes(target)

    def place(self, group: GuestGroup) -> Placement:
        reasons = {target: self._obstacle(group, target) for target in self.evac.targets}
        eligible = [target for target, reason in reasons.items() if reason is None]
        if not eligible:
            found = tuple(reason for reason in reasons.values() if reason)
            return replace(self, without={**self.without, **dict.fromkeys((guest.id for guest in group), found)})
        return self._assign(group, min(eligible, key=lambda target: self._sort_key(group, target)))

    def _assign(self, group: GuestGroup, target: NodeName) -> Placement:
        return replace(self, homes={**self.homes, **dict.fromkeys((guest.id for guest in group), target)})

    def _sort_key(self, group: GuestGroup, target: NodeName) -> tuple[int, bool, bool, bool, bool, int, NodeName]:
        """Rank a target for a group; the lowest key wins.

        The criteria are, in order: HA priority, enough free memory now, enough storage, no overcommit or live
        migration to an older version, a preferred target, and the most uncommitted memory. Stopped guests are placed
        as if all guests were running.
        """
        wanted = sum(ha_priority(self.evac, guest, target) for guest in group)
        left = self._uncommitted_bytes(target, stopped_too=not _any_running(group))
        is_risky = self.evac.is_older(target) and any(guest.migrates_live for guest in group)
        is_worse = is_risky or left < sum(guest.memory for guest in group)
        placed = self._assign(group, target)
        may_not_fit = any(placed._overfilled_by(guest, target, count_thin=True) for guest in group)
        return (
            -wanted,
            placed.free_bytes(target) < 0,
            may_not_fit,
            is_worse,
            target not in self.evac.preferred,
            -left,
            target,
        )

    def _uncommitted_bytes(self, target: NodeName, *, stopped_too: bool) -> int:
        resident = [guest.memory for guest in self.evac.resources.on(target) if guest.is_running or stopped_too]
        coming = [guest.memory for guest in self.arriving(target) if guest.runs or stopped_too]
        return self.evac.resources.nodes[target].memory - sum(resident) - sum(coming)

    def _obstacle(self, group: GuestGroup, target: NodeName) -> Text | None:
        """Return the first obstacle for any guest in the group, assuming the earlier ones are on the target."""
        if not group:
            return None
        guest, *others = group
        own = (
            target_obstacle(self.evac, guest, target)
            or self._storage_obstacle(guest, target)
            or self._affinity_obstacle(guest, target)
        )
        return own or self._assign((guest,), target)._obstacle(tuple(others), target)

    def _storage_obstacle(self, guest: Guest, target: NodeName) -> Text | None:
        """Return an obstacle if the guest's disks do not fit next to those already assigned to the target."""
        full = self._assign((guest,), target)._overfilled_by(guest, target, count_thin=False)
        return STORAGE_FULL.format(target=target, storage=full[0]) if full else None

    def _overfilled_by(self, guest: Guest, target: NodeName, *, count_thin: bool) -> list[str]:
        own = {disk.storage for disk in copied_disks(self.evac, guest, target)}
        return sorted(own.intersection(self.overfilled(target, count_thin=count_thin))) if own else []

    def overfilled(self, target: NodeName, *, count_thin: bool) -> dict[str, int]:
        """Return the bytes needed on each storage of `target` that has fewer free."""
        needed = Counter[str]()
        for guest in self.arriving(target):
            for disk in copied_disks(self.evac, guest, target):
                if count_thin or not is_thin(self.evac, guest, disk):
                    needed[disk.storage] += disk.size
        rooms = self.evac.resources.rooms
        return {storage: size for storage, size in sorted(needed.items()) if size > rooms[target, storage].free}

    def _affinity_obstacle(self, guest: Guest, target: NodeName) -> Text | None:
        """Return an obstacle if the placement violates an HA resource affinity rule."""
        for rule in self.evac.rules.affinities if guest.is_ha else ():
            if guest.sid not in rule.resources:
                continue
            partner_nodes = self._partner_nodes(rule, guest)
            if (target in partner_nodes) if rule.apart else (partner_nodes - {target}):
                return BY_AFFINITY.format(target=target, rule=rule.name)
        return None

    def _partner_nodes(self, rule: Affinity, guest: Guest) -> set[NodeName]:
        """Return the current or planned nodes of the rule's other guests, skipping those not yet placed."""
        ids = {int(sid.partition(":")[2]) for sid in rule.resources} - {guest.id}
        stay = {
            partner.node
            for id_ in ids
            if (partner := self.evac.resources.guests.get(id_)) and partner.node != self.evac.node
        }
        return stay | {self.homes[id_] for id_ in ids if id_ in self.homes}


def place_guests(evac: Evacuation) -> Placement:
    """Place all movable guests. The result does not depend on the order of the facts."""
    eligible = [group for group in _groups(evac) if not any(any(guest_obstacles(evac, guest)) for guest in group)]
    up_to = accumulate(map(len, eligible))
    first = [group for group, count in zip(eligible, up_to, strict=True) if count <= MAX_GUESTS]
    in_order = sorted(
        first, key=lambda group: (not _any_running(group), -sum(one.memory for one in group), group[0].id)
    )
    return reduce(Placement.place, in_order, Placement(evac))


def _groups(evac: Evacuation) -> Iterable[GuestGroup]:
    """Group the leaving guests by HA affinity, in VMID order."""
    found = (affinity_group(evac, guest) for guest in evac.leaving)
    return {group[0].id: group for group in found}.values()


def _any_running(group: GuestGroup) -> bool:
    return any(guest.runs for guest in group)


STORAGE_FULL = Text("{target}: not enough space on {storage}")
BY_AFFINITY = Text("{target}: excluded by HA rule {rule}")
