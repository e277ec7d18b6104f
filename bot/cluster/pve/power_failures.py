"""Why a guest last failed to start or stop. HA records no reason, and may have tried on several nodes."""

from collections.abc import Collection, Iterator

from bot.cluster.pve.tasks.excuses import had_nothing_to_do
from bot.cluster.pve.tasks.history import TaskEntry, TaskHistory, TaskLogs
from bot.cluster.pve.tasks.migrations import find_migration_parts
from bot.cluster.pve.tasks.names import suggest_log
from bot.cluster.pve.tasks.operations import BY_TYPE, HA_REQUESTS, SHUTDOWN, START, STOP
from bot.core.action import Finding, PerNode, Severity, Subject
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text
from bot.core.names import NodeName
from bot.core.times.ages import format_age

_TYPES = frozenset(type_ for type_, operation in BY_TYPE.items() if operation in {START, STOP, SHUTDOWN}) - HA_REQUESTS
_MAX_LOGS = 40  # per node


def last_failures(histories: PerNode[TaskHistory]) -> dict[int, tuple[NodeName, TaskEntry]]:
    """Return, by VMID, the latest finished start or stop on any node, if it failed."""
    tasks = [
        (node, task) for node, history in histories.by_node.items() for task in history.tasks if task.type in _TYPES
    ]
    parts = find_migration_parts(histories)
    tasks = [(node, task) for node, task in tasks if task not in parts and not had_nothing_to_do(task.status)]
    tasks.sort(key=lambda each: (each[1].started_s, each[1].upid))
    latest = {task.vmid: (node, task) for node, task in tasks if task.vmid and not task.is_running}
    return {vmid: each for vmid, each in latest.items() if each[1].has_failed}


def failed_tasks(histories: PerNode[TaskHistory], vmids: Collection[int]) -> dict[NodeName, list[TaskEntry]]:
    """Return the tasks whose logs `explain_failures` needs, by node."""
    tasks_by_node: dict[NodeName, list[TaskEntry]] = {}
    for vmid, (node, task) in last_failures(histories).items():
        if vmid in vmids and len(tasks_by_node.setdefault(node, [])) < _MAX_LOGS:
            tasks_by_node[node].append(task)
    return tasks_by_node


def explain_failures(
    histories: PerNode[TaskHistory], logs: PerNode[TaskLogs], vmids: Collection[int]
) -> Iterator[Finding]:
    for vmid, (node, task) in sorted(last_failures(histories).items()):
        if vmid in vmids:
            yield describe_failure(node, task, histories.by_node[node], logs.by_node.get(node, TaskLogs()))


def describe_failure(node: NodeName, task: TaskEntry, history: TaskHistory, logs: TaskLogs) -> Finding:
    """Quote a guest's failed task from the `history` of `node`."""
    return quote_failure(task, logs.explain(task), history.asked_at_s - (task.ended_s or 0), node)


def quote_failure(task: TaskEntry, error: str, age_s: int, node: NodeName) -> Finding:
    text = _FAILED.format(task=f"{task.type} {task.id}", node=node, age=format_age(age_s), error=error)
    return Finding(Severity.WARNING, text, suggest_log(task), subject=Subject((node,), (int(task.id),)))


_FAILED = Text(
    "{task} failed on {node} {age}: “{error}”",
    code="guest.task-failed",
    traits=FindingTrait.OUTAGE_IF_PROBLEM | FindingTrait.IMPACT_GUESTS | FindingTrait.SHOWN_TO_DELEGATES,
)
