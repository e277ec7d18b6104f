"""The plan that takes one node out of service, updates or reboots it, and puts it back, or powers it off."""

from collections.abc import Callable, Iterator
from dataclasses import dataclass, replace
from functools import cached_property
from typing import Protocol

from bot.cluster.changes.guards import build_guard
from bot.cluster.ha.shutdown import check_released
from bot.cluster.health.changes import Dependencies, check_dependencies
from bot.cluster.host.versions import PveVersion
from bot.cluster.operations.evacuate.checks import list_other_targets
from bot.cluster.operations.evacuate.plan import quorum_guard
from bot.cluster.operations.guests.steps import TOOLS, in_start_order, startup_of
from bot.cluster.operations.ha_effects import check_ha_effects, forecast_ha_arrivals
from bot.cluster.operations.reboot import boot, gates, guests, phases, record, report, restarts
from bot.cluster.operations.reboot.args import MAX_MINUTES, Args
from bot.cluster.operations.reboot.facts import RECORD_KEY, START_ORDER_KEY, Facts
from bot.cluster.operations.reboot.leftovers import POWER_ON_AND_RETURN, Leftovers, check_node, check_other_nodes
from bot.cluster.operations.reboot.pending_sdn import check_pending_sdn
from bot.cluster.operations.reboot.phases import in_phase
from bot.cluster.operations.reboot.served_storages import check_served_storages
from bot.cluster.packages.dpkg import check_dpkg, require_dpkg_clean
from bot.cluster.packages.next_boot import NextBoot
from bot.cluster.packages.transaction import PackageChange
from bot.cluster.pve.run_record import RunRecord
from bot.cluster.pveceph import shutdown as ceph_checks
from bot.cluster.pveceph import steps as ceph
from bot.core import overrides
from bot.core.action import Change, Finding, Json, ReminderSpec, Report, Severity, Step, Votes, blocker
from bot.core.claims import Claims, ClaimType, guest_key
from bot.core.i18n import Text
from bot.core.introspect import format_line
from bot.core.names import NodeName

UNATTENDED_WAIT_MINUTES = 240


class Installation(Protocol):
    """Packages to install."""

    @property
    def count(self) -> int: ...
    @property
    def expected_kernel(self) -> str: ...
    def findings(self) -> list[Finding]: ...
    def preconditions(self) -> dict[str, Json]: ...
    def download_steps(self) -> tuple[Step, ...]: ...
    def install_steps(self, *guard_lines: str) -> tuple[Step, ...]: ...


