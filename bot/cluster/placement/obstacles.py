"""What rules a move out: why a guest cannot leave its node at all, or cannot run on a given one."""

from collections.abc import Collection, Iterator

from bot.cluster.placement import refusals, volumes
from bot.cluster.placement.guest import Guest
from bot.cluster.placement.model import ClusterModel
from bot.cluster.placement.start_needs import arrival_obstacle
from bot.cluster.placement.transfer import ZFS
from bot.cluster.pve.guests.needs import Disk, format_volumes
from bot.cluster.pve.resources import LXC
from bot.core.i18n import Text
from bot.core.names import NodeName

# Storage types whose snapshots survive an offline migration (QemuMigrate.pm, LXC/Migrate.pm).
_WITH_SNAPSHOTS = frozenset({ZFS, "btrfs"})

# The first pve-manager after pve-container 6.1.27. Until then, no container could move to a node without unique IDs.
_CONTAINERS_WITHOUT_ID_SINCE = (9, 2, 40)


def departure_obstacles(
    model: ClusterModel, guest: Guest, base_volumes: Collection[str] = ()
) -> Iterator[tuple[Text, str]]:
    """Yield (refusal, detail) for each reason why the guest cannot migrate to any node.

    `base_volumes`: the volumes that linked clones on its node depend on.
    """
    conditions = guest.conditions
    if conditions.lock == "suspended":  # held until the VM resumes (qemu-server 9.2.6, API2/Qemu.pm)
        yield refusals.HIBERNATED, ""
    elif conditions.lock:
        yield refusals.LOCKED, conditions.lock
    elif conditions.said:  # for a locked guest, this error would only repeat the lock
        yield refusals.PRECONDITIONS_UNKNOWN, conditions.said
    if guest.resource is None or guest.resource.status == "unknown":
        yield refusals.STATE_UNKNOWN, ""
    elif guest.has_failed:
        yield refusals.FAILED, guest.resource.status
    # The API lists a passed-through disk among the local disks.
    if devices := (*conditions.devices, *(disk.volume for disk in model.local_disks(guest) if not disk.storage)):
        yield refusals.DEVICES, ", ".join(devices)
    if conditions.mounts:
        yield refusals.MOUNTS, ", ".join(conditions.mounts)
    yield from _disk_obstacles(model, guest, base_volumes)
    yield from volumes.volume_obstacles(model, guest)
    if borrowers := volumes.describe_borrowers(model, guest):
        yield volumes.IN_USE, borrowers


def _disk_obstacles(model: ClusterModel, guest: Guest, base_volumes: Collection[str]) -> Iterator[tuple[Text, str]]:
    local = model.local_disks(guest)
    cdroms = [disk for disk in guest.conditions.disks if disk.is_cdrom and not model.is_shared(disk)]
    if inserted := [disk.volume for disk in cdroms if disk.is_attached or not disk.cdrom_snapshots]:
        yield refusals.LOCAL_CDROM, ", ".join(inserted)
    if held := [f"{snapshot}: {disk.volume}" for disk in cdroms for snapshot in disk.cdrom_snapshots]:
        yield refusals.CDROM_IN_SNAPSHOT, ", ".join(held)
    if linked := [disk.volume for disk in local if disk.is_linked or disk.volume in base_volumes]:
        yield refusals.CLONES, ", ".join(linked)
    if stuck := [disk.volume for disk in local if disk.in_snapshot and not _can_migrate_snapshots(model, guest, disk)]:
        yield refusals.SNAPSHOTS, format_volumes(stuck)


def _can_migrate_snapshots(model: ClusterModel, guest: Guest, disk: Disk) -> bool:
    """Return whether the disk's snapshots can migrate. Containers move offline; running VMs need replication."""
    storage = model.storage_of(disk)
    if guest.kind == LXC:
        return storage.type in _WITH_SNAPSHOTS
    if guest.runs:
        return storage.type == ZFS and disk.replicate and bool(model.replication_targets(guest))
    return _keeps_snapshots_offline(model, disk)


def can_migrate_snapshots_offline(model: ClusterModel, guest: Guest) -> bool:
    """Return whether a shutdown would let the snapshots of this running VM migrate."""
    disks = (disk for disk in model.local_disks(guest) if disk.in_snapshot)
    return guest.runs and guest.kind != LXC and all(_keeps_snapshots_offline(model, disk) for disk in disks)


def _keeps_snapshots_offline(model: ClusterModel, disk: Disk) -> bool:
    storage = model.storage_of(disk)
    if disk.volume.endswith(".qcow2"):
        return not storage.has_snapshot_chains
    return storage.type in _WITH_SNAPSHOTS and not disk.volume.endswith(".vmdk")


