"""/cluster/resources: guests, nodes and storages."""

import re

from .files import PVE, read
from .guests import SHORT, all_guests, guest
from .ha import manager_status
from .ha import resources as ha_resources
from .members import nodes

WANTED = {"vm": ("qemu", "lxc"), "node": ("node",), "storage": ("storage",)}
SHARED = ("nfs", "cifs", "rbd")


def resources(kind: str | None):
    rows = _guests()
    known = storages()
    for name, entry in sorted(nodes().items()):
        rows.append(_node(name, entry["online"]))
        rows += [
            _storage(storage, type_, name, entry["online"])
            for storage, (type_, only) in known.items()
            if not only or name in only
        ]
    return [row for row in rows if kind not in WANTED or row["type"] in WANTED[kind]]


def _guests():
    placed, looked_after, known = manager_status()["service_status"], ha_resources(), nodes()
    rows = []
    for vmid, where in sorted(all_guests().items()):
        row = _guest(guest(vmid, *where), is_up=known.get(where[0], {}).get("online"))
        sid = f"{SHORT[where[1]]}:{vmid}"
        if sid in looked_after:
            unplaced = "ignored" if looked_after[sid]["state"] == "ignored" else "queued"
            row["hastate"] = placed.get(sid, {}).get("state", unplaced)
        rows.append(row)
    return rows


def _guest(found, *, is_up: int | None):
    kind, vmid, conf = found["type"], found["vmid"], found["conf"]
    row = {"id": f"{kind}/{vmid}", "type": kind, "vmid": vmid, "node": found["node"]}
    if not is_up:
        return row | {"status": "unknown"}
    return row | {
        "name": found["name"],
        "status": found["status"],
        "template": int(conf.get("template", 0)),
        "cpu": 0.01,
        "maxcpu": int(conf.get("cores", 1)),
        "mem": 1 << 27,
        "memhost": 1 << 27,
        "maxmem": int(conf.get("memory", 512)) << 20,
        "disk": 0,
        "maxdisk": 1 << 33,
        "uptime": 100 if found["status"] == "running" else 0,
        **dict.fromkeys(("diskread", "diskwrite", "netin", "netout"), 0),
    }


def _node(name: str, is_online: int):
    row = {"id": f"node/{name}", "type": "node", "node": name, "level": "", "cgroup-mode": 2}
    row |= {"maxcpu": 2, "maxmem": 1 << 32, "maxdisk": 1 << 34}
    if ha_state := manager_status()["node_status"].get(name):
        row["hastate"] = ha_state
    if not is_online:
        return row | {"status": "offline"}
    used = {"cpu": 0.02, "mem": 1 << 30, "disk": 1 << 30}
    return row | {"status": "online", "uptime": 100, **used}


def _storage(name: str, type_: str, node: str, is_online: int):
    return {
        "id": f"storage/{node}/{name}",
        "type": "storage",
        "storage": name,
        "node": node,
        "status": "available" if is_online else "unknown",
        "shared": int(type_ in SHARED),
        **({"disk": 1 << 30, "maxdisk": 1 << 34} if is_online else {}),
        "content": "iso,vztmpl,backup",
        "plugintype": type_,
    }


def storages() -> dict[str, tuple[str, list[str]]]:
    """Return {name: (type, node restriction)}. As on Proxmox VE, `local` exists even without storage.cfg."""
    found: dict[str, tuple[str, list[str]]] = {"local": ("dir", [])}
    for section in re.split(r"\n\s*\n", read(f"{PVE}/storage.cfg").strip()):
        if head := re.match(r"(\w+): (\S+)", section):
            only = re.search(r"^\s+nodes (\S+)", section, re.MULTILINE)
            found[head[2]] = (head[1], only[1].split(",") if only else [])
    return found
