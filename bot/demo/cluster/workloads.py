"""The demo's guests, with their storage, pools, HA resources, replication and backup jobs."""

from collections.abc import Sequence
from dataclasses import replace

from bot.demo.cluster.model import pmxcfs
from bot.demo.cluster.model.guests import CEPH, NFS, GuestSpec
from bot.demo.cluster.model.layout import Layout
from bot.demo.cluster.model.pve import STORAGE
from bot.demo.cluster.model.state import ClusterState

_NFS = f"\nnfs: {NFS}\n\texport /pve\n\tpath /mnt/pve/{NFS}\n\tserver nas.example.com\n\tcontent iso,images,rootdir,backup\n"
_RBD = f"\nrbd: {CEPH}\n\tcontent images,rootdir\n\tkrbd 0\n\tpool rbd\n"
_ZFS = "\nzfspool: tank\n\tpool tank\n\tcontent images,rootdir\n\tmountpoint /tank\n"
_BACKUP_JOB = f"vzdump: backup-nightly\n\tschedule 02:00\n\tall 1\n\tenabled 1\n\tmode snapshot\n\tstorage {NFS}\n\n"
_ROLES = (("web", "production"), ("test", "staging"), ("dns", "production"))

# Each guest with the index of its node. The third node has one guest for each kind of recovery.
_SAMPLE = (
    (0, GuestSpec(110, "qemu", "web1", storage=NFS, tags=("web",), pool="shop")),
    (0, GuestSpec(111, "lxc", "dns1", storage="tank", tags=("dns",), pool="office", onboot=True)),
    (1, GuestSpec(120, "qemu", "mail", storage=NFS, pool="office", onboot=True)),
    (1, GuestSpec(121, "qemu", "build", runs=False, storage="local-lvm", tags=("test",))),
    (2, GuestSpec(130, "qemu", "web2", storage=NFS, tags=("web",), pool="shop")),
    (2, GuestSpec(131, "qemu", "wiki", storage=NFS, tags=("web",), pool="office", onboot=True)),
    (2, GuestSpec(132, "lxc", "dns2", storage=NFS, tags=("dns",), pool="office", onboot=True)),
    (2, GuestSpec(133, "qemu", "db", storage="tank", tags=("db",), pool="shop", onboot=True)),
)
SAMPLE_GUESTS = tuple(guest for _, guest in _SAMPLE)
BACKUP_ONLY_GUEST = GuestSpec(134, "lxc", "files", storage="local-lvm", pool="office", onboot=True)
_HA_IDS = (110, 130)
_REPLICAS = ((111, 0, 2), (133, 2, 1))  # the guest, and the indexes of the source and the target


def with_shared_disks(layout: Layout) -> Layout:
    """Give the layout's guests a disk on NFS, a tag, a pool and a nightly backup."""
    guests = tuple(
        replace(guest, storage=NFS, tags=(tag,), pool=pool, image_format="qcow2" if guest.kind == "qemu" else "raw")
        for guest in layout.all_guests.values()
        for tag, pool in (_ROLES[guest.id % 100 % len(_ROLES)],)
    )
    files = {"jobs.cfg": _BACKUP_JOB, "storage.cfg": STORAGE + _NFS, "user.cfg": _pools(guests)}
    return replace(layout, guests=guests, files=tuple(files.items()))


def with_ceph_disks(layout: Layout) -> Layout:
    """Like `with_shared_disks`, but with the disks on Ceph RBD, where every guest can have quick snapshots."""
    layout = with_shared_disks(layout)
    guests = tuple(replace(guest, storage=CEPH, image_format="raw") for guest in layout.guests)
    files = dict(layout.files)
    files["storage.cfg"] += _RBD
    return replace(layout, guests=guests, files=tuple(files.items()))


def sample_cluster(now: ClusterState) -> ClusterState:
    """Replace whatever three hosts hold with a healthy cluster that runs `SAMPLE_GUESTS`."""
    nodes = now.layout.nodes
    files = {
        "ha/resources.cfg": "".join(f"vm: {id_}\n\tstate started\n\n" for id_ in _HA_IDS),
        "jobs.cfg": _BACKUP_JOB,
        "replication.cfg": "".join(
            f"local: {id_}-0\n\ttarget {nodes[target]}\n\tsource {nodes[source]}\n\n"
            for id_, source, target in _REPLICAS
        ),
        "storage.cfg": STORAGE + _NFS + _ZFS,
        "user.cfg": _pools(SAMPLE_GUESTS),
    }
    clustered = replace(now.layout, standalone=False, files=tuple(files.items())).initial_pve(nodes[0])
    pve = replace(clustered, homes=tuple((guest.id, nodes[index]) for index, guest in _SAMPLE))
    power = tuple(entry for entry in now.power if entry[0] not in nodes)
    layout = replace(now.layout, restored=())
    return ClusterState(layout, power, pve=tuple((node, pve) for node in nodes), changes=now.changes + 1)


def with_backup_only_guest(now: ClusterState) -> ClusterState:
    """Add a guest to the third node of `sample_cluster`. Only its backups survive that node."""
    node = now.layout.nodes[2]
    pve = now.pve_of(node)
    files = dict(pve.files) | {"user.cfg": _pools((*SAMPLE_GUESTS, BACKUP_ONLY_GUEST))}
    return pmxcfs.write(now, node, homes=(*pve.homes, (BACKUP_ONLY_GUEST.id, node)), files=tuple(files.items()))


def has_sample_guests(now: ClusterState) -> bool:
    return any(guest.id in dict(pve.homes) for _, pve in now.pve for guest in SAMPLE_GUESTS)


def _pools(guests: Sequence[GuestSpec]) -> str:
    pools = sorted({guest.pool for guest in guests} - {""})
    members = {pool: ",".join(str(guest.id) for guest in guests if guest.pool == pool) for pool in pools}
    return "user:root@pam:1:0::::::\n\n" + "".join(f"pool:{pool}::{ids}::\n" for pool, ids in members.items())
