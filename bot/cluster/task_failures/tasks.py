"""Decide whether a failed task is unresolved. `tasks`, `backups`, the health checks, alerts and plans all ask here.

A type that the table of operations does not list is resolved by its own success.
"""

import re
from collections.abc import Collection, Iterable, Iterator, Mapping
from dataclasses import dataclass, field, replace
from functools import cached_property

from bot.cluster.host.logs.upgrade_log import PackageUpgrade, UpgradeLog
from bot.cluster.host.repositories import Repositories
from bot.cluster.parsing.results import select_nodes
from bot.cluster.pve.migration_targets import MigrationTargets
from bot.cluster.pve.tasks import operations as task_operations
from bot.cluster.pve.tasks.excuses import Excuse, find_excuse
from bot.cluster.pve.tasks.history import BACKUP, CONSOLE_TYPES, TaskEntry, TaskErrors, TaskHistory, TaskLogs
from bot.cluster.pve.tasks.migrations import CLOCK_SKEW_S, find_migration_parts
from bot.cluster.pve.tasks.operations import (
    CREATE,
    DESTROY,
    DOWNLOAD,
    MIGRATE,
    REBOOT,
    REFRESH,
    RESUME,
    START,
    STOP,
)
from bot.cluster.pve.vzdump_jobs import VzdumpJobs
from bot.cluster.task_failures import backup_runs, lock_timeouts
from bot.cluster.task_failures.backup_attempts import Attempt
from bot.core.action import NOT_QUERIED, FactGroup, FollowupReads, PerNode, followups_in
from bot.core.i18n import Text
from bot.core.names import NodeName
from bot.core.output.failure_cause import without_details
from bot.core.units import DAY_S

_REPORTED_S = 7 * DAY_S
_COUNTED_S = 15 * DAY_S  # two runs of a weekly job
_MAX_LOGS, _MAX_BACKUP_LOGS = 40, 30  # per node

_SAME_GOAL = {task_operations.SHUTDOWN: STOP, task_operations.RESET: REBOOT, task_operations.RESTORE: CREATE}
# The other operations whose success shows that the goal was reached. HA's tasks only file a request.
_ALSO_RESOLVED_BY = {
    STOP: (START, REBOOT),
    REBOOT: (START,),
    RESUME: (START,),
    "hastart": (START,),
    "hastop": (STOP,),
    "hamigrate": (MIGRATE,),
}
_GUEST_ID = re.compile(r"([1-9][0-9]{2,8})(?:-\w+>.*)?")  # a disk that changes its owner has 100-scsi0>101-scsi1


def operation_of(task: TaskEntry) -> str:
    """Return a name that the types with the same goal share."""
    if task.type in task_operations.HA_REQUESTS:
        return task.type
    operation = task_operations.BY_TYPE.get(task.type, task.type)
    return _SAME_GOAL.get(operation, operation)


def guest_of(task: TaskEntry) -> int | None:
    match = _GUEST_ID.fullmatch(task.id)
    return int(match[1]) if match and not task.type.startswith("ceph") else None  # an OSD has a number too


class _Successes:
    """The last success of each operation. A guest's counts on any node."""

    def __init__(self, tasks: Iterable[TaskEntry]) -> None:
        self._last: dict[tuple[str, object], tuple[int, str]] = {}
        for task in sorted(tasks, key=_order):
            if not (task.is_running or task.has_failed):
                self._last[operation_of(task), _object_of(task)] = _order(task)

    def resolve(self, task: TaskEntry) -> bool:
        """Return whether a later success resolves the task. A backup needs more: the same guests and storage."""
        operation = operation_of(task)
        return self._follow(task, (operation, *_ALSO_RESOLVED_BY.get(operation, ())), _object_of(task))

    def replace_guest(self, task: TaskEntry, vmid: int | None) -> bool:
        """Return whether the guest was destroyed, created or restored after the task."""
        return self._follow(task, (CREATE, DESTROY), vmid)

    def _follow(self, task: TaskEntry, goals: Iterable[str], object_: object) -> bool:
        return any(self._last.get((goal, object_), (0, "")) > _order(task) for goal in goals)


def _object_of(task: TaskEntry) -> object:
    # A download is named after its file, so its repetition without a typing error has another ID.
    return guest_of(task) or (task.node, "" if task.type == DOWNLOAD else task.id)


