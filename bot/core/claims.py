"""What a plan holds while it runs, and which plans may run side by side. See docs/adr/0026-claims.md.

A plan without claims holds its whole cluster.
"""

from __future__ import annotations

from collections.abc import Collection
from dataclasses import dataclass, replace
from enum import StrEnum
from typing import Any


class ClaimType(StrEnum):
    """The type of a change, which decides what its claims are compared with."""

    GUEST = "guest"
    CLEAN_STOP = "clean-stop"  # a guest's shutdown or reboot, from which a forced one takes over
    FORCE = "force"  # a forced stop or reset
    EMERGENCY = "emergency"  # `recover`, `expected` and `power`
    NODE = "node"  # a node's update or reboot


SHARED_TYPES = frozenset({ClaimType.GUEST, ClaimType.CLEAN_STOP, ClaimType.FORCE})
_URGENT_TYPES = frozenset({ClaimType.FORCE, ClaimType.EMERGENCY})


def guest_key(vmid: int, standalone_host: str = "") -> str:
    """Name a guest in claims. Hosts outside a cluster can each have the same VMID."""
    return f"{vmid}@{standalone_host}" if standalone_host else str(vmid)


@dataclass(frozen=True)
class GuestStep:
    """A step of a guest plan. `related` are the guests that share disks or an affinity rule with its `guest`."""

    number: int
    node: str
    guest: str
    related: frozenset[str] = frozenset()

    def touches(self, guests: frozenset[str]) -> bool:
        return self.guest in guests or bool(self.related & guests)


@dataclass(frozen=True)
class Claims:
    """What a plan touches.

    Attributes:
        guests: The `guest_key` of each guest that it changes, moves or depends on.
        nodes: For a guest plan, the nodes of its steps and its targets, which it does not hold. For an emergency, the
            nodes that are absent or whose power it switches. For a node's update or reboot, that node.
        arrivals: The node and VMID of each guest that takes memory there. The plan holds the memory of these nodes.
        resources: The names of anything else that only one guest plan may use, such as a storage's free space.
        steps: For a guest plan, an entry for each step and guest.
    """

    type: ClaimType
    guests: frozenset[str] = frozenset()
    nodes: frozenset[str] = frozenset()
    arrivals: frozenset[tuple[str, int]] = frozenset()
    resources: frozenset[str] = frozenset()
    steps: tuple[GuestStep, ...] = ()

    @property
    def is_shared(self) -> bool:
        """Whether the plan runs outside the cluster lock."""
        return self.type in SHARED_TYPES

    @property
    def is_urgent(self) -> bool:
        return self.type in _URGENT_TYPES

    @property
    def memory_nodes(self) -> frozenset[str]:
        return frozenset(node for node, _vmid in self.arrivals)

    def with_steps(self, numbers: Collection[int]) -> Claims:
        """Return the claims of a run that has only these steps left."""
        return replace(self, steps=tuple(step for step in self.steps if step.number in numbers))

    def covers(self, other: Claims | None) -> bool:
        """Return whether these claims hold everything that the `other` ones need."""
        if other is None or other.type is not self.type:
            return False
        has_places = other.nodes <= self.nodes and other.memory_nodes <= self.memory_nodes
        return has_places and other.guests <= self.guests and other.resources <= self.resources

    def to_json(self) -> dict[str, Any]:
        return {
            "type": str(self.type),
            "guests": sorted(self.guests),
            "nodes": sorted(self.nodes),
            "arrivals": [[node, vmid] for node, vmid in sorted(self.arrivals)],
            "resources": sorted(self.resources),
            "steps": [{**vars(step), "related": sorted(step.related)} for step in self.steps],
        }

    @classmethod
    def from_json(cls, document: dict[str, Any]) -> Claims:
        return cls(
            ClaimType(document["type"]),
            guests=frozenset(document["guests"]),
            nodes=frozenset(document["nodes"]),
            arrivals=frozenset((node, vmid) for node, vmid in document["arrivals"]),
            resources=frozenset(document["resources"]),
            steps=tuple(map(_decode_step, document["steps"])),
        )


def _decode_step(step: dict[str, Any]) -> GuestStep:
    return GuestStep(step["number"], step["node"], step["guest"], frozenset(step["related"]))


def conflicts(ahead: Claims | None, new: Claims | None) -> bool:
    """Return whether a `new` change has to wait for the one `ahead`, whose claims list only its unfinished steps."""
    if ahead is None or new is None or new.type is ClaimType.NODE:
        return True
    if not ahead.is_shared:
        is_involved = bool(ahead.guests & new.guests or ahead.nodes & new.nodes)
        return new.type is not ClaimType.FORCE or is_involved
    if new.type is ClaimType.EMERGENCY:
        # A step on a surviving node, such as the cleanup of a migration, could damage the recovered guest.
        return any(step.touches(new.guests) and step.node not in new.nodes for step in ahead.steps)
    if new.type is ClaimType.FORCE and ahead.type is ClaimType.CLEAN_STOP and ahead.steps:
        return any(step.touches(new.guests) for step in ahead.steps)
    return bool(ahead.guests & new.guests or ahead.memory_nodes & new.memory_nodes or ahead.resources & new.resources)


def overrules(new: Claims | None, running: Claims | None) -> bool:
    """Return whether a `new` change stops a `running` one first. It may then still conflict with the current step."""
    if new is None or running is None:
        return False
    if new.type is ClaimType.FORCE and running.type is ClaimType.CLEAN_STOP:
        return any(step.guest in new.guests for step in running.steps)
    return new.type is ClaimType.EMERGENCY and running.is_shared and bool(running.nodes & new.nodes)
