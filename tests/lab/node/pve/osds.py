"""The Ceph OSDs that the lab's nodes have; with none at all Ceph is not installed."""

import os

from .command import CommandError
from .files import LAB, NODE, PVE, load, save, write
from .members import listed

FILE = f"{LAB}/osds.json"
FLAGS = f"{LAB}/noout.json"
CONF = f"{PVE}/ceph.conf"


def osds() -> dict[str, list[int]]:
    """Return the OSD IDs by node."""
    return dict(sorted(load(FILE, {}).items()))


def set_osds(numbers: list[str]) -> None:
    """Replace this node's OSDs."""
    wanted = osds() | {NODE: [int(number) for number in numbers]}
    save(FILE, {node: own for node, own in wanted.items() if own}, 0o644)
    set_flagged(flagged() & {osd for own in wanted.values() for osd in own})
    if osds():
        write(CONF, f"[global]\n\tmon_host = {' '.join(osds())}\n")
    elif os.path.exists(CONF):
        os.remove(CONF)


def flagged() -> set[int]:
    """Return the OSDs with the noout flag."""
    return set(load(FLAGS, []))


def set_flagged(ids: set[int]) -> None:
    save(FLAGS, sorted(ids), 0o644)


def tree():
    """Return the OSD tree in API format."""
    hosts = [_host(-2 - place, node, numbers) for place, (node, numbers) in enumerate(osds().items())]
    if not hosts:
        raise CommandError("binary not installed: /usr/bin/ceph-mon")
    root = {"type": "root", "id": "-1", "name": "default", "leaf": 0, "children": hosts}
    return {"root": {"leaf": 0, "children": [root]}}


def _host(id_: int, node: str, numbers: list[int]):
    is_up = listed().get(node, {"online": 1})["online"]
    children = [_osd(node, number, "up" if is_up else "down") for number in numbers]
    return {"type": "host", "id": str(id_), "name": node, "leaf": 0, "children": children}


def _osd(node: str, number: int, status: str):
    return {
        "type": "osd",
        "id": str(number),
        "name": f"osd.{number}",
        "host": node,
        "status": status,
        "in": 1,
        "crush_weight": 1.0,
        "reweight": 1.0,
        "percent_used": 1.5,
        "bytes_used": 15 << 20,
        "total_space": 1 << 30,
        "device_class": "ssd",
        "leaf": 1,
    }
