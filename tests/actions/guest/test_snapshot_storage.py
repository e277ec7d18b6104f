"""What the storages rule out for a snapshot, a rollback and a deletion, in the plan and in the guard."""

from dataclasses import replace
from functools import partial

import pytest

from bot.cluster.pve.guests.volumes import GuestVolumes
from bot.cluster.pve.machines import RunningMachines
from bot.cluster.pve.storage.space import StorageSpace
from bot.cluster.pveceph.health import CephStatus
from bot.cluster.pveceph.health_detail import CephHealthDetail
from bot.core.action import CommandResult, Severity
from bot.demo.cluster.model import pmxcfs
from tests.actions.guest import rollback_cases as cases
from tests.actions.guest.helpers import FAILED, add_tasks
from tests.actions.guest.rollback_cases import DELETE, ROLLBACK, SNAPSHOT
from tests.actions.guest.snapshots_helpers import cluster, edit_answers, edit_snapshots, findings, is_routine, snapshots
from tests.actions.guest.storage_node import COPY, DISK, FULL, Setup, StorageNode, lvs
from tests.actions.patch_day.harness import NODES, rendered
from tests.cluster.health.ceph.reports_helpers import STATUS
from tests.support.recorded_ceph import recorded

CREATE_IMAGE = "qemu-img create -f qcow2 -F qcow2 -b"
RECREATE = f"`lvcreate -kn -n {DISK} -s pve/{COPY}`"


@pytest.fixture
def node(tmp_path, monkeypatch):
    return partial(StorageNode, tmp_path, monkeypatch)


@pytest.mark.parametrize(
    ("code", "line", "setup"), [(code, *case) for code, listed in cases.REFUSALS.items() for case in listed]
)
def test_refusals(node, code, line, setup):
    assert node(setup).blockers(line) == [code]


@pytest.mark.parametrize(
    ("line", "setup"),
    [
        *((ROLLBACK, setup) for setup in (cases.QCOW2, cases.CHAIN, cases.SAN, cases.BTRFS, cases.RBD)),
        (ROLLBACK, Setup(programs=lvs(data=97, metadata=90))),
        (ROLLBACK, Setup(programs=lvs(data=70) | cases.THRESHOLD)),
        (ROLLBACK, Setup(f"local-lvm:base-9-disk-0/{DISK}", saved="ide2: local-lvm:vm-100-cloudinit,media=cdrom")),
        (ROLLBACK, Setup(now="scsi1: local-lvm:vm-100-disk-1")),
        (ROLLBACK, replace(cases.QCOW2, now=f"scsi1: local-lvm:{DISK}", programs=cases.LISTS_FIRST | FULL)),
        (f"{ROLLBACK} --accept space", Setup(programs=lvs(data=99.5))),
        # `lvextend --use-policies` can leave a pool exactly at its threshold, where LVM 2.03.31 creates volumes again.
        (f"{ROLLBACK} --accept space", Setup(programs=lvs(data=80) | cases.THRESHOLD)),
        (SNAPSHOT, Setup(programs=lvs(data=80) | cases.THRESHOLD)),
        *((f"{line} --accept unchecked", setup) for line in (ROLLBACK, DELETE) for setup in cases.UNLISTED),
        (DELETE, Setup(programs=FULL)),
        (DELETE, replace(cases.TPM_IN_CHAIN, runs=False)),
        (DELETE, replace(cases.TPM_IN_CHAIN, now=f"{cases.TPM}\nparent: second")),
        (SNAPSHOT, cases.TPM_IN_CHAIN),
        (DELETE, Setup(now="unused0: local-lvm:vm-100-disk-7\nide2: local:iso/gone.iso,media=cdrom")),
        ("guest start 100", Setup(programs={"lvs": "exit 5"}, runs=False)),
    ],
)
def test_the_plan_and_the_guard_allow(node, line, setup):
    day = node(setup)
    assert day.run_step(day.plan(line).steps[0]), day.output


@pytest.mark.parametrize(
    ("line", "programs", "fault"),
    [
        (ROLLBACK, FULL, "data-full"),
        (f"{ROLLBACK} --accept space", FULL, "data-full"),
        (ROLLBACK, lvs(data=99.5), "low-space"),
        (ROLLBACK, lvs(metadata=100), "metadata-full"),
        (ROLLBACK, lvs(DISK), "no-snapshot"),
        (DELETE, lvs(COPY), "missing"),
        (DELETE, {"lvs": "exit 5"}, "unknown"),
    ],
)
def test_the_guard_notices_a_later_fault(node, line, programs, fault):
    day = node(Setup())
    step = day.plan(line).steps[0]
    day.install(programs)
    assert not day.run_step(step)
    assert f"{fault} local-lvm:{DISK}" in day.output


