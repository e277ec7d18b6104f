"""Emulated VMs, which need no nested virtualization."""

import shlex
from base64 import b64decode, b64encode
from collections.abc import Sequence
from dataclasses import dataclass

from tests.acceptance.boot_sector import IMAGE_BYTES, Counters, build_image
from tests.acceptance.hosts import Node
from tests.acceptance.safety import GUEST_TAG
from tests.demo.request_cards import until

_DISK_GIB = 4 / 1024
_WRITE_TIMEOUT_S = 90
_TEMPORARY_IMAGE = "image=$(mktemp); trap 'rm $image' EXIT"


@dataclass
class Vm:
    """A VM that must be running. A scenario counts the restarts that it expects in `planned_boots`."""

    vmid: int
    disk_path: str
    disk_format: str = "raw"
    planned_boots: int = 1
    known_conflicts: int = 0

    def __str__(self) -> str:
        return f"VM {self.vmid}"

    def running_on(self, nodes: Sequence[Node]) -> list[Node]:
        """Return a node for each process, because a second copy has no configuration on its node."""
        search = f"pgrep -f '^[^ ]*kvm .*/qemu-server/{self.vmid}[.]pid' || test $? = 1"
        return [node for node in nodes for _ in node.run(search).split()]

    def read_counters(self, node: Node) -> Counters:
        image = node.run(f"""# read the disk of {self}
{_TEMPORARY_IMAGE}
timeout 60 qemu-img convert -U -f {self.disk_format} -O raw {shlex.quote(self.disk_path)} $image
head -c {IMAGE_BYTES} $image | base64""")
        return Counters.parse(b64decode(image))

    def wait_for_write(self, node: Node) -> Counters:
        earlier_writes = self.read_counters(node).writes

        def read_newer() -> Counters | None:
            counters = self.read_counters(node)
            return counters if counters.writes > earlier_writes else None

        return until(read_newer, lambda: f"{self} does not write to its disk", _WRITE_TIMEOUT_S)


def create_vm(
    node: Node, vmid: int, storage: str, options: str = "", *, disk_format: str = "raw", obeys_acpi: bool = True
) -> Vm:
    """Start a new VM. It lacks `onboot`, as is Proxmox's default."""
    hardware = f"--kvm 0 --cpu qemu64 --memory 32 --tablet 0 --virtio0 {storage}:{_DISK_GIB},format={disk_format}"
    node.run(f"qm create {vmid} {hardware} --boot order=virtio0 --tags {GUEST_TAG} {options}")
    volume = node.run(f"grep -o '{storage}:[^,]*' /etc/pve/local/qemu-server/{vmid}.conf")
    vm = Vm(vmid, node.run(f"pvesm path {volume}"), disk_format)
    node.run(f"""# write the boot sector of {vm}
{_TEMPORARY_IMAGE}
echo {b64encode(build_image(obeys_acpi=obeys_acpi)).decode()} | base64 -d >$image
qemu-img convert -n -f raw -O {disk_format} $image {shlex.quote(vm.disk_path)}""")
    node.run(f"qm start {vmid}")
    vm.wait_for_write(node)
    return vm
