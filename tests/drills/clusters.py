"""The clusters of the drills, each described by a line such as `3 ha replication bmcs`."""

from dataclasses import replace
from itertools import compress, product
from random import Random

from bot.core.units import SECOND_US
from bot.demo.cluster.model import pmxcfs, thin_pools
from bot.demo.cluster.model.disks import DiskCopy, Disks, LeftVolume
from bot.demo.cluster.model.guests import NFS, ZFS, GuestSpec
from bot.demo.cluster.model.layout import Layout
from bot.demo.cluster.model.pve import GuestSnapshot
from bot.demo.cluster.model.state import ClusterState, QnetdHostState
from bot.demo.cluster.workloads import _BACKUP_JOB, _NFS, _ZFS, STORAGE
from tests.drills.people import DELEGATION_FEATURES, OTHER_TEAMS_GUEST, TEAM_TAG
from tests.support.builders import NOON_US

FEATURES = ("qdevice", "ha", "replication", "bmcs")
ALL = tuple(
    " ".join((str(size), *compress(FEATURES, chosen)))
    for size in range(2, 6)
    for chosen in product((False, True), repeat=len(FEATURES))
)
HA_SERVICES = ("ct:201", "vm:202")
STOPPED_HA_SERVICES = ("ct:301", "vm:302")
# With each of these, HA moves guests back to pve02 by itself.
HA_VARIANTS = {
    "node-rule": {"ha/rules.cfg": "node-affinity: home\n\tresources ct:201,vm:202\n\tnodes pve02\n"},
    "group": {
        "ha/groups.cfg": "group: home\n\tnodes pve02:2\n",
        "ha/resources.cfg": "ct: 201\n\tgroup home\n\nvm: 202\n\tgroup home\n",
    },
    "balancer": {"datacenter.cfg": "crs: ha=dynamic,ha-auto-rebalance=1,ha-auto-rebalance-threshold=0.45\n"},
}
_EXTRAS = {
    "routine",
    "stopped",
    "needs-data",
    "host-cpu",
    "old-xeon",
    "snapshots",
    "ram-snapshots",
    "thin",
    "retention",
    "local",
    *DELEGATION_FEATURES,
}
LOCAL_GUEST = 203
_SHARED_WITH_HOST = ("mp0: /srv/data,mp=/data", "dev0: /dev/net/tun", "hookscript: nfs:snippets/hook.sh")
_SNAPSHOT_S = NOON_US // SECOND_US - 86400
_PRUNING_JOB = f"{_BACKUP_JOB.rstrip()}\n\tprune-backups keep-daily=14\n\n"
_ROOMY = 76 << 30  # enough for two inflated disks and a container
_AFFINITIES = {"apart": "negative", "together": "positive"}
_OLD_XEON = (
    "vendor_id\t: GenuineIntel\ncpu family\t: 6\nmodel\t\t: 45\nmodel name\t: Xeon E5-2620\nflags\t\t: sse4_2 aes vmx\n"
)


def choose_ha_variant(features, random):
    """Return a variant for about half of the clusters with HA. Dice of its own leave a seed's events unchanged."""
    dice = Random(hash(random.getstate()[1]))
    variants = dice.choices([[], ["node-rule"], ["group"], ["balancer"]], [5, 2, 1, 2])[0]
    return variants if "ha" in features else []


def choose_routine_features(features, random):
    """Return `init`'s policy, stopped guests and, for most clusters with HA, affinity rules that HA would not drop."""
    if "ha" not in features:
        return ["routine", "stopped"]
    running = random.sample(HA_SERVICES, 2)
    stopped = random.sample(STOPPED_HA_SERVICES, 2)
    pairs = [f"{random.choice(list(_AFFINITIES))}={','.join(pair)}" for pair in zip(running, stopped, strict=True)]
    rules = random.choices([[], pairs[:1], pairs, [f"together={','.join(HA_SERVICES)}"]], [1, 5, 3, 1])[0]
    variants = random.choices([[], ["node-rule"], ["balancer"]], [6, 1, 2])[0]
    return ["routine", "stopped", *rules, *variants]


