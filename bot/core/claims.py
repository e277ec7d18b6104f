"""What a plan holds while it runs, and which plans may run side by side. See docs/adr/0026-claims.md.

A plan without claims holds its whole cluster.
"""

from collections.abc import Collection, Iterable
from dataclasses import dataclass, field, replace
from enum import StrEnum
from typing import Any

from bot.core.legacy.later_keys import CLAIMS_KEYS, omit_unset


class ClaimType(StrEnum):
    """The type of a change, which decides what its claims are compared with."""

    GUEST = "guest"
    CLEAN_STOP = "clean-stop"  # a guest's shutdown or reboot, from which a forced one takes over
    FORCE = "force"  # a forced stop or reset
    THAW = "thaw"  # it waits for nothing, because any change may be stuck on the frozen guest
    EMERGENCY = "emergency"  # `recover`, `expected` and `power`
    NODE = "node"  # a node's update or reboot


SHARED_TYPES = frozenset({ClaimType.GUEST, ClaimType.CLEAN_STOP, ClaimType.FORCE, ClaimType.THAW})
_URGENT_TYPES = frozenset({ClaimType.FORCE, ClaimType.EMERGENCY})
_USABLE_MEMORY = 0.9  # of a node's free memory, which drifts between a plan and its run


def guest_key(vmid: int, standalone_host: str = "") -> str:
    """Name a guest in claims. Hosts outside a cluster can each have the same VMID."""
    return f"{vmid}@{standalone_host}" if standalone_host else str(vmid)


def vmid_of(key: str) -> int:
    """Return the VMID in a `guest_key`."""
    return int(key.partition("@")[0])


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
class MemoryUse:
    """What a plan's arrivals may take on a node, and what was free there when it was planned.

    Attributes:
        free_bytes: 0 if this or the size of an arrival is unknown.
        promised_bytes: The part of it that running changes were about to take.
    """

    node: str
    needed_bytes: int
    free_bytes: int
    promised_bytes: int = 0

    @property
    def is_contested(self) -> bool:
        """Whether the arrivals did not fit beside those changes."""
        return self.promised_bytes > 0 and self.promised_bytes + self.needed_bytes > self.free_bytes


@dataclass(frozen=True)
class EndedRun:
    """A running or approved request that an urgent plan ends. It `is_own` if the same person made both."""

    request: str
    is_own: bool


@dataclass(frozen=True)
class Claims:
    """What a plan touches.

    Attributes:
        guests: The `guest_key` of each guest that it changes, moves or depends on.
        nodes: For a guest plan, the nodes of its steps and its targets, which it does not hold. For an emergency, the
            nodes that are absent or whose power it switches. For a node's update or reboot, that node.
        arrivals: The node and VMID of each guest that takes memory there.
        memory: The figures for those nodes. Without them, as in 0.10.0, the plan holds all of a node's memory.
        resources: The names of anything else that only one guest plan may use, such as a storage that it fills.
        pools: The storages on whose free space it relies, with all others of their pools. Several plans may rely on a
            storage, but not beside one that has it among its `resources`.
        steps: For a guest plan, an entry for each step and guest.
        ended_runs: For an urgent plan, the requests that were in its way when it was made.
        past_guests: For a run, the guests of the steps that it has left behind. This is not stored.
    """

    type: ClaimType
    guests: frozenset[str] = frozenset()
    nodes: frozenset[str] = frozenset()
    arrivals: frozenset[tuple[str, int]] = frozenset()
    resources: frozenset[str] = frozenset()
    steps: tuple[GuestStep, ...] = ()
    memory: tuple[MemoryUse, ...] = field(default=(), kw_only=True)
    pools: frozenset[str] = field(default=frozenset(), kw_only=True)
    ended_runs: tuple[EndedRun, ...] = field(default=(), kw_only=True)
    past_guests: frozenset[str] = field(default=frozenset(), kw_only=True)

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

    def memory_on(self, node: str) -> MemoryUse:
        for use in self.memory:
            if use.node == node:
                return use
        return MemoryUse(node, needed_bytes=0, free_bytes=0)

    def with_steps(self, numbers: Collection[int]) -> Claims:
        """Return the claims of a run that has only these steps left."""
        first = min(numbers, default=0)
        past_guests = self.past_guests | {step.guest for step in self.steps if step.number < first}
        steps = tuple(step for step in self.steps if step.number in numbers)
        return replace(self, steps=steps, past_guests=past_guests)

    def covers(self, other: Claims | None) -> bool:
        """Return whether these claims hold everything that the `other` ones need."""
        if other is None or other.type is not self.type:
            return False
        has_places = other.nodes <= self.nodes and other.memory_nodes <= self.memory_nodes
        return has_places and other.guests <= self.guests and other.resources <= self.resources

    def to_json(self) -> dict[str, Any]:
        document: dict[str, Any] = {
            "type": str(self.type),
            "guests": sorted(self.guests),
            "nodes": sorted(self.nodes),
            "arrivals": [[node, vmid] for node, vmid in sorted(self.arrivals)],
            "resources": sorted(self.resources),
            "steps": [{**vars(step), "related": sorted(step.related)} for step in self.steps],
            "memory": [{**vars(use)} for use in self.memory],
            "pools": sorted(self.pools),
            "ended_runs": [{**vars(run)} for run in self.ended_runs],
        }
        return omit_unset(document, CLAIMS_KEYS)

    @classmethod
    def from_json(cls, document: dict[str, Any]) -> Claims:
        return cls(
            ClaimType(document["type"]),
            guests=frozenset(document["guests"]),
            nodes=frozenset(document["nodes"]),
            arrivals=frozenset((node, vmid) for node, vmid in document["arrivals"]),
            resources=frozenset(document["resources"]),
            steps=tuple(map(_decode_step, document["steps"])),
            memory=tuple(MemoryUse(**use) for use in document.get("memory", ())),
            pools=frozenset(document.get("pools", ())),
            ended_runs=tuple(EndedRun(**run) for run in document.get("ended_runs", ())),
        )


