"""What the review at the end of a drill has found, and what it must let pass."""

import pytest

from bot.commands.replies.button_check import ButtonCheck
from bot.core.action import Severity
from bot.slack.outbound.replies import render_report
from tests.drills.deployment import find_buttons
from tests.drills.drill import play
from tests.drills.helpers import blockers
from tests.drills.open_measures_helpers import go_on
from tests.drills.oracle import Limit, LimitReachedError
from tests.drills.review import SUMMARIES
from tests.drills.search import run_drills

RUN = "approve; run"
RECOVERED = f"wait 900; unplug pve02; wait 180; type recover pve02; {RUN}"


@pytest.mark.parametrize(
    ("script", "button", "is_offered"),
    [
        ("3; type updates", "update --all", True),
        (f"3 ha thin; type maintenance enter pve02; {RUN}; type status", "maintenance leave pve02", True),
        (
            f"3 ha thin; type maintenance enter pve02; {RUN}; fill 20 pve02; type status",
            "maintenance leave pve02",
            False,
        ),
        ("2; type updates", "update --all", False),
        ("2; type updates", "update pve01", False),
        (f"3 ha thin; type maintenance enter pve02; {RUN}; type ha status", "maintenance leave pve02", True),
        (
            f"3 ha thin; type maintenance enter pve02; {RUN}; fill 4 pve02; type ha status",
            "maintenance leave pve02",
            False,
        ),
        (
            f"3 ha thin; type maintenance enter pve02; {RUN}; fill 4 pve02; type maintenance",
            "maintenance leave pve02",
            False,
        ),
    ],
)
def test_report_tries_its_buttons(script, button, is_offered):
    drill = play(script)
    assert (button in drill.fresh) == is_offered


@pytest.mark.parametrize(("rule", "is_offered"), [("", True), ("together=ct:201,vm:202", False)])
def test_plain_return_needs_a_guest_that_ha_lets_go(rule, is_offered):
    back = f"type return pve02 --skip 201; {RUN}"
    drill = play(f"3 ha replication bmcs {rule}; {RECOVERED}; {back}; wait 180; type status")
    assert ("return pve02" in drill.fresh) == is_offered


@pytest.mark.parametrize(("event", "is_offered"), [("wait 1", True), ("boot pve03", False)])
def test_cleanup_waits_for_the_reset_of_a_returned_node(event, is_offered):
    drill = play(f"3; unplug pve03; console pve01 pvecm delnode pve03; {event}; review; type diagnose --all")
    assert "/etc/pve/nodes/pve03 is left over" in drill.shown
    assert ("remove pve03 --cleanup" in drill.fresh) == is_offered


@pytest.mark.parametrize(("rule", "is_offered"), [("", True), ("node-rule", False)])
def test_guest_is_not_handed_back_to_ha_that_would_overwrite_its_newer_disks(rule, is_offered):
    lost = "type guest shutdown 202 --timeout 1200; approve; hold; die pve02; watch"
    recovered = f"type recover pve02; {RUN}; wait 5; cannot-tell; release; wait 300"
    drill = play(
        f"2 qdevice ha replication bmcs {rule}; wait 900; {lost}; {recovered}; boot pve02; wait 180; type status"
    )
    assert "ha.service-not-restored" in {finding.code for finding in drill.answer.report.findings}
    assert ("ha set vm:202 --state started" in drill.fresh) == is_offered


@pytest.mark.parametrize(("event", "is_offered"), [("wait 1", True), ("fill 0 pve02", False)])
def test_drained_node_returns_only_with_space(event, is_offered):
    drill = play(f"3 ha thin; type poweroff pve02; {RUN}; {event}; boot pve02; wait 180; type status")
    assert ("return pve02" in drill.fresh) == is_offered


def test_details_offer_no_ha_start_without_the_volume():
    drill = play(f"3; type ha add 100; {RUN}; lose-volume 100; kill 100; wait 60; type guests 100")
    assert drill.site.state.pve_of("pve01").ha.errors == ("ct:100",)
    assert "ha set ct:100 --state started" not in drill.fresh


@pytest.mark.parametrize(
    ("events", "down"),
    [
        ("wait 1", []),
        ("kill 200", [200]),
        ("kill 202", []),  # HA starts it again
        ("fail-thaw 200", [200]),
        ("pause 202", [202]),
        ("monitor-stop 200", [200]),
        ("monitor-stop 202; wait 60; type guests dismiss 202", []),
        (f"type guest shutdown 200; {RUN}", []),
        (f"type guest shutdown 200; {RUN}; type guest start 200; {RUN}; kill 200", [200]),
        (f"type guest shutdown 200; {RUN}; unstartable 200 pve02; type guest start 200; {RUN}", [200]),
        (f"type ha set 202 --state stopped; {RUN}", []),
        ("kill 200; wait 60; type guests dismiss 200", []),
        (f"type guest start 300; {RUN}; unstartable 300 pve03; type guest reboot 300; {RUN}", [300]),
    ],
)
def test_oracle_knows_which_guests_should_run(events, down):
    assert play(f"3 ha stopped; {events}").oracle.find_down_guests() == down


