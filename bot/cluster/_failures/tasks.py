"""Which failed tasks no later success has resolved, whatever their type. Health checks, reports and plans share this.

The types and IDs are those of the `fork_worker` calls in Proxmox VE 9.2. Any other type is resolved by its own success.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Iterable, Iterator
from dataclasses import dataclass, field, replace
from functools import cached_property

from bot.cluster.backups.attempts import Attempt
from bot.cluster.parsing.results import select_nodes
from bot.cluster.pve._migration_targets import MigrationTargets
from bot.cluster.pve.task_history import BACKUP, CONSOLE_TYPES, TaskEntry, TaskErrors, TaskHistory, TaskLogs
from bot.core.action import NOT_QUERIED, FactGroup, FollowupReads, PerNode, followups_in
from bot.core.names import NodeName

START, STOP, MIGRATE, CREATE, CLONE, CERTIFICATE = "start", "stop", "migrate", "create", "clone", "certificate"
SERVICE, DOWNLOAD = "service", "download"
DAY_S = 86_400
_REPORTED_S = 7 * DAY_S
_COUNTED_S = 15 * DAY_S  # two runs of a weekly job
_CLOCK_SKEW_S = 5
_MAX_LOGS, _MAX_BACKUP_LOGS = 40, 30  # per node

_TYPES = {
    START: ("qmstart", "vzstart"),
    MIGRATE: ("qmigrate", "vzmigrate"),
    CREATE: ("qmcreate", "vzcreate", "qmrestore", "vzrestore"),
    CLONE: ("qmclone", "vzclone"),
    CERTIFICATE: ("acmenewcert", "acmerenew"),
    STOP: ("qmstop", "vzstop", "qmshutdown", "vzshutdown"),
    "reboot": ("qmreboot", "vzreboot", "qmreset"),
    "resume": ("qmresume", "vzresume"),
    "destroy": ("qmdestroy", "vzdestroy"),
    SERVICE: ("srvstart", "srvrestart", "srvreload"),
}
_OPERATIONS = {type_: operation for operation, types in _TYPES.items() for type_ in types}
# The other operations whose success shows that the goal was reached. HA's tasks only file a request.
_ALSO_RESOLVED_BY = {
    STOP: (START, "reboot"),
    "reboot": (START,),
    "resume": (START,),
    "hastart": (START,),
    "hastop": (STOP,),
    "hamigrate": (MIGRATE,),
}
_GUEST_ID = re.compile(r"([1-9][0-9]{2,8})(?:-\w+>.*)?")  # a disk that changes its owner has 100-scsi0>101-scsi1
# There was nothing to do, or someone stopped the task.
_NO_FAULT = re.compile(
    r"^(?:VM|CT) \d+ (?:already|not) running$|interrupted by (?:unexpected )?signal|received interrupt|^broken pipe$"
)


def operation_of(task: TaskEntry) -> str:
    """Return a name that the types with the same goal share."""
    return _OPERATIONS.get(task.type, task.type)


def guest_of(task: TaskEntry) -> int | None:
    match = _GUEST_ID.fullmatch(task.id)
    return int(match[1]) if match and not task.type.startswith("ceph") else None  # an OSD has a number too


class Successes:
    """The last success of each operation. A guest's counts on any node."""

    def __init__(self, tasks: Iterable[TaskEntry]) -> None:
        self._last: dict[tuple[str, object], tuple[int, str]] = {}
        for task in sorted(tasks, key=_order):
            if not (task.is_running or task.has_failed):
                self._last[operation_of(task), _object_of(task)] = _order(task)

    def resolve(self, task: TaskEntry) -> bool:
        """Return whether a later success resolves the task. A backup needs more: the same guests and storage."""
        operation = operation_of(task)
        operations = (operation, *_ALSO_RESOLVED_BY.get(operation, ()))
        return self._follow(task, operations, _object_of(task)) or self.replace_guest(task, guest_of(task))

    def replace_guest(self, task: TaskEntry, vmid: int | None) -> bool:
        """Return whether the guest was destroyed, created or restored after the task."""
        return self._follow(task, (CREATE, "destroy"), vmid)

    def _follow(self, task: TaskEntry, operations: Iterable[str], object_: object) -> bool:
        return any(self._last.get((operation, object_), (0, "")) > _order(task) for operation in operations)


def _object_of(task: TaskEntry) -> object:
    # A download is named after its file, so its repetition without a typing error has another ID.
    return guest_of(task) or (task.node, "" if task.type == DOWNLOAD else task.id)


def _order(task: TaskEntry) -> tuple[int, str]:
    return task.started_s, task.upid


