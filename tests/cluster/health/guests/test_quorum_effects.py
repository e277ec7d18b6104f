"""What `status` says about the guests of nodes without quorum."""

import pytest

from bot.cluster.ha.status import Ha
from bot.cluster.pve.guests.processes import GuestProcesses
from tests.field.states import State, finding_text

RUNNING, NO_GUESTS, UNREAD = [0, "lxc 102\n", ""], [0, "", ""], [1, "", "Input/output error\n"]


def without_quorum(processes):
    return State("f-lms-no-quorum").set("commands", {" ".join(GuestProcesses.ARGV): processes})


def with_active_lrm(state, age_s):
    status = f'{{"mode":"active","state":"active","results":{{}},"timestamp":@NOW-{age_s}@}}'
    return state.set("files", {"/etc/pve/nodes/pve01/lrm_status": status})


def about_guests(state):
    (finding,) = [finding for finding in state.run("status").findings if finding.code.startswith("quorum.blocked")]
    return finding_text(finding).partition("\n")[0].split(". ")[1:]


@pytest.mark.parametrize("processes", [RUNNING, UNREAD])
def test_only_the_guests_of_an_armed_node_will_stop(processes):
    assert about_guests(with_active_lrm(without_quorum(processes), 3)) == [
        "HA is armed on pve01: fencing stops the guests there after 60 s without quorum",
        "HA is not armed on pve02, so running guests stay up",
    ]


def test_guests_are_down_after_a_reset_although_ha_lists_them_as_started():
    state = without_quorum(NO_GUESTS).with_recorded_ha("8.4-healthy")
    assert about_guests(state) == ["No guest is running on pve01, pve02"]


def test_old_status_of_an_active_lrm_promises_nothing():
    state = with_active_lrm(without_quorum(RUNNING), 900)
    assert about_guests(state) == ["HA is not armed on pve02, so running guests stay up"]


def test_unread_ha_status_promises_nothing():
    assert about_guests(without_quorum(RUNNING).set("commands", {" ".join(Ha.ARGV): UNREAD})) == []
