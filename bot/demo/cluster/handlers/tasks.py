"""Answer the reads of a node's task index and task logs."""

import json
import re
from collections.abc import Iterator

from bot.cluster.backups.status import BackupTasks
from bot.cluster.pve.tasks.activity import RecentTasks
from bot.cluster.pve.tasks.history import BACKUP, DIRECTORY, ROOT, TaskHistory, TaskLogs
from bot.cluster.pve.tasks.log import TaskLogTail
from bot.cluster.task_records.evidence import SCOPE_PREFIX, TaskUnits
from bot.cluster.task_records.new_activity import NOW, NewActivity
from bot.core.units import DAY_S, HOUR_S
from bot.demo.cluster.backup_log import log_lines, task_status
from bot.demo.cluster.handlers import ha
from bot.demo.cluster.host import Argv, HostContext, ReadHandler
from bot.demo.cluster.program import ProcessOutput

_ADMINISTRATOR = "dana@pve"
_TOKEN = "ci@pve!deploy"
_RETRY_S = 20
_EXCERPTED = "ERROR: |^INFO: (Finished Backup of VM|starting new backup job:) "  # by task_excerpt.pl
_NOT_ROTATED = f"grep: {DIRECTORY}/index.1: No such file or directory\n"


def _upid(node: str, pid: int, started_s: int, type_: str, id_: str, user: str = ROOT) -> str:
    return f"UPID:{node}:{pid:08X}:{pid * 100:08X}:{started_s:08X}:{type_}:{id_}:{user}:"


def list_starts(host: HostContext, flag: str) -> Iterator[str]:
    for number, (vmid, node, at_s, status) in enumerate(host.now.start_tasks):
        if node == host.node:
            type_ = "vzstart" if host.now.layout.guest(vmid).kind == "lxc" else "qmstart"
            yield f"{_upid(node, 5000 + number, at_s, type_, str(vmid))}{flag} {at_s:08X} {status}\n"


def _migrations(host: HostContext, flag: str) -> Iterator[str]:
    """Yield the migrations that damaged a disk, which end like any other. The state keeps no others."""
    for number, (vmid, node, at_s) in enumerate(host.now.damaging_tasks):
        if node == host.node:
            type_ = "vzmigrate" if host.now.layout.guest(vmid).kind == "lxc" else "qmigrate"
            yield f"{_upid(node, 6000 + number, at_s, type_, str(vmid))}{flag} {at_s:08X} OK\n"


def _failed_drains(host: HostContext, flag: str) -> Iterator[str]:
    """Yield HA's last attempts to move the containers that it keeps down."""
    for sid, since_s in ha.find_retries(host.now, host.node).items():
        if ha.services(host.now, host.node)[sid][0] == host.node:
            for at_s in range(int(since_s), int(host.clock), _RETRY_S)[-25:]:
                upid = _upid(host.node, 7000, at_s, "vzmigrate", sid.partition(":")[2])
                yield f"{upid}{flag} {at_s:08X} migration aborted\n"


def _backups(host: HostContext, flag: str) -> Iterator[str]:
    for task in host.now.backup_tasks:
        if task.node != host.node:
            continue
        ended_s = max(task.started_s, task.updated_s)
        yield f"{task.upid} 0\n" if task.is_running else f"{task.upid}{flag} {ended_s:08X} {task_status(task)}\n"


def _by_hand(host: HostContext) -> Iterator[str]:
    """Yield yesterday's work in the web interface: a shell, and the stop of each guest that is off at first."""
    at_s = int(host.clock) // DAY_S * DAY_S - 10 * HOUR_S
    yield f"{_upid(host.node, 1000, at_s, 'vncshell', '')} {at_s + 300:08X} OK\n"
    at_s += 420
    for vmid, guest in host.now.layout.all_guests.items():
        if guest.node == host.node and not guest.runs:
            type_ = "vzstop" if guest.kind == "lxc" else "qmstop"
            yield f"{_upid(host.node, 1001, at_s, type_, str(vmid), _ADMINISTRATOR)} {at_s + 1:08X} OK\n"


def _hand_starts(host: HostContext, flag: str) -> Iterator[str]:
    for number, (vmid, node, at_s) in enumerate(host.now.hand_starts):
        if node == host.node:
            type_ = "vzstart" if host.now.layout.guest(vmid).kind == "lxc" else "qmstart"
            yield f"{_upid(node, 8000 + number, at_s, type_, str(vmid), _ADMINISTRATOR)}{flag} {at_s:08X} OK\n"


def _new_activity(host: HostContext, cursor: str, place: str) -> ProcessOutput:
    """Answer with what was done by hand. The cursor counts the edits, and the place the starts."""
    starts = [*_hand_starts(host, flag="")]
    edits = [
        f"edit {at_s} 900 pvedaemon.service {_TOKEN} {vmid} description\n"
        for vmid, node, at_s in host.now.hand_edits
        if node == host.node
    ]
    lines = []
    if cursor != NOW:
        lines = edits[int(cursor.rpartition("=")[2], 16) :] + starts[int(place.rpartition(":")[2], 16) :]
    lines += [f"cursor s={0:032x};i={len(edits):x}\n", f"place {0:08X}:{0:08X}:{0:08X}:{len(starts):08X}\n"]
    return ProcessOutput("".join(lines))


