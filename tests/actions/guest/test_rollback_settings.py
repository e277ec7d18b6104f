"""What a rollback's card says is lost, and whether the guest can start with the snapshot's settings."""

from dataclasses import replace
from functools import partial

import pytest

from bot.actions.guest.reads import GuestState
from bot.cluster.backups.listing import BackupListings, Listing, Newest
from bot.core.action import Severity
from bot.core.i18n import verbatim
from bot.demo.cluster.handlers import ha
from bot.demo.cluster.model.guests import GuestSpec
from tests.actions.guest.rollback_cases import RBD, ROLLBACK
from tests.actions.guest.rollback_settings_helpers import ACCEPTED, EJECT, ISO
from tests.actions.guest.snapshots_helpers import JOB, cluster, findings, staleness
from tests.actions.guest.storage_node import COPY, DISK, TAKEN_S, Setup, StorageNode, lvs

HOOK = "hookscript: local:snippets/hook.sh"
NO_KVM = {"processors": (("pve01", "vendor_id\t: GenuineIntel\ncpu family\t: 6\nmodel\t\t: 1\nflags\t\t: fpu\n"),)}
SINGLE_HOST = {"nodes": ("pve01",), "standalone": True}


@pytest.fixture
def node(tmp_path, monkeypatch):
    return partial(StorageNode, tmp_path, monkeypatch)


@pytest.mark.parametrize(
    ("setup", "repair"),
    [
        (Setup(saved=ISO), EJECT),
        (Setup(saved="ide2: local:iso/debian-cloudinit.iso,media=cdrom"), EJECT),
        (Setup(saved=f"{ISO}\n{HOOK}", files=("/var/lib/vz/snippets/hook.sh",)), EJECT),
        (Setup(saved=ISO, runs=False), EJECT),
        *((Setup(saved=ISO.replace("local", storage)), EJECT) for storage in ("removed", "nfs", "chain")),
        (Setup(saved=HOOK), "qm set 100 --delete hookscript"),
        (Setup(saved="serial0: /dev/no-such-tty"), "qm set 100 --delete serial0"),
        (Setup(saved="hostpci0: mapping=gpu"), "qm set 100 --delete hostpci0"),
        (Setup(saved="net0: virtio,bridge=old", now="net0: virtio,bridge=vmbr0"), "--net0 virtio,bridge=vmbr0"),
        (Setup(saved="cores: 64", now="cores: 2"), "qm set 100 --cores 2"),
        (Setup(saved="machine: pc-q35-99.0", now="machine: q35"), "qm set 100 --machine q35"),
        (Setup(saved="vmstate: local-lvm:vm-100-state-first"), None),
        (Setup(layout=NO_KVM), None),
        (Setup(layout=NO_KVM | SINGLE_HOST), None),
        (Setup(saved=ISO, layout=SINGLE_HOST), EJECT),
        (Setup(saved="net0: virtio,bridge=old", layout=SINGLE_HOST), "qm set 100 --delete net0"),
    ],
)
def test_a_snapshot_that_cannot_start_is_refused_with_its_repair(node, setup, repair):
    day = node(setup)
    assert day.blockers(ROLLBACK) == ["guest.cannot-start"]
    advice = findings(day.plan(ACCEPTED)).get("guest.rollback-repair")
    assert (repair in advice.text.render("en")) if repair else advice is None


@pytest.mark.parametrize(
    "setup",
    [
        Setup(saved=ISO, files=("/var/lib/vz/template/iso/my install.iso",)),
        Setup(saved="ide2: none,media=cdrom\nserial0: socket\nnet0: virtio,bridge=vmbr0", now=ISO),
        Setup(saved=f"serial0: /dev/no-such-tty\n{HOOK}", files=("/var/lib/vz/snippets/hook.sh",)),
        Setup(saved="kvm: 0", layout=NO_KVM),
        Setup(saved="vmstate: local-lvm:vm-100-state-first", programs=lvs(DISK, COPY, "vm-100-state-first")),
    ],
)
def test_a_snapshot_that_can_start_runs(node, setup):
    assert node(setup).run(ROLLBACK).data["status"] == "running"


@pytest.mark.parametrize("in_ha", [False, True])
def test_an_accepted_rollback_leaves_the_guest_stopped_and_repeats_the_repair(node, in_ha):
    day = node(Setup(saved=ISO))
    if in_ha:
        day.run("ha add 100 --accept replication")
    card = day.findings(ACCEPTED)
    assert "guest.rollback-stays-down" in card
    assert "guest.rollback-downtime" not in card
    report = day.run(ACCEPTED)
    assert (report.level, report.data["status"]) == (Severity.WARNING, "stopped")
    assert EJECT in findings(report)["guest.rollback-repair"].text.render("en")
    assert [state for _, state in ha.services(day.cluster.situation, "pve01").values()] == ["stopped"] * in_ha