def build_cluster(description):
    """Put one guest on pve01 and the others on pve02, so that nodes with and without a watchdog can fail.

    `stopped` adds guests that do not run. `apart=vm:202,vm:302` and `together=…` add a resource affinity rule.
    `snapshots` and `ram-snapshots` give each replicated guest the snapshot `before`.
    `thin` puts the guests of pve02 on LVM-thin, in pools with room for them. `retention` lets the backup job prune.
    `local` adds `LOCAL_GUEST`, a container on pve02 that has only a backup, and all that a copy must not share.
    With it, earlier guests have left a pool membership for VMID 101, and a volume for 102.
    `delegates` and `few-rights` delegate all guests but 100 to a team, as `people.py` describes.
    """
    size, *words = description.split()
    features = [word for word in words if "=" not in word]
    assert set(features) <= {*FEATURES, *HA_VARIANTS, *_EXTRAS}, description
    nodes = tuple(f"pve0{number}" for number in range(1, int(size) + 1))
    container_storage = thin_pools.THIN if "thin" in features else NFS
    storage = "tank" if "replication" in features else container_storage
    guests = [_guest(100, "lxc", "pve01", NFS), _guest(200, "qemu", "pve02", storage)]
    files = {"jobs.cfg": _PRUNING_JOB if "retention" in features else _BACKUP_JOB, "storage.cfg": STORAGE + _NFS + _ZFS}
    targets = {200: ["pve01"]}
    if "ha" in features:
        guests += [
            _guest(201, "lxc", "pve02", container_storage),
            _guest(202, "qemu", "pve02", storage),
        ]
        files["ha/resources.cfg"] = "".join(f"{sid.replace(':', ': ')}\n\tstate started\n\n" for sid in HA_SERVICES)
        targets[202] = [node for node in nodes if node != "pve02"]
    for feature in features:
        files |= HA_VARIANTS.get(feature, {})
    if "stopped" in features:
        _add_stopped_guests(guests, files, nodes[-1] if len(nodes) > 2 else "pve01")
    for number, rule in enumerate(word for word in words if "=" in word):
        kind, _, sids = rule.partition("=")
        section = f"resource-affinity: rule{number}\n\tresources {sids}\n\taffinity {_AFFINITIES[kind]}\n"
        files["ha/rules.cfg"] = f"{section}\n{files.get('ha/rules.cfg', '')}"
    if "balancer" in features:  # these keep the load even while pve02 has its guests
        guests += [_guest(int(node[-1]) * 100 + 10, "qemu", node, NFS) for node in nodes if node != "pve02"]
    guests = _with_team_tags(guests, features)
    if "host-cpu" in features:
        guests = [replace(guest, cpu="host") for guest in guests]
    disks = Disks()
    if "replication" in features:
        files["replication.cfg"] = "".join(_jobs(vmid, targets[vmid]) for vmid in targets)
        disks = Disks(tuple(DiskCopy(vmid, "pve02") for vmid in targets))
    layout = Layout(
        nodes=nodes, has_qdevice=False, guests=tuple(guests), files=tuple(files.items()), fence_s=120, watchdog_s=60
    )
    if "old-xeon" in features:
        layout = replace(layout, processors=(("pve02", _OLD_XEON),))
    state = _with_local_guest(ClusterState(layout, disks=disks), features)
    for node in nodes if "thin" in features else ():
        state = thin_pools.with_free(state, node, _ROOMY)
    return _with_snapshots(_with_qdevice(state) if "qdevice" in features else state, features)


def _with_team_tags(guests, features):
    if set(features).isdisjoint(DELEGATION_FEATURES):
        return guests
    return [guest if guest.id == OTHER_TEAMS_GUEST else replace(guest, tags=(TEAM_TAG,)) for guest in guests]


def _with_local_guest(state, features):
    if "local" not in features:
        return state
    guest = _guest(LOCAL_GUEST, "lxc", "pve02", thin_pools.THIN)
    guest = replace(guest, tags=("web",), pool="shop", options=_SHARED_WITH_HOST)
    files = (*state.layout.files, ("user.cfg", f"pool:shop::101,{LOCAL_GUEST}::\n"))
    layout = replace(state.layout, guests=(*state.layout.guests, guest), files=files)
    disks = replace(state.disks, left=(LeftVolume(102, "pve01", "local-lvm:vm-102-disk-0"),))
    return replace(state, layout=layout, disks=disks.with_copy(DiskCopy(LOCAL_GUEST, "pve02")))


def _with_snapshots(state, features):
    has_ram = "ram-snapshots" in features
    if not (has_ram or "snapshots" in features):
        return state
    snapshots = (GuestSnapshot(vmid, "before", _SNAPSHOT_S, has_ram=has_ram) for vmid in replicated_guests(state))
    return pmxcfs.write(state, "pve01", snapshots=tuple(snapshots))


def replicated_guests(state):
    return sorted(guest.id for guest in state.layout.guests if guest.storage == ZFS)


def _guest(vmid, kind, node, storage):
    return GuestSpec(vmid, kind, f"guest{vmid}", node, storage=storage, onboot=True)


def _add_stopped_guests(guests, files, node):
    kinds = {300: "qemu"}
    if "ha/resources.cfg" in files:
        kinds |= {301: "lxc", 302: "qemu"}
        sections = (f"\n{sid.replace(':', ': ')}\n\tstate stopped\n" for sid in STOPPED_HA_SERVICES)
        files["ha/resources.cfg"] += "".join(sections)
    guests += [GuestSpec(vmid, kind, f"guest{vmid}", node, runs=False, storage=NFS) for vmid, kind in kinds.items()]


def _jobs(vmid, targets):
    return "".join(f"local: {vmid}-{n}\n\ttarget {target}\n\tsource pve02\n\n" for n, target in enumerate(targets))


def _with_qdevice(state):
    """Use ffsplit for an even number of nodes and lms for an odd one, as pvecm does."""
    layout = replace(state.layout, has_qdevice=True)
    pve = replace(state.pve_of("pve01"), conf=state.member_conf("pve01").with_qdevice(layout.qnetd))
    copies = tuple((node, pve) for node in layout.nodes)
    return replace(state, layout=layout, pve=copies, outside=QnetdHostState(signed=(layout.cluster,)))
