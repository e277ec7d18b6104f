"""Predict the impact of maintenance: which guests move or stay, memory on the targets, quorum and Ceph."""

from collections.abc import Callable, Iterable, Iterator, Mapping
from dataclasses import dataclass
from functools import cached_property

from bot.cluster.ha.facts import service_id
from bot.cluster.ha.relocation import would_relocate
from bot.cluster.ha.status import ERROR, Ha
from bot.cluster.operations.maintenance.facts import Facts
from bot.cluster.placement import checks as fit
from bot.cluster.placement import refusals, space, volumes
from bot.cluster.placement.capacity import Intake
from bot.cluster.placement.guest import Guest, is_seen_running
from bot.cluster.placement.obstacles import departure_obstacles
from bot.cluster.pve.migration import GuestConditions
from bot.cluster.pve.resources import QEMU, Resource
from bot.cluster.pveceph import shutdown
from bot.cluster.quorum.rival_check import check_rivals
from bot.cluster.quorum.votes import as_votes, votes_without
from bot.core.action import Finding, Severity, blocker
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text
from bot.core.names import NodeName, format_list
from bot.core.overrides import MEMORY, SPACE
from bot.core.wording.guest_label import given_name
from bot.core.wording.sizes import format_bytes

_MAX_UNFIT = 12
_SAID_ELSEWHERE = frozenset(
    text.code
    for text in (
        refusals.DEVICES,
        refusals.MOUNTS,
        refusals.PRECONDITIONS_UNKNOWN,
        refusals.STATE_UNKNOWN,
        volumes.IN_USE,
    )
)


@dataclass(frozen=True)
class MigrationForecast:
    """A prediction of where HA can move a node's services. Memory sizes are in bytes."""

    node: NodeName
    facts: Facts

    @property
    def moving(self) -> tuple[str, ...]:
        return self.facts.movable_services(self.node)

    @property
    def others(self) -> tuple[NodeName, ...]:
        return self._others

    def allowed_targets(self, sid: str) -> tuple[NodeName, ...]:
        """Return the nodes among which HA chooses."""
        return self.facts.scheduler.candidates(sid, self._others)

    def pinned_by(self, sid: str) -> tuple[str, ...]:
        """Return the rules and groups that keep the service off other nodes."""
        return tuple(sorted(set(self.facts.scheduler.vetoes(sid, self._others).values()) - {""}))

    @cached_property
    def _others(self) -> tuple[NodeName, ...]:
        return tuple(node for node in self.facts.targets if node != self.node)

    @cached_property
    def leaving(self) -> tuple[str, ...]:
        """The services that have an allowed target."""
        return tuple(sid for sid in self.moving if self.allowed_targets(sid))

    @cached_property
    def guests(self) -> tuple[Guest, ...]:
        """The guests behind `leaving`."""
        return tuple(filter(None, map(self.facts.guest_of, self.leaving)))

    @property
    def arrivals(self) -> space.Arrivals:
        return space.by_target((guest, self.allowed_targets(guest.sid)) for guest in self.guests)

    def pinned_services(self) -> tuple[str, ...]:
        """Return the services that have no allowed target."""
        return tuple(sid for sid in self.moving if not self.allowed_targets(sid))

    def local_resources(self) -> Mapping[str, tuple[str, ...]]:
        """Return the node-local devices and mounts of each leaving service that has any."""
        resources_by_sid = {
            sid: (*conditions.devices, *conditions.mounts, *conditions.wants)
            for sid, conditions in self._conditions.items()
        }
        return {sid: what for sid, what in resources_by_sid.items() if what}

    def local_disks(self) -> Mapping[str, tuple[str, ...]]:
        """Return the local storages of each leaving VM that has disks on them."""
        vms = {guest.sid: self.facts.model.local_disks(guest) for guest in self.guests if guest.kind == QEMU}
        storages_by_sid = {sid: sorted({disk.storage for disk in disks}) for sid, disks in vms.items()}
        return {sid: tuple(storages) for sid, storages in storages_by_sid.items() if storages}

    @property
    def _conditions(self) -> Mapping[str, GuestConditions]:
        conditions_by_sid = {sid: self.facts.condition(sid) for sid in self.leaving}
        return {sid: conditions for sid, conditions in conditions_by_sid.items() if conditions is not None}

    def unchecked_services(self) -> Mapping[str, str]:
        """Return the services whose migration preconditions are unknown, each with the reason."""
        known = self._conditions
        return {
            sid: known[sid].said if sid in known else "" for sid in self.leaving if sid not in known or known[sid].said
        }

    @property
    def needed_bytes(self) -> int:
        return sum(guest.memory for guest in self.guests)

    @property
    def free_bytes(self) -> int:
        return sum(map(self._free, self.others))

    def tightest_targets(self, memory_of: Callable[[Guest], int]) -> tuple[int, int, tuple[NodeName, ...]]:
        """Return (needed memory, free memory, nodes) for the nodes with the least to spare for the guests bound to them."""
        bound = [(set(self.allowed_targets(guest.sid)), memory_of(guest)) for guest in self.guests]
        anywhere = {node for sid in self.leaving for node in self.allowed_targets(sid)}
        pools = {tuple(sorted(nodes)) for nodes in (anywhere, *(targets for targets, _ in bound))}
        loads = (
            (sum(size for targets, size in bound if targets.issubset(pool)), sum(map(self._free, pool)), pool)
            for pool in sorted(pools)
        )
        return min(loads, key=lambda load: load[1] - load[0])

    def _free(self, node: NodeName) -> int:
        return Intake(self.facts.model, node).free_memory

    def nodes_without_metrics(self) -> tuple[NodeName, ...]:
        """Return the target nodes whose memory usage is unknown."""
        known = self.facts.resources.any.nodes if self.facts.resources.any else {}
        return tuple(node for node in self.others if node not in known)

    def too_large(self) -> tuple[str, ...]:
        """Return the services for which no allowed target has enough free memory."""
        return tuple(guest.sid for guest in self.guests if self.best_intake(guest).free_memory < guest.expected_memory)

    def best_intake(self, guest: Guest) -> Intake:
        """Return the guest's arrival on the allowed target with the most free memory."""
        return Intake(self.facts.model, max(self.allowed_targets(guest.sid), key=self._free), (guest,))

    def staying(self) -> tuple[Resource, ...]:
        """Return the guests that HA does not try to move, including templates."""
        guests = self.facts.inventory.on(self.node)
        moving = self.moving
        return tuple(guest for guest in guests if service_id(guest) not in moving)


