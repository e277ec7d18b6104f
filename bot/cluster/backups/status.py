"""Judge each guest's backups against the jobs that cover it and the backup tasks that failed."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from enum import StrEnum
from functools import cached_property
from itertools import chain
from typing import Any, ClassVar

from bot.cluster.backups import facts as base
from bot.cluster.backups.facts import FIELD, INACTIVE, NOT_LISTED, BackupFacts, Location
from bot.cluster.backups.guest_files import ChangeTimes
from bot.cluster.backups.latest import UNLISTED, LatestBackup, explain_ambiguity, latest_backup, latest_backup_on
from bot.cluster.backups.listing import Listing
from bot.cluster.backups.record import BackupRecord, job_key
from bot.cluster.parsing.masks import TASK_LIST
from bot.cluster.parsing.results import select_nodes
from bot.cluster.pve.guests.index import GuestEntry
from bot.cluster.pve.storage.storages import Storage
from bot.cluster.pve.tasks.history import BACKUP, TaskEntry, TaskHistory, TaskLogs
from bot.cluster.pve.vzdump_jobs import USERS_FILE, PoolMembers, VzdumpJob
from bot.cluster.task_failures.backup_attempts import Attempt
from bot.cluster.task_failures.tasks import FailureFacts, FailuresInPeriod, TaskFailure
from bot.core.action import NOT_QUERIED, FollowupReads, PerNode, followups_in
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text
from bot.core.masks import Masks
from bot.core.names import NodeName
from bot.core.units import DAY_S, HOUR_S

GRACE_S = 6 * HOUR_S  # a backup is dated by its start, and a node backs up one guest after another
_FORGET_FAILURES_S = 35 * DAY_S
_IRREGULAR_S = 366 * DAY_S  # the interval assumed for a schedule such as a list of months or a single date
_FIRST_BACKUP_S = 7 * DAY_S  # a first backup copies everything, perhaps over a slow link
_MAX_LOGS, _MAX_RECENT_LOGS = 10, 40
_NO_STORAGE = Storage("")
_NO_TASKS: PerNode[BackupTasks] = PerNode({}, {})


class BackupState(StrEnum):
    """Worst first. `PENDING` is a backup that is not due yet, or that a running task may still make."""

    FAILED = "failed"
    OVERDUE = "overdue"
    UNCOVERED = "uncovered"
    EMPTY = "empty"
    UNKNOWN = "unknown"
    PENDING = "pending"
    OK = "ok"
    EXEMPT = "exempt"
    TEMPLATE = "template"


@dataclass(frozen=True)
class BackupTasks(TaskHistory):
    """Only a node's backup tasks, which are few enough to read in every poll."""

    ARGV: ClassVar[tuple[str, ...]] = ("grep", "-ah", f"^UPID:.*:{BACKUP}:", *TaskHistory.ARGV[3:])
    MASKS: ClassVar[Masks] = TASK_LIST


@dataclass(frozen=True)
class Failure:
    """A backup task's error, for one guest or for the whole task."""

    task: TaskEntry
    error: str
    storage: str = ""


@dataclass(frozen=True)
class StorageVerdict:
    """The state of a guest's backups on one storage, by one job or one failure.

    Attributes:
        storage: "" if neither names one.
        latest: The guest's backups there.
        why: Why the storage is not listed, or the job cannot be judged.
    """

    state: BackupState
    storage: str
    latest: LatestBackup
    job: VzdumpJob | None = None
    failure: Failure | None = None
    why: Text | None = None


@dataclass(frozen=True)
class GuestBackups:
    """The verdict on one guest.

    Attributes:
        jobs: The enabled jobs that cover it.
        idle_jobs: The jobs that name it, but are disabled or tied to another node.
        failure: Its last failed backup, unless a later one to the same storage succeeded.
        why: The reason for `UNKNOWN`.
        is_listed: Whether the storages of all its jobs were listed.
        verdicts: Worst first. The first gives `state`.
        lacks_data: Whether its jobs leave out every disk, even if a worse verdict gives it its state.
    """

    guest: GuestEntry
    state: BackupState
    latest: LatestBackup
    jobs: tuple[VzdumpJob, ...] = ()
    idle_jobs: tuple[VzdumpJob, ...] = ()
    failure: Failure | None = None
    why: Text | None = None
    is_listed: bool = True
    verdicts: tuple[StorageVerdict, ...] = ()
    lacks_data: bool = False

    @property
    def is_overdue(self) -> bool:
        """Whether a job's backup is overdue, even if a failure gives the guest its state."""
        return any(verdict.state is BackupState.OVERDUE for verdict in self.verdicts)

    @cached_property
    def by_storage(self) -> dict[str, StorageVerdict]:
        """The worst verdict on each storage, worst first."""
        worst: dict[str, StorageVerdict] = {}
        for verdict in self.verdicts:
            worst.setdefault(verdict.storage, verdict)
        return worst


