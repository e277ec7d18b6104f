"""The alert says which guests need a person, protects newer disks, and does not understate an outage."""

from types import SimpleNamespace

import pytest

from bot.approvals.request import State
from bot.cli.do import EXIT_UNKNOWN, _exit_code
from bot.core.action import Severity
from tests.drills.clusters import HA_VARIANTS
from tests.drills.drill import play
from tests.drills.open_measures_helpers import go_on
from tests.drills.oracle import LimitReachedError

PROTECT = "replication disable 202-1"
LOSS = "Replication has overwritten the newer disks of 202 guest202 on pve02"
RECOVERED_BY_HA = "3 ha replication bmcs; unplug pve02; watch; watch"
POWERED_OFF = "3 bmcs; type poweroff pve02; approve; run"
ALL_POWERED_OFF = "3 bmcs; type poweroff --all; approve; run"


def report(drill, line):
    return go_on(drill, f"type {line}").answer.report


def codes(drill, line="status"):
    return {finding.code for finding in report(drill, line).findings}


def lose_disks(script):
    """Boot pve02 by hand, and carry on past the documented limit that ends a drill."""
    drill = play(script)
    with pytest.raises(LimitReachedError):
        go_on(drill, "boot pve02; wait 300")
    drill.oracle.check = lambda: drill.site.state
    return drill


def test_alert_names_the_guests_of_all_dead_nodes():
    drill = play("3 ha bmcs; unplug pve01 pve02; watch")
    assert "guest200 and guest100 stay down until you recover them." in drill.shown
    assert "HA restarts guest201 and guest202 once quorum is back." in drill.shown


@pytest.mark.parametrize("failure", ["; freeze pve02", " bmcs; freeze pve02", " bmcs; unplug pve02"])
def test_first_alert_has_the_button_that_keeps_newer_disks(failure):
    drill = play(f"3 ha replication{failure}; watch")
    assert next(iter(drill.fresh)) == PROTECT
    go_on(drill, f"press {PROTECT}; approve; run; watch")
    assert PROTECT not in drill.fresh
    go_on(drill, "unplug pve02; boot pve02; watch; watch")
    assert drill.site.state.disks.overwritten == ()
    assert "recovery.disks-overwritten" not in codes(drill)


@pytest.mark.parametrize("script", ["3 replication; unplug pve02", f"{RECOVERED_BY_HA}; unplug pve01"])
def test_no_protection_without_newer_disks_or_quorum(script):
    assert [line for line in play(f"{script}; watch").fresh if line.startswith("replication")] == []


@pytest.mark.parametrize(
    ("fault", "line"),
    [("unplug", "return pve02"), ("freeze", "recover pve02 --fence")],
)
def test_superseded_request_offers_its_protection(fault, line):
    drill = play(f"3 ha replication bmcs; {fault} pve02; watch; type {line}; approve; unplug pve02; boot pve02; run")
    assert drill.request.state is State.SUPERSEDED
    assert "overwrites the newer disks of 202 guest202 on pve02" in drill.request.why.render("en")
    assert list(drill.fresh) == [PROTECT]
    go_on(drill, f"press {PROTECT}; approve; run; wait 300")
    assert drill.site.state.disks.overwritten == ()


def test_request_that_comes_too_late_reports_the_loss():
    drill = go_on(lose_disks(f"{RECOVERED_BY_HA}; type return pve02"), "approve; run")
    assert (LOSS in drill.shown, drill.fresh) == (True, {})


def test_overwrite_is_reported_for_a_day():
    drill = go_on(lose_disks(RECOVERED_BY_HA), "watch; crash; watch")
    assert (LOSS in drill.shown, PROTECT in drill.fresh) == (True, False)
    status = report(drill, "status")
    assert (status.level, status.headline.render("en")) == (Severity.WARNING, LOSS)
    drill.site.clock.advance(86_400)
    assert "recovery.disks-overwritten" not in codes(drill)


def test_overwrite_by_failback_is_reported():
    drill = lose_disks(
        f"3 ha {next(iter(HA_VARIANTS))} replication; unplug pve02; watch; press {PROTECT}; approve; run"
    )
    go_on(drill, "watch")
    assert drill.site.state.disks.overwritten
    assert "recovery.disks-overwritten" in codes(drill)


@pytest.mark.parametrize("line", ["return pve02 --accept replication", "power on pve02 --accept replication"])
def test_approved_overwrite_is_no_news(line):
    drill = play(f"{RECOVERED_BY_HA}; type {line}; approve; run; watch; watch")
    assert drill.site.state.disks.overwritten
    assert "recovery.disks-overwritten" not in codes(drill)


@pytest.mark.parametrize(
    "before",
    [
        "3 bmcs",
        "3 bmcs; unplug pve02 pve03; watch",
        POWERED_OFF,
        f"{ALL_POWERED_OFF}; wait 300; boot pve01 pve02 pve03; watch",
    ],
)
def test_cluster_without_power_is_a_problem(before):
    drill = play(f"{before}; unplug pve01 pve02 pve03; watch")
    assert "Problem · pve-prod: The whole cluster is down" in drill.shown
    for line in ("status", "diagnose"):
        answer = report(drill, line)
        assert answer.level is Severity.BAD
        assert answer.headline.render("en").startswith("The whole cluster is down")
        assert _exit_code(SimpleNamespace(answer=drill.answer)) == EXIT_UNKNOWN
    assert "whole cluster" not in go_on(drill, "boot pve01; watch").shown


