"""Simulate `guest backup`: a task that locks one guest after the other, and the archives that it leaves."""

from dataclasses import replace

from bot.actions.guest.backup import scripts
from bot.actions.guest.backup.reads import VzdumpDefaults
from bot.cluster.pve.vzdump_jobs import parse_arguments
from bot.core.action import NOT_YET
from bot.core.probe_arguments import STOP
from bot.core.step_ticket import BACKGROUND_WAIT_NAME
from bot.demo.cluster.backup_log import GUEST_S, INTERRUPTED, POWER_LOST, log_lines
from bot.demo.cluster.host import Argv, HostContext, ReadHandler
from bot.demo.cluster.model import pmxcfs
from bot.demo.cluster.model.backup_task import VzdumpTask
from bot.demo.cluster.model.backups import ARCHIVE_GIB, list_archives, take_image
from bot.demo.cluster.model.state import ClusterState, Power
from bot.demo.cluster.program import Invocation, ProcessOutput, Program, Scripts, single_stage


def _start(invocation: Invocation) -> Program:
    options = parse_arguments(invocation.words)
    vmids = tuple(sorted(map(int, options["vmid"].split())))

    def effect(state: ClusterState, node: str, clock: float) -> tuple[ProcessOutput, ClusterState]:
        if any(task[:2] == (node, "vzdump") for task in state.tasks):
            return ProcessOutput("ERROR: can't acquire lock '/var/run/vzdump.lock' (wait = 0)\n", exit=1), state
        is_protected = options.get("protected") == "1"
        images = tuple(take_image(state, vmid, node) for vmid in vmids)
        number = len(state.backup_tasks)
        task = VzdumpTask(node, options["storage"], vmids, int(clock), number, is_protected=is_protected, images=images)
        state = replace(
            state, backup_tasks=(*state.backup_tasks, task), tasks=(*state.tasks, (node, "vzdump", task.id))
        )
        return ProcessOutput(f"started task {task.upid}\n"), _move_lock(state, node, None, task.current)

    return single_stage(effect)


def _move_lock(state: ClusterState, node: str, old: int | None, new: int | None) -> ClusterState:
    if old == new:
        return state
    locks = [entry for entry in state.pve_of(node).locks if entry[0] != old]
    return pmxcfs.write(state, node, locks=(*locks, *([(new, "backup")] if new else ())))


def _update(state: ClusterState, old: VzdumpTask, new: VzdumpTask) -> ClusterState:
    state = replace(state, backup_tasks=tuple(new if task == old else task for task in state.backup_tasks))
    if not new.is_running:
        state = replace(state, tasks=tuple(task for task in state.tasks if task != (new.node, "vzdump", new.id)))
    if new.error == POWER_LOST:  # the lock stays
        return state
    return _move_lock(state, new.node, old.current, new.current if new.is_running else None)


def advance(state: ClusterState, clock: float, pace: float) -> ClusterState:
    """Let the running tasks make progress, in steps of 10%."""
    for task in state.backup_tasks:
        if not task.is_running:
            continue
        if state.power_of(task.node) is not Power.ON:
            state = _update(state, task, replace(task, error=POWER_LOST))
            continue
        if task.current in state.slow_guests:
            continue
        total = 100 * len(task.vmids)
        percent = int(10 * (clock - task.started_s) / (GUEST_S * pace)) * 10 if pace else total
        percent = max(0, min(percent, total))
        if percent != task.percent:
            state = _update(state, task, replace(task, percent=percent, updated_s=int(clock)))
    return state


def stop_if_asked(state: ClusterState, probe: Argv) -> ClusterState:
    for task in state.backup_tasks:
        if task.is_running and probe[3:] == (BACKGROUND_WAIT_NAME, task.upid, STOP):
            return _update(state, task, replace(task, error=INTERRUPTED))
    return state


def follow(host: HostContext, words: tuple[str, ...]) -> ProcessOutput:
    task = next((task for task in host.now.backup_tasks if task.upid == words[0]), None)
    if task is None:
        return ProcessOutput(f"ERROR: {POWER_LOST}\n", exit=1)
    if task.is_running:
        return ProcessOutput(f"{task.current}: {task.percent % 100}%\n", exit=NOT_YET)
    summary = ""
    for line in log_lines(task, host.now.layout):
        if line.startswith("INFO: Finished Backup of VM "):
            summary += f"{line}, archive {task.started_s}\n"
        elif line.startswith(("ERROR: ", "TASK ")):
            summary += f"{line}\n"
    if task.error == POWER_LOST:
        summary += f"ERROR: {POWER_LOST}\n"
    return ProcessOutput(summary, exit=int(bool(task.error)))


def _archives(host: HostContext, storage: str, vmids: list[str]) -> str:
    lines = ["offset 0\n"]
    for archive in list_archives(host.now, host.node, storage, host.clock):
        guest = archive.image.guest
        if str(guest.id) in vmids:
            flags = "p" * archive.is_protected + "m" * archive.is_manual
            lines.append(f"{guest.id} {guest.kind} {archive.taken_s} {ARCHIVE_GIB << 30} {flags}.\n")
    return "".join(lines)


def _answer(host: HostContext, argv: Argv) -> ProcessOutput | None:
    match argv:
        case ("sh", "-c", _, scripts.ARCHIVES_NAME, _, _, storage, *vmids):
            return ProcessOutput(_archives(host, storage, vmids))
        case VzdumpDefaults.ARGV:
            return ProcessOutput(exit=1)
    return None


SCRIPTS: Scripts = {scripts.START_NAME: _start}
HANDLER = ReadHandler(_answer)