def arriving_services(node: NodeName, facts: Facts) -> set[str]:
    """Return the services that HA moves once `node` leaves maintenance, including those whose rules prefer it."""
    running = ((sid, place) for place in facts.nodes if place != node for sid in facts.movable_services(place))
    drawn = {sid for sid, place in running if would_relocate(facts, sid, place, returning=node)}
    return drawn.union(facts.returning_services(node))


def may_run(guest: Resource) -> bool:
    """Return whether the guest may be running. An unknown state counts as running; templates are stopped."""
    return guest.status != "stopped"


def describe_impact(room: MigrationForecast) -> Iterator[Finding]:
    yield from _migration_findings(room)
    yield from _unmanaged_findings(room)
    yield from _constraint_findings(room)
    yield from _placement_findings(room)
    yield from _check_memory(room)
    yield from _check_quorum(room)
    yield Finding(Severity.NOTE, PERSISTS.format(node=room.node))


def _migration_findings(room: MigrationForecast) -> Iterator[Finding]:
    facts = room.facts
    if facts.resource_config is not None and not facts.resource_config.by_sid:
        fix, ask = (suggest_evacuate(room), f"evacuate {room.node}") if room.staying() else (None, "")
        yield Finding(Severity.WARNING, NO_SERVICES, fix, command=ask)
        return
    if not room.leaving:
        yield Finding(Severity.NOTE, NOTHING_MOVES.format(node=room.node))
        return
    one_way = facts.not_returning(room.node, room.leaving)
    allowed = {node for sid in room.leaving for node in room.allowed_targets(sid)}
    others = ", ".join(node for node in room.others if node in allowed)
    if returning := [sid for sid in room.leaving if sid not in one_way]:
        yield Finding(Severity.NOTE, MOVES.format(services=format_list(returning), others=others))
    if one_way:
        yield Finding(Severity.NOTE, ONE_WAY.format(services=format_reasons(one_way), others=others))
    labels = {guest.sid: format_guest(guest.resource) for guest in room.guests if guest.resource}
    if containers := [labels.get(sid, sid) for sid in room.leaving if sid.startswith("ct:")]:
        yield Finding(Severity.WARNING, DOWNTIME.format(services=format_list(containers)))


