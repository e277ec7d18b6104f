"""Restore a node's guests: end maintenance, migrate them back and start those that were shut down."""

from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import cached_property

from bot.cluster.fitness import Fitness, Part
from bot.cluster.ha import checks as ha_labels
from bot.cluster.ha.config import HaRules
from bot.cluster.ha.facts import service_id
from bot.cluster.ha.relocation import would_relocate
from bot.cluster.operations.disk_copies import DiskCopies, find_accepted
from bot.cluster.operations.evacuate import checks, plan, refusals
from bot.cluster.operations.evacuate import facts as evacuate
from bot.cluster.operations.guests import steps
from bot.cluster.operations.guests.facts import Facts
from bot.cluster.operations.guests.status import seen_from
from bot.cluster.operations.maintenance import checks as ha_checks
from bot.cluster.operations.maintenance import facts as maintenance
from bot.cluster.operations.maintenance import messages
from bot.cluster.operations.maintenance import scripts as ha_scripts
from bot.cluster.operations.maintenance import steps as ha_steps
from bot.cluster.operations.maintenance.impact import arriving_services, may_run
from bot.cluster.operations.reboot.boot import storage_step
from bot.cluster.operations.reboot.guests.drain import Drain
from bot.cluster.placement.checks import check_return
from bot.cluster.placement.guest import Guest
from bot.cluster.placement.ha_moves import check_arrivals
from bot.cluster.placement.messages import DETAIL
from bot.cluster.placement.risks import OLDER_TARGET
from bot.cluster.placement.transfer import returning_disks
from bot.cluster.pve.guests import protected
from bot.cluster.pve.resources import LXC, QEMU, Resource
from bot.core.action import Finding, Json, Severity, Step, Subject, blocker, inconclusive_blocker
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text, join_texts
from bot.core.names import NodeName, format_list
from bot.core.overrides import AcceptedRisks
from bot.core.step_intents import AwaitHa, SetHaMaintenance
from bot.core.units import HOUR_S

_WAIT_S = 900
_RESUMED_MOVES_S = 4 * HOUR_S


