"""Changes that move the QDevice's vote. tests/lab/test_qdevice_vote.py shows the same on a real qnetd."""

import pytest

from tests.drills.drill import play

RUN = "approve; run"
CONTESTED = "qdevice.vote-contested"
DEPARTURES = ["corosync stop --node {}", "poweroff {}", "reboot {}", "update {} --reboot"]


def blockers(drill):
    assert drill.answer.blocked
    return {finding.code for finding in drill.answer.report.findings if finding.blocks}


def card_codes(drill):
    assert not drill.answer.blocked, drill.shown
    return {finding.code for finding in drill.request.plan.findings}


@pytest.mark.parametrize("command", [*DEPARTURES, "reboot --all"])
@pytest.mark.parametrize(
    "outage",
    [
        "3 qdevice; split-corosync pve01",
        "3 qdevice; split-corosync pve01; hide pve01",
        "3 qdevice bmcs; split-corosync pve01; hide pve01",
        "5 qdevice; split-corosync pve01 pve05",
    ],
)
def test_member_stays_if_a_rival_could_win(outage, command):
    assert blockers(play(f"{outage}; type {command.format('pve03')}")) == {CONTESTED}


@pytest.mark.parametrize("command", DEPARTURES)
@pytest.mark.parametrize(
    ("outage", "node"),
    [
        ("3 qdevice; split-corosync pve02", "pve03"),
        ("3 qdevice; unplug pve03", "pve01"),
        ("3 qdevice bmcs; unplug pve01", "pve03"),
        ("3 qdevice; corosync-exits pve01", "pve03"),
        ("4 qdevice; split-corosync pve01", "pve03"),
        ("5 qdevice; split-corosync pve01", "pve03"),
    ],
)
def test_member_may_leave_if_no_rival_could_win(outage, node, command):
    drill = play(f"{outage}; type {command.format(node)}; {RUN}")
    assert CONTESTED not in card_codes(drill)
    assert drill.request.state == "succeeded"
    assert drill.request.plan.after.quorate


def test_restart_names_the_rival_instead_of_advising_a_manual_restart():
    drill = play("3 qdevice; split-corosync pve01; type corosync restart --node pve03")
    assert blockers(drill) == {CONTESTED, "corosync.restart-node-offline"}


def test_rollout_asks_the_bmc_of_a_silent_rival():
    assert CONTESTED not in card_codes(play("3 qdevice bmcs; unplug pve01; type reboot --all"))


def test_rival_that_appears_after_the_approval_stops_the_run():
    approved = "3 qdevice bmcs; unplug pve01; type corosync stop --node pve03; approve"
    drill = play(f"{approved}; split-corosync pve01; boot pve01; run")
    assert drill.site.quorate_partitions() == [("pve02", "pve03")]


@pytest.mark.parametrize(("fault", "is_contested"), [("split-corosync", True), ("unplug", False)])
def test_impact_and_maintenance_name_the_rival(fault, is_contested):
    drill = play(f"3 qdevice ha bmcs; {fault} pve01; wait 180; type impact pve03")
    assert (CONTESTED in {finding.code for finding in drill.answer.report.findings}) == is_contested
    drill.play("type maintenance enter pve03")
    assert (CONTESTED in card_codes(drill)) == is_contested


@pytest.mark.parametrize(
    "outage",
    [
        "2 qdevice; corosync-exits pve01 pve02",
        "3 qdevice; corosync-exits pve01 pve02 pve03",
        "4 qdevice; corosync-exits pve01 pve02 pve03",
    ],
)
def test_start_announces_quorum_through_the_qdevice(outage):
    drill = play(f"{outage}; type corosync start --node pve02; {RUN}")
    assert "corosync.start-gains-qdevice-vote" in card_codes(drill)
    assert drill.request.plan.after.quorate
    assert drill.site.quorate_partitions()


@pytest.mark.parametrize(
    "outage",
    ["2 qdevice; corosync-exits pve01 pve02; split qnetd", "4 qdevice; corosync-exits pve01 pve02 pve03 pve04"],
)
def test_start_promises_no_vote_that_it_cannot_get(outage):
    drill = play(f"{outage}; type corosync start --node pve02; {RUN}")
    assert "corosync.start-no-quorum" in card_codes(drill)
    assert not drill.site.quorate_partitions()
