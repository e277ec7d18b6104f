"""Simulate the reads and steps that only `guest` uses: a guest's own state, reboot, resume, thaw, forced stop and unlock."""

from dataclasses import replace

from bot.actions.guest import resume, scripts
from bot.actions.guest.thaw import scripts as thaw
from bot.cluster.operations.guests import force
from bot.cluster.operations.guests.scripts import HA_RESTART_NAME, RESTART_NAME
from bot.cluster.pve.tasks.history import BACKUP
from bot.demo.cluster.handlers import ha, ha_manager
from bot.demo.cluster.handlers.guests.power import POWER_S, not_shut_down
from bot.demo.cluster.handlers.guests.shutdown_tasks import with_task
from bot.demo.cluster.handlers.guests.timed_force import with_cancel
from bot.demo.cluster.host import Argv, HostContext, ReadHandler
from bot.demo.cluster.model import pmxcfs
from bot.demo.cluster.model.guest_starts import start_guest, stop_guests, unpause
from bot.demo.cluster.model.state import ClusterState
from bot.demo.cluster.output.files import guests
from bot.demo.cluster.program import Invocation, ProcessOutput, Program, Scripts, single_stage

_RESTARTED = "guest {id} has restarted or stopped since the request\n"
_FREEZING_TASKS = {
    BACKUP: thaw.FreezeState.BACKUP,
    "qmsnapshot": thaw.FreezeState.SNAPSHOT,
    "qmclone": thaw.FreezeState.CLONE,
}


def _answer(host: HostContext, argv: Argv) -> ProcessOutput | None:
    match argv:
        case ("sh", "-c", _, scripts.STATE_NAME, _, id_, file):
            return _state(host, int(id_), file)
        case ("sh", "-c", _, scripts.PROCESS_NAME, id_):
            return ProcessOutput("running\n" if _runs(host.now, host.node, int(id_)) else "absent\n")
        case ("sh", "-c", _, scripts.BACKUPS_NAME, _):
            return ProcessOutput()  # simulated backups take no time
    if argv[:-1] == thaw.GuestFreeze.COMMAND:
        return ProcessOutput(f"{_freeze_state(host.now, host.node, int(argv[-1]))}\n")
    return None


def _freeze_state(state: ClusterState, node: str, vmid: int) -> thaw.FreezeState:
    """Count the bot's own backups as past their freeze, and any other from its start to its end."""
    for task_node, type_, id_ in state.tasks:
        is_own_backup = type_ == BACKUP and any(task.is_running and task.node == node for task in state.backup_tasks)
        if (task_node, id_) == (node, str(vmid)) and type_ in _FREEZING_TASKS and not is_own_backup:
            return _FREEZING_TASKS[type_]
    if not _runs(state, node, vmid):
        return thaw.FreezeState.STOPPED
    if vmid in dict(state.paused_guests):
        return thaw.FreezeState.NO_ANSWER
    return thaw.FreezeState.FROZEN if vmid in state.unthawed_guests else thaw.FreezeState.THAWED


def _runs(state: ClusterState, node: str, vmid: int) -> bool | None:
    """Return whether the guest runs on `node`, or None if it is not there."""
    return next((runs for id_, home, _, runs in guests(state, node) if (id_, home) == (vmid, node)), None)


def _state(host: HostContext, vmid: int, file: str) -> ProcessOutput:
    runs = _runs(host.now, host.node, vmid)
    if runs is None:
        return ProcessOutput("", f"Configuration file '{file.removeprefix('/etc/pve/')}' does not exist\n", 2)
    pid = _pid(host.now, host.node, vmid)
    status = dict(host.now.paused_guests).get(vmid, "running")
    return ProcessOutput(f"pid: {pid}\nstatus: {status}\n" if runs else "status: stopped\n")


def _pid(state: ClusterState, node: str, vmid: int) -> int:
    return 100 * vmid + dict(state.pve_of(node).reboots).get(vmid, 0)


def _count_restart(state: ClusterState, node: str, vmid: int) -> ClusterState:
    """Give the guest a new process, which does not hang."""
    counts = dict(state.pve_of(node).reboots)
    counts[vmid] = counts.get(vmid, 0) + 1
    state = replace(state, hung_guests=state.hung_guests - {vmid}, stalled_guests=state.stalled_guests - {vmid})
    return pmxcfs.write(unpause(state, {vmid}), node, reboots=tuple(sorted(counts.items())))


def _reboot(invocation: Invocation) -> Program:
    vmid = int(invocation.words[1])

    def effect(state: ClusterState, node: str, clock: float) -> tuple[ProcessOutput, ClusterState]:
        if not _runs(state, node, vmid):
            return ProcessOutput("", f"guest {vmid} is not running\n", 1), state
        if vmid in state.hung_guests:
            return ProcessOutput("", not_shut_down(state, vmid), 255), state
        error, state = start_guest(state, vmid, node, clock)
        if error:
            sid = f"{ha.KINDS[state.layout.guest(vmid).kind]}:{vmid}"
            return ProcessOutput("", f"{error}\n", 255), ha.start_service(state, node, sid, clock)
        return ProcessOutput(f"guest {vmid} restarted\n"), _count_restart(state, node, vmid)

    return single_stage(effect, 2 * POWER_S)


