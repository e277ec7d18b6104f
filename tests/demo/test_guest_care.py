"""The simulated guests' snapshots, backups and faults. Expected output is from recordings of Proxmox VE 9.2."""

from contextlib import closing
from dataclasses import replace

import pytest

from bot.approvals.messages import InteractionType
from bot.cluster.pve.tasks.history import BACKUP, TaskHistory
from bot.cluster.pve.tasks.log import TaskLogTail
from bot.cluster.pve.tasks.names import log_command
from bot.core.action import CommandResult, Severity
from bot.demo.cluster.changes import resolve_program
from bot.demo.cluster.model import pmxcfs
from bot.demo.cluster.simulated import SimulatedCluster, pve_new, pve_prod
from bot.demo.nodes import SimulatedNodes
from tests.actions.guest import snapshots_helpers
from tests.actions.guest.backup_helpers import GUEST_S, Site
from tests.actions.guest.rollback_cases import DELETE, ROLLBACK
from tests.actions.patch_day.harness import PatchDay
from tests.support.builders import ALICE

pytestmark = pytest.mark.integration  # simulated guards run in a real shell


@pytest.fixture
def site(engine):
    harness = Site(engine)
    yield harness
    harness.cluster.close()


@pytest.fixture
def nodes(tmp_path):
    with closing(SimulatedNodes.start(tmp_path, SimulatedCluster(), SimulatedCluster(pve_new()))) as started:
        yield started


def read(site, fact, argv):
    output = site.cluster.run("pve01", argv)
    return fact.parse(CommandResult("pve01", output.exit, output.stdout, output.stderr))


def backup_task(site):
    [task] = [task for task in read(site, TaskHistory, TaskHistory.ARGV).tasks if task.type == BACKUP]
    return task


def backup_log(site):
    return read(site, TaskLogTail, TaskLogTail.argv(backup_task(site))).lines


def last_backup_s(site, vmid):
    return site.ask(f"guests {vmid}").report.data["guests"][0]["last_backup"]["time"]


@pytest.mark.parametrize("vmid", [200, 202], ids=["running VM", "container"])
def test_snapshot_in_the_default_cluster_is_routine(vmid):
    day = PatchDay(pve_prod(ceph=True, disks=True))
    assert snapshots_helpers.is_routine(day.plan(f"guest snapshot {vmid}"))
    assert day.run(f"guest snapshot {vmid}").level is Severity.GOOD


def test_state_saved_with_disks_on_nfs_gains_the_ceph_storage(tmp_path):
    file = tmp_path / "nodes.json"
    with closing(SimulatedCluster(pve_prod(disks=True), file=file)) as earlier:
        earlier.change(lambda state: pmxcfs.write(state, "pve01", homes=((100, "pve02"),)))
    assert "rbd: ceph" not in file.read_text()
    with closing(SimulatedCluster(pve_prod(ceph=True, disks=True), file=file)) as resumed:
        assert "rbd: ceph" in resumed.run("pve01", ("cat", "/etc/pve/storage.cfg")).stdout
        assert resumed.situation.pve_of("pve01").homes == ((100, "pve02"),)


def test_manual_backup_becomes_the_last_good_one_when_it_has_finished(site):
    scheduled_s = last_backup_s(site, 101)
    id_ = site.start("guest backup 100,101")
    site.tick(GUEST_S)
    assert last_backup_s(site, 100) == backup_task(site).started_s
    assert last_backup_s(site, 101) == scheduled_s
    site.run_to_end(id_)
    assert last_backup_s(site, 101) == backup_task(site).started_s


def test_backup_keeps_one_task_whose_log_can_be_shown(site):
    id_ = site.start("guest backup 100")
    site.tick(GUEST_S / 2)
    running = backup_task(site)
    assert running.is_running
    assert backup_log(site)[-1].startswith("INFO:  50% (16.0 GiB of 32.0 GiB)")
    site.run_to_end(id_)
    assert (backup_task(site).upid, backup_task(site).status) == (running.upid, "OK")
    assert backup_log(site)[-2:] == ("INFO: Backup job finished successfully", "TASK OK")
    assert "Finished Backup of VM 100" in str(site.ask(log_command(running)).report.data)


