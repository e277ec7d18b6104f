"""Group the failed tasks that repeat. `bot.cluster.task_failures` decides which are unresolved."""

from collections.abc import Sequence
from dataclasses import dataclass, field

from bot.actions.tasks.facts import Args, Facts, failures_in_period, is_backup_job, recent_tasks
from bot.cluster.fitness import Fitness
from bot.cluster.health import facts as health
from bot.cluster.health.failed_tasks import is_obsolete
from bot.cluster.health.reads import NO_ANSWERS
from bot.cluster.measures import NO_MEASURES
from bot.cluster.pve.tasks.excuses import Excuse
from bot.cluster.pve.tasks.history import TaskEntry, TaskErrors
from bot.cluster.task_failures.lock_timeouts import LockTimeout
from bot.cluster.task_failures.tasks import FailureFacts, TaskFailure
from bot.core.i18n import Text
from bot.core.names import NodeName


@dataclass(frozen=True)
class Failure:
    """The failures of one kind of task on one node that have the same verdict.

    Attributes:
        task: The latest one.
        errors: From its log; None if that was not read.
        is_resolved: Whether the same task succeeded later, or its goal was reached in another way.
        error: Its quote, for the first of `guests`.
        excuse: Why it blames nothing, if it does not.
        lock: What it waited for, if it timed out on a lock.
        dismissal: Who dismissed it and why, if anyone did.
        guests: Those of the latest task to which the verdict applies.
        keys: What a dismissal stores.
    """

    node: NodeName
    task: TaskEntry
    errors: TaskErrors | None
    count: int
    is_resolved: bool
    error: str = field(kw_only=True)
    excuse: Excuse | None = field(default=None, kw_only=True)
    lock: LockTimeout | None = field(default=None, kw_only=True)
    dismissal: Text | None = field(default=None, kw_only=True)
    guests: tuple[int, ...] = field(default=(), kw_only=True)
    keys: tuple[str, ...] = field(default=(), kw_only=True)

    @property
    def is_open(self) -> bool:
        return not (self.is_resolved or self.excuse or self.dismissal)


@dataclass(frozen=True)
class _Verdict:
    is_resolved: bool
    excuse: Excuse | None = None
    dismissal: Text | None = field(default=None, compare=False)
    is_dismissed: bool = False


def find_failures(args: Args, facts: Facts, vmid: int | None, *, by_guest: bool = False) -> list[Failure]:
    """Return the failures of one guest or of all: unresolved, dismissed, excused, then resolved, each newest first.

    With `by_guest`, a backup of several guests gives one for each.
    """
    tasks = failures_in_period(args, facts)
    by_task = _judge_tasks(tasks, facts, vmid)
    failures = []
    for node in facts.history.by_node:
        groups: dict[object, list[tuple[TaskEntry, _Verdict, list[TaskFailure]]]] = {}
        for task in recent_tasks(args, facts, node):
            for verdict, of_task in by_task.get(task, {}).items():
                for parts in [[part] for part in of_task] if by_guest else [of_task]:
                    subject = (task.id, *(part.vmid for part in parts)) if vmid is None else ()
                    key = task.type, subject, parts[0].storage, verdict
                    groups.setdefault(key, []).append((task, verdict, parts))
        for group in groups.values():
            task, verdict, parts = group[0]
            failure = Failure(
                node,
                task,
                facts.errors_of(node, task),
                len(group),
                verdict.is_resolved,
                error=_quote(parts),
                excuse=verdict.excuse,
                lock=tasks.examine_timeout(parts[0]) if verdict.excuse is Excuse.LOCKED else None,
                dismissal=verdict.dismissal,
                guests=tuple(part.vmid for part in parts if part.vmid),
                keys=tuple(part.key for _, _, of_task in group for part in of_task),
            )
            failures.append(failure)
    return sorted(failures, key=_order)


def _quote(parts: Sequence[TaskFailure]) -> str:
    first = parts[0]
    return first.error if all(part.error == first.error for part in parts) else f"{first.vmid}: {first.error}"


def _order(failure: Failure) -> tuple[bool, bool, bool, int]:
    return failure.is_resolved, bool(failure.excuse), bool(failure.dismissal), -failure.task.started_s


def _judge_tasks(
    tasks: FailureFacts, facts: Facts, vmid: int | None
) -> dict[TaskEntry, dict[_Verdict, list[TaskFailure]]]:
    """Return each task's failures by verdict. A failed start on a migration's target has that of the migration."""
    # `tasks` reads no quorum, so it has no record. The subjects of tasks are judged without one.
    subjects = health.Facts(
        quorum=NO_ANSWERS,
        members=facts.members,
        conf=NO_ANSWERS,
        measures=NO_MEASURES,
        fitness=Fitness(),
        work=facts.work,
        metrics=facts.metrics,
        certificates=facts.certificates,
        services=facts.services,
        daemons=facts.daemons,
    )
    by_task: dict[TaskEntry, dict[_Verdict, list[TaskFailure]]] = {}
    for failure in tasks.all_failures:
        if vmid not in {None, failure.vmid}:
            continue
        verdict = _judge(failure, subjects, tasks)
        for task in (failure.task, tasks.starts_on_targets.get(failure.task)):
            if task and task.has_failed:
                by_task.setdefault(task, {}).setdefault(verdict, []).append(failure)
    return by_task


def _judge(failure: TaskFailure, subjects: health.Facts, tasks: FailureFacts) -> _Verdict:
    if tasks.is_resolved(failure):
        return _Verdict(is_resolved=True)
    if failure.excuse:
        return _Verdict(is_resolved=False, excuse=failure.excuse)
    if is_obsolete(failure, subjects, tasks):
        return _Verdict(is_resolved=True)
    return _Verdict(is_resolved=False, dismissal=failure.dismissal, is_dismissed=failure.dismissal is not None)


def unattributed_backups(args: Args, facts: Facts) -> list[NodeName]:
    """Return the nodes with an unresolved backup of several guests whose log does not say which failed."""
    unresolved = failures_in_period(args, facts).unresolved
    unattributed = [failure for failure in unresolved if is_backup_job(failure.task) and failure.vmid is None]
    return [node for node in facts.history.by_node if any(failure.node == node for failure in unattributed)]