@pytest.mark.parametrize(
    "script", ["3; unplug pve01 pve02 pve03", "3 bmcs; freeze pve01; unplug pve02 pve03", ALL_POWERED_OFF]
)
def test_unconfirmed_or_planned_silence_is_no_power_loss(script):
    drill = play(f"{script}; watch")
    assert "whole cluster" not in drill.shown
    assert "cluster.no-power" not in codes(drill)


@pytest.mark.parametrize("between", ["boot pve02; watch", "wait 300; boot pve02; wait 300", "boot pve02; wait 4000"])
def test_failure_after_an_old_power_off_is_not_planned(between):
    drill = play(f"{POWERED_OFF}; {between}; unplug pve02; watch")
    assert "node.offline" in codes(drill)
    for line in ("diagnose", "nodes", "impact pve02", "power status pve02", "power on pve02", "return pve02"):
        go_on(drill, f"type {line} --dry-run" if line.startswith(("power on", "return")) else f"type {line}")
        assert "The bot powered" not in drill.shown, line
        assert "planned" not in drill.shown, line
        assert "out of service for a power-off" not in drill.shown, line


def test_second_power_off_is_planned_again():
    drill = play(f"{POWERED_OFF}; type return pve02; approve; run; wait 600; type poweroff pve02; approve; run; watch")
    assert "node.powered-off" in codes(drill)
    assert drill.deployment.open_incidents == []


def test_one_button_protects_the_disks_of_two_nodes():
    drill = play(
        "3 ha replication bmcs; freeze pve02; watch; freeze pve03; type expected 1 --fence; approve; run; watch"
    )
    assert "guest200 stays down until you recover it." in drill.shown
    (line,) = (line for line in drill.fresh if line.startswith("replication"))
    go_on(drill, f"press {line}; approve; run")
    assert (drill.request.state, len(drill.request.steps)) == (State.SUCCEEDED, 2)


@pytest.mark.parametrize(
    ("script", "members", "command"),
    [
        ("2 bmcs; unplug pve02; console pve01 pvecm expected 1; watch", "pve01", "return pve02"),
        (RECOVERED_BY_HA, "pve01 pve03", "return pve02 --accept replication"),
    ],
)
def test_alert_withdraws_return_while_no_member_responds(script, members, command):
    drill = play(script)
    assert command in drill.fresh
    go_on(drill, f"hide {members}; watch")
    assert [line for line in drill.fresh if line.startswith("return")] == []
    go_on(drill, "reconnect; watch")
    assert command in drill.fresh


def test_alert_withdraws_the_overwrite_while_the_guests_node_cannot_run_it():
    run, overwrite = "approve; run", "return pve02 --accept replication"
    drill = play(f"3 replication bmcs; unplug pve02; watch; type recover pve02; wait 180; {run}; watch")
    go_on(drill, f"type return pve02; {run}; wait 180; watch")
    assert overwrite in drill.fresh
    go_on(drill, "pmxcfs-exits pve01; wait 180; watch")
    assert "daemon start --node pve01" in drill.fresh
    assert overwrite not in drill.fresh
    go_on(drill, f"type daemon start --node pve01; {run}; wait 180; watch")
    assert overwrite in drill.fresh


def test_no_return_is_offered_while_no_member_has_pmxcfs():
    drill = play("3 bmcs; unplug pve02 pve03; type expected 1; approve; run; watch")
    assert "return pve02" in drill.fresh
    go_on(drill, "pmxcfs-exits pve01; wait 180; watch; type status")
    assert "power status pve02" in drill.fresh
    assert not [line for line in drill.fresh if line.startswith("return ")]


def test_alert_withdraws_the_command_of_a_fault_that_the_poll_cannot_see():
    ignore = "ha set vm:202 --state ignored"
    drill = play("3 qdevice ha replication bmcs node-rule; watch; unplug pve02; wait 240; watch")
    assert ignore in drill.fresh
    go_on(drill, "type return pve02 --accept replication; approve; run")
    go_on(drill, "unplug pve03; split pve01 qnetd; wait 180; watch")
    assert "diagnose" in drill.fresh
    assert ignore not in drill.fresh


def test_impact_offers_no_return_that_would_let_a_hung_member_get_the_others_reset():
    drill = play("4 ha replication bmcs; watch; unplug pve02; watch; watch; type impact pve02")
    assert "return pve02" in drill.fresh
    go_on(drill, "lrm-exits pve01; wait 5; type recover pve02; wait 10; approve; run 0 lose-step; watch; resolve")
    go_on(drill, "wait 300; type impact pve02")
    assert "return pve02" not in drill.fresh
    assert "node.sync-resets-peers" in codes(drill, "return pve02")
