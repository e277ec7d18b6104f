"""Drain a node: HA maintenance moves HA guests, other running guests migrate or shut down, and stopped guests stay."""

from collections.abc import Collection, Iterable, Iterator
from dataclasses import dataclass, replace
from functools import cached_property

from bot.cluster.operations.disk_copies import plan_copies
from bot.cluster.operations.evacuate import checks, plan, refusals
from bot.cluster.operations.evacuate import facts as evacuate
from bot.cluster.operations.evacuate.facts import Evacuation, Guest
from bot.cluster.operations.evacuate.messages import format_guests
from bot.cluster.operations.evacuate.placement import MAX_GUESTS, Placement, place_guests
from bot.cluster.operations.guests import steps
from bot.cluster.operations.guests.facts import Facts
from bot.cluster.operations.guests.status import seen_from
from bot.cluster.operations.maintenance import checks as ha_checks
from bot.cluster.operations.maintenance import facts as maintenance
from bot.cluster.operations.maintenance import impact, messages
from bot.cluster.operations.maintenance import steps as ha_steps
from bot.cluster.operations.reboot.args import Args
from bot.cluster.operations.start_check import check_restarts
from bot.cluster.placement import space, volumes
from bot.cluster.placement.checks import UNCHECKED_CODES, check_return
from bot.cluster.placement.obstacles import migration_obstacle
from bot.cluster.placement.refusals import (
    CLONES,
    FAILED,
    LOCAL_CDROM,
    LOCKED,
    MOUNTS,
    PRECONDITIONS_UNKNOWN,
    STATE_UNKNOWN,
)
from bot.cluster.placement.risks import find_outage_overrides
from bot.cluster.placement.start_needs import arrival_obstacle
from bot.cluster.placement.transfer import copied_disks
from bot.cluster.pve.args import GuestIds
from bot.cluster.pve.guests import protected
from bot.cluster.pve.migration import GuestConditions, MoveConditions
from bot.cluster.pve.resources import LXC, Resource
from bot.core import overrides
from bot.core.action import Finding, Json, PerNode, Severity, Step, Subject, blocker
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text
from bot.core.introspect import format_line
from bot.core.names import NodeName, format_list

_CHECK_S = 120
# Obstacles to a migration that also prevent a clean shutdown.
_PREVENT_SHUTDOWN = frozenset(
    text.code
    for text in (
        LOCKED,
        FAILED,
        STATE_UNKNOWN,
        refusals.HA_DISARMED,
        refusals.HA_ERROR,
        refusals.HA_MOVES,
    )
)
# The fixes that `evacuate` gives for these do not mention its --keep.
_SHARED_FIXES = _PREVENT_SHUTDOWN.union(volumes.FIXES) | {
    text.code
    for text in (
        PRECONDITIONS_UNKNOWN,
        MOUNTS,
        LOCAL_CDROM,
        CLONES,
        protected.RESTART,
    )
}


