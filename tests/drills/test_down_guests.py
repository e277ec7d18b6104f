"""A guest that one of the bot's changes has left down stays in every summary, until it runs or is meant to be off."""

from dataclasses import replace

import pytest

from bot.approvals.labels import STATE_ICONS
from bot.approvals.request import State
from bot.core.action import Severity
from bot.core.down_guests import DOWN_CODES, PAUSED
from bot.slack.outbound.replies import render_report
from bot.slack.views.phases import render_phase_progress
from tests.drills.drill import play
from tests.drills.open_measures_helpers import RUN, go_on, record
from tests.store.ledger.rollout_audit_helpers import answer

START, DISMISS = "guest start 200", "guests dismiss 200"
UNSTARTABLE = "unstartable 200 pve01 pve02 pve03"


def with_onboot(cluster, *, onboot):
    drill = play(cluster)

    def change(state):
        guests = tuple(replace(guest, onboot=onboot) for guest in state.layout.guests)
        return replace(state, layout=replace(state.layout, guests=guests))

    drill.site.cluster.change(change)
    return drill


def down(drill, line="status"):
    go_on(drill, f"wait 0; type {line}")
    return [finding.code for finding in drill.answer.report.findings if finding.code in DOWN_CODES]


@pytest.mark.parametrize("onboot", [True, False])
def test_guest_is_down_after_a_failed_reboot_until_it_runs(onboot):
    drill = go_on(with_onboot("3", onboot=onboot), f"{UNSTARTABLE}; type guest reboot 200; {RUN}; wait 60")
    for line in ("status", "diagnose", "guests", "guests 200"):
        assert down(drill, line) == ["guest.start-failed"], line
        assert {START, DISMISS} <= {*drill.fresh}, line
    assert {START, DISMISS} <= {*go_on(drill, "wait 0; watch").fresh}
    go_on(drill, f"unstartable 200; press {START}; {RUN}; type guest shutdown 200; {RUN}")
    assert (down(drill), record(drill).measures.guest_goals) == ([], ())


@pytest.mark.parametrize("onboot", [True, False])
def test_guest_is_down_after_a_failed_recovery_also_once_its_node_is_back(onboot):
    script = f"{UNSTARTABLE}; unplug pve02; type recover pve02 --start all; {RUN}; wait 60"
    drill = go_on(with_onboot("3 bmcs", onboot=onboot), script)
    (phases,) = render_phase_progress(drill.request, "en")
    assert f"{STATE_ICONS[State.FAILED]} 200" in phases.text
    assert down(drill) == ["guest.start-failed"]
    assert down(go_on(drill, "boot pve02; wait 400")) == ["guest.start-failed"]


def test_audit_marks_the_step_that_did_not_start_a_recovered_guest():
    drill = play("3 bmcs")
    go_on(drill, f"{UNSTARTABLE}; unplug pve02; type recover pve02 --start all; {RUN}")
    (start,) = (run.number + 1 for run in drill.request.steps if "guest 200 did not start" in run.output)
    report = answer(drill.deployment.engine, f"audit request {drill.request.id}")
    assert f"Output of step {start}" in [button.label.render("en") for button in report.buttons]
    text = "\n".join(block.text for block in render_report(report, "en", "pve-prod"))
    assert text.count("the guest did not start") == 1


def test_guest_is_down_after_a_recovery_that_ended_before_its_start():
    script = "unplug pve02; type recover pve02 --start all; approve; run 2 lose-step; reconnect; resolve; wait 60"
    drill = go_on(with_onboot("3 bmcs", onboot=False), script)
    assert down(drill) == ["guest.left-down"]
    assert {START, DISMISS} <= {*drill.fresh}


def test_guest_that_a_recovery_was_told_not_to_start_is_meant_to_be_off():
    drill = go_on(with_onboot("3 bmcs", onboot=True), f"unplug pve02; type recover pve02 --start none; {RUN}; wait 60")
    assert down(drill) == []
    assert [goal.should_run for goal in record(drill).measures.guest_goals] == [False]


def test_failed_change_is_forgotten_once_its_guest_is_seen_running():
    drill = go_on(with_onboot("3", onboot=False), f"hang 200; type guest reboot 200; {RUN}")
    assert [goal.guest for goal in record(drill).measures.guest_goals] == [200]
    assert (down(go_on(drill, "wait 60")), record(drill).measures.guest_goals) == ([], ())


def test_failed_start_of_a_guest_that_was_off_is_no_outage():
    script = f"type guest shutdown 200; {RUN}; {UNSTARTABLE}; type {START}; {RUN}"
    assert down(go_on(with_onboot("3", onboot=False), script)) == []


@pytest.mark.parametrize(("cluster", "vmid"), [("3", 200), ("3 ha", 202)])
def test_paused_vm_is_down_until_it_is_resumed(cluster, vmid):
    drill = play(f"{cluster}; watch; monitor-stop {vmid}; watch")
    assert {f"guest resume {vmid}", f"guests dismiss {vmid}"} <= {*drill.fresh}
    assert down(drill) == [PAUSED]
    assert down(go_on(drill, f"press guest resume {vmid}; {RUN}; wait 60")) == []


def test_paused_vm_can_be_meant_to_be_off():
    drill = play("3; monitor-stop 200; review")  # which presses every button
    assert drill.statistics["reviews by status", "bad"] == 1
    assert down(drill) == []


@pytest.mark.parametrize(("line", "undo"), [("maintenance enter", "maintenance leave"), ("reboot", "return")])
def test_container_that_a_drain_keeps_down_is_a_problem_until_the_undo(line, undo):
    drill = play(f"3 ha; undrainable 201; type {line} pve02 --minutes 2; {RUN}; review")
    assert (drill.request.state, drill.oracle.find_down_guests()) == (State.FAILED, [201])
    assert drill.request.result.level is Severity.BAD
    assert drill.statistics["reviews by status", "bad"] == 1
    go_on(drill, f"type {undo} pve02; {RUN}")
    assert (drill.request.state, drill.oracle.find_down_guests()) == (State.SUCCEEDED, [])
    assert go_on(drill, "wait 60; review").statistics["reviews by status", "good"] == 1


def test_affinity_rule_does_not_move_a_container_that_cannot_be_drained():
    drill = play(f"4 ha stopped together=ct:201,vm:302; undrainable 201; type reboot pve02 --minutes 2; {RUN}")
    assert drill.request.state is State.FAILED
    assert drill.oracle.history.homes[201] == "pve02"


def test_guest_cannot_be_dismissed_while_its_node_is_silent():
    drill = play("3 bmcs; watch; monitor-stop 200; watch; hide pve02; split pve02; wait 300; watch")
    assert "guests dismiss 200" not in drill.fresh
    assert "guests dismiss 200" in go_on(drill, "reconnect; wait 180; watch").fresh
