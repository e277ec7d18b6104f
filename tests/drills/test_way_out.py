"""After any single fault, the buttons get the guests back, and none of them is refused."""

import pytest

from tests.drills.way_out import find_way_out, single_faults


@pytest.mark.parametrize(
    ("cluster", "fault", "approvals"),
    [
        ("2 ha replication bmcs", "freeze pve02", 2),
        ("2 qdevice bmcs", "freeze pve01", 1),
        ("3 ha bmcs", "split pve02", 1),
        ("2 qdevice ha replication", "corosync-exits pve02", 2),
        ("3 ha replication", "split pve01 pve03", 0),
        ("2", "freeze pve02", 2),
    ],
)
def test_buttons_get_the_guests_back(cluster, fault, approvals):
    assert find_way_out(cluster, fault).count("; approve") == approvals


@pytest.mark.parametrize("cluster", ["2 ha", "2 qdevice ha replication bmcs", "4 ha bmcs"])
def test_no_single_fault_is_a_dead_end(cluster):
    """`python -m tests.drills --way-out` does this for all clusters."""
    for fault in single_faults(cluster):
        assert find_way_out(cluster, fault)