def _decode_step(step: dict[str, Any]) -> GuestStep:
    return GuestStep(step["number"], step["node"], step["guest"], frozenset(step["related"]))


def conflicts(ahead: Claims | None, new: Claims | None) -> bool:
    """Return whether a `new` change has to wait for the one `ahead`, whose claims list only its unfinished steps."""
    if new is not None and new.type is ClaimType.THAW:
        return ahead is not None and ahead.type is ClaimType.THAW and bool(ahead.guests & new.guests)
    if ahead is None or new is None or new.type is ClaimType.NODE:
        return True
    if not ahead.is_shared:
        is_involved = bool(ahead.guests & new.guests or ahead.nodes & new.nodes)
        return new.type is not ClaimType.FORCE or is_involved
    if new.type is ClaimType.EMERGENCY:
        # A step on a surviving node, such as the cleanup of a migration, could damage the recovered guest.
        return any(step.touches(new.guests) and step.node not in new.nodes for step in ahead.steps)
    if new.type is ClaimType.FORCE and ahead.steps:  # a run without steps is about to end
        return bool(_find_steps_in_way(ahead, new))
    return _compete(ahead, new)


def _compete(ahead: Claims, new: Claims) -> bool:
    if ahead.guests & new.guests or ahead.resources & new.resources:
        return True
    if ahead.resources & new.pools or ahead.pools & new.resources:
        return True
    return bool(ahead.arrivals and find_crowded_nodes([ahead], new))


def outdates_recheck(run: Claims | None, new: Claims | None) -> bool:
    """Return whether a `new` change has to be rechecked because a run began or ended, if only to count its memory."""
    shares_node = run is not None and new is not None and bool(run.memory_nodes & new.memory_nodes)
    return shares_node or conflicts(run, new)


def find_crowded_nodes(ahead: Iterable[Claims | None], new: Claims | None) -> frozenset[str]:
    """Return the nodes on which the `new` arrivals might not fit beside all those `ahead`, and so wait for them."""
    if new is None or not new.arrivals:
        return frozenset()
    others: dict[str, list[MemoryUse]] = {node: [] for node in new.memory_nodes}
    for claims in filter(None, ahead):
        for node in claims.memory_nodes & others.keys():
            others[node].append(claims.memory_on(node))
    return frozenset(node for node, uses in others.items() if uses and not _fits_beside(new.memory_on(node), uses))


def _fits_beside(new: MemoryUse, others: list[MemoryUse]) -> bool:
    """Go by the lowest figure for the free memory, since the plans were made at different times."""
    uses = [new, *others]
    usable_bytes = min(use.free_bytes for use in uses) * _USABLE_MEMORY
    return not new.is_contested and sum(use.needed_bytes for use in uses) < usable_bytes


def overrules(new: Claims | None, running: Claims | None) -> bool:
    """Return whether a `new` change stops a `running` one first. It may then still conflict with the current step."""
    if new is None or running is None:
        return False
    if new.type is ClaimType.FORCE and running.type is ClaimType.CLEAN_STOP:
        return bool(_find_steps_in_way(running, new))
    if new.type is ClaimType.FORCE and running.type is ClaimType.GUEST:
        # A Stop between the steps for one guest would leave its rollback or migration half done.
        guests = {step.guest for step in _find_steps_in_way(running, new)}
        return bool(guests) and guests.isdisjoint(_find_reached_guests(running))
    return new.type is ClaimType.EMERGENCY and running.is_shared and bool(running.nodes & new.nodes)


def _find_steps_in_way(run: Claims, forced: Claims) -> list[GuestStep]:
    if run.type is ClaimType.CLEAN_STOP:  # it moves no partner and changes no volume
        return [step for step in run.steps if step.guest in forced.guests]
    return [step for step in run.steps if step.touches(forced.guests)]


def _find_reached_guests(run: Claims) -> frozenset[str]:
    current = min(step.number for step in run.steps)
    return run.past_guests | {step.guest for step in run.steps if step.number == current}
