"""The read of a guest's snapshots, on configuration files that Proxmox VE 9.2 wrote, and what storages support."""

import json
import subprocess
from pathlib import Path

import pytest

from bot.cluster.pve.guests.needs import Disk
from bot.cluster.pve.guests.snapshots import GuestSnapshots
from bot.cluster.pve.storage.snapshot_support import (
    SnapshotMethod,
    VolumeSnapshots,
    find_unsupported_volumes,
    snapshot_method,
)
from bot.cluster.pve.storage.storages import Storage, Storages
from bot.core.action import CommandResult, ParseError
from tests.support.guest_files import under

CONFIGS = json.loads((Path(__file__).parents[2] / "data/real-pve-9.2/excerpts/snapshot-configs.json").read_text())


def read(root, config, folder="qemu-server", vmid=112):
    path = root / f"etc/pve/nodes/pve01/{folder}/112.conf"
    path.parent.mkdir(parents=True)
    path.write_text(config)
    argv = [under(root, word) for word in GuestSnapshots.argv(vmid)]
    done = subprocess.run(argv, capture_output=True, text=True, check=False)
    return CommandResult("pve01", done.returncode, done.stdout.replace(str(root), ""), done.stderr)


@pytest.mark.parametrize(
    ("kind", "folder", "times"),
    [("vm", "qemu-server", (1798813269, 1798813326)), ("container", "lxc", (1798812752, 1798812838))],
)
def test_recorded_snapshots(tmp_path, kind, folder, times):
    first, second = GuestSnapshots.parse(read(tmp_path, CONFIGS[kind], folder)).snapshots
    assert (first.name, first.description, first.changed, second.name) == ("first", "before the upgrade", (), "second")
    assert (first.taken_s, second.taken_s) == times


def test_changed_options_are_named_without_their_secrets(tmp_path):
    config = CONFIGS["vm"].replace("memory: 64", "memory: 128\ncipassword: hunter2\nunused0: a:b", 1)
    output = read(
        tmp_path, config.replace("\n[first]", "\n[PENDING]\ncores: 4\n\n[special:cloudinit]\nname: x\n\n[zz]")
    )
    assert "hunter2" not in output.stdout
    snapshots = GuestSnapshots.parse(output).snapshots
    assert [(each.name, each.changed) for each in snapshots] == [
        (name, ("cipassword", "memory")) for name in ("zz", "second")
    ]


def test_a_missing_guest_is_an_error(tmp_path):
    with pytest.raises(ParseError, match="guest 113"):
        GuestSnapshots.parse(read(tmp_path, CONFIGS["vm"], vmid=113))


def test_host_paths_rule_out_a_snapshot_but_cd_images_do_not(tmp_path):
    drives = "ide0: local:112/vm-112-cloudinit.raw,media=cdrom\nide2: local:iso/a.iso,media=cdrom\nscsi1: /dev/sdb\n"
    listed = GuestSnapshots.parse(read(tmp_path, drives + CONFIGS["vm"]))
    assert find_unsupported_volumes(listed, Storages({"shared": Storage("dir")})) == ("/dev/sdb",)


@pytest.mark.parametrize(
    ("storage", "name", "method"),
    [
        (Storage("dir"), "111/vm-111-disk-0.raw", SnapshotMethod.NONE),
        (Storage("nfs"), "112/vm-112-disk-0.qcow2", SnapshotMethod.INTERNAL_QCOW2),
        (Storage("nfs", has_snapshot_chains=True), "112/vm-112-disk-0.qcow2", SnapshotMethod.VOLUME_CHAIN),
        (Storage("lvm"), "vm-112-disk-0", SnapshotMethod.NONE),
        (Storage("lvm"), "vm-112-disk-0.qcow2", SnapshotMethod.VOLUME_CHAIN),
        (Storage("btrfs"), "220/vm-220-disk-0.raw", SnapshotMethod.STORAGE),
        (Storage("rbd"), "vm-112-disk-0", SnapshotMethod.STORAGE),
        (Storage("iscsi"), "0.0.1.scsi-3600", SnapshotMethod.NONE),
        (Storage("storpool"), "vm-112-disk-0", SnapshotMethod.UNKNOWN),
    ],
)
def test_each_storage_has_its_method(storage, name, method):
    assert snapshot_method(Disk(f"store:{name}"), Storages({"store": storage})) is method


def test_replication_snapshots_do_not_count_as_newer():
    names = ("older", "first", "__replicate_220-0_1798812900__", "daily")
    listed = VolumeSnapshots.parse(CommandResult("pve01", 0, "".join(f"tank/disk@{name}\n" for name in names)))
    assert listed.newer_than("first") == ["daily"]
