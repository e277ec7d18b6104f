"""Turn tasks into one record per operation. A task's origin comes from its log, the journal or its guest's lock."""

import re
from dataclasses import dataclass, replace
from enum import StrEnum

from bot.cluster.pve.migration_targets import MigrationTargets
from bot.cluster.pve.tasks.history import BACKUP, ROOT, TaskEntry
from bot.cluster.pve.tasks.migrations import find_migration_parts
from bot.cluster.pve.tasks.operations import SHUTDOWN
from bot.cluster.task_records.evidence import SCOPE_PREFIX, BackupStop, BackupStops, TaskMarkers, TaskUnits
from bot.cluster.task_records.facts import (
    OPERATIONS,
    RELATED_WITHIN_S,
    TaskFacts,
    TaskScope,
    select_backups,
    select_tasks,
)
from bot.core.names import NodeName
from bot.core.step_ticket import unit_name


class TaskOrigin(StrEnum):
    """What started a task. With `USER`, the Proxmox user is known, and perhaps a systemd unit."""

    USER = "user"
    BOT = "bot"
    HA = "ha"
    MIGRATION = "migration"
    NODE = "node"
    REBOOT = "reboot"
    JOB = "job"


_SERVICES = {
    "pve-ha-lrm.service": TaskOrigin.HA,
    "pve-guests.service": TaskOrigin.NODE,
    "qmeventd.service": TaskOrigin.REBOOT,  # qemu-server 9.2.6, CLI/qm.pm: cleanup
    "pvescheduler.service": TaskOrigin.JOB,
    "pve-daily-update.service": TaskOrigin.JOB,  # pve-manager 9.2.11, bin/pveupdate: apt's lists and ACME
}
_API_DAEMONS = frozenset({"pvedaemon.service", "pveproxy.service"})  # they act for whoever logged in
_LOGIN = re.compile(r"session-\w+\.scope|user@\d+\.service|(?:sshd?|(?:serial-)?getty)(?:@.*)?\.service")
_OTHER_OPERATIONS = {
    "qmconfig": "edit",
    **dict.fromkeys(("qmclone", "vzclone"), "clone"),
    **dict.fromkeys(("qmtemplate", "vztemplate"), "template"),
    **dict.fromkeys(("qmmove", "move_volume"), "move-disk"),
    **{f"srv{verb}": f"service-{verb}" for verb in ("start", "stop", "restart", "reload")},
}
POWER_OPERATIONS = frozenset({"start", "stop", "shutdown", "reboot", "reset", "rollback"})
OPERATION_WORDS = frozenset({*OPERATIONS.values(), *_OTHER_OPERATIONS.values(), "resize"})
_HA_REQUESTS = {"hastart": {"start"}, "hastop": {"stop", "shutdown"}, "hamigrate": {"migrate"}}


@dataclass(frozen=True)
class TaskRecord:
    """One operation.

    Attributes:
        target: The target of a migration, if its log names one.
        ha_task: The task in which HA carried out this request.
        migration_source: The node that was migrating the guest to this one when root started the task.
        unit: The systemd unit in which root started the task, unless `origin` names it or it serves the API.
        backup_stop: Set if this is a guest's stop within a backup. `task` then has that guest's ID and times.
    """

    node: NodeName
    task: TaskEntry
    origin: TaskOrigin
    target: str = ""
    ha_task: TaskEntry | None = None
    migration_source: str = ""
    unit: str = ""
    backup_stop: BackupStop | None = None

    @property
    def is_from_login(self) -> bool:
        return _LOGIN.fullmatch(self.unit) is not None

    @property
    def last_task(self) -> TaskEntry:
        return self.ha_task or self.task

    @property
    def operation(self) -> str:
        """A word for what was done. A rare task keeps the name that Proxmox gives it."""
        type_ = self.last_task.type
        return SHUTDOWN if self.backup_stop else OPERATIONS.get(type_) or _OTHER_OPERATIONS.get(type_, type_)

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
    backups = select_backups(scope, facts)
    parts = find_migration_parts(facts.history)
    for node, tasks in select_tasks(scope, facts).items():
        attributed = []
        for task in reversed(tasks):
            is_part = task in parts and parts[task].has_failed
            attributed.append(
                TaskRecord(node, task, TaskOrigin.MIGRATION) if is_part else attribute_task(task, node, facts)
            )
        on_node = _merge_ha_requests(attributed)
        records += _merge_backup_stops(on_node, _find_backup_stops(backups.get(node, []), node, facts))
    return [record for record in _merge_migrations(records) if _is_in_scope(record, scope) and not _is_job(record)]


