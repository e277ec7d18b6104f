"""Check for running tasks that make no progress. A long duration alone is no evidence of that."""

import re
import shlex
from collections.abc import Callable, Iterator, Mapping

from bot.cluster.health.declaration import (
    NODE,
    Alert,
    InRollout,
    InStatus,
    Read,
    Topic,
    declare,
    unread,
    without_status,
)
from bot.cluster.health.facts import Facts
from bot.cluster.health.guests.held_locks import LOCK_HELD, find_held_locks
from bot.cluster.health.task_reads import recent_tasks, without_tasks
from bot.cluster.pve.tasks.activity import RecentTasks, RunningBackup, RunningBackups, TaskLogTimes
from bot.cluster.pve.tasks.history import BACKUP, CONSOLE_TYPES, TaskEntry, TaskHistory
from bot.cluster.pve.tasks.names import log_command, short_name
from bot.cluster.pve.usage import ClusterUsage
from bot.core.action import Finding, PerNode, Severity, Subject
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text, join_texts
from bot.core.names import NodeName
from bot.core.times.ages import format_age
from bot.core.units import HOUR_S

_MIN_AGE_S = 900
_QUICK_S, _REPORTING_S, _OTHER_S = 2 * HOUR_S, 6 * HOUR_S, 48 * HOUR_S
_QUICK = re.compile(r"(?:qm|vz)(?:start|stop|shutdown|reboot|reset|pause|resume|snapshot)|srv\w+|aptupdate")
# These log their progress, or rarely take an hour. A container's backup, restore or copy can be silent throughout.
_REPORTING = frozenset({"qmigrate", "qmrestore", "qmmove", "qmclone", "qmsuspend", "qmdelsnapshot", "vzdelsnapshot"})
# These only wait for a person or for other tasks.
_WAITING = CONSOLE_TYPES | {"hamigrate", "migrateall", "bulk-migrate", "qmtunnel", "vzmtunnel"}

_Histories = Mapping[NodeName, TaskHistory]


def time_reads(histories: _Histories) -> dict[NodeName, tuple[str, ...]]:
    return {node: TaskLogTimes.argv(tasks) for node, history in histories.items() if (tasks := _long_tasks(history))}


def backup_reads(histories: _Histories) -> dict[NodeName, tuple[str, ...]]:
    backups = {
        node: [task for task in _long_tasks(history) if task.type == BACKUP] for node, history in histories.items()
    }
    return {node: RunningBackups.argv(tasks) for node, tasks in backups.items() if tasks}


def _long_tasks(history: TaskHistory) -> list[TaskEntry]:
    since_s = history.asked_at_s - _MIN_AGE_S
    return [task for task in history.running if task.type not in _WAITING and task.started_s <= since_s]


def find_stuck_tasks(
    histories: _Histories,
    times: PerNode[TaskLogTimes],
    backups: PerNode[RunningBackups],
    usage_of: Callable[[NodeName], ClusterUsage | None],
) -> Iterator[Finding]:
    for node, history in histories.items():
        now_s = history.asked_at_s
        for task in _long_tasks(history):
            silent_s = now_s - times.by_node.get(node, TaskLogTimes()).written_s.get(task.upid, now_s)
            backup = backups.by_node.get(node, RunningBackups()).by_upid.get(task.upid, RunningBackup())
            is_unread = task.upid not in times.by_node.get(node, TaskLogTimes()).written_s
            is_overdue = silent_s >= _MIN_AGE_S or (is_unread and now_s - task.started_s >= _REPORTING_S)
            if is_overdue and _is_inactive(backup.storage, node, usage_of(node)):
                why = _STORAGE_INACTIVE.format(storage=backup.storage)
                yield _finding(node, task, backup, now_s, (why, _RESTORE_STORAGE.format(storage=backup.storage)))
            elif silent_s >= _silence_limit_s(task, backup):
                fix = _CHECK_STORAGE.format(task=short_name(task))
                yield _finding(node, task, backup, now_s, (_SILENT.format(age=format_age(silent_s)), fix))