def _series_of(task: TaskEntry) -> object:
    """Return what the attempts at one thing share. A reboot starts the guest, and each new guest has another VMID."""
    operation = operation_of(task)
    if task.type == BACKUP or operation == CREATE:
        return task.type, task.node
    return START if operation == REBOOT else operation, _object_of(task)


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
        is_scheduled: Whether it may be a run of a backup job.
        excuse: Why it blames no storage, node or guest, if it does not.
        dismissal: Who dismissed it and why, if anyone did.
        is_after_backup: Whether it is of a backup task that had finished its guests, as when the job's hook fails.
        upgrades: Those between the last success and the first failure, by node. Only `unresolved` sets them.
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
    is_scheduled: bool = False
    excuse: Excuse | None = None
    dismissal: Text | None = None
    is_after_backup: bool = field(default=False, kw_only=True)
    upgrades: Mapping[NodeName, tuple[PackageUpgrade, ...]] = field(default_factory=dict, kw_only=True, compare=False)

    @property
    def key(self) -> str:
        return f"{self.task.upid}{self.vmid or ''}"

    @property
    def name(self) -> str:
        return f"{self.task.type} {self.vmid or self.task.id}".strip()

    @property
    def node(self) -> NodeName:
        return NodeName(self.task.node)

    @property
    def operation(self) -> str:
        return operation_of(self.task)


