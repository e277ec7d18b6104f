"""Observe which recovered guests use outdated disks, and where their newer data is. `health.storage.outdated` reports it."""

from collections.abc import Iterator, Sequence
from dataclasses import replace

from bot.cluster.ha.status import Lrms
from bot.cluster.impact.found_disks import DiskListings, FoundDisks, needed_disks
from bot.cluster.measures import DiskCheck, NewerDisk, OpenMeasures, OutdatedDisks, RecoveredGuest
from bot.cluster.operations.measures.observation import Observation, WantedRead
from bot.cluster.operations.measures.observed_disks import has_synced
from bot.cluster.overwrites import find_disk
from bot.cluster.pve.guests.needs import Disk, GuestNeeds
from bot.cluster.pve.storage.local_volumes import LocalVolumes
from bot.cluster.pve.storage.replicas import ReplicaSnapshots
from bot.cluster.pve.storage.replication import Replication, ReplicationStates
from bot.cluster.pve.storage.storages import Storages
from bot.cluster.pve.tasks.running import Tasks
from bot.cluster.pve.usage import ClusterUsage
from bot.core.names import NodeName
from bot.core.units import SECOND_US


def wanted_configs(measures: OpenMeasures, seen: Observation) -> list[NodeName]:
    """Return the nodes whose guests' configurations have yet to be read. A healthy cluster has none."""
    nodes = {entry.target for entry in _find_unchecked(measures, seen)}
    guest_nodes = _guest_nodes(measures, seen) or {}
    for disk in measures.newer_disks:
        if disk.outdated and guest_nodes.get(disk.guest) == disk.node:
            nodes.add(disk.node)
    return [node for node in seen.current_readers(measures) if node in nodes and node not in seen.configs]


def wanted_outdated_reads(measures: OpenMeasures, seen: Observation) -> Iterator[WantedRead]:
    """Ask for the listings only once a guest is known to have local disks."""
    reader = next(seen.current_readers(measures), None)
    if reader is None:
        return
    for entry in _find_unchecked(measures, seen):
        yield Storages, reader
        if _local_disks(entry, measures, seen):
            yield from ((fact, reader) for fact in (Replication, Lrms, Tasks))
            yield from ((fact, entry.target) for fact in (LocalVolumes, ReplicationStates))
            yield from ((ReplicaSnapshots, node) for node in seen.readers)
    for disk in measures.newer_disks:
        if disk.outdated:
            yield Tasks, reader
            if disk.home in seen.readers:
                yield LocalVolumes, disk.home


def with_outdated_disks(measures: OpenMeasures, seen: Observation) -> OpenMeasures:
    """Follow the guests on outdated disks, and judge the disks of each newly recovered guest."""
    guest_nodes = _guest_nodes(measures, seen)
    if guest_nodes is None:
        return measures
    for vmid, disks in measures.outdated_guests().items():
        home = guest_nodes.get(vmid)
        remaining = _follow(disks, NodeName(home), seen) if home else []
        others = [disk for disk in measures.newer_disks if disk not in disks]
        measures = replace(measures, newer_disks=(*others, *remaining))
    for entry in _find_unchecked(measures, seen):
        measures = _with_verdict(entry, measures, seen)
    return measures


def _guest_nodes(measures: OpenMeasures, seen: Observation) -> dict[int, str] | None:
    if not (measures.recovered or measures.newer_disks):
        return None
    usage = seen.current_copy(ClusterUsage, measures)
    return {vmid: guest.node for vmid, guest in usage.guests.items()} if usage else None


def _find_unchecked(measures: OpenMeasures, seen: Observation) -> list[RecoveredGuest]:
    unchecked = [entry for entry in measures.recovered if entry.disk_check is not DiskCheck.DONE]
    readers = set(seen.current_readers(measures)) if unchecked else set()
    return [entry for entry in unchecked if entry.target in readers]


