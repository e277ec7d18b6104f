"""The simulator's backups, and its restore step."""

from dataclasses import replace

import pytest

from bot.cluster.backups.archive_config import BackupConfigs
from bot.cluster.backups.listing import GuestListings
from bot.cluster.operations.restore.step import restore_step
from bot.cluster.pve.storage.local_volumes import LocalVolumes
from bot.core.action import CommandResult
from bot.core.probe_arguments import RESTORE_STOPPED_MARK, STOP
from bot.core.step_ticket import PROBE_PREFIX
from bot.demo.cluster.changes import resolve_program
from bot.demo.cluster.model import thin_pools
from bot.demo.cluster.model.restores import delete_guest
from bot.demo.cluster.output.files import guest_config, guests
from bot.demo.cluster.simulated import SimulatedCluster, pve_new
from bot.demo.cluster.workloads import sample_cluster

WIKI = 131
COPY = 900


@pytest.fixture
def cluster(tmp_path):
    return SimulatedCluster(sample_cluster(pve_new()), lambda: 1_800_000_000, file=tmp_path / "nodes.json")


def read(cluster, fact, argv):
    output = cluster.run("new01", argv)
    return fact.parse(CommandResult("new01", output.exit, output.stdout, output.stderr))


def list_backups(cluster, guest=str(WIKI)):
    return read(cluster, GuestListings, GuestListings.argv("new01", guest, "nfs")).by_storage[""].archives


def command(cluster, vmid=COPY):
    archive = list_backups(cluster)[-1].volume
    options = {"kind": "qemu", "archive": archive, "vmid": vmid, "storage": "local-lvm", "is_copy": vmid != WIKI}
    return restore_step("new01", **options, guard="").argv


def run(cluster, stages):
    """Return the last stage's output."""
    for stage in stages:
        result = cluster._run_stage("new01", stage)
        if not result.goes_on:
            break
    return result.said


def list_guests(cluster):
    return list(guests(cluster.situation, "new01"))


def list_volumes(cluster):
    return set(read(cluster, LocalVolumes, LocalVolumes.ARGV).by_storage["local-lvm"])


def test_backups_outlive_their_guest(cluster):
    before = list_backups(cluster)
    cluster.change(lambda state: delete_guest(state, WIKI, "new03"))
    assert list_backups(cluster) == list_backups(cluster, "wiki") == before
    config = read(cluster, BackupConfigs, BackupConfigs.argv(before[0].volume)).by_volume[""]
    assert (len(before), config.name, config.size) == (3, "wiki", 32 << 30)


def test_copy_is_isolated_and_survives_a_restart_of_the_demo(cluster, tmp_path):
    assert run(cluster, resolve_program(command(cluster)).stages).exit == 0
    cluster._save()
    restarted = SimulatedCluster(pve_new(), file=tmp_path / "nodes.json")
    assert (COPY, "new01", "qemu", False) in list_guests(restarted)
    assert guest_config(restarted.situation, "new01", COPY).splitlines() == [
        "cores: 2",
        "cpu: x86-64-v2-AES",
        "memory: 4096",
        "name: wiki",
        "net0: virtio,bridge=vmbr0,link_down=1",
        "scsi0: local-lvm:vm-900-disk-0,size=32G",
    ]


def test_deleted_guest_returns_with_its_settings(cluster):
    before = guest_config(cluster.situation, "new01", WIKI)
    assert "already exists on node 'new03'" in run(cluster, resolve_program(command(cluster, WIKI)).stages).stderr
    cluster.change(lambda state: delete_guest(state, WIKI, "new03"))
    assert run(cluster, resolve_program(command(cluster, WIKI)).stages).exit == 0
    moved = before.replace("nfs:131/vm-131-disk-0.raw", "local-lvm:vm-131-disk-0")
    assert guest_config(cluster.situation, "new01", WIKI) == moved


@pytest.mark.parametrize(
    ("fault", "error"), [("stop", "interrupted"), ("damage", "Data corruption"), ("full", "No space left")]
)
def test_failed_restore_leaves_nothing(cluster, fault, error):
    before = list_guests(cluster), list_volumes(cluster)
    argv = command(cluster)
    begin, *stages = resolve_program(argv).stages
    run(cluster, [begin])
    if fault == "stop":
        assert cluster.run("new01", (*PROBE_PREFIX, *argv, STOP, "ticket")).exit == 0
    elif fault == "damage":
        damaged = frozenset({argv[6]})
        cluster.change(lambda state: replace(state, disks=replace(state.disks, damaged_archives=damaged)))
    else:
        cluster.change(lambda state: thin_pools.with_free(state, "new01", 1 << 30))
    output = run(cluster, stages)
    assert (output.exit, RESTORE_STOPPED_MARK in output.stdout) == (1, fault == "stop")
    assert error in output.stderr
    assert (list_guests(cluster), list_volumes(cluster)) == before
    assert thin_pools.find_free(cluster.situation, "new01") == (1 << 30 if fault == "full" else None)


def test_node_that_dies_halfway_keeps_a_locked_guest_and_its_volume(cluster):
    run(cluster, resolve_program(command(cluster)).stages[:2])
    cluster.power("new01", "off")
    cluster.power("new01", "on")
    assert guest_config(cluster.situation, "new01", COPY) == "lock: create\n"
    assert "vm-900-disk-0" in list_volumes(cluster)
