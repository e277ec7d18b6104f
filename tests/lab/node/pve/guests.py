"""Guests: virtual machines (`qemu`) and containers (`lxc`), by their files in the cluster filesystem."""

import os

from .command import CommandError
from .files import LAB, NODE, PVE, read, write
from .members import require_quorum

FOLDER = {"qemu": "qemu-server", "lxc": "lxc"}
SHORT = {"qemu": "vm", "lxc": "ct"}
NAME = {"qemu": "name", "lxc": "hostname"}


def all_guests() -> dict[int, tuple[str, str]]:
    """{vmid: (node, kind)} of every node in the cluster filesystem."""
    return {
        int(file.removesuffix(".conf")): (node, kind)
        for node in names_in(f"{PVE}/nodes")
        for kind, folder in FOLDER.items()
        for file in names_in(f"{PVE}/nodes/{node}/{folder}")
        if file.endswith(".conf") and file.removesuffix(".conf").isdigit()
    }


def names_in(folder: str) -> list[str]:
    try:
        return os.listdir(folder)
    except OSError:
        return []


def file_of(vmid: int, node: str, kind: str) -> str:
    return f"{PVE}/nodes/{node}/{FOLDER[kind]}/{vmid}.conf"


def status_file(vmid: int, node: str) -> str:
    """Return the path that records whether the guest is running."""
    return f"{LAB}/guests/{node}-{vmid}"


def guest(vmid: int, node: str, kind: str):
    own = read(file_of(vmid, node, kind)).partition("\n[")[0]  # snapshots follow
    conf = dict(line.split(": ", 1) for line in own.splitlines() if ": " in line)
    return {
        "vmid": vmid,
        "node": node,
        "type": kind,
        "status": read(status_file(vmid, node), "stopped"),
        "conf": conf,
        "name": conf.get(NAME[kind], f"VM {vmid}" if kind == "qemu" else f"CT{vmid}"),
    }


def own_guests(kind: str):
    return [guest(vmid, *where) for vmid, where in sorted(all_guests().items()) if where == (NODE, kind)]


def own_guest(vmid: str, kind: str):
    if all_guests().get(int(vmid)) != (NODE, kind):
        raise CommandError(f"Configuration file 'nodes/{NODE}/{FOLDER[kind]}/{vmid}.conf' does not exist", 2)
    return guest(int(vmid), NODE, kind)


def move(vmid: int, kind: str, source: str, target: str) -> None:
    new = file_of(vmid, target, kind)
    os.makedirs(os.path.dirname(new), exist_ok=True)
    os.rename(file_of(vmid, source, kind), new)
    write(status_file(vmid, target), read(status_file(vmid, source), "stopped"))
    if source != target:
        write(status_file(vmid, source), "stopped")


def set_guests(wanted: list[str]) -> None:
    """Replace this node's guests, each given as `TYPE:VMID[:STATUS[:NAME]]`."""
    require_quorum()
    for vmid, (node, kind) in all_guests().items():
        if node == NODE:
            os.unlink(file_of(vmid, node, kind))
    for each in wanted:
        words = each.split(":")
        short, number, status, name = [*words, *("running", "")[len(words) - 2 :]]
        kind = next(kind for kind in SHORT if SHORT[kind] == short)
        write(file_of(int(number), NODE, kind), f"{NAME[kind]}: {name or short + number}\nmemory: 512\n")
        write(status_file(int(number), NODE), status)
