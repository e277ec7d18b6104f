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
from bot.actions.evacuate.obstacles import hindrances, obstacle, rank, together
from bot.actions.evacuate.transfer import copied_disks, is_thin
from bot.cluster.ha_rules import Affinity
from bot.names import NodeName
from bot.text import Text

Group = tuple[Guest, ...]  # what moves in one step: one guest, or all that HA keeps together
MOST = 100
"""Guests in one request: what a form can still show."""


@dataclass(frozen=True)
class Spread:
    """*homes*: the target of each guest. *without*: why the others have none, by target."""

    evac: Evacuation
    homes: Mapping[int, NodeName] = field(default_factory=dict)
    without: Mapping[int, tuple[Text, ...]] = field(default_factory=dict)

    @property
    def moves(self) -> tuple[tuple[Guest, NodeName], ...]:
        return tuple((guest, self.homes[guest.id]) for guest in self.evac.leaving if guest.id in self.homes)

    @property
    def steps(self) -> tuple[tuple[Group, NodeName], ...]:
        """In the order in which they are done."""
        groups = (group for group in _groups(self.evac) if group[0].id in self.homes)
        return tuple((group, self.homes[group[0].id]) for group in groups)

    def arriving(self, target: NodeName) -> tuple[Guest, ...]:
        return tuple(guest for guest, home in self.moves if home == target)

    def needed(self, target: NodeName) -> int:
        """What all that runs and goes there may take."""
        return sum(guest.memory for guest in self.arriving(target) if guest.runs)

    def free(self, target: NodeName) -> int:
        """What is left of it by what is in use there now. Below 0 the plan is refused."""
        room = self.evac.resources.nodes[target]
        return room.memory - room.used - self.needed(target)

    def place(self, group: Group) -> Spread:
        whys = {target: self._obstacle(group, target) for target in self.evac.targets}
        able = [target for target, why in whys.items() if why is None]
        if not able:
            found = tuple(why for why in whys.values() if why)
            return replace(self, without={**self.without, **dict.fromkeys((guest.id for guest in group), found)})
        return self._with(group, min(able, key=lambda target: self._order(group, target)))

    def _with(self, group: Group, target: NodeName) -> Spread:
        return replace(self, homes={**self.homes, **dict.fromkeys((guest.id for guest in group), target)})

    def _order(self, group: Group, target: NodeName) -> tuple[int, bool, bool, bool, int, NodeName]:
        """How much HA wants them there; one that is not too full now; one with room, and no older version for what runs on; then what
        is left there.

        What is stopped counts as if it ran beside all others that are.
        """
        wanted = sum(rank(self.evac, guest, target) for guest in group)
        left = self._left(target, stopped_too=not _runs(group))
        is_risky = self.evac.is_older(target) and any(guest.goes_live for guest in group)
        is_worse = is_risky or left < sum(guest.memory for guest in group)
        placed = self._with(group, target)
        may_not_fit = any(placed._overfilled_by(guest, target, count_thin=True) for guest in group)
        return -wanted, placed.free(target) < 0, may_not_fit, is_worse, -left, target

    def _left(self, target: NodeName, *, stopped_too: bool) -> int:
        there = [one.memory for one in self.evac.resources.on(target) if one.runs or stopped_too]
        coming = [one.memory for one in self.arriving(target) if one.runs or stopped_too]
        return self.evac.resources.nodes[target].memory - sum(there) - sum(coming)

    def _obstacle(self, group: Group, target: NodeName) -> Text | None:
        """What is in the way of any of them, with those before it there already."""
        if not group:
            return None
        one, *others = group
        own = obstacle(self.evac, one, target) or self._too_full(one, target) or self._apart(one, target)
        return own or self._with((one,), target)._obstacle(tuple(others), target)

    def _too_full(self, guest: Guest, target: NodeName) -> Text | None:
        """By what is copied there with all that goes there."""
        full = self._with((guest,), target)._overfilled_by(guest, target, count_thin=False)
        return NO_ROOM.fill(target=target, storage=full[0]) if full else None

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

    def _apart(self, guest: Guest, target: NodeName) -> Text | None:
        """By HA's rules on which guests run together, and which never."""
        for rule in self.evac.rules.affinities if guest.is_ha else ():
            if guest.sid not in rule.resources:
                continue
            there = self._homes_of_others(rule, guest)
            if (target in there) if rule.apart else (there - {target}):
                return BY_AFFINITY.fill(target=target, rule=rule.name)
        return None

    def _homes_of_others(self, rule: Affinity, guest: Guest) -> set[NodeName]:
        """Where they are, or will be; of those that wait for their turn nobody knows yet."""
        ids = {int(sid.partition(":")[2]) for sid in rule.resources} - {guest.id}
        stay = {one.node for id_ in ids if (one := self.evac.resources.guests.get(id_)) and one.node != self.evac.node}
        return stay | {self.homes[id_] for id_ in ids if id_ in self.homes}


def spread(evac: Evacuation) -> Spread:
    """The same for the same facts, in whatever order they come."""
    able = [group for group in _groups(evac) if not any(any(hindrances(evac, guest)) for guest in group)]
    up_to = accumulate(map(len, able))
    first = [group for group, count in zip(able, up_to, strict=True) if count <= MOST]
    in_order = sorted(first, key=lambda group: (not _runs(group), -sum(one.memory for one in group), group[0].id))
    return reduce(Spread.place, in_order, Spread(evac))


def _groups(evac: Evacuation) -> Iterable[Group]:
    """All that leave, in the order of their numbers, each with what HA moves along with it."""
    found = (together(evac, guest) for guest in evac.leaving)
    return {group[0].id: group for group in found}.values()


def _runs(group: Group) -> bool:
    return any(guest.runs for guest in group)


NO_ROOM = Text(en="{target}: no room left on {storage}", fr="{target} : plus de place sur {storage}")
BY_AFFINITY = Text(en="{target}: the HA rule {rule}", fr="{target} : la règle HA {rule}")