def _config_of(vmid: int, node: NodeName, seen: Observation) -> GuestNeeds | None:
    configs = seen.configs.get(node)
    return configs.by_id.get(vmid) if configs else None


def _local_disks(entry: RecoveredGuest, measures: OpenMeasures, seen: Observation) -> list[Disk] | None:
    """Return the local disks from which the guest starts, or None if they were not read."""
    config = _config_of(entry.guest, entry.target, seen)
    storages = seen.current_copy(Storages, measures)
    if config is None or storages is None:
        return None
    local = []
    for disk in config.disks:
        storage = storages.by_id.get(disk.storage)
        if storage and not (storage.is_shared or disk.is_cdrom):
            local.append(disk)
    return needed_disks(local)


def _with_verdict(entry: RecoveredGuest, measures: OpenMeasures, seen: Observation) -> OpenMeasures:
    disks = _local_disks(entry, measures, seen)
    if disks is None:
        return measures
    if not disks:
        return _with_check(measures, entry, DiskCheck.DONE)
    found = _describe_found(entry, disks, measures, seen)
    if found is None:
        return _with_check(measures, entry, DiskCheck.UNKNOWN)
    old = found.old_volumes()
    if old and old.unknown:
        return _with_check(measures, entry, DiskCheck.UNKNOWN)
    if old:
        outdated = OutdatedDisks(old.volumes, found.moved_s, found.lost)
        for node in _find_holders(found, seen):
            measures = _with_holder(measures, entry, node, outdated)
    return _with_check(measures, entry, DiskCheck.DONE)


def _describe_found(
    entry: RecoveredGuest, disks: Sequence[Disk], measures: OpenMeasures, seen: Observation
) -> FoundDisks | None:
    """Return None until the reads are complete. A failed listing is left to `FoundDisks`, which may not need it."""
    config = _config_of(entry.guest, entry.target, seen)
    storages = seen.current_copy(Storages, measures)
    replication = seen.current_copy(Replication, measures)
    snapshots = seen.read(ReplicaSnapshots)
    asked = {*snapshots.by_node, *snapshots.errors}
    if config is None or storages is None or replication is None or not asked.issuperset(seen.readers):
        return None
    listings = DiskListings(
        storages=storages,
        replication=replication,
        states=seen.read(ReplicationStates),
        snapshots=snapshots,
        volumes=seen.read(LocalVolumes),
        replaced_s=(seen.read(Tasks).any or Tasks()).replaced_s,
    )
    return FoundDisks(
        listings,
        vmid=entry.guest,
        created_s=config.created_s,
        disks=disks,
        node=entry.target,
        lost=entry.disk_holder,
        moved_s=entry.origin.at_us // SECOND_US,
        last_seen_s=_date_failure(entry, disks, listings, measures, seen),
    )


def _date_failure(
    entry: RecoveredGuest, disks: Sequence[Disk], listings: DiskListings, measures: OpenMeasures, seen: Observation
) -> int:
    """Return the last sign of life of the guest's former node. The bot may notice a recovery long after it."""
    moved_s = entry.origin.at_us // SECOND_US
    recorded_s = find_disk(measures.newer_disks, entry.guest, entry.disk_holder).last_seen_s
    written_s = max((seen.status_times(reader).get(entry.disk_holder, 0) for reader in seen.readers), default=0)
    if recorded_s or 0 < written_s <= moved_s:
        return recorded_s or written_s
    # The node has written since its return, so only its last sync of the guest dates the failure.
    synced_s: list[int] = []
    for disk in disks:
        synced_s.extend(snapshot.at_s for snapshot in listings.replica_snapshots(entry.disk_holder, entry.guest, disk))
    return min(max(synced_s, default=moved_s), moved_s)


