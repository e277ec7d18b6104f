"""The entry point of the simulation: holds the cluster state and runs commands against it."""

import time
from collections.abc import Callable
from dataclasses import replace
from functools import partial
from pathlib import Path
from threading import RLock
from uuid import uuid4

from bot.cluster.operations.reboot import boot
from bot.cluster.pve import combined_reads
from bot.core.step_ticket import PROBE_PREFIX
from bot.demo.cluster import guard, persistence, probes, reads, tickets
from bot.demo.cluster.changes import resolve_program
from bot.demo.cluster.handlers import ha, packages, processes, replication
from bot.demo.cluster.handlers.corosync import qnetd
from bot.demo.cluster.handlers.corosync import tools as corosync_tools
from bot.demo.cluster.handlers.guests import backup as guest_backup
from bot.demo.cluster.handlers.guests import power as guest_power
from bot.demo.cluster.handlers.guests import restore as guest_restore
from bot.demo.cluster.handlers.guests.shutdown_tasks import end_if_asked
from bot.demo.cluster.handlers.guests.timed_force import cancel_if_asked
from bot.demo.cluster.handlers.ha_rounds import HaRounds
from bot.demo.cluster.handlers.reboot import DOWNTIME_S
from bot.demo.cluster.host import HostContext
from bot.demo.cluster.model.ca import CaRegistry
from bot.demo.cluster.model.defects import DEMO, Defects
from bot.demo.cluster.model.links import note_link_losses
from bot.demo.cluster.model.pmxcfs import note_last_writes
from bot.demo.cluster.model.reboot import Reboot, RebootFault, RebootPhase
from bot.demo.cluster.model.state import QNETD, ClusterState, Layout, Power, QnetdHostState, Service
from bot.demo.cluster.model.uptimes import note_arrivals
from bot.demo.cluster.model.votes import converge
from bot.demo.cluster.persistence import SavedState
from bot.demo.cluster.program import ProcessOutput, ProgramExitError, Stage
from bot.demo.cluster.tickets import Stdin
from bot.demo.cluster.units import StageResult, TicketFiles, UnitManager
from bot.demo.cluster.workloads import BACKUP_ONLY_GUEST, SAMPLE_GUESTS, with_ceph_disks, with_shared_disks

FENCE_S = 15  # real HA takes 2 to 3 minutes
_BURST_S = 0.01


def pve_prod(*, ceph: bool = False, disks: bool = False) -> ClusterState:
    """Return the default demo cluster: 4 of 5 votes, with pve04 off and empty so that it can be reset."""
    layout = Layout(empty=frozenset({"pve04"}), ceph=("pve01", "pve02", "pve03") if ceph else ())
    if disks:
        layout = with_ceph_disks(layout) if ceph else with_shared_disks(layout)
    return ClusterState(layout, outside=QnetdHostState(signed=(layout.cluster,))).with_power("pve04", Power.OFF)


def pve_new() -> ClusterState:
    """Return three empty standalone hosts to build a cluster from."""
    nodes = ("new01", "new02", "new03")
    hosts = Layout("pve-new", nodes, prefix="10.20", has_qdevice=False, standalone=True, empty=frozenset(nodes))
    return ClusterState(replace(hosts, guests=(*SAMPLE_GUESTS, BACKUP_ONLY_GUEST), fence_s=FENCE_S))


