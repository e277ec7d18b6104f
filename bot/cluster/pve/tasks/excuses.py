"""Recognize the failed tasks that by themselves blame no storage, node or guest.

The messages are those of Proxmox VE 9.2. Any other error is a fault.
"""

import re
from enum import StrEnum

from bot.cluster.pve.tasks.history import BACKUP, TaskEntry
from bot.cluster.pve.tasks.operations import BY_TYPE, CLONE, CREATE, DOWNLOAD, RESTORE


class Excuse(StrEnum):
    """`REFUSED` includes typing errors. `DIED` is a task that left no result, usually because its node went down.

    `LOCKED` is a timeout on a lock. Any fault lies with the holder, for which `task_failures.lock_timeouts` looks.
    """

    ABORTED = "aborted"
    REFUSED = "refused"
    DIED = "died"
    LOCKED = "locked"


_ABORTED = re.compile(r"interrupted by (?:unexpected )?signal|received interrupt|^broken pipe$")
# vzdump also exits without a result if it gets no lock (pve-manager, API2/VZDump.pm).
_DIED = re.compile(r"(?:unexpected status|got unexpected control message|unable to read tail)(?!.*acquire lock)")
_NOTHING_TO_DO = re.compile(
    r"^(?:VM|CT) \d+ (?:already|not|is not) running$|^container '\d+' not running!$"
    r"|Configuration file 'nodes/[^']+' does not exist|unable to find (?:configuration file for VM|VM ')"
)
_LOCK_TIMEOUT = re.compile(r"can't (?:lock file|acquire lock) '[^']+' - got timeout|got lock request timeout")
_BUSY = re.compile(r"\b(?:VM|CT) is locked \(|can't acquire lock '/var/run/vzdump\.lock'")
_IMPOSSIBLE = re.compile(
    r"feature is not (?:available|supported)|protection mode enabled|\b(?:is|start) a template"
    r"|shrinking disks is not supported|unable to shrink disk size|is running - destroy failed"
    r"|snapshot (?:name )?'[^']+' (?:already used|does not exist$)|is not most recent snapshot"
    r"|(?:VM|CT) \d+ already exists|you can't move to the same storage with same format"
)
_WRONG_STORAGE = re.compile(
    r"storage '[^']+' (?:does not exist|does not support|is disabled|is not available on node)"
    r"|can't use storage (?:type )?'|(?:dump|tmp)dir '[^']+' does not exist"
)


def find_excuse(task: TaskEntry, error: str, *, is_scheduled: bool = False) -> Excuse | None:
    """Return why the error blames nothing, or None for a fault. Nobody is there to see a scheduled job being refused."""
    if _DIED.match(error):
        return Excuse.DIED
    if is_scheduled:
        return None
    if _ABORTED.search(error):
        return Excuse.ABORTED
    if _LOCK_TIMEOUT.search(error):
        return Excuse.LOCKED
    is_refused = had_nothing_to_do(error) or _BUSY.search(error) or _IMPOSSIBLE.search(error)
    return Excuse.REFUSED if is_refused or _was_given_wrong_storage(task, error) else None


def had_nothing_to_do(error: str) -> bool:
    """Return whether the guest was already in the requested state, or not on that node."""
    return _NOTHING_TO_DO.search(error) is not None


def _was_given_wrong_storage(task: TaskEntry, error: str) -> bool:
    """Return whether a person chose the storage. One that the guest's configuration names is no typing error."""
    if task.type == BACKUP:  # the task's status is about its target, and the log about the guests' disks
        return _WRONG_STORAGE.search(task.status) is not None
    is_given = BY_TYPE.get(task.type) in {CREATE, RESTORE, CLONE, DOWNLOAD} or task.type in {"qmmove", "move_volume"}
    return is_given and _WRONG_STORAGE.search(error) is not None