@dataclass(frozen=True)
class Drain:
    """The plan that leaves no guest running on `args.node`.

    Attributes:
        command: The command to suggest again with --shutdown.
        updates: Whether the node's packages are upgraded before its guests return.
        updated_version: The node's pve-manager version after that upgrade, or () if it is unknown.
    """

    args: Args
    facts: Facts
    command: str = "reboot"
    updates: bool = False
    reboots: bool = True
    updated_version: tuple[int, ...] = ()

    def __post_init__(self) -> None:
        object.__setattr__(self, "facts", seen_from(self.node, self.facts))

    @property
    def node(self) -> NodeName:
        return self.args.node

    @property
    def moved(self) -> dict[int, str]:
        """The target of each guest that migrates, or "" if HA chooses it."""
        return {guest.id: "" if guest.is_ha else target for guest, target in self._placement.moves}

    @property
    def destinations(self) -> dict[int, tuple[NodeName, ...]]:
        """The nodes on which each guest that migrates may end up."""
        return self._placement.destinations

    @property
    def stopped(self) -> tuple[int, ...]:
        return tuple(guest.id for guest in self._stopping)

    @property
    def restarted(self) -> tuple[int, ...]:
        """The containers that migrate, and so restart."""
        return tuple(sorted(guest.id for guest, _ in self._placement.moves if guest.kind == LXC))

    @property
    def copied(self) -> tuple[int, ...]:
        """The guests whose local disks may be copied in full: a later plan can choose a target without a replica."""
        evac = self._placement.evac
        vmids = {
            guest.id
            for guest, _ in self._placement.moves
            if evac.model.local_disks(guest)
            for target in {*self.destinations[guest.id], *(() if guest.is_ha else evac.targets)}
            if copied_disks(evac.model, guest, target)
            if target in self.destinations[guest.id] or not migration_obstacle(evac.model, guest, target)
        }
        return tuple(sorted(vmids))

    @cached_property
    def enters_maintenance(self) -> bool:
        config, ha = self.facts.ha_config, self.facts.ha_facts
        return any(map(config.manages, config.by_sid)) and len(ha.nodes) > 1 and not ha.is_requested(self.node)

    @property
    def _named(self) -> tuple[int, ...]:
        return self.args.shutdown.ids if self.args.shutdown else ()

    @cached_property
    def _whole(self) -> Evacuation:
        facts = self.facts
        if self._is_standalone:  # nothing migrates, so the guest list says enough
            listed = {
                guest.id: GuestConditions(guest.id, guest.kind, lock=guest.lock)
                for guest in facts.inventory.on(self.node)
            }
            facts = replace(facts, conditions=PerNode({self.node: MoveConditions(listed)}, {}))
        return facts.of(evacuate.Args(self.node, to=self.args.to))

    @property
    def _is_standalone(self) -> bool:
        return self.facts.ha_facts.views.is_unjoined(self.node)

    @cached_property
    def _active(self) -> tuple[Guest, ...]:
        """The guests that run, may run, or that HA is about to start."""
        by_ha = self.facts.ha_facts.movable_services(self.node)
        return tuple(
            guest
            for guest in self._whole.guests
            if guest.runs or guest.sid in by_ha or guest.resource is None or impact.may_run(guest.resource)
        )

    @cached_property
    def _stopping(self) -> tuple[Guest, ...]:
        return tuple(guest for guest in self._active if guest.id in self._named)

    @cached_property
    def _placement(self) -> Placement:
        """Place the guests that migrate. HA guests are included to check that they can move and would fit."""
        moving = {guest.id: guest.conditions for guest in self._active if guest.id not in self._named}
        facts = replace(self.facts, conditions=PerNode({self.node: MoveConditions(moving)}, {}))
        return place_guests(Evacuation(self._whole.args, facts, self._preferred_targets(), by_maintenance=True))

    def _preferred_targets(self) -> frozenset[NodeName]:
        """Prefer the version that the node will have, since live migration to an older one may fail (qm(1))."""
        versions = {target: self.facts.version_of(target) for target in self._whole.targets}
        wanted = max(versions.values(), default=()) if self.updates else self.facts.version_of(self.node)
        return frozenset(target for target, version in versions.items() if version == wanted)

    def check(self) -> list[Finding]:
        if self._is_standalone:
            findings = [*self._check_standalone()]
        elif findings := checks.check_source(self._whole):
            return findings
        else:
            findings = [*self._check_cluster(), *self._check_shutdown(), *self._check_migrations()]
        return findings if self._blocks(findings) else [*findings, *self._describe_impact()]

    def _blocks(self, findings: Iterable[Finding]) -> bool:
        return any(finding.blocks for finding in overrides.apply(findings, self.args.accept))

    def _check_standalone(self) -> Iterator[Finding]:
        required = ((self.facts.resources, checks.WHICH_GUESTS), (self.facts.services, checks.WHICH_SERVICES))
        for fact, what in required:
            if why := fact.errors.get(self.node):
                yield blocker(refusals.NOT_KNOWN.format(node=self.node, what=what, why=why))
                return
        if self.args.to:
            yield blocker(NO_OTHER_NODE.format(node=self.node))
            return
        running = [guest for guest in self._active if guest.id not in self._named]
        if running:
            yield blocker(STANDALONE.format(node=self.node, guests=format_guests(running)))
        yield from self._shutting_down(running)._check_shutdown() if running else self._check_shutdown()
        yield from self._suggest_shutdown(running)

    def _check_cluster(self) -> Iterator[Finding]:
        yield from checks.check_args(self._whole)
        if self.args.to or self._placement.evac.guests:
            yield from checks.check_targets(self._whole)
        if self.enters_maintenance or any(guest.is_ha for guest in self._active):
            yield from ha_checks.check_ha_ready(maintenance.Args(self.node), self.facts.ha_facts)
            if self._whole.ha.disarm:
                yield blocker(ha_checks.DISARMED.format(state=self._whole.ha.disarm), messages.ARM)
            yield from self._check_lrms()

    def _check_lrms(self) -> Iterator[Finding]:
        """Require the node's own LRM even if it has no guest to move, because it confirms maintenance mode."""
        evac = self._placement.evac
        yield from evac.model.fitness.check_source(self.node, by_ha=True)
        if evac.model.fitness.faults:
            # Unlike `evac.others`, these include a member that publishes no status.
            peers = [node for node in self.facts.ha_facts.targets if node != self.node]
            sids = [guest.sid for guest in evac.guests if guest.is_ha]
            yield from evac.model.fitness.check_ha_targets({sid: evac.model.ha.candidates(sid, peers) for sid in sids})

    def _check_shutdown(self) -> Iterator[Finding]:
        if unknown := sorted(set(self._named) - {guest.id for guest in self._whole.guests}):
            yield blocker(NOT_HERE.format(node=self.node, guests=", ".join(map(str, unknown))))
        yield from protected.check_shutdown(self.facts.protected, self.stopped)
        if busy := [f"{guest.label} ({why})" for guest in self._stopping if (why := self._shutdown_obstacle(guest))]:
            yield blocker(CANNOT_SHUT_DOWN.format(guests=format_list(busy)))
        stopping = [guest.resource for guest in self._stopping if guest.resource]
        yield from check_restarts(self.facts.model, stopping, self.facts.start_volumes)

    def _shutdown_obstacle(self, guest: Guest) -> str:
        """Name the lock or state that prevents it. A paused VM refuses (qemu-server 9.2.6, API2/Qemu.pm)."""
        status = guest.resource.status if guest.resource else "unknown"
        ha_state = self.facts.ha_facts.state_label(guest.sid) if guest.is_ha else "started"
        states = (state for state in (status, ha_state) if state not in {"running", "stopped", "started"})
        return guest.conditions.lock or next(states, "")

    def _check_migrations(self) -> Iterator[Finding]:
        evac = self._placement.evac
        if len(evac.guests) > MAX_GUESTS:
            yield blocker(TOO_MANY.format(count=len(evac.guests), most=MAX_GUESTS), EVACUATE.format(node=self.node))
            return
        stuck = checks.blocked_guests(self._placement)
        refused = checks.blocked_findings(evac, stuck)
        yield from (finding if finding.code in _SHARED_FIXES else replace(finding, fix=None) for finding in refused)
        yield from (replace(finding, fix=FREE_MEMORY) for finding in checks.check_memory(self._placement))
        by_ha = [*self._check_ha_targets(self.moved)]
        yield from by_ha
        if self._blocks([*refused, *by_ha]):  # otherwise, it is part of the impact
            yield from space.warn_of_destruction(evac.model, self._placement.arrivals, self._placement.ha_arrivals)
        way_back = self.check_way_back()
        yield from (finding for finding in way_back if finding.blocks or not self._blocks(refused))
        if not any(text.code in _PREVENT_SHUTDOWN for text, _, _ in stuck):
            staying = [guest for _, guest, _ in stuck if self._blocks(refused)] if evac.targets else [*evac.guests]
            if not overrides.accepts(self.args.accept, overrides.REPLICATION):
                staying += self._placement.overwriting
            yield from self._suggest_shutdown(self._with_unfitting([*staying, *self._misdirected]))

    @property
    def _misdirected(self) -> list[Guest]:
        """The guests that may reach a node that cannot run them, or that lacks their network."""
        return [
            guest
            for guest, _ in self._placement.moves
            if any(self._is_refused_on(guest, target) for target in self.destinations[guest.id])
        ]

    def _is_refused_on(self, guest: Guest, target: NodeName) -> bool:
        model = self._placement.evac.model
        risks = find_outage_overrides(model, guest, target)
        is_accepted = all(overrides.accepts(self.args.accept, risk) for risk in risks)
        return not is_accepted or arrival_obstacle(model, guest, target) is not None

    def _check_ha_targets(self, vmids: Collection[int]) -> Iterator[Finding]:
        """Refuse unless every node that HA may choose has room for all of these guests that may go there."""
        arrivals = self._placement.ha_arrivals.items()
        selected = {node: [guest for guest in guests if guest.id in vmids] for node, guests in arrivals}
        return space.refuse_ha_shortages(self._placement.evac.model, selected)

    def check_way_back(self, guests: Iterable[int] | None = None) -> list[Finding]:
        """Check that the guests, by default those that this drain moves, will fit on the node again."""
        return check_return(
            self.facts.model,
            self.node,
            self.moved if guests is None else guests,
            self.destinations,
            versions=not self.updates,
        )

    def _with_unfitting(self, staying: list[Guest]) -> list[Guest]:
        """Add guests, those with the largest local disks first, until the others fit on HA's targets and back home."""
        model, staying = self.facts.model, [*staying]
        while True:
            leaving = {guest.id: guest for guest, _ in self._placement.moves if guest not in staying}
            findings = (*self._check_ha_targets(leaving), *self.check_way_back(leaving))
            refused = (finding for finding in findings if self._blocks([finding]))
            ids = {vmid for finding in refused for vmid in finding.subject.guests} & leaving.keys()
            if not ids:
                return staying
            guests = (leaving[vmid] for vmid in sorted(ids - self.facts.protected or ids))
            staying.append(max(guests, key=lambda guest: sum(disk.size for disk in model.local_disks(guest))))

    def _shutting_down(self, guests: list[Guest]) -> Drain:
        ids = sorted({*self._named, *(guest.id for guest in guests)})
        return replace(self, args=replace(self.args, shutdown=GuestIds(",".join(map(str, ids)))))

    def _suggest_shutdown(self, stuck: list[Guest]) -> Iterator[Finding]:
        if stuck and not self._blocks((other := self._shutting_down(stuck))._check_shutdown()):
            line = format_line(self.command, other.args)
            subject = Subject(guests=tuple(sorted(other._named)))
            yield Finding(Severity.NOTE, CAN_SHUT_DOWN, checks.COMMAND.format(line=line), command=line, subject=subject)

    def _describe_impact(self) -> Iterator[Finding]:
        placement = self._placement
        if self._stopping:
            stopping = format_list([guest.label for guest in self._stopping])
            yield Finding(Severity.WARNING, SHUT_DOWN.format(guests=stopping))
            if why := next(iter(self.facts.startup.errors.values()), None):
                yield Finding(Severity.UNKNOWN, ORDER_UNKNOWN.format(why=why))
        if containers := [guest.label for guest, _ in placement.moves if guest.kind == LXC]:
            yield Finding(Severity.WARNING, impact.DOWNTIME.format(services=format_list(containers)))
        if vms := [guest.label for guest, _ in placement.moves if guest.is_ha and guest.kind != LXC]:
            yield Finding(Severity.NOTE, _HA_MIGRATES.format(guests=format_list(vms)))
        planned = [*checks.describe_impact(placement), *checks.headroom_findings(placement)]
        by_ha = space.warn_of_space(placement.evac.model, placement.ha_arrivals)
        for finding in (*planned, *(warning for warning in by_ha if warning not in planned)):
            is_shown = finding.level is not Severity.NOTE or finding.code in UNCHECKED_CODES
            if is_shown and finding.code != checks.DOWNTIME.code:
                yield finding
        yield from self._warn_ha_choice()
        if self.reboots:
            yield from self._warn_onboot()

    def _warn_ha_choice(self) -> Iterator[Finding]:
        """HA follows its own rules only: it knows nothing of --to, storages or replicas."""
        evac = self._placement.evac
        bad_moves = [
            (guest.id, f"{guest.sid} ({target})")
            for guest, _ in self._placement.moves
            for target in (self.destinations[guest.id] if guest.is_ha else ())
            if target not in evac.targets or migration_obstacle(evac.model, guest, target)
            if not arrival_obstacle(evac.model, guest, target)  # which refuses the drain
        ]
        if bad_moves:
            text = HA_CHOOSES.format(guests=format_list([label for _, label in bad_moves]))
            yield Finding(Severity.WARNING, text, ADD_RULE, subject=Subject(guests=tuple(dict(bad_moves))))

    def _warn_onboot(self) -> Iterator[Finding]:
        active, onboot = {guest.id for guest in self._active}, self.facts.onboot.any
        idle = [guest for guest in self._whole.guests if guest.id not in active and not guest.is_ha]
        if idle and onboot is None:
            yield Finding(Severity.UNKNOWN, ONBOOT_UNKNOWN)
        elif starting := {guest.id: guest.label for guest in idle if onboot and guest.id in onboot.ids}:
            text = ONBOOT.format(guests=format_list([*starting.values()]))
            yield Finding(Severity.WARNING, text, subject=Subject(guests=tuple(starting)))

    def preconditions(self) -> dict[str, Json]:
        guests = {f"guest {guest.id}": plan.guest_state(guest) for guest in self._whole.guests}
        avoided = self.facts.placement.preconditions([guest.id for guest in self._whole.guests])
        return {"in_maintenance": [*self.facts.ha_facts.maintenance_nodes], **guests, **avoided}

    def guard_lines(self) -> Iterator[str]:
        """Require, on the node, that the drain as planned would still empty it."""
        yield steps.require_guests(self.node, [guest.id for guest in self._active])
        if self.enters_maintenance:
            yield from ha_steps.require_resources_at_rest(self.node, self.facts.ha_facts)

    def steps(self, *between_guests: Step, on_node: bool = False) -> tuple[Step, ...]:
        """HA guests shut down first, or maintenance would move them. The others shut down last, to limit downtime.

        `between_guests` separates the steps for one guest, or for HA's maintenance mode, from the next.
        `on_node` requests maintenance from the node itself instead of a peer.
        """
        last, first = steps.split_at_ha((guest.resource for guest in self._stopping if guest.resource), self.facts)
        entering = [*self._maintenance_steps(self.node if on_node else None)]
        parts = (*self._shutdowns(first), entering, *self._migrations(), *self._shutdowns(last))
        separated = tuple(step for part in parts if part for step in (*between_guests, *part))
        return separated[len(between_guests) :]

    def _migrations(self) -> Iterator[list[Step]]:
        least_s = (self.args.minutes or 0) * 60
        for group, target in self._placement.steps:
            if not group[0].is_ha:
                planned = plan.migration_steps(self._placement, group, target)
                guest = group[0]
                if guest.kind == LXC and guest.runs and guest.resource:  # its init can exit right after a good start
                    planned += (steps.running_check(target, [guest.resource], _CHECK_S),)
                yield [replace(step, timeout_s=max(step.timeout_s, least_s)) for step in planned]

    def _shutdowns(self, in_start_order: list[Resource]) -> Iterator[list[Step]]:
        wait_s = (self.args.minutes or ha_steps.DEFAULT_WAIT_MINUTES) * 60
        return ([steps.shutdown_step(guest, self.facts, wait_s)] for guest in reversed(in_start_order))

    def _maintenance_steps(self, on: NodeName | None) -> Iterator[Step]:
        args, ha = maintenance.Args(self.node), self.facts.ha_facts
        copies = plan_copies(self._placement.evac.model, self._placement.ha_arrivals, self.args.accept)
        if self.enters_maintenance:
            for guest, target in self._placement.moves:
                if guest.is_ha and self.facts.model.replication_targets(guest):
                    limit_s = self.args.minutes * 60 if self.args.minutes else plan.timeout_s(self._whole, (guest,))
                    yield plan.replication_wait(self.node, guest.id, guest.label, target, limit_s)
            yield ha_steps.request_step(args, ha, ha_steps.ENTER, ha_steps.ENTER_TITLE, copies, on)
        if self.enters_maintenance or ha.is_requested(self.node):
            leaving = tuple(guest for guest, _ in self._placement.moves if guest.is_ha)
            wait = ha_steps.wait_step(args, ha, ha_steps.ENTER, tuple(guest.sid for guest in leaving))
            limit_s = self.args.minutes * 60 if self.args.minutes else plan.timeout_s(self._whole, leaving)
            yield replace(wait, title=HA_DRAINS.format(node=self.node), timeout_s=limit_s)
            yield from copies.check_steps(wait.on)


