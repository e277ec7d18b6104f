"""Guests that go and come back: their configurations, and the volumes that they leave."""

from dataclasses import replace

from bot.demo.cluster.model import pmxcfs
from bot.demo.cluster.model.disks import LeftVolume
from bot.demo.cluster.model.guests import CEPH, NFS
from bot.demo.cluster.model.state import ClusterState


def leave_volume(state: ClusterState, vmid: int, node: str) -> ClusterState:
    """Keep the disk of a guest whose configuration has gone from `node`. Tracked copies stay as they are."""
    guest = state.layout.guest(vmid)
    if not guest.volume or state.disks.writes_of(vmid):
        return state
    left = LeftVolume(vmid, "" if guest.storage in {NFS, CEPH} else node, guest.volume)
    return replace(state, disks=replace(state.disks, left=(*state.disks.left, left)))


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