def test_qdevice_status_offers_no_refused_removal():
    assert run_drills([172], with_review=True).failures == []


def test_healthy_cluster_is_green_in_its_review():
    assert play("3 ha replication bmcs; wait 900; review").statistics["reviews by status", "good"] == 1


DRAINED_AND_FULL = f"3 ha thin; type poweroff pve02; {RUN}; boot pve02; wait 180; watch; fill 4 pve02"


def test_alert_and_summaries_withdraw_a_refused_button_until_it_works():
    drill = play(f"{DRAINED_AND_FULL}; review")
    assert "return pve02" in drill.buttons
    assert "return pve02" not in drill.fresh
    drill.play("fill 90 pve02")
    drill.play("review")
    assert "return pve02" in drill.fresh


def test_details_replace_a_start_that_would_be_refused():
    drill = play("3; kill 200; lose-volume 200; wait 60; watch")
    reports = [drill.deployment.ask(line).report for line in SUMMARIES]
    for report in (drill.deployment.home(), *reports):
        lines = find_buttons([block.block for block in render_report(report, "en", "")])
        assert {"guests 200", "guests dismiss 200"} <= {*lines}
        assert "guest start 200" not in lines


def test_no_start_is_offered_while_a_removed_node_runs_the_guest():
    removed = "split-corosync pve02; wait 60; take 200 pve01; console pve01 pvecm delnode pve02"
    drill = play(f"3; {removed}; wait 300; type status --all")
    assert drill.site.hosts_of(200) == ["pve02"]
    assert "guest start 200" not in drill.fresh


def test_lasting_fault_is_not_tried_at_every_poll(monkeypatch):
    trials = []
    monkeypatch.setattr(ButtonCheck, "passes", lambda _check, line, **_: trials.append(line) or True)
    drill = play("3; kill 200; wait 60; watch; watch")
    assert trials == ["guest start 200"]
    drill.play("watch")
    assert trials == ["guest start 200"] * 2


def test_record_of_a_run_that_left_nothing_drained_is_no_fault():
    drill = play(f"3; type poweroff pve03; {RUN}; boot pve03; wait 900; review; type updates")
    assert "poweroff.unfinished" in {finding.code for finding in drill.answer.report.findings}
    assert drill.statistics["reviews by status", "good"] == 1


def test_replication_offers_no_return_to_a_node_in_maintenance():
    back = f"boot pve02; wait 180; type maintenance enter pve02; {RUN}"
    drill = play(f"2 qdevice ha replication bmcs; {RECOVERED}; {back}; type replication")
    assert "return pve02" not in drill.fresh
    assert "return.none-can-return" in blockers(drill, "return pve02")


def test_status_neither_waits_again_for_a_silent_node_nor_tries_its_buttons(monkeypatch):
    drill = play("3; kill 200; unplug pve03; wait 60")
    trials = {}

    def note_trial(check, line, **_):
        trials[line] = set(check.silent_nodes)
        return True

    monkeypatch.setattr(ButtonCheck, "passes", note_trial)
    drill.play("type status")
    assert {"guest start 200", "impact pve03"} <= drill.fresh.keys()
    assert trials["guest start 200"] == {"pve03"}
    assert [line for line in trials if "pve03" in line] == []


@pytest.mark.parametrize(
    ("cluster", "event", "level"),
    [("3 bmcs", "wait 1", "good"), ("3", "wait 1", "good"), ("3 bmcs", "unplug pve02", "warning")],
)
def test_power_status_does_not_miss_a_removed_node(cluster, event, level):
    drill = play(f"{cluster}; unplug pve03; console pve01 pvecm delnode pve03; {event}; wait 60; type power status")
    assert drill.answer.report.level == level


def test_power_off_with_a_failed_bmc_is_as_unproven_as_without_one():
    with pytest.raises(LimitReachedError, match=Limit.SILENCE):
        play("2 bmcs; bmc-fails pve02; type poweroff --all; approve; run 9+ freeze pve02")


def test_guests_of_a_planned_power_off_stay_on_their_node_and_are_only_a_warning():
    poweroff = f"type poweroff pve02 --shutdown 200,201,202; {RUN}"
    drill = play(f"3 ha bmcs thin; fill 4 pve01 pve03; {poweroff}; wait 300; review; type impact pve02")
    assert drill.answer.report.level is Severity.WARNING
    assert "3 of its guests are still down" in drill.shown


