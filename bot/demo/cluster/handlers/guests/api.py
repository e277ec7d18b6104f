"""Simulate the guest API and migrations."""

import json
from collections.abc import Iterator
from dataclasses import dataclass, replace
from functools import partial

from bot.cluster.ha.status import Ha
from bot.cluster.operations.evacuate import scripts
from bot.cluster.pve import migration_settings
from bot.cluster.pve.migration import NOT_ASKED, SCRIPT
from bot.cluster.pve.resources import LXC, QEMU, Resources
from bot.cluster.pve.storage.replication import ReplicationStates
from bot.demo.cluster.guest_tasks import begin_task, ending_task
from bot.demo.cluster.handlers import ha, listings
from bot.demo.cluster.handlers.disk import FOLDERS, NODES
from bot.demo.cluster.handlers.replication import migrate_disk
from bot.demo.cluster.host import Argv, Files, HostContext, ReadHandler
from bot.demo.cluster.model import pmxcfs, thin_pools
from bot.demo.cluster.model.guest_starts import run_start_task, start_guest
from bot.demo.cluster.model.guests import CEPH, HOST_MEMORY_USED, MEMORY, NODE_CPUS, NODE_MEMORY, GuestSpec
from bot.demo.cluster.model.state import ClusterState
from bot.demo.cluster.output.files import guest_config, guests
from bot.demo.cluster.program import (
    PACE,
    Invocation,
    NotSimulatedError,
    ProcessOutput,
    Program,
    ProgramExitError,
    Scripts,
    Stage,
    no_effect,
    unless_slow,
)

_GIB = 1024**3
USED, CPUS = HOST_MEMORY_USED, NODE_CPUS
NFS = {"status": "available", "shared": 1, "maxdisk": 2048 * _GIB, "disk": 512 * _GIB}
_LOCAL_TYPES = {"tank": "zfspool", "local-lvm": "lvmthin"}
TOOLS = {"qm": (QEMU, "VM"), "pct": (LXC, "CT")}
MOVE_S = 20 * PACE
_WITH_PROBLEMS = "ERROR: migration finished with problems (duration 00:00:20)\n"


@dataclass(frozen=True)
class _Guest:
    id: int
    node: str
    kind: str
    runs: bool
    spec: GuestSpec

    @property
    def file(self) -> str:
        return f"{NODES}/{self.node}/{FOLDERS[self.kind]}/{self.id}.conf"


def _guests(state: ClusterState, node: str) -> list[_Guest]:
    return [_Guest(*row, state.layout.guest(row[0])) for row in guests(state, node)]


def _answer(host: HostContext, argv: Argv) -> ProcessOutput | None:
    match argv:
        case Resources.ARGV | ("pvesh", "get", "/cluster/resources", "--output-format", "json"):
            return ProcessOutput(json.dumps([*_rows(host)]) + "\n")
        case ("sh", "-c", script, "move-conditions", node, *bounds):
            node_guests = sorted((g for g in _guests(host.now, host.node) if g.node == node), key=lambda g: g.id)
            node_guests = [guest for guest in node_guests if not bounds or guest.id in range(*map(int, bounds))]
            asks = script == SCRIPT or bounds  # the quick variant asks only about VMs with devices
            outputs = (_conditions(host, g) if asks else f"guest {g.kind} {g.id} {NOT_ASKED}\n" for g in node_guests)
            return ProcessOutput("".join(outputs) + f"all {len(node_guests)}\n")
        case ("sh", "-c", _, migration_settings.NAME, _):
            state = listings.HANDLER.files(host).get(ReplicationStates.ARGV[-1])
            return ProcessOutput(f"replication {state()}" if state else "")  # no bandwidth limits or unused volumes
    return None


