"""ZFS replicas. Names follow pve-guest-common 6.0.2 (ReplicationState.pm) and pve-storage 9.1.7 (ZFSPoolPlugin.pm)."""

import shutil
import subprocess

import pytest

from bot.cluster.pve.guests.needs import parse_needs
from bot.cluster.pve.storage.replicas import Replica, ReplicaSnapshots, find_replicas, replica_reads
from bot.cluster.pve.storage.replication import Replication, ReplicationJob
from bot.cluster.pve.storage.storages import Storages
from bot.core.action import CommandResult, ParseError, PerNode
from bot.core.i18n import verbatim

STORAGES = """\
zfspool: fast
\tpool rpool/data

zfspool: slow
\tpool tank

zfspool: elsewhere
\tpool rpool/data
\tnodes pve01,pve03

lvmthin: thin
\tthinpool data

nfs: nas
\texport /pve
"""
JOBS = Replication((ReplicationJob("100-0", 100, "pve02"),))
OLD, NEW = 1_700_000_100, 1_700_001_000
DISK0, DISK1 = "fast:vm-100-disk-0", "fast:vm-100-disk-1"
ONE, TWO = [f"scsi0: {DISK0},size=8G"], [f"scsi0: {DISK0}", f"scsi1: {DISK1}"]


def output(stdout="", exit_=0, stderr=""):
    return CommandResult("pve02", exit_, stdout, stderr)


def snapshot(name, at_s=OLD, job="100-0", pool="rpool/data"):
    return f"{pool}/{name}@__replicate_{job}_{at_s}__"


def replicas(config, listings, kind="qemu"):
    return find_replicas(
        {100: parse_needs(kind, config)}, JOBS, Storages.parse(output(STORAGES)), listings, evidence=None
    )


def replica(config, lines, kind="qemu"):
    listing = ReplicaSnapshots.parse(output("\n".join(lines)))
    return replicas(config, PerNode({"pve02": listing}, {}), kind)[100]["pve02"]


FIRST, SECOND = snapshot("vm-100-disk-0"), snapshot("vm-100-disk-1")
CASES = {
    "complete": (TWO, [FIRST, SECOND], Replica(OLD)),
    "newest snapshot": (ONE, [FIRST, snapshot("vm-100-disk-0", NEW)], Replica(NEW)),
    "snapshot of another job": (ONE, [FIRST, snapshot("vm-100-disk-0", NEW, "100-1")], Replica(NEW)),
    "never synced": (TWO, [], Replica(missing=(DISK0, DISK1))),
    "disk added since": (TWO, [FIRST], Replica(missing=(DISK1,))),
    "interrupted run": (TWO, [FIRST, SECOND, snapshot("vm-100-disk-0", NEW)], Replica(OLD, ahead=(DISK0,))),
    "no common snapshot": (TWO, [FIRST, snapshot("vm-100-disk-1", NEW)], Replica(OLD, ahead=(DISK1,))),
    "other pool": (ONE, [snapshot("vm-100-disk-0", pool="tank")], Replica(missing=(DISK0,))),
    "another guest's job": (ONE, [snapshot("vm-100-disk-0", job="1000-0")], Replica(missing=(DISK0,))),
    "not a job's name": (ONE, ["rpool/data/vm-100-disk-0@__replicate_mine"], Replica(missing=(DISK0,))),
    "two pools": ([*ONE, "scsi1: slow:vm-100-disk-0"], [FIRST, snapshot("vm-100-disk-0", pool="tank")], Replica(OLD)),
    "linked clone": (["scsi0: fast:base-9000-disk-0/vm-100-disk-0"], [FIRST], Replica(OLD)),
    "EFI disk": ([*ONE, f"efidisk0: {DISK1},efitype=4m"], [FIRST], Replica(missing=(DISK1,))),
    "TPM state": ([*ONE, f"tpmstate0: {DISK1},version=v2.0"], [FIRST], Replica(missing=(DISK1,))),
    "cloud-init image": ([*ONE, "ide2: fast:vm-100-cloudinit,media=cdrom"], [FIRST], Replica(OLD)),
    "CD image": ([*ONE, "ide2: local:iso/debian.iso,media=cdrom"], [FIRST], Replica(OLD)),
    "shared disk": ([*ONE, "scsi1: nas:100/vm-100-disk-0.raw"], [FIRST], Replica(OLD)),
    "unused disk": ([*ONE, f"unused0: {DISK1}"], [FIRST], Replica(OLD, left_behind=(DISK1,))),
    "replicated unused disk": ([*ONE, f"unused0: {DISK1}"], [FIRST, SECOND], Replica(OLD)),
    "saved state of a snapshot": ([*ONE, "[s1]", f"vmstate: {DISK1}"], [FIRST], Replica(OLD, left_behind=(DISK1,))),
    "excluded disk": ([*ONE, f"scsi1: {DISK1},replicate=0"], [FIRST, SECOND], Replica(missing=(DISK1,))),
    "LVM disk": ([*ONE, "scsi1: thin:vm-100-disk-1"], [FIRST, SECOND], Replica(missing=("thin:vm-100-disk-1",))),
    "storage not on the target": (
        ["scsi0: elsewhere:vm-100-disk-0"],
        [FIRST],
        Replica(missing=("elsewhere:vm-100-disk-0",)),
    ),
    "receiving": (
        ONE,
        ["4711 zfs recv -F -x encryption -- rpool/data/vm-100-disk-0", FIRST],
        Replica(OLD, is_receiving=True),
    ),
    "rolling back": (ONE, [f"4711 zfs rollback -r -- {FIRST}", FIRST], Replica(OLD, is_receiving=True)),
    "first receive": (
        ONE,
        ["4711 zfs recv -F -- rpool/data/vm-100-disk-0"],
        Replica(missing=(DISK0,), is_receiving=True),
    ),
    "receiving another guest": (ONE, ["4711 zfs recv -F -- rpool/data/vm-1000-disk-0", FIRST], Replica(OLD)),
}


