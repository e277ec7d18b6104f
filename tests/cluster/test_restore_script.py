"""The restore step in a real shell and Perl, against a stand-in for Proxmox's API."""

import shutil
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from bot.cluster.changes.guards import build_guard
from bot.cluster.operations.restore.isolation import Loss, LossKind, list_losses
from bot.cluster.operations.restore.step import NOTES_HEADING, require_unused_vmid, restore_step
from bot.core.probe_arguments import RESTORE_STOPPED_MARK, STOP
from tests.connectors.ssh.sshd import until
from tests.support.script_sandbox import Sandbox

pytestmark = [pytest.mark.integration, pytest.mark.skipif(not shutil.which("pgrep"), reason="procps is not installed")]

API = Path(__file__).parents[1] / "support/restore_api.pm"
RECORDED = Path(__file__).parents[1] / "data/restore"
FIREWALL = "/etc/pve/firewall/900.fw"
LEFTOVER = "/var/lib/vz/images/900/vm-900-disk-0.raw"
DISKS = {"qemu": "scsi0: local:100/vm-100-disk-0.raw,size=1G", "lxc": "rootfs: local:100/vm-100-disk-0.raw,size=1G"}
LOST = {
    "qemu": {
        "args: -chardev socket,path=/run/a": LossKind.RAW_OPTION,
        "efidisk0: local:100/vm-100-disk-1.raw,size=128K": LossKind.DISK,
        "hookscript: local:snippets/a.sh": LossKind.HOOK_SCRIPT,
        "hostpci0: mapping=gpu": LossKind.DEVICE,
        "ide0: cdrom,media=cdrom": LossKind.DEVICE,
        "ivshmem: size=4,name=a": LossKind.DEVICE,
        "onboot: 1": LossKind.START_AT_BOOT,
        "parallel0: /dev/parport0": LossKind.DEVICE,
        "runningcpu: host": LossKind.SAVED_STATE,
        "sata0: local:900/vm-900-disk-0.raw,backup=0": LossKind.DISK,
        "scsi1: /dev/disk/by-id/a,backup=0": LossKind.DISK,
        "serial1: /dev/ttyS0": LossKind.DEVICE,
        "tags: team-a;web": LossKind.TAGS,
        "usb1: host=1234:5678": LossKind.DEVICE,
        "virtiofs0: share": LossKind.HOST_DIRECTORY,
        "vmstate: local:100/vm-100-state-suspend.raw": LossKind.SAVED_STATE,
    },
    "lxc": {
        "dev0: /dev/dri/card0": LossKind.DEVICE,
        "lxc.hook.pre-start: /opt/a": LossKind.RAW_OPTION,
        "lxc.mount.entry: /srv a none bind 0 0": LossKind.RAW_OPTION,
        "lxc.net.1.type: phys": LossKind.RAW_OPTION,
        "mp0: /srv/a,mp=/a": LossKind.HOST_DIRECTORY,
        "mp1: mp=/b,volume=/srv/b": LossKind.HOST_DIRECTORY,
        "mp2: /dev/sdb1,mp=/c": LossKind.DEVICE,
    },
}
KEPT = {
    "qemu": ["ide1: none,media=cdrom", "ide2: local:iso/a.iso,media=cdrom", "serial0: socket", "usb0: spice,usb3=1"],
    "lxc": ["lxc.idmap: u 0 100000 65536", "lxc.init.uid: 5", "mp3: local:900/vm-900-disk-5.raw,mp=/d", "onboot: 0"],
}
NETS = ["net0: bridge=vmbr0", "net1: bridge=vmbr0,link_down=0,tag=5"]
kinds = pytest.mark.parametrize("kind", ["qemu", "lxc"])