@pytest.mark.parametrize("line", [ROLLBACK, DELETE])
def test_the_guard_notices_a_disk_that_can_no_longer_be_listed(node, line):
    day = node(cases.RBD)
    step = day.plan(line).steps[0]
    day.install({"rbd": "exit 2"})
    assert not day.run_step(step)
    assert "unlisted" in day.output


@pytest.mark.parametrize("version", [(9, 1, 0), (9, 1, 8)])
@pytest.mark.parametrize("line", [SNAPSHOT, DELETE])
def test_early_versions_change_no_snapshot_of_a_running_tpm_in_a_chain(node, line, version):
    assert node(replace(cases.TPM_IN_CHAIN, qemu_server=version)).blockers(line) == ["guest.tpm-needs-update"]


def test_the_guard_notices_a_later_zfs_snapshot():
    day = cluster("guest snapshot dns first")
    step = day.plan("guest rollback dns first").steps[0]
    day.run("guest snapshot dns second")
    assert not day.run_step(step)
    assert "newest ZFS snapshot" in day.output


@pytest.mark.parametrize("line", [ROLLBACK, DELETE])
def test_unread_volumes_are_refused(monkeypatch, line):
    day = cluster("guest snapshot web first")
    edit_answers(monkeypatch, GuestVolumes.argv(100, "first"), "end", "")
    assert len(day.blockers(line)) == 1


def test_a_pool_that_only_its_measurement_finds_full_counts(monkeypatch):
    day = cluster("guest snapshot web,dns first")
    edit_answers(monkeypatch, StorageSpace.ARGV, f"pve/data {2048 << 30} {1536 << 30}", f"pve/data {2048 << 30} 0")
    assert day.blockers(ROLLBACK) == ["guest.pool-full"]
    assert day.plan("guest rollback dns first")


@pytest.mark.parametrize("in_ha", [False, True])
def test_after_a_lost_disk_only_the_repair_is_offered(in_ha):
    day = cluster("guest snapshot web first", *(["ha add 100 --accept replication"] if in_ha else []))
    plan = day.plan(ROLLBACK)
    day.change(full_pools=frozenset({"pve01"}))
    assert not day.run_step(replace(plan.steps[0], guard=":"))

    report = rendered(day.processor.reporter.failure_report(plan, None, 0))
    assert (report.level, report.findings[0].code) == (Severity.BAD, "guest.volume-missing")
    fix = report.findings[0].fix.render("en")
    assert fix.index("lvextend") < fix.index(RECREATE) < fix.index("`qm unlock 100`")
    assert not any(finding.command for finding in report.findings)
    assert day.blockers(DELETE) == day.blockers("guest start 100") == ["guest.volume-missing"]

    day.cluster.change(lambda state: pmxcfs.write(state, "pve01", locks=()))
    day.change(full_pools=frozenset())
    for line in (DELETE, ROLLBACK, "guest start 100"):
        assert day.blockers(line) == ["guest.volume-missing"]
    assert snapshots(day) == [(100, "first")]
    details = rendered(day.ask("guests 100").report)
    assert findings(details)["guest.volume-missing"].level is Severity.BAD
    assert [button.line.split()[1] for button in details.buttons if button.line.startswith("guest ")] == ["rollback"]

    day.change(missing_volumes=frozenset())
    assert day.run(ROLLBACK).level is Severity.GOOD


@pytest.mark.parametrize(
    ("setup", "repair"),
    [
        (
            replace(cases.CHAIN, files=cases.CHAIN.files[1:]),
            f"test ! -e {cases.CHAIN.files[0]} && {CREATE_IMAGE} snap-first-{DISK}.qcow2 {cases.CHAIN.files[0]}",
        ),
        (
            replace(cases.SAN, programs=lvs(f"{COPY}.qcow2")),
            (
                f"pvesm alloc san 100 {DISK}.qcow2 33554432 --format qcow2 && lvchange -ay san/{DISK}.qcow2 "
                f"san/{COPY}.qcow2 && {CREATE_IMAGE} {COPY}.qcow2 /dev/san/{DISK}.qcow2"
            ),
        ),
    ],
)
def test_a_volume_chain_gets_the_repair_that_worked_on_pve_storage_9_1(node, setup, repair):
    assert f"`{repair}`" in node(setup).findings(ROLLBACK)["guest.volume-missing"].fix.render("en")


def test_no_disk_is_recreated_from_a_snapshot_that_is_gone_too(node):
    refusal = node(Setup(programs=lvs("other"))).findings(ROLLBACK)["guest.volume-missing"]
    assert "lvcreate" not in refusal.fix.render("en")


@pytest.mark.parametrize("line", [SNAPSHOT, DELETE])
@pytest.mark.parametrize(
    ("version", "runs", "is_refused"), [("8.1", True, True), ("10.0", True, False), ("8.1", False, False)]
)
def test_a_chain_needs_machine_version_10_while_the_vm_runs(node, monkeypatch, line, version, runs, is_refused):
    edit_answers(monkeypatch, RunningMachines.ARGV, "", f"vm 100 7 0\n/proc/7/cmdline:type=pc-q35-{version}+pve0\n")
    assert ("guest.machine-too-old" in node(replace(cases.CHAIN, runs=runs)).findings(line)) is is_refused