def _history(host: HostContext, *, with_index: bool) -> ProcessOutput:
    hour_s = int(host.clock) // HOUR_S * HOUR_S
    own_backups = {(task.node, BACKUP, task.id) for task in host.now.backup_tasks if task.is_running}
    running = [
        f"{_upid(node, 4000 + number, hour_s, type_, id_)} 0\n"
        for number, (node, type_, id_) in enumerate(host.now.tasks)
        if node == host.node and (node, type_, id_) not in own_backups
    ]
    running += [f"{task.upid} 0\n" for task in host.now.guest_tasks if task.node == host.node]
    started_s = hour_s - 9 * HOUR_S
    finished = f"{_upid(host.node, 2000, started_s, 'aptupdate', '')} {started_s + 4:08X} OK\n"
    finished = "".join(_by_hand(host)) + finished
    flag = "" if with_index else " 1"
    recent = "".join([*running, *list_starts(host, flag), *_migrations(host, flag), *_backups(host, flag)])
    recent += "".join([*_failed_drains(host, flag), *_hand_starts(host, flag)])
    return ProcessOutput(recent + finished * with_index, _NOT_ROTATED, 2)


def _journal(host: HostContext, matches: Argv) -> Iterator[str]:
    """Log a start as HA's for its resources, else as the bot's: the state does not keep who started a guest."""
    managed = {sid.partition(":")[2] for sid in ha.services(host.now, host.node)}
    own_scope = f"{SCOPE_PREFIX}{host.boot_id}.scope"
    for match in matches:
        type_, vmid = match.split(":")[5:7]
        unit = "pvedaemon.service"
        if type_ in {"qmstart", "vzstart"}:
            unit = "pve-ha-lrm.service" if vmid in managed else own_scope
        elif any(task.upid in match and not task.fails_thaw for task in host.now.backup_tasks):
            unit = own_scope
        elif any(task.upid in match for task in host.now.guest_tasks):
            unit = "pve-ha-lrm.service" if vmid in managed and type_.endswith("migrate") else own_scope
        yield json.dumps({"MESSAGE": match.removeprefix("MESSAGE="), "_SYSTEMD_UNIT": unit}) + "\n"


def _log(host: HostContext, path: str) -> ProcessOutput:
    """Answer with a backup's log. Of any other task, the state keeps only the result."""
    text = f"==> {path} <==\n"
    if lines := _backup_log(host, path):
        return ProcessOutput(text + "".join(f"{line}\n" for line in lines))
    for line in _history(host, with_index=True).stdout.splitlines():
        upid, _, result = line.partition(" ")
        if path.endswith(upid) and (status := result.partition(" ")[2]):
            text += "TASK OK\n" if status == "OK" else f"TASK ERROR: {status}\n"
    return ProcessOutput(text)


def _backup_log(host: HostContext, path: str) -> list[str]:
    task = next((task for task in host.now.backup_tasks if path.endswith(task.upid)), None)
    return list(log_lines(task, host.now.layout)) if task else []


def _search_logs(host: HostContext, argv: Argv) -> ProcessOutput:
    """Search the logs of backups, without context lines."""
    paths = [word for word in argv if word.startswith(f"{DIRECTORY}/")]
    pattern = argv[-len(paths) - 1] if argv[0] == "grep" else _EXCERPTED
    matches = [f"{path}:{line}\n" for path in paths for line in _backup_log(host, path) if re.search(pattern, line)]
    return ProcessOutput("".join(matches), exit=int(not matches))


def _answer(host: HostContext, argv: Argv) -> ProcessOutput | None:
    match argv:
        case TaskHistory.ARGV | RecentTasks.ARGV:
            return _history(host, with_index=argv == TaskHistory.ARGV)
        case BackupTasks.ARGV:
            return ProcessOutput("".join(_backups(host, flag="")), _NOT_ROTATED, 2)
    if argv[:-2] == NewActivity.COMMAND:
        return _new_activity(host, *argv[-2:])
    return _read_logs(host, argv)


def _read_logs(host: HostContext, argv: Argv) -> ProcessOutput | None:
    if argv[:1] == ("stat",) and argv[-1].startswith(DIRECTORY):
        return ProcessOutput("".join(f"{int(host.clock)} {path}\n" for path in argv[3:]))
    if argv[:-1] == TaskLogTail.COMMAND:
        return _log(host, argv[-1])
    searches_logs = argv[:2] == ("grep", "-aHE") or argv[:4] == TaskLogs.COMMAND
    if searches_logs and argv[-1].startswith(DIRECTORY):
        return _search_logs(host, argv)
    if argv[: len(TaskUnits.argv(()))] == TaskUnits.argv(()):
        return ProcessOutput("".join(_journal(host, argv[len(TaskUnits.argv(())) :])))
    return None


HANDLER = ReadHandler(_answer)
