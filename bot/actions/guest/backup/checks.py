"""The checks of `guest backup`. Each warning but one, which `approvals/routine.py` lists, needs a second person."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace

from bot.actions.guest import checks
from bot.actions.guest.backup.facts import Args, Facts, NodeBackup, guest_settings, plan_backups
from bot.actions.guest.backup.hooks import check_hooks
from bot.actions.guest.backup.job_settings import describe_differences
from bot.actions.guest.backup.protection import check_protection
from bot.actions.guest.backup.room import check_room
from bot.actions.guest.facts import Selected
from bot.actions.guest.freezing import STOP_FIRST, allows_fuse
from bot.actions.guest.reads import STOPPED
from bot.cluster.backups.neighbors import SEPARATE
from bot.cluster.operations.evacuate import refusals
from bot.cluster.placement.start_volumes import check_volumes
from bot.cluster.pve.guests.volumes import GuestVolumes
from bot.cluster.pve.resources import LXC
from bot.cluster.pve.tasks.history import BACKUP
from bot.cluster.pve.usage import FAILED_STATES
from bot.cluster.pve.vzdump_jobs import CRON_FILE
from bot.core import overrides
from bot.core.action import Finding, Severity, blocker
from bot.core.delegate_findings import READ_FAILED, for_delegates
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text


def check(args: Args, facts: Facts) -> list[Finding]:
    backups = plan_backups(args, facts)
    findings = [finding for backup in backups for finding in _check_obstacles(backup)]
    if not findings:
        findings = [
            *_check_effects(backups),
            *check_hooks(backups),
            *check_room(backups),
            *describe_differences(backups),
            *check_protection(backups),
            *_check_dirty_bitmaps(backups),
        ]
        findings += (finding for backup in backups for finding in _check_task(backup))
    distinct = {finding.text.render("en"): finding for finding in findings}
    return overrides.with_offer(distinct.values(), "guest backup", args)


def _check_obstacles(backup: NodeBackup) -> list[Finding]:
    if findings := [finding for guest in backup.guests for finding in checks.check_node(guest)]:
        return findings
    facts, node = backup.facts, backup.node
    for fact in (facts.storages, facts.job_files, facts.pools, facts.defaults, facts.configs, facts.options):
        if node in fact.errors:
            return [blocker(refusals.NOT_KNOWN.format(node=node, what=_WHICH_SETTINGS, why=fact.errors[node]))]
    for guest in backup.guests:
        findings += [*checks.check_lock(guest)] or _check_volumes(backup, guest)
        if guest.status in FAILED_STATES:  # vzdump would resume it (VZDump/QemuServer.pm: resume_vm_after_job_start)
            findings += checks.check_responsive(guest)
        if backup.suspends(guest) and guest.id in facts.protected:
            findings.append(blocker(_PROTECTED.format(guest=guest.label), _UNPROTECT))
    activity = facts.activity.by_node.get(node)  # if it is unknown, `--lockwait 0` still refuses
    if not findings and activity and any(task.type == BACKUP for task in activity.running):
        findings.append(blocker(_BUSY.format(node=node), checks.WAIT_FOR_TASK))
    return [*findings, *_check_storage(backup)]


def _check_volumes(backup: NodeBackup, guest: Selected) -> list[Finding]:
    """Refuse a stopped guest that lacks a disk, or a VM that lacks a file: vzdump has to start it."""
    if guest.status != STOPPED or guest.entry.is_template:
        return []
    volumes = guest.volumes
    if guest.entry.kind == LXC or not backup.disks(guest):  # nothing is started
        included = {disk.volume for disk in backup.disks(guest)}
        volumes = GuestVolumes(tuple(fault for fault in volumes.faults if fault.volume in included))
    return [finding for finding in check_volumes(volumes, guest.resource, guest.label) if finding.blocks]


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


def _check_task(backup: NodeBackup) -> Iterator[Finding]:
    if backup.archives is None:
        why = backup.facts.archives.errors.get(backup.node, "")
        yield Finding(Severity.WARNING, _NOT_LISTED.format(storage=backup.storage_id, why=why))
    if labels := [guest.label for guest in backup.guests if backup.is_ambiguous(guest)]:
        yield Finding(Severity.WARNING, _MIXES.format(guests=", ".join(labels), storage=backup.storage_id), SEPARATE)
    yield from _check_frozen(backup)
    yield from _check_schedule(backup)


def _check_frozen(backup: NodeBackup) -> Iterator[Finding]:
    """Warn of a guest that an earlier task has left frozen. vzdump may copy it without thawing it."""
    if why := backup.facts.exits.errors.get(backup.node):
        yield Finding(Severity.WARNING, _THAWS_UNKNOWN.format(node=backup.node, why=why))
    exits = backup.facts.exits.by_node.get(backup.node)
    for guest in backup.guests:
        if exits and (thaw := exits.failed_thaws.get(guest.id)):
            yield from (replace(finding, level=Severity.WARNING) for finding in thaw.describe(guest.entry))


def _check_schedule(backup: NodeBackup) -> Iterator[Finding]:
    """Warn of a job that would wait for the node's backup lock. One without a guest there never takes it."""
    residents = [entry for entry in backup.facts.entries if entry.node == backup.node]
    concerned = {job.id for entry in residents for job in backup.jobs_of(entry)}
    for job in backup.jobs:
        if not job.is_enabled or not (job.id in concerned or job.has_unknown_guests):
            continue
        starts_in_s = backup.starts_in_s(job)
        if job.file == CRON_FILE or backup.node in backup.facts.schedule.errors:
            yield Finding(Severity.WARNING, _SCHEDULE_UNKNOWN.format(job=job.id, schedule=job.schedule))
        elif starts_in_s is not None and starts_in_s <= backup.duration_s:
            yield Finding(Severity.WARNING, _OVERLAPS.format(job=job.id, n=max(1, starts_in_s // 60), node=backup.node))


def _check_dirty_bitmaps(backups: Sequence[NodeBackup]) -> Iterator[Finding]:
    """Note that a running VM tracks changes since one backup only (proxmox-backup-qemu: check_last_incremental_csum)."""
    labels = []
    for backup in backups:
        for guest in backup.guests:
            is_tracked = guest.entry.kind != LXC and guest.status != STOPPED
            if is_tracked and backup.is_on_server and _has_job_on_other_namespace(backup, guest):
                labels.append(guest.label)
    if labels:
        yield Finding(Severity.NOTE, _RESETS_BITMAP.format(guests=", ".join(labels)))


def _has_job_on_other_namespace(backup: NodeBackup, guest: Selected) -> bool:
    jobs = (job for job in backup.jobs_of(guest.entry) if job.is_enabled)
    storages = (backup.storages.by_id.get(backup.storage_of(job)) for job in jobs)
    namespaces = {storage.backup_namespace for storage in storages if storage} - {None}
    return bool(namespaces) and backup.storage.backup_namespace not in namespaces


def _check_effects(backups: Sequence[NodeBackup]) -> Iterator[Finding]:
    """Say what a backup does to its guests: it freezes or suspends the running ones, and starts QEMU for a stopped VM.

    Guests with the same effect share one finding, so that a long list fits on its card.
    """
    groups: dict[str, tuple[Finding, list[str]]] = {}
    for backup in backups:
        for guest in backup.guests:
            for finding in _check_effect_on_guest(backup, guest):
                key = finding.text.format(guests="").render("en")
                _, labels = groups.setdefault(key, (finding, []))
                labels.append(guest.label)
    for finding, labels in groups.values():
        yield replace(finding, text=finding.text.format(guests=", ".join(labels)))


def _check_effect_on_guest(backup: NodeBackup, guest: Selected) -> Iterator[Finding]:
    """Yield findings whose `{guests}` is not filled in yet."""
    settings = guest_settings(guest)
    if settings is None:
        yield Finding(Severity.WARNING, _SETTINGS_UNKNOWN)
    if guest.status != STOPPED:
        yield from _check_stop_mode(backup, guest)
        if guest.entry.kind == LXC:
            yield from _check_running_container(backup, guest, settings or {})
    elif guest.entry.kind != LXC:
        yield from _check_stopped_vm(guest, settings or {})
    if excluded := ", ".join(backup.excluded_disks(guest)):
        if backup.disks(guest):
            yield Finding(Severity.NOTE, _EXCLUDED.format(disks=excluded))
        else:
            yield Finding(Severity.WARNING, _NO_DISKS.format(disks=excluded))


def _check_stop_mode(backup: NodeBackup, guest: Selected) -> Iterator[Finding]:
    """Teams choose stop mode for guests that do not survive a freeze, or whose live copy is of no use."""
    modes = {job.id: backup.mode_of(job) for job in backup.current_jobs(guest)}
    if jobs := [id_ for id_, mode in modes.items() if mode == "stop"]:
        yield Finding(Severity.WARNING, _STOP_MODE.format(source=_JOB.format(job=jobs[0])), STOP_FIRST)
    elif not modes and backup.defaults.get("mode") == "stop":
        yield Finding(Severity.WARNING, _STOP_MODE.format(source="vzdump.conf"), STOP_FIRST)


def _check_running_container(backup: NodeBackup, guest: Selected, settings: Mapping[str, str]) -> Iterator[Finding]:
    """Both modes freeze it (pve-container 6.1.10, LXC/Config.pm: __snapshot_freeze; VZDump/LXC.pm: suspend_vm)."""
    if allows_fuse(settings):
        yield Finding(Severity.WARNING, _FUSE, STOP_FIRST)
    yield Finding(Severity.WARNING, _SUSPENDS) if backup.suspends(guest) else Finding(Severity.NOTE, _FREEZES)


def _check_stopped_vm(guest: Selected, settings: Mapping[str, str]) -> Iterator[Finding]:
    """Follow qemu-server 9.2.6, QemuServer.pm: vm_start_nolock. A template starts without its devices."""
    if script := settings.get("hookscript"):
        yield Finding(Severity.WARNING, _RUNS_HOOK.format(script=script))
    devices = [key for key in settings if key.startswith("hostpci")]
    if devices and not guest.entry.is_template:
        yield Finding(Severity.WARNING, _CLAIMS_PCI.format(devices=", ".join(devices)))


_WHICH_SETTINGS = Text("the backup settings")
_BUSY = Text(
    "Another backup is running on {node}, and this one does not queue behind it",
    code="guest.backup-node-busy",
    traits=FindingTrait.NEVER_MERGED | FindingTrait.SHOWN_TO_DELEGATES,
)
_PROTECTED = Text(
    "{guest} is protected, and a backup would suspend it: its storage cannot take snapshots",
    code="guest.backup-suspends-protected",
    traits=FindingTrait.NEVER_MERGED | FindingTrait.SHOWN_TO_DELEGATES,
)
_UNPROTECT = Text(
    "Back it up in Proxmox VE, or remove it from protected_guests in the bot's configuration"
).with_web_link()
_CHOOSE = Text("Choose a storage with --storage. For backups, {node} has: {storages}")
_NO_STORAGE = Text("No storage on {node} holds backups. Add one in Proxmox VE").with_web_link()
_NO_JOB = Text(
    "No backup job gives a storage for {guests}",
    code="guest.backup-no-job",
    traits=FindingTrait.NEVER_MERGED | FindingTrait.SHOWN_TO_DELEGATES,
)
_SEVERAL_STORAGES = Text(
    "The jobs of {guests} use different storages, and {node} runs one backup task at a time",
    code="guest.backup-several-storages",
    traits=FindingTrait.NEVER_MERGED | FindingTrait.SHOWN_TO_DELEGATES,
)
_UNUSABLE = Text(
    "{node} has no enabled storage {storage} that holds backups",
    code="guest.backup-storage-unusable",
    traits=FindingTrait.NEVER_MERGED | FindingTrait.SHOWN_TO_DELEGATES,
)
_INACTIVE = Text(
    "Storage {storage} is not active on {node}",
    code="guest.backup-storage-inactive",
    traits=FindingTrait.NEVER_MERGED | FindingTrait.SHOWN_TO_DELEGATES,
)
_NOT_LISTED = for_delegates(
    Text(
        "Cannot list the backups on {storage}, so the result may be impossible to verify: {why}",
        code="guest.backup-not-listed",
        traits=FindingTrait.NEVER_MERGED,
    ),
    READ_FAILED,
)
_MIXES = Text(
    "The backup of {guests} on {storage} can be mistaken for another cluster's, which uses the same namespace and VMID",
    code="guest.backup-shared-vmid",
    traits=FindingTrait.NEVER_MERGED | FindingTrait.SHOWN_TO_DELEGATES,
)
_SCHEDULE_UNKNOWN = Text(
    "Cannot tell when job {job} ({schedule}) runs next. It would wait for this backup",
    code="guest.backup-schedule-unknown",
    traits=FindingTrait.NEVER_MERGED | FindingTrait.SHOWN_TO_DELEGATES,
)
_OVERLAPS = Text(
    "Job {job} starts in {n} min, and may have to wait on {node} for this backup. By default, it fails after 3 h",
    code="guest.backup-overlaps-job",
    traits=FindingTrait.NEVER_MERGED | FindingTrait.SHOWN_TO_DELEGATES,
)


_SETTINGS_UNKNOWN = Text(
    "Not checked: FUSE, hook script and PCI devices of {guests}",
    code="guest.backup-settings-unknown",
    traits=FindingTrait.NEVER_MERGED | FindingTrait.SHOWN_TO_DELEGATES,
)
_JOB = Text("Job {job}")
_STOP_MODE = Text(
    "{source} uses stop mode, but this backup does not stop {guests}. "
    "A running guest may be frozen instead, and its copy may be inconsistent",
    code="guest.backup-stop-mode",
    traits=FindingTrait.NEVER_MERGED | FindingTrait.SHOWN_TO_DELEGATES,
)
_FUSE = Text(
    "{guests} may use FUSE (fuse=1), so the backup's freeze can cause a deadlock",
    code="guest.backup-fuse",
    traits=FindingTrait.NEVER_MERGED | FindingTrait.SHOWN_TO_DELEGATES,
)
_SUSPENDS = Text(
    "The backup suspends {guests} while changed files are copied, because the storage cannot take snapshots",
    code="guest.backup-suspends",
    traits=FindingTrait.NEVER_MERGED | FindingTrait.SHOWN_TO_DELEGATES,
)
_FREEZES = Text(
    "The backup freezes {guests} for a moment, to take a snapshot",
    code="guest.backup-freezes",
    traits=FindingTrait.CAUTION | FindingTrait.NEVER_MERGED | FindingTrait.SHOWN_TO_DELEGATES,
)
_RUNS_HOOK = Text(
    "The backup starts {guests} in a paused state, which runs the hook script {script}",
    code="guest.backup-runs-hook",
    traits=FindingTrait.NEVER_MERGED | FindingTrait.SHOWN_TO_DELEGATES,
)
_CLAIMS_PCI = Text(
    "The backup starts {guests} in a paused state, which takes PCI devices from the host ({devices}). "
    "It fails if another VM uses them",
    code="guest.backup-claims-pci",
    traits=FindingTrait.NEVER_MERGED | FindingTrait.SHOWN_TO_DELEGATES,
)
_EXCLUDED = Text(
    "The backup of {guests} leaves out {disks}",
    code="guest.backup-excludes-disks",
    traits=FindingTrait.CAUTION | FindingTrait.NEVER_MERGED | FindingTrait.SHOWN_TO_DELEGATES,
)
_NO_DISKS = Text(
    "The backup of {guests} holds no data: it leaves out {disks}",
    code="guest.backup-without-disks",
    traits=FindingTrait.NEVER_MERGED | FindingTrait.SHOWN_TO_DELEGATES,
)
_RESETS_BITMAP = Text(
    "The next scheduled backup of {guests} reads the whole disks, because this one goes to another datastore or "
    "namespace and resets the dirty bitmap",
    code="guest.backup-resets-bitmap",
    traits=FindingTrait.NEVER_MERGED | FindingTrait.SHOWN_TO_DELEGATES,
)
_THAWS_UNKNOWN = for_delegates(
    Text(
        "Whether an earlier task has left a guest on {node} frozen was not checked: {why}",
        code="guest.backup-thaws-unknown",
        traits=FindingTrait.NEVER_MERGED,
    ),
    READ_FAILED,
)
