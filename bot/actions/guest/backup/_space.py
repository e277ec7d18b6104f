"""The space that a backup needs: its archives, those of running backups, temporary copies and fleecing images."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from bot.actions.guest.backup._job_settings import effective_option, fleecing_storage, includes_excluded_paths
from bot.actions.guest.backup.facts import NodeBackup
from bot.actions.guest.facts import Selected
from bot.cluster.host.mounts import Mount
from bot.cluster.pve.resources import QEMU
from bot.cluster.pve.storages import Storage
from bot.cluster.pve.usage import StorageUsage
from bot.core.action import Finding, Severity
from bot.core.i18n import Text
from bot.core.sizes import format_bytes

_CROWDED_PERCENT = 85
_GROWTH = 1.25  # of an archive, since the last one
_CHANGED_SHARE = 0.1  # of a guest's data, which is all that Proxmox Backup Server stores again
# On these, vzdump keeps its temporary files beside the archives (pve-manager 9.2.11, VZDump.pm: exec_backup_task).
_POSIX_TYPES = frozenset({"ext3", "ext4", "nfs", "nfs4", "reiserfs", "xfs"})
_FALLBACK_TMPDIR = "/var/tmp"  # noqa: S108


def check_space(backups: Sequence[NodeBackup]) -> Iterator[Finding]:
    by_location: dict[tuple[str, str], list[NodeBackup]] = {}
    for backup in backups:
        by_location.setdefault((backup.storage_id, "" if backup.is_shared else backup.node), []).append(backup)
    for writers in by_location.values():
        yield from _check_target(writers)
    for backup in backups:
        yield from _check_temporary_copy(backup)
        yield from _check_fleecing(backup)


def _is_crowded(usage: StorageUsage, needed: float) -> bool:
    return 100 * (usage.used + needed) >= _CROWDED_PERCENT * usage.total


def _figures(usage: StorageUsage, needed: float) -> dict[str, object]:
    return {
        "percent": round(usage.percent),
        "free": format_bytes(usage.total - usage.used),
        "needed": format_bytes(needed),
    }


def _check_target(writers: Sequence[NodeBackup]) -> Iterator[Finding]:
    first = writers[0]
    id_ = first.storage_id
    usages = [usage for backup in writers if (usage := (backup.active_storages or {}).get(id_))]
    usage = next((usage for usage in usages if usage.total), None)
    if usage is None:
        # The server reports no size to a token that is limited to a namespace (proxmox-backup 3.2.4, datastore.rs).
        fix = _GRANT_AUDIT if usages and first.is_on_server else None
        yield Finding(Severity.WARNING, _SPACE_UNKNOWN.format(storage=id_), fix)
        return
    needed = sum(map(_estimate_archives, writers))
    needed += sum(_copy_size(backup) for backup in writers if _copies_to_target(backup))
    running = first.find_running()
    reserved = sum(map(_estimate_archives, running))
    if _is_crowded(usage, needed):
        yield Finding(Severity.WARNING, _CROWDS.format(storage=id_, **_figures(usage, needed)))
    elif _is_crowded(usage, needed + reserved):
        nodes = ", ".join(backup.node for backup in running)
        text = _CROWDS_TOGETHER.format(storage=id_, nodes=nodes, **_figures(usage, needed + reserved))
        yield Finding(Severity.WARNING, text.with_code(_CROWDS.code))
    elif first.is_shared and (unread := {*first.facts.running.errors, *first.facts.running_configs.errors}):
        yield Finding(Severity.WARNING, _RUNNING_UNKNOWN.format(storage=id_, nodes=", ".join(sorted(unread))))


def _estimate_archives(backup: NodeBackup) -> float:
    return sum(_estimate_archive(backup, guest) for guest in backup.guests)


def _estimate_archive(backup: NodeBackup, guest: Selected) -> float:
    archives = backup.archives.of(guest.entry) if backup.archives else []
    if not archives or includes_excluded_paths(backup, guest):
        return backup.disk_size(guest)
    return archives[0].size * (_CHANGED_SHARE if backup.is_on_server else _GROWTH)


def _copy_size(backup: NodeBackup) -> int:
    """Return the most that suspend mode copies. Each copy is removed before the next guest's turn."""
    return max((backup.disk_size(guest) for guest in backup.guests if backup.suspends(guest)), default=0)


def _find_mount(backup: NodeBackup, path: str) -> Mount | None:
    listing = backup.facts.mounts.by_node.get(backup.node)
    mounts = reversed(listing.mounts if listing else ())  # a later mount covers an earlier one
    above = [mount for mount in mounts if path and f"{path}/".startswith(mount.target.rstrip("/") + "/")]
    return max(above, key=lambda mount: len(mount.target), default=None)


def _storage_mount(backup: NodeBackup, storage: Storage) -> Mount | None:
    """Return None for a network storage that is not mounted yet, whose directory is still on the root disk."""
    path = storage.options.get("path", "")
    mount = _find_mount(backup, path)
    return mount if mount and (storage.type in {"dir", "btrfs"} or mount.target == path) else None


