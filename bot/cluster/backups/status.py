"""Judge each guest's backups against the jobs that cover it and the backup tasks that failed."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from enum import StrEnum
from functools import cached_property
from typing import Any, ClassVar

from bot.cluster.backups import facts as base
from bot.cluster.backups.facts import FIELD, NOT_LISTED, BackupFacts, Location
from bot.cluster.backups.guest_files import ChangeTimes
from bot.cluster.backups.jobs import USERS_FILE, PoolMembers, VzdumpJob
from bot.cluster.backups.latest import UNLISTED, LatestBackup, latest_backup
from bot.cluster.backups.listing import Listing
from bot.cluster.pve.guest_index import GuestEntry
from bot.cluster.pve.task_history import BACKUP, TaskEntry, TaskErrors, TaskHistory, TaskLogs
from bot.core.action import NOT_QUERIED, FollowupReads, PerNode, followups_in
from bot.core.i18n import Text
from bot.core.names import NodeName

DAY_S = 86_400
GRACE_S = 6 * 3600  # a backup is dated by its start, and a node backs up one guest after another
_FORGET_FAILURES_S = 35 * DAY_S
_IRREGULAR_S = 366 * DAY_S  # the interval assumed for a schedule such as a list of months or a single date
_MAX_LOGS = 10
_NO_TASKS: PerNode[BackupTasks] = PerNode({}, {})


class BackupState(StrEnum):
    """Worst first. `PENDING` is a backup that is not due yet, or that a running task may still make."""

    FAILED = "failed"
    OVERDUE = "overdue"
    UNCOVERED = "uncovered"
    UNKNOWN = "unknown"
    PENDING = "pending"
    OK = "ok"
    EXEMPT = "exempt"
    TEMPLATE = "template"


@dataclass(frozen=True)
class BackupTasks(TaskHistory):
    """Only a node's backup tasks, which are few enough to read in every poll."""

    ARGV: ClassVar[tuple[str, ...]] = ("grep", "-ah", f"^UPID:.*:{BACKUP}:", *TaskHistory.ARGV[3:])


@dataclass(frozen=True)
class Failure:
    """A backup task's error, for one guest or for the whole task."""

    task: TaskEntry
    error: str


@dataclass(frozen=True)
class GuestBackups:
    """The verdict on one guest.

    Attributes:
        jobs: The enabled jobs that cover it.
        idle_jobs: The jobs that name it, but are disabled or tied to another node.
        failure: Its last failed backup, unless a later one succeeded.
        why: The reason for `UNKNOWN`.
        is_listed: Whether the storages of all its jobs were listed.
    """

    guest: GuestEntry
    state: BackupState
    latest: LatestBackup
    jobs: tuple[VzdumpJob, ...] = ()
    idle_jobs: tuple[VzdumpJob, ...] = ()
    failure: Failure | None = None
    why: Text | None = None
    is_listed: bool = True