@dataclass(frozen=True)
class BackupStatusFacts(BackupFacts):
    """The facts that tell whether backups work, beyond which ones exist."""

    tasks: PerNode[BackupTasks] = _NO_TASKS
    pools: PerNode[PoolMembers] = NOT_QUERIED
    logs: PerNode[TaskLogs] = NOT_QUERIED
    change_times: PerNode[ChangeTimes] = NOT_QUERIED
    record: BackupRecord = field(default_factory=BackupRecord, kw_only=True)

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
            node: [task for task in history.tasks if not task.is_running and task.started_s >= since_s]
            for node, history in self.tasks.by_node.items()
            if node in self.readers
        }

    @cached_property
    def busy_nodes(self) -> frozenset[str]:
        return frozenset(node for node, history in self.tasks.by_node.items() if history.running)

    @cached_property
    def attempts(self) -> dict[str, list[Attempt]]:
        """`finished_tasks`, with what their logs add."""
        logs = {str(node): task_logs.by_upid for node, task_logs in self.logs.by_node.items()}
        return {
            node: [Attempt.of(task, logs.get(node, {}).get(task.upid)) for task in tasks]
            for node, tasks in self.finished_tasks.items()
        }

    @cached_property
    def _history(self) -> FailureFacts:
        tasks: PerNode[TaskHistory] = PerNode({**select_nodes(self.tasks, self.readers).by_node}, {})
        files = self.from_member(self.job_files)
        job_files = PerNode(dict.fromkeys(self.readers, files) if files else {}, {})
        return FailuresInPeriod(tasks, self.logs, job_files=job_files, period_s=_FORGET_FAILURES_S)

    @cached_property
    def _unresolved(self) -> dict[int | str, list[TaskFailure]]:
        """What the tasks alone leave unresolved, newest first: by VMID, or by node if the task failed as a whole."""
        by_subject: dict[int | str, list[TaskFailure]] = {}
        for failure in self._history.unresolved:
            by_subject.setdefault(failure.vmid or failure.node, []).append(failure)
        return by_subject

    @cached_property
    def failures(self) -> dict[int, Failure]:
        """Each guest's last failure that no later backup has resolved."""
        return {status.guest.id: status.failure for status in self.statuses if status.failure}

    @cached_property
    def task_failures(self) -> dict[str, list[Failure]]:
        """By node, the unresolved tasks that failed without naming a guest, as when the storage is unavailable."""
        return {node: failures for node in self.attempts if (failures := [*_task_failures(self, node)])}

    @cached_property
    def failed_tasks(self) -> dict[str, Failure]:
        """The newest of each node's `task_failures`."""
        return {node: failures[0] for node, failures in self.task_failures.items()}

    @cached_property
    def last_written_s(self) -> dict[str, int]:
        """When the newest backup of any guest started, by storage."""
        written_s: dict[str, int] = {}
        for location, listing in self.contents.items():
            times = (newest.good_s for newest in listing.by_guest.values()) if isinstance(listing, Listing) else ()
            written_s[location.storage] = max([written_s.get(location.storage, 0), *times])
        return written_s

    def is_edited(self, guest: GuestEntry) -> bool:
        """Return whether a guest's last change, such as a migration, is more than the lock that every backup takes."""
        at_s, history = self.changed_s(guest.id), self.tasks.by_node.get(NodeName(guest.node), BackupTasks())
        return not any(
            task.vmid in {None, guest.id} and task.started_s <= at_s <= (task.ended_s or self.now_s)
            for task in history.tasks
        )

    def changed_s(self, vmid: int) -> int:
        """Return when the guest's configuration last changed; now if that is unknown."""
        return (self.change_times.any or ChangeTimes()).guests_s.get(vmid, self.now_s)

    def covered_s(self, job: VzdumpJob, vmid: int) -> int:
        """Return since when the job has covered the guest. Unless a poll has seen that, any edit may have begun it."""
        times = self.change_times.any or ChangeTimes()
        files = (job.file, USERS_FILE) if job.pool else (job.file,)
        edited_s = max(times.files_s.get(file, 0) for file in files)
        return min(edited_s, self.record.covered_s.get(job_key(job), {}).get(vmid, edited_s))


