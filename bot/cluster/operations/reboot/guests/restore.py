"""Restore a node's guests: end maintenance, migrate them back and start those that were shut down."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence
from dataclasses import dataclass, replace
from functools import cached_property

from bot.cluster.ha import checks as ha_labels
from bot.cluster.ha.config import HaRules
from bot.cluster.ha.facts import service_id
from bot.cluster.ha.relocation import would_relocate
from bot.cluster.operations.evacuate import checks, plan, refusals
from bot.cluster.operations.evacuate import facts as evacuate
from bot.cluster.operations.evacuate.messages import format_gib
from bot.cluster.operations.maintenance import checks as ha_checks
from bot.cluster.operations.maintenance import facts as maintenance
from bot.cluster.operations.maintenance import messages
from bot.cluster.operations.maintenance import scripts as ha_scripts
from bot.cluster.operations.maintenance import steps as ha_steps
from bot.cluster.operations.maintenance.impact import arriving_services, format_list, may_run
from bot.cluster.operations.reboot.guests import steps
from bot.cluster.operations.reboot.guests.drain import Drain
from bot.cluster.operations.reboot.guests.facts import Facts
from bot.cluster.pve import protected
from bot.cluster.pve.migration import GuestConditions
from bot.cluster.pve.resources import LXC, QEMU, Resource
from bot.core.action import Finding, Json, Severity, Step, blocker
from bot.core.i18n import Text, join_texts
from bot.core.names import NodeName


@dataclass(frozen=True)
class Restore:
    """The plan that puts the guests of `node` back as they were. Its steps can be repeated.

    Attributes:
        moved: The guests that an earlier run migrated, or meant to.
        stopped: The guests that an earlier run shut down, or meant to.
        leave: Whether an earlier run enabled maintenance.
        drain: A drain earlier in the same plan, which is undone too.
    """

    node: NodeName
    facts: Facts
    moved: Collection[int] = ()
    stopped: Collection[int] = ()
    leave: bool = False
    drain: Drain | None = None
    minutes: int | None = None

    @property
    def is_known(self) -> bool:
        return self.facts.resources.any is not None

    @property
    def missing(self) -> tuple[int, ...]:
        """The guests that do not exist, which the steps skip."""
        return tuple(sorted({*self.moved, *self.stopped} - self.facts.inventory.guests.keys()))

    @cached_property
    def away(self) -> dict[int, NodeName]:
        """The current node of each moved guest that is elsewhere, or that HA is still migrating."""
        return {
            guest.id: guest.node
            for guest in self._find(self.moved)
            if guest.node != self.node or self._ha_state(guest) in {"migrate", "relocate"}
        }

    @property
    def down(self) -> tuple[int, ...]:
        return tuple(
            guest.id
            for guest in self._find(self.stopped)
            if not guest.is_running or self._ha_state(guest) in {"request_stop", "stopped"}
        )

    @property
    def in_maintenance(self) -> bool:
        return self.leave and self.facts.ha_facts.is_requested(self.node)

    def _find(self, ids: Collection[int]) -> list[Resource]:
        known = self.facts.inventory.guests
        return [known[id_] for id_ in sorted(set(ids)) if id_ in known]

    def _ha_state(self, guest: Resource) -> str:
        return self.facts.ha_facts.state_label(service_id(guest))

    @cached_property
    def _evacuation(self) -> evacuate.Evacuation:
        return self.facts.of(evacuate.Args(self.node))

    @property
    def _leaves(self) -> bool:
        return self.in_maintenance or bool(self.drain and self.drain.enters_maintenance)

    @cached_property
    def _stranded(self) -> dict[int, Text]:
        """The guests that cannot be restored now. They are skipped, so that the node can still return to service."""
        return {guest.id: why for guest in self._find({*self.away, *self.down}) if (why := self._obstacle(guest))}

    def _obstacle(self, guest: Resource) -> Text | None:
        ha = self.facts.ha_facts
        if guest.node != self.node and (guest.node not in ha.views.ring or guest.status == "unknown"):
            return UNREACHABLE.format(node=guest.node)
        if not self.facts.is_ha(guest):
            return None
        if self._ha_state(guest) == "error":
            return IN_ERROR
        is_barred = guest.is_running and would_relocate(ha, service_id(guest), self.node, returning=self.node)
        return BARRED if is_barred and guest.id in self.away else None

    @cached_property
    def _returning(self) -> list[Resource]:
        """The guests to migrate back, as they will be after the drain. HA's choice of node is unknown."""
        drained = self.drain.moved if self.drain else {}
        # HA may move more guests until it has left maintenance.
        at_risk = [guest.id for guest in self._find(self.moved) if self.in_maintenance and self.facts.is_ha(guest)]
        return [
            replace(guest, node=NodeName(drained[guest.id]), status="running") if drained.get(guest.id) else guest
            for guest in self._find({*self.away, *drained, *at_risk}.difference(self._stranded))
        ]

    @cached_property
    def _starting(self) -> list[Resource]:
        return self._find({*self.down, *(self.drain.stopped if self.drain else ())}.difference(self._stranded))

    def check(self) -> list[Finding]:
        """Check what earlier runs left. The drain checks its own guests."""
        if (self.moved or self.stopped) and not (self.is_known and self.facts.services.by_node):
            what = ha_labels.SERVICES_LABEL if self.is_known else ha_labels.GUESTS_LABEL
            return [blocker(ha_checks.NOT_KNOWN.format(what=what), ha_labels.RETRY_LATER)]
        away = self._find(self.away.keys() - self._stranded)
        found = [
            *self._check_ha(away),
            *self._check_protected(away),
            *self._warn_stranded(),
            *self._warn_memory(away),
            *self._warn_older(),
        ]
        if containers := steps.labels(guest for guest in away if guest.kind == LXC and guest.is_running):
            found.append(Finding(Severity.WARNING, checks.DOWNTIME.format(guests=format_list(containers))))
        return found

    def _check_ha(self, away: Sequence[Resource]) -> Iterator[Finding]:
        ha = self.facts.ha_facts
        managed = [*filter(self.facts.is_ha, away)]
        if self.in_maintenance or managed or any(map(self.facts.is_ha, self._find(self.down))):
            yield from ha_checks.check_ha_ready(maintenance.Args(self.node), ha)
            if ha.state and ha.state.disarm:
                yield blocker(ha_checks.DISARMED.format(state=ha.state.disarm), messages.ARM)
        if ha.is_requested(self.node) and not self.leave and any(map(self.facts.is_ha, self._returning)):
            yield blocker(
                refusals.TARGET_IN_MAINTENANCE.format(target=self.node), checks.LEAVE.format(target=self.node)
            )

    def _warn_stranded(self) -> Iterator[Finding]:
        found = [
            checks.DETAIL.format(guest=steps.label(guest), why=self._stranded[guest.id])
            for guest in self._find(self._stranded)
        ]
        if found:
            later = LATER.format(line=plan.return_command(self.node, self._stranded))
            yield Finding(Severity.WARNING, STRANDED.format(guests=join_texts(found, ", ")), later)

    def _warn_memory(self, away: Sequence[Resource]) -> Iterator[Finding]:
        room = self.facts.inventory.nodes.get(self.node)
        needed = sum(guest.memory for guest in away if guest.is_running)
        # Not a refusal: the guests ran here before, and most do not use all their memory.
        if room and needed > (free := max(0, room.memory - room.used)):
            text = refusals.TOO_LITTLE_MEMORY.format(target=self.node, needed=format_gib(needed), free=format_gib(free))
            yield Finding(Severity.WARNING, text)

    def _check_protected(self, away: Sequence[Resource]) -> Iterator[Finding]:
        """Include the guests that HA takes along or fails back by itself."""
        ha = self.facts.ha_facts
        sids = (ha.rule_config or HaRules()).colocated(*map(service_id, away))
        moving = {sid for sid in sids if (guest := ha.guest(sid)) and may_run(guest) and guest.node != self.node}
        if self.in_maintenance:
            moving.update(arriving_services(self.node, ha))
        yield from protected.check_migration(self.facts.protected, moving)

    def _warn_older(self) -> Iterator[Finding]:
        own = self.facts.version_of(self.node)
        if not own or (self.drain and self.drain.updates):
            return
        newer = {node for node in self.facts.versions.by_node if self.facts.version_of(node) > own}
        live = (guest for guest in self._returning if guest.kind == QEMU and guest.is_running)
        # A guest still on the node goes wherever HA chooses.
        if newer and (found := steps.labels(guest for guest in live if guest.node in {*newer, self.node})):
            text = OLDER.format(node=self.node, others=", ".join(sorted(newer)), guests=format_list(found))
            yield Finding(Severity.WARNING, text)

    def preconditions(self) -> dict[str, Json]:
        return {
            "guests_to_return": [guest.id for guest in self._returning],
            "guests_to_start": [guest.id for guest in self._starting],
            "leaves_maintenance": self._leaves,
        }

    def steps(self) -> tuple[Step, ...]:
        """Start guests early to limit downtime. HA guests wait until their affinity partners are back."""
        managed = [*filter(self.facts.is_ha, self._returning)]
        return (
            *self._start_steps(by_ha=False),
            *self._leave_steps(managed),
            *self._ha_return_steps(managed),
            *self._start_steps(by_ha=True),
            *self._return_steps(),
        )

    def _limit_s(self, guests: Sequence[Resource]) -> int:
        """Return --minutes, or a limit that grows with the guests' memory and known disks."""
        if self.minutes:
            return self.minutes * 60
        known = {guest.id: guest for guest in self._evacuation.guests}
        group = tuple(known.get(one.id) or evacuate.Guest(GuestConditions(one.id, one.kind), one) for one in guests)
        return plan.timeout_s(self._evacuation, group)

    def _start_steps(self, *, by_ha: bool) -> Iterator[Step]:
        guests = [guest for guest in self._starting if self.facts.is_ha(guest) == by_ha]
        yield from (steps.start_step(guest, self.facts, self._limit_s(())) for guest in guests)
        if by_ha and guests:
            yield steps.ha_start_wait(self.node, [*map(service_id, guests)], self._limit_s(()))

    def _leave_steps(self, managed: Sequence[Resource]) -> Iterator[Step]:
        if self._leaves:
            title, guard = ha_steps.LEAVE_TITLE.format(node=self.node), steps.host_guard(self.node, self.facts)
            yield Step(self.node, title, ha_steps.request_command(self.node, ha_steps.LEAVE), guard)
        if self._leaves or managed:
            probe = ha_scripts.probe(self.node, ha_scripts.SETTLED, [*map(service_id, managed)])
            yield Step(self.node, HA_READY.format(node=self.node), probe, timeout_s=self._limit_s(managed), wait=True)

    def _ha_return_steps(self, managed: Sequence[Resource]) -> Iterator[Step]:
        """Ask for every guest: HA does not fail back some, and forgets the home of one that it moves twice."""
        if managed:
            sids, guard = [*map(service_id, managed)], steps.host_guard(self.node, self.facts)
            yield from self._replication_waits(managed)
            yield plan.ha_request_step(self.node, HA_RETURNS.format(node=self.node), sids, self.node, guard)
            yield plan.ha_arrival_step(self.node, sids, self.node, self._limit_s(managed))

    def _return_steps(self) -> Iterator[Step]:
        for guest in self._returning:
            if not self.facts.is_ha(guest):
                yield from self._replication_waits([guest])
                yield steps.return_step(guest, self.node, self.facts, self._limit_s([guest]))

    def _replication_waits(self, guests: Sequence[Resource]) -> Iterator[Step]:
        replicated = {job.guest for job in self._evacuation.replication.jobs}
        return (steps.replication_wait(one, self.node, self._limit_s([one])) for one in guests if one.id in replicated)


STRANDED = Text("These guests cannot be restored now and are skipped: {guests}", code="guests.return-skipped")
LATER = Text("Once that is fixed: /pve-cluster {line}")
UNREACHABLE = Text("no status from {node}")
IN_ERROR = Text("HA error state")
BARRED = Text("HA rules place it elsewhere")
OLDER = Text(
    "{node} runs an older Proxmox VE than {others}, so live migration back may fail: {guests}", code="guests.older-home"
)
HA_READY = Text("Wait until HA can use {node}")
HA_RETURNS = Text("Migrate HA guests back to {node}")
