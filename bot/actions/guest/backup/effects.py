"""What a backup does to its guests: it freezes or suspends the running ones, and starts QEMU for a stopped VM."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace

from bot.actions.guest.backup.facts import NodeBackup, guest_settings
from bot.actions.guest.facts import Selected
from bot.actions.guest.freezing import STOP_FIRST, allows_fuse
from bot.actions.guest.reads import STOPPED
from bot.cluster.pve.resources import LXC
from bot.core.action import Finding, Severity
from bot.core.i18n import Text


def check_effects(backups: Sequence[NodeBackup]) -> Iterator[Finding]:
    """Name the guests with the same effect in one finding, so that a long list fits on its card."""
    groups: dict[str, tuple[Finding, list[str]]] = {}
    for backup in backups:
        for guest in backup.guests:
            for finding in _check_guest(backup, guest):
                key = finding.text.format(guests="").render("en")
                _, labels = groups.setdefault(key, (finding, []))
                labels.append(guest.label)
    for finding, labels in groups.values():
        yield replace(finding, text=finding.text.format(guests=", ".join(labels)))


def _check_guest(backup: NodeBackup, guest: Selected) -> Iterator[Finding]:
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


_SETTINGS_UNKNOWN = Text(
    "Not checked: FUSE, hook script and PCI devices of {guests}", code="guest.backup-settings-unknown"
)
_JOB = Text("Job {job}")
_STOP_MODE = Text(
    "{source} uses stop mode, but this backup does not stop {guests}. "
    "A running guest may be frozen instead, and its copy may be inconsistent",
    code="guest.backup-stop-mode",
)
_FUSE = Text("{guests} may use FUSE (fuse=1), so the backup's freeze can cause a deadlock", code="guest.backup-fuse")
_SUSPENDS = Text(
    "The backup suspends {guests} while changed files are copied, because the storage cannot take snapshots",
    code="guest.backup-suspends",
)
_FREEZES = Text("The backup freezes {guests} for a moment, to take a snapshot", code="guest.backup-freezes")
_RUNS_HOOK = Text(
    "The backup starts {guests} in a paused state, which runs the hook script {script}", code="guest.backup-runs-hook"
)
_CLAIMS_PCI = Text(
    "The backup starts {guests} in a paused state, which takes PCI devices from the host ({devices}). "
    "It fails if another VM uses them",
    code="guest.backup-claims-pci",
)
_EXCLUDED = Text("The backup of {guests} leaves out {disks}", code="guest.backup-excludes-disks")
_NO_DISKS = Text("The backup of {guests} holds no data: it leaves out {disks}", code="guest.backup-without-disks")