def _force_off(invocation: Invocation) -> Program:
    _tool, id_, planned_pid, sid = invocation.words
    vmid = int(id_)

    def effect(state: ClusterState, node: str, clock: float) -> tuple[ProcessOutput, ClusterState]:
        if _runs(state, node, vmid) and _pid(state, node, vmid) != int(planned_pid):
            return ProcessOutput("", _RESTARTED.format(id=vmid), 1), state
        _, ha_state = ha.services(state, node).get(sid, ("", ""))
        if ha_state and state.pve_of(node).ha.disarm != "ignore":
            for wanted in ("disabled",) if ha_state == "disabled" else ("disabled", "stopped"):
                (stage,) = ha_manager.ha_manager(("set", sid, "--state", wanted)).stages
                output, state = stage.effect(state, node, clock)
                if output.exit:
                    return output, state
        state = _count_restart(state, node, vmid)
        return ProcessOutput(), stop_guests(state, [vmid], node)

    return single_stage(effect)


def _shut_down_or_force(invocation: Invocation) -> Program:
    """Force a hung guest without waiting for its timeout."""
    tool, id_, _wait_s, _force_s, planned_pid, goal, sid = invocation.words
    vmid = int(id_)
    (stop,) = _force_off(replace(invocation, words=(tool, id_, planned_pid, sid))).stages
    (restart,) = _reboot(invocation).stages

    def effect(state: ClusterState, node: str, clock: float) -> tuple[ProcessOutput, ClusterState]:
        if _runs(state, node, vmid) and _pid(state, node, vmid) != int(planned_pid):
            return ProcessOutput("", _RESTARTED.format(id=vmid), 1), state
        mark = force.FORCED_MARK if vmid in state.hung_guests else force.CLEAN_MARK
        state = replace(state, hung_guests=state.hung_guests - {vmid})
        output, state = (restart if goal == "started" else stop).effect(state, node, clock)
        return replace(output, stdout=f"{mark}\n{output.stdout}"), state

    return single_stage(effect, 2 * POWER_S)


def _reset(invocation: Invocation) -> Program:
    """Unlike a real reset, this shows as a new process and not as a task. Simulated HA has no pending stops."""
    vmid, planned_pid = map(int, invocation.words[:2])

    def effect(state: ClusterState, node: str, _clock: float) -> tuple[ProcessOutput, ClusterState]:
        if not _runs(state, node, vmid) or _pid(state, node, vmid) != planned_pid:
            return ProcessOutput("", _RESTARTED.format(id=vmid), 1), state
        return ProcessOutput(), _count_restart(state, node, vmid)

    return single_stage(effect)


def _resume(invocation: Invocation) -> Program:
    vmid, planned_pid = map(int, invocation.words[:2])

    def effect(state: ClusterState, node: str, _clock: float) -> tuple[ProcessOutput, ClusterState]:
        if not _runs(state, node, vmid) or _pid(state, node, vmid) != planned_pid:
            return ProcessOutput("", _RESTARTED.format(id=vmid), 1), state
        return ProcessOutput(), unpause(state, {vmid})

    return single_stage(effect)


def _thaw(invocation: Invocation) -> Program:
    vmid = int(invocation.words[0])

    def effect(state: ClusterState, node: str, _clock: float) -> tuple[ProcessOutput, ClusterState]:
        freeze = _freeze_state(state, node, vmid)
        if freeze not in {thaw.FreezeState.FROZEN, thaw.FreezeState.THAWED}:
            return ProcessOutput("", f"ERROR: VM {vmid} was not thawed: {freeze}\n", 1), state
        return ProcessOutput(f"{thaw.THAWED_MARKER}\n"), replace(state, unthawed_guests=state.unthawed_guests - {vmid})

    return single_stage(effect)


def _unlock(invocation: Invocation) -> Program:
    vmid = int(invocation.words[1])

    def effect(state: ClusterState, node: str, _clock: float) -> tuple[ProcessOutput, ClusterState]:
        locks = tuple(entry for entry in state.pve_of(node).locks if entry[0] != vmid)
        return ProcessOutput(), pmxcfs.write(state, node, locks=locks)

    return single_stage(effect)


SCRIPTS: Scripts = {
    scripts.REBOOT_NAME: with_task(_reboot),
    RESTART_NAME: with_task(_reboot),
    HA_RESTART_NAME: with_task(_reboot, releases_ha=True),
    scripts.UNLOCK_NAME: _unlock,
    resume.SCRIPT_NAME: _resume,
    thaw.STEP_NAME: _thaw,
    force.STOP_NAME: _force_off,
    force.TIMED_NAME: with_cancel(with_task(_shut_down_or_force, releases_ha=True)),
    force.RESET_NAME: _reset,
}
HANDLER = ReadHandler(_answer, guarded=lambda _host: [("cat", scripts.ACTIVE_TASKS)])
