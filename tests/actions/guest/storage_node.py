"""A simulated cluster on which the real scripts read VM 100's configuration and volumes from a directory."""

import shutil
import subprocess
from dataclasses import dataclass, field, replace
from functools import partial

from bot.cluster.pve.guests.snapshots import GuestSnapshots
from bot.cluster.pve.guests.volumes import GuestVolumes
from bot.cluster.pve.machines import QemuPackages
from bot.demo.cluster.handlers.guests import snapshots
from bot.demo.cluster.model import pmxcfs
from bot.demo.cluster.model.guests import GuestSpec
from bot.demo.cluster.model.pve import GuestSnapshot
from bot.demo.cluster.model.state import ClusterState, Layout
from bot.demo.cluster.program import ProcessOutput
from tests.actions.patch_day.harness import NODES, PatchDay
from tests.support.script_sandbox import Sandbox

STORAGES = """dir: local\n\tpath /var/lib/vz\n\tcontent backup,images,iso\n
lvmthin: local-lvm\n\tthinpool data\n\tvgname pve\n
dir: chain\n\tpath /var/chain\n\tsnapshot-as-volume-chain 1\n\tcontent images\n
lvm: san\n\tvgname san\n\tsaferemove 1\n\tsnapshot-as-volume-chain 1\n
btrfs: butter\n\tpath /var/butter\n
zfspool: tank\n\tpool tank\n
rbd: ceph\n\tpool vms\n
nfs: nfs\n\tpath /var/nfs\n\tserver nas\n\texport /pve\n\tcontent iso,images\n
"""
TAKEN_S = 1_798_813_269
DISK, COPY = "vm-100-disk-0", "snap_vm-100-disk-0_first"
GIB = 1 << 30


def lvs(*volumes, flags="twi-aotz--", data=40, metadata=2, metadata_size=GIB, free=0):
    """Return a stand-in for `lvs` of LVM 2.03.31. Without volumes, it lists the disk and its snapshot."""
    rows = [f"data:{flags}:{64 * GIB}:{free}:{data:.2f}:{metadata:.2f}:{metadata_size}::"]
    rows += [f"{name}:Vwi---tz--:{32 * GIB}:{free}:::::" for name in volumes or (DISK, COPY)]
    return {"lvs": f"printf '  %s\\n' {' '.join(rows)}"}


FULL = lvs(flags="twi-aotzD-", data=100, metadata=42.77)


@dataclass(frozen=True)
class Setup:
    """`now` and `saved` are lines of the present settings and of the snapshot `first`."""

    volume: str = f"local-lvm:{DISK}"
    now: str = ""
    saved: str = ""
    files: tuple = ()
    programs: dict = field(default_factory=dict)
    layout: dict = field(default_factory=dict)
    runs: bool = True
    qemu_server: tuple = (9, 2, 6)


def _with_server(parse, version, output):
    return replace(parse(output), server=version)


class StorageNode(PatchDay):
    def __init__(self, root, monkeypatch, setup):
        guests = (GuestSpec(100, "qemu", "web", "pve01", runs=setup.runs, storage="local-lvm"),)
        layout = Layout(nodes=NODES, has_qdevice=False, guests=guests, files=(("storage.cfg", STORAGES),))
        state = ClusterState(replace(layout, **setup.layout))
        super().__init__(pmxcfs.write(state, "pve01", snapshots=(GuestSnapshot(100, "first", TAKEN_S),)))
        common = f"name: web\nscsi0: {setup.volume},size=32G\n"
        files = {
            "/etc/pve/storage.cfg": STORAGES.replace("/var/", f"{root}/var/"),
            "/etc/pve/nodes/pve01/qemu-server/100.conf": (
                f"{common}parent: first\n{setup.now}\n[first]\n{common}snaptime: {TAKEN_S}\n{setup.saved}\n"
            ),
            **dict.fromkeys(setup.files, ""),
        }
        self.sandbox = Sandbox(root, files, {**lvs(), "stat": "echo 999999 4096", **setup.programs})
        self.sandbox.path("/etc/pve/local").symlink_to("nodes/pve01")
        monkeypatch.setattr(QemuPackages, "parse", partial(_with_server, QemuPackages.parse, setup.qemu_server))
        listing = (*GuestSnapshots.COMMAND, "100")
        monkeypatch.setattr(snapshots, "_list_snapshots", lambda *_: self._read(listing))
        monkeypatch.setattr(snapshots, "_test_volumes", lambda _, *words: self._read(GuestVolumes.argv(*words)))

    def install(self, programs):
        for name, body in programs.items():
            self.sandbox.stand_in(name, body)

    def findings(self, line):
        """Return the findings of the card or the refusal, by code."""
        response = self.ask(line)
        source = response.proposal.plan if response.proposal else response.report
        return {finding.code: finding for finding in source.findings}

    def _read(self, argv):
        root = str(self.sandbox.root)
        _, option, script, *words = argv
        for path in ("/etc/pve", "/var/lib/vz", "/proc/mounts"):
            script = script.replace(path, root + path)
        command = [shutil.which("perl"), option, script, *words]
        done = subprocess.run(command, env={"PATH": f"{root}/bin"}, capture_output=True, text=True, check=False)
        return ProcessOutput(done.stdout.replace(root, ""), done.stderr, done.returncode)