def followup_facts(facts: BackupStatusFacts) -> FollowupReads:
    """Also request the logs of failed tasks: one task covers many guests, and only its log says which failed."""
    has_failures = any(task.has_failed for task in chain(*facts.finished_tasks.values()))
    logs = {
        node: _wanted_logs(tasks, facts.now_s) if has_failures else [] for node, tasks in facts.finished_tasks.items()
    }
    reads = {
        "logs": {NodeName(node): TaskLogs.argv(tasks) for node, tasks in logs.items() if tasks},
        "pools": dict.fromkeys(facts.readers[:1], PoolMembers.ARGV),
        "change_times": dict.fromkeys(facts.readers[:1], ChangeTimes.ARGV),
    }
    return {**base.followup_facts(facts, chain(*facts.finished_tasks.values())), **followups_in(FIELD, reads)}


def _wanted_logs(tasks: Sequence[TaskEntry], now_s: int) -> list[TaskEntry]:
    """Add the last day's successes after a failure. Their logs name their storage, whose listing may be older."""
    failed = [task for task in tasks if task.has_failed]
    # Only its log tells an aborted backup from a fault.
    recent = [task for task in failed[_MAX_LOGS:_MAX_RECENT_LOGS] if now_s - task.started_s < 7 * DAY_S]
    failed = [*failed[:_MAX_LOGS], *recent]
    since_s = failed[-1].started_s if failed else now_s
    # A guest that failed on another node may have been retried here.
    later = [task for task in tasks if not task.has_failed and (task.vmid or task.started_s > since_s)]
    return [*failed, *[task for task in later if now_s - (task.ended_s or now_s) < DAY_S][:_MAX_LOGS]]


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
    # A job whose storage belongs to other nodes can only fail here. That is reported if it happens.
    able = [job for job in jobs if guest.node in (_storage(facts, job).nodes or (guest.node,))] or jobs
    is_protected = latest.backup is not None and any(facts.now_s <= _due_s(job, latest.backup.at_s) for job in able)
    ages = [_judge_age(facts, guest, job, is_protected=is_protected) for job in able]
    failures = _open_failures(facts, guest, {job.storage for job in jobs}, ages)
    verdicts = sorted(
        (*failures, *_corrupt(facts, guest, latest, ages), *ages),
        key=lambda verdict: [*BackupState].index(verdict.state),
    )
    worst, is_listed = verdicts[0], not any(verdict.why for verdict in ages)
    options = facts.options.any
    lacks_data = options is not None and guest.id in options.without_data
    state = BackupState.EMPTY if lacks_data and worst.state in {BackupState.OK, BackupState.PENDING} else worst.state
    why = worst.why if state is BackupState.UNKNOWN else None
    return GuestBackups(guest, state, latest, jobs, idle, worst.failure, why, is_listed, tuple(verdicts), lacks_data)


def _is_exempt(facts: BackupFacts, guest: GuestEntry, pool: str) -> bool:
    exempt = facts.exemptions
    has_tag = not {tag.lower() for tag in exempt.tags}.isdisjoint(tag.lower() for tag in guest.tags)
    is_in_pool = any(f"{pool}/".startswith(f"{name}/") for name in exempt.pools)
    return exempt.all or guest.id in exempt.guests or has_tag or is_in_pool


def _storage(facts: BackupFacts, job: VzdumpJob) -> Storage:
    config = facts.from_member(facts.storages)
    return (config.by_id.get(job.storage) if config else None) or _NO_STORAGE


def _due_s(job: VzdumpJob, since_s: int) -> int:
    return since_s + (job.max_interval_s or _IRREGULAR_S) + GRACE_S