class SimulatedCluster:
    """A thread-safe simulation of nodes running Proxmox VE 9 and corosync 3.1.9.

    The state is saved to `file`, if given. `pace` scales the duration of commands. Reboots follow `clock`, and
    advance whenever the cluster is observed.
    """

    def __init__(
        self,
        situation: ClusterState | None = None,
        clock: Callable[[], float] = time.time,
        defects: Defects = DEMO,
        file: Path | None = None,
        pace: float = 1.0,
    ) -> None:
        begin = SavedState(situation or pve_prod())
        known = persistence.read(file, begin.situation) if file else begin
        self._now, self._file = known.situation, file
        self._defects, self._clock, self._pace = defects, clock, pace
        self._downtime_s = DOWNTIME_S * pace
        self._lock, self._reboot_lock = RLock(), RLock()
        self.bot_key, self.host_keys = "", dict[str, str]()
        self._contexts: dict[str, tuple[tuple[object, ...], HostContext]] = {}
        nodes = (*self._now.layout.nodes, QNETD)
        self._boots = {node: known.boots.get(node) or str(uuid4()) for node in nodes}
        self._units = {node: self._create_units(node, dict(known.tickets.get(node, {}))) for node in nodes}
        self._authorities = CaRegistry(self._now.layout, clock())
        self._advanced: tuple[ClusterState | None, float] = None, 0
        self._ha_rounds = HaRounds(clock())

    @property
    def situation(self) -> ClusterState:
        self._advance()
        return self._now

    @property
    def hosts(self) -> tuple[str, ...]:
        layout = self._now.layout
        return (*layout.nodes, *([QNETD] if layout.has_qdevice and not layout.standalone else []))

    def power(self, host: str, power: str) -> None:
        """Set a host's power state; powering off kills its steps. Raise `ValueError` for an unknown host or state."""
        self.change(lambda state: state.with_power(host, Power(power)))
        if power == Power.OFF:
            self._end_boot(host)

    def freeze(self, host: str) -> None:
        """Silence a host without cutting its power. Raise `ValueError` for an unknown host."""
        self.change(lambda state: processes.freeze_host(state, host, self._clock()))
        self._end_boot(host)

    def kill_guests(self, node: str) -> None:
        """Make a node that is off start only its `onboot` guests and HA resources when it is powered on."""
        self.change(lambda state: state.with_reboot(node, Reboot(RebootPhase.DOWN, self._clock(), is_poweroff=True)))

    def _end_boot(self, host: str) -> None:
        if host in self._units:
            self._units[host].power_off()
            self._boots[host] = str(uuid4())
            self._save()

    def link(self, node: str, number: int, up: bool) -> None:  # noqa: FBT001 - as the local Slack calls it
        """Plug or unplug a link. Raise `ValueError` if it does not exist."""
        self.change(lambda state: state.with_link(node, number, up=up))

    def service(self, node: str, name: str, *, runs: bool) -> None:
        """Start or stop a service. Raise `ValueError` for an unknown node or service."""
        self.change(lambda state: state.with_service(node, Service(name), runs=runs))

    def change(self, changed: Callable[[ClusterState], ClusterState]) -> None:
        """Apply a state change made outside the bot."""
        with self._lock:
            state = self._settle(changed(self._now))
            self._now = note_arrivals(note_last_writes(state, self._clock()), self._clock())
            self._save()

    def close(self) -> None:
        """Stop all running steps."""
        for units in self._units.values():
            units.power_off()

    def run(self, node: str, argv: tuple[str, ...], stdin: Stdin = lambda _most: b"") -> ProcessOutput:
        """Run a command on a node, ignoring `exec`, `timeout`, `env` and `sudo` wrappers."""
        self._advance(is_awaited=boot.WAIT_NAME in argv or boot.WAIT_OFF_NAME in argv)
        return self._answer(node, argv, stdin)

    def _answer(self, node: str, argv: tuple[str, ...], stdin: Stdin = lambda _most: b"") -> ProcessOutput:
        argv, host = _strip_wrappers(argv), self._host(node)
        if argv[: len(PROBE_PREFIX)] == PROBE_PREFIX:
            probe = argv[len(PROBE_PREFIX) :]
            if self._now.backup_tasks:
                self._change_if_different(lambda state: guest_backup.stop_if_asked(state, probe))
            if self._now.guest_tasks:
                self._change_if_different(lambda state: guest_restore.stop_if_asked(state, probe))
            if self._now.shutdown_tasks:
                self._change_if_different(lambda state: end_if_asked(state, probe))
            if self._now.pending_forces:
                self._change_if_different(lambda state: cancel_if_asked(state, probe))
            return probes.answer(host, probe, partial(self._run_guard, node))
        if argv[: len(combined_reads.COMMAND)] == combined_reads.COMMAND:
            return self._read_api_paths(node, argv[len(combined_reads.COMMAND) :])
        if node == QNETD:
            return tickets.answer(self._units[node], host.boot_id, argv, stdin) or qnetd.answer(host, argv)
        return (
            tickets.answer(self._units[node], host.boot_id, argv, stdin)
            or corosync_tools.answer(host.now, node, argv, host.clock)
            or reads.answer(host, argv)
        )

    def _read_api_paths(self, node: str, paths: tuple[str, ...]) -> ProcessOutput:
        stdout = ""
        for path in paths:
            output = self.run(node, ("pvesh", "get", path, "--output-format", "json"))
            if output.exit != 0:
                return output
            stdout += output.stdout.rstrip("\n") + "\n"
        return ProcessOutput(stdout)

    def _advance(self, *, is_awaited: bool = False) -> None:
        """Let the nodes do what has become due since the cluster was last observed."""
        clock = self._clock()
        last_state, last_s = self._advanced
        if self._now is last_state and clock == last_s and not is_awaited:
            return
        if self._now is not last_state:
            with self._lock:
                self._now = note_arrivals(note_last_writes(self._now, clock), clock)
        self._advance_watchdogs()
        self._advance_reboots(is_awaited=is_awaited)
        self._advance_ha()
        if self._now.backup_tasks:
            self._change_if_different(lambda state: guest_backup.advance(state, clock, self._pace))
        if self._now.disks.copies:
            if clock // 60 != last_s // 60:
                self._change_if_different(lambda state: replication.run_scheduler(state, clock))
            self._change_if_different(processes.write_to_disks)
        self._advanced = self._now, clock

    def _change_if_different(self, changed: Callable[[ClusterState], ClusterState]) -> None:
        with self._lock:
            if (state := changed(self._now)) != self._now:
                self.change(lambda _state: state)

    def _advance_watchdogs(self) -> None:
        timeout_s = self._now.layout.watchdog_s
        if timeout_s is None:
            return
        self._change_if_different(lambda state: processes.update_watchdogs(state, self._clock()))
        for node, since_s in self._now.starved_watchdogs:
            if self._clock() >= since_s + timeout_s:
                self.power(node, Power.OFF)
                self.kill_guests(node)
                self.power(node, Power.ON)
        self._change_if_different(lambda state: processes.update_watchdogs(state, self._clock()))

    def _advance_ha(self) -> None:
        if self._now.layout.fence_s is not None:
            with self._lock:
                if (fenced := ha.fence(self._now, self._clock())) is not self._now:
                    self.change(lambda _state: fenced)
                self._change_if_different(lambda state: self._ha_rounds.run(state, self._clock()))

    def _advance_reboots(self, *, is_awaited: bool = False) -> None:
        """Fire due timers and boot due nodes. `pace` shortens a timer only once the bot has its step's result."""
        delay_s = boot.DELAY_S * (self._pace if is_awaited else 1)
        with self._reboot_lock:
            for node, reboot in self._now.reboots:
                if reboot.phase is RebootPhase.ARMED and self._clock() >= reboot.since_s + delay_s:
                    self._fire_timer(node, reboot.since_s + delay_s, is_poweroff=reboot.is_poweroff)
            for node, reboot in self._now.reboots:
                returns = not reboot.is_poweroff and (node, RebootFault.NEVER_RETURNS) not in self._now.reboot_faults
                is_due = returns and self._clock() >= reboot.since_s + self._downtime_s
                if reboot.phase is RebootPhase.DOWN and (is_due or self._now.power_of(node) is Power.ON):
                    self._boot(node)
            for node, reboot in self._now.reboots:
                if reboot.phase is RebootPhase.BOOTED and reboot.awaits_guests and not self._now.is_cold(node):
                    self.change(partial(guest_power.start_at_boot, node, reboot))

    def _fire_timer(self, node: str, at_s: float, *, is_poweroff: bool) -> None:
        """Rerun the guard of the step that armed the timer, then shut the node down."""
        units = self._units[node]
        steps = dict(units.kept)
        armed = [files for files in steps.values() if boot.ARMED in files.out or boot.POWEROFF_ARMED in files.out]
        if not armed or any(map(units.is_active, steps)):
            return
        output = self._run_guard(node, armed[-1].guard, boot.GUARD_S)
        if output.exit:
            cause = (output.stdout + output.stderr).strip().rpartition("\n")[2]
            self.change(lambda state: state.with_reboot(node, Reboot(RebootPhase.REFUSED, at_s, cause)))
        elif (node, RebootFault.NEVER_REBOOTS) in self._now.reboot_faults:
            self.change(lambda state: state.with_reboot(node, Reboot(RebootPhase.IGNORED, at_s, "", is_poweroff)))
        elif (node, RebootFault.HANGS) in self._now.reboot_faults:
            self.change(lambda state: state.with_reboot(node, Reboot(RebootPhase.STOPPING, at_s, "", is_poweroff)))
        else:
            down = Reboot(RebootPhase.DOWN, at_s, is_poweroff=is_poweroff)
            self.change(lambda state: state.with_power(node, Power.OFF).with_reboot(node, down))

    def _boot(self, node: str) -> None:
        booted = Reboot(RebootPhase.BOOTED, self._clock(), awaits_guests=True)
        with self._lock:
            self._boots[node] = str(uuid4())
            self.change(lambda state: packages.boot(state, node).with_power(node, Power.ON).with_reboot(node, booted))

    def _host(self, node: str) -> HostContext:
        """Return the node's context. A burst of reads shares one, so that its files are listed only once."""
        state, clock = self._now, self._clock()
        known = self._boots[node], self._defects, self._authorities, self.bot_key, self.host_keys
        before, host = self._contexts.get(node, ((), None))
        if host is None or host.now is not state or before != known or not 0 <= clock - host.clock < _BURST_S:
            host = HostContext(state, node, clock, *known)
            self._contexts[node] = known, host
        return host

    def _create_units(self, node: str, known: dict[str, TicketFiles]) -> UnitManager:
        return UnitManager(
            judge=partial(self._run_unit_script, node),
            act=resolve_program,
            ready=lambda stage: stage.ready(self._now, node, self._clock()),
            do=partial(self._run_stage, node),
            changed=self._save,
            pace=self._pace,
            kept=known,
        )

    def _run_unit_script(self, node: str, script: str, limit_s: float) -> ProcessOutput:
        """Check a ticket's deadline by the node's clock, which need not be this machine's."""
        return self._run_guard(node, script.replace("$(date +%s)", str(int(self._clock()))), limit_s)

    def _run_guard(self, node: str, script: str, limit_s: float) -> ProcessOutput:
        return guard.run_guard(script, self._guard_answers(node, script), limit_s)

    def _guard_answers(self, node: str, script: str) -> dict[tuple[str, ...], ProcessOutput]:
        host = self._host(node)
        invocation = (
            qnetd.guard_commands(host)
            if node == QNETD
            else [*corosync_tools.GUARD_COMMANDS, *reads.guard_commands(host)]
        )
        return {argv: self._answer(node, argv) for argv in invocation if argv[0] in script}

    def _run_stage(self, node: str, stage: Stage) -> StageResult:
        with self._lock:
            try:
                output, state = stage.effect(self._now, node, self._clock())
                step = StageResult(output, goes_on=not output.exit)
            except ProgramExitError as given_up:
                state, step = given_up.now or self._now, StageResult(given_up.said, goes_on=False)
            self._now = self._settle(state)
        return step

    def _settle(self, state: ClusterState) -> ClusterState:
        """Add what follows from a change of the current state."""
        state = processes.note_early_starts(self._now, converge(state))
        state = processes.thaw_restarted(self._now, state)
        return note_link_losses(self._now, state, self._clock())

    def _save(self) -> None:
        if self._file is not None:
            with self._lock:
                left = {node: dict(units.kept) for node, units in self._units.items()}
                persistence.write(self._file, SavedState(self._now, dict(self._boots), left))


def _strip_wrappers(argv: tuple[str, ...]) -> tuple[str, ...]:
    match argv:
        case ("exec", *rest) | ("sudo", "-n", *rest) | ("timeout", "-k", _, _, *rest):
            return _strip_wrappers(tuple(rest))
        case ("env", *rest):
            while rest and "=" in rest[0]:
                rest = rest[1:]
            return _strip_wrappers(tuple(rest))
    return argv
