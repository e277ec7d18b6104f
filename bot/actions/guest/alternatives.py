"""The alternatives that a refused backup or snapshot can offer, the best first."""

from collections.abc import Iterator
from dataclasses import replace
from typing import Any

from bot.actions.guest.backup import facts as backup
from bot.actions.guest.facts import Facts
from bot.cluster.pve.args import StorageId
from bot.cluster.room import Verdict, Write
from bot.core.alternatives import Alternative
from bot.core.i18n import Text


def list_other_storages(args: backup.Args, facts: backup.Facts) -> Iterator[Alternative]:
    """Prefer a shared storage, whose backups outlive the node, and then the one with the most free space."""
    tasks = backup.plan_backups(args, facts)
    first = tasks[0]

    def rank(id_: str) -> tuple[bool, int]:
        pool = first.pools.find(first.node, id_)
        return not first.usable_storages[id_].is_shared, -(pool.free if pool else 0)

    for id_ in sorted(first.usable_storages, key=rank):
        is_refused = all(task.storage_id == id_ for task in tasks)
        if not is_refused and all(_may_have_room(task, id_) for task in tasks):
            text = _SHARED_STORAGE if first.usable_storages[id_].is_shared else _LOCAL_STORAGE
            yield Alternative(text.format(storage=id_), replace(args, storage=StorageId(id_)))


def _may_have_room(task: backup.NodeBackup, storage: str) -> bool:
    if storage not in task.usable_storages or storage not in (task.active_storages or ()):
        return False
    (room,) = task.pools.judge([Write(task.node, storage, 0)])
    return room.verdict is not Verdict.NO_ROOM


def list_instead_of_snapshot(args: Any, _facts: Facts) -> Iterator[Alternative]:
    if args.ram:
        yield Alternative(_WITHOUT_RAM, replace(args, ram=False))
    yield Alternative(_BACKUP, backup.Args(args.guest), subcommand="backup")


_SHARED_STORAGE = Text("a backup to {storage}")
_LOCAL_STORAGE = Text("a backup to {storage}. That storage is local, so the backup is lost with its node")
_WITHOUT_RAM = Text("a snapshot without RAM")
_BACKUP = Text("a backup")
