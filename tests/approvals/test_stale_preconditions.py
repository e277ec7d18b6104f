"""A superseded request says in words what has changed."""

import pytest

from bot.approvals.stale_preconditions import describe_changes

RUNS, STOPPED = {"runs": True, "memory": 1}, {"runs": False, "memory": 1}


@pytest.mark.parametrize(
    ("approved", "now", "words"),
    [
        ({"config_version": 4}, {"config_version": 5}, "the version of corosync.conf (4 → 5)"),
        ({"guests_to_start": [101, 102]}, {"guests_to_start": []}, "the guests to start (101, 102 → none)"),
        ({"quorate": True}, {"quorate": False}, "quorum (yes → no)"),
        ({"counted": {"pve01": 1}}, {"counted": {}}, "the votes of each node"),
        ({"ca": "a", "ca_files": []}, {"ca": "b", "ca_files": ["x"]}, "the cluster CA has changed"),
        ({"guest 100": RUNS}, {"guest 101": RUNS}, "guest 100 has left the node; guest 101 is new on the node"),
        ({"guest 100": RUNS}, {"guest 100": STOPPED}, "guest 100 has stopped"),
        ({"fan_speed": 1}, {"fan_speed": 2}, "fan speed (1 → 2)"),
    ],
)
def test_wording(approved, now, words):
    assert describe_changes(sorted({*approved, *now}), approved, now).render("en") == words


def test_many_changes_are_counted():
    now = {f"guest {vmid}": RUNS for vmid in range(100, 200)}
    assert describe_changes([*now], {}, now).render("en").endswith("; 95 more")
