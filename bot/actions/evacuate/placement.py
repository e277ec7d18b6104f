"""Which guest goes where: the largest first, each to the target that has promised the least of its memory. Pure.

What guests were promised decides, not what is in use: that changes every second, and a plan must stay what was approved. What is
in use has a say only where the plan would be refused for it.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field, replace
from functools import reduce
from itertools import accumulate

from bot.actions.evacuate.facts import Evacuation, Guest
from bot.actions.evacuate.obstacles import affinity_group, guest_obstacles, ha_priority, target_obstacle
from bot.actions.evacuate.transfer import copied_disks, is_thin
from bot.cluster.ha.config import Affinity
from bot.core.i18n import Text
from bot.core.names import NodeName

GuestGroup = tuple[Guest, ...]  # what moves in one step: one guest, or all that HA keeps together
MAX_GUESTS = 100
"""Guests in one request: what a form can still show."""


@dataclass(frozen=True)
class Placement:
    """*homes*: the target of each guest. *without*: why the others have none, by target."""

    evac: Evacuation
    homes: Mapping[int, NodeName] = field(default_factory=dict)
    without: Mapping[int, tuple[Text, ...]] = field(default_factory=dict)

    @property
    def moves(self) -> tuple[tuple[Guest, NodeName], ...]:
        return tuple((guest, self.homes[guest.id]) for guest in self.evac.leaving if guest.id in self.homes)

    @property
    def steps(self) -> tuple[tuple[GuestGroup, NodeName], ...]:
        """In the order in which they are done."""
        groups = (group for group in _groups(self.evac) if group[0].id in self.homes)
        return tuple((group, self.homes[group[0].id]) for group in groups)

    def arriving(self, target: NodeName) -> tuple[Guest, ...]:
        return tuple(guest for guest, home in self.moves if home == target)

    def needed_bytes(self, target: NodeName) -> int:
        """What all that runs and goes there may take."""
        return sum(guest.memory for guest in self.arriving(target) if guest.runs)

    def free_bytes(self, target: NodeName) -> int:
        """What is left of it by what is in use there now. Below 0 the plan is refused."""
        room = self.evac.resources.nodes[target]
        return room.memory - room.used - self.needed_bytes(target)

    def place(self, group: GuestGroup) -> Placement:
        whys = {target: self._obstacle(group, target) for target in self.evac.targets}
        able = [target for target, why in whys.items() if why is None]
        if not able:
            found = tuple(why for why in whys.values() if why)
            return replace(self, without={**self.without, **dict.fromkeys((guest.id for guest in group), found)})
        return self._assign(group, min(able, key=lambda target: self._sort_key(group, target)))

    def _assign(self, group: GuestGroup, target: NodeName) -> Placement:
        return replace(self, homes={**self.homes, **dict.fromkeys((guest.id for guest in group), target)})

    def _sort_key(self, group: GuestGroup, target: NodeName) -> tuple[int, bool, bool, bool, int, NodeName]:
        """How much HA wants them there; one that is not too full now; one with room, and no older version for what runs on; then what
        is left there.

        What is stopped counts as if it ran beside all others that are.
        """
        wanted = sum(ha_priority(self.evac, guest, target) for guest in group)
        left = self._uncommitted_bytes(target, stopped_too=not _any_running(group))
        is_risky = self.evac.is_older(target) and any(guest.migrates_live for guest in group)
        is_worse = is_risky or left < sum(guest.memory for guest in group)
        placed = self._assign(group, target)
        may_not_fit = any(placed._overfilled_by(guest, target, count_thin=True) for guest in group)
        return -wanted, placed.free_bytes(target) < 0, may_not_fit, is_worse, -left, target

    def _uncommitted_bytes(self, target: NodeName, *, stopped_too: bool) -> int:
        there = [one.memory for one in self.evac.resources.on(target) if one.is_running or stopped_too]
        coming = [one.memory for one in self.arriving(target) if one.runs or stopped_too]
        return self.evac.resources.nodes[target].memory - sum(there) - sum(coming)

    def _obstacle(self, group: GuestGroup, target: NodeName) -> Text | None:
        """What is in the way of any of them, with those before it there already."""
        if not group:
            return None
        one, *others = group
        own = (
            target_obstacle(self.evac, one, target)
            or self._storage_obstacle(one, target)
            or self._affinity_obstacle(one, target)
        )
        return own or self._assign((one,), target)._obstacle(tuple(others), target)

    def _storage_obstacle(self, guest: Guest, target: NodeName) -> Text | None:
        """By what is copied there with all that goes there."""
        full = self._assign((guest,), target)._overfilled_by(guest, target, count_thin=False)
        return STORAGE_FULL.format(target=target, storage=full[0]) if full else None

    def _overfilled_by(self, guest: Guest, target: NodeName, *, count_thin: bool) -> list[str]:
        own = {disk.storage for disk in copied_disks(self.evac, guest, target)}
        return sorted(own.intersection(self.overfilled(target, count_thin=count_thin))) if own else []

    def overfilled(self, target: NodeName, *, count_thin: bool) -> dict[str, int]:
        """Return the bytes needed on each storage of *target* that has fewer free."""
        needed = Counter[str]()
        for guest in self.arriving(target):
            for disk in copied_disks(self.evac, guest, target):
                if count_thin or not is_thin(self.evac, guest, disk):
                    needed[disk.storage] += disk.size
        rooms = self.evac.resources.rooms
        return {storage: size for storage, size in sorted(needed.items()) if size > rooms[target, storage].free}

    def _affinity_obstacle(self, guest: Guest, target: NodeName) -> Text | None:
        """By HA's rules on which guests run together, and which never."""
        for rule in self.evac.rules.affinities if guest.is_ha else ():
            if guest.sid not in rule.resources:
                continue
            there = self._partner_nodes(rule, guest)
            if (target in there) if rule.apart else (there - {target}):
                return BY_AFFINITY.format(target=target, rule=rule.name)
        return None

    def _partner_nodes(self, rule: Affinity, guest: Guest) -> set[NodeName]:
        """Where they are, or will be; of those that wait for their turn nobody knows yet."""
        ids = {int(sid.partition(":")[2]) for sid in rule.resources} - {guest.id}
        stay = {one.node for id_ in ids if (one := self.evac.resources.guests.get(id_)) and one.node != self.evac.node}
        return stay | {self.homes[id_] for id_ in ids if id_ in self.homes}


def place_guests(evac: Evacuation) -> Placement:
    """The same for the same facts, in whatever order they come."""
    able = [group for group in _groups(evac) if not any(any(guest_obstacles(evac, guest)) for guest in group)]
    up_to = accumulate(map(len, able))
    first = [group for group, count in zip(able, up_to, strict=True) if count <= MAX_GUESTS]
    in_order = sorted(
        first, key=lambda group: (not _any_running(group), -sum(one.memory for one in group), group[0].id)
    )
    return reduce(Placement.place, in_order, Placement(evac))


def _groups(evac: Evacuation) -> Iterable[GuestGroup]:
    """All that leave, in the order of their numbers, each with what HA moves along with it."""
    found = (affinity_group(evac, guest) for guest in evac.leaving)
    return {group[0].id: group for group in found}.values()


def _any_running(group: GuestGroup) -> bool:
    return any(guest.runs for guest in group)


STORAGE_FULL = Text(en="{target}: no room left on {storage}", fr="{target} : plus de place sur {storage}")
BY_AFFINITY = Text(en="{target}: the HA rule {rule}", fr="{target} : la règle HA {rule}")
