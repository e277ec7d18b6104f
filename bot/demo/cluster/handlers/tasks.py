"""Answer the reads of a node's task index and task logs."""

from __future__ import annotations

import json
from collections.abc import Iterator

from bot.cluster.pve.task_activity import RecentTasks, RunningBackups
from bot.cluster.pve.task_history import DIRECTORY, ROOT, TaskHistory, TaskLogs
from bot.cluster.pve.task_log import TaskLogTail
from bot.cluster.task_records.evidence import SCOPE_PREFIX, TaskUnits
from bot.demo.cluster.handlers import ha
from bot.demo.cluster.host import Argv, HostContext, ReadHandler
from bot.demo.cluster.program import ProcessOutput

_HOUR_S = 3600
_DAY_S = 24 * _HOUR_S
_ADMINISTRATOR = "dana@pve"


def _upid(node: str, pid: int, started_s: int, type_: str, id_: str, user: str = ROOT) -> str:
    return f"UPID:{node}:{pid:08X}:{pid * 100:08X}:{started_s:08X}:{type_}:{id_}:{user}:"


def _starts(host: HostContext, flag: str) -> Iterator[str]:
    for number, (vmid, node, at_s, status) in enumerate(host.now.start_tasks):
        if node == host.node:
            type_ = "vzstart" if host.now.layout.guest(vmid).kind == "lxc" else "qmstart"
            yield f"{_upid(node, 5000 + number, at_s, type_, str(vmid))}{flag} {at_s:08X} {status}\n"


def _by_hand(host: HostContext) -> Iterator[str]:
    """Yield yesterday's work in the web interface: a shell, and the stop of each guest that is off at first."""
    at_s = int(host.clock) // _DAY_S * _DAY_S - 10 * _HOUR_S
    yield f"{_upid(host.node, 1000, at_s, 'vncshell', '')} {at_s + 300:08X} OK\n"
    at_s += 420
    for vmid, guest in host.now.layout.all_guests.items():
        if guest.node == host.node and not guest.runs:
            type_ = "vzstop" if guest.kind == "lxc" else "qmstop"
            yield f"{_upid(host.node, 1001, at_s, type_, str(vmid), _ADMINISTRATOR)} {at_s + 1:08X} OK\n"


def _history(host: HostContext, *, with_index: bool) -> ProcessOutput:
    hour_s = int(host.clock) // _HOUR_S * _HOUR_S
    running = [
        f"{_upid(node, 4000 + number, hour_s, type_, id_)} 0\n"
        for number, (node, type_, id_) in enumerate(host.now.tasks)
        if node == host.node
    ]
    started_s = hour_s - 9 * _HOUR_S
    finished = f"{_upid(host.node, 2000, started_s, 'aptupdate', '')} {started_s + 4:08X} OK\n"
    finished = "".join(_by_hand(host)) + finished
    missing = f"grep: {DIRECTORY}/index.1: No such file or directory\n"
    return ProcessOutput(
        "".join([*running, *_starts(host, flag="" if with_index else " 1")]) + finished * with_index, missing, 2
    )


def _journal(host: HostContext, matches: Argv) -> Iterator[str]:
    """Log a start as HA's for its resources, else as the bot's: the state does not keep who started a guest."""
    managed = {sid.partition(":")[2] for sid in ha.services(host.now, host.node)}
    for match in matches:
        type_, vmid = match.split(":")[5:7]
        unit = "pvedaemon.service"
        if type_ in {"qmstart", "vzstart"}:
            unit = "pve-ha-lrm.service" if vmid in managed else f"{SCOPE_PREFIX}{host.boot_id}.scope"
        yield json.dumps({"MESSAGE": match.removeprefix("MESSAGE="), "_SYSTEMD_UNIT": unit}) + "\n"


def _log(host: HostContext, path: str) -> ProcessOutput:
    """Answer with the task's result: the state keeps no more of a log."""
    text = f"==> {path} <==\n"
    for line in _history(host, with_index=True).stdout.splitlines():
        upid, _, result = line.partition(" ")
        if path.endswith(upid) and (status := result.partition(" ")[2]):
            text += "TASK OK\n" if status == "OK" else f"TASK ERROR: {status}\n"
    return ProcessOutput(text)


def _running_backup(host: HostContext, path: str) -> ProcessOutput:
    for task in host.now.backup_tasks:
        if task.node == host.node and task.is_running and task.current:
            command = f"vzdump {' '.join(map(str, task.vmids))} --storage {task.storage}"
            guest = f"VM {task.current} ({host.now.layout.guest(task.current).kind})"
            lines = (f"starting new backup job: {command}", f"Starting Backup of {guest}")
            return ProcessOutput("".join(f"{path}:INFO: {line}\n" for line in lines))
    return ProcessOutput(exit=1)


def _answer(host: HostContext, argv: Argv) -> ProcessOutput | None:
    if argv in {TaskHistory.ARGV, RecentTasks.ARGV}:
        return _history(host, with_index=argv == TaskHistory.ARGV)
    if argv[:1] == ("stat",) and argv[-1].startswith(DIRECTORY):
        return ProcessOutput("".join(f"{int(host.clock)} {path}\n" for path in argv[3:]))
    if argv[:-1] == TaskLogTail.COMMAND:
        return _log(host, argv[-1])
    searches_logs = argv[:2] == ("grep", "-aHE") or argv[:4] == TaskLogs.REPLACEMENT_COMMAND
    if searches_logs and argv[-1].startswith(DIRECTORY):
        return _running_backup(host, argv[-1]) if argv[:3] == RunningBackups.argv(()) else ProcessOutput(exit=1)
    if argv[: len(TaskUnits.argv(()))] == TaskUnits.argv(()):
        return ProcessOutput("".join(_journal(host, argv[len(TaskUnits.argv(())) :])))
    return None


HANDLER = ReadHandler(_answer)