def attribute_separately(facts: TaskFacts) -> list[TaskRecord]:
    """Return a record for each task of any type, except those that are only part of a migration or a backup."""
    records = []
    for node, history in facts.history.by_node.items():
        stops = _find_backup_stops([task for task in history.tasks if task.type == BACKUP], node, facts)
        on_node = _merge_backup_stops([attribute_task(task, node, facts) for task in history.tasks], stops)
        records += [record for record in on_node if not record.backup_stop]
    parts = find_migration_parts(facts.history)
    separate = []
    for record in _merge_migrations(records):
        is_restart_on_target = record.migration_source and record.task.type == "vzstart"
        if not (record.task in parts or is_restart_on_target):
            separate.append(record)
    return separate


def _is_job(record: TaskRecord) -> bool:
    """Scheduled backups would push everything else off the page. `backups` reports them."""
    return record.origin is TaskOrigin.JOB and record.operation == "backup"


def _is_in_scope(record: TaskRecord, scope: TaskScope) -> bool:
    has_node = not scope.node or scope.node in {record.node.lower(), record.target.lower()}
    has_guest = not scope.vmid or record.task.vmid == scope.vmid
    return has_node and has_guest and scope.since_s <= record.task.started_s < scope.until_s


def attribute_task(task: TaskEntry, node: NodeName, facts: TaskFacts) -> TaskRecord:
    unit = facts.units.by_node.get(node, TaskUnits()).by_upid.get(task.upid, "")
    target = facts.targets.by_node.get(node, MigrationTargets()).by_upid.get(task.upid, "")
    record = replace(attribute_by_unit(task, node, unit), target=target)
    markers = facts.markers.by_node.get(node, TaskMarkers())
    if record.origin is TaskOrigin.BOT:
        return record
    if task.upid in markers.by_ha:
        return replace(record, origin=TaskOrigin.HA, unit="")
    if task.upid in markers.incoming:
        return replace(record, origin=TaskOrigin.MIGRATION, unit="")
    return record


def attribute_by_unit(task: TaskEntry, node: NodeName, unit: str) -> TaskRecord:
    if unit.startswith((unit_name(""), SCOPE_PREFIX)):
        return TaskRecord(node, task, TaskOrigin.BOT)
    origin = _SERVICES.get(unit, TaskOrigin.USER)
    is_worth_naming = origin is TaskOrigin.USER and unit not in _API_DAEMONS
    return TaskRecord(node, task, origin, unit=unit if is_worth_naming else "")


def _find_backup_stops(backups: list[TaskEntry], node: NodeName, facts: TaskFacts) -> list[TaskRecord]:
    logs = facts.stops.by_node.get(node, BackupStops())
    records = []
    for backup in backups:
        for stop in logs.of(backup):
            # Its own row, or `backups`, tells whether the backup failed.
            status = "OK" if stop.ended_s and stop.was_restarted else backup.status
            task = replace(backup, id=str(stop.vmid), started_s=stop.started_s, ended_s=stop.ended_s, status=status)
            records.append(replace(attribute_task(task, node, facts), backup_stop=stop))
    return records


def _merge_backup_stops(oldest_first: list[TaskRecord], stops: list[TaskRecord]) -> list[TaskRecord]:
    """Replace the tasks in which vzdump shuts down or starts a VM. A container has none."""
    if not stops:
        return oldest_first
    by_guest: dict[int | None, list[TaskEntry]] = {}
    for stop in stops:
        by_guest.setdefault(stop.task.vmid, []).append(stop.task)
    others = [record for record in oldest_first if not _is_part_of(record.task, by_guest.get(record.task.vmid, []))]
    return sorted((*others, *stops), key=lambda record: record.task.started_s)


def _is_part_of(task: TaskEntry, backups: list[TaskEntry]) -> bool:
    """Tell by the time: a backup locks its guest, so only root's `--skiplock`, which vzdump uses, can succeed."""
    if task.user != ROOT or task.type not in {"qmshutdown", "qmstart"} or task.has_failed:
        return False
    return any(backup.started_s <= task.started_s <= (backup.ended_s or task.started_s) for backup in backups)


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
    return request.last_task.type == "hamigrate" and record.origin is TaskOrigin.HA and record.operation == "shutdown"


def _carries_out(record: TaskRecord, request: TaskRecord) -> bool:
    if record.origin is not TaskOrigin.HA or request.outcome != "requested":
        return False
    is_prompt = record.task.started_s - request.task.started_s <= RELATED_WITHIN_S
    return is_prompt and record.operation in _HA_REQUESTS[request.task.type]


def _merge_migrations(records: list[TaskRecord]) -> list[TaskRecord]:
    """Drop what a VM's listed migration started on its target. Other tasks there, such as a container's, get a remark."""
    migrations = [record for record in records if record.target]
    merged = []
    for record in records:
        if record.origin is TaskOrigin.MIGRATION and _find_source(record, migrations, skew_s=RELATED_WITHIN_S):
            continue
        is_unexplained = record.origin is TaskOrigin.USER and record.task.user == ROOT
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