@dataclass(frozen=True)
class NodeRun:
    """One request for one node. It takes over whatever an unfinished run has left there."""

    action: str
    args: Args
    facts: Facts
    wants_reboot: bool = True
    packages: Installation | None = None
    wants_drain: bool = False
    powers_off: bool = False

    @property
    def node(self) -> NodeName:
        return self.args.node

    @cached_property
    def earlier(self) -> Leftovers:
        return Leftovers(self.node, self.facts, self.facts.record_of(self.node) or RunRecord(), accept=self.args.accept)

    @property
    def follows_reboot(self) -> bool:
        """Whether an earlier run has done this run's reboot. A power-off and a reboot never replace each other."""
        return self.earlier.has_rebooted and not (self.powers_off or self.earlier.record.powers_off)

    @property
    def reboots(self) -> bool:
        """Whether the node shuts down, also for a power-off."""
        return self.wants_reboot and not self.follows_reboot

    @property
    def installation(self) -> Installation | None:
        return self.packages if self.packages and self.packages.count and not self.follows_reboot else None

    @property
    def only_finishes(self) -> bool:
        """Whether an earlier run has done the work, and only the way back remains."""
        return not (self.installation or self.reboots) and self.facts.record_of(self.node) is not None

    @property
    def package_changes(self) -> tuple[PackageChange, ...]:
        return self.facts.upgrade.by_node[self.node].changes if self.installation else ()

    @property
    def _restarts_network(self) -> bool:
        return restarts.restarts_network(self.package_changes)

    @property
    def _interrupts_ceph(self) -> bool:
        return self.reboots or self._restarts_network

    @property
    def goes_down(self) -> bool:
        """Whether the node may leave the cluster for a while."""
        return self.reboots or restarts.may_disconnect(self.package_changes)

    @property
    def drains(self) -> bool:
        is_wanted = self.wants_drain or restarts.needs_drain(self.package_changes)
        return self.reboots or (self.installation is not None and is_wanted)

    @cached_property
    def drain(self) -> guests.Drain | None:
        if not self.drains:
            return None
        return self.facts.drain(
            self.args,
            command=self.action,
            updates=self.installation is not None,
            reboots=self.reboots,
            updated_version=self._updated_version,
        )

    @property
    def _updated_version(self) -> tuple[int, ...]:
        new = next((change.new for change in self.package_changes if change.name == "pve-manager"), "")
        return PveVersion(new).numbers or self.facts.for_guests.version_of(self.node)

    @cached_property
    def restore(self) -> guests.Restore:
        return self.earlier.restore(self.drain, self.args.minutes, kept=self._kept)

    @property
    def _kept(self) -> tuple[int, ...]:
        """The guests that keep running on the node during the installation."""
        return self.earlier.running_here if self.installation and not self.drains else ()

    @cached_property
    def changes(self) -> RunRecord:
        """What this run and earlier ones change. Flags and modes that an operator set are left out."""
        command = format_line(self.action, self.args)
        if self.only_finishes:
            return replace(self.earlier.record, command=command, reboots=self.earlier.has_rebooted)
        return replace(
            self.earlier.with_guests(self.drain, self._kept),
            command=command,
            boot_id=self.earlier.boot_id,
            reboots=self.reboots,
            osds=tuple(sorted({*self.earlier.osds, *(self.facts.for_ceph.unflagged if self.reboots else ())})),
            storages=self._storages_to_await,
        )

    @property
    def _storages_to_await(self) -> tuple[str, ...]:
        """`return` cannot tell from a node that is still booting which storages it had."""
        active = boot.active_storages(self.node, self.facts)
        return tuple(sorted({*self.earlier.record.storages, *active})) if self.powers_off else ()

    @property
    def kernel(self) -> str:
        """The kernel that should boot, or an empty string if that is unknown."""
        if self.installation:
            return self.installation.expected_kernel
        kernels = self.facts.kernels.by_node.get(self.node)
        return kernels.next_boot if kernels else ""

    @cached_property
    def _next_boot(self) -> NextBoot:
        return NextBoot(self.facts, self.node, self.package_changes, self.args.accept, self.reboots)

    def check(self) -> list[Finding]:
        findings = self._check()
        findings += check_ha_effects(self.restore.facts.ha_facts, findings, self._guest_steps)
        if self.node in self.facts.nodes and (self.installation or self.reboots or self.only_finishes):
            findings += check_dependencies(self.facts.health, self._dependencies, said=findings)
        return overrides.with_offer(findings, self.action, self.args)

    def _guest_steps(self) -> Iterator[Step]:
        if self.drain:
            yield from self.drain.steps()
        if not self.powers_off:
            yield from self.restore.steps()

    @property
    def _dependencies(self) -> Dependencies:
        """Include the guests that cannot be placed, since a health finding may give the reason."""
        here = self.facts.for_guests.inventory.on(self.node) if self.drains else ()
        ids = {*(guest.id for guest in here if guest.status != "stopped"), *self.restore.away, *self.restore.down}
        if self.reboots and (onboot := self.facts.onboot.any):  # these start with the node
            ids |= {guest.id for guest in here if guest.id in onboot.ids}
        configs = self.facts.placement.configs.by_node.values()
        disks = (
            disk
            for listing in configs
            for vmid in ids.intersection(listing.by_id)
            for disk in listing.by_id[vmid].disks
        )
        targets = (self.args.to.names if self.args.to else ()) if self.drains else (self.node,)
        storages = tuple(sorted({disk.storage for disk in disks}))
        return Dependencies(self.node, self.goes_down, tuple(sorted(ids)), storages, targets)

    @property
    def receivers(self) -> set[NodeName]:
        """The nodes that may take its guests, and the node itself if this run brings back those of an earlier one."""
        destinations = self.drain.destinations.values() if self.drain else ()
        nodes = {node for candidates in destinations for node in candidates}
        if self.earlier.record.moved and not self.powers_off:
            nodes.add(self.node)
        return nodes

    def _check(self) -> list[Finding]:
        node, facts = self.node, self.facts
        if self.args.minutes is not None and not 1 <= self.args.minutes <= MAX_MINUTES:
            return [blocker(BAD_MINUTES.format(most=MAX_MINUTES))]
        if refused := check_node(node, facts):
            return refused
        if self.follows_reboot or not self.earlier.is_online:
            return [*self.earlier.check_return()]
        findings = self.packages.findings() if self.packages else check_dpkg(facts.dpkg, node, facts.last_install)
        if self.drain:
            refused = [*check_other_nodes(node, facts), *self.earlier.check_moves_ended()]
            return refused or self._check_outage(self.drain, findings)
        return self._check_in_place(findings) if self.installation else self._check_idle(findings)

    def _check_idle(self, packages: list[Finding]) -> list[Finding]:
        if _is_refused(packages):  # whether anything is left to install is unknown
            return packages
        nothing = blocker(NOTHING_TO_DO.format(node=self.node), command="updates")
        return [*self.earlier.check_return()] if self.only_finishes else [nothing, *packages]

    def _check_outage(self, drain: guests.Drain, packages: list[Finding]) -> list[Finding]:
        node, facts = self.node, self.facts
        findings = [*gates.check(node, facts, reboots=self.reboots, goes_down=self.goes_down), *packages]
        findings += self._next_boot.findings()
        if self.reboots:
            findings += check_pending_sdn(facts.sdn, node)
        if self._interrupts_ceph:
            findings += ceph_checks.check(node, facts.for_ceph)
        if not _is_refused(findings):  # on an unhealthy cluster, the guests' obstacles would only repeat the cause
            findings += [*drain.check(), *self.restore.check()]
            if self.reboots:
                findings += check_served_storages(node, facts, drain.stopped)
        if self.reboots and not _is_refused(findings):
            findings += check_released(node, facts.ha.by_node.get(node))
            findings += ceph_checks.describe_pause(facts.for_ceph)
        if facts.record_of(node) and not _is_refused(findings):
            findings.append(Finding(Severity.NOTE, CONTINUES.format(node=node)))
        return findings

    def _check_in_place(self, packages: list[Finding]) -> list[Finding]:
        findings = [*gates.check_in_place(self.node, self.facts), *packages]
        if not _is_refused(findings):
            findings += [*self.restore.check(), Finding(Severity.NOTE, IN_PLACE.format(node=self.node), FORCE_DRAIN)]
        return findings

    def steps(self) -> Iterator[Step]:
        steps = tuple(self._steps())
        yield from self._record_with_first_change(steps) if self.facts.IS_UNATTENDED else steps

    def _record_with_first_change(self, steps: tuple[Step, ...]) -> tuple[Step, ...]:
        """Put every wait and check before the record, so that a rollout can plan the node again if one of them fails."""
        if not (self.drain or self.installation):
            return steps
        at = record.steps_before(self.node, steps)
        first = next(number for number in range(at + 1, len(steps)) if not steps[number].wait)
        limit_s = (self.args.minutes or gates.DEFAULT_WAIT_MINUTES) * 60  # no drain begins long after the window
        waits = (replace(wait, timeout_s=min(wait.timeout_s, limit_s)) for wait in steps[at + 1 : first])
        write, change = steps[at], steps[first]
        if change.on != self.node:  # these checks work only on the node
            changes = replace(write, guard=build_guard(*self._last_checks()), phase=change.phase), change
            return *steps[:at], *in_phase(phases.PREPARE, *waits), *changes, *steps[first + 1 :]
        if not change.disrupts:  # otherwise the node is empty, and the step has these checks already
            guard = build_guard(*self._last_checks(), change.guard)
            change = replace(change, guard=guard, timeout_s=change.timeout_s + write.timeout_s)
        change = record.with_write(change, self.node, self.changes)
        return *steps[:at], *in_phase(phases.PREPARE, *waits), change, *steps[first + 1 :]

    def _last_checks(self) -> tuple[str, ...]:
        if self.drain:
            return *gates.guard_lines(self.node, self.facts), *self.drain.guard_lines()
        return () if self.facts.views.is_unjoined(self.node) else (quorum_guard(),)

    def _steps(self) -> Iterator[Step]:
        if self.drain:
            yield from self._take_out(self.drain)
        if self.installation:
            yield from (self._install if self.drain else self._install_in_place)(self.installation)
        if self.reboots:
            yield from self._reboot()
        if self.powers_off:
            return
        if self.drain or self.facts.record_of(self.node):
            yield from in_phase(phases.RECOVER, *self._recover())
        yield from in_phase(
            phases.RETURN, *self.restore.late_steps(*self._await_backups()), record.remove_step(self.node)
        )

    def _await_backups(self) -> Iterator[Step]:
        """Outlast a backup that began during the run: it locks guests, and nobody is there to try again."""
        if self.facts.IS_UNATTENDED:
            yield gates.tasks_wait_step(self.node, self.facts, self.args.minutes or UNATTENDED_WAIT_MINUTES)

    @property
    def _limit(self) -> dict[str, int]:
        return {"minutes": self.args.minutes} if self.args.minutes else {}

    def _wait_for_gates(self, *, with_ceph: bool, is_drained: bool = True) -> Iterator[Step]:
        """Wait before a guarded step, because a guard refuses at once."""
        if with_ceph:
            yield from ceph.gate(self.node, self.facts.for_ceph, **self._limit)
        outlasts_backup = is_drained and self.facts.IS_UNATTENDED  # giving up would leave it drained until morning
        minutes = self.args.minutes or (UNATTENDED_WAIT_MINUTES if outlasts_backup else None)
        yield gates.wait_step(self.node, self.facts, minutes)

    def _take_out(self, drain: guests.Drain) -> Iterator[Step]:
        download = self.installation.download_steps() if self.installation else ()
        waits = self._wait_for_gates(with_ceph=self._interrupts_ceph, is_drained=False)
        write = record.write_step(self.node, self.changes, *gates.guard_lines(self.node, self.facts))
        yield from in_phase(phases.PREPARE, *self._next_boot.prepare_steps(), *download, *waits, write)
        yield from in_phase(phases.DRAIN, *drain.steps(*self._await_backups(), on_node=self.facts.IS_UNATTENDED))

    def _install(self, installation: Installation) -> tuple[Step, ...]:
        """Install behind the gates of a reboot: the packages may restart corosync, pmxcfs or the network."""
        node, facts = self.node, self.facts
        slow = ceph.guard_lines(node, facts.for_ceph) if self._restarts_network else ()
        steps = installation.install_steps(
            *slow, *gates.guard_lines(node, facts), guests.require_no_running_guests(node)
        )
        waits = self._wait_for_gates(with_ceph=self._restarts_network)
        return in_phase(phases.INSTALL, *waits, *(replace(step, disrupts=(node,)) for step in steps))

    def _install_in_place(self, installation: Installation) -> Iterator[Step]:
        same_boot = gates.identity_lines(self.node, self.facts)
        write = record.write_step(self.node, self.changes, *same_boot)
        yield from in_phase(phases.PREPARE, *installation.download_steps(), write)
        yield from in_phase(phases.INSTALL, *installation.install_steps(*same_boot))

    def _reboot(self) -> Iterator[Step]:
        node, storage = self.node, self.facts.for_ceph
        slow = (*self._next_boot.guard_lines(), *ceph.guard_lines(node, storage))
        late = (require_dpkg_clean(), guests.require_no_running_guests(node))
        yield from in_phase(phases.RECHECK, *self._next_boot.verify_steps(), *self._wait_for_gates(with_ceph=True))
        noout, minutes = ceph.set_noout(node, storage, storage.unflagged), self.args.minutes
        if self.powers_off:
            guard = boot.shutdown_guard(node, self.facts, slow, late)
            off = boot.poweroff_steps(node, self.earlier.boot_id, guard, minutes)
            off = boot.with_preparation(*off, ceph.stop_order(storage))
            yield from in_phase(phases.POWER_OFF, *noout, *off, *boot.departure_steps(node, self.facts, minutes))
        else:
            steps = boot.reboot_steps(node, self.facts, slow, late_guard=late, kernel=self.kernel, minutes=minutes)
            steps = boot.with_preparation(*steps, ceph.stop_order(storage))
            yield from in_phase(phases.REBOOT, *noout, *steps)

    def _recover(self) -> Iterator[Step]:
        """Guests start before the storages are awaited, because one of them may serve a storage."""
        node, storage, minutes = self.node, self.facts.for_ceph, self.args.minutes
        was_down = self.changes.reboots or self._restarts_network or self.earlier.record.powers_off
        awaited = boot.active_storages(node, self.facts) if self.drain else []
        if self.drain:
            yield boot.recovery_step(node, self.facts, minutes, storages=False)
        else:
            yield from self.earlier.recovery_steps(minutes)
        down = storage.failed_osds if self._interrupts_ceph else self.earlier.unawaited_osds
        steps = (
            *(ceph.wait_for_daemons(node, storage, without=down, **self._limit) if was_down else ()),
            *ceph.unset_noout(node, storage, self.changes.osds),
            *self.restore.early_steps(),
            *((boot.storage_step(node, awaited, minutes),) if awaited else ()),
            *(ceph.wait_for_clean(node, storage, without=down, **self._limit) if was_down else ()),
        )
        yield from (replace(step, disrupts=(node,)) if was_down else step for step in steps)

    def preconditions(self) -> dict[str, Json]:
        return {
            **self.restore.preconditions(),
            **(self.drain.preconditions() if self.drain else {}),
            **(self.installation.preconditions() if self.installation else {}),
            **(gates.preconditions(self.node, self.facts) if self.drain else self.earlier.preconditions()),
            RECORD_KEY: self.changes.to_json(),
            **(self._start_order() if self.powers_off and self.node in self.facts.bmcs else {}),
        }

    def _start_order(self) -> dict[str, Json]:
        """Store what `return` needs to start the guests of a single host, which no other node can tell it."""
        facts, changes = self.restore.facts, self.changes
        stopped = [guest for guest in facts.inventory.on(self.node) if guest.id in changes.stopped]
        if self.facts.peers(self.node) or changes.osds or changes.maintenance or any(map(facts.is_ha, stopped)):
            return {}
        order: list[Json] = [
            {"id": guest.id, "name": guest.name, "tool": TOOLS[guest.kind], "up_s": startup_of(facts).of(guest.id).up_s}
            for guest in in_start_order(stopped, facts)
        ]
        return {START_ORDER_KEY: order}

    def claim(self, steps: tuple[Step, ...]) -> Claims:
        """Hold the node, and the guests that this run or HA takes elsewhere."""
        host = self.node if self.facts.views.is_unjoined(self.node) else ""
        keys = frozenset(guest_key(vmid, host) for vmid in self._affected_guests(steps))
        return Claims(ClaimType.NODE, guests=keys, nodes=frozenset({self.node}))

    def _affected_guests(self, steps: tuple[Step, ...]) -> set[int]:
        moved_by_ha = {vmid for _node, vmid in forecast_ha_arrivals(self.restore.facts.ha_facts, steps)}
        return {*self.changes.moved, *self.changes.stopped, *self.changes.kept, *moved_by_ha}

    def summarize(self) -> Text:
        if self.powers_off:
            return _POWER_OFF.format(node=self.node)
        if self.only_finishes:
            return (FINISH_REBOOTED if self.follows_reboot else FINISH).format(node=self.node)
        into = INTO_KERNEL.format(kernel=self.kernel) if self.kernel else ""
        if self.installation is None:
            return REBOOT.format(node=self.node, into=into)
        text = UPDATE_AND_REBOOT.format(into=into) if self.reboots else UPDATE if self.drains else UPDATE_IN_PLACE
        return text.format(node=self.node, n=self.installation.count)

    def describe_undo(self) -> Text:
        if self.powers_off:
            return (POWER_ON_AND_RETURN if self.node in self.facts.bmcs else _UNDO_POWER_OFF).format(node=self.node)
        if self.only_finishes and not self.facts.peers(self.node):
            return UNDO_SINGLE_NODE
        text = UNDO_RETURN if self.only_finishes else UNDO_UPDATE if self.installation else UNDO_REBOOT
        return text.format(node=self.node)

    def predict_votes(self) -> tuple[Votes | None, Votes | None]:
        """Return the votes now and while the node is away."""
        now, without = gates.predict_votes(self.node, self.facts)
        return now, without if self.goes_down else now


