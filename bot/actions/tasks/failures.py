"""Group failed tasks that repeat, and tell whether they have succeeded since."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass

from bot.actions.tasks.facts import Args, Facts, is_backup_job, recent_tasks
from bot.cluster._failures.tasks import Successes
from bot.cluster.backups.attempts import Attempt
from bot.cluster.pve.task_history import BACKUP, TaskEntry, TaskErrors
from bot.core.names import NodeName


@dataclass(frozen=True)
class Failure:
    """The failures of one kind of task on one node.

    Attributes:
        task: The latest one.
        errors: From its log; None if that was not read.
        is_resolved: Whether the same task succeeded later.
    """

    node: NodeName
    task: TaskEntry
    errors: TaskErrors | None
    count: int
    is_resolved: bool


def find_failures(args: Args, facts: Facts, vmid: int | None) -> list[Failure]:
    """Return the failures of one guest or of all, unresolved ones first and then the newest."""
    recent = {node: recent_tasks(args, facts, node) for node in facts.history.by_node}
    succeeded: dict[object, list[tuple[TaskEntry, NodeName]]] = {}
    for node, tasks in recent.items():
        for task in tasks:
            for kind in _successes(node, task, facts):
                succeeded.setdefault(kind, []).append((task, node))
    successes = Successes(task for tasks in recent.values() for task in tasks)
    failures = []
    for node, tasks in recent.items():
        for group in _group_failed(node, tasks, facts, vmid):
            task, errors = group[0], facts.errors_of(node, group[0])
            if task.type != BACKUP:
                failures.append(Failure(node, task, errors, len(group), successes.resolve(task)))
                continue
            # A later job may cover other guests, so each failed guest needs a later backup.
            guests = [id_ for id_ in (errors.failed_backups if errors else ()) if vmid in {None, id_}]
            kinds = [(BACKUP, id_) for id_ in guests] if is_backup_job(task) else [_kind(node, task)]
            storage = _storage(node, task, facts)
            is_resolved = bool(kinds) and all(
                any(
                    later.started_s > task.started_s and _has_storage(home, later, facts, storage)
                    for later, home in succeeded.get(kind, ())
                )
                for kind in kinds
            )
            failures.append(Failure(node, task, errors, len(group), is_resolved))
    return sorted(failures, key=lambda failure: (failure.is_resolved, -failure.task.started_s))


def _successes(node: NodeName, task: TaskEntry, facts: Facts) -> Iterator[object]:
    if task.type == BACKUP and not (task.is_running or task.has_failed):
        yield _kind(node, task)
    if errors := facts.errors_of(node, task):
        yield from ((BACKUP, vmid) for vmid in errors.finished_backups)


def _storage(node: NodeName, task: TaskEntry, facts: Facts) -> str | None:
    """Return the storage of a backup. None for another task, or if it is unknown."""
    return Attempt.of(task, facts.errors_of(node, task)).storage if task.type == BACKUP else None


def _has_storage(node: NodeName, task: TaskEntry, facts: Facts, storage: str | None) -> bool:
    """Return whether a task counts for a failure on `storage`. One whose log was not read does not."""
    return storage is None or (
        facts.errors_of(node, task) is not None and _storage(node, task, facts) in {None, storage}
    )


def _kind(node: NodeName, task: TaskEntry) -> tuple[object, ...]:
    """Identify what a task does. A guest's task is the same on any node."""
    return (task.type, task.vmid) if task.vmid else (task.type, task.id, node)


def _group_failed(node: NodeName, tasks: list[TaskEntry], facts: Facts, vmid: int | None) -> Iterator[list[TaskEntry]]:
    groups: dict[object, list[TaskEntry]] = {}
    for task in (task for task in tasks if task.has_failed):
        errors = facts.errors_of(node, task)
        guests = tuple(sorted(errors.failed_backups)) if errors and is_backup_job(task) else ()
        storage = _storage(node, task, facts)
        if vmid is None:
            groups.setdefault((task.type, task.id, guests, storage), []).append(task)
        elif vmid in {task.vmid, *guests}:
            groups.setdefault((task.type, storage), []).append(task)
    yield from groups.values()


def unattributed_backups(args: Args, facts: Facts) -> list[NodeName]:
    """Return the nodes with a failed backup of several guests whose log does not say which failed."""
    return [
        node
        for node in facts.history.by_node
        if any(
            task.has_failed and is_backup_job(task) and not (facts.errors_of(node, task) or TaskErrors()).failed_backups
            for task in recent_tasks(args, facts, node)
        )
    ]