@dataclass(frozen=True)
class BackupStatusFacts(BackupFacts):
    """The facts that tell whether backups work, beyond which ones exist."""

    tasks: PerNode[BackupTasks] = _NO_TASKS
    pools: PerNode[PoolMembers] = NOT_QUERIED
    logs: PerNode[TaskLogs] = NOT_QUERIED
    change_times: PerNode[ChangeTimes] = NOT_QUERIED

    @cached_property
    def statuses(self) -> tuple[GuestBackups, ...]:
        """Every guest's verdict, by VMID."""
        return tuple(_judge(self, guest) for guest in self.guests.values())

    @cached_property
    def unreadable(self) -> Text | None:
        """Why it is unknown which guests the jobs cover, if it is."""
        if self.jobs is None:
            return UNREADABLE.format(why=next(iter(self.job_files.errors.values()), NO_MEMBER))
        needs_pools = self.exemptions.pools or any(job.pool for job in self.jobs)
        needed: list[PerNode[Any]] = [self.index, self.pools] if needs_pools else [self.index]
        missing = (fact for fact in needed if fact.any is None)
        return next((UNREADABLE.format(why=next(iter(fact.errors.values()), NO_MEMBER)) for fact in missing), None)

    @cached_property
    def finished_tasks(self) -> dict[str, list[TaskEntry]]:
        """Each member's recent backup tasks, newest first."""
        since_s = self.now_s - _FORGET_FAILURES_S
        return {
            node: [task for task in own.tasks if not task.is_running and task.started_s >= since_s]
            for node, own in self.tasks.by_node.items()
            if node in self.readers
        }

    @cached_property
    def busy_nodes(self) -> frozenset[str]:
        return frozenset(node for node, own in self.tasks.by_node.items() if own.running)

    @cached_property
    def failures(self) -> dict[int, Failure]:
        """Each guest's last failure, unless a later task is known to have backed it up."""
        found: dict[int, Failure] = {}
        tasks = ((node, task) for node, own in self.finished_tasks.items() for task in own)
        for node, task in sorted(tasks, key=lambda each: each[1].started_s):
            if task.has_failed:
                for vmid in self._log(node, task).finished_backups:
                    found.pop(vmid, None)
                found |= {vmid: Failure(task, error) for vmid, error in self._guest_errors(node, task).items()}
            elif task.vmid:
                found.pop(task.vmid, None)
        return found

    @cached_property
    def failed_tasks(self) -> dict[str, Failure]:
        """By node, the last backup task if it failed without naming a guest, as when its storage is unavailable."""
        last = ((node, own[0]) for node, own in self.finished_tasks.items() if own and own[0].has_failed)
        return {node: Failure(task, task.status) for node, task in last if not self._guest_errors(node, task)}

    def _log(self, node: str, task: TaskEntry) -> TaskErrors:
        return self.logs.by_node.get(NodeName(node), TaskLogs()).by_upid.get(task.upid, TaskErrors())

    def _guest_errors(self, node: str, task: TaskEntry) -> dict[int, str]:
        return dict(self._log(node, task).failed_backups) or ({task.vmid: task.status} if task.vmid else {})

    def changed_s(self, vmid: int, *files: str) -> int:
        """Return when the guest's configuration or one of `files` last changed; now if that is unknown."""
        times = self.change_times.any or ChangeTimes()
        return max([times.guests_s.get(vmid, self.now_s), *(times.files_s.get(file, 0) for file in files)])


def followup_facts(facts: BackupStatusFacts) -> FollowupReads:
    """Also request the logs of failed tasks: one task covers many guests, and only its log says which failed."""
    failed = {node: [task for task in own if task.has_failed] for node, own in facts.finished_tasks.items()}
    reads = {
        "logs": {NodeName(node): TaskLogs.argv(tasks[:_MAX_LOGS]) for node, tasks in failed.items() if tasks},
        "pools": dict.fromkeys(facts.readers[:1], PoolMembers.ARGV),
        "change_times": dict.fromkeys(facts.readers[:1], ChangeTimes.ARGV),
    }
    return {**base.followup_facts(facts), **followups_in(FIELD, reads)}


def _judge(facts: BackupStatusFacts, guest: GuestEntry) -> GuestBackups:
    latest = latest_backup(facts, guest.id)
    pool = facts.pools.any.by_id.get(guest.id, "") if facts.pools.any else ""
    selecting = [job for job in facts.jobs or () if job.selects(guest.id, pool)]
    jobs = tuple(job for job in selecting if job.is_enabled and job.node in {"", guest.node})
    idle = tuple(job for job in selecting if job not in jobs)
    if _is_exempt(facts, guest, pool):
        return GuestBackups(guest, BackupState.EXEMPT, latest, jobs, idle)
    if facts.unreadable:
        return GuestBackups(guest, BackupState.UNKNOWN, latest, why=facts.unreadable)
    unclear = (job for job in facts.jobs or () if job.is_enabled and job.has_unknown_guests)
    if not (jobs or guest.is_template) and (job := next(unclear, None)):
        return GuestBackups(guest, BackupState.UNKNOWN, latest, (), idle, why=_UNKNOWN_GUESTS.format(job=job.id))
    if not jobs:
        return GuestBackups(
            guest, BackupState.TEMPLATE if guest.is_template else BackupState.UNCOVERED, latest, (), idle
        )
    verdicts = [_judge_age(facts, guest, latest, job) for job in jobs]
    state, why = min(verdicts, key=lambda verdict: [*BackupState].index(verdict[0]))
    is_listed = not any(reason for _, reason in verdicts)
    failure = _open_failure(facts, guest, latest, is_listed=is_listed)
    if failure or latest.corrupt:
        return GuestBackups(guest, BackupState.FAILED, latest, jobs, idle, failure)
    return GuestBackups(
        guest, state, latest, jobs, idle, None, why if state is BackupState.UNKNOWN else None, is_listed
    )


