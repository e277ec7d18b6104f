"""After a fault, buttons lead back to a normal cluster, and none of them is refused.

`python -m tests.drills --way-out` tries every fault on every cluster.
"""

import pytest

from tests.drills.drill import play
from tests.drills.normal_state import find_leftovers
from tests.drills.physical_steps import find_physical_step
from tests.drills.way_out import find_way_out, single_faults

EVACUATE = "type evacuate pve02; approve; run"
# The cluster, the fault, the requests that run, and the typed commands.
SAMPLE = [
    ("3 ha replication bmcs", "freeze pve02", 3, []),
    ("2 qdevice bmcs", "freeze pve01", 2, []),
    ("2 ha replication bmcs", "freeze pve02", 4, []),
    ("2 replication", "freeze pve02", 3, []),
    ("3 replication bmcs", "freeze pve02 pve03", 5, ["type expected 1"]),
    ("2 qdevice ha replication", "unplug pve02", 3, []),
    ("3", "unplug pve01", 2, ["type status"]),
    ("4 ha bmcs", "die pve02", 2, []),
    ("3 bmcs local", "die pve02", 5, []),
    ("3 ha bmcs", "split pve02", 2, []),
    ("3 ha replication", "split pve01 pve03", 2, []),
    ("4 ha bmcs", "split-corosync pve02 pve03", 0, []),
    ("4 qdevice ha replication", "split-corosync pve02 pve03", 4, []),
    ("2 qdevice ha replication bmcs", "split-corosync pve01", 3, []),
    ("2 qdevice ha replication", "corosync-exits pve02", 4, []),
    ("2 ha", "corosync-exits pve01", 1, []),
    ("2 qdevice ha", "lrm-exits pve02", 1, []),
    ("2", "pmxcfs-exits pve02", 1, []),
    ("2", "pmxcfs-hangs pve02", 1, []),
    ("3 ha replication bmcs", "wrong-authkey pve02", 4, []),
    ("3", "outdated-conf pve02", 1, []),
    ("2", "outdated-conf pve02", 1, []),
    ("2 qdevice", "qdevice-exits pve02", 1, []),
    ("2 qdevice", "qdevice-loses-certificates pve02", 1, []),
    ("2 ha", "hide pve02", 0, []),
    ("2 qdevice bmcs", "unplug qnetd", 0, []),
    ("2 qdevice bmcs", "bmc-fails pve02", 0, []),
    ("2 ha", f"unstartable 201 pve01; {EVACUATE}", 1, []),
    ("3 replication bmcs", "type guest snapshot 200; approve; hold; freeze pve02", 3, []),
    ("2", "type guest migrate 200 pve01; approve; hold; unplug pve02", 3, []),
    ("3 ha replication bmcs", "type guest shutdown 202 --timeout 1200; approve; hold; unplug pve02", 4, []),
]


@pytest.mark.parametrize(("cluster", "fault", "requests", "typed"), SAMPLE)
def test_buttons_lead_back_to_normal(cluster, fault, requests, typed):
    events = find_way_out(cluster, fault)
    assert events.count("run") == requests
    assert [event for event in events if event.startswith("type")] == typed


def test_sample_has_every_kind_of_fault():
    kinds = {fault.split()[0] for fault in single_faults("3 qdevice ha replication bmcs")}
    assert {fault.split()[0] for _, fault, _, _ in SAMPLE} == kinds


def test_running_guests_are_not_yet_a_normal_cluster():
    drill = play("3 replication; unplug pve02; type recover pve02; approve; run; boot pve02")
    assert find_leftovers(drill) == ["200 runs on ['pve01']", "job 200-0 is disabled or has not synced"]


@pytest.mark.parametrize("fault", ["unplug pve02", "freeze pve02", "split pve02", "unplug qnetd"])
def test_nobody_touches_the_machines_without_advice(fault):
    assert find_physical_step(play(f"2 qdevice; {fault}").site, "pve02 is offline") == []
