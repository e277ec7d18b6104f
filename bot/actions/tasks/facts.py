"""The arguments and facts of `tasks`, and the tasks that they select."""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from typing import Self

from bot.cluster.backups.guest_files import ChangeTimes
from bot.cluster.health import stuck_tasks
from bot.cluster.parsing.results import select_nodes
from bot.cluster.pve.guest_index import GuestIndex
from bot.cluster.pve.guest_selector import GuestSelector, resolve_guest
from bot.cluster.pve.guest_snapshots import UnfinishedSnapshots
from bot.cluster.pve.members import Members
from bot.cluster.pve.node_metrics import NodeMetrics
from bot.cluster.pve.task_activity import RunningBackups, TaskLogTimes
from bot.cluster.pve.task_history import BACKUP, CONSOLE_TYPES, TaskEntry, TaskErrors, TaskHistory, TaskLogs
from bot.core.action import NOT_QUERIED, FollowupReads, PerNode
from bot.core.i18n import Text, UserError
from bot.core.names import NodeName, Number
from bot.core.timeparse import count_of

DEFAULT_DAYS = 7
DAY_S = 86_400
_MAX_LOGS, _MAX_LATER_BACKUPS = 40, 30  # per node


class _Days(Number):
    """A number of days, or a duration such as `2 weeks`."""

    def __new__(cls, word: str) -> Self:
        return super().__new__(cls, count_of(word, DAY_S))


@dataclass(frozen=True)
class Args:
    guest: GuestSelector | None = None
    node: NodeName | None = field(default=None, kw_only=True)
    days: _Days | None = field(default=None, kw_only=True)
    all: bool = field(default=False, kw_only=True)


@dataclass(frozen=True)
class Facts:
    history: PerNode[TaskHistory]
    members: PerNode[Members]
    logs: PerNode[TaskLogs] = NOT_QUERIED
    guests: PerNode[GuestIndex] = NOT_QUERIED
    snapshots: PerNode[UnfinishedSnapshots] = NOT_QUERIED
    change_times: PerNode[ChangeTimes] = NOT_QUERIED
    log_times: PerNode[TaskLogTimes] = NOT_QUERIED
    running_backups: PerNode[RunningBackups] = NOT_QUERIED
    metrics: PerNode[NodeMetrics] = NOT_QUERIED

    @property
    def now_s(self) -> int:
        return max(history.asked_at_s for history in self.history.by_node.values())

    def errors_of(self, node: NodeName, task: TaskEntry) -> TaskErrors | None:
        """Return the errors in the task's log, or None if they were not read."""
        logs = self.logs.by_node.get(node)
        return logs.by_upid.get(task.upid) if logs else None


def followup_reads(args: Args, facts: Facts) -> FollowupReads:
    mounted = {node: members for node, members in facts.members.by_node.items() if members.mounted}
    readers = sorted(mounted, key=lambda node: not mounted[node].quorate)[:1]
    backups = stuck_tasks.backup_reads(facts.history.by_node)
    everywhere = (task for node in facts.history.by_node for task in recent_tasks(args, facts, node))
    failed = [task for task in everywhere if task.type == BACKUP and task.has_failed]
    logs = {node: wanted for node in facts.history.by_node if (wanted := _wanted_logs(args, facts, node, failed))}
    return {
        "logs": {node: TaskLogs.argv(tasks) for node, tasks in logs.items()},
        "guests": dict.fromkeys(readers, GuestIndex.ARGV),
        "snapshots": dict.fromkeys(readers, UnfinishedSnapshots.ARGV),
        "change_times": dict.fromkeys(readers, ChangeTimes.ARGV),
        "log_times": stuck_tasks.time_reads(facts.history.by_node),
        "running_backups": backups,
        "metrics": dict.fromkeys(backups, NodeMetrics.ARGV),
    }


def _wanted_logs(args: Args, facts: Facts, node: NodeName, failed: list[TaskEntry]) -> list[TaskEntry]:
    """Return the failed backups, the latest failure of each other kind, and the backups that may resolve a failure.

    Only its log tells a backup's storage. Of many later backups, those that follow a failure most closely are read,
    and the newest.
    """
    vmid = args.guest.id if args.guest else None
    latest: dict[object, TaskEntry] = {}
    tasks = recent_tasks(args, facts, node)
    for task in tasks:
        if task.has_failed and (is_backup_job(task) or vmid in {None, task.vmid}):
            latest.setdefault(task.upid if task.type == BACKUP else (task.type, task.id), task)
    delays_s = {
        task: min(delays)
        for task in tasks
        if task.type == BACKUP and not (task.has_failed or task.is_running)
        if (delays := [task.started_s - one.started_s for one in failed if _may_repeat(task, one)])
    }
    later = [*[*delays_s][:_MAX_LATER_BACKUPS], *sorted(delays_s, key=delays_s.__getitem__)[:_MAX_LATER_BACKUPS]]
    backups = [task for task in latest.values() if task.type == BACKUP]
    others = [task for task in latest.values() if task.type != BACKUP]
    return [*others[:_MAX_LOGS], *backups[:_MAX_LOGS], *dict.fromkeys(later)]


def _may_repeat(task: TaskEntry, failed: TaskEntry) -> bool:
    return task.started_s > failed.started_s and (task.id == failed.id or not (task.id and failed.id))


def since_s(args: Args, facts: Facts) -> int:
    return max(0, facts.now_s - (args.days or DEFAULT_DAYS) * DAY_S)


def recent_tasks(args: Args, facts: Facts, node: NodeName) -> list[TaskEntry]:
    """Return the node's tasks that run or ended in the period, newest first."""
    start_s = since_s(args, facts)
    return [
        task
        for task in facts.history.by_node[node].tasks
        if (task.ended_s is None or task.ended_s >= start_s) and (args.all or task.type not in CONSOLE_TYPES)
    ]


def is_backup_job(task: TaskEntry) -> bool:
    """Return whether the task backs up several guests, which only its log names."""
    return task.type == BACKUP and not task.id


def read_as_node(args: Args, facts: Facts) -> tuple[Args, Facts]:
    """Read `tasks pve02` as `tasks --node pve02`, unless a guest has that name."""
    word = (args.guest or "").lower()
    node = next((node for node in (*facts.history.by_node, *facts.history.errors) if node.lower() == word), None)
    guests = facts.guests.any.by_id.values() if facts.guests.any else ()
    if node is None or word.isdecimal() or any(guest.name.lower() == word for guest in guests):
        return args, facts
    history, logs = select_nodes(facts.history, [node]), select_nodes(facts.logs, [node])
    return replace(args, guest=None, node=node), replace(facts, history=history, logs=logs)


def selected_vmid(args: Args, facts: Facts) -> int | None:
    """Return the VMID to show tasks for. It may be that of a deleted guest. Raise `UserError` for a bad name."""
    if args.guest is None or args.guest.id is not None:
        return args.guest.id if args.guest else None
    if facts.guests.any is None:
        raise UserError(NAMES_UNKNOWN)
    return resolve_guest(args.guest, facts.guests.any.by_id.values()).id


NAMES_UNKNOWN = Text("Cannot read the names of the guests. Use the VMID")