def test_power_off_of_a_cluster_with_a_dead_node_is_no_power_failure():
    drill = play(f"2 qdevice bmcs; unplug pve02; wait 180; type poweroff --all; {RUN}; wait 300; review; type status")
    assert drill.site.state.has_power("pve01") is False
    assert "cluster.no-power" not in {finding.code for finding in drill.answer.report.findings}


def test_details_offer_no_change_of_a_guest_that_may_run_on_a_silent_node():
    recovered = f"unstartable 200 pve01 pve03 pve04; unplug pve02; type recover pve02; {RUN}; boot pve02"
    drill = play(f"4 replication bmcs snapshots; {recovered}; hide pve02; wait 60; type guests 200")
    assert "guests dismiss 200" in drill.fresh
    assert {"guest start 200", "guest snapshot 200"}.isdisjoint(drill.fresh)


def test_alert_drops_a_refused_button_while_another_node_is_silent():
    recovered = "unplug pve02; wait 180; unstartable 201 pve01 pve02 pve03; wait 180; freeze pve01; wait 180"
    drill = play(f"3 qdevice ha replication bmcs; {recovered}; type return pve02; {RUN}; wait 480; watch")
    assert "recover pve01 --fence" in drill.fresh
    assert "return pve02" not in drill.fresh
    assert "return.none-can-return" in blockers(drill, "return pve02")


@pytest.mark.parametrize(
    ("cluster", "events"),
    [
        ("3", "boot pve01"),
        ("3 bmcs", "boot pve01 pve03"),
        ("3 bmcs", f"split pve02; type return --all; {RUN}"),
        ("3 ha bmcs", f"die pve02; type return --all; {RUN}"),
    ],
)
def test_half_returned_cluster_is_a_problem_in_every_summary_without_an_alert(cluster, events):
    drill = play(f"{cluster}; type poweroff --all; {RUN}; wait 600; {events}; wait 300; review")
    assert drill.deployment.watch_level() is Severity.BAD
    assert drill.deployment.open_incidents == []


def test_expected_checks_the_next_return_after_a_real_majority_is_back():
    recovered = f"unplug pve02; wait 180; type recover pve02 --fence --accept replication; {RUN}"
    forced = f"unplug pve04; wait 60; type expected 2; {RUN}; type return pve04; {RUN}"
    drill = play(f"4 ha replication bmcs balancer; {recovered}; {forced}; wait 300; type expected")
    assert "power status pve02" in drill.fresh
    assert "return pve02" not in drill.fresh


def test_expected_offers_no_qdevice_restore_that_would_lose_quorum():
    forced = f"unplug pve02 qnetd; type expected 2; {RUN}; boot qnetd"
    restored = "type qdevice restore; approve; run 0 qdevice-loses-certificates pve03; wait 180"
    drill = play(f"3 qdevice bmcs; {forced}; {restored}; type expected")
    assert "qdevice restore" not in drill.fresh
    assert "qdevice.restore-loses-quorum" in blockers(drill, "qdevice restore")


def test_accepted_recovery_ends_the_protection_by_an_earlier_return():
    failed_return = f"unplug pve02; split pve02; wait 180; type return pve02; {RUN}"
    recovered = f"type recover pve02 --fence --accept replication; {RUN}"
    with pytest.raises(LimitReachedError, match=Limit.REPLICATION):
        play(f"3 ha replication bmcs; {failed_return}; {recovered}; reconnect; boot pve02; wait 180")


def test_no_single_return_is_offered_until_the_whole_cluster_is_back():
    forced = f"boot pve01; type expected 1 --fence; {RUN}"
    drill = play(f"2 replication bmcs; type poweroff --all; {RUN}; wait 300; {forced}; wait 300; review")
    for line in ("status", "power status pve02"):
        drill.play(f"type {line}")
    assert "return pve02" not in drill.fresh
    assert "return.cluster-off" in blockers(drill, "return pve02")


def test_boot_check_does_not_lead_back_to_the_cluster_return_that_refers_to_it():
    forced = f"boot pve01; type expected 1 --fence; {RUN}"
    drill = play(f"2 replication bmcs; type poweroff --all; {RUN}; wait 300; {forced}; wait 300; type return --all")
    assert "power status pve02" in drill.fresh
    drill.play("type power status pve02")
    assert "return --all" not in drill.fresh
    go_on(drill, f"type power on pve02 --accept quorum; {RUN}; wait 300")
    assert not blockers(drill, "return --all")