@pytest.mark.parametrize(("config", "lines", "expected"), CASES.values(), ids=CASES)
def test_replica(config, lines, expected):
    assert replica(config, lines) == expected


def test_container_needs_its_subvolumes_but_no_bind_mount():
    config = ["rootfs: fast:subvol-100-disk-0", "mp0: fast:subvol-100-disk-1,mp=/srv", "mp1: /mnt/x,mp=/x"]
    lines = [snapshot("subvol-100-disk-0"), snapshot("subvol-100-disk-1")]
    assert replica(config, lines, "lxc") == Replica(OLD)
    assert replica(config, lines[:1], "lxc") == Replica(missing=("fast:subvol-100-disk-1",))


def test_unlisted_target_is_unknown():
    error = verbatim("timed out")
    assert replicas(ONE, PerNode({}, {"pve02": error})) == {100: {"pve02": Replica(unknown=error)}}
    assert replicas(ONE, PerNode({}, {}))[100]["pve02"].unknown


def test_snapshots_without_a_job_are_no_replica():
    listing = ReplicaSnapshots.parse(output(FIRST))
    assert [*replicas(ONE, PerNode({"pve02": listing, "pve03": listing}, {}))[100]] == ["pve02"]


def test_guest_on_shared_storage_has_no_replica():
    assert replicas(["scsi0: nas:100/vm-100-disk-0.raw"], PerNode({"pve02": ReplicaSnapshots()}, {})) == {}


def test_only_online_targets_are_read():
    assert replica_reads(JOBS, ["pve01", "pve02"]) == {"pve02": ReplicaSnapshots.ARGV}
    assert replica_reads(JOBS, ["pve01"]) == replica_reads(JOBS, ["pve02"], guests=[101]) == {}


def test_garbage_is_rejected():
    with pytest.raises(ParseError, match="line 1"):
        ReplicaSnapshots.parse(output("garbage"))


def run_read(directory, **programs):
    """Run the real script with the given shell scripts as `zfs` and `pgrep`."""
    for name in ("sh", "timeout", "grep"):
        (directory / name).symlink_to(shutil.which(name))
    for name, script in {"pgrep": "exit 1", **programs}.items():
        (directory / name).write_text(f"#!/bin/sh\n{script}\n")
        (directory / name).chmod(0o755)
    env = {"PATH": str(directory)}
    done = subprocess.run(ReplicaSnapshots.ARGV, env=env, capture_output=True, text=True, check=False)
    return ReplicaSnapshots.parse(output(done.stdout, done.returncode, done.stderr))


def test_script_keeps_only_replication_snapshots(tmp_path):
    found = run_read(tmp_path, zfs=f"echo rpool@daily; echo {FIRST}", pgrep="echo 7 zfs recv -F -- tank/vm-1-disk-0")
    assert ([*found.by_dataset], found.receiving) == (["rpool/data/vm-100-disk-0"], {"tank/vm-1-disk-0"})


@pytest.mark.parametrize("programs", [{}, {"zfs": "echo no datasets available >&2"}], ids=["no zfs", "no datasets"])
def test_node_without_snapshots(tmp_path, programs):
    assert run_read(tmp_path, **programs) == ReplicaSnapshots()


@pytest.mark.parametrize(
    ("programs", "message"),
    [
        ({"zfs": f"echo {FIRST}; echo pool I/O is currently suspended >&2; exit 1"}, "suspended"),
        ({"zfs": "exit 124"}, "timed out"),
        ({"zfs": f"echo {FIRST}", "pgrep": "exit 3"}, "exit 1"),
    ],
)
def test_failed_listing_is_an_error(tmp_path, programs, message):
    with pytest.raises(ParseError, match=message):
        run_read(tmp_path, **programs)