def _temporary_directory(backup: NodeBackup) -> str:
    """Return "" if the temporary files go beside the archives."""
    storage = backup.usable_storages[backup.storage_id]
    mount = _storage_mount(backup, storage)
    is_posix = (mount.type if mount else storage.type) in _POSIX_TYPES
    return effective_option(backup, "tmpdir") or ("" if is_posix else _FALLBACK_TMPDIR)


def _copies_to_target(backup: NodeBackup) -> bool:
    directory = _temporary_directory(backup)
    target = _storage_mount(backup, backup.usable_storages[backup.storage_id])
    return not directory or (target is not None and _find_mount(backup, directory) == target)


def _directory_usage(backup: NodeBackup, directory: str) -> StorageUsage | None:
    """Look among the node's own file systems, then among those of its storages."""
    mount = _find_mount(backup, directory)
    if mount is None:
        return None
    known = backup.facts.file_systems.by_node.get(backup.node)
    for file_system in (known.root, *known.others) if known else ():
        if mount.target in {file_system.mount, *file_system.paths}:
            blocks = file_system.blocks
            return StorageUsage(0, blocks.size_kib << 10, (blocks.size_kib - blocks.available_kib) << 10)
    for id_, usage in (backup.active_storages or {}).items():
        storage = backup.storages.by_id.get(id_)
        if storage and _storage_mount(backup, storage) == mount:
            return usage
    return None


def _check_temporary_copy(backup: NodeBackup) -> Iterator[Finding]:
    labels = [guest.label for guest in backup.guests if backup.suspends(guest)]
    if not labels:
        return
    size = _copy_size(backup)
    directory = _temporary_directory(backup)
    place = f"{backup.node}:{directory}" if directory else backup.storage_id
    yield Finding(Severity.NOTE, _COPIES.format(guests=", ".join(labels), place=place))
    if _copies_to_target(backup):
        return
    usage = _directory_usage(backup, directory)
    fix = _SET_TMPDIR.format(node=backup.node)
    if usage is None or not size:
        yield Finding(Severity.WARNING, _COPY_UNCHECKED.format(place=place))
    elif _is_crowded(usage, size):
        yield Finding(Severity.WARNING, _COPY_CROWDS.format(place=place, **_figures(usage, size)), fix)


def _check_fleecing(backup: NodeBackup) -> Iterator[Finding]:
    """Each disk gets an image of its own size, for one VM at a time (qemu-server 9.2.6, VZDump/QemuServer.pm)."""
    id_ = fleecing_storage(effective_option(backup, "fleecing"))
    vms = [guest for guest in backup.guests if guest.entry.kind == QEMU and not guest.entry.is_template]
    if not (id_ and vms):
        return
    storage = backup.storages.by_id.get(id_)
    usage = (backup.active_storages or {}).get(id_)
    if not (storage and usage and usage.total):
        yield Finding(Severity.WARNING, _SPACE_UNKNOWN.format(storage=id_))
        return
    size = max(map(backup.disk_size, vms))
    is_thick = storage.type == "lvm" or (storage.type in {"zfs", "zfspool"} and not storage.is_sparse)
    if _is_crowded(usage, size if is_thick else 0):
        yield Finding(Severity.WARNING, _FLEECING_CROWDS.format(storage=id_, node=backup.node, **_figures(usage, size)))


_SPACE_UNKNOWN = Text("The free space on {storage} is not known", code="guest.backup-space-unknown")
_CROWDS = Text(
    "Storage {storage} is {percent}% full with {free} free, and the backup may need {needed}",
    code="guest.backup-crowds-storage",
)
_GRANT_AUDIT = Text("On Proxmox Backup Server, give the storage's user or token Datastore.Audit on the datastore")
_CROWDS_TOGETHER = Text(
    "Storage {storage} is {percent}% full with {free} free. This backup and those running on {nodes} may need {needed}"
)
_RUNNING_UNKNOWN = Text(
    "Not checked: the space that the backups running on {nodes} need on {storage}", code="guest.backup-running-unknown"
)
_COPIES = Text("A temporary copy of all files of {guests} is written to {place}", code="guest.backup-temporary-copy")
_COPY_UNCHECKED = Text("Not checked: whether the temporary copy fits in {place}", code="guest.backup-tmpdir-unknown")
_COPY_CROWDS = Text(
    "{place} is {percent}% full with {free} free, and the temporary copy may need {needed}",
    code="guest.backup-crowds-tmpdir",
)
_SET_TMPDIR = Text("Set tmpdir to a directory with more space, in the job or in /etc/vzdump.conf on {node}")
_FLEECING_CROWDS = Text(
    "Storage {storage} on {node} is {percent}% full with {free} free, and fleecing may need up to {needed}",
    code="guest.backup-crowds-fleecing",
)
