"""Check for guests that an interrupted backup left locked."""

from __future__ import annotations

from collections.abc import Iterator, Mapping

from bot.cluster.packages.summaries import abbreviate
from bot.cluster.pve.guest_index import GuestIndex
from bot.cluster.pve.task_history import BACKUP, TaskHistory
from bot.core.action import Finding, Severity, Subject
from bot.core.i18n import Text
from bot.core.names import NodeName

_SETTLE_S = 60  # the locks and the tasks are not read at the same moment


def check_backup_locks(index: GuestIndex | None, histories: Mapping[NodeName, TaskHistory]) -> Iterator[Finding]:
    """Yield one finding per node. Nothing is concluded for a node whose tasks are unknown."""
    stale: dict[NodeName, list[int]] = {}
    for guest in index.by_id.values() if index else ():
        if (
            guest.lock == "backup"
            and (node := NodeName(guest.node)) in histories
            and not _may_be_backed_up(guest.id, histories[node])
        ):
            stale.setdefault(node, []).append(guest.id)
    for node, vmids in stale.items():
        yield Finding(
            Severity.WARNING,
            STALE_LOCK.format(n=len(vmids), guests=abbreviate([*map(str, vmids)], 10), node=node),
            UNLOCK.format(n=len(vmids), vmid=vmids[0]),
            command=f"guest unlock {vmids[0]}",
            subject=Subject((node,), tuple(vmids)),
        )


def _may_be_backed_up(vmid: int, history: TaskHistory) -> bool:
    return any(
        task.type == BACKUP
        and task.vmid in {None, vmid}
        and (task.ended_s is None or history.asked_at_s - task.ended_s < _SETTLE_S)
        for task in history.tasks
    )


STALE_LOCK = Text(
    "{n:Guest|Guests} {guests} on {node} {n:is|are} locked for a backup, but no backup task is running. "
    "The lock prevents starts, migrations and further backups",
    code="guest.stale-backup-lock",
)
UNLOCK = Text("To clear {n:the|the first} lock: /pve-cluster guest unlock {vmid}")
