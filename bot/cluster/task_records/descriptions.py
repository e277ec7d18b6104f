"""Name a task, and the person or program that started it."""

from bot.cluster.task_records.attribution import TaskOrigin, TaskRecord
from bot.core.guest_selector import guest_type
from bot.core.i18n import Text, verbatim


def describe_task(record: TaskRecord) -> Text:
    if stop := record.backup_stop:
        guest = f"{guest_type(stop.kind)} {stop.vmid}"
        return (_RESTART_FOR_BACKUP if stop.was_restarted else _STOP_FOR_BACKUP).format(guest=guest)
    prefix = "" if record.operation == "backup" else record.last_task.type[:2]  # vzdump also backs up VMs
    kind = {"qm": "VM", "vz": "CT"}.get(prefix, "VMID")
    task = record.task
    if record.operation == "backup" and not task.id:
        return _BACKUP_OF_SEVERAL
    title = _TITLES.get(record.operation, _OTHER_TASK_FOR if task.id else _OTHER_TASK)
    return title.format(guest=f"{kind} {task.id}", id=task.id, type=task.type)


def describe_actor(record: TaskRecord) -> Text:
    user = record.task.user
    actor = _TOKEN.format(user=user) if "!" in user else verbatim(user)
    if record.origin in _ORIGINS:
        return _ORIGINS[record.origin]
    if record.migration_source:  # the source logs in to start a container, which is no person's login
        return _DURING_MIGRATION.format(user=actor, node=record.migration_source)
    if record.unit:
        actor = (_FROM_LOGIN if record.is_from_login else _FROM_UNIT).format(user=actor, unit=record.unit)
    if record.ha_task:
        return _THROUGH_HA.format(user=actor)
    return actor


_BACKUP_OF_SEVERAL = Text("Backup of several guests")
_OTHER_TASK = Text("Task {type}")
_OTHER_TASK_FOR = Text("Task {type} for {id}")
_TOKEN = Text("{user} (API token)")
_FROM_UNIT = Text("{user}, from {unit}")
_FROM_LOGIN = Text("{user}, from an SSH or console login")
_RESTART_FOR_BACKUP = Text("Stop and restart of {guest} for a backup")
_STOP_FOR_BACKUP = Text("Stop of {guest} for a backup")
_THROUGH_HA = Text("{user}, through HA")
_DURING_MIGRATION = Text("{user}, during the migration from {node}")
_ORIGINS = {
    TaskOrigin.BOT: Text("the bot"),
    TaskOrigin.HA: verbatim("HA"),
    TaskOrigin.MIGRATION: Text("an incoming migration"),
    TaskOrigin.NODE: Text("the node's boot or shutdown"),
    TaskOrigin.REBOOT: Text("the guest's reboot"),
    TaskOrigin.JOB: Text("a scheduled job"),
}
_TITLES = {
    "start": Text("Start of {guest}"),
    "stop": Text("Stop of {guest}"),
    "shutdown": Text("Shutdown of {guest}"),
    "reboot": Text("Reboot of {guest}"),
    "reset": Text("Reset of {guest}"),
    "suspend": Text("Suspension of {guest}"),
    "resume": Text("Resumption of {guest}"),
    "migrate": Text("Migration of {guest}"),
    "create": Text("Creation of {guest}"),
    "restore": Text("Restore of {guest}"),
    "rollback": Text("Rollback of {guest}"),
    "snapshot": Text("Snapshot of {guest}"),
    "delsnapshot": Text("Deletion of a snapshot of {guest}"),
    "backup": Text("Backup of {guest}"),
    "destroy": Text("Deletion of {guest}"),
    "edit": Text("Config edit of {guest}"),
    "clone": Text("Cloning of {guest}"),
    "template": Text("Conversion of {guest} to a template"),
    "resize": Text("Resizing of a disk of {guest}"),
    "move-disk": Text("Move of a disk of {guest}"),
    "service-start": Text("Start of the service {id}"),
    "service-stop": Text("Stop of the service {id}"),
    "service-restart": Text("Restart of the service {id}"),
    "service-reload": Text("Reload of the service {id}"),
    "aptupdate": Text("Refresh of the package lists"),
    "shell": Text("Node shell"),
    "bulk-start": Text("Bulk start"),
    "bulk-shutdown": Text("Bulk shutdown"),
    "bulk-suspend": Text("Bulk suspend"),
    "bulk-migrate": Text("Bulk migration"),
}