NOT_HERE = Text("--shutdown lists guests that are not on {node}: {guests}", code="guests.unknown-guest")
STANDALONE = Text(
    "{node} is a standalone host, so its running guests must be shut down: {guests}", code="reboot.standalone"
)
NO_OTHER_NODE = Text("--to does not apply: {node} is a standalone host", code="guests.no-other-node")
ORDER_UNKNOWN = Text(
    "Not checked: the start and shutdown order, so the guests go by VMID. {why}",
    code="guests.order-not-checked",
    traits=FindingTrait.NOT_CHECKED,
)
CANNOT_SHUT_DOWN = Text(
    "These guests cannot shut down cleanly in their current state: {guests}", code="guests.cannot-shut-down"
)
TOO_MANY = Text("{count} guests would migrate, but a request can move only {most}", code="guests.too-many")
EVACUATE = Text("First: {suggestion}").suggest("evacuate {node}")
FREE_MEMORY = Text("Add targets with --to, or shut guests down with --shutdown")
CAN_SHUT_DOWN = Text(
    "Guests that cannot migrate can be shut down and started again afterwards", code="guests.shutdown-possible"
)
SHUT_DOWN = Text(
    "These guests are shut down, and started again afterwards: {guests}",
    code="guests.shutdown",
    traits=FindingTrait.DOWNTIME,
)
_HA_MIGRATES = Text("HA migrates these VMs live: {guests}", code="guests.ha-migrates")
HA_CHOOSES = Text(
    "HA may choose a node that is excluded by --to or lacks the guest's storage or replica: {guests}",
    code="guests.ha-chooses-target",
)
ADD_RULE = Text("Restrict the nodes with an HA rule")
ONBOOT = Text(
    "These stopped guests have onboot set and will start with the node: {guests}", code="guests.start-at-boot"
)
ONBOOT_UNKNOWN = Text(
    "Not checked: whether stopped guests start at boot",
    code="guests.onboot-not-checked",
    traits=FindingTrait.NOT_CHECKED,
)
HA_DRAINS = Text("Wait for HA to drain {node}")
