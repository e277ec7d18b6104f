"""The archives on the backup storages. Every enabled job has run on schedule, and has kept its last few runs."""

import time
from collections.abc import Iterator
from dataclasses import dataclass

from bot.cluster.pve.vzdump_jobs import parse_jobs
from bot.core.units import DAY_S, HOUR_S
from bot.demo.cluster.model.backup_task import GuestImage
from bot.demo.cluster.model.state import ClusterState

ARCHIVE_GIB = 3
_STARTS_S = 2 * HOUR_S  # the time of day of the demo's job, in UTC
_KEPT_RUNS = 3


@dataclass(frozen=True)
class Archive:
    storage: str
    image: GuestImage
    taken_s: int
    is_manual: bool = False
    is_protected: bool = False

    @property
    def name(self) -> str:
        guest = self.image.guest
        date = time.strftime("%Y_%m_%d-%H_%M_%S", time.gmtime(self.taken_s))
        return f"vzdump-{guest.kind}-{guest.id}-{date}.{'vma' if guest.kind == 'qemu' else 'tar'}.zst"

    @property
    def volume(self) -> str:
        return f"{self.storage}:backup/{self.name}"


def take_image(state: ClusterState, vmid: int, node: str) -> GuestImage:
    """Return what a backup on `node` would hold now."""
    return GuestImage(state.layout.guest(vmid), state.disks.writes_of(vmid).get(node, frozenset({0})))


def list_archives(state: ClusterState, node: str, storage: str, clock: float) -> list[Archive]:
    """Return the storage's archives as `node` sees them, oldest first. They outlive their guests."""
    archives = [*_list_scheduled(state, node, storage, clock), *_list_manual(state, node, storage)]
    return sorted(archives, key=lambda archive: archive.taken_s)


def find_archive(state: ClusterState, node: str, volume: str, clock: float) -> Archive | None:
    archives = list_archives(state, node, volume.partition(":")[0], clock)
    return next((archive for archive in archives if archive.volume == volume), None)


def _list_scheduled(state: ClusterState, node: str, storage: str, clock: float) -> Iterator[Archive]:
    """Yield the nightly backups, which hold each guest as it was created or restored."""
    pve = state.pve_of(node)
    jobs = [job for job in parse_jobs(dict(pve.files).get("jobs.cfg", "")) if job.is_enabled and job.storage == storage]
    last_run_s = (int(clock) - _STARTS_S - 1800) // DAY_S * DAY_S + _STARTS_S
    homes = dict(pve.homes)
    for vmid, latest in state.layout.all_guests.items():
        for run in range(_KEPT_RUNS):
            taken_s = last_run_s - run * DAY_S + vmid % 10 * 120
            is_restored = 0 < latest.restored_s <= taken_s and not latest.is_empty
            guest = latest if is_restored else state.layout.created_guests.get(vmid)
            has_existed = guest and (vmid in homes or guest.node in pve.nodes)
            if guest and has_existed and any(job.selects(vmid, guest.pool) for job in jobs):
                yield Archive(storage, GuestImage(guest), taken_s)


def _list_manual(state: ClusterState, node: str, storage: str) -> Iterator[Archive]:
    for task in state.backup_tasks:
        if task.storage != storage or (storage == "local" and task.node != node):
            continue
        images = {image.guest.id: image for image in task.images}
        for vmid in task.finished:
            image = images.get(vmid) or GuestImage(state.layout.guest(vmid))
            yield Archive(storage, image, task.started_s, is_manual=True, is_protected=task.is_protected)
