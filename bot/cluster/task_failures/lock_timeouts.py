"""Find what a task was waiting for when it timed out on a lock, from the nodes' task lists alone."""

import re
from collections.abc import Iterable
from dataclasses import dataclass
from enum import Enum, auto

from bot.cluster.pve.tasks.history import BACKUP, CONSOLE_TYPES, TaskEntry
from bot.cluster.pve.tasks.operations import BY_TYPE, CLONE, CREATE, DESTROY, HA_REQUESTS, RESTORE, SHUTDOWN_TYPES
from bot.core.i18n import Text
from bot.core.names import abbreviate


class LockKind(Enum):
    GUEST = auto()
    STORAGE = auto()
    BACKUPS = auto()
    OTHER = auto()


# qemu-server 9.2.26, QemuConfig.pm and pve-container 6.1.30, LXC/Config.pm: config_file_lock.
_GUEST_LOCK = re.compile(r"can't lock file '([\w/-]*/(?:lock-(\d+)\.conf|pve-config-(\d+)\.lock))' - got timeout")
# pve-storage 9.1.26, Storage/Plugin.pm: cluster_lock_storage, and pve-cluster 9.1.17, Cluster.pm: $cfs_lock.
_SHARED_STORAGE_LOCK = re.compile(r"cfs-lock 'storage-([\w.-]+)' error: got lock request timeout")
_LOCAL_STORAGE_LOCK = re.compile(r"can't lock file '[\w/-]*/pve-storage-([\w.-]+)' - got timeout")
_BACKUP_LOCK = "can't acquire lock '/var/run/vzdump.lock' - got timeout"
_ALLOCATING = frozenset({CLONE, CREATE, RESTORE, DESTROY})
_MOVING_DISKS = frozenset({"qmmove", "move_volume", "imgdel"})


@dataclass(frozen=True)
class LockTimeout:
    """A task that did not get a lock.

    Attributes:
        name: The lock's file for a guest, or the ID of the storage.
        rivals: The tasks that use such a lock and ran meanwhile, oldest first. Proxmox VE records no holder.
    """

    task: TaskEntry
    kind: LockKind
    name: str = ""
    vmid: int | None = None
    rivals: tuple[TaskEntry, ...] = ()

    @property
    def holder(self) -> TaskEntry | None:
        """The rival that ran from before the wait until after it. A shutdown comes first, as it keeps the lock."""
        lasting = [rival for rival in self.rivals if _outlasts(rival, self.task)]
        return next(filter(is_shutdown, lasting), None) or next(iter(lasting), None)


def is_shutdown(task: TaskEntry) -> bool:
    """Return whether it holds the guest's lock throughout (QemuServer.pm: vm_stop, vm_reboot; LXC.pm: vm_reboot)."""
    return re.fullmatch(SHUTDOWN_TYPES, task.type) is not None


def examine_timeout(task: TaskEntry, error: str, tasks: Iterable[TaskEntry]) -> LockTimeout:
    """`error` is that of a lock's timeout, and `tasks` are those of the task's cluster."""
    meanwhile = sorted((other for other in tasks if _overlaps(other, task)), key=lambda other: other.started_s)
    on_node = [other for other in meanwhile if other.node == task.node]
    if match := _GUEST_LOCK.search(error):
        vmid = int(match[2] or match[3])
        rivals = [other for other in on_node if other.vmid == vmid and locks_guest(other)]
        return LockTimeout(task, LockKind.GUEST, match[1], vmid, tuple(rivals))
    for pattern, candidates in ((_SHARED_STORAGE_LOCK, meanwhile), (_LOCAL_STORAGE_LOCK, on_node)):
        if match := pattern.search(error):
            return LockTimeout(task, LockKind.STORAGE, match[1], rivals=tuple(filter(_changes_volumes, candidates)))
    if _BACKUP_LOCK in error:
        return LockTimeout(task, LockKind.BACKUPS, rivals=tuple(other for other in on_node if other.type == BACKUP))
    return LockTimeout(task, LockKind.OTHER)


def locks_guest(task: TaskEntry) -> bool:
    """Leave out a backup too, which only sets `lock: backup` and so causes another error."""
    return task.type not in {BACKUP, *CONSOLE_TYPES, *HA_REQUESTS}


def is_of_guest_lock(error: str) -> bool:
    return _GUEST_LOCK.search(error) is not None


def _changes_volumes(task: TaskEntry) -> bool:
    return BY_TYPE.get(task.type) in _ALLOCATING or task.type in _MOVING_DISKS


def _overlaps(other: TaskEntry, task: TaskEntry) -> bool:
    has_ended_before = other.ended_s is not None and other.ended_s <= task.started_s
    return other.upid != task.upid and other.started_s < (task.ended_s or 0) and not has_ended_before


def _outlasts(rival: TaskEntry, task: TaskEntry) -> bool:
    has_only_waited = is_of_guest_lock(rival.status)
    has_ended_first = rival.ended_s is not None and rival.ended_s < (task.ended_s or 0)
    return rival.started_s <= task.started_s and not (has_only_waited or has_ended_first)


def describe_timeout(timeout: LockTimeout) -> Text:
    """Say what the task waited for. It can name other guests, so it is not for delegates."""
    holder = timeout.holder
    if timeout.kind is LockKind.STORAGE and timeout.rivals:
        names = abbreviate([*dict.fromkeys(map(name_task, timeout.rivals))])
        return _CROWDED_STORAGE.format(storage=timeout.name, n=len(timeout.rivals), tasks=names)
    if timeout.kind is LockKind.STORAGE:
        return _LOCKED_STORAGE.format(storage=timeout.name)
    if holder is None:
        return _UNKNOWN_HOLDER
    return (_STILL_BEHIND if holder.is_running else _WAS_BEHIND).format(holder=name_task(holder))


def name_task(task: TaskEntry) -> str:
    return f"{task.type} {task.id}".strip()


_CROWDED_STORAGE = Text(
    "Only one task at a time gets the lock of storage {storage}, and {n} {n:other|others} ran meanwhile ({tasks}). "
    "Run fewer at once"
)
_LOCKED_STORAGE = Text(
    "No listed task explains why storage {storage} was locked. Check that it responds, then repeat the task"
)
_STILL_BEHIND = Text("It waited for a lock while {holder} ran, which has not ended")
_WAS_BEHIND = Text("It waited for a lock while {holder} ran. That task has ended, so this one can be repeated")
_UNKNOWN_HOLDER = Text("No listed task explains why the lock was held")