class Node(Sandbox):
    """Has an earlier guest's volume under the new VMID, 900."""

    def __init__(self, root, kind, fault=""):
        self.kind = kind
        self.config_path = f"/etc/pve/local/{'lxc' if kind == 'lxc' else 'qemu-server'}/900.conf"
        self.lines = [DISKS[kind], *LOST[kind], *KEPT[kind], *NETS]
        files = {
            "/var/lib/vz/dump/a": "\n".join(["#my notes", f"fault: {fault}", *self.lines]),
            "/perl/PVE/RPCEnvironment.pm": API.read_text(),
            "/proc/mounts": f"/dev/sda / ext4\n/dev/loop0 {root}/var/lib/lxc/900/rootfs/my\\040data ext4\n",
            LEFTOVER: "earlier",
        }
        perl = f'NODE_ROOT={root} exec {shutil.which("perl")} -Iperl "$@"'
        super().__init__(root, files, {"perl": perl, "mountpoint": "exit 32"})
        self.path("/bin/pgrep").symlink_to(shutil.which("pgrep"))
        for folder in (self.path(self.config_path).parent, self.path("/run/pve-cluster-bot")):
            folder.mkdir(parents=True, exist_ok=True)

    def restore(self, *arguments, is_copy=True):
        spec = {"kind": self.kind, "archive": "local:backup/a", "vmid": 900, "storage": "local", "is_copy": is_copy}
        shell, option, script, *words = restore_step("pve01", **spec, guard="").argv
        return self.run((shell, option, f"BOT_TICKET=r-1\n{script}", *words, *arguments))

    @property
    def config(self):
        return self.read(self.config_path).splitlines()

    @property
    def written_configs(self):
        return [text.splitlines() for text in self.read("/run/written-configs").strip().split("\n\n")]

    def assert_as_before(self):
        assert self.files("/var/lib/vz/images") == {"900/vm-900-disk-0.raw"}
        assert self.read(LEFTOVER) == "earlier"
        assert not self.path(self.config_path).exists()


@kinds
def test_no_config_of_a_copy_ever_shares_anything(tmp_path, kind):
    node = Node(tmp_path, kind)
    result = node.restore()
    assert (result.exit, result.stderr) == (0, "")
    *earlier, last = node.written_configs
    assert all("lock: create" in config for config in earlier)
    for config in node.written_configs:
        assert LOST[kind].keys().isdisjoint(config)
        assert all(line.endswith("link_down=1") for line in config if line.startswith("net"))
    disk = DISKS[kind].replace("100/vm-100-disk-0", "900/vm-900-disk-1")
    nets = ["net0: bridge=vmbr0,link_down=1", "net1: bridge=vmbr0,tag=5,link_down=1"]
    assert {line for line in last if not line.startswith("#")} == {disk, *nets, *KEPT[kind]}
    assert {line.lstrip("# ") for line in last if line.startswith("#")} == {"my notes", "", NOTES_HEADING, *LOST[kind]}
    assert not node.path("/run/dns").exists()


@kinds
def test_the_plan_names_what_the_node_takes_out(kind):
    lines = [DISKS[kind], *LOST[kind], *KEPT[kind], *NETS, "ide3: local:100/vm-100-cloudinit.qcow2,media=cdrom"]
    losses = list_losses([line.split(": ", 1) for line in lines], saved_disks={"scsi0"})
    assert losses == tuple(Loss(loss, line.partition(":")[0]) for line, loss in LOST[kind].items())


def test_the_plan_names_what_a_real_node_took_out():
    """Recorded with pve-container 6.1.28: a container's config, and that of its copy."""
    original, copy = (
        dict(line.split(": ", 1) for line in (RECORDED / name).read_text().splitlines() if not line.startswith("#"))
        for name in ("original.conf", "copy.conf")
    )
    lost = {loss.key for loss in list_losses(original.items(), saved_disks=())}
    assert lost == original.keys() - copy.keys() == {"dev0", "hookscript", "mp0", "onboot", "tags", "lxc.mount.entry"}


@kinds
def test_a_returned_guest_keeps_its_settings_and_what_was_left_under_its_vmid(tmp_path, kind):
    node = Node(tmp_path, kind)
    node.write(FIREWALL, "# newer rules\n")
    assert node.restore(is_copy=False).exit == 0
    disk = DISKS[kind].replace("100/vm-100-disk-0", "900/vm-900-disk-1")
    assert set(node.config) == {"#my notes", disk, *node.lines[1:]}
    assert node.read(LEFTOVER) == "earlier"
    assert (node.files("/etc/pve/firewall"), node.read(FIREWALL)) == ({"900.fw"}, "# newer rules\n")


