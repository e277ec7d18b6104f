"""The files and links that every /etc/pve has."""

import os

from .files import NODE, PVE, RUN, write

PRIVATE = ("priv", "priv/lock", "priv/acme", f"nodes/{NODE}/priv")
FOLDERS = (
    *("ha", "nodes", "firewall", "mapping", "sdn", "virtual-guest"),
    *(f"nodes/{NODE}/{each}" for each in ("qemu-server", "lxc", "openvz")),
)
STORAGE = "dir: local\n\tpath /var/lib/vz\n\tcontent iso,vztmpl,backup\n\n"  # as the installer leaves it
OWN = f"{RUN}/own"  # per-node symlink target, since /etc/pve may be shared
LINKS = {
    "local": OWN,
    **{name: f"{OWN}/{name}" for name in ("qemu-server", "lxc", "openvz")},
    **{f".{name}": f"{RUN}/{name}" for name in ("members", "vmlist", "rrd")},
}
EMPTY = ".empty"  # marks the database that a join has replaced: it stays empty until a sync or `pvecm updatecerts`


def make_base_files(base: str) -> None:
    if not os.path.exists(f"{base}/{EMPTY}"):
        _make_folders(base)
    _link(OWN, f"{PVE}/nodes/{NODE}")
    for name, target in LINKS.items():
        _link(f"{base}/{name}", target)


def fill_if_empty() -> None:
    if os.path.exists(f"{PVE}/{EMPTY}"):
        os.unlink(f"{PVE}/{EMPTY}")
        _make_folders(PVE)


def _make_folders(base: str) -> None:
    for folder in (*PRIVATE, *FOLDERS):
        os.makedirs(f"{base}/{folder}", exist_ok=True)
    for folder in PRIVATE:
        os.chmod(f"{base}/{folder}", 0o700)
    if not os.path.exists(f"{base}/storage.cfg"):
        write(f"{base}/storage.cfg", STORAGE)


def _link(path: str, target: str) -> None:
    if not os.path.islink(path):
        os.symlink(target, path)
