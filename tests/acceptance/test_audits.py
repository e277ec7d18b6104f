"""The audits of VMs, Ceph and tasks notice each kind of harm."""

from unittest.mock import Mock

import pytest

from tests.acceptance.audits import check_osd_map, check_tasks, check_vm
from tests.acceptance.boot_sector import Counters
from tests.acceptance.vms import Vm

# The relevant keys of `ceph osd dump --format json`, from Ceph 18.2.
OSD = {"osd": 0, "up": 1, "in": 1, "state": ["exists", "up"]}
OSD_MAP = {
    "flags_set": ["pglog_hardlimit", "purged_snapdirs", "recovery_deletes", "sortbitwise"],
    "crush_node_flags": {},
    "device_class_flags": {},
    "osds": [OSD],
}


@pytest.mark.parametrize(
    ("change", "violations"),
    [
        ({}, []),
        ({"flags_set": ["sortbitwise", "noout"]}, ["Ceph's noout flag is still set on the cluster"]),
        ({"crush_node_flags": {"pve01": ["noout"]}}, ["Ceph's noout flag is still set on pve01"]),
        ({"osds": [OSD | {"state": ["exists", "noout", "up"]}]}, ["Ceph's noout flag is still set on osd.0"]),
        ({"osds": [OSD | {"up": 0}]}, ["osd.0 is down or out"]),
    ],
)
def test_ceph_audit(change, violations):
    assert list(check_osd_map(OSD_MAP | change)) == violations


@pytest.mark.parametrize(
    ("nodes", "boots", "conflicts", "violations"),
    [
        (["a"], 1, 0, []),
        ([], 1, 0, ["VM 100 runs on no node"]),
        (["a", "b"], 1, 0, ["VM 100 runs on ['a', 'b']"]),
        (["a"], 2, 0, ["VM 100 booted 2 time(s) instead of 1"]),
        (["a"], 1, 3, ["VM 100 ran twice or lost a write"]),
    ],
)
def test_vm_audit(nodes, boots, conflicts, violations):
    vm = Vm(100, "disk")
    vm.running_on = Mock(return_value=nodes)
    vm.read_counters = Mock(side_effect=[Counters(boots, writes, conflicts) for writes in (7, 7, 8)])
    assert list(check_vm(vm, nodes)) == violations


@pytest.mark.parametrize(
    ("checked", "code", "violations"),
    [
        (["failed-tasks"], "cert.expiring", []),
        (["failed-tasks"], "tasks.unresolved", ["`diagnose` reports: a fault"]),
        ([], "cert.expiring", ["`diagnose` did not check the tasks"]),
    ],
)
def test_task_audit(checked, code, violations):
    team = Mock()
    team.read_report.return_value = {"data": {"checked": checked}, "findings": [{"code": code, "message": "a fault"}]}
    assert list(check_tasks(team)) == violations