def _unmanaged_findings(room: MigrationForecast) -> Iterator[Finding]:
    """Report the guests that HA does not move. Running ones go down with the node, so they get a warning."""
    guests = room.staying()
    running = [format_guest(guest) for guest in guests if may_run(guest)]
    if running:
        fix = suggest_evacuate(room)
        yield Finding(
            Severity.WARNING,
            UNMANAGED_GUESTS.format(node=room.node, guests=format_list(running)),
            fix,
            command=f"evacuate {evacuate_args(room)}",
        )
    if idle := len(guests) - len(running):
        yield Finding(Severity.NOTE, STOPPED_GUESTS.format(guests=GUEST_COUNT.format(n=idle), node=room.node))


def _constraint_findings(room: MigrationForecast) -> Iterator[Finding]:
    if stuck := room.pinned_services():
        yield pinned_warning(room, stuck)
    if tied := room.local_resources():
        yield Finding(Severity.WARNING, DEVICES.format(services=_format_details(tied)), MANUAL_FIX)
    if disks := room.local_disks():
        yield Finding(Severity.WARNING, LOCAL_DISKS.format(services=_format_details(disks)))
    if unchecked := room.unchecked_services():
        yield Finding(
            Severity.UNKNOWN,
            CONSTRAINTS_UNKNOWN.format(services=format_list([*unchecked]), why=next(iter(unchecked.values())) or "–"),
        )


def _placement_findings(room: MigrationForecast) -> Iterator[Finding]:
    """Warn of what the placement model finds on any node that HA may choose. HA checks none of it."""
    model, via = room.facts.model, {guest.id: room.allowed_targets(guest.sid) for guest in room.guests}
    stuck = [
        f"{guest.sid} ({detail})" if detail else guest.sid
        for guest in room.guests
        for text, detail in departure_obstacles(model, guest)
        if text.code not in _SAID_ELSEWHERE
    ]
    if stuck:
        yield Finding(
            Severity.WARNING,
            CANNOT_MIGRATE.format(node=room.node, services=format_list(stuck)),
            SEE_EVACUATE.format(node=room.node),
        )
    if unfit := [(guest, why) for guest in room.guests if (why := fit.unfit_candidates(model, guest, via[guest.id]))]:
        yield Finding(
            Severity.WARNING, UNFIT_TARGET.format(guests=fit.describe_obstacles(unfit[:_MAX_UNFIT])), RESTRICT_TARGETS
        )
    moves = [(guest, room.node, node) for guest in room.guests for node in via[guest.id]]
    yield from fit.check_moves(model, moves, ha_chooses=True)
    yield from space.check_ha_arrivals(model, room.arrivals)
    one_way = room.facts.not_returning(room.node, room.leaving)
    for finding in check_way_back(room.node, room.facts, (sid for sid in room.leaving if sid not in one_way)):
        # The maintenance may be meant to enlarge that very pool. `maintenance leave` refuses if it still lacks room.
        if finding.blocks and finding.override == SPACE:
            yield Finding(Severity.WARNING, _NO_WAY_BACK.format(why=finding.text), finding.fix, subject=finding.subject)
        else:
            yield finding


def check_way_back(node: NodeName, facts: Facts, sids: Iterable[str]) -> Iterator[Finding]:
    """Check that the services fit on `node`."""
    ids = [guest.id for sid in sids if (guest := facts.guest_of(sid))]
    yield from fit.check_return(facts.model, node, ids, versions=True)
    yield from fit.check_balancer(facts.model)


def down_services(before: Facts, after: Facts, sids: Iterable[str]) -> list[str]:
    """Describe the services that HA should be running after their move, but that are not seen running."""
    earlier, now = before.state or Ha(), after.state or Ha()
    at_rest = (sid for sid in sorted(set(sids)) if after.state_label(sid) in {"started", ERROR})
    return [
        f"{sid} ({after.node_of(sid)})"
        for sid in at_rest
        if (guest := after.guest_of(sid)) is None or not is_seen_running(guest, earlier, now)
    ]


def pinned_warning(room: MigrationForecast, sids: tuple[str, ...]) -> Finding:
    rules = sorted({name for sid in sids for name in room.pinned_by(sid)})
    return Finding(
        Severity.WARNING,
        PINNED.format(services=format_list(sids), node=room.node, rules=format_list(rules)),
        WIDEN_RULES,
    )