def _is_inactive(storage: str, node: NodeName, usage: ClusterUsage | None) -> bool:
    active = usage.active_storages(node) if storage and usage else None
    return active is not None and storage not in active


def _silence_limit_s(task: TaskEntry, backup: RunningBackup) -> int:
    if _QUICK.fullmatch(task.type):
        return _QUICK_S
    return _REPORTING_S if task.type in _REPORTING or backup.kind == "qemu" else _OTHER_S


def _finding(node: NodeName, task: TaskEntry, backup: RunningBackup, now_s: int, advice: tuple[Text, Text]) -> Finding:
    vmid, (why, fix) = backup.vmid or task.vmid, advice
    text = _STUCK if vmid is None else _BACKUP_STUCK if task.type == BACKUP else _GUEST_TASK_STUCK
    age = format_age(now_s - task.started_s)
    stop = _STOP.format(command=shlex.join(("pvesh", "delete", f"/nodes/{task.node}/tasks/{task.upid}")))
    return Finding(
        Severity.WARNING,
        text.format(task=f"{task.type} {task.id}".strip(), vmid=str(vmid), node=node, age=age, why=why),
        join_texts((fix, stop), ". "),
        command=log_command(task),
        subject=Subject((node,), (vmid,) if vmid else ()),
    )


def _check(facts: Facts) -> Iterator[Finding]:
    reads = facts.read(TaskLogTimes), facts.read(RunningBackups)
    histories = recent_tasks(facts)
    yield from find_stuck_tasks(histories, *reads, facts.usage_by_node.get)
    yield from find_held_locks(facts, histories)


def _unknown(facts: Facts) -> Iterator[str]:
    yield from without_tasks(facts)
    yield from unread(facts, facts.read(TaskLogTimes), facts.read(RunningBackups))
    yield from without_status(facts) & facts.read(RunningBackups).by_node.keys()


_STUCK = Text("{task} on {node} started {age} and seems stuck: {why}", code="tasks.stuck")
_GUEST_TASK_STUCK = Text(
    "{task} on {node} started {age} and seems stuck: {why}. It may block other operations on guest {vmid}",
    code="tasks.stuck-on-guest",
)
_BACKUP_STUCK = Text(
    "A backup on {node} started {age} and seems stuck: {why}. It keeps guest {vmid} locked, and holds up the node's "
    "other backups",
    code="tasks.backup-stuck",
)
_STORAGE_INACTIVE = Text("its storage {storage} is not active")
_SILENT = Text("it last wrote to its log {age}")
_RESTORE_STORAGE = Text("Restore storage {storage} first")
_CHECK_STORAGE = Text("Check the storage that the task uses, and its log: {suggestion}").suggest("tasks log {task}")
_STOP = Text("If the task still makes no progress, stop it: `{command}`")

CHECK = declare(
    "stuck-tasks",
    _check,
    Topic(
        "tasks",
        Text("stuck tasks"),
        lambda facts: (facts.read(RecentTasks), facts.read(TaskLogTimes), facts.read(RunningBackups)),
        unknown=_unknown,
    ),
    reads=(
        Read(RecentTasks),
        Read(TaskLogTimes, lambda facts: time_reads(recent_tasks(facts))),
        Read(RunningBackups, lambda facts: backup_reads(recent_tasks(facts))),
    ),
    status=InStatus.STORED,
    rollout=InRollout.IGNORE,
    traits=FindingTrait.IMPACT_UPKEEP,
    without_alert=(LOCK_HELD.code,),  # whoever started those tasks has just seen them fail
    alerts=(
        Alert(
            "stuck-task",
            {("vmid",): (_BACKUP_STUCK, _GUEST_TASK_STUCK)},
            resolved=Text("No task is stuck on guest {vmid}"),
        ),
        Alert("stuck-node-task", {NODE: (_STUCK,)}, resolved=Text("The task on {node} is no longer stuck")),
    ),
)
