"""Follow the guests that `recover --abandon` has given up: until they are back, and their old volumes are gone."""

from collections.abc import Iterator
from dataclasses import replace

from bot.cluster.measures import AbandonedGuest, GuestGoal, OpenMeasures
from bot.cluster.operations.measures.observation import Observation, WantedRead
from bot.cluster.pve.guests.index import GuestEntry, GuestIndex
from bot.cluster.pve.storage.local_volumes import LocalVolumes
from bot.core.names import NodeName

# A restore holds it from its start, and deletes the config if it fails (pve-guest-common 6.0.16, AbstractConfig.pm:
# create_and_lock_config).
_CREATE_LOCK = "create"


def wanted_abandoned_reads(measures: OpenMeasures, seen: Observation) -> Iterator[WantedRead]:
    reader = next(seen.current_readers(measures), None) if measures.abandoned else None
    if reader is None:
        return
    if seen.current_copy(GuestIndex, measures) is None:
        yield GuestIndex, reader
    for entry in measures.abandoned:
        if entry.volumes and entry.source in seen.readers:
            yield LocalVolumes, entry.source


def wanted_abandoned_configs(measures: OpenMeasures, seen: Observation) -> list[NodeName]:
    """Return the old nodes that have a guest with the VMID again. Its config tells whether it uses the old volumes."""
    nodes = {entry.source for entry in measures.abandoned if entry.volumes and entry.host == entry.source}
    return [node for node in seen.readers if node in nodes and node not in seen.configs]


def with_abandoned_guests(measures: OpenMeasures, seen: Observation) -> OpenMeasures:
    index = seen.current_copy(GuestIndex, measures) if measures.abandoned else None
    if index is None:
        return measures
    entries = []
    for earlier in measures.abandoned:
        entry = _follow_volumes(_follow_guest(earlier, index.by_id.get(earlier.guest)), seen)
        if earlier.is_awaited and not entry.is_awaited and entry.should_run:
            goal = GuestGoal(entry.origin, entry.guest, NodeName(entry.host), entry.origin.at_us)
            measures = replace(measures, guest_goals=(*measures.guest_goals, goal))
        measures = _keep_from_return(measures, entry)
        is_unstarted = any(goal.origin == entry.origin and goal.guest == entry.guest for goal in measures.guest_goals)
        if entry.is_awaited or entry.volumes or is_unstarted:
            entries.append(entry)
    return _mark_newer_disks(replace(measures, abandoned=tuple(entries)))


def _mark_newer_disks(measures: OpenMeasures) -> OpenMeasures:
    left = {(entry.guest, entry.source) for entry in measures.abandoned if entry.volumes}
    disks = (replace(disk, is_abandoned=(disk.guest, disk.node) in left) for disk in measures.newer_disks)
    return replace(measures, newer_disks=tuple(disks))


def _follow_guest(entry: AbandonedGuest, guest: GuestEntry | None) -> AbandonedGuest:
    if guest is None:
        return replace(entry, host="", is_restoring=False, successor="")
    entry = replace(entry, host=guest.node, is_restoring=guest.lock == _CREATE_LOCK, successor="")
    if entry.is_restoring or not entry.is_awaited:
        return entry
    # Proxmox VE suggests the lowest free VMID for a new guest.
    if guest.name != entry.name and not entry.is_restored:
        return replace(entry, successor=guest.name or str(guest.id))
    return replace(entry, is_awaited=False)


def _follow_volumes(entry: AbandonedGuest, seen: Observation) -> AbandonedGuest:
    """Drop the volumes that are deleted or in use again, and all of them once their node is removed."""
    if entry.source not in seen.views.ids:
        return replace(entry, volumes=(), are_volumes_seen=False)
    listing = seen.read(LocalVolumes).by_node.get(entry.source)
    configs = seen.configs.get(entry.source)
    needs = configs.by_id.get(entry.guest) if configs else None
    if listing is None or (entry.host == entry.source and needs is None):
        return replace(entry, are_volumes_seen=False)
    in_use = {disk.volume for disk in needs.disks} if needs else set()
    volumes = []
    are_seen = True
    for volume in entry.volumes:
        is_listed = volume.partition(":")[0] in listing.by_storage
        exists = listing.created_s(volume) is not None
        # Just after a boot, a directory storage can be listed before its file system is mounted.
        is_deleted = is_listed and not exists and not entry.is_awaited
        if not (volume in in_use or is_deleted):
            volumes.append(volume)
            are_seen = are_seen and exists
    return replace(entry, volumes=tuple(volumes), are_volumes_seen=are_seen)


def _keep_from_return(measures: OpenMeasures, entry: AbandonedGuest) -> OpenMeasures:
    """Keep `return` from migrating the guest's successor, and from resuming its jobs, while the old volumes exist.

    A job deletes each volume on its target that it has replicated and that the config no longer names (pve-manager
    9.3.1, pvesr.pm: prepare_local_job). It fails on the others, which share no snapshot with the restored disks.
    """
    is_held = bool(entry.host and entry.volumes)
    jobs = []
    for job in measures.disabled_jobs:
        is_own = job.guest == entry.guest and job.origin.request == entry.origin.request
        jobs.append(replace(job, protects="" if is_held else entry.source) if is_own else job)
    recovered = (other for other in measures.recovered if (other.guest, other.source) != (entry.guest, entry.source))
    return replace(measures, disabled_jobs=tuple(jobs), recovered=tuple(recovered) if is_held else measures.recovered)
