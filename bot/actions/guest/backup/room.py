"""What a backup writes: its archives, temporary copies and fleecing images, beside the backups that are running."""

from collections.abc import Iterator, Sequence
from dataclasses import replace

from bot.actions.guest import claims as guest_claims
from bot.actions.guest.backup.facts import NodeBackup
from bot.actions.guest.backup.job_settings import effective_option, fleecing_storage, includes_excluded_paths
from bot.actions.guest.facts import Selected
from bot.cluster.host.mounts import Mount
from bot.cluster.pve.resources import QEMU
from bot.cluster.pve.storage.snapshot_support import is_thick
from bot.cluster.pve.storage.space import Pool, StorageSpace
from bot.cluster.pve.storage.storages import Storage
from bot.cluster.room import Pools, Room, Verdict, Write
from bot.core.action import Finding, Severity, blocker
from bot.core.claims import Claims
from bot.core.delegate_findings import READ_FAILED, for_delegates
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text, join_texts
from bot.core.overrides import SPACE, accepts

_GROWTH = 1.25  # of an archive, since the last one
_CHANGED_SHARE = 0.02  # of a guest's disks, which is all that Proxmox Backup Server stores again
# On these, vzdump keeps its temporary files beside the archives (pve-manager 9.2.11, VZDump.pm: exec_backup_task).
_POSIX_TYPES = frozenset({"ext3", "ext4", "nfs", "nfs4", "reiserfs", "xfs"})
_FALLBACK_TMPDIR = "/var/tmp"  # noqa: S108


def check_room(backups: Sequence[NodeBackup]) -> Iterator[Finding]:
    pools = _pools_with_directories(backups)
    writes = [write for backup in backups for write in _list_writes(backup)]
    # The bot's running backups only add archives. A job may prune as much as it writes, so it only warns.
    own: list[Write] = []
    others: list[Write] = []
    for backup in {backup.storage_id: backup for backup in backups}.values():
        for running in () if backup.is_on_s3 else backup.find_running():
            archives = Write(backup.node, backup.storage_id, _estimate_archives(running))
            (own if running.is_by_bot else others).append(archives)
    rooms = zip(pools.judge([*writes, *own]), pools.judge([*writes, *own, *others]), strict=True)
    for room, at_most in rooms:
        yield from _check_pool(backups, room, at_most)
    for backup in backups:
        yield from _describe_doubts(backup)


def _check_pool(backups: Sequence[NodeBackup], room: Room, at_most: Room) -> Iterator[Finding]:
    backup = next(backup for backup in backups if backup.node == room.node)
    is_target = backup.storage_id in room.storages
    is_copy = not is_target and _copy_place(backup) in room.storages
    what = _ARCHIVES if is_target else _COPY if is_copy else _FLEECING
    if is_target and (nodes := ", ".join(running.node for running in backup.find_running())):
        what = _WITH_RUNNING.format(nodes=nodes)
    if room.verdict is Verdict.NO_ROOM:
        fix = _SET_TMPDIR.format(node=room.node) if is_copy else room.advise()
        if is_target:
            doubts = [_MAY_BE_S3] if backup.is_on_s3 is None else []
            fix = join_texts((*doubts, fix, _CHOOSE_ANOTHER), ". ")
        yield blocker(_NO_ROOM.format(what=what, why=room.describe()), fix, override=SPACE)
    elif room.verdict is Verdict.UNKNOWN:
        # The server reports no size to a token that is limited to a namespace (proxmox-backup 3.2.4, datastore.rs).
        lacks_privilege = is_target and backup.is_on_server and backup.storage_id in (backup.active_storages or ())
        yield Finding(Severity.WARNING, _UNKNOWN.format(why=room.describe()), _GRANT_AUDIT if lacks_privilege else None)
    elif at_most.verdict is not Verdict.FITS:
        yield Finding(Severity.WARNING, _TIGHT.format(what=what, why=at_most.describe()))


def _describe_doubts(backup: NodeBackup) -> Iterator[Finding]:
    if labels := [guest.label for guest in backup.guests if backup.suspends(guest)]:
        directory = _temporary_directory(backup)
        place = f"{backup.node}:{directory}" if directory else backup.storage_id
        yield Finding(Severity.NOTE, _COPIES.format(guests=", ".join(labels), place=place))
        if not _copy_size(backup):
            yield Finding(Severity.WARNING, _COPY_UNCHECKED.format(place=place))
    unread = {*backup.facts.running.errors, *backup.facts.running_configs.errors}
    if unread and backup.is_shared:
        nodes = ", ".join(sorted(unread))
        yield Finding(Severity.WARNING, _RUNNING_UNKNOWN.format(storage=backup.storage_id, nodes=nodes))


def guarded_writes(backup: NodeBackup) -> list[Write]:
    """Return the writes that the node's guard judges again. A recheck keeps the approved sizes, since data grows."""
    rechecked = backup.facts.rechecked_guests
    if rechecked.guests:
        return [write for write in rechecked.backup_writes if write.node == backup.node]
    if accepts(backup.args.accept, SPACE):
        return []
    measured = backup.facts.space.by_node.get(backup.node, StorageSpace())
    return [write for write in _list_writes(backup) if write.storage in {*backup.storages.by_id, *measured.pools}]


def with_claimed_space(claims: Claims, backup: NodeBackup) -> Claims:
    """Claim the target, and the places of the temporary copy and the fleecing images."""
    places = {write.storage for write in _list_writes(backup)}
    return guest_claims.with_space(
        claims, backup.facts.model, _pools_with_directories([backup]), backup.node, fills=places
    )


