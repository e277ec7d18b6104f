"""What `ha` looks at: the ring, what HA was told and what it does, and the guests that it looks after or may."""

from __future__ import annotations

from dataclasses import dataclass, field

from bot.action import NOT_ASKED, Asked, EachNode
from bot.actions.ha.typed import Mode, Sid, State, Times
from bot.cluster.guest_file import GuestFile
from bot.cluster.ha_resources import HaResource
from bot.cluster.ha_sight import HaSight, sid_of
from bot.cluster.resources import Resource, Resources
from bot.names import NodeName


@dataclass(frozen=True)
class OfService:
    sid: Sid


@dataclass(frozen=True)
class Adding:
    sid: Sid
    state: State | None = field(default=None, kw_only=True)
    max_restart: Times | None = field(default=None, kw_only=True)
    max_relocate: Times | None = field(default=None, kw_only=True)


@dataclass(frozen=True)
class Setting:
    sid: Sid
    state: State = field(kw_only=True)


@dataclass(frozen=True)
class Disarming:
    mode: Mode | None = field(default=None, kw_only=True)


@dataclass(frozen=True)
class Facts(HaSight):
    file: EachNode[GuestFile] = NOT_ASKED

    @property
    def teller(self) -> NodeName | None:
        """Where the command is given: the one with the lowest number."""
        return next(iter(self.tellers), None)

    @property
    def armed(self) -> frozenset[str]:
        """The nodes that reset themselves without quorum."""
        holding = self.managers.holding if self.managers else frozenset[str]()
        return holding | (self.state.armed if self.state else frozenset())

    def guest(self, sid: Sid) -> Resource | None:
        return self.resources.any.guests.get(sid.id) if self.resources.any else None

    def name(self, sid: Sid) -> str:
        """`vm:100`, also where only the number was typed; then of what HA has, if no guest has it."""
        if sid.kind:
            return str(sid)
        if guest := self.guest(sid):
            return sid_of(guest)
        known = self.wanted.by_sid if self.wanted else {}
        return next((one for one in (f"vm:{sid.id}", f"ct:{sid.id}") if one in known), f"vm:{sid.id}")

    def told(self, sid: Sid) -> HaResource | None:
        """What HA was told of it; None: it does not look after it."""
        return self.wanted.by_sid.get(self.name(sid)) if self.wanted else None

    def seen(self, sid: Sid) -> tuple[str, str] | None:
        """The node where HA has it, and in which state; None: HA has not begun with it."""
        return self.state.services.get(self.name(sid)) if self.state else None

    @property
    def purges_rules(self) -> bool | None:
        """Whether `ha-manager remove` also edits the rules; None if the version is unknown."""
        package = self.ha_package.by_node.get(self.teller) if self.teller else None
        return package.purges_rules if package else None

    def rules_of(self, sid: Sid) -> tuple[str, ...]:
        """The rules of HA that name it."""
        return self.bound.of(self.name(sid)) if self.bound else ()


def further(args: OfService | Adding | Setting, facts: Facts) -> Asked:
    """One of the ring knows all guests, and can read the file of each."""
    if not facts.views.ring:
        return {}
    node = facts.views.lowest
    return {"resources": {node: Resources.ARGV}, "file": {node: GuestFile.argv(args.sid.id)}}
