"""The tasks that concern a guest or a node, and the reads that show their origin."""

from dataclasses import dataclass, field
from functools import cached_property

from bot.cluster.host.logs.upgrade_log import UpgradeLog
from bot.cluster.pve.migration_targets import MigrationTargets
from bot.cluster.pve.tasks.history import BACKUP, ROOT, TaskEntry, TaskHistory, TaskLogs
from bot.cluster.pve.tasks.operations import BY_TYPE, CERTIFICATE, CLONE, DOWNLOAD, REFRESH, SERVICE
from bot.cluster.task_failures.tasks import FailuresInPeriod
from bot.cluster.task_records.evidence import BackupStops, TaskMarkers, TaskUnits
from bot.core.action import NOT_QUERIED, FollowupReads, PerNode
from bot.core.names import NodeName

_NOT_IN_HISTORY = frozenset({CERTIFICATE, CLONE, DOWNLOAD, REFRESH, SERVICE})
OPERATIONS = {
    **{type_: operation for type_, operation in BY_TYPE.items() if operation not in _NOT_IN_HISTORY},
    **dict.fromkeys(("qmsnapshot", "vzsnapshot"), "snapshot"),
    **dict.fromkeys(("qmdelsnapshot", "vzdelsnapshot"), "delsnapshot"),
    "vzdump": "backup",
}
RELATED_WITHIN_S = 120  # HA's CRM and LRM each work in rounds of 10 s
_MAX_EXAMINED = 150  # each is an argument of the follow-up reads
_MAX_BACKUPS = 40  # per node


@dataclass(frozen=True)
class TaskScope:
    """A guest, a node or both, and a period whose end is exclusive. `node` is in lowercase."""

    vmid: int | None = None
    node: str = ""
    since_s: float = 0
    until_s: float = float("inf")


@dataclass(frozen=True)
class TaskFacts:
    """None of these reads opens /etc/pve, so they work without quorum."""

    history: PerNode[TaskHistory]
    units: PerNode[TaskUnits] = NOT_QUERIED
    markers: PerNode[TaskMarkers] = NOT_QUERIED
    targets: PerNode[MigrationTargets] = NOT_QUERIED
    stops: PerNode[BackupStops] = NOT_QUERIED
    upgrades: PerNode[UpgradeLog] = field(default=NOT_QUERIED, kw_only=True)
    logs: PerNode[TaskLogs] = field(default=NOT_QUERIED, kw_only=True)

    @cached_property
    def failures(self) -> FailuresInPeriod:
        """They give each failed task its quote, however old it is."""
        now_s = max((history.asked_at_s for history in self.history.by_node.values()), default=0)
        return FailuresInPeriod(self.history, self.logs, period_s=now_s)


def examined_since_s(scope: TaskScope, facts: TaskFacts) -> float:
    """Return the start of the period, or a later time if it has too many tasks for one read."""
    starts = []
    for node in facts.history.by_node:
        starts += [task.started_s for task in _relevant_tasks(scope, facts, node) if task.started_s < scope.until_s]
    if len(starts) <= _MAX_EXAMINED:
        return scope.since_s
    return max(scope.since_s, sorted(starts)[-_MAX_EXAMINED])


def select_tasks(scope: TaskScope, facts: TaskFacts) -> dict[NodeName, list[TaskEntry]]:
    """Return the tasks to examine, with those just outside the period that may be part of the same operations."""
    since_s = examined_since_s(scope, facts) - RELATED_WITHIN_S
    until_s = scope.until_s + RELATED_WITHIN_S
    selected = {}
    for node in facts.history.by_node:
        tasks = _relevant_tasks(scope, facts, node)
        selected[node] = [task for task in tasks if task.started_s < until_s and since_s <= (task.ended_s or until_s)]
    return selected


def select_backups(scope: TaskScope, facts: TaskFacts) -> dict[NodeName, list[TaskEntry]]:
    """Return each node's newest backups that may have stopped a guest in the scope. Only their logs tell."""
    since_s = examined_since_s(scope, facts)
    selected = {}
    for node, history in facts.history.by_node.items():
        if scope.node not in {"", node.lower()}:
            continue
        backups = []
        for task in history.tasks:
            is_in_period = task.started_s < scope.until_s and since_s <= (task.ended_s or scope.until_s)
            if task.type == BACKUP and is_in_period and (not scope.vmid or task.vmid in {None, scope.vmid}):
                backups.append(task)
        selected[node] = backups[:_MAX_BACKUPS]
    return selected


def _relevant_tasks(scope: TaskScope, facts: TaskFacts, node: NodeName) -> list[TaskEntry]:
    tasks = [task for task in facts.history.by_node[node].tasks if task.type in OPERATIONS]
    tasks = [task for task in tasks if task.id or task.type != "vzdump"]  # a backup of several guests names none
    if scope.vmid:
        tasks = [task for task in tasks if task.vmid == scope.vmid]
    if scope.node not in {"", node.lower()}:  # a migration to the node is in its source's list
        tasks = [task for task in tasks if OPERATIONS[task.type] == "migrate"]
    return tasks


def history_reads(scope: TaskScope, facts: TaskFacts) -> FollowupReads:
    """Add the logs of the failed tasks, whose status can be a mere exit code."""
    quoted: dict[NodeName, dict[TaskEntry, None]] = {}
    for tasks in select_tasks(scope, facts).values():
        for task in (facts.failures.find_quoted_task(task) for task in tasks if task.has_failed):
            quoted.setdefault(NodeName(task.node), {})[task] = None
    logs = {node: TaskLogs.argv(tasks) for node, tasks in quoted.items()}
    return {**followup_reads(scope, facts), "logs": logs}


def followup_reads(scope: TaskScope, facts: TaskFacts) -> FollowupReads:
    units = {}
    markers = {}
    targets = {}
    stops = {}
    backups_by_node = select_backups(scope, facts)
    for node, tasks in select_tasks(scope, facts).items():
        if backups := backups_by_node.get(node, []):
            stops[node] = BackupStops.argv(backups)
        if by_root := [task for task in dict.fromkeys((*tasks, *backups)) if task.user == ROOT]:
            units[node] = TaskUnits.argv(by_root)
        if by_root := [task for task in tasks if task.user == ROOT]:
            markers[node] = TaskMarkers.argv(by_root)
        if migrations := [task for task in tasks if OPERATIONS[task.type] == "migrate"]:
            targets[node] = MigrationTargets.argv(migrations)
    upgrades = {
        node: UpgradeLog.ARGV for node in facts.history.by_node if node.lower() == scope.node and not scope.vmid
    }
    return {"units": units, "markers": markers, "targets": targets, "stops": stops, "upgrades": upgrades}
