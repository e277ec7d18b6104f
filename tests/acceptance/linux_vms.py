"""Linux VMs, whose files are read and written through the guest agent."""

import json
import shlex
from dataclasses import dataclass

from tests.acceptance import thin_pool
from tests.acceptance.hosts import Node
from tests.acceptance.safety import GUEST_TAG

_BOOT_TIMEOUT_S = 600
_MARKER = "/root/acceptance-marker"
_FREEZE_HOOK = "/etc/qemu/fsfreeze-hook"
_HANG_FLAG = "/root/acceptance-hang"
DATA_DISK = "/dev/vda"  # without a file system
_DATA_DISK_GIB = 4 / 1024


@dataclass(frozen=True)
class LinuxVm:
    """A marker on each of its two disks shows the age of that disk's data."""

    node: Node
    vmid: int

    def __str__(self) -> str:
        return f"VM {self.vmid}"

    def create(self, image: str, storage: str = thin_pool.STORAGE, disk_format: str = "raw") -> None:
        hardware = "--kvm 0 --cpu qemu64 --memory 512 --tablet 0 --serial0 socket --agent 1 --scsihw virtio-scsi-single"
        hardware += " --serial1 socket"
        disks = f"--scsi0 {storage}:0,import-from={shlex.quote(image)},format={disk_format} --boot order=scsi0"
        disks += f" --virtio0 {storage}:{_DATA_DISK_GIB},format={disk_format} --ide2 none,media=cdrom"
        self.node.run(f"qm create {self.vmid} {hardware} {disks} --tags {GUEST_TAG}; qm start {self.vmid}")

    def destroy(self) -> None:
        self.node.run(f"qm stop {self.vmid}; qm destroy {self.vmid}")

    def wait_for_agent(self) -> None:
        self.node.wait_for(f"qm guest cmd {self.vmid} ping", _BOOT_TIMEOUT_S)

    def delete_snapshots(self) -> None:
        sections = f"grep '^[[]' /etc/pve/local/qemu-server/{self.vmid}.conf"
        self.node.run(f"{sections} | tr -d '[]' | xargs -rn1 qm delsnapshot {self.vmid}")

    def read_status(self) -> str:
        return self.node.run(f"qm status {self.vmid}").removeprefix("status: ")

    def run(self, script: str) -> str:
        """Run a shell script inside the VM, and return its output."""
        result = json.loads(self.node.run(f"qm guest exec {self.vmid} --timeout 120 -- sh -ec {shlex.quote(script)}"))
        assert result.get("exitcode") == 0, f"`{script}` failed in {self}: {result}"
        return result.get("out-data", "").strip()

    def set_freeze_hook(self, command: str) -> None:
        self.run(f"printf '#!/bin/sh\\n%s\\n' {shlex.quote(command)} >{_FREEZE_HOOK}; sync")

    def hang_next_freeze(self) -> None:
        """Make the hook wait for a line on the second serial port, because its agent then runs no other command."""
        self.set_freeze_hook(f"test -e {_HANG_FLAG} || exit 0; rm {_HANG_FLAG}; sync; read -r _ </dev/ttyS1")
        self.run(f": >{_HANG_FLAG}")

    def release_freeze(self) -> None:
        self.node.run(f"{{ echo; sleep 1; }} | socat - UNIX-CONNECT:/run/qemu-server/{self.vmid}.serial1")

    def write_markers(self, word: str, *, sync: bool = True) -> None:
        """Without `sync`, the file stays in the VM's cache until a freeze flushes it, or for about 30 s."""
        script = f"echo {word} | dd of={DATA_DISK} conv=fsync; rm -f {_MARKER}; echo {word} >{_MARKER}"
        self.run(f"{script}; sync" if sync else script)

    def begin_writing_markers(self, word: str) -> None:
        """Return before the writes, during which the VM may pause."""
        script = f"sleep 5; echo {word} | dd of={DATA_DISK} conv=fsync; rm -f {_MARKER}; echo {word} >{_MARKER}; sync"
        self.node.run(f"qm guest exec {self.vmid} --synchronous 0 -- sh -ec {shlex.quote(script)}")

    def expect_markers(self, word: str) -> None:
        self.wait_for_agent()
        markers = self.run(f"sync; echo 3 >/proc/sys/vm/drop_caches; cat {_MARKER}; head -n 1 {DATA_DISK}").split()
        assert markers == [word, word], f"the disks of {self} have the markers {markers} instead of “{word}”"