def _judge_age(facts: BackupStatusFacts, guest: GuestEntry, job: VzdumpJob, *, is_protected: bool) -> StorageVerdict:
    """Judge one job by its own storage, as of the listing. `is_protected` says that any storage has a recent backup."""
    on_storage = latest_backup_on(facts, guest.id, job.storage)
    if job.has_unknown_schedule:
        return StorageVerdict(
            BackupState.UNKNOWN, job.storage, on_storage, job, why=_UNKNOWN_SCHEDULE.format(job=job.id)
        )
    targets = [*_targets(facts, guest, job)]
    why = next((target for target in targets if isinstance(target, Text)), None)
    listed_s = min((target.listed_s for target in targets if isinstance(target, Listing)), default=facts.now_s)
    if on_storage.backup and (facts.now_s if why else listed_s) <= _due_s(job, on_storage.backup.at_s):
        return StorageVerdict(BackupState.OK, job.storage, on_storage, job, why=why)
    if why := why or _left_behind(facts, guest, job) or _find_ambiguity(facts, guest, job, listed_s):
        return StorageVerdict(BackupState.UNKNOWN, job.storage, on_storage, job, why=why)
    late_s = listed_s - _due_s(job, _awaited_since_s(facts, guest, job, on_storage, is_protected=is_protected))
    is_overdue = late_s > (DAY_S if guest.node in facts.busy_nodes else 0)
    is_pending = not is_overdue or (on_storage.backup is None and _may_be_running(facts, guest))
    return StorageVerdict(BackupState.PENDING if is_pending else BackupState.OVERDUE, job.storage, on_storage, job)


def _awaited_since_s(
    facts: BackupStatusFacts, guest: GuestEntry, job: VzdumpJob, on_storage: LatestBackup, *, is_protected: bool
) -> int:
    """Return since when a job has owed the guest a backup. Edits are no excuse while all its backups are old."""
    covered_s = facts.covered_s(job, guest.id)
    times = facts.change_times.any
    if ambiguous_s := facts.ambiguous_s.get(guest.id, {}).get(job.storage):
        return max(ambiguous_s, covered_s)
    if not (is_protected and times):
        last = on_storage.backup if is_protected else on_storage.backup or latest_backup(facts, guest.id).backup
        return last.at_s if last else max(facts.changed_s(guest.id), covered_s)
    created_s = facts.options.any.created_s.get(guest.id, 0) if facts.options.any else 0
    job_edited_s = min(covered_s, times.files_s.get(job.file, 0))
    since_s = max(on_storage.backup.at_s if on_storage.backup else created_s, job_edited_s)
    # Snapshots and other jobs keep changing the guest's file, and any permission changes user.cfg. That must not
    # excuse a job that backs up nothing.
    if facts.now_s > _due_s(job, facts.last_written_s.get(job.storage, 0)):
        takes_turns = any(other.is_enabled and other.node not in {"", job.node} for other in facts.jobs or ())
        may_have_arrived = job.node and (on_storage.backup is None or takes_turns) and facts.is_edited(guest)
        return max(since_s, facts.changed_s(guest.id)) if may_have_arrived else since_s
    may_be_new = job.node or _storage(facts, job).nodes or not (on_storage.backup or job.pool or job.vmids)
    return max(since_s, facts.changed_s(guest.id) if may_be_new else 0, covered_s)


def _left_behind(facts: BackupStatusFacts, guest: GuestEntry, job: VzdumpJob) -> Text | None:
    """Return why another node's local storage is not listed, if the guest may have been there for the job's last run."""
    unlisted = [(location, why) for location, why in facts.unlisted.items() if location.storage == job.storage]
    if unlisted and facts.now_s <= _due_s(job, facts.changed_s(guest.id)) and facts.is_edited(guest):
        return UNLISTED.format(storage=str(unlisted[0][0]), why=unlisted[0][1])
    return None


def _find_ambiguity(facts: BackupFacts, guest: GuestEntry, job: VzdumpJob, listed_s: int) -> Text | None:
    """Return why the job's backup may be another cluster's. One that is too old is overdue, whoever made it."""
    for storage, at_s in facts.ambiguous_s.get(guest.id, {}).items():
        if job.storage in {"", storage} and listed_s <= _due_s(job, at_s):
            return explain_ambiguity(facts, storage)
    return None


def _may_be_running(facts: BackupStatusFacts, guest: GuestEntry) -> bool:
    running = facts.tasks.by_node.get(NodeName(guest.node), BackupTasks()).running
    return any(task.vmid in {None, guest.id} and facts.now_s - task.started_s < _FIRST_BACKUP_S for task in running)


def _targets(facts: BackupFacts, guest: GuestEntry, job: VzdumpJob) -> Iterator[Listing | Text]:
    """Yield the listings that would show the job's backups of the guest. Without a storage, that may be any."""
    if job.has_dumpdir and not job.storage:
        yield DUMPDIR.format(job=job.id)
        return
    if _storage(facts, job).is_disabled:  # a hook script may enable it for each run
        yield UNLISTED.format(storage=job.storage, why=INACTIVE)
    places = (Location(job.storage), Location(job.storage, guest.node))
    for location in places if job.storage else (place for place in facts.contents if place.node in {"", guest.node}):
        content = facts.contents.get(location, NOT_LISTED)
        if isinstance(content, Listing):
            yield content
        elif location in facts.contents:
            yield UNLISTED.format(storage=str(location), why=content)