@dataclass(frozen=True)
class Restore:
    """The plan that puts the guests of `node` back as they were. Its steps can be repeated.

    For recorded guests the steps follow the record, not the guests' status: each does nothing where nothing is left
    to do. So the plan stays valid while the cluster recovers by itself.

    Attributes:
        moved: The guests that an earlier run migrated, or meant to.
        stopped: The guests that an earlier run shut down, or meant to.
        leave: Whether an earlier run enabled maintenance.
        drain: A drain earlier in the same plan, which is undone too.
        ran: Guests that ran before, besides those in `stopped` and those of `drain`.
        kept: The guests that stay on the node and keep running during this plan.
        targets: Where an earlier run meant to migrate each guest.
        is_recorded: Whether the guests come from a run record, and not from the requester.
        accept: The risks that the requester has overridden.
    """

    node: NodeName
    facts: Facts
    moved: Collection[int] = ()
    stopped: Collection[int] = ()
    leave: bool = False
    drain: Drain | None = None
    minutes: int | None = None
    ran: Collection[int] = ()
    kept: Collection[int] = ()
    targets: Mapping[int, NodeName] = field(default_factory=dict)
    is_recorded: bool = False
    accept: AcceptedRisks | None = None

    def __post_init__(self) -> None:
        object.__setattr__(self, "facts", seen_from(self.node, self.facts))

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
        """The guests that should run, and are stopped or have no status."""
        return tuple(
            guest.id
            for guest in self._find({*self.stopped, *self.ran})
            if not guest.is_running or self._ha_state(guest) in {"request_stop", "stopped"}
        )

    @property
    def stranded(self) -> tuple[int, ...]:
        """The guests that are away or down, and that the steps skip."""
        return tuple(sorted(self._stranded.keys() & {*self.away, *self.down}))

    @property
    def placed_by_ha(self) -> dict[int, NodeName]:
        """The guests that HA runs on another node by its own choice."""
        return {
            guest.id: guest.node
            for guest in self._find(self.away)
            if guest.is_running
            and self._ha_state(guest) == "started"
            and (self.facts.model.rebalances or self._stranded.get(guest.id) is BARRED)
        }

    def describe(self, ids: Collection[int]) -> str:
        """List guests with their names and current nodes."""
        return format_list([f"{steps.label(guest)} ({guest.node})" for guest in self._find(ids)])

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
        is_due = self.leave if self.is_recorded else self.in_maintenance
        return is_due or bool(self.drain and self.drain.enters_maintenance)

    @cached_property
    def _stranded(self) -> dict[int, Text]:
        """The guests that cannot be restored now. They are skipped, so that the node can still return to service."""
        ids = {*self.moved, *self.stopped, *self.ran} if self.is_recorded else {*self.away, *self.down}
        return {guest.id: why for guest in self._find(ids) if (why := self._obstacle(guest))}

    @property
    def _fitness(self) -> Fitness:
        """The steps wait for the /etc/pve of a node that has just started."""
        return self.facts.model.fitness.without(Part.SYNC)

    def _obstacle(self, guest: Resource) -> Text | None:
        ha = self.facts.ha_facts
        is_unreported = guest.status == "unknown" and not self.is_recorded
        if guest.node != self.node and (guest.node not in ha.views.ring or is_unreported):
            return UNREACHABLE.format(node=guest.node)
        if guest.node != self.node and (fault := self._fitness.source_fault(guest.node, by_ha=self.facts.is_ha(guest))):
            return fault.text
        if not self.facts.is_ha(guest):
            return None
        if self._ha_state(guest) == "error":
            return IN_ERROR
        is_due = guest.id in self.moved if self.is_recorded else guest.is_running and guest.id in self.away
        return BARRED if is_due and would_relocate(ha, service_id(guest), self.node, returning=self.node) else None

    @cached_property
    def _returning(self) -> list[Resource]:
        """The guests to migrate back, as they will be after the drain. HA's choice of node is unknown."""
        drained = self.drain.moved if self.drain else {}
        sources = {**self._earlier_sources(), **{vmid: NodeName(to) for vmid, to in drained.items() if to}}
        return [
            replace(guest, node=sources.get(guest.id, guest.node), status=self._planned_status(guest))
            for guest in self._find({*sources, *drained}.difference(self._stranded))
        ]

    def _earlier_sources(self) -> dict[int, NodeName]:
        """Return where the guests of earlier runs come from. Those that are home may have a step that does nothing."""
        sources, online = dict(self.away), self.facts.ha_facts.views.ring
        for guest in self._find(set(self.moved) - sources.keys()):
            if self.facts.is_ha(guest):
                if self.is_recorded or self.in_maintenance:  # HA may move more guests until it has left maintenance
                    sources[guest.id] = guest.node
            elif self.drain is None and self.targets.get(guest.id) in online:
                sources[guest.id] = self.targets[guest.id]
        return sources

    def _planned_status(self, guest: Resource) -> str:
        return "running" if guest.id in self.ran or (self.drain and guest.id in self.drain.moved) else guest.status

    @cached_property
    def _starting(self) -> list[Resource]:
        """The guests that this or an earlier run shuts down."""
        earlier = self.stopped if self.is_recorded else set(self.stopped).intersection(self.down)
        return self._find({*earlier, *(self.drain.stopped if self.drain else ())}.difference(self._stranded))

    @cached_property
    def _restarting(self) -> list[Resource]:
        """The guests that an earlier run meant to keep running, and that are started if they have stopped."""
        skipped = {vmid for vmid, why in self._stranded.items() if why is not BARRED}
        # A disarmed HA would start none of its guests, so only those that moved are worth a refusal.
        if self._evacuation.ha.disarm:
            skipped.update(guest.id for guest in self._find(set(self.ran) - set(self.moved)) if self.facts.is_ha(guest))
        return self._find(set(self.ran).difference(skipped, self.stopped)) if self.is_recorded else []

    @property
    def _in_error(self) -> list[Resource]:
        """The recorded guests that are down and that HA has given up on. They keep the run unfinished."""
        return self._find([vmid for vmid in self.down if self.is_recorded and self._stranded.get(vmid) is IN_ERROR])

    def check(self, *, awaits_quorum: bool = False) -> list[Finding]:
        """Check what earlier runs left. The drain checks its own guests. HA cannot be ready while quorum is awaited."""
        if (self.moved or self.stopped or self.ran) and not (self.is_known and self.facts.services.by_node):
            what = ha_labels.SERVICES_LABEL if self.is_known else ha_labels.GUESTS_LABEL
            return [inconclusive_blocker(ha_checks.NOT_KNOWN.format(what=what), ha_labels.RETRY_LATER)]
        away = self._find(self.away.keys() - self._stranded)
        findings = [
            *self._check_ha(away, awaits_quorum=awaits_quorum),
            *self._check_protected(away),
            *self.warn_stranded(without=[guest.id for guest in self._in_error]),
            *self._warn_in_error(),
            *self.check_fit(),
            *self._warn_older(),
        ]
        if self.in_maintenance:
            ha = self.facts.ha_facts
            online = [*filter(ha.views.online, ha.nodes)]
            is_compared = self.node in self.facts.inventory.nodes
            checked = [*map(service_id, away)] if is_compared else []
            findings += check_arrivals(self.facts.model, self.node, online, checked)
        if containers := steps.labels(guest for guest in away if guest.kind == LXC and may_run(guest)):
            findings.append(Finding(Severity.WARNING, checks.DOWNTIME.format(guests=format_list(containers))))
        if vms := steps.labels(guest for guest in away if guest.kind == QEMU and self.facts.is_ha(guest)):
            findings.append(Finding(Severity.NOTE, _HA_MIGRATES_BACK.format(guests=format_list(vms))))
        if stopped := [guest.id for guest in self._restarting if guest.id in self.down and not may_run(guest)]:
            findings.append(Finding(Severity.WARNING, RESTARTS.format(guests=self.describe(stopped))))
        return findings

    def _check_ha(self, away: Sequence[Resource], *, awaits_quorum: bool) -> Iterator[Finding]:
        ha = self.facts.ha_facts
        involved = (*self._returning, *self._starting, *self._restarting) if self.drain is None else away
        is_involved = self.in_maintenance or any(map(self.facts.is_ha, (*involved, *self._find(self.down))))
        if away:
            for refusal in self._fitness.check_target(self.node, by_ha=False):
                yield replace(refusal, subject=Subject(guests=tuple(guest.id for guest in away)))
        if is_involved and self.drain is None:
            yield from self._fitness.check_source(self.node, by_ha=True)
        if is_involved and not ha.views.is_unjoined(self.node):
            yield from () if awaits_quorum else ha_checks.check_ha_ready(maintenance.Args(self.node), ha)
            if ha.state and ha.state.disarm:
                yield blocker(ha_checks.DISARMED.format(state=ha.state.disarm), messages.ARM)
        if ha.is_requested(self.node) and not self.leave and any(map(self.facts.is_ha, (*away, *self._drained))):
            yield blocker(
                refusals.TARGET_IN_MAINTENANCE.format(target=self.node), checks.LEAVE.format(target=self.node)
            )

    @property
    def _drained(self) -> list[Resource]:
        return self._find(self.drain.moved if self.drain else ())

    def warn_stranded(self, without: Collection[int] = ()) -> Iterator[Finding]:
        guests = self._find(set(self.stranded).difference(without))
        if not guests:
            return
        details = [DETAIL.format(guest=steps.label(guest), why=self._stranded[guest.id]) for guest in guests]
        away = [guest.id for guest in guests if guest.id in self.away]
        fix = LATER.format(line=plan.return_command(self.node, away)) if away else SEE_HA
        yield Finding(Severity.WARNING, STRANDED.format(guests=join_texts(details, ", ")), fix)

    def _warn_in_error(self) -> Iterator[Finding]:
        if guests := self._in_error:
            ids = ",".join(str(guest.id) for guest in guests)
            fix = CLEAR_ERROR.format(sid=service_id(guests[0]), ids=ids, node=self.node)
            yield Finding(Severity.WARNING, STAYS_UNFINISHED.format(guests=format_list(steps.labels(guests))), fix)

    def check_fit(self) -> list[Finding]:
        """Check that the guests that come back fit on the node."""
        away = self._find(self.away.keys() - self._stranded)
        ids = sorted({guest.id for guest in (*away, *self._drawn)})
        if self.drain is None or not ids:
            fit = check_return(self.facts.model, self.node, ids, versions=True) if ids else []
            return [finding for finding in fit if finding.code != OLDER_TARGET.code]  # `_warn_older` names those guests
        reported = self.drain.check_way_back()
        return [finding for finding in self.drain.check_way_back({*ids, *self.drain.moved}) if finding not in reported]

    @cached_property
    def _drawn(self) -> list[Resource]:
        """The further guests with local disks that HA brings once the maintenance ends, such as skipped ones."""
        if not self.in_maintenance:
            return []
        guests = filter(None, map(self.facts.model.guest_of, arriving_services(self.node, self.facts.ha_facts)))
        vmids = {guest.id for guest in guests if returning_disks(self.facts.model, guest, self.node)}
        return self._find(vmids.difference(guest.id for guest in self._returning))

    def _check_protected(self, away: Sequence[Resource]) -> Iterator[Finding]:
        """Include the guests that HA takes along or fails back by itself."""
        ha = self.facts.ha_facts
        sids = (ha.rule_config or HaRules()).colocated(*map(service_id, away))
        moving = {sid for sid in sids if (guest := ha.guest(sid)) and may_run(guest) and guest.node != self.node}
        if self.in_maintenance:
            moving.update(arriving_services(self.node, ha))
        yield from protected.check_migration(self.facts.protected, moving)

    def _warn_older(self) -> Iterator[Finding]:
        version = self.drain.updated_version if self.drain and self.drain.updates else self.facts.version_of(self.node)
        if not version:
            return
        newer = {node for node in self.facts.versions.by_node if self.facts.version_of(node) > version}
        sources = {
            **{vmid: (node,) for vmid, node in self.away.items()},
            **(self.drain.destinations if self.drain else {}),
        }
        live = (guest for guest in self._returning if guest.kind == QEMU and guest.is_running)
        if labels := steps.labels(guest for guest in live if newer.intersection(sources.get(guest.id, ()))):
            text = OLDER.format(node=self.node, others=", ".join(sorted(newer)), guests=format_list(labels))
            yield Finding(Severity.WARNING, text)

    def preconditions(self) -> dict[str, Json]:
        return {
            "guests_to_return": [guest.id for guest in self._returning],
            "guests_to_start": [guest.id for guest in self._starting],
            "leaves_maintenance": self._leaves,
        }

    def steps(self) -> tuple[Step, ...]:
        return (*self.early_steps(), *self.late_steps())

    def early_steps(self) -> tuple[Step, ...]:
        """Start guests before the node's storages are awaited: it limits downtime, and a guest may serve a storage."""
        early, _ = steps.split_at_ha(self._starting, self.facts)
        return tuple(
            steps.start_step(guest, self.facts, self._wait_s, is_retried=self.is_recorded and guest.node == self.node)
            for guest in early
        )

    def late_steps(self, *before_moves: Step) -> tuple[Step, ...]:
        """Start first: a guest that fails on this node keeps the others off it. HA guests await their partners.

        `before_moves` precedes each migration back, except where it would keep guests shut down.
        """
        managed = [*filter(self.facts.is_ha, self._returning)]
        early, late = steps.split_at_ha(self._starting, self.facts)
        return (
            *self._storage_wait(),
            *self._start_all([*early, *self._restarting] if self.is_recorded else []),
            *(before_moves if managed and not late else ()),
            *self._leave_steps([*managed, *self._drawn]),
            *self._ha_return_steps(managed),
            *self.copies([*managed, *self._drawn]).check_steps(self.node),
            *self._ordered_starts(late),
            *self._return_steps(before_moves),
            *self._restart_steps(),
            *self._final_checks(),
        )

    @property
    def _wait_s(self) -> int:
        return self.minutes * 60 if self.minutes else _WAIT_S

    def _limit_s(self, guests: Sequence[Resource]) -> int:
        """Return --minutes, or a limit that grows with the guests' memory and known disks."""
        if self.minutes or not guests:
            return self._wait_s
        if self.is_recorded and self.drain is None:  # a node reports no sizes just after its boot
            return _RESUMED_MOVES_S
        return plan.timeout_s(
            self._evacuation, tuple(filter(None, (self.facts.model.guest(guest.id) for guest in guests)))
        )

    def _storage_wait(self) -> Iterator[Step]:
        """Await the storages that the guests need. Which ones were active before an earlier run is not known."""
        model = self.facts.model
        guests = filter(None, (model.guest(guest.id) for guest in (*self._returning, *self._starting)))
        disks = (disk for guest in guests for disk in guest.conditions.disks if disk.is_attached and not disk.is_cdrom)
        storages = sorted({disk.storage for disk in disks} & model.storages.by_id.keys())
        if storages and self.is_recorded and self.drain is None:
            yield storage_step(self.node, storages, self.minutes)

    def _start_all(self, guests: Sequence[Resource]) -> Iterator[Step]:
        if unmanaged := [guest for guest in guests if not self.facts.is_ha(guest)]:
            yield steps.start_all_step(self.node, unmanaged, self.facts, self._wait_s)

    def _ordered_starts(self, guests: Sequence[Resource]) -> Iterator[Step]:
        startup, pending = steps.startup_of(self.facts), []
        for guest in guests:
            yield steps.start_step(guest, self.facts, self._wait_s)
            if not self.facts.is_ha(guest):
                continue
            option = startup.of(guest.id)
            pending.append(service_id(guest))
            if option.order is not None or option.up_s:
                yield steps.ha_start_wait(self.node, pending, self._wait_s)
                pending = []
            if option.up_s:
                yield steps.delay_step(self.node, guest, option.up_s)
        if pending:
            yield steps.ha_start_wait(self.node, pending, self._wait_s)

    def _restart_steps(self) -> Iterator[Step]:
        returning = {guest.id for guest in self._returning}
        yield from self._start_all([guest for guest in self._restarting if guest.id in returning])
        if managed := [*filter(self.facts.is_ha, self._restarting)]:
            yield steps.ha_start_all_step(self.node, managed, self.facts, self._wait_s)

    def _final_checks(self) -> Iterator[Step]:
        """Fail the run, and so keep its record, if a guest that ran before is stopped."""
        if not self.is_recorded:
            return
        guests = self._find({guest.id for guest in (*self._returning, *self._starting, *self._restarting)})
        if managed := [*filter(self.facts.is_ha, guests)]:
            yield steps.ha_start_wait(self.node, [*map(service_id, managed)], self._wait_s)
        if local := self._find({*self.kept, *(guest.id for guest in guests if guest not in managed)}):
            yield steps.running_check(self.node, local, self._wait_s)
        if self._in_error:
            yield steps.ha_start_wait(self.node, [*map(service_id, self._in_error)], self._wait_s)

    def _leave_steps(self, arriving: Sequence[Resource]) -> Iterator[Step]:
        if self._leaves:
            title = ha_steps.LEAVE_TITLE.format(node=self.node)
            guard = steps.host_guard(self.node, self.facts, *self.copies(arriving).guard_lines())
            request = ha_steps.request_command(self.node, ha_steps.LEAVE)
            yield Step(self.node, title, request, guard, declares=SetHaMaintenance(self.node, is_on=False))
        if self._leaves or arriving:
            sids = tuple(map(service_id, arriving))
            probe = ha_scripts.probe(self.node, ha_scripts.SETTLED, sids)
            yield Step(
                self.node,
                HA_READY.format(node=self.node),
                probe,
                timeout_s=self._limit_s(arriving),
                wait=True,
                declares=AwaitHa(sids, target=self.node),
            )

    def _ha_return_steps(self, managed: Sequence[Resource]) -> Iterator[Step]:
        """Ask for every guest: HA does not fail back some, and forgets the home of one that it moves twice."""
        if managed:
            sids = [*map(service_id, managed)]
            guard = steps.host_guard(self.node, self.facts, *self.copies(managed).guard_lines())
            yield from self._replication_waits(managed)
            yield plan.ha_request_step(self.node, HA_RETURNS.format(node=self.node), sids, self.node, guard)
            arrival = plan.ha_arrival_step(self.node, sids, self.node, self._limit_s(managed))
            if self.is_recorded and self.facts.model.rebalances:  # HA may move a guest on as soon as it has arrived
                arrival = replace(arrival, argv=ha_scripts.probe(self.node, ha_scripts.SETTLED, sids))
            yield arrival

    def _return_steps(self, before_each: Sequence[Step]) -> Iterator[Step]:
        for guest in self._returning:
            if not self.facts.is_ha(guest):
                yield from before_each
                yield from self._replication_waits([guest])
                copies = self.copies([guest])
                step = steps.return_step(guest, self.node, self.facts, self._limit_s([guest]), copies.guard_lines())
                is_home = self.drain is None and guest.id not in self.away
                if is_home:
                    title = steps.STAYS_HOME.format(guest=steps.label(guest), node=self.node)
                    yield replace(step, title=title, key_commands=())
                else:
                    yield step
                    yield from copies.check_steps(self.node)

    def copies(self, guests: Sequence[Resource]) -> DiskCopies:
        """Return the disks that come back with the guests. The guard skips a guest that is home by then."""
        return DiskCopies(self.facts.model, {self.node: self._as_planned(guests)}, returning_disks, self._accepted)

    def _as_planned(self, guests: Sequence[Resource]) -> list[Guest]:
        """Give each guest the status with which it migrates."""
        return [replace(known, resource=guest) for guest in guests if (known := self.facts.model.guest(guest.id))]

    @cached_property
    def _accepted(self) -> frozenset[tuple[NodeName, str]]:
        guests = filter(None, (self.facts.model.guest(guest.id) for guest in (*self._returning, *self._drawn)))
        return find_accepted(self.facts.model, {self.node: [*guests]}, self.accept)

    def _replication_waits(self, guests: Sequence[Resource]) -> Iterator[Step]:
        replicated = {job.guest for job in self._evacuation.replication.jobs}
        return (
            steps.replication_wait(guest, self.node, self._limit_s([guest]))
            for guest in guests
            if guest.id in replicated
        )