def no_failback_note(reasons: Mapping[str, str], node: str) -> Iterator[Finding]:
    if reasons:
        yield Finding(Severity.NOTE, NO_FAILBACK.format(services=format_reasons(reasons), node=node))


def format_reasons(reasons: Mapping[str, str]) -> str:
    return format_list([f"{sid} ({reason})" for sid, reason in reasons.items()])


def _format_details(details_by_sid: Mapping[str, tuple[str, ...]]) -> str:
    return format_list([f"{sid} ({', '.join(what)})" for sid, what in details_by_sid.items()])


def _check_memory(room: MigrationForecast) -> Iterator[Finding]:
    if not room.leaving:
        return
    if unknown := room.nodes_without_metrics():
        yield Finding(Severity.UNKNOWN, MEMORY_UNKNOWN.format(nodes=", ".join(unknown)))
        return
    if large := room.too_large():
        yield blocker(TOO_LARGE.format(services=format_list(large)), MAKE_ROOM, override=MEMORY)
    expected, free, nodes = room.tightest_targets(lambda guest: guest.expected_memory)
    if expected > free:
        yield blocker(_describe_memory(TOO_LITTLE_MEMORY, expected, free, nodes), MAKE_ROOM, override=MEMORY)
        return
    limits, free, nodes = room.tightest_targets(lambda guest: guest.memory)
    if limits > free:
        yield Finding(Severity.WARNING, _describe_memory(TOO_LITTLE_MEMORY, limits, free, nodes), MAKE_ROOM)
    elif not large:
        tight = (finding for guest in room.guests for finding in fit.check_memory_limits(room.best_intake(guest)))
        yield next(tight, Finding(Severity.NOTE, _describe_memory(ENOUGH_MEMORY, limits, free, nodes)))


def _describe_memory(text: Text, needed: int, free: int, nodes: Iterable[NodeName]) -> Text:
    return text.format(needed=format_bytes(needed), free=format_bytes(free), others=", ".join(nodes))


def _check_quorum(room: MigrationForecast) -> Iterator[Finding]:
    """Show the quorum without the node, which keeps its vote but is likely to be powered off."""
    best, after = room.facts.views.best, votes_without(room.facts.views, room.node)
    if best is None or after is None:
        return
    now = as_votes(best)
    numbers = {"node": room.node, "now": now.present, "after": after.present, "needed": after.needed}
    if after.quorate:
        yield Finding(Severity.NOTE, KEEPS_QUORUM.format(failures=FAILURE_COUNT.format(n=after.survives), **numbers))
    elif contested := check_rivals(room.facts.views, room.node):
        yield from contested
    else:
        yield Finding(Severity.WARNING, LOSES_QUORUM.format(**numbers), RESTORE_NODES_FIRST)


def check_ceph(room: MigrationForecast) -> Iterator[Finding]:
    """Show whether Ceph can do without the node. Maintenance stops no daemon, so nothing blocks."""
    ceph = room.facts.ceph
    if obstacles := shutdown.find_obstacles(room.node, ceph):
        level = Severity.WARNING if ceph.node.by_node or ceph.node.errors else Severity.NOTE
        yield Finding(level, *obstacles[0])
    elif ceph.daemons:
        yield Finding(Severity.NOTE, CEPH_OK_TO_STOP.format(node=room.node))


def suggest_evacuate(room: MigrationForecast) -> Text:
    return EVACUATE.format(node=evacuate_args(room))


def evacuate_args(room: MigrationForecast) -> str:
    """Return the arguments for `evacuate`, which is refused unless pinned services are kept."""
    keep = ",".join(sid.partition(":")[2] for sid in room.pinned_services())
    return f"{room.node} --keep {keep}" if keep else room.node


def format_guest(guest: Resource) -> str:
    return f"{service_id(guest)} {given_name(guest.id, guest.name)}".rstrip()


