"""Where the services of a node can go, what keeps one of them there, and whether the others have the memory. Pure."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from functools import cached_property

from bot.actions.maintenance.facts import Facts
from bot.cluster.ha_rules import HaRules
from bot.cluster.ha_sight import sid_of
from bot.cluster.move_conditions import Conditions
from bot.cluster.resources import Resource
from bot.names import NodeName


@dataclass(frozen=True)
class Room:
    """Of the services that HA would move away from *node*. All memory is in bytes."""

    node: NodeName
    facts: Facts

    @property
    def moving(self) -> tuple[str, ...]:
        return self.facts.moving(self.node)

    @property
    def others(self) -> tuple[NodeName, ...]:
        return self._others

    def allowed(self, sid: str) -> tuple[NodeName, ...]:
        """The nodes to which HA's rules let it go. Those that it is kept apart from count where they are now."""
        return tuple(node for node, rules in self._vetoes(sid).items() if not rules)

    def pinned_by(self, sid: str) -> tuple[str, ...]:
        """The rules and groups that keep it off other nodes."""
        return tuple(sorted({name for rules in self._vetoes(sid).values() for name in rules}))

    def _vetoes(self, sid: str) -> dict[NodeName, tuple[str, ...]]:
        bound, wanted = self.facts.bound or HaRules(), self.facts.wanted
        group = wanted.group(sid) if wanted else ""
        return {node: bound.excluding(sid, node, self.facts.places, group) for node in self._others}

    @cached_property
    def _others(self) -> tuple[NodeName, ...]:
        return tuple(one for one in self.facts.targets if one != self.node)

    @cached_property
    def leaving(self) -> tuple[str, ...]:
        """Those that have a node to go to."""
        return tuple(sid for sid in self.moving if self.allowed(sid))

    def stuck(self) -> tuple[str, ...]:
        """Those that HA's rules let go nowhere."""
        return tuple(sid for sid in self.moving if not self.allowed(sid))

    def tied(self) -> Mapping[str, tuple[str, ...]]:
        """Those that use something of their node itself, and what."""
        found = {sid: (*one.devices, *one.mounts, *one.wants) for sid, one in self._conditions.items()}
        return {sid: what for sid, what in found.items() if what}

    def local_disks(self) -> Mapping[str, tuple[str, ...]]:
        """The virtual machines with disks on storages that only their node has."""
        vms = {sid: one.disks for sid, one in self._conditions.items() if sid.startswith("vm:")}
        found = {sid: sorted({disk.storage for disk in disks if not disk.is_cdrom}) for sid, disks in vms.items()}
        return {sid: tuple(storages) for sid, storages in found.items() if storages}

    @property
    def _conditions(self) -> Mapping[str, Conditions]:
        found = {sid: self.facts.condition(sid) for sid in self.leaving}
        return {sid: one for sid, one in found.items() if one is not None}

    def unsaid(self) -> Mapping[str, str]:
        """Those of which the node does not say what keeps them, and why."""
        known = self._conditions
        return {
            sid: known[sid].said if sid in known else "" for sid in self.leaving if sid not in known or known[sid].said
        }

    @property
    def needed(self) -> int:
        return sum(map(self._size, self.leaving))

    @property
    def free(self) -> int:
        return sum(map(self._free, self.others))

    def _size(self, sid: str) -> int:
        guest = self.facts.guest(sid)
        return guest.memory if guest else 0

    def _free(self, node: NodeName) -> int:
        known = self.facts.resources.any.nodes.get(node) if self.facts.resources.any else None
        return max(0, known.memory - known.used) if known else 0

    def mute(self) -> tuple[NodeName, ...]:
        """The others of whose memory nothing is known."""
        known = self.facts.resources.any.nodes if self.facts.resources.any else {}
        return tuple(node for node in self.others if node not in known)

    def too_large(self) -> tuple[str, ...]:
        """Those for which no node that they may go to has the memory."""
        return tuple(sid for sid in self.moving if self.allowed(sid) and self._most(sid) < self._size(sid))

    def _most(self, sid: str) -> int:
        return max(map(self._free, self.allowed(sid)))

    def staying(self) -> tuple[Resource, ...]:
        """The guests of *node* that HA leaves there; templates do not run, and stay too."""
        there = self.facts.resources.any.on(self.node) if self.facts.resources.any else ()
        moving = self.moving
        return tuple(guest for guest in there if sid_of(guest) not in moving)


def may_run(guest: Resource) -> bool:
    """Also where nobody says: what may run is taken to run. A template is always stopped."""
    return guest.status != "stopped"