def host_obstacle(model: ClusterModel, guest: Guest, node: NodeName) -> Text | None:
    """Return why `node` cannot run the guest, however it gets there. HA rules, capacity and `start_needs` are separate."""
    for disk in guest.conditions.disks:
        if disk.storage and not _has_storage(model, guest, disk, node):
            return NO_STORAGE.format(target=node, storage=disk.storage)
    for mapping in guest.needs.mappings.values():
        mappings = model.facts.mappings.any
        if mappings is not None and node not in mappings.nodes.get(mapping, ()):
            return NO_MAPPING.format(target=node, mapping=mapping[1])
    return too_few_cpus(model, guest, node) if guest.runs else None


def _has_storage(model: ClusterModel, guest: Guest, disk: Disk, node: NodeName) -> bool:
    """Return whether the storage is active there. Enabled is enough for a shared volume that is of no use now either."""
    storage, room = model.storage_of(disk), model.resources.rooms.get((node, disk.storage))
    if room is None or storage.is_disabled or (storage.nodes and node not in storage.nodes):
        return False
    if room.is_there:
        return True
    source = NodeName(guest.node) if guest.node in model.resources.nodes else None
    here = model.resources.rooms.get((source, disk.storage)) if source else None
    is_idle = not disk.is_attached or (not guest.runs and here is not None and not here.is_there)
    return model.is_shared(disk) and is_idle


def too_few_cpus(model: ClusterModel, guest: Guest, node: NodeName) -> Text | None:
    """Return an obstacle if the VM has more vCPUs than the node, so that it cannot start (QemuServer.pm)."""
    room = model.resources.nodes.get(node)
    if room is None or not 0 < room.cpus < guest.needs.vcpus:
        return None
    return TOO_FEW_CPUS.format(target=node, cpus=int(room.cpus), vcpus=guest.needs.vcpus)


def identity_obstacle(model: ClusterModel, guest: Guest, source: str, target: NodeName) -> Text | None:
    """Return an obstacle if `source` refuses to migrate the guest to `target`, which would drop its unique ID.

    That applies to a guest that has an ID, or gets one because its configuration is written: on its way to `source`,
    or when a container's stop applies pending changes (pve-container 6.1.30, LXC/Config.pm:
    migration_needs_identity_support).
    """
    if not model.drops_identities(source, target):
        return None
    is_refused = guest.needs.has_identity or guest.node != source
    if guest.kind == LXC and not is_refused:
        refuses_all = not model.versions.by_node[NodeName(source)].is_at_least(*_CONTAINERS_WITHOUT_ID_SINCE)
        is_refused = refuses_all or (guest.runs and guest.needs.has_pending)
    return _DROPS_IDENTITY.format(target=target, source=source) if is_refused else None


def migration_obstacle(model: ClusterModel, guest: Guest, target: NodeName) -> Text | None:
    """Return why the guest cannot migrate to `target` or run there, or None."""
    conditions = guest.conditions
    if fault := model.fitness.target_fault(target, by_ha=guest.is_ha):
        return fault.text
    if obstacle := identity_obstacle(model, guest, guest.node, target):
        return obstacle
    if target in conditions.forbidden or (conditions.allowed is not None and target not in conditions.allowed):
        return FORBIDDEN.format(target=target, why=conditions.forbidden.get(target, "?"))
    if obstacle := host_obstacle(model, guest, target) or arrival_obstacle(model, guest, target):
        return obstacle
    return _replication_obstacle(model, guest, target)


def _replication_obstacle(model: ClusterModel, guest: Guest, target: NodeName) -> Text | None:
    copies = model.replication_targets(guest)
    # Offline, the replication snapshots move with the volume (pve-storage, ZFSPoolPlugin.pm: volume_export).
    if guest.migrates_live and copies and target not in copies:
        jobs = [model.disabled_job(guest, node) for node in sorted(copies)]
        disabled = [job.id for job in jobs if job]
        text = _REPLICATION_DISABLED.format(job=disabled[0]) if len(disabled) == len(jobs) else NOT_REPLICATED
        return text.format(target=target, copies=", ".join(sorted(copies)))
    job = model.replication.find(guest.id, target, home=guest.node) if copies else None
    if job and job.is_being_removed and guest.kind != LXC:  # qemu-server 9.2.6, QemuMigrate.pm: prepare
        return JOB_BEING_REMOVED.format(target=target, job=job.id)
    return None


FORBIDDEN = Text("{target}: not allowed by Proxmox VE ({why})")
_DROPS_IDENTITY = Text(
    "{target}: needs pve-manager 9.2.33 or later to keep the unique ID of a guest from {source}, upgrade it first"
)
NO_STORAGE = Text("{target}: storage {storage} is unavailable")
NO_MAPPING = Text("{target}: mapping {mapping} has no entry for this node")
TOO_FEW_CPUS = Text("{target}: {cpus} {cpus:CPU is|CPUs are} too few for {vcpus} vCPUs")
NOT_REPLICATED = Text("{target}: no replica here, and a running VM can migrate only to its replica on {copies}")
_REPLICATION_DISABLED = Text(
    "{target}: no replica here, and a running VM can migrate only to its replica on {copies}, once job {job} has "
    "resumed and synced"
)
JOB_BEING_REMOVED = Text("{target}: replication job {job} is marked for removal, wait until it is gone")
