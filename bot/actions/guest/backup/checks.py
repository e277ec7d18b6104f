"""The checks of `guest backup`. Each warning but one, which `commands/routine.py` lists, needs a second person."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from bot.actions.guest import checks
from bot.actions.guest.backup.facts import Args, Facts, NodeBackup, plan_backups
from bot.actions.guest.backup.retention import find_displaced, format_retention, parse_retention
from bot.actions.guest.facts import Selected
from bot.actions.guest.reads import STOPPED
from bot.cluster.backups.jobs import CRON_FILE, VzdumpJob
from bot.cluster.operations.evacuate import refusals
from bot.cluster.placement.messages import format_gib
from bot.cluster.pve.resources import LXC
from bot.cluster.pve.snapshot_support import SnapshotMethod, snapshot_method
from bot.cluster.pve.storages import Storages
from bot.cluster.pve.task_history import BACKUP
from bot.cluster.pve.usage import FAILED_STATES
from bot.core.action import Finding, Severity, blocker
from bot.core.i18n import Text
from bot.core.timeparse import format_timestamp
from bot.core.units import SECOND_US

_CROWDED_PERCENT = 85
_GROWTH = 1.25  # of an archive, since the last one
_CHANGED_SHARE = 0.1  # of a guest's data, which is all that Proxmox Backup Server stores again


def check(args: Args, facts: Facts) -> list[Finding]:
    backups = plan_backups(args, facts)
    findings = [finding for backup in backups for finding in _check_obstacles(backup)]
    if not findings:
        findings = [*_check_space(backups), *(finding for backup in backups for finding in _check_effects(backup))]
    return [*{finding.text.render("en"): finding for finding in findings}.values()]


def _check_obstacles(backup: NodeBackup) -> list[Finding]:
    if findings := [finding for guest in backup.guests for finding in checks.check_node(guest)]:
        return findings
    facts, node = backup.facts, backup.node
    for fact in (facts.storages, facts.job_files, facts.pools, facts.defaults, facts.configs, facts.options):
        if node in fact.errors:
            return [blocker(refusals.NOT_KNOWN.format(node=node, what=_WHICH_SETTINGS, why=fact.errors[node]))]
    for guest in backup.guests:
        findings += checks.check_lock(guest)
        if guest.status in FAILED_STATES:  # vzdump would resume it (VZDump/QemuServer.pm: resume_vm_after_job_start)
            findings += checks.check_responsive(guest)
        if _is_suspended(backup, guest) and guest.id in facts.protected:
            findings.append(blocker(_PROTECTED.format(guest=guest.label), _UNPROTECT))
    activity = facts.activity.by_node.get(node)  # if it is unknown, `--lockwait 0` still refuses
    if not findings and activity and any(task.type == BACKUP for task in activity.running):
        findings.append(blocker(_BUSY.format(node=node), checks.WAIT_FOR_TASK))
    return [*findings, *_check_storage(backup)]


def _check_storage(backup: NodeBackup) -> Iterator[Finding]:
    usable, id_, active = backup.usable_storages, backup.storage_id, backup.active_storages
    values = {"node": backup.node, "storage": id_}
    fix = _CHOOSE.format(node=backup.node, storages=", ".join(usable)) if usable else _NO_STORAGE.format(**values)
    if not id_ and (jobless := [guest.label for guest in backup.guests if not backup.job_storages(guest)]):
        yield blocker(_NO_JOB.format(guests=", ".join(jobless)), fix)
    elif not id_:
        yield blocker(_SEVERAL_STORAGES.format(guests=backup.labels, node=backup.node), fix)
    elif id_ not in usable:
        yield blocker(_UNUSABLE.format(**values), fix)
    elif backup.archives is None and active is not None and id_ not in active:
        yield checks.offer(blocker(_INACTIVE.format(**values)), "storage")


def _check_effects(backup: NodeBackup) -> Iterator[Finding]:
    if backup.archives is None:
        why = backup.facts.archives.errors.get(backup.node, "")
        yield Finding(Severity.WARNING, _NOT_LISTED.format(storage=backup.storage_id, why=why))
    yield from _check_schedule(backup)
    for guest in backup.guests:
        yield from _check_guest(backup, guest)
        yield from _check_retention(backup, guest)
    if script := backup.defaults.get("script"):
        yield Finding(Severity.NOTE, _NO_HOOK.format(script=script))
    for job in filter(None, map(backup.job_for, backup.guests)):
        if script := job.options.get("script"):
            yield Finding(Severity.NOTE, _NO_HOOK.format(script=script))


def _is_suspended(backup: NodeBackup, guest: Selected) -> bool:
    """Return whether vzdump may fall back to suspend mode (pve-container 6.1.10, VZDump/LXC.pm: prepare)."""
    if guest.entry.kind != LXC or guest.status == STOPPED:
        return False
    storages = backup.facts.storages.by_node.get(backup.node, Storages())
    methods = {snapshot_method(disk, storages) for disk in backup.disks(guest)}
    return not methods or not methods.isdisjoint({SnapshotMethod.NONE, SnapshotMethod.UNKNOWN})


def _check_guest(backup: NodeBackup, guest: Selected) -> Iterator[Finding]:
    if _is_suspended(backup, guest):
        yield Finding(Severity.WARNING, _SUSPENDS.format(guest=guest.label))
    elif guest.entry.kind == LXC and guest.status != STOPPED and len(backup.disks(guest)) > 1:
        yield Finding(Severity.NOTE, _FREEZES.format(guest=guest.label))
    if excluded := backup.excluded_disks(guest):
        values = {"guest": guest.label, "disks": ", ".join(excluded)}
        if backup.disks(guest):
            yield Finding(Severity.NOTE, _EXCLUDED.format(**values))
        else:
            yield Finding(Severity.WARNING, _NO_DISKS.format(**values))


def _starts_in_s(backup: NodeBackup, job: VzdumpJob) -> int | None:
    schedule = backup.facts.schedule.by_node.get(backup.node)
    return next((due.starts_in_s for due in (schedule.jobs if schedule else ()) if due.id == job.id), None)


def _check_schedule(backup: NodeBackup) -> Iterator[Finding]:
    """Warn of a job that would wait for the node's backup lock. One without a guest there never takes it."""
    residents = [entry for entry in backup.facts.entries if entry.node == backup.node]
    concerned = {job.id for entry in residents for job in backup.jobs_of(entry)}
    for job in backup.jobs:
        if not job.is_enabled or not (job.id in concerned or job.has_unknown_guests):
            continue
        starts_in_s = _starts_in_s(backup, job)
        if job.file == CRON_FILE or backup.node in backup.facts.schedule.errors:
            yield Finding(Severity.WARNING, _SCHEDULE_UNKNOWN.format(job=job.id, schedule=job.schedule))
        elif starts_in_s is not None and starts_in_s <= backup.duration_s:
            yield Finding(Severity.WARNING, _OVERLAPS.format(job=job.id, n=max(1, starts_in_s // 60), node=backup.node))


def _check_retention(backup: NodeBackup, guest: Selected) -> Iterator[Finding]:
    """Take the retention of the job, else of the storage, else of the node (VZDump.pm: new)."""
    job, storage = backup.job_for(guest), backup.usable_storages[backup.storage_id]
    sources = (job.options if job else {}, storage.options, backup.defaults)
    retention = next((counts for counts in map(parse_retention, sources) if counts is not None), {})
    is_pruned_by_server = storage.type == "pbs" and not retention
    if is_pruned_by_server:
        yield Finding(Severity.NOTE, _SERVER_RETENTION.format(storage=backup.storage_id))
    elif retention:
        values = {"storage": backup.storage_id, "retention": format_retention(retention), "job": job.id if job else ""}
        yield Finding(Severity.NOTE, (_JOB_RETENTION if job else _STORAGE_RETENTION).format(**values))
    else:
        yield Finding(Severity.NOTE, _KEPT.format(storage=backup.storage_id))

    listing = backup.archives
    archives = [archive for archive in listing.of(guest.entry) if not archive.is_protected] if listing else []
    if listing is None or not any(archive.is_manual for archive in archives):
        return
    if is_pruned_by_server:
        yield Finding(Severity.WARNING, _MAY_DISPLACE.format(guest=guest.label))
        return
    starts_in_s = _starts_in_s(backup, job) if job else None
    next_job_s = None if starts_in_s is None else listing.listed_s + max(1, starts_in_s)
    times_s = [archive.at_s for archive in archives]
    new_s = max(listing.listed_s, times_s[0] + 1)
    if displaced := find_displaced(times_s, new_s, next_job_s, retention, listing.utc_offset_s):
        moment = format_timestamp(min(displaced) * SECOND_US)
        yield Finding(Severity.WARNING, _DISPLACES.format(guest=guest.label, moment=moment))


def _check_space(backups: Sequence[NodeBackup]) -> Iterator[Finding]:
    by_location: dict[tuple[str, str], list[NodeBackup]] = {}
    for backup in backups:
        is_shared = backup.usable_storages[backup.storage_id].is_shared
        by_location.setdefault((backup.storage_id, "" if is_shared else backup.node), []).append(backup)
    for (id_, _), writers in by_location.items():
        usages = ((backup.active_storages or {}).get(id_) for backup in writers)
        usage = next((usage for usage in usages if usage and usage.total), None)
        if usage is None:
            yield Finding(Severity.WARNING, _SPACE_UNKNOWN.format(storage=id_))
            continue
        needed = sum(_estimate_size(backup, guest) for backup in writers for guest in backup.guests)
        if 100 * (usage.used + needed) >= _CROWDED_PERCENT * usage.total:
            sizes = {"free": format_gib(usage.total - usage.used), "needed": format_gib(needed)}
            yield Finding(Severity.WARNING, _CROWDS.format(storage=id_, percent=round(usage.percent), **sizes))


def _estimate_size(backup: NodeBackup, guest: Selected) -> float:
    archives = backup.archives.of(guest.entry) if backup.archives else []
    if not archives:
        return backup.disk_size(guest)
    is_incremental = backup.usable_storages[backup.storage_id].type == "pbs"
    return archives[0].size * (_CHANGED_SHARE if is_incremental else _GROWTH)


_WHICH_SETTINGS = Text("the backup settings")
_BUSY = Text(
    "Another backup is running on {node}, and this one does not queue behind it", code="guest.backup-node-busy"
)
_PROTECTED = Text(
    "{guest} is protected, and a backup would suspend it: its storage cannot take snapshots",
    code="guest.backup-suspends-protected",
)
_UNPROTECT = Text("Back it up in Proxmox VE, or remove it from protected_guests in the bot's configuration")
_CHOOSE = Text("Choose a storage with --storage. For backups, {node} has: {storages}")
_NO_STORAGE = Text("No storage on {node} holds backups. Add one in Proxmox VE")
_NO_JOB = Text("No backup job gives a storage for {guests}", code="guest.backup-no-job")
_SEVERAL_STORAGES = Text(
    "The jobs of {guests} use different storages, and {node} runs one backup task at a time",
    code="guest.backup-several-storages",
)
_UNUSABLE = Text("{node} has no enabled storage {storage} that holds backups", code="guest.backup-storage-unusable")
_INACTIVE = Text("Storage {storage} is not active on {node}", code="guest.backup-storage-inactive")
_NOT_LISTED = Text(
    "Cannot list the backups on {storage}, so the result may be impossible to verify: {why}",
    code="guest.backup-not-listed",
)
_NO_HOOK = Text("The hook script {script} does not run for this backup", code="guest.backup-no-hook")
_SUSPENDS = Text(
    "{guest} is suspended while its changed files are copied, because its storage cannot take snapshots",
    code="guest.backup-suspends",
)
_FREEZES = Text("{guest} is frozen for a moment while its volumes are snapshotted", code="guest.backup-freezes")
_EXCLUDED = Text("The backup of {guest} leaves out {disks}", code="guest.backup-excludes-disks")
_NO_DISKS = Text("The backup of {guest} holds no data: it leaves out {disks}", code="guest.backup-without-disks")
_SCHEDULE_UNKNOWN = Text(
    "Cannot tell when job {job} ({schedule}) runs next. It would wait for this backup",
    code="guest.backup-schedule-unknown",
)
_OVERLAPS = Text(
    "Job {job} starts in {n} min, and may have to wait on {node} for this backup. By default, it fails after 3 h",
    code="guest.backup-overlaps-job",
)
_JOB_RETENTION = Text(
    "Nothing is pruned now, but the new backup counts towards the retention of job {job} ({retention})",
    code="guest.backup-job-retention",
)
_STORAGE_RETENTION = Text(
    "Nothing is pruned now, but the new backup counts towards the retention on {storage} ({retention})",
    code="guest.backup-storage-retention",
)
_SERVER_RETENTION = Text(
    "Nothing is pruned now, but the new backup counts towards the retention of any prune job on the server of {storage}",
    code="guest.backup-server-retention",
)
_KEPT = Text("Nothing is pruned. The retention on {storage} keeps all backups", code="guest.backup-kept")
_DISPLACES = Text(
    "{guest} already has a manual backup. With another, the retention no longer keeps the one from {moment}",
    code="guest.backup-displaces",
)
_MAY_DISPLACE = Text(
    "{guest} already has a manual backup. Another may displace an older one when the server prunes",
    code="guest.backup-may-displace",
)
_SPACE_UNKNOWN = Text("The free space on {storage} is not known", code="guest.backup-space-unknown")
_CROWDS = Text(
    "Storage {storage} is {percent}% full with {free} free, and the backup may need {needed}",
    code="guest.backup-crowds-storage",
)