NO_SERVICES = Text("The cluster has no HA resources, so maintenance migrates nothing", code="maintenance.no-services")
NOTHING_MOVES = Text("{node} has no HA resources to migrate", code="maintenance.nothing-moves")
MOVES = Text(
    "HA migrates {services} to {others}, and back after maintenance",
    code="maintenance.services-move",
    traits=FindingTrait.CAUTION,
)
DOWNTIME = Text(
    "Containers restart and are down while they migrate, both ways: {services}",
    code="maintenance.restarts-containers",
    traits=FindingTrait.DOWNTIME,
)
UNMANAGED_GUESTS = Text(
    "HA does not migrate these guests running on {node}: {guests}", code="maintenance.running-guests-stay"
)
STOPPED_GUESTS = Text("Stopped guests and templates stay on {node}: {guests}", code="maintenance.stopped-guests-stay")
EVACUATE = Text("Before powering off, shut the guests down or migrate them: {suggestion}").suggest(
    "evacuate {node:words}"
)
PINNED = Text(
    "HA rules ({rules}) allow no other node, so these resources keep running on {node}: {services}",
    code="maintenance.services-pinned",
)
WIDEN_RULES = Text(
    "Allow another node or shut the guests down. See ha-manager rules list (groupconfig before Proxmox VE 9)"
)
DEVICES = Text("Local devices or mount points may prevent migration: {services}", code="maintenance.local-devices")
MANUAL_FIX = Text("If migration fails, the guests stay on the node. Shut them down or map the device on other nodes")
LOCAL_DISKS = Text(
    "Local disks are copied over the network, which can be slow: {services}", code="maintenance.local-disks"
)
CONSTRAINTS_UNKNOWN = Text(
    "Cannot check for local disks or devices: {services} ({why})", code="maintenance.preconditions-unknown"
)
CANNOT_MIGRATE = Text(
    "HA may fail to migrate these guests, which then stay on {node}: {services}", code="maintenance.migration-obstacle"
)
SEE_EVACUATE = Text("For the reasons and fixes: {suggestion}").suggest("evacuate {node} --dry-run")
UNFIT_TARGET = Text("HA may choose a node that cannot take the guest: {guests}", code="maintenance.unfit-target")
RESTRICT_TARGETS = Text("Fix this first, or restrict the guest's nodes with an HA rule or group")
_NO_WAY_BACK = Text("{why}. Make room before you end the maintenance", code="maintenance.no-room-to-return")
NOT_RUNNING = Text("These HA resources are not running: {services}", code="maintenance.services-down")
SEE_HA_STATUS = Text("Check {suggestion}").suggest("ha status")
MEMORY_UNKNOWN = Text("Free memory is unknown on {nodes}", code="maintenance.memory-unknown")
TOO_LARGE = Text("No eligible node has enough free memory for {services}", code="maintenance.guest-too-large")
TOO_LITTLE_MEMORY = Text(
    "The guests need up to {needed} of memory, but only {free} is free on {others}. HA does not check this",
    code="maintenance.memory-insufficient",
)
MAKE_ROOM = Text("Shut down nonessential guests on this node or the targets")
ENOUGH_MEMORY = Text(
    "The guests need up to {needed} of memory; {free} is free on {others}",
    code="maintenance.memory-sufficient",
    traits=FindingTrait.INFORMATIONAL,
)
KEEPS_QUORUM = Text(
    "{node} keeps its vote. If it is powered off: {now} → {after} {after:vote|votes}, {needed} needed, "
    "tolerates {failures}",
    code="maintenance.quorum-kept",
    traits=FindingTrait.CAUTION,
)
LOSES_QUORUM = Text(
    "If {node} is powered off, quorum is lost: {now} → {after} {after:vote|votes}, {needed} needed",
    code="maintenance.quorum-at-risk",
)
CEPH_OK_TO_STOP = Text(
    "Ceph stays available if {node} is powered off",
    code="maintenance.ceph-ok-to-stop",
    traits=FindingTrait.INFORMATIONAL,
)
RESTORE_NODES_FIRST = Text("Bring other nodes online first: {suggestion}").suggest("status")
PERSISTS = Text(
    "{node} stays in maintenance across reboots until you end it. The bot sends reminders in this thread",
    code="maintenance.persists",
)
ONE_WAY = Text(
    "HA moves these services to {others}. Their options or rules keep them there after the maintenance: {services}",
    code="maintenance.services-move-one-way",
    traits=FindingTrait.CAUTION,
)
NO_FAILBACK = Text(
    "These services stay where they are. Their state, options or rules keep HA from moving them back to {node}: {services}",
    code="maintenance.services-stay-away",
)
GUEST_COUNT = Text("{n} {n:guest|guests}")
FAILURE_COUNT = Text("{n} more {n:failure|failures}")