def _corrupt(
    facts: BackupFacts, guest: GuestEntry, latest: LatestBackup, ages: Sequence[StorageVerdict]
) -> Iterator[StorageVerdict]:
    """Yield each storage whose newest backup failed verification, if a job uses it or no other has a newer one."""
    storages = {newest.corrupt.storage for newest in (latest, *(age.latest for age in ages)) if newest.corrupt}
    return (StorageVerdict(BackupState.FAILED, id_, latest_backup_on(facts, guest.id, id_)) for id_ in sorted(storages))


def _open_failures(
    facts: BackupStatusFacts, guest: GuestEntry, storages: set[str], ages: Sequence[StorageVerdict]
) -> Iterator[StorageVerdict]:
    """Yield the guest's unresolved failures, unless a listing shows a later backup whose task was not read.

    As for tasks, on one of the jobs' `storages` only a backup to that storage counts.
    """
    created_s = facts.options.any.created_s.get(guest.id, 0) if facts.options.any else 0
    for failure in facts._unresolved.get(guest.id, ()):
        storage, started_s = failure.storage, failure.task.started_s
        is_of_job = storage in storages
        there = latest_backup_on(facts, guest.id, storage)
        last = (there if is_of_job else latest_backup(facts, guest.id)).backup
        if created_s >= started_s or (last and last.at_s >= started_s):
            continue
        is_listed = not any(age.why for age in ages if age.storage == storage or not is_of_job)
        if is_listed or not _may_be_repeated(facts, failure, (guest.node, failure.node)):
            yield StorageVerdict(BackupState.FAILED, storage, there, failure=_as_failure(failure))


def _task_failures(facts: BackupStatusFacts, node: str) -> Iterator[Failure]:
    """Yield the node's unresolved tasks that failed as a whole, unless the listings show later backups."""
    for failure in facts._unresolved.get(node, ()):
        if any(_lacks_backup_since(facts, failure, storage) for storage in facts._history.awaited_storages(failure)):
            yield _as_failure(failure)


def _lacks_backup_since(facts: BackupStatusFacts, failure: TaskFailure, storage: str) -> bool:
    on_node = (status for status in facts.statuses if status.guest.node == failure.node)
    verdicts = [
        verdict for status in on_node for verdict in status.verdicts if verdict.job and verdict.storage == storage
    ]
    if any(verdict.why for verdict in verdicts) and _may_be_repeated(facts, failure, (failure.node,)):
        return False
    if not verdicts and storage != failure.storage:  # this job has no guest on the node
        return False
    times_s = (verdict.latest.backup.at_s for verdict in verdicts if verdict.latest.backup)
    return max(times_s, default=0) <= (failure.task.ended_s or 0)


def _may_be_repeated(facts: BackupStatusFacts, failure: TaskFailure, nodes: Sequence[str]) -> bool:
    """Return whether a later task, of which too little is known, may have made the backup."""
    for attempt in chain(*(facts.attempts.get(node, ()) for node in nodes)):
        task = attempt.task
        may_cover = failure.vmid is None or task.vmid in {None, failure.vmid}
        if attempt.storage is None and may_cover and not task.has_failed and task.started_s > failure.task.started_s:
            return True
    return False


def _as_failure(failure: TaskFailure) -> Failure:
    return Failure(failure.task, failure.error, failure.storage)


UNREADABLE = Text(
    "Cannot tell which guests the backup jobs cover: {why}",
    code="backup.jobs-unreadable",
    traits=FindingTrait.NOT_CHECKED,
)
NO_MEMBER = Text("no cluster member responds")
DUMPDIR = Text("Backup job {job} writes to a directory, which the bot cannot list", code="backup.dumpdir")
_UNKNOWN_GUESTS = Text(
    "Cannot tell which guests backup job {job} covers", code="backup.unknown-guests", traits=FindingTrait.NOT_CHECKED
)
_UNKNOWN_SCHEDULE = Text(
    "Cannot tell when backup job {job} runs", code="backup.unknown-schedule", traits=FindingTrait.NOT_CHECKED
)