@dataclass(frozen=True)
class TaskFailure:
    """A failed task. A backup job gives one for each guest that failed.

    Attributes:
        error: Its status and the cause in its log, masked.
        storage: The storage concerned, or "".
        target: The node that a migration failed to reach, or "" if that is unknown.
        is_of_start: Whether the guest failed to start, be it on the target of a migration.
        earlier: The UPIDs of the unresolved attempts before it.
    """

    task: TaskEntry
    error: str
    age_s: int
    vmid: int | None = None
    storage: str = ""
    is_storage_shared: bool = False
    target: str = ""
    is_of_start: bool = False
    earlier: tuple[str, ...] = ()

    @property
    def node(self) -> NodeName:
        return NodeName(self.task.node)

    @property
    def operation(self) -> str:
        return operation_of(self.task)


@dataclass(frozen=True)
class FailureFacts(FactGroup):
    """The nodes' tasks, and the answers to `log_reads` and `target_reads`."""

    history: PerNode[TaskHistory] = field(default_factory=lambda: PerNode({}, {}))
    logs: PerNode[TaskLogs] = NOT_QUERIED
    targets: PerNode[MigrationTargets] = NOT_QUERIED

    def on(self, nodes: Collection[NodeName]) -> FailureFacts:
        """Keep some nodes. Hosts that share no cluster have unrelated VMIDs."""
        return FailureFacts(select_nodes(self.history, nodes), select_nodes(self.logs, nodes), self.targets)

    def followup_reads(self) -> FollowupReads:
        """Request the logs, for a field named `failures`."""
        return followups_in("failures", {"logs": self.log_reads(), "targets": self.target_reads()})

    def log_reads(self) -> dict[NodeName, tuple[str, ...]]:
        return {node: TaskLogs.argv(tasks) for node, tasks in self.wanted_logs().items() if tasks}

    def target_reads(self) -> dict[NodeName, tuple[str, ...]]:
        """Ask for the target of each migration that failed before it started the guest there."""
        wanted: dict[NodeName, list[TaskEntry]] = {}
        for task in self._failed:
            if operation_of(task) == MIGRATE and task.node in self.history.by_node and not self._start_on_target(task):
                wanted.setdefault(NodeName(task.node), []).append(task)
        return {node: MigrationTargets.argv(tasks[:_MAX_LOGS]) for node, tasks in wanted.items()}

    def wanted_logs(self) -> dict[NodeName, list[TaskEntry]]:
        """Select the failures, each kind's latest first, and the backups that may resolve one."""
        first_backup_s = min((task.started_s for task in self._failed if task.type == BACKUP), default=self._now_s)
        wanted = {}
        for node, history in self.history.by_node.items():
            failed = [task for task in self._failed if task.node == node]
            latest: dict[tuple[str, str], TaskEntry] = {}
            for task in failed:
                latest.setdefault((task.type, task.id), task)
            tasks = [*dict.fromkeys((*latest.values(), *failed))][:_MAX_LOGS]
            backups = [task for task in history.tasks if task.type == BACKUP and task.started_s > first_backup_s]
            wanted[node] = [*dict.fromkeys((*tasks, *backups[:_MAX_BACKUP_LOGS]))]
        return wanted

    @cached_property
    def unresolved(self) -> list[TaskFailure]:
        """The latest unresolved failure of each operation in the last week, newest first."""
        series: dict[object, list[TaskFailure]] = {}
        for failure in self.failures:
            if not self._is_resolved(failure):
                key = failure.operation, failure.vmid or _object_of(failure.task), failure.storage
                series.setdefault(key, []).append(failure)
        return [
            replace(last, earlier=tuple(failure.task.upid for failure in earlier if _repeats(last, failure)))
            for last, *earlier in series.values()
            if last.age_s <= _REPORTED_S
        ]

    @cached_property
    def failures(self) -> list[TaskFailure]:
        """The failures, resolved or not, newest first. The start on a migration's target is part of the migration."""
        starts = {task: self._start_on_target(task) for task in self._failed if operation_of(task) == MIGRATE}
        parts = set(starts.values())
        failures = []
        for task in self._failed:
            if task not in parts:
                failures += [*self._interpret(task, starts.get(task))]
        return [
            failure
            for failure in failures
            if not (_NO_FAULT.search(failure.error) or self._successes.replace_guest(failure.task, failure.vmid))
        ]

    @cached_property
    def finished(self) -> list[TaskEntry]:
        """The recent tasks of all nodes, newest first. A console often ends with an error, so those are left out."""
        since_s = self._now_s - _COUNTED_S
        tasks = []
        for history in self.history.by_node.values():
            tasks += [task for task in history.tasks if task.ended_s and task.ended_s >= since_s]
        return sorted((task for task in tasks if task.type not in CONSOLE_TYPES), key=_order, reverse=True)

    def has_arrived(self, failure: TaskFailure, node: str) -> bool:
        """Return whether the guest has since started on the node or, after a failed migration, migrated away from it."""
        for task in self._by_guest[failure.vmid]:
            is_later_success = task.started_s > (failure.task.ended_s or 0) and not task.has_failed
            if is_later_success and task.node == node and operation_of(task) in {START, failure.operation}:
                return True
        return False

    @cached_property
    def _by_guest(self) -> dict[int | None, list[TaskEntry]]:
        tasks: dict[int | None, list[TaskEntry]] = {}
        for task in self.finished:
            tasks.setdefault(guest_of(task), []).append(task)
        return tasks

    @cached_property
    def _now_s(self) -> int:
        return max((history.asked_at_s for history in self.history.by_node.values()), default=0)

    @cached_property
    def _failed(self) -> list[TaskEntry]:
        return [task for task in self.finished if task.has_failed and not _NO_FAULT.search(task.status)]

    @cached_property
    def _successes(self) -> Successes:
        return Successes(self.finished)

    @cached_property
    def _backups(self) -> list[Attempt]:
        return [Attempt.of(task, self._log_of(task)) for task in self.finished if task.type == BACKUP]

    def _log_of(self, task: TaskEntry) -> TaskErrors:
        return self.logs.by_node.get(NodeName(task.node), TaskLogs()).by_upid.get(task.upid, TaskErrors())

    def _start_on_target(self, migration: TaskEntry) -> TaskEntry | None:
        for task in self._by_guest[guest_of(migration)]:
            is_during = migration.started_s - _CLOCK_SKEW_S <= task.started_s <= (migration.ended_s or 0)
            if is_during and task.node != migration.node and operation_of(task) == START:
                return task
        return None

    def _logged_target(self, migration: TaskEntry, log: TaskErrors) -> str:
        if log.remote_node or "can't migrate" in log.cause:  # the source refuses, whatever the target
            return log.remote_node
        targets = self.targets.by_node.get(NodeName(migration.node), MigrationTargets())
        return targets.by_upid.get(migration.upid, "")

    def _interpret(self, task: TaskEntry, start: TaskEntry | None) -> Iterator[TaskFailure]:
        log = self._log_of(task)
        age_s = max(0, self._now_s - (task.ended_s or 0))
        failure = TaskFailure(
            task, log.after_status(task.status), age_s, guest_of(task), is_of_start=operation_of(task) == START
        )
        if task.type == BACKUP:
            failure = replace(failure, storage=Attempt.of(task, log).storage or "")
        elif failure.operation == MIGRATE:
            failure = replace(failure, target=start.node if start else self._logged_target(task, log))
            if start and start.has_failed:
                failure = replace(failure, error=self._log_of(start).after_status(start.status), is_of_start=True)
        if not log.failed_backups:
            yield failure
        for vmid, error in log.failed_backups.items():
            yield replace(failure, vmid=vmid, error=error)

    def _is_resolved(self, failure: TaskFailure) -> bool:
        if failure.task.type == "vzmigrate" and self.has_arrived(failure, failure.target):
            return True  # a container that fails to start after its migration stays on the target
        if failure.task.type != BACKUP:
            return self._successes.resolve(failure.task)
        for attempt in self._backups:
            if attempt.task.started_s <= failure.task.started_s:
                break
            if _repeats_backup(attempt, failure):
                return True
        return False


def without_numbers(error: str) -> str:
    return re.sub(r"\d+", "", error)


def _repeats(last: TaskFailure, earlier: TaskFailure) -> bool:
    """Different errors that are days apart are separate slips."""
    return earlier.age_s - last.age_s <= 2 * DAY_S or without_numbers(earlier.error) == without_numbers(last.error)


def _repeats_backup(later: Attempt, failure: TaskFailure) -> bool:
    """Return whether a later backup did what the failed one did not. Without its log, a success is taken to have."""
    if failure.storage and later.storage not in {None, failure.storage}:
        return False
    is_same_job = (later.task.node, later.task.id) == (failure.node, failure.task.id)
    if is_same_job and later.storage and not failure.storage:
        return True  # it got as far as naming its storage, so its own result is the one to report
    if failure.vmid and later.finished:
        # A task that fails as a whole, as in its hook script, has finished its guests too.
        has_failed = failure.vmid in later.errors
        return failure.vmid in later.finished and not has_failed
    return not later.task.has_failed and later.task.node == failure.node and not later.task.id
