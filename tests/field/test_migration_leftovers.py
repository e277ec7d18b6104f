"""`diagnose` names what a failed migration left on its target, and never advises deleting a volume that may be needed.

The outputs are trimmed from Proxmox VE 9.2 on LVM-thin, after pve03 had lost power during a live migration to pve01.
"""

import pytest

from bot.cluster.pve.guests.needs import GuestConfigs
from bot.cluster.pve.guests.processes import GuestProcesses
from bot.cluster.pve.storage.local_volumes import LocalVolumes
from bot.cluster.pve.tasks.history import TaskHistory
from tests.field.node import NOW
from tests.field.player import play

VOLUMES, PROCESS = "storage.migration-leftovers", "guest.migration-process-left"
STARTED_S = NOW - 600
UPID = f"UPID:pve03:00003D89:00023AD1:{STARTED_S:08X}:qmigrate:100:root@pam:"
INTERRUPTED = f"{UPID} 1 {STARTED_S + 222:08X} unexpected status\n"
RUNNING = f"UPID:pve03:00003E00:00033AD1:{NOW - 20:08X}:qmigrate:100:root@pam: 0\n"
STORAGES = "lvmthin: local-lvm\n\tthinpool data\n\tvgname pve\n\tcontent rootdir,images\n"
DISK = "scsi0: local-lvm:vm-100-disk-0,format=raw,size=128M"


def listing(created_s, name="vm-100-disk-0"):
    return f"storage local dir\n\nstorage local-lvm lvm\n  1799041277                 data\n  {created_s}  {name}\n"


def config(node, vmid, *lines):
    return "".join(f"/etc/pve/nodes/{node}/qemu-server/{vmid}.conf:{line}\n" for line in lines)


ORIGINAL, COPY = listing(STARTED_S - 900), listing(STARTED_S + 8)
AFTER_THE_FAILURE = {
    ("pve03", TaskHistory): INTERRUPTED,
    ("pve03", GuestConfigs): config("pve03", 100, "lock: migrate", DISK),
    ("pve03", LocalVolumes): ORIGINAL,
    ("pve01", LocalVolumes): COPY,
}
WAITING = {("pve01", GuestProcesses): "qemu 100 incoming\n"}


def diagnose(outputs=None, jobs=""):
    changes = {}
    for node in ("pve01", "pve02", "pve03"):
        answers = {GuestConfigs: "", LocalVolumes: "storage local-lvm lvm\n"}
        answers |= {fact: text for (name, fact), text in (AFTER_THE_FAILURE | (outputs or {})).items() if name == node}
        commands = {
            " ".join(fact.argv(node) if fact is GuestConfigs else fact.ARGV): [0, text, ""]
            for fact, text in answers.items()
        }
        files = {"/etc/pve/storage.cfg": STORAGES, "/etc/pve/replication.cfg": jobs}
        changes[node] = {"commands": commands, "files": files}
    findings = play("0-control", "diagnose", changes).report.findings
    return {finding.code: finding for finding in findings if finding.code in {VOLUMES, PROCESS}}


def test_the_copy_is_named_with_its_command():
    (finding,) = diagnose().values()
    assert finding.subject.nodes == ("pve01",)
    assert finding.fix.values["commands"] == "pvesm free local-lvm:vm-100-disk-0"


def test_a_waiting_process_must_be_stopped_first():
    findings = diagnose(WAITING)
    assert "qm stop 100 --skiplock --migratedfrom pve03" in findings[PROCESS].fix.render("en")
    assert "pvesm" not in findings[VOLUMES].fix.render("en")


def test_the_copy_is_still_named_after_a_later_migration_to_its_node():
    outputs = {
        ("pve03", GuestConfigs): "",
        ("pve03", LocalVolumes): "storage local-lvm lvm\n",
        ("pve01", GuestConfigs): config("pve01", 100, DISK.replace("disk-0", "disk-1")),
        ("pve01", LocalVolumes): f"{COPY}  {NOW - 60}  vm-100-disk-1\n",
        **WAITING,
    }
    (finding,) = diagnose(outputs).values()
    assert finding.fix.values["commands"] == "pvesm free local-lvm:vm-100-disk-0"


MOVED = {("pve03", GuestConfigs): "", ("pve01", GuestConfigs): config("pve01", 100, DISK)}
NEEDED = {
    "the guest has arrived despite the error": MOVED,
    "a third node sees that guest's disk on unmarked shared storage": MOVED | {("pve02", LocalVolumes): COPY},
    "another guest uses it": {("pve01", GuestConfigs): config("pve01", 101, DISK)},
    "the original is gone": {("pve03", LocalVolumes): "storage local-lvm lvm\n"},
    "the original was not listed": {("pve03", LocalVolumes): ""},
    "it is older than the migration": {("pve01", LocalVolumes): listing(STARTED_S - 60)},
    "it is newer than the migration": {("pve01", LocalVolumes): listing(STARTED_S + 300)},
    "it belongs to another guest": {("pve01", LocalVolumes): listing(STARTED_S + 8, "vm-1000-disk-0")},
    "the migration succeeded": {("pve03", TaskHistory): INTERRUPTED.replace("unexpected status", "OK")},
    "another migration runs": {("pve03", TaskHistory): INTERRUPTED + RUNNING, **WAITING},
}


@pytest.mark.parametrize("case", NEEDED)
def test_a_volume_that_may_be_needed_is_left_alone(case):
    assert diagnose(NEEDED[case]) == {}


def test_a_replica_is_left_alone():
    assert diagnose(jobs="local: 100-0\n\ttarget pve01\n") == {}
