"""Generate .members, .vmlist and .rrd in /etc/pve."""

import os
import time

from .addresses import ip_of
from .api_resources import storages
from .corosync_conf import nodes_of, parse
from .files import CONF, LOCAL_CONF, NODE, PVE, RUN, read, write
from .guests import FOLDER, all_guests, file_of, guest, names_in, status_file
from .kept import FileCache
from .quorum import Quorum

FILES = (f"{RUN}/members", f"{RUN}/vmlist", f"{RUN}/rrd")
NODES, HOSTS = f"{PVE}/nodes", "/etc/hosts"


class StatusFiles:
    """The status files, each rewritten only when its content changes."""

    def __init__(self, kept: FileCache, quorum: Quorum, *, is_local: bool) -> None:
        self.kept, self.quorum, self.is_local = kept, quorum, is_local
        self.is_first = False  # has the lowest ID among the online nodes
        self.guests: dict[int, tuple[str, str]] = {}
        self.told: dict[str, object] = {}
        self.members_version, self.guests_version = -1, 0

    def follow(self) -> None:
        totem, ids = ({}, {}) if self.is_local else self.kept([CONF, LOCAL_CONF], _cluster)
        self.is_first = min(self.quorum.online, default=None) == ids.get(NODE, 0)
        nodes = self.kept([NODES], names_in, NODES)
        folders = [f"{NODES}/{node}/{folder}" for node in nodes for folder in FOLDER.values()]
        guests, addresses = self.kept([HOSTS, *folders], _guests_and_addresses, *ids)
        self.guests = guests
        self._write_members(totem, ids, addresses)
        self._write_vmlist(guests)
        online = {name for name, id_ in ids.items() if id_ in self.quorum.online} if ids else nodes
        self._write_rrd({vmid: where for vmid, where in guests.items() if where[0] in online}, {NODE, *online})

    def _is_new(self, name: str, value) -> bool:
        if self.told.get(name) == value:
            return False
        self.told[name] = value
        return True

    def _write_members(self, totem, ids: dict[str, int], addresses: dict[str, str | None]) -> None:
        text = ""
        if ids and self.quorum.was_seen:
            cluster = f'"name": "{totem["cluster_name"]}", "version": {totem["config_version"]}, "nodes": {len(ids)}'
            nodes = ",\n".join(self._member(name, id_, addresses.get(name)) for name, id_ in ids.items())
            quorate = int(self.quorum.is_quorate)
            text = f',\n"cluster": {{ {cluster}, "quorate": {quorate} }},\n"nodelist": {{\n{nodes}\n  }}'
        if self._is_new("members", text):
            self.members_version += 1
            _write("members", f'{{\n"nodename": "{NODE}",\n"version": {self.members_version}{text}\n}}\n')

    def _member(self, name: str, id_: int, address: str | None) -> str:
        ip_field = f', "ip": "{address}"' if address else ""
        return f'  "{name}": {{ "id": {id_}, "online": {int(id_ in self.quorum.online)}{ip_field}}}'

    def _write_vmlist(self, guests: dict[int, tuple[str, str]]) -> None:
        if self._is_new("vmlist", guests):
            self.guests_version = version = self.guests_version + 1
            rows = [
                f'"{vmid}": {{ "node": "{node}", "type": "{kind}", "version": {version} }}'
                for vmid, (node, kind) in sorted(guests.items())
            ]
            ids = ',\n"ids": {\n' + ",\n".join(rows) + "}" if rows else ""
            _write("vmlist", f'{{\n"version": {version}{ids}\n\n}}\n')

    def _write_rrd(self, guests: dict[int, tuple[str, str]], nodes: set[str]) -> None:
        """Write the metrics of online nodes. The real pmxcfs keeps those of an offline node for 5 minutes."""
        now = int(time.time())
        text = "".join(self._guest_metrics(vmid, *where, now) for vmid, where in sorted(guests.items()))
        figures = f"0.2:2:0.02:0:{1 << 32}:{1 << 30}{':0' * 13}"
        text += "".join(f"pve-node-9.0/{node}:100::{now - now % 10}:{figures}\n" for node in sorted(nodes))
        text += "".join(
            f"pve-storage-9.0/{node}/{name}:{now - now % 10}:{1 << 34}:{1 << 30}\n"
            for name, (_, only) in self.kept([f"{PVE}/storage.cfg"], storages).items()
            for node in sorted(nodes)
            if not only or node in only
        )
        if self._is_new("rrd", text):
            _write("rrd", f"{text}\0")

    def _guest_metrics(self, vmid: int, node: str, kind: str, now: int) -> str:
        found = self.kept([file_of(vmid, node, kind), status_file(vmid, node)], guest, vmid, node, kind)
        is_running, template = found["status"] == "running", found["conf"].get("template", 0)
        cpu, memory = ("0.01", 1 << 27) if is_running else ("U", "U")
        head = f"pve-vm-9.0/{vmid}:{100 * is_running}:{found['name']}:{found['status']}:{template}:{now}:1"
        maximum = int(found["conf"].get("memory", 512)) << 20
        return f"{head}:{cpu}:{maximum}:{memory}:{1 << 33}{':0' * 12}\n"


def _cluster():
    """Return the totem section and the node IDs by name."""
    conf = parse(read(CONF) or read(LOCAL_CONF))
    return conf.get("totem"), {node["name"]: int(node["nodeid"]) for node in nodes_of(conf)}


def _guests_and_addresses(*names: str):
    """Return all guests, and the address of each node that has a guest directory."""
    return all_guests(), {name: ip_of(name) for name in names if os.path.isdir(f"{NODES}/{name}/qemu-server")}


def _write(name: str, text: str) -> None:
    write(f"{RUN}/{name}", text, 0o440)