def _is_exempt(facts: BackupFacts, guest: GuestEntry, pool: str) -> bool:
    exempt = facts.exemptions
    has_tag = not {tag.lower() for tag in exempt.tags}.isdisjoint(tag.lower() for tag in guest.tags)
    is_in_pool = any(f"{pool}/".startswith(f"{name}/") for name in exempt.pools)
    return exempt.all or guest.id in exempt.guests or has_tag or is_in_pool


def _judge_age(
    facts: BackupStatusFacts, guest: GuestEntry, latest: LatestBackup, job: VzdumpJob
) -> tuple[BackupState, Text | None]:
    """Return the state by one job's schedule, and why its storage is not listed. A cached listing is judged at its time."""
    if job.has_unknown_schedule:
        return BackupState.UNKNOWN, _UNKNOWN_SCHEDULE.format(job=job.id)
    targets = [*_targets(facts, guest, job)]
    why = next((target for target in targets if isinstance(target, Text)), None)
    listed_s = min((target.listed_s for target in targets if isinstance(target, Listing)), default=facts.now_s)
    interval_s = job.max_interval_s or _IRREGULAR_S
    # A guest without a backup is not due before a full interval since it, its job or its pool last changed.
    files = (job.file, USERS_FILE) if job.pool else (job.file,)
    since_s = latest.backup.at_s if latest.backup else facts.changed_s(guest.id, *files)
    late_s = (facts.now_s if why else listed_s) - since_s - interval_s - GRACE_S
    if latest.backup and late_s <= 0:
        return BackupState.OK, why
    if why:
        return BackupState.UNKNOWN, why
    is_overdue = late_s > (DAY_S if guest.node in facts.busy_nodes else 0)
    return BackupState.OVERDUE if is_overdue else BackupState.PENDING, None


def _targets(facts: BackupFacts, guest: GuestEntry, job: VzdumpJob) -> Iterator[Listing | Text]:
    """Yield the listings that would show the job's backups of the guest. Without a storage, that may be any."""
    if job.has_dumpdir and not job.storage:
        yield DUMPDIR.format(job=job.id)
        return
    own = (Location(job.storage), Location(job.storage, guest.node))
    for location in own if job.storage else (one for one in facts.contents if one.node in {"", guest.node}):
        content = facts.contents.get(location, NOT_LISTED)
        if isinstance(content, Listing):
            yield content
        elif location in facts.contents:
            yield UNLISTED.format(storage=str(location), why=content)


def _open_failure(
    facts: BackupStatusFacts, guest: GuestEntry, latest: LatestBackup, *, is_listed: bool
) -> Failure | None:
    failure = facts.failures.get(guest.id)
    if failure is None:
        return None
    created_s = facts.options.any.created_s.get(guest.id, 0) if facts.options.any else 0
    if max(created_s, latest.backup.at_s if latest.backup else 0) >= failure.task.started_s:
        return None
    # Without a listing, any later task on the guest's node may have succeeded.
    tasks = facts.finished_tasks.get(guest.node, [])
    is_last = bool(tasks) and tasks[0].started_s <= failure.task.started_s
    return failure if is_listed or is_last else None


UNREADABLE = Text("Cannot tell which guests the backup jobs cover: {why}", code="backup.jobs-unreadable")
NO_MEMBER = Text("no cluster member responds")
DUMPDIR = Text("Backup job {job} writes to a directory, which the bot cannot list", code="backup.dumpdir")
_UNKNOWN_GUESTS = Text("Cannot tell which guests backup job {job} covers", code="backup.unknown-guests")
_UNKNOWN_SCHEDULE = Text("Cannot tell when backup job {job} runs", code="backup.unknown-schedule")