@pytest.mark.parametrize(("line", "runs"), [("guest start 100", False), ("guest reboot 100", True)])
def test_a_start_needs_its_iso_too(node, line, runs):
    refusal = node(Setup(now=ISO, runs=runs)).findings(line)["guest.cannot-start"]
    assert refusal.blocks
    assert EJECT in refusal.fix.render("en")


def test_a_pending_removal_of_the_iso_allows_a_reboot(node):
    assert node(Setup(now=f"{ISO}\n[PENDING]\ndelete: ide2")).plan("guest reboot 100")


def test_reverted_settings_show_what_differs_but_no_secret(node):
    disk = "scsi1: local-lvm:vm-100-disk-0,size="
    setup = Setup(
        now=f"{disk}100G\nnet0: virtio,bridge=vmbr0,tag=20\nonboot: 1\ncipassword: hunter2\nargs: -x hunter2",
        saved=f"{disk}128M\nnet0: virtio,bridge=vmbr0,tag=10",
    )
    assert node(setup).findings(ROLLBACK)["guest.rollback-reverts"].text.render("en") == (
        "These settings revert: args, cipassword, net0 (tag=20 → tag=10), onboot (1 → not set), "
        "scsi1 (size=100G → size=128M)"
    )


@pytest.mark.parametrize(
    ("setup", "codes"),
    [
        (Setup(), set()),
        (RBD, {"guest.rollback-slow"}),
        (replace(RBD, layout=SINGLE_HOST), {"guest.rollback-slow"}),
        (Setup(now="scsi1: local-lvm:vm-100-disk-1"), {"guest.rollback-detaches", "guest.rollback-reverts"}),
        (Setup(saved="memory: 900000"), {"guest.low-memory", "guest.rollback-reverts"}),
    ],
)
def test_the_warnings_of_a_rollback(node, setup, codes):
    shown = {code for code in findings(node(setup).plan(ROLLBACK)) if code.startswith("guest.")}
    assert shown == {"guest.rollback-loses-data", "guest.rollback-downtime", *codes}


def test_another_user_of_the_disk_loses_its_data_too(monkeypatch):
    day = cluster("guest snapshot web first")
    volume = GuestSpec.volume.fget
    monkeypatch.setattr(GuestSpec, "volume", property(lambda guest: volume(guest).replace("-101-", "-100-")))
    assert day.blockers(ROLLBACK) == ["guest.rollback-shared-disks"]
    assert "101" in findings(day.plan(f"{ROLLBACK} --accept shared-disks"))["guest.rollback-shared-disks"].text.render(
        "en"
    )


def test_pending_changes_are_lost(monkeypatch):
    day = cluster("guest snapshot web first")
    parse = GuestState.parse
    monkeypatch.setattr(GuestState, "parse", lambda output: replace(parse(output), pending=("cores",)))
    assert "guest.rollback-drops-pending" in findings(day.plan(ROLLBACK))


def test_the_replica_loses_the_data_too():
    day = cluster("guest snapshot dns first", replication=JOB)
    assert "guest.rollback-replica" in findings(day.plan("guest rollback dns first"))


def test_a_running_vm_is_down_until_its_ram_is_loaded():
    assert "guest.rollback-ram-downtime" in findings(cluster("guest snapshot web first --ram").plan(ROLLBACK))


def backed_up(good_s, corrupt_s=0):
    return Listing(TAKEN_S, {(100, "qemu"): Newest(good_s, corrupt_s)})


@pytest.mark.parametrize(
    ("on_card", "later", "is_superseded"),
    [
        (backed_up(TAKEN_S), backed_up(TAKEN_S), False),
        (backed_up(TAKEN_S), backed_up(TAKEN_S + 60), False),
        (Listing(TAKEN_S), backed_up(TAKEN_S), False),
        (backed_up(TAKEN_S), Listing(TAKEN_S), True),
        (backed_up(TAKEN_S), backed_up(TAKEN_S - 60), True),
        (backed_up(TAKEN_S), backed_up(0, corrupt_s=TAKEN_S), True),
        (backed_up(TAKEN_S), verbatim("storage is not online"), True),
    ],
    ids=["same", "newer", "first", "gone", "only older", "corrupt", "unlisted"],
)
def test_a_vanished_backup_supersedes_the_request(monkeypatch, on_card, later, is_superseded):
    day = cluster("guest snapshot web first")
    monkeypatch.setattr(BackupListings, "parse", lambda _: BackupListings({"": on_card}))
    proposal = day.ask(ROLLBACK).proposal
    monkeypatch.setattr(BackupListings, "parse", lambda _: BackupListings({"": later}))
    assert (staleness(day, proposal) is not None) is is_superseded