def test_stopped_backup_ends_with_job_errors_and_leaves_no_archive(site):
    scheduled_s = last_backup_s(site, 100)
    id_ = site.start("guest backup 100")
    site.act(InteractionType.STOP, id_, ALICE)
    site.run_to_end(id_, step_s=1)
    assert backup_task(site).status == "job errors"
    assert backup_log(site)[-3:] == (
        "ERROR: Backup of VM 100 failed - interrupted by signal",
        "INFO: Backup job finished with errors",
        "TASK ERROR: job errors",
    )
    assert last_backup_s(site, 100) == scheduled_s


def test_backup_of_a_slow_guest_waits(site):
    site.change(slow_guests=frozenset({100}))
    id_ = site.start("guest backup 100")
    site.tick(3 * GUEST_S)
    assert backup_task(site).is_running
    site.change(slow_guests=frozenset())
    site.run_to_end(id_)
    assert backup_task(site).status == "OK"


@pytest.mark.parametrize(
    "line",
    [
        "guest start 103",
        "guest shutdown 100",
        "guest reboot 100",
        "guest migrate 100",
        "guest migrate 101",
        "guest snapshot 100",
        "guest rollback 100 first",
        "guest delsnapshot 100 first",
    ],
)
def test_change_waits_only_while_its_guest_is_slow(site, line):
    site.cluster._pace = 0
    site.run_to_end(site.confirm("guest snapshot 100 first"))
    step = site.plan(line).steps[0]
    vmid = int(line.split()[2])

    def waits(slow_guests):
        state = replace(site.cluster.situation, slow_guests=frozenset(slow_guests))
        for stage in resolve_program(step.argv).stages:
            if not stage.ready(state, step.on, 0):
                return True
            _, state = stage.effect(state, step.on, 0)
        return False

    assert waits({vmid})
    assert not waits({300})


def test_deleting_a_snapshot_frees_a_full_pool():
    day = snapshots_helpers.cluster("guest snapshot web first", "guest snapshot dns first")
    day.change(full_pools=frozenset({"pve01", "pve02"}))
    day.run("guest delsnapshot dns first")
    assert day.cluster.situation.full_pools == {"pve01", "pve02"}  # dns is on another storage
    day.run(DELETE)
    assert day.cluster.situation.full_pools == {"pve02"}


def test_lvm_thin_prints_the_recorded_lines():
    day = snapshots_helpers.cluster("guest snapshot web first")
    assert day.output == (
        "snapshotting 'drive-scsi0' (local-lvm:vm-100-disk-0)\n  Logical volume \"snap_vm-100-disk-0_first\" created.\n"
    )
    step = day.plan(ROLLBACK).steps[0]
    day.change(full_pools=frozenset({"pve01"}))
    assert not day.run_step(replace(step, guard=":"))
    assert "lvm rollback 'pve/snap_vm-100-disk-0_first' error:   Cannot create new thin volume" in day.output


def test_hung_container_fails_with_its_own_message():
    day = snapshots_helpers.cluster()
    day.change(hung_guests=frozenset({102}))
    assert not day.run_step(day.plan("guest shutdown 102").steps[0])
    assert "container did not stop" in day.output


def test_rollback_ends_a_hang():
    day = snapshots_helpers.cluster("guest snapshot web first")
    day.change(hung_guests=frozenset({100}))
    day.run(ROLLBACK)
    assert day.run("guest shutdown 100").level is Severity.GOOD


@pytest.mark.parametrize("name", ["hung", "unstartable", "slow", "down", "frozen", "paused", "edited"])
@pytest.mark.parametrize("vmid", [200, 133])
def test_fault_is_switched_for_one_guest(nodes, vmid, name):
    def faults():
        listed = nodes.state()["guests"]
        return [(guest["vmid"], fault) for guest in listed for fault, is_on in guest["faults"].items() if is_on]

    nodes.add_guests("pve-new")
    before = faults()  # some guests are down from the start
    assert {fault for _, fault in before} == {"down"}
    nodes.guest_fault(vmid, name, is_on=True)
    assert sorted(faults()) == sorted([*before, (vmid, name)])
    nodes.guest_fault(vmid, name, is_on=False)
    assert faults() == before


@pytest.mark.parametrize(
    ("vmid", "name", "error"),
    [(999, "hung", "no guest 999"), (133, "hung", "no guest 133"), (100, "sad", "Faults: hung, unstartable, slow")],
    ids=["unknown guest", "sample guest that was not created", "unknown fault"],
)
def test_unknown_guest_or_fault_is_named(nodes, vmid, name, error):
    with pytest.raises(ValueError, match=error):
        nodes.guest_fault(vmid, name, is_on=True)
