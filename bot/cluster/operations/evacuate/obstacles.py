"""Proxmox VE's migration rules: why a guest cannot migrate at all, or not to a given target."""

from __future__ import annotations

from collections.abc import Iterator

from bot.cluster.ha.config import HaRule
from bot.cluster.operations.evacuate import refusals
from bot.cluster.operations.evacuate.facts import Evacuation, Guest
from bot.cluster.pve import protected
from bot.cluster.pve.migration import Disk
from bot.cluster.pve.resources import LXC
from bot.core.i18n import Text
from bot.core.names import NodeName

ZFS = "zfspool"
# Storage types whose snapshots survive an offline migration (QemuMigrate.pm, LXC/Migrate.pm).
_WITH_SNAPSHOTS = frozenset({ZFS, "btrfs"})
_STABLE_STATES = frozenset({"", "started", "stopped", "disabled", "request_start", "request_stop", "queued"})
_MOVING = frozenset({"migrate", "relocate"})


def local_disks(evac: Evacuation, guest: Guest) -> tuple[Disk, ...]:
    """Return the guest's disks that are not on shared storage."""
    return tuple(disk for disk in guest.conditions.disks if not disk.is_cdrom and not _is_shared(evac, disk))


def _is_shared(evac: Evacuation, disk: Disk) -> bool:
    room = evac.resources.rooms.get((evac.node, disk.storage))
    return room is not None and room.is_shared


def guest_obstacles(evac: Evacuation, guest: Guest) -> Iterator[tuple[Text, str]]:
    """Yield (refusal, detail) for each reason why the guest cannot migrate to any target."""
    conditions = guest.conditions
    if conditions.lock == "suspended":  # held until the VM resumes (qemu-server 9.2.6, API2/Qemu.pm)
        yield refusals.HIBERNATED, ""
    elif conditions.lock:
        yield refusals.LOCKED, conditions.lock
    elif conditions.said:  # for a locked guest, this error would only repeat the lock
        yield refusals.PRECONDITIONS_UNKNOWN, conditions.said
    if guest.resource is None or guest.resource.status == "unknown":
        yield refusals.STATE_UNKNOWN, ""
    if guest.kind == LXC and guest.runs and guest.id in evac.facts.protected:
        yield protected.RESTART, ""
    if conditions.devices:
        yield refusals.DEVICES, ", ".join(conditions.devices)
    if conditions.mounts:
        yield refusals.MOUNTS, ", ".join(conditions.mounts)
    yield from _disk_obstacles(evac, guest)
    yield from _ha_obstacles(evac, guest) if guest.is_ha else ()
    if stay := [str(other.id) for other in affinity_group(evac, guest) if other in evac.kept]:
        yield refusals.KEPT_TOGETHER, ", ".join(stay)


def _disk_obstacles(evac: Evacuation, guest: Guest) -> Iterator[tuple[Text, str]]:
    local = local_disks(evac, guest)
    cdroms = [disk for disk in guest.conditions.disks if disk.is_cdrom]
    if inserted := [disk.volume for disk in cdroms if disk.is_attached or not disk.cdrom_snapshots]:
        yield refusals.LOCAL_CDROM, ", ".join(inserted)
    if held := [f"{snapshot}: {disk.volume}" for disk in cdroms for snapshot in disk.cdrom_snapshots]:
        yield refusals.CDROM_IN_SNAPSHOT, ", ".join(held)
    linked = [disk.volume for disk in local if disk.is_linked or disk.volume in evac.base_volumes]
    if linked:
        yield refusals.CLONES, ", ".join(linked)
    stuck = [disk.volume for disk in local if disk.in_snapshot and not _can_migrate_snapshots(evac, guest, disk)]
    if stuck:
        yield refusals.SNAPSHOTS, ", ".join(stuck)


def _can_migrate_snapshots(evac: Evacuation, guest: Guest, disk: Disk) -> bool:
    """Return whether the disk's snapshots can migrate. Containers move offline; running VMs need replication."""
    type_ = evac.storage_of(disk).type
    if guest.kind == LXC:
        return type_ in _WITH_SNAPSHOTS
    if guest.runs:
        return type_ == ZFS and disk.replicate and bool(_replication_targets(evac, guest))
    return type_ in _WITH_SNAPSHOTS or (
        disk.volume.endswith(".qcow2") and not evac.storage_of(disk).has_snapshot_chains
    )


def _replication_targets(evac: Evacuation, guest: Guest) -> set[NodeName]:
    """Return the guest's replication targets. Only ZFS supports replication."""
    return {job.target for job in evac.replication.jobs if job.guest == guest.id}


