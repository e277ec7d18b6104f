"""The placement model on unusual guests, changing memory use and large clusters."""

import json
from types import SimpleNamespace

import pytest

from bot.approvals.staleness import stale_reason
from bot.cluster.pve.guests.needs import GuestConfigs
from bot.cluster.pve.migration import CONCURRENCY, MoveConditions
from bot.core.action import NOT_QUERIED, PerNode
from tests.actions.evacuate.checks_helpers import manager
from tests.actions.evacuate.helpers import build_plan, gather_facts
from tests.cluster.placement import helpers
from tests.cluster.placement.model_helpers import plan_maintenance, refusals, vm
from tests.cluster.placement.untidy_helpers import container


@pytest.mark.parametrize(
    ("guest", "codes"),
    [
        (container("rootfs: tank:basevol-900-disk-0/subvol-100-disk-0,size=8G"), ["evacuate.linked-clones"]),
        (container("rootfs: tank:subvol-100-disk-0,size=8G", "mp0: /srv,mp=/srv,shared=1"), []),
        (container("rootfs: tank:subvol-100-disk-0,size=8G", "[old]", "mp0: /srv,mp=/srv"), []),
        (vm("[PENDING]", "scsi1: /dev/sdb"), ["evacuate.local-devices"]),
        (vm("scsi1: /dev/mapper/lun,shared=1", "[old]", "scsi1: /dev/mapper/lun"), []),
        (vm("efidisk0: local-lvm:vm-100-disk-0,size=4M", "tpmstate0: local-lvm:vm-100-disk-1,size=4M"), []),
        (vm("ide2: local-lvm:vm-100-cloudinit,media=cdrom", "serial0: socket", "usb0: spice,usb3=1"), []),
    ],
)
def test_refusals_follow_the_migration_code(guest, codes):
    assert refusals(gather_facts(guest)) == codes


@pytest.mark.parametrize(("storage", "is_copied"), [("local-lvm", True), ("nas", False)])
def test_only_the_storage_decides_whether_a_volume_is_shared(storage, is_copied):
    step = build_plan(gather_facts(vm(f"scsi0: {storage}:vm-100-disk-0,shared=1,size=8G"))).steps[0]
    assert ("--with-local-disks" in step.argv) == is_copied


def test_the_api_is_asked_about_every_vnc_clipboard(tmp_path):
    configs = ["usb0: spice\n"] * 10 + ["vga: std,clipboard=vnc\n"] * 10
    files = {f"nodes/pve01/qemu-server/{100 + number}.conf": text for number, text in enumerate(configs)}
    files["bin/pvesh"] = """#!/bin/sh\necho '{"local_disks":[]}'\n"""
    placement = SimpleNamespace(configs=PerNode({"pve01": GuestConfigs()}, {}))
    ((call, _),) = MoveConditions.batches(SimpleNamespace(resources=NOT_QUERIED, placement=placement), "pve01")
    found = MoveConditions.parse(helpers.run(call.argv, tmp_path, files)).by_id
    asked = {id_ for id_, guest in found.items() if guest.is_asked}
    assert asked == {*range(100, 100 + CONCURRENCY), *range(110, 120)}


def test_a_change_in_memory_use_that_refuses_nothing_keeps_the_plan():
    guests = [container(vmid=100 + number, gib=2, used_gib=0.2) for number in range(20)]
    approved, now = (
        build_plan(gather_facts(*guests, memory_gib={"pve01": (64, 8), "pve02": (64, used), "pve03": (64, 30)}))
        for used in (53.9, 54.1)
    )
    assert stale_reason(approved, now) is None


def memory_findings(*guests, free_gib, rules=""):
    status = json.loads(manager())
    status["service_status"] = {f"vm:{guest.id}": {"node": "pve01", "state": "started"} for guest in guests}
    result = plan_maintenance(
        "enter",
        *guests,
        services="".join(f"vm: {guest.id}\n\n" for guest in guests),
        status=json.dumps(status),
        rules=rules,
        memory_gib={"pve01": (64, 8), "pve02": (64, 64 - free_gib[0]), "pve03": (64, 64 - free_gib[1])},
    )
    return [code for code in result.codes if "memory" in code or "too-large" in code]


@pytest.mark.parametrize(
    ("nodes", "code"),
    [("pve01,pve02", "maintenance.memory-insufficient"), ("pve02,pve03", "maintenance.memory-sufficient")],
)
def test_maintenance_counts_only_the_memory_of_nodes_that_ha_may_choose(nodes, code):
    rules = f"node-affinity: pair\n\tresources vm:100,vm:101\n\tnodes {nodes}\n\tstrict 1\n"
    guests = (vm(vmid=vmid, gib=8) for vmid in (100, 101, 102))
    assert memory_findings(*guests, free_gib=(10, 50), rules=rules) == [code]


@pytest.mark.parametrize(("used_gib", "code"), [(2, "placement.memory-limits"), (15, "maintenance.guest-too-large")])
def test_maintenance_calls_a_guest_too_large_by_its_use(used_gib, code):
    assert memory_findings(vm(gib=16, used_gib=used_gib), free_gib=(10, 10)) == [code]