@pytest.mark.parametrize(
    ("kind", "fault", "rules", "error"),
    [
        ("lxc", "damaged", "# earlier\n", "unexpected end of file"),
        ("lxc", "killed", None, "unexpected status"),
        ("qemu", "late", None, "error after data was restored"),
    ],
)
def test_a_failed_restore_removes_only_what_it_created(tmp_path, kind, fault, rules, error):
    node = Node(tmp_path, kind, fault)
    if rules:
        node.write(FIREWALL, rules)
    result = node.restore()
    assert (result.exit, result.stderr) == (1, f"ERROR: {error}\n")
    assert RESTORE_STOPPED_MARK not in result.stdout
    node.assert_as_before()
    assert [path.read_text() for path in node.path(FIREWALL).parent.iterdir()] == ([rules] if rules else [])


def test_files_that_do_not_reach_the_storage_fail_the_restore(tmp_path):
    node = Node(tmp_path, "lxc")
    node.stand_in("sync", "exit 1")
    result = node.restore()
    assert (result.exit, result.stderr) == (1, "ERROR: cannot write the files to local, which may be full\n")
    assert "sync -f /var/lib/lxc/900/rootfs/my data" in node.calls
    node.assert_as_before()


def test_a_volume_that_cannot_be_removed_keeps_the_vmid_locked(tmp_path):
    node = Node(tmp_path, "qemu", "damaged")
    node.write("/run/busy")
    result = node.restore()
    assert result.exit == 1
    assert "left behind: guest 900, incomplete: cannot remove local:900/vm-900-disk-1.raw" in result.stdout
    assert node.config == ["lock: create", "meta: uid=new", "unused0: local:900/vm-900-disk-1.raw"]


def test_a_guest_that_took_the_vmid_after_the_guard_is_left_alone(tmp_path):
    node = Node(tmp_path, "qemu")
    node.write(node.config_path, "name: other\n")
    node.write(FIREWALL, "# of the other\n")
    result = node.restore()
    assert (result.exit, result.stderr) == (1, "ERROR: guest 900 already exists\n")
    assert (node.config, node.read(FIREWALL), node.read(LEFTOVER)) == (["name: other"], "# of the other\n", "earlier")


def test_stop_ends_the_task_and_cleans_up(tmp_path):
    node = Node(tmp_path, "qemu", "slow")
    with ThreadPoolExecutor() as pool:
        running = pool.submit(node.restore)
        until(node.path("/var/lib/vz/images/900/vm-900-disk-1.raw").exists)
        assert node.restore(STOP, "r-1").exit == 0
        result = running.result()
    assert (result.exit, result.stderr) == (1, "ERROR: received interrupt\n")
    assert RESTORE_STOPPED_MARK in result.stdout.splitlines()
    node.assert_as_before()


JOB = "local: 100-0\n\ttarget pve02\n\tdisable 1\n\nlocal: 900-0\n\ttarget pve02\n"


@pytest.mark.parametrize(
    ("name", "text", "is_copy", "reason"),
    [
        (".vmlist", '{"ids": {\n"9000": {},\n"1900": {}}}', True, ""),
        (".vmlist", '{"ids": {\n"900": { "node": "pve02" }}}', False, "guests with VMID 900"),
        ("ha/resources.cfg", "ct: 900\n\tstate started\n", False, "HA resources"),
        ("replication.cfg", JOB, False, "active replication jobs"),
        ("replication.cfg", f"{JOB}\tdisable 1\n", False, ""),
        ("replication.cfg", f"{JOB}\tdisable\n\tremove_job full\n", False, "active replication jobs"),
        ("user.cfg", "pool:devs::100,900::\n", True, "pools"),
        ("user.cfg", "pool:devs::100,900::\n", False, ""),
    ],
)
def test_the_guard_requires_a_vmid_that_nothing_acts_on(tmp_path, name, text, is_copy, reason):
    node = Sandbox(tmp_path, {"/etc/pve/.vmlist": "{}", f"/etc/pve/{name}": text}, {})
    result = node.run(("sh", "-c", build_guard(*require_unused_vmid(900, is_copy=is_copy))))
    assert result.exit == bool(reason)
    assert result.stderr.startswith(reason)
