"""What maintenance looks at: the ring, what HA says of the node and of its services, and the room that the others have."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from functools import cached_property

from bot.action import NOT_ASKED, Asked, EachNode
from bot.actions.maintenance import failback
from bot.cluster.ha import Ha
from bot.cluster.ha_resources import HaResources
from bot.cluster.ha_sight import HaSight, further_guests, sid_of
from bot.cluster.move_conditions import Conditions, MoveConditions
from bot.cluster.resources import Resource
from bot.names import NodeName, Number

ONLINE, IN = "online", "maintenance"
# What HA moves by itself; the others it leaves where they are (Manager.pm, next_state_started).
_MOVES = frozenset({"started", "request_start", "request_start_balance", "migrate", "relocate", "recovery"})


@dataclass(frozen=True)
class Args:
    """*minutes*: how long the guests are waited for; None for the usual time."""

    node: NodeName
    minutes: Number | None = field(default=None, kw_only=True)


@dataclass(frozen=True)
class Facts(HaSight):
    conditions: EachNode[MoveConditions] = NOT_ASKED

    def teller(self, node: NodeName) -> NodeName | None:
        """Where the command is given: the one with the lowest id; not *node* itself while there is another, for it may be
        shut down soon.
        """
        return next((one for one in self.tellers if one != node), next(iter(self.tellers), None))

    def guest(self, sid: str) -> Resource | None:
        """The guest that is HA's service of that name."""
        found = self.resources.any.guests.get(_id(sid)) if self.resources.any else None
        return found if found and sid_of(found) == sid else None

    def condition(self, sid: str) -> Conditions | None:
        """What stands in its way, as its node says."""
        return self.conditions.any.by_id.get(_id(sid)) if self.conditions.any else None

    def is_asked(self, node: NodeName) -> bool:
        """Whether HA has taken the wish that it be in maintenance."""
        return self.state is not None and node in self.state.asked

    def is_in(self, node: NodeName) -> bool:
        """Whether its own part of HA says so."""
        return self.managers is not None and self.managers.in_maintenance(node)

    @property
    def others_in(self) -> tuple[str, ...]:
        """Members only: HA keeps the maintenance request of a removed node."""
        return tuple(sorted(node for node in self.nodes if self.is_asked(node) or self.is_in(node)))

    def placed(self, node: NodeName) -> tuple[str, ...]:
        """The services of HA that `ha-manager status` shows on *node*: those that HA has not yet seen lie with their guest."""
        return tuple(sorted(sid for sid, where in self.places.items() if where == node))

    @cached_property
    def places(self) -> Mapping[str, str]:
        seen = self.state.services if self.state else {}
        found = {sid: where for sid, (where, _) in seen.items()}
        for sid in self.wanted.by_sid if self.wanted else ():
            if guest := self.guest(sid):
                found.setdefault(sid, guest.node)
        return found

    def moving(self, node: NodeName) -> tuple[str, ...]:
        """Those of them that HA will move away: what runs, or is about to."""
        return tuple(sid for sid in self.placed(node) if self._state(sid) in _MOVES)

    def _state(self, sid: str) -> str:
        seen = self.state.services.get(sid) if self.state else None
        if seen is not None:
            return seen[1]
        return self.wanted.by_sid[sid].state if self.wanted and sid in self.wanted.by_sid else ""

    def told_state(self, sid: str) -> str:
        return self._state(sid) or "–"

    def at_home(self, node: NodeName) -> tuple[str, ...]:
        """The services that a maintenance of *node* moved away, and that go back to it."""
        staying = self.staying_away(node)
        return tuple(sid for sid in self._displaced(node) if sid not in staying)

    def staying_away(self, node: NodeName) -> dict[str, str]:
        """The services that its maintenance moved away and HA will not move back, with the reason."""
        return self.not_returning(node, self._displaced(node))

    def not_returning(self, node: NodeName, sids: Iterable[str]) -> dict[str, str]:
        targets = self.targets
        return {sid: why for sid in sids if (why := failback.obstacle(self, sid, node, targets))}

    def _displaced(self, node: NodeName) -> list[str]:
        """HA also marks the services that it could not move."""
        ha = self.state or Ha()
        unmoved = {
            sid for sid, (at, state) in ha.services.items() if at == node and state not in {"migrate", "relocate"}
        }
        return sorted(sid for sid, home in ha.homes.items() if home == node and sid not in unmoved)

    def where(self, sid: str) -> str:
        return self.places.get(sid, "")

    @property
    def targets(self) -> tuple[NodeName, ...]:
        """The nodes that take services: in the ring, and by HA's own word online."""
        known, others = self.state.nodes if self.state else {}, self.others_in
        online = (node for node in self.nodes if self.views.online(node) and node not in others)
        return tuple(node for node in online if known.get(node, ONLINE) == ONLINE)


def further(args: Args, facts: Facts) -> Asked:
    """What keeps guests where they are only their own node can say."""
    configured, known = facts.wanted or HaResources(), facts.state or Ha()
    is_unplaced = any(configured.manages(sid) and sid not in known.services for sid in configured.by_sid)
    if not facts.moving(args.node) and not is_unplaced:  # each guest costs a pvesh start
        return further_guests(args, facts)
    here = {"conditions": {args.node: MoveConditions.argv(args.node)}} if args.node in facts.views.ring else {}
    return {**further_guests(args, facts), **here}


def _id(sid: str) -> int:
    number = sid.partition(":")[2]
    return int(number) if number.isascii() and number.isdecimal() and len(number) <= 9 else 0