@pytest.mark.parametrize(
    ("setup", "code"),
    [
        (Setup(), "guest.deletes-snapshot"),
        (cases.QCOW2, "guest.delsnapshot-blocks"),
        (cases.CHAIN, "guest.snapshot-merges"),
    ],
)
def test_the_warnings_of_a_deletion(node, setup, code):
    assert code in findings(node(setup).plan(DELETE))


@pytest.mark.parametrize(("pool", "is_refused"), [("vms", True), ("other", False)])
def test_a_full_ceph_pool_rules_out_a_rollback_but_not_a_deletion(node, monkeypatch, pool, is_refused):
    status = CephStatus.parse(CommandResult("pve01", 0, recorded("vms-pool-full")[STATUS].stdout))
    lines = f"HEALTH_WARN\n[WRN] POOL_FULL: 1 pool(s) full\n    pool '{pool}' is full (running out of quota)"
    detail = CephHealthDetail.parse(CommandResult("pve01", 0, lines))
    monkeypatch.setattr(CephStatus, "parse", lambda _: status)
    monkeypatch.setattr(CephHealthDetail, "parse", lambda _: detail)
    day = node(replace(cases.RBD, layout={"ceph": NODES}))
    assert day.ask(f"{ROLLBACK} --accept space").blocked is is_refused
    assert day.plan(DELETE)


NOT_NEWEST = ("qmrollback", "can't rollback, 'first' is not most recent snapshot on 'tank:vm-101-disk-0'")


@pytest.mark.parametrize(
    ("ended", "objections"),
    [
        ([FAILED, ("vncproxy", "OK")], {"delsnapshot", "start"}),
        ([FAILED, ("qmrollback", "VM is locked (rollback)")], {"delsnapshot", "start"}),
        ([("qmrollback", "received interrupt")], {"delsnapshot", "start"}),
        ([("qmrollback", "unexpected status")], {"delsnapshot", "start"}),
        ([FAILED, ("qmstart", "OK")], {"delsnapshot"}),
        ([FAILED, ("qmrollback", "OK")], set()),
        ([NOT_NEWEST], set()),
        ([("qmrollback", "unable to rollback vm 101: vm is running")], set()),
    ],
)
def test_a_failed_rollback_outlasts_its_lock(monkeypatch, ended, objections):
    day = cluster("guest snapshot cold first")
    edit_snapshots(day, taken_s=1000)
    add_tasks(monkeypatch, 101, ended)
    assert day.ask("guest delsnapshot cold first").blocked is ("delsnapshot" in objections)
    codes = {
        *findings(day.plan("guest delsnapshot cold first --accept unchecked")),
        *findings(day.plan("guest start cold")),
    }
    assert {code for code in codes if "rollback" in code} == {
        f"guest.{name}-after-failed-rollback" for name in objections
    }


def test_a_rollback_that_failed_on_another_node_counts(monkeypatch):
    day = cluster("guest snapshot cold first")
    edit_snapshots(day, taken_s=1000)
    add_tasks(monkeypatch, 101, [FAILED], "pve02")
    assert day.blockers("guest delsnapshot cold first") == ["guest.delsnapshot-after-failed-rollback"]


@pytest.mark.parametrize(("vmid", "is_older"), [(101, False), (105, True)], ids=["taken later", "one ZFS volume"])
def test_a_snapshot_that_cannot_be_the_only_copy_is_deleted(monkeypatch, vmid, is_older):
    day = cluster(f"guest snapshot {vmid} first")
    if is_older:
        edit_snapshots(day, taken_s=1000)
    add_tasks(monkeypatch, vmid, [FAILED])
    assert day.plan(f"guest delsnapshot {vmid} first")


@pytest.mark.parametrize("line", [ROLLBACK, DELETE])
def test_no_disk_is_recreated_below_the_top_of_its_chain(node, line):
    newer = f"[second]\nscsi0: {cases.CHAIN.volume}\nsnaptime: 1900000000"
    refusal = node(replace(cases.CHAIN, files=cases.CHAIN.files[1:], saved=newer)).findings(line)[
        "guest.volume-missing"
    ]
    assert "qemu-img" not in refusal.fix.render("en")


def test_a_snapshot_of_untested_disks_is_not_routine(node):
    assert not is_routine(node(Setup(programs={"lvs": "exit 5"})).plan(SNAPSHOT))


def test_the_result_of_a_refused_step_names_the_full_pool(node):
    day = node(Setup())
    report = day.run(ROLLBACK, before_step=lambda _: day.install(FULL))
    assert report.findings[0].code == "guest.pool-full"