@dataclass(frozen=True, kw_only=True)
class NodeChange[A: Args](Change[A, Facts]):
    """A change whose checks and steps all come from `run`, so that a rollout can tell what they do."""

    run: Callable[[A, Facts], NodeRun]


def declare_change[A: Args](
    action: str, run: Callable[[A, Facts], NodeRun], left: Callable[[A, Facts, Facts, int], Report]
) -> NodeChange[A]:
    return NodeChange(
        run=run,
        receivers=lambda args, facts: run(args, facts).receivers,
        summary=lambda args, facts: run(args, facts).summarize(),
        check=lambda args, facts: run(args, facts).check(),
        plan=lambda args, facts: tuple(run(args, facts).steps()),
        preconditions=lambda args, facts: run(args, facts).preconditions(),
        undo=lambda args, facts: run(args, facts).describe_undo(),
        votes=lambda args, facts: run(args, facts).predict_votes(),
        confirm=lambda args, _facts: args.node,
        settle_s=report.SETTLE_S,
        failure_report=left,
        alternatives=list_other_targets,
        reminder=ReminderSpec(
            of=lambda args: args.node, remind=lambda args, facts: report.remind(action, args.node, facts)
        ),
    )


def _is_refused(findings: list[Finding]) -> bool:
    """Disregard risks that can be accepted: `--accept` should be offered only after all checks have run."""
    return any(finding.blocks and not finding.override for finding in findings)


