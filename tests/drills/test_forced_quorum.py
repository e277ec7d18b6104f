"""Buttons lead into a forced quorum and back to a normal cluster."""

import pytest

from bot.approvals.request import State
from bot.cli.output import print_report
from bot.cluster.measures import NO_MEASURES
from bot.core.action import Severity
from bot.slack.outbound.replies import render_report
from tests.drills.drill import is_change, play
from tests.drills.open_measures_helpers import OUTDATED_SURVIVOR, RUN, blockers, go_on, record

FROZEN = "3 bmcs; freeze pve02 pve03"
FENCE = "expected 1 --fence"
FENCED = f"{FROZEN}; type {FENCE}; {RUN}"


def run_buttons(drill, *lines):
    """Run each line from a button that was offered after the previous run."""
    for line in lines:
        assert line in drill.fresh
        go_on(drill, f"press {line}; {RUN}")
        assert (drill.request.plan.line.strip(), drill.request.state) == (line, State.SUCCEEDED)
    return drill


def changes_offered(drill, event):
    drill.fresh = {}
    drill.play(event)
    return list(filter(is_change, drill.fresh))


def codes(report):
    return {finding.code for finding in report.findings}


def assert_normal(drill, warnings=()):
    go_on(drill, "wait 180; type status")
    assert drill.site.quorate_partitions() == [tuple(drill.site.nodes)]
    for guest in drill.site.state.layout.guests:
        assert drill.site.hosts_of(guest.id) == [guest.node]
    assert record(drill).measures == NO_MEASURES
    report = drill.answer.report
    assert report.level is (Severity.WARNING if warnings else Severity.GOOD)
    assert [finding.code for finding in report.findings if finding.level is Severity.WARNING] == list(warnings)


@pytest.mark.parametrize("features", ["", "ha replication"])
def test_two_frozen_nodes_of_three_take_one_typed_command(features):
    drill = run_buttons(play(f"3 {features} bmcs; freeze pve02 pve03; watch; type expected 1"), FENCE)
    run_buttons(go_on(drill, "watch"), "recover pve02")
    go_on(drill, "watch")
    order = ["pve03", "pve02"] if "replication" in features else ["pve02", "pve03"]
    run_buttons(drill, *(f"return {node}" for node in order))
    if "replication" in features:
        run_buttons(drill, "return pve02 --accept replication")
        # While pve03 was off, nothing ruled out that its replica had a later sync than the one that HA chose.
        run_buttons(go_on(drill, "type status"), "return pve03")
    assert_normal(drill)


def test_five_nodes_need_a_statement_only_until_three_are_back():
    drill = play("5 bmcs; freeze pve03 pve04 pve05; type expected 2")
    assert run_buttons(drill, "expected 2 --fence", "return pve03").request.plan.statement
    assert record(drill).measures.forced[0].member_ids == (1, 2, 3)
    assert not run_buttons(drill, "return pve04").request.plan.statement
    assert_normal(run_buttons(drill, "return pve05"))


def test_reports_name_the_fence_of_a_possible_majority_without_a_button():
    drill = play(FROZEN)
    for event in ("watch", "type status", "type diagnose", "type impact pve02", "type expected"):
        assert changes_offered(drill, event) == []
        assert f"/pve-cluster {FENCE}" in drill.shown, event


def test_refusal_offers_the_fence_before_the_override(capsys):
    report = play(f"{FROZEN}; type expected 1").answer.report
    print_report(report, "en")
    in_slack = "\n".join(block.text for block in render_report(report, "en", ""))
    for shown in (capsys.readouterr().out, in_slack):
        assert shown.rindex(FENCE) < shown.index("you can override")


def test_every_report_offers_the_same_single_node():
    drill = play(FENCED)
    assert "return pve02" in drill.fresh
    plan = drill.request.plan
    remind = drill.deployment.bot.runner.workflow.reporter.reminder_report
    assert [finding.command for finding in remind(plan).findings] == ["return pve02"]
    for event in ("watch", "type status", "type diagnose", "type expected", "type power on pve02"):
        assert set(changes_offered(drill, event)) - {"recover pve02"} == {"return pve02"}, event

    go_on(drill, "boot pve02; type diagnose")
    assert "quorum.forced" not in codes(drill.answer.report)
    assert remind(plan) is None
    assert not blockers(go_on(drill, "type power on pve03"))


def test_no_statement_covers_a_node_that_runs_outside_the_cluster():
    drill = play(f"{FENCED}; split pve03; boot pve03")
    assert "return pve02" not in changes_offered(drill, "type diagnose")
    assert "power.second-quorum" in blockers(go_on(drill, "type return pve02"))


def test_statement_about_the_network_does_not_cover_a_bmc_that_fails_later():
    drill = play(f"{FENCED}; press return pve02; approve; bmc-fails pve03; run")
    assert drill.request.state is State.SUPERSEDED
    assert not drill.site.state.has_power("pve02")


def test_guest_with_its_replica_on_a_fenced_node_is_recovered_after_that_node():
    drill = play(f"3 replication bmcs; freeze pve01 pve02; type {FENCE}; {RUN}")
    for event in ("type recover pve02", "type impact pve02"):
        assert "return pve01" in changes_offered(drill, event)
    run_buttons(drill, "return pve01")
    run_buttons(go_on(drill, "watch"), "recover pve02")
    assert drill.site.hosts_of(200) == ["pve01"]


def test_cards_announce_a_boot_by_hand_only_where_it_is_needed():
    drill = play("2 qdevice bmcs; freeze pve02; type recover pve02 --fence")
    assert "power.manual-boot" not in codes(drill.request.plan)
    drill.play("unplug qnetd")
    for line in ("power off pve02", FENCE):
        assert "power.manual-boot" in codes(go_on(drill, f"cancel; type {line}").request.plan)
    assert "power status pve02" in go_on(drill, RUN).fresh
    assert_normal(run_buttons(go_on(drill, "boot pve02 qnetd; watch"), "qdevice restore"))


def test_lms_qdevice_comes_back_before_the_nodes():
    drill = play(f"3 qdevice bmcs; unplug qnetd; freeze pve02 pve03; type {FENCE}; {RUN}; type power status pve02")
    assert "Bring back the QDevice" in drill.shown
    assert "corosync-qnetd stopped" not in drill.shown
    run_buttons(go_on(drill, "boot qnetd; watch"), "qdevice restore")
    run_buttons(go_on(drill, "watch"), "return pve02", "return pve03")
    assert_normal(drill, warnings=["qdevice.odd-node-count"])  # inherent in a QDevice beside three nodes


def test_outdated_survivor_rejoins_by_a_button():
    drill = run_buttons(play(f"{OUTDATED_SURVIVOR}; watch"), "corosync stop --node pve02")
    run_buttons(go_on(drill, "press power status pve01"), "power on pve01", "corosync start --node pve02")
    assert drill.site.quorate_partitions() == [("pve01", "pve02")]
