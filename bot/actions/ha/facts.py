"""What `ha` looks at: the ring, what HA was told and what it does, and the guests that it looks after or may."""

from __future__ import annotations

from dataclasses import dataclass, field

from bot.actions.ha.args import AttemptCount, DisarmMode, RequestedState, ServiceId
from bot.cluster.ha.config import HaResource
from bot.cluster.ha.facts import HaFacts, service_id
from bot.cluster.pve.guest_config import GuestFile
from bot.cluster.pve.resources import Resource, Resources
from bot.core.action import NOT_QUERIED, FollowupReads, PerNode
from bot.core.names import NodeName


@dataclass(frozen=True)
class RemoveArgs:
    sid: ServiceId


@dataclass(frozen=True)
class AddArgs:
    sid: ServiceId
    state: RequestedState | None = field(default=None, kw_only=True)
    max_restart: AttemptCount | None = field(default=None, kw_only=True)
    max_relocate: AttemptCount | None = field(default=None, kw_only=True)


@dataclass(frozen=True)
class SetArgs:
    sid: ServiceId
    state: RequestedState = field(kw_only=True)


@dataclass(frozen=True)
class DisarmArgs:
    mode: DisarmMode | None = field(default=None, kw_only=True)


@dataclass(frozen=True)
class Facts(HaFacts):
    file: PerNode[GuestFile] = NOT_QUERIED

    @property
    def executor(self) -> NodeName | None:
        """Where the command is given: the one with the lowest number."""
        return next(iter(self.command_nodes), None)

    @property
    def armed(self) -> frozenset[str]:
        """The nodes that reset themselves without quorum."""
        holding = self.lrm_statuses.watchdog_nodes if self.lrm_statuses else frozenset[str]()
        return holding | (self.state.armed if self.state else frozenset())

    def guest(self, sid: ServiceId) -> Resource | None:
        return self.resources.any.guests.get(sid.id) if self.resources.any else None

    def full_sid(self, sid: ServiceId) -> str:
        """`vm:100`, also where only the number was typed; then of what HA has, if no guest has it."""
        if sid.kind:
            return str(sid)
        if guest := self.guest(sid):
            return service_id(guest)
        known = self.resource_config.by_sid if self.resource_config else {}
        return next((one for one in (f"vm:{sid.id}", f"ct:{sid.id}") if one in known), f"vm:{sid.id}")

    def resource_config(self, sid: ServiceId) -> HaResource | None:
        """What HA was told of it; None: it does not look after it."""
        return self.resource_config.by_sid.get(self.full_sid(sid)) if self.resource_config else None

    def service_status(self, sid: ServiceId) -> tuple[str, str] | None:
        """The node where HA has it, and in which state; None: HA has not begun with it."""
        return self.state.services.get(self.full_sid(sid)) if self.state else None

    @property
    def purges_rules(self) -> bool | None:
        """Whether `ha-manager remove` also edits the rules; None if the version is unknown."""
        package = self.ha_package.by_node.get(self.executor) if self.executor else None
        return package.purges_rules if package else None

    def rules_of(self, sid: ServiceId) -> tuple[str, ...]:
        """The rules of HA that name it."""
        return self.rule_config.names_for_service(self.full_sid(sid)) if self.rule_config else ()


def followup_facts(args: RemoveArgs | AddArgs | SetArgs, facts: Facts) -> FollowupReads:
    """One of the ring knows all guests, and can read the file of each."""
    if not facts.views.ring:
        return {}
    node = facts.views.lowest_node
    return {"resources": {node: Resources.ARGV}, "file": {node: GuestFile.argv(args.sid.id)}}
