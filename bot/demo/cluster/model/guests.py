"""The configuration of a simulated guest."""

import re
from dataclasses import dataclass

_DEFAULTS = (("qemu", True), ("qemu", False), ("lxc", True))
_LINES = {
    "qemu": ("cores: 2", "memory: 4096", "net0: virtio,bridge=vmbr0"),
    "lxc": ("cores: 2", "memory: 1024", "net0: name=eth0,bridge=vmbr0,ip=dhcp,type=veth"),
}
MEMORY = {"qemu": 4 << 30, "lxc": 1 << 30}
NODE_MEMORY = 64 << 30
HOST_MEMORY_USED = 6 << 30
NODE_CPUS = 16
NFS = "nfs"
CEPH = "ceph"
ZFS = "tank"


@dataclass(frozen=True)
class GuestSpec:
    """A guest as it was created.

    Attributes:
        node: Its first node, or empty if it exists only once `PveFilesystem.homes` places it.
        runs: Whether it runs at first.
        storage: The storage of its one disk, or empty for none.
        disk: The number in that disk's name.
        options: Further lines of its configuration. Each replaces the default line with its key.
        archive: The volume ID of the backup that it was restored from, if any.
        restored_s: When that was, in Unix seconds.
        is_empty: Whether that restore has yet to write its configuration.
    """

    id: int
    kind: str
    name: str
    node: str = ""
    runs: bool = True
    storage: str = ""
    tags: tuple[str, ...] = ()
    pool: str = ""
    onboot: bool = False
    startup: str = ""
    cpu: str = "x86-64-v2-AES"
    image_format: str = "raw"
    disk: int = 0
    options: tuple[str, ...] = ()
    archive: str = ""
    restored_s: int = 0
    is_empty: bool = False

    @property
    def source_id(self) -> int:
        """The VMID of the guest whose data it has."""
        match = re.search(r"/vzdump-\w+-(\d+)-", self.archive)
        return int(match[1]) if match else self.id

    @property
    def is_shared(self) -> bool:
        return self.storage in {NFS, CEPH}

    @property
    def volume(self) -> str:
        """The volume ID of its disk, or empty."""
        if self.storage == NFS:
            return f"{NFS}:{self.id}/vm-{self.id}-disk-{self.disk}.{self.image_format}"
        prefix = "subvol" if self.kind == "lxc" and self.storage != CEPH else "vm"
        return f"{self.storage}:{prefix}-{self.id}-disk-{self.disk}" if self.storage else ""

    @property
    def config(self) -> tuple[str, ...]:
        """The lines of its configuration file."""
        if self.is_empty:
            return ()
        name_key, disk_key = ("name", "scsi0") if self.kind == "qemu" else ("hostname", "rootfs")
        optional = {
            name_key: self.name,
            disk_key: self.volume and f"{self.volume},size=32G",
            "cpu": self.cpu if self.kind == "qemu" else "",
            "onboot": "1" if self.onboot else "",
            "startup": self.startup,
            "tags": ";".join(self.tags),
        }
        lines = (*_LINES[self.kind], *(f"{key}: {value}" for key, value in optional.items() if value), *self.options)
        by_key = {line.partition(":")[0]: line for line in lines}
        return tuple(sorted(by_key.values()))


def default_guest(id_: int, node: str) -> GuestSpec:
    """Return a guest without disks. Of every three, one is a running VM, one a stopped VM and one a container."""
    kind, runs = _DEFAULTS[id_ % 100 % 3]
    return GuestSpec(id_, kind, f"{kind}{id_}", node, runs)
