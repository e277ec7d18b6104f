"""Answer the measurements of the pools, for plans and for guards."""

import re
from collections.abc import Iterator

from bot.cluster.pve.storage.backup_server import ServerSpace
from bot.cluster.pve.storage.space import ON_NODES, StorageSpace
from bot.demo.cluster.host import Argv, HostContext, ReadHandler
from bot.demo.cluster.model import thin_pools
from bot.demo.cluster.model.state import ClusterState
from bot.demo.cluster.output import files
from bot.demo.cluster.program import ProcessOutput

_SIZE, _FREE = 2048 << 30, 1536 << 30
_METADATA = f"{8 << 30} {96 << 20} {64 << 10} ok"


def _answer(host: HostContext, argv: Argv) -> ProcessOutput | None:
    if argv == StorageSpace.ARGV:
        return ProcessOutput("".join(f"{line}\n" for line in _measure(host.now, host.node)))
    if argv == ON_NODES:
        return ProcessOutput("".join(f"{line}\n" for line in _measure_all(host.now, host.node)))
    if argv[: len(ServerSpace.COMMAND)] == ServerSpace.COMMAND:
        return ProcessOutput("".join(_ask_servers(host, argv[len(ServerSpace.COMMAND) :])))
    return None


def _ask_servers(host: HostContext, storages: Argv) -> Iterator[str]:
    """Answer as a server that names no backend, and whose ext4 reserves 5% for root."""
    published = files.node_metrics(host.now, host.node, host.clock, host.defects.clock_off_s)
    for id_, total, used in re.findall(rf"/{re.escape(host.node)}/([^:]+):\d+:(\d+):(\d+)$", published, re.MULTILINE):
        if id_ in storages:
            yield f"{id_} {used} {max(0, int(total) * 95 // 100 - int(used))} -\n"


def _measure(state: ClusterState, node: str) -> Iterator[str]:
    """List the pools that hold local disks. The bot takes pvestatd's figures for the others."""
    config = dict(state.pve_of(node).files).get("storage.cfg", "")
    local = [state.layout.guest(vmid) for vmid, owner, _, _ in files.guests(state, node) if owner == node]
    for kind, id_ in re.findall(r"^(lvmthin|zfspool): (\S+)$", config, re.MULTILINE):
        if kind == "zfspool":
            yield f"pool {id_} {id_} {_SIZE} {_FREE}"
        elif (free := thin_pools.find_free(state, node)) is None:
            yield f"pool {id_} pve/data {_SIZE} {_FREE} {_METADATA}"
        else:
            yield f"pool {id_} pve/data {thin_pools.SMALL_POOL} {free} {_METADATA}"
        for guest in local:
            if guest.storage == id_:
                yield f"volume {id_} {guest.id} {guest.volume.partition(':')[2]} {thin_pools.occupied(state, guest.id)}"
    for id_, free in state.storage_free:
        yield f"pool {id_} {id_} {thin_pools.SMALL_POOL} {free}"
    yield "end"


def _measure_all(state: ClusterState, node: str) -> Iterator[str]:
    """List all nodes and guests: a stub does not see which ones the guard asks for."""
    for vmid, owner, _, _ in files.guests(state, node):
        yield f"{owner} holds {vmid}"
    online = {node, *state.members(node)}
    for name in sorted({node, *state.pve_of(node).nodes}):
        for line in _measure(state, name) if name in online else ("offline",):
            yield f"{name} {line}"


HANDLER = ReadHandler(_answer, guarded=lambda _host: (ON_NODES,))