def _find_holders(found: FoundDisks, seen: Observation) -> list[NodeName]:
    """Return the failed node and those with a current replica. A job's target that cannot be asked may have one."""
    listings = found.listings
    holders = [found.lost, *found.replica_nodes(seen.readers)]
    for job in listings.replication.jobs:
        target = NodeName(job.target_from(found.node) or found.lost)
        if job.guest == found.vmid and target not in listings.snapshots.by_node:
            holders.append(target)
    return list(dict.fromkeys(holders))


def _with_holder(
    measures: OpenMeasures, entry: RecoveredGuest, node: NodeName, outdated: OutdatedDisks
) -> OpenMeasures:
    recorded = [disk for disk in measures.disks_on(node) if disk.guest == entry.guest]
    disk = recorded[0] if recorded else NewerDisk(entry.origin, entry.guest, node, entry.target, name=entry.name)
    if disk.is_given_up:
        return measures
    others = [other for other in measures.newer_disks if other not in recorded]
    return replace(
        measures, newer_disks=(*others, replace(disk, home=entry.target, name=entry.name, outdated=outdated))
    )


def _with_check(measures: OpenMeasures, entry: RecoveredGuest, check: DiskCheck) -> OpenMeasures:
    entries = (replace(other, disk_check=check) if other == entry else other for other in measures.recovered)
    return replace(measures, recovered=tuple(entries))


def _follow(disks: Sequence[NewerDisk], home: NodeName, seen: Observation) -> list[NewerDisk]:
    """Return what remains of one guest's entries, now that it is on `home`."""
    if any(_is_restored(disk, home, seen) for disk in disks):
        return [replace(disk, outdated=None) for disk in disks]
    elsewhere = [_with_home(disk, home, seen) for disk in disks if disk.node != home]
    reached = next((disk for disk in disks if disk.node == home), None)
    if reached is None or reached.is_given_up or _is_overwritten(reached, seen):
        return elsewhere
    uses_them = _uses_newer_disks(reached, seen)
    if uses_them is None:
        return [*elsewhere, reached]
    if not uses_them:
        return [*elsewhere, _with_home(reached, home, seen)]
    # Somebody has moved the configuration. On a replica, the guest lacks only the failed node's last writes.
    return [replace(disk, outdated=None) for disk in elsewhere if disk.outdated and disk.node == disk.outdated.source]


def _with_home(disk: NewerDisk, home: NodeName, seen: Observation) -> NewerDisk:
    """Note a migration, whose new volumes are as outdated as their originals."""
    if disk.outdated is None or disk.home == home:
        return disk
    return replace(disk, home=home, outdated=replace(disk.outdated, since_s=seen.node_time_after(seen.at_us)))


def _is_restored(disk: NewerDisk, home: NodeName, seen: Observation) -> bool:
    """Go by the task of the restore. Proxmox VE lists only the latest ones, so new volumes count too."""
    restored_s = (seen.read(Tasks).any or Tasks()).replaced_s.get(disk.guest, 0)
    if restored_s * SECOND_US > disk.origin.at_us:
        return True
    listing = seen.read(LocalVolumes).by_node.get(home)
    if disk.outdated is None or listing is None or disk.home != home:
        return False
    return all((listing.created_s(volume) or 0) > disk.outdated.since_s for volume in disk.outdated.volumes)


def _is_overwritten(reached: NewerDisk, seen: Observation) -> bool:
    """Return whether a migration has run the job. It then reverses the job and its state."""
    return bool(reached.jobs) and has_synced(replace(reached, home=reached.node, node=reached.home), seen)


def _uses_newer_disks(reached: NewerDisk, seen: Observation) -> bool | None:
    """Tell a moved configuration from a migration, whose copies get unused names. Return None if that was not read."""
    config = _config_of(reached.guest, reached.node, seen)
    if config is None or reached.outdated is None or reached.node not in seen.read(ReplicationStates).by_node:
        return None
    attached = {disk.volume for disk in config.disks if disk.is_attached}
    return attached.issuperset(reached.outdated.volumes)