def _list_writes(backup: NodeBackup) -> Iterator[Write]:
    if not backup.is_on_s3:  # a bucket has no size, and the server's cache makes room by itself
        yield Write(backup.node, backup.storage_id, _estimate_archives(backup))
    if any(map(backup.suspends, backup.guests)):
        yield Write(backup.node, _copy_place(backup), _copy_size(backup))
    # Each disk gets an image of its own size, for one VM at a time (qemu-server 9.2.6, VZDump/QemuServer.pm).
    id_ = fleecing_storage(effective_option(backup, "fleecing"))
    vms = [guest for guest in backup.guests if guest.entry.kind == QEMU and not guest.entry.is_template]
    if id_ and vms:
        storage = backup.storages.by_id.get(id_)
        yield Write(backup.node, id_, max(map(backup.disk_size, vms)) if storage and is_thick(storage) else 0)


def _estimate_archives(backup: NodeBackup) -> int:
    return sum(_estimate_archive(backup, guest) for guest in backup.guests)


def _estimate_archive(backup: NodeBackup, guest: Selected) -> int:
    archives = backup.archives.of(guest.entry) if backup.archives else []
    if not archives or backup.is_ambiguous(guest) or includes_excluded_paths(backup, guest):
        return backup.data_size(guest)
    return int(archives[0].size * (_CHANGED_SHARE if backup.is_on_server else _GROWTH))


def _copy_size(backup: NodeBackup) -> int:
    """Return the most that suspend mode copies. Each copy is removed before the next guest's turn."""
    return max((backup.data_size(guest) for guest in backup.guests if backup.suspends(guest)), default=0)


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
    mount = _storage_mount(backup, backup.storage)
    is_posix = (mount.type if mount else backup.storage.type) in _POSIX_TYPES
    return effective_option(backup, "tmpdir") or ("" if is_posix else _FALLBACK_TMPDIR)


def _copy_place(backup: NodeBackup) -> str:
    """Return the directory of the temporary copy or, if that was not measured, a storage on its file system."""
    directory = _temporary_directory(backup)
    if not directory:
        return backup.storage_id
    mount = _find_mount(backup, directory)
    if mount is None or directory in backup.facts.space.by_node.get(backup.node, StorageSpace()).pools:
        return directory
    for id_ in (backup.storage_id, *(backup.active_storages or ())):
        storage = backup.storages.by_id.get(id_)
        if storage and _storage_mount(backup, storage) == mount:
            return id_
    return directory


def _pools_with_directories(backups: Sequence[NodeBackup]) -> Pools:
    """Add a job's `tmpdir`, if it is on one of the node's own file systems."""
    pools = backups[0].pools
    measured = dict(pools.measured)
    for backup in backups:
        directory = _temporary_directory(backup)
        if pool := _find_system_pool(backup, directory):
            space = measured.get(backup.node, StorageSpace())
            measured[backup.node] = replace(space, pools={directory: pool, **space.pools})
    return replace(pools, measured=measured)


def _find_system_pool(backup: NodeBackup, directory: str) -> Pool | None:
    mount = _find_mount(backup, directory)
    known = backup.facts.file_systems.by_node.get(backup.node)
    if mount is None or known is None:
        return None
    for file_system in (known.root, *known.others):
        if mount.target in {file_system.mount, *file_system.paths}:
            blocks = file_system.blocks
            return Pool(file_system.device, blocks.size_kib << 10, max(0, blocks.available_kib) << 10)
    return None


_ARCHIVES = Text("the backup")
_WITH_RUNNING = Text("the backup and those running on {nodes}")
_COPY = Text("the backup's temporary copy")
_FLEECING = Text("the backup's fleecing images")
_NO_ROOM = Text(
    "There is no room for {what}: {why}",
    code="guest.backup-no-space",
    traits=FindingTrait.NEVER_MERGED | FindingTrait.SHOWN_TO_DELEGATES,
)
_TIGHT = Text(
    "There is little room for {what}: {why}",
    code="guest.backup-crowds-storage",
    traits=FindingTrait.NEVER_MERGED | FindingTrait.SHOWN_TO_DELEGATES,
)
_UNKNOWN = for_delegates(
    Text(
        "Not checked: the room for the backup. {why}",
        code="guest.backup-space-unknown",
        traits=FindingTrait.NEVER_MERGED,
    ),
    READ_FAILED,
)
_CHOOSE_ANOTHER = Text("--storage chooses another storage")
_MAY_BE_S3 = Text("If the datastore is on S3, these figures are only those of its local cache")
_GRANT_AUDIT = Text("On Proxmox Backup Server, give the storage's user or token Datastore.Audit on the datastore")
_RUNNING_UNKNOWN = Text(
    "Not checked: the space that the backups running on {nodes} need on {storage}",
    code="guest.backup-running-unknown",
    traits=FindingTrait.NEVER_MERGED | FindingTrait.SHOWN_TO_DELEGATES,
)
_COPIES = Text(
    "A temporary copy of all files of {guests} is written to {place}",
    code="guest.backup-temporary-copy",
    traits=FindingTrait.CAUTION | FindingTrait.NEVER_MERGED | FindingTrait.SHOWN_TO_DELEGATES,
)
_COPY_UNCHECKED = Text(
    "Not checked: whether the temporary copy fits in {place}",
    code="guest.backup-tmpdir-unknown",
    traits=FindingTrait.NEVER_MERGED | FindingTrait.SHOWN_TO_DELEGATES,
)
_SET_TMPDIR = Text("Set tmpdir to a directory with more space, in the job or in /etc/vzdump.conf on {node}")