BAD_MINUTES = Text("--minutes must be from 1 to {most}", code="reboot.invalid-minutes")
NOTHING_TO_DO = Text("The package lists of {node} have nothing to install", code="update.nothing-to-install")
CONTINUES = Text("This continues the unfinished run on {node}", code="reboot.continues")
REBOOT = Text("Reboot {node}{into}")
INTO_KERNEL = Text(" into kernel {kernel}")
UPDATE = Text("Install {n} {n:update|updates} on {node} without a reboot")
UPDATE_IN_PLACE = Text("Install {n} {n:update|updates} on {node} without a drain or reboot")
IN_PLACE = Text(
    "The guests keep running on {node}: these packages restart nothing that they need", code="update.in-place"
)
FORCE_DRAIN = Text("To drain the node anyway, add --drain")
UPDATE_AND_REBOOT = Text("Install {n} {n:update|updates} on {node} and reboot{into}")
FINISH = Text("Return {node} to service: nothing is left to install")
FINISH_REBOOTED = Text("Return {node} to service: it has already rebooted")
UNDO_REBOOT = Text("If interrupted: {suggestion}").suggest("return {node}")
UNDO_UPDATE = Text("Packages are not rolled back. If interrupted: {suggestion}").suggest("return {node}")
UNDO_SINGLE_NODE = Text("Shut the guests down in Proxmox VE")
UNDO_RETURN = Text("Run {suggestion}").suggest("evacuate {node}")
_POWER_OFF = Text("Power off {node}")
_UNDO_POWER_OFF = Text("The bot cannot power {node} on. Once someone has: {suggestion}").suggest("return {node}")
