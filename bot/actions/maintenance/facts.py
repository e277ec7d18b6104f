"""What maintenance looks at: the ring, what HA says of the node and of its services, and the room that the others have."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from functools import cached_property

from bot.actions.maintenance import failback
from bot.cluster.ha.config import HaResources
from bot.cluster.ha.facts import HaFacts, followup_guests, service_id
from bot.cluster.ha.status import Ha
from bot.cluster.pve.migration import GuestConditions, MoveConditions
from bot.cluster.pve.resources import Resource
from bot.core.action import NOT_QUERIED, FollowupReads, PerNode
from bot.core.names import NodeName, Number

ONLINE, MAINTENANCE = "online", "maintenance"
# What HA moves by itself; the others it leaves where they are (Manager.pm, next_state_started).
_MOVABLE_STATES = frozenset({"started", "request_start", "request_start_balance", "migrate", "relocate", "recovery"})


@dataclass(frozen=True)
class Args:
    """*minutes*: how long the guests are waited for; None for the usual time."""

    node: NodeName
    minutes: Number | None = field(default=None, kw_only=True)


@dataclass(frozen=True)
class Facts(HaFacts):
    conditions: PerNode[MoveConditions] = NOT_QUERIED

    def executor(self, node: NodeName) -> NodeName | None:
        """Where the command is given: the one with the lowest id; not *node* itself while there is another, for it may be
        shut down soon.
        """
        return next((one for one in self.command_nodes if one != node), next(iter(self.command_nodes), None))

    def guest(self, sid: str) -> Resource | None:
        """The guest that is HA's service of that name."""
        found = self.resources.any.guests.get(_vmid(sid)) if self.resources.any else None
        return found if found and service_id(found) == sid else None

    def condition(self, sid: str) -> GuestConditions | None:
        """What stands in its way, as its node says."""
        return self.conditions.any.by_id.get(_vmid(sid)) if self.conditions.any else None

    def is_requested(self, node: NodeName) -> bool:
        """Whether HA has taken the wish that it be in maintenance."""
        return self.state is not None and node in self.state.asked

    def is_in_maintenance(self, node: NodeName) -> bool:
        """Whether its own part of HA says so."""
        return self.lrm_statuses is not None and self.lrm_statuses.in_maintenance(node)

    @property
    def maintenance_nodes(self) -> tuple[str, ...]:
        """Members only: HA keeps the maintenance request of a removed node."""
        return tuple(sorted(node for node in self.nodes if self.is_requested(node) or self.is_in_maintenance(node)))

    def services_on(self, node: NodeName) -> tuple[str, ...]:
        """The services of HA that `ha-manager status` shows on *node*: those that HA has not yet seen lie with their guest."""
        return tuple(sorted(sid for sid, where in self.service_nodes.items() if where == node))

    @cached_property
    def service_nodes(self) -> Mapping[str, str]:
        seen = self.state.services if self.state else {}
        found = {sid: where for sid, (where, _) in seen.items()}
        for sid in self.resource_config.by_sid if self.resource_config else ():
            if guest := self.guest(sid):
                found.setdefault(sid, guest.node)
        return found

    def movable_services(self, node: NodeName) -> tuple[str, ...]:
        """Those of them that HA will move away: what runs, or is about to."""
        return tuple(sid for sid in self.services_on(node) if self._state(sid) in _MOVABLE_STATES)

    def _state(self, sid: str) -> str:
        seen = self.state.services.get(sid) if self.state else None
        if seen is not None:
            return seen[1]
        return (
            self.resource_config.by_sid[sid].state
            if self.resource_config and sid in self.resource_config.by_sid
            else ""
        )

    def state_label(self, sid: str) -> str:
        return self._state(sid) or "–"

    def returning_services(self, node: NodeName) -> tuple[str, ...]:
        """The services that a maintenance of *node* moved away, and that go back to it."""
        staying = self.staying_away(node)
        return tuple(sid for sid in self._displaced(node) if sid not in staying)

    def staying_away(self, node: NodeName) -> dict[str, str]:
        """The services that its maintenance moved away and HA will not move back, with the reason."""
        return self.not_returning(node, self._displaced(node))

    def not_returning(self, node: NodeName, sids: Iterable[str]) -> dict[str, str]:
        targets = self.targets
        return {sid: why for sid in sids if (why := failback.find_obstacle(self, sid, node, targets))}

    def _displaced(self, node: NodeName) -> list[str]:
        """HA also marks the services that it could not move."""
        ha = self.state or Ha()
        unmoved = {
            sid for sid, (at, state) in ha.services.items() if at == node and state not in {"migrate", "relocate"}
        }
        return sorted(sid for sid, home in ha.homes.items() if home == node and sid not in unmoved)

    def node_of(self, sid: str) -> str:
        return self.service_nodes.get(sid, "")

    @property
    def targets(self) -> tuple[NodeName, ...]:
        """The nodes that take services: in the ring, and by HA's own word online."""
        known, others = self.state.nodes if self.state else {}, self.maintenance_nodes
        online = (node for node in self.nodes if self.views.online(node) and node not in others)
        return tuple(node for node in online if known.get(node, ONLINE) == ONLINE)


def followup_facts(args: Args, facts: Facts) -> FollowupReads:
    """What keeps guests where they are only their own node can say."""
    configured, known = facts.resource_config or HaResources(), facts.state or Ha()
    is_unplaced = any(configured.manages(sid) and sid not in known.services for sid in configured.by_sid)
    if not facts.movable_services(args.node) and not is_unplaced:  # each guest costs a pvesh start
        return followup_guests(args, facts)
    here = {"conditions": {args.node: MoveConditions.argv(args.node)}} if args.node in facts.views.ring else {}
    return {**followup_guests(args, facts), **here}


def _vmid(sid: str) -> int:
    number = sid.partition(":")[2]
    return int(number) if number.isascii() and number.isdecimal() and len(number) <= 9 else 0