@dataclass(frozen=True)
class FailureFacts(FactGroup):
    """The nodes' tasks, and the answers to `followup_reads`."""

    history: PerNode[TaskHistory] = field(default_factory=lambda: PerNode({}, {}))
    logs: PerNode[TaskLogs] = NOT_QUERIED
    targets: PerNode[MigrationTargets] = NOT_QUERIED
    job_files: PerNode[VzdumpJobs] = NOT_QUERIED
    repositories: PerNode[Repositories] = NOT_QUERIED
    upgrades: PerNode[UpgradeLog] = field(default=NOT_QUERIED, kw_only=True)

    def on(self, nodes: Collection[NodeName]) -> FailureFacts:
        """Keep some nodes. Hosts that share no cluster have unrelated VMIDs."""
        return replace(self, history=select_nodes(self.history, nodes), logs=select_nodes(self.logs, nodes))

    def followup_reads(self) -> FollowupReads:
        """Request the logs and the other evidence, for a field named `failures`."""
        reads = {
            "logs": self.log_reads(),
            "targets": self.target_reads(),
            "job_files": self.job_reads(),
            "repositories": self.repository_reads(),
        }
        return followups_in("failures", reads)

    def job_reads(self) -> dict[NodeName, tuple[str, ...]]:
        return {NodeName(task.node): VzdumpJobs.ARGV for task in self._failed if task.type == BACKUP}

    def repository_reads(self) -> dict[NodeName, tuple[str, ...]]:
        refreshes = (task for task in self._failed if operation_of(task) == REFRESH)
        return {NodeName(task.node): Repositories.ARGV for task in refreshes if not self._successes.resolve(task)}

    def upgrade_reads(self) -> dict[NodeName, tuple[str, ...]]:
        """Ask the nodes on which a task fails that has succeeded before. Only reports need this, and no plan."""
        nodes = set()
        for task in self._failed:
            is_recent = self._now_s - (task.ended_s or 0) <= self._reported_s
            may_be_unresolved = is_recent and (task.type == BACKUP or not self._successes.resolve(task))
            if may_be_unresolved and _series_of(task) in self._succeeded_series:
                start = self.starts_on_targets.get(task) or task
                nodes |= {NodeName(task.node), NodeName(start.node)}
        return dict.fromkeys(sorted(nodes), UpgradeLog.ARGV)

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
        """Select the failures, each kind's latest first, and the backups that may resolve one.

        Of many later backups, the newest are read, and those that follow a failure most closely.
        """
        failed_backups = [task for task in self._failed if task.type == BACKUP]
        wanted = {}
        for node in self.history.by_node:
            failed = [task for task in self._failed if task.node == node]
            latest: dict[tuple[str, str], TaskEntry] = {}
            for task in failed:
                latest.setdefault((task.type, task.id), task)
            tasks = [*dict.fromkeys((*latest.values(), *failed))][:_MAX_LOGS]
            delays_s = {}
            for task in self.finished if failed_backups else ():
                if task.node == node and task.type == BACKUP and (delay_s := _delay_s(task, failed_backups)):
                    delays_s[task] = delay_s
            closest = sorted(delays_s, key=delays_s.__getitem__)
            wanted[node] = [*dict.fromkeys((*tasks, *[*delays_s][:_MAX_BACKUP_LOGS], *closest[:_MAX_BACKUP_LOGS]))]
        return wanted

    @cached_property
    def unresolved(self) -> list[TaskFailure]:
        """The latest unresolved fault of each operation in the last week, newest first, unless it was dismissed."""
        series: dict[object, list[TaskFailure]] = {}
        for failure in self.all_failures:
            if not (failure.excuse or self.is_resolved(failure)):
                key = failure.operation, failure.vmid or _object_of(failure.task), failure.storage
                series.setdefault(key, []).append(failure)
        unresolved = []
        for last, *earlier in series.values():
            if last.age_s <= self._reported_s and not last.dismissal:
                repeats = tuple(failure.task.upid for failure in earlier if _repeats(last, failure))
                first = earlier[-1] if earlier else last
                unresolved.append(replace(last, earlier=repeats, upgrades=self._upgrades_before(first)))
        return unresolved

    @cached_property
    def failures(self) -> list[TaskFailure]:
        """The faults of existing guests that nobody has dismissed, resolved or not, newest first."""
        faults = (failure for failure in self.all_failures if not (failure.excuse or failure.dismissal))
        return [failure for failure in faults if not self._successes.replace_guest(failure.task, failure.vmid)]

    @cached_property
    def all_failures(self) -> list[TaskFailure]:
        """Every failure, newest first. The tasks on a migration's target are part of the migration."""
        parts = {*self.starts_on_targets.values(), *self.of_failed_migrations}
        failures: list[TaskFailure] = []
        for task in self._failed:
            if task not in parts:
                failures += map(self._judge, self._interpret(task, self.starts_on_targets.get(task)))
        return failures

    @cached_property
    def starts_on_targets(self) -> dict[TaskEntry, TaskEntry | None]:
        """By failed migration."""
        return {task: self._start_on_target(task) for task in self._failed if operation_of(task) == MIGRATE}

    @cached_property
    def of_failed_migrations(self) -> set[TaskEntry]:
        """The tasks that failed migrations left on their targets. The VM neither started nor stopped in them."""
        return {task for task, migration in find_migration_parts(self.history).items() if migration.has_failed}

    @cached_property
    def finished(self) -> list[TaskEntry]:
        """The recent tasks of all nodes, newest first."""
        since_s = self._now_s - max(_COUNTED_S, self._reported_s)
        tasks = []
        for history in self.history.by_node.values():
            tasks += [task for task in history.tasks if task.ended_s and task.ended_s >= since_s]
        return sorted(filter(self._is_counted, tasks), key=_order, reverse=True)

    def quote(self, task: TaskEntry, vmid: int | None = None) -> str:
        """Return the error that stands for a failed task, or for one guest of a backup.

        A migration's own error only says that the start on its target failed.
        """
        quoted = self.find_quoted_task(task)
        return self.logs.by_node.get(NodeName(quoted.node), TaskLogs()).explain(quoted, vmid)

    def find_quoted_task(self, task: TaskEntry) -> TaskEntry:
        start = self._start_on_target(task) if operation_of(task) == MIGRATE else None
        return start if start and start.has_failed else task

    def examine_timeout(self, failure: TaskFailure) -> lock_timeouts.LockTimeout:
        """Return what a failure with `Excuse.LOCKED` was waiting for."""
        tasks = (task for history in self.history.by_node.values() for task in history.tasks)
        return lock_timeouts.examine_timeout(self.find_quoted_task(failure.task), failure.error, tasks)

    def is_resolved(self, failure: TaskFailure) -> bool:
        """Return whether the task has succeeded since, or its goal was reached in another way."""
        task = failure.task
        if self._successes.replace_guest(task, failure.vmid):
            return True
        if task.type == BACKUP:
            return self._is_backed_up(failure, failure.vmid) if failure.vmid else not self.awaited_storages(failure)
        if failure.excuse is Excuse.LOCKED:  # a success in the meantime may be the task that held the lock
            task = replace(task, started_s=task.ended_s or task.started_s)
        if task.type == "vzmigrate" and self.has_arrived(failure, failure.target):
            return True  # a container that fails to start after its migration stays on the target
        return self._successes.resolve(task) or (failure.operation == REFRESH and self._is_refreshed(failure))

    def awaited_storages(self, failure: TaskFailure) -> set[str]:
        """Return the storages on which a backup must succeed to resolve a task that failed as a whole."""
        on_node = (
            attempt for attempt in self._backups_by_node[failure.node] if attempt.task not in self._excused_tasks
        )
        later = [attempt for attempt in on_node if _order(attempt.task) > _order(failure.task)]
        return backup_runs.find_awaited_storages(self._backups[failure.task], later, self._job_storages(failure) or ())

    @cached_property
    def backups_by_guest(self) -> dict[int, list[Attempt]]:
        """The backups on any node that are known to concern each guest, newest first."""
        by_guest: dict[int, list[Attempt]] = {}
        for attempt in self._backups.values():
            for vmid in {*attempt.errors, *attempt.finished}:
                by_guest.setdefault(vmid, []).append(attempt)
        return by_guest

    def has_arrived(self, failure: TaskFailure, node: str) -> bool:
        """Return whether the guest has since started on the node or, after a failed migration, migrated away from it."""
        for task in self._by_guest[failure.vmid]:
            is_later_success = task.started_s > (failure.task.ended_s or 0) and not task.has_failed
            is_there = task.node == node and task not in self.of_failed_migrations
            if is_later_success and is_there and operation_of(task) in {START, failure.operation}:
                return True
        return False

    @property
    def _reported_s(self) -> int:
        return _REPORTED_S

    def _is_counted(self, task: TaskEntry) -> bool:
        return task.type not in CONSOLE_TYPES  # a console often ends with an error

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
        return [task for task in self.finished if task.has_failed]

    @cached_property
    def _successes(self) -> _Successes:
        return _Successes(task for task in self.finished if task not in self.of_failed_migrations)

    @cached_property
    def _series(self) -> dict[object, list[TaskEntry]]:
        """All finished tasks that the nodes still list, newest first. A guest's last start can be months old."""
        series: dict[object, list[TaskEntry]] = {}
        tasks = (task for history in self.history.by_node.values() for task in history.tasks if not task.is_running)
        for task in sorted(tasks, key=_order, reverse=True):
            series.setdefault(_series_of(task), []).append(task)
        return series

    @cached_property
    def _succeeded_series(self) -> set[object]:
        """One guest can fail for the first time in a backup job that has always failed for another."""
        succeeded = set()
        for series, tasks in self._series.items():
            if any(task.type == BACKUP or not task.has_failed for task in tasks):
                succeeded.add(series)
        return succeeded

    def _upgrades_before(self, first: TaskFailure) -> dict[NodeName, tuple[PackageUpgrade, ...]]:
        """Return those since the last success. `first` is the oldest of the recent unresolved failures."""
        onset = self._find_onset(first) if self.upgrades.by_node else None
        upgrades = {}
        for node, log in self.upgrades.by_node.items():
            if onset and node in {first.node, first.target} and (between := log.between(*onset)):
                upgrades[node] = between
        return upgrades

    def _find_onset(self, failure: TaskFailure) -> tuple[int, int] | None:
        """Return when the task last succeeded and when it first failed after that, or None if no success is listed."""
        failed_s = failure.task.started_s
        for task in self._series[_series_of(failure.task)]:
            if _order(task) >= _order(failure.task) or not self._is_attempt_of(failure, task):
                continue
            backup = self._backups.get(task)
            has_backed_up_guest = backup and failure.vmid in backup.finished and failure.vmid not in backup.errors
            if has_backed_up_guest or not task.has_failed:
                return task.started_s, failed_s
            if not find_excuse(task, task.status):
                failed_s = task.started_s
        return None

    def _is_attempt_of(self, failure: TaskFailure, task: TaskEntry) -> bool:
        """Leave out a node's backups of other guests or to other storages, as far as they are known to be."""
        if task.type != BACKUP:
            return True
        backup = self._backups.get(task) or Attempt.of(task, None)
        guests = {*backup.errors, *backup.finished}
        if backup.storage and failure.storage and backup.storage != failure.storage:
            return False
        return failure.vmid in guests if guests and failure.vmid else task.id == failure.task.id

    @cached_property
    def _backups(self) -> dict[TaskEntry, Attempt]:
        return {task: Attempt.of(task, self._log_of(task)) for task in self.finished if task.type == BACKUP}

    @cached_property
    def _backups_by_node(self) -> dict[str, list[Attempt]]:
        by_node: dict[str, list[Attempt]] = {}
        for task, attempt in self._backups.items():
            by_node.setdefault(task.node, []).append(attempt)
        return by_node

    def _job_storages(self, failure: TaskFailure) -> set[str] | None:
        files = self.job_files.by_node.get(failure.node)
        return None if files is None else backup_runs.job_storages(files.jobs, failure.node, failure.vmid)

    def _log_of(self, task: TaskEntry) -> TaskErrors:
        return self.logs.by_node.get(NodeName(task.node), TaskLogs()).by_upid.get(task.upid, TaskErrors())

    def _start_on_target(self, migration: TaskEntry) -> TaskEntry | None:
        for task in self._by_guest.get(guest_of(migration), ()):
            is_during = migration.started_s - CLOCK_SKEW_S <= task.started_s <= (migration.ended_s or 0)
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
        failure = TaskFailure(task, self.quote(task), age_s, guest_of(task), is_of_start=operation_of(task) == START)
        if failure.operation == MIGRATE:
            failure = replace(failure, target=start.node if start else self._logged_target(task, log))
            if start and start.has_failed:
                failure = replace(failure, is_of_start=True)
        if not log.failed_backups:
            has_finished = task.vmid in log.finished_backups or " job-end' failed" in log.cause
            yield replace(failure, is_after_backup=has_finished)
        for vmid in log.failed_backups:
            yield replace(failure, vmid=vmid, error=self.quote(task, vmid))

    def _judge(self, failure: TaskFailure) -> TaskFailure:
        task = failure.task
        if attempt := self._backups.get(task):
            storages = self._job_storages(failure)
            is_scheduled = backup_runs.is_scheduled(attempt, self._log_of(task), storages)
            failure = replace(failure, storage=attempt.storage_among(storages or ()) or "", is_scheduled=is_scheduled)
        cause = failure.error.removeprefix(f"{task.status}: ")
        own_error = failure.error.removesuffix(cause) + without_details(cause)
        excuse = find_excuse(task, own_error, is_scheduled=failure.is_scheduled)
        return replace(failure, excuse=excuse, dismissal=self._dismissals.get(failure.key))

    @cached_property
    def _excused_tasks(self) -> set[TaskEntry]:
        return {failure.task for failure in self.all_failures if failure.excuse}

    @cached_property
    def _dismissals(self) -> dict[str, Text]:
        return {key: note for history in self.history.by_node.values() for key, note in history.dismissals.items()}

    def _is_backed_up(self, failure: TaskFailure, vmid: int) -> bool:
        later = (
            attempt for attempt in self.backups_by_guest.get(vmid, ()) if _order(attempt.task) > _order(failure.task)
        )
        storages = self._job_storages(failure) or ()
        return backup_runs.is_guest_backed_up(self._backups[failure.task], vmid, later, storages)

    def _is_refreshed(self, failure: TaskFailure) -> bool:
        """Return whether apt has succeeded without a task, as in `updates refresh` or a shell."""
        repositories = self.repositories.by_node.get(failure.node)
        if repositories is None or repositories.error or repositories.refresh_error:
            return False
        return any(source.refreshed_s > (failure.task.ended_s or 0) for source in repositories.sources)


@dataclass(frozen=True)
class FailuresInPeriod(FailureFacts):
    """The same rule, for a report that looks further back or includes consoles."""

    period_s: int = _REPORTED_S
    has_consoles: bool = False

    @property
    def _reported_s(self) -> int:
        return self.period_s

    def _is_counted(self, task: TaskEntry) -> bool:
        return self.has_consoles or super()._is_counted(task)


def _delay_s(task: TaskEntry, failed_backups: Iterable[TaskEntry]) -> int:
    """Return how soon the backup followed a failed one that it may have repeated, or 0. Those are newest first."""
    for failed in failed_backups:
        if task.started_s > failed.started_s and (task.id == failed.id or not (task.id and failed.id)):
            return task.started_s - failed.started_s
    return 0


def without_numbers(error: str) -> str:
    return re.sub(r"\d+", "", error)


def _repeats(last: TaskFailure, earlier: TaskFailure) -> bool:
    """Different errors that are days apart are separate slips."""
    return earlier.age_s - last.age_s <= 2 * DAY_S or without_numbers(earlier.error) == without_numbers(last.error)