def _rows(host: HostContext) -> Iterator[dict[str, object]]:
    online = host.now.last_seen(host.node)
    known = _guests(host.now, host.node)
    locks = dict(host.now.pve_of(host.node).locks)
    manager = ha.HANDLER.files(host).get(Ha.ARGV[-1])
    ha_status = json.loads(manager()) if manager else {"node_status": {}, "service_status": {}}
    gone = {vmid for vmid, home in host.now.pve_of(host.node).homes if not home}
    used_storages = {guest.spec.storage for guest in known}
    used_storages |= {guest.storage for guest in host.now.layout.guests if guest.id in gone}
    for guest in known:
        service = ha_status["service_status"].get(f"{ha.KINDS[guest.kind]}:{guest.id}")
        lock = {"lock": locks[guest.id]} if guest.id in locks else {}
        yield _row(guest, is_known=guest.node in online) | lock | ({"hastate": service["state"]} if service else {})
    for node in host.now.pve_of(host.node).nodes:
        row: dict[str, object] = {"id": f"node/{node}", "type": "node", "node": node, "level": "", "cgroup-mode": 2}
        row |= {"maxmem": NODE_MEMORY, "maxcpu": CPUS, "maxdisk": 96 * _GIB}
        if node in ha_status["node_status"]:
            row["hastate"] = ha_status["node_status"][node]
        used = USED + sum(MEMORY[guest.kind] // 2 for guest in known if guest.node == node and guest.runs)
        here = {"status": "online", "mem": used, "cpu": 0.02, "disk": 12 * _GIB, "uptime": 8640}
        yield row | (here if node in online else {"status": "offline"})
        storage: dict[str, object] = {"id": f"storage/{node}/nfs", "type": "storage", "storage": "nfs", "node": node}
        storage |= {"plugintype": "nfs", "content": "images,rootdir", "shared": 1, "status": "unknown"}
        nfs_free = dict(host.now.storage_free).get("nfs")
        nfs = (
            NFS
            if nfs_free is None
            else {**NFS, "maxdisk": thin_pools.SMALL_POOL, "disk": thin_pools.SMALL_POOL - nfs_free}
        )
        yield storage | (nfs if node in online else {})
        if CEPH in used_storages:
            pool = storage | {"id": f"storage/{node}/{CEPH}", "storage": CEPH, "plugintype": "rbd"}
            yield pool | (NFS if node in online else {})
        for id_ in sorted(_LOCAL_TYPES.keys() & used_storages):
            local = storage | {"id": f"storage/{node}/{id_}", "storage": id_, "plugintype": _LOCAL_TYPES[id_]}
            free = thin_pools.find_free(host.now, node) if id_ == thin_pools.THIN else None
            size = thin_pools.SMALL_POOL
            usage = NFS if free is None else {**NFS, "maxdisk": size, "disk": size - free}
            yield local | (usage if node in online else {}) | {"shared": 0}


def _row(guest: _Guest, *, is_known: bool) -> dict[str, object]:
    row = {"id": f"{guest.kind}/{guest.id}", "type": guest.kind, "vmid": guest.id, "node": guest.node}
    row |= {key: value for key, value in (("tags", ";".join(guest.spec.tags)), ("pool", guest.spec.pool)) if value}
    if not is_known:
        return row | {"status": "unknown"}
    return row | {
        "name": guest.spec.name,
        "status": "running" if guest.runs else "stopped",
        "template": 0,
        "maxmem": MEMORY[guest.kind],
        "maxcpu": 2,
        "maxdisk": 32 * _GIB,
        "uptime": 8640 * guest.runs,
        **dict.fromkeys(("mem", "memhost"), MEMORY[guest.kind] // 2 * guest.runs),
        **dict.fromkeys(("cpu", "disk", "diskread", "diskwrite", "netin", "netout"), 0),
    }


def _conditions(host: HostContext, guest: _Guest) -> str:
    conf = host.now.conf_of(host.node)
    others = [node for node in conf.names if node != guest.node] if conf else []  # offline members are listed too
    of_vm = {
        "allowed_nodes": others,
        "not_allowed_nodes": {node: {} for node in others},
        "local_disks": [],
        "local_resources": [],
        "mapped-resource-info": {},
        "mapped-resources": [],
        "has-dbus-vmstate": 1,
    }
    of_container = {"allowed-nodes": others, "not-allowed-nodes": {}}
    answer = {"running": int(guest.runs), **(of_vm if guest.kind == QEMU else of_container)}
    return f"guest {guest.kind} {guest.id} 0\n+{json.dumps(answer)}\n"


def migrate(tool: str, words: tuple[str, ...]) -> Program:
    """Simulate `qm migrate` or `pct migrate`, with progress output and exit code."""
    if len(words) < 3 or words[0] != "migrate" or not words[1].isdecimal():
        raise NotSimulatedError
    _, id_, target, *_options = words
    begins = Stage(lambda state, node, _clock: (ProcessOutput(_begin(state, node, tool, id_, target)), state))
    return Program((begins, Stage(lambda state, node, clock: move(state, node, clock, int(id_), target), MOVE_S)))


def _begin(state: ClusterState, node: str, tool: str, id_: str, target: str) -> str:
    kind, word = TOOLS[tool]
    if not any((guest.id, guest.node, guest.kind) == (int(id_), node, kind) for guest in _guests(state, node)):
        folder = f"nodes/{node}/{FOLDERS[kind]}"
        raise ProgramExitError(ProcessOutput("", f"Configuration file '{folder}/{id_}.conf' does not exist\n", 2))
    return f"starting migration of {word} {id_} to node '{target}' ({state.layout.management(target)})\n"


def move(state: ClusterState, node: str, clock: float, id_: int, target: str) -> tuple[ProcessOutput, ClusterState]:
    if not state.can_write(node, clock) or target not in state.members(node):
        output = "ERROR: migration aborted (duration 00:00:20): Can't connect to destination address using public key\n"
        raise ProgramExitError(ProcessOutput(output, "migration aborted\n", 255))
    guest = next((guest for guest in _guests(state, node) if guest.id == id_), None)
    starts = guest.kind if guest and guest.runs and guest.node != target else ""
    if starts == QEMU and thin_pools.stops_mirror(state, id_, target):
        output = "ERROR: online migrate failure - block job (mirror) error: drive-scsi0: No space left on device\n"
        return ProcessOutput(output + _WITH_PROBLEMS, "migration problems\n", 255), state
    if guest and not (starts == QEMU and (id_, target) in state.unstartable):
        state = migrate_disk(state, id_, guest.node, target, clock)
    if starts == QEMU:  # a live migration starts the VM on the target first, and leaves it running if that fails
        error, state = run_start_task(state, id_, target, clock)
        if error:
            output = f"[{target}] {error}\nERROR: online migrate failure - remote command failed with exit code 255\n"
            return ProcessOutput(output + _WITH_PROBLEMS, "migration problems\n", 255), state
    homes = dict(state.pve_of(node).homes) | {id_: target}
    state = pmxcfs.write(state, node, homes=tuple(sorted(homes.items())))
    if starts == LXC and f"ct:{id_}" in ha.services(state, node):
        state = ha.start_service(state, node, f"ct:{id_}", clock)
    elif starts == LXC:
        error, state = start_guest(state, id_, target, clock)
        if error:
            output = f"start container on target node\nERROR: {error}\n"
            return ProcessOutput(output + _WITH_PROBLEMS, "migration problems\n", 255), state
    return ProcessOutput("migration finished successfully (duration 00:00:20)\n"), state


def _migrate_by_ha(invocation: Invocation) -> Program:
    target, *sids = invocation.words
    stages = []
    for sid in sids:
        vmid = int(sid.partition(":")[2])
        moves = ending_task(vmid, partial(_request_move, sid, target))
        stages.append(Stage(partial(_begin_ha_task, vmid)))
        stages.append(Stage(moves, MOVE_S / len(sids), unless_slow(vmid), ending_task(vmid, no_effect)))
    return Program(tuple(stages))


def _begin_ha_task(vmid: int, state: ClusterState, node: str, clock: float) -> tuple[ProcessOutput, ClusterState]:
    source = next((guest.node for guest in _guests(state, node) if guest.id == vmid), node)
    return ProcessOutput(), begin_task(state, source, vmid, "migrate", clock)


def _request_move(
    sid: str, target: str, state: ClusterState, node: str, clock: float
) -> tuple[ProcessOutput, ClusterState]:
    moving = ha.list_movers(state, node, sid, target)
    if not moving:
        return ProcessOutput("", f"cannot migrate resource '{sid}' to node '{target}'\n", 255), state
    output, state = move_by_ha(sid, target, state, node, clock)
    for partner in () if output.exit else moving[1:]:
        _, state = move_by_ha(partner, target, state, node, clock)
    return output, state


def move_by_ha(
    sid: str, target: str, state: ClusterState, node: str, clock: float
) -> tuple[ProcessOutput, ClusterState]:
    if sid in state.pve_of(node).ha.errors and ha.services(state, node)[sid][0] != target:
        return ProcessOutput("", f"service '{sid}' in error state, must be disabled and fixed first\n", 1), state
    if ha.services(state, node).get(sid, (node,))[0] not in state.members(node):
        return ProcessOutput(), state  # the request waits for the source's LRM
    _, moved = move(state, node, clock, int(sid.partition(":")[2]), target)
    manager = moved.pve_of(node).ha
    homes = tuple(entry for entry in manager.homes if entry != (sid, target))
    moved = pmxcfs.write(moved, node, ha=replace(manager, homes=homes))
    return ProcessOutput(), moved


def _files(host: HostContext) -> Files:
    return {guest.file: partial(guest_config, host.now, host.node, guest.id) for guest in _guests(host.now, host.node)}


SCRIPTS: Scripts = {
    scripts.NAME: _migrate_by_ha,
    scripts.RETRY_NAME: lambda invocation: migrate(invocation.words[0], ("migrate", *invocation.words[1:])),
}
HANDLER = ReadHandler(_answer, _files)
