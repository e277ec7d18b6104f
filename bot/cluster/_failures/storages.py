"""Find the storage that a task's ID or error names."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping

from bot.cluster.pve.storages import Storage
from bot.cluster.pve.task_history import TaskEntry


def find_named_storage(task: TaskEntry, error: str, storages: Mapping[str, Storage]) -> str:
    """Return its ID, or "". The longest match wins, because one storage may lie inside another."""
    own_id = task.id.rpartition("@")[2]  # imgdel and prunebackups have [VMID@]STORAGE
    if own_id in storages and not task.type.startswith(("srv", "cluster")):
        return own_id
    matches = []
    for id_, storage in storages.items():
        for pattern in _patterns(id_, storage):
            matches += [(len(match[0]), id_) for match in re.finditer(rf"(?<![\w./-]){pattern}", error)]
    return max(matches)[1] if matches else ""


def _patterns(id_: str, storage: Storage) -> Iterator[str]:
    name, end = re.escape(id_), r"(?![\w.-])"
    yield rf"storage[ -]['\"]?{name}{end}"
    yield rf"{name}:(?:\w+/|(?:vm|base|subvol)-| error)"
    yield re.escape(storage.options.get("path", "").rstrip("/") or f"/mnt/pve/{id_}") + end
    if group := storage.options.get("vgname"):
        yield rf"(?i:volume group) ['\"]{re.escape(group)}['\"]"
    if pool := group or storage.options.get("pool"):
        yield rf"(?:/dev/(?:zvol/)?|/)?{re.escape(pool)}/(?:vm-|base|subvol-|snap_)"
    if thin_pool := storage.options.get("thinpool"):
        yield re.escape(f"{group}/{thin_pool}") + end
