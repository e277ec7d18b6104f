"""Guests that go and come back: their configurations, and the volumes that they leave."""

import re
from dataclasses import dataclass, replace

from bot.demo.cluster.model import pmxcfs, thin_pools
from bot.demo.cluster.model.disks import DiskCopy, LeftVolume
from bot.demo.cluster.model.guests import GuestSpec
from bot.demo.cluster.model.state import ClusterState

LOCK = "create"


@dataclass
class Reservation:
    """A restore that has taken its VMID.

    Attributes:
        guest: The guest that it will become.
        writes: The data in its archive.
        earlier: The restored guests that had the VMID before: one or none.
        used: The bytes that it has taken from its storage.
    """

    node: str
    guest: GuestSpec
    writes: frozenset[int]
    earlier: tuple[GuestSpec, ...]
    used: int = 0

    @property
    def volume(self) -> LeftVolume:
        return replace(_as_left(self.guest, self.node), is_unique=False)


def _as_left(guest: GuestSpec, node: str) -> LeftVolume:
    return LeftVolume(guest.id, "" if guest.is_shared else node, guest.volume)


def leave_volume(state: ClusterState, vmid: int, node: str) -> ClusterState:
    """Keep the disk of a guest whose configuration has gone from `node`. Tracked copies stay as they are."""
    guest = state.layout.guest(vmid)
    if not guest.volume or state.disks.writes_of(vmid):
        return state
    return replace(state, disks=replace(state.disks, left=(*state.disks.left, _as_left(guest, node))))


def delete_guest(state: ClusterState, vmid: int, node: str) -> ClusterState:
    """Destroy a guest and its disk on `node`. Its backups stay, and so does what /etc/pve says of its VMID."""
    pve = state.pve_of(node)
    state = pmxcfs.write(
        state,
        node,
        homes=tuple(sorted((dict(pve.homes) | {vmid: ""}).items())),
        power=pve.power_with({vmid: False}),
        locks=tuple(lock for lock in pve.locks if lock[0] != vmid),
        snapshots=tuple(snapshot for snapshot in pve.snapshots if snapshot.vmid != vmid),
    )
    return replace(state, disks=state.disks.without_copy(vmid, node))


def reserve(
    state: ClusterState, node: str, guest: GuestSpec, writes: frozenset[int]
) -> tuple[Reservation, ClusterState]:
    """Write an empty, locked configuration, and allocate the first unused name (Plugin.pm: find_free_diskname)."""
    vmid = guest.id
    disks = state.disks
    if disks.writes_of(vmid):
        disks = disks.with_copies_left(vmid, state.layout.guest(vmid).volume)
    pve = state.pve_of(node)
    guest = replace(guest, disk=0, pool=_find_pool(dict(pve.files).get("user.cfg", ""), vmid))
    while any(left.volume == guest.volume and left.node in {node, ""} for left in disks.left):
        guest = replace(guest, disk=guest.disk + 1)
    reservation = Reservation(node, guest, writes, tuple(each for each in state.layout.restored if each.id == vmid))

    name = f"VM {vmid}" if guest.kind == "qemu" else f"CT{vmid}"
    empty = replace(guest, name=name, storage="", tags=(), onboot=False, is_empty=True)
    state = _with_restored(replace(state, disks=replace(disks, left=(*disks.left, reservation.volume))), vmid, (empty,))
    return reservation, pmxcfs.write(
        replace(state, stopped_by_task=state.stopped_by_task | {vmid}),
        node,
        homes=tuple(sorted((dict(pve.homes) | {vmid: node}).items())),
        power=pve.power_with({vmid: False}),
        locks=(*(lock for lock in pve.locks if lock[0] != vmid), (vmid, LOCK)),
        snapshots=tuple(snapshot for snapshot in pve.snapshots if snapshot.vmid != vmid),
    )


def _find_pool(users: str, vmid: int) -> str:
    """Return the pool that lists the VMID, and so applies to whichever guest has it."""
    pools = re.findall(r"(?m)^pool:([^:]*):[^:]*:([^:]*):", users)
    return next((pool for pool, members in pools if str(vmid) in members.split(",")), "")


def fill(state: ClusterState, reservation: Reservation) -> tuple[bool, ClusterState]:
    """Write the guest's data, and return whether it fit. A thin pool that runs full damages all its disks."""
    free = _find_free(state, reservation)
    if free is None:
        return True, state
    reservation.used = min(free, thin_pools.DATA_SIZE)
    has_fit = free > thin_pools.DATA_SIZE
    if not has_fit and reservation.guest.storage == thin_pools.THIN:
        state = replace(state, damaged_disks=(*state.damaged_disks, (reservation.guest.id, reservation.node)))
    return has_fit, _with_free(state, reservation, free - reservation.used)


def complete(state: ClusterState, reservation: Reservation) -> ClusterState:
    guest = reservation.guest
    is_tracked = state.disks.is_tracked and not guest.is_shared
    state = _with_restored(_without_volume(state, reservation), guest.id, (guest,))
    if is_tracked:
        state = replace(state, disks=state.disks.with_copy(DiskCopy(guest.id, reservation.node, reservation.writes)))
    locks = state.pve_of(reservation.node).locks
    return pmxcfs.write(state, reservation.node, locks=tuple(lock for lock in locks if lock[0] != guest.id))


def clean_up(state: ClusterState, reservation: Reservation) -> ClusterState:
    """Remove what the restore has created."""
    vmid = reservation.guest.id
    if (free := _find_free(state, reservation)) is not None:
        state = _with_free(state, reservation, free + reservation.used)
    state = delete_guest(_without_volume(state, reservation), vmid, reservation.node)
    # A node that has left since the reservation still lists the VMID, so the layout has to keep some guest for it.
    is_known = reservation.earlier or vmid in state.layout.created_guests
    return _with_restored(state, vmid, reservation.earlier) if is_known else state


def _without_volume(state: ClusterState, reservation: Reservation) -> ClusterState:
    left = tuple(volume for volume in state.disks.left if volume != reservation.volume)
    return replace(state, disks=replace(state.disks, left=left))


def _with_restored(state: ClusterState, vmid: int, guests: tuple[GuestSpec, ...]) -> ClusterState:
    others = (guest for guest in state.layout.restored if guest.id != vmid)
    return replace(state, layout=replace(state.layout, restored=(*others, *guests)))


def _find_free(state: ClusterState, reservation: Reservation) -> int | None:
    if reservation.guest.storage == thin_pools.THIN:
        return thin_pools.find_free(state, reservation.node)
    return dict(state.storage_free).get(reservation.guest.storage)


def _with_free(state: ClusterState, reservation: Reservation, free: int) -> ClusterState:
    if reservation.guest.storage == thin_pools.THIN:
        return thin_pools.with_free(state, reservation.node, free)
    return replace(state, storage_free=tuple((dict(state.storage_free) | {reservation.guest.storage: free}).items()))