def _ha_obstacles(evac: Evacuation, guest: Guest) -> Iterator[tuple[Text, str]]:
    state = evac.ha.services.get(guest.sid, ("", ""))[1]
    if evac.ha.disarm:
        yield refusals.HA_DISARMED, evac.ha.disarm
    if state in _MOVING:
        yield refusals.HA_MOVES, state
    elif evac.in_maintenance(evac.node) and state not in evac.ha.AT_REST:
        pinning = _pinning_rules(evac, guest)
        yield (refusals.HA_PINNED, ", ".join(pinning)) if pinning else (refusals.HA_MOVES, state)
    elif state not in _STABLE_STATES:
        yield refusals.HA_ERROR, state


def _pinning_rules(evac: Evacuation, guest: Guest) -> list[str]:
    """Name the rules that leave HA no other node (pve-ha-manager 5.2.0, Manager.pm: select_service_node)."""
    group = evac.services.by_sid[guest.sid].group
    others = (node for node in evac.views.ids if node != evac.node and evac.accepts_guests(node))
    by_node = [evac.rules.excluding(guest.sid, node, evac.service_nodes, group) for node in others]
    return sorted({name for names in by_node for name in names}) if all(by_node) else []


def target_obstacle(evac: Evacuation, guest: Guest, target: NodeName) -> Text | None:
    """Return why the target cannot take the guest regardless of other placements, or None."""
    conditions = guest.conditions
    if strict := [rule.name for rule in rules_of(evac, guest) if not rule.allows(target)]:
        return BY_RULE.format(target=target, rule=strict[0])
    if target in conditions.forbidden or (conditions.allowed is not None and target not in conditions.allowed):
        return FORBIDDEN.format(target=target, why=conditions.forbidden.get(target, "?"))
    for disk in guest.conditions.disks:
        if not _has_storage(evac, target, disk.storage):
            return NO_STORAGE.format(target=target, storage=disk.storage)
    copies = _replication_targets(evac, guest)
    if copies and target not in copies:
        return NOT_REPLICATED.format(target=target, copies=", ".join(sorted(copies)))
    job = evac.replication.find(guest.id, target)
    if job and job.is_being_removed and guest.kind != LXC:  # qemu-server 9.2.6, QemuMigrate.pm: prepare
        return JOB_BEING_REMOVED.format(target=target, job=job.id)
    return None


def _has_storage(evac: Evacuation, target: NodeName, storage: str) -> bool:
    known = evac.storages.by_id.get(storage)
    room = evac.resources.rooms.get((target, storage))
    is_for_it = known is not None and (not known.nodes or target in known.nodes)
    return is_for_it and room is not None and room.is_there


def affinity_group(evac: Evacuation, guest: Guest) -> tuple[Guest, ...]:
    """Return the guest and those that HA migrates along with it (Manager.pm, queue_resource_motion)."""
    sids = evac.rules.colocated(guest.sid) if guest.is_ha else ()
    return tuple(other for other in evac.guests if other.is_ha and other.sid in sids) if len(sids) > 1 else (guest,)


def rules_of(evac: Evacuation, guest: Guest) -> tuple[HaRule, ...]:
    """Return the HA node affinity rules that apply to the guest."""
    if not guest.is_ha:
        return ()
    return evac.rules.for_service(guest.sid, evac.services.by_sid[guest.sid].group)


def ha_priority(evac: Evacuation, guest: Guest, node: NodeName) -> int:
    """Return the node's priority in the guest's HA rules, or -1 if a rule omits the node."""
    found = [rule.priority(node) for rule in rules_of(evac, guest)]
    return min((-1 if priority is None else priority for priority in found), default=0)


def would_fail_back(evac: Evacuation, guest: Guest, target: NodeName) -> bool:
    """Return whether HA would move the guest straight back. It never does so to a node in maintenance."""
    if not guest.is_ha or evac.in_maintenance(evac.node):
        return False
    goes_back = evac.services.by_sid[guest.sid].failback and all(rule.failback for rule in rules_of(evac, guest))
    return goes_back and ha_priority(evac, guest, evac.node) > ha_priority(evac, guest, target)


FORBIDDEN = Text("{target}: not allowed by Proxmox VE ({why})")
NO_STORAGE = Text("{target}: storage {storage} is unavailable")
NOT_REPLICATED = Text("{target}: the guest is replicated to {copies} only")
BY_RULE = Text("{target}: excluded by HA rule {rule}")
JOB_BEING_REMOVED = Text("{target}: replication job {job} is marked for removal, wait until it is gone")
