"""Turn tasks into one record per operation. A task's origin comes from its log or the journal, never from its time."""

from __future__ import annotations

from dataclasses import dataclass, replace
from enum import StrEnum

from bot.cluster._task_records.evidence import SCOPE_PREFIX, TaskMarkers, TaskUnits
from bot.cluster._task_records.facts import OPERATIONS, RELATED_WITHIN_S, TaskFacts, TaskScope, select_tasks
from bot.cluster.pve._migration_targets import MigrationTargets
from bot.cluster.pve.task_history import ROOT, TaskEntry
from bot.core.names import NodeName
from bot.core.step_ticket import unit_name


class Origin(StrEnum):
    """What started a task. With `USER`, only the Proxmox user is known."""

    USER = "user"
    BOT = "bot"
    HA = "ha"
    MIGRATION = "migration"
    NODE = "node"
    REBOOT = "reboot"
    JOB = "job"


_SERVICES = {
    "pve-ha-lrm.service": Origin.HA,
    "pve-guests.service": Origin.NODE,
    "qmeventd.service": Origin.REBOOT,  # qemu-server 9.2.6, CLI/qm.pm: cleanup
    "pvescheduler.service": Origin.JOB,
}
_HA_REQUESTS = {"hastart": {"start"}, "hastop": {"stop", "shutdown"}, "hamigrate": {"migrate"}}


@dataclass(frozen=True)
class TaskRecord:
    """One operation.

    Attributes:
        target: The target of a migration, if its log names one.
        ha_task: The task in which HA carried out this request.
        migration_source: The node that was migrating the guest to this one when root started the task.
    """

    node: NodeName
    task: TaskEntry
    origin: Origin
    target: str = ""
    ha_task: TaskEntry | None = None
    migration_source: str = ""

    @property
    def last_task(self) -> TaskEntry:
        return self.ha_task or self.task

    @property
    def operation(self) -> str:
        return OPERATIONS[self.last_task.type]

    @property
    def outcome(self) -> str:
        if self.last_task.is_running:
            return "running"
        if self.last_task.has_failed:
            return "failed"
        return "requested" if self.last_task.type in _HA_REQUESTS else "succeeded"


def attribute_tasks(scope: TaskScope, facts: TaskFacts) -> list[TaskRecord]:
    """Return the operations in the scope, including the bot's. Each node's are in order, oldest first."""
    records = []
    for node, tasks in select_tasks(scope, facts).items():
        targets = facts.targets.by_node.get(node, MigrationTargets()).by_upid
        on_node = [TaskRecord(node, task, _origin(task, node, facts), targets.get(task.upid, "")) for task in tasks]
        records += _merge_ha_requests(on_node[::-1])
    return [record for record in _merge_migrations(records) if _is_in_scope(record, scope) and not _is_job(record)]


def _is_job(record: TaskRecord) -> bool:
    """Scheduled backups would push everything else off the page. `backups` reports them."""
    return record.origin is Origin.JOB and record.operation == "backup"


def _is_in_scope(record: TaskRecord, scope: TaskScope) -> bool:
    has_node = not scope.node or scope.node in {record.node.lower(), record.target.lower()}
    return has_node and scope.since_s <= record.task.started_s < scope.until_s


def _origin(task: TaskEntry, node: NodeName, facts: TaskFacts) -> Origin:
    unit = facts.units.by_node.get(node, TaskUnits()).by_upid.get(task.upid, "")
    markers = facts.markers.by_node.get(node, TaskMarkers())
    if unit.startswith((unit_name(""), SCOPE_PREFIX)):
        return Origin.BOT
    if task.upid in markers.by_ha:
        return Origin.HA
    if task.upid in markers.incoming:
        return Origin.MIGRATION
    return _SERVICES.get(unit, Origin.USER)


def _merge_ha_requests(oldest_first: list[TaskRecord]) -> list[TaskRecord]:
    """Join a request to HA with the guest's next task on the same node, if HA did what was asked in it."""
    merged: list[TaskRecord] = []
    latest: dict[int | None, int] = {}  # each guest's last position in `merged`
    for record in oldest_first:
        position = latest.get(record.task.vmid)
        if position is not None and _carries_out(record, merged[position]):
            merged[position] = replace(merged[position], ha_task=record.task, target=record.target)
            continue
        if position is None or not _prepares(record, merged[position]):
            latest[record.task.vmid] = len(merged)
        merged.append(record)
    return merged


def _prepares(record: TaskRecord, request: TaskRecord) -> bool:
    """HA shuts a container down in a task of its own before it migrates it."""
    return request.last_task.type == "hamigrate" and record.origin is Origin.HA and record.operation == "shutdown"


def _carries_out(record: TaskRecord, request: TaskRecord) -> bool:
    if record.origin is not Origin.HA or request.outcome != "requested":
        return False
    is_prompt = record.task.started_s - request.task.started_s <= RELATED_WITHIN_S
    return is_prompt and record.operation in _HA_REQUESTS[request.task.type]


def _merge_migrations(records: list[TaskRecord]) -> list[TaskRecord]:
    """Drop the start that receives a listed migration. Only a VM's log proves that, so other tasks get a remark."""
    migrations = [record for record in records if record.target]
    merged = []
    for record in records:
        if record.origin is Origin.MIGRATION and _find_source(record, migrations, skew_s=RELATED_WITHIN_S):
            continue
        is_unexplained = record.origin is Origin.USER and record.task.user == ROOT
        source = _find_source(record, migrations, skew_s=0) if is_unexplained else ""
        merged.append(replace(record, migration_source=source))
    return merged


def _find_source(record: TaskRecord, migrations: list[TaskRecord], *, skew_s: int) -> str:
    at_s = record.task.started_s
    for migration in migrations:
        task = migration.last_task
        is_same_move = task.vmid == record.task.vmid and migration.target == record.task.node
        if is_same_move and task.started_s - skew_s <= at_s <= (task.ended_s or at_s) + skew_s:
            return migration.node
    return ""