STRANDED = Text("These guests cannot be restored now and are skipped: {guests}", code="guests.return-skipped")
_HA_MIGRATES_BACK = Text("HA migrates these VMs back: {guests}", code="guests.ha-migrates-back")
RESTARTS = Text(
    "These guests ran before and are stopped now. They are started again: {guests}",
    code="guests.restart",
    traits=FindingTrait.DOWNTIME,
)
STAYS_UNFINISHED = Text(
    "These guests are down in HA's error state. The rest is restored, but the run stays unfinished: {guests}",
    code="guests.ha-error",
)
CLEAR_ERROR = Text(
    "Clear each error first, as in `{suggestion}`. `return {node}` then starts them there. To go on without them, "
    "add `--skip {ids}` to `return {node}`"
).suggest("ha set {sid} --state stopped", has_button=False)
SEE_HA = Text("Check {suggestion}").suggest("ha status")
LATER = Text("Once that is fixed: {suggestion}").suggest("{line:words}")
UNREACHABLE = Text("no status from {node}")
IN_ERROR = Text("HA error state")
BARRED = Text("HA rules place it elsewhere")
OLDER = Text(
    "{node} runs an older Proxmox VE than {others}, so live migration back may fail: {guests}", code="guests.older-home"
)
HA_READY = Text("Wait until HA can use {node}")
HA_RETURNS = Text("Migrate HA guests back to {node}")
