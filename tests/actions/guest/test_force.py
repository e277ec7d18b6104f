"""`guest shutdown --force` and `guest reboot --force` on the simulated cluster."""

from dataclasses import replace

import pytest

from bot.actions.guest import scripts
from bot.approvals.routine import is_routine
from bot.approvals.staleness import stale_reason
from bot.cluster.ha.requests import SetState
from bot.cluster.operations.ha_effects import _read_requests
from bot.commands.plans.step_commands import main_commands
from bot.core.action import Severity
from bot.demo.cluster.handlers import ha
from bot.slack.outbound.replies import render_report
from bot.slack.views.finding_order import rank_risk
from tests.actions.guest.commands_helpers import (
    HA,
    STANDALONE,
    EditedNodes,
    ask,
    ha_state,
    ignored_by_ha,
    in_ha,
    locked,
    status,
    written,
)
from tests.actions.guest.force_helpers import FROZEN, IN_ERROR, NO_MONITOR
from tests.actions.patch_day import harness
from tests.actions.patch_day.harness import PLAIN, PatchDay
from tests.support.in_process import OPT_IN_RULES

pytestmark = pytest.mark.integration

WAS_RESET = (scripts.STATE_NAME, "pid", "reset: 000013B4:0005F263:6B37B56B\npid")


def blockers(result):
    return [(finding.code, finding.command) for finding in result.findings if finding.blocks]


@pytest.mark.parametrize(
    ("line", "state", "edits", "code", "offer"),
    [
        ("shutdown 101", PLAIN, (), "guest.already-stopped", ""),
        ("reboot 101", PLAIN, (), "guest.not-running", "guest start 101"),
        ("shutdown 100", written(HA, locks=((100, "snapshot"),)), (), "guest.locked", "tasks"),
        ("reboot 100", locked(100, "backup"), (), "guest.stale-lock", "guest unlock 100"),
        ("shutdown 100", HA, [ha_state("migrate")], "guest.ha-busy", "ha status"),
        ("reboot 100", HA, [ha_state("migrate")], "guest.ha-busy", "ha status"),
        ("shutdown 100", FROZEN, [ha_state("error")], "guest.ha-disarmed", "ha arm"),
        ("reboot 100", IN_ERROR, (), "guest.ha-error", "guests 100"),
        ("reboot 102", PLAIN, (), "guest.reset-container", "guest reboot 102"),
        ("reboot 100", PLAIN, [NO_MONITOR], "guest.reset-no-monitor", ""),
        ("reboot 100", PLAIN, [status("postmigrate")], "guest.reset-migrating", "tasks"),
    ],
)
def test_refusal(line, state, edits, code, offer):
    assert blockers(ask(f"guest {line} --force", state, *edits)) == [(code, offer)]


@pytest.mark.parametrize("subcommand", ["shutdown", "reboot"])
def test_a_protected_guest_is_not_forced(subcommand):
    result = ask(f"guest {subcommand} 100 --force", protected_guests=frozenset({100}))
    assert blockers(result) == [("guests.protected-shutdown", "")]


@pytest.mark.parametrize(
    ("line", "state", "edits", "code"),
    [
        ("shutdown 100", PLAIN, [status("paused")], "guest.force-downtime"),
        ("shutdown 100", PLAIN, [status("io-error")], "guest.force-downtime"),
        ("shutdown 100", PLAIN, [NO_MONITOR], "guest.force-downtime"),
        ("shutdown 100", HA, [ha_state("request_stop")], "guest.force-ha-stopped"),
        ("shutdown 100", IN_ERROR, (), "guest.force-clears-error"),
        ("shutdown 100", ignored_by_ha("vm:100"), (), "guest.ha-will-start"),
        ("reboot 100", PLAIN, [status("paused")], "guest.reset-resumes"),
        ("reboot 100", PLAIN, [status("io-error")], "guest.reset-may-halt"),
        ("reboot 100", HA, [ha_state("request_stop")], "guest.reset-cancels-ha-stop"),
        ("reboot 100", PLAIN, [(scripts.STATE_NAME, "pid", "pending: memory\npid")], "guest.reset-keeps-pending"),
    ],
)
def test_the_card_leads_with_the_loss_and_states_the_consequence(line, state, edits, code):
    result = ask(f"guest {line} --force", state, *edits)
    assert min(result.plan.findings, key=rank_risk).code == "guest.force-loses-data"
    assert code in result.codes


@pytest.mark.parametrize(
    ("line", "summary", "commands"),
    [
        ("shutdown 102", "Force CT 102", ["pct stop 102"]),
        ("shutdown 100,101,102", "Force VM 100", ["qm stop 100", "pct stop 102"]),
        ("reboot 100,200", "Reset VM 100", ["qm reset 100", "qm reset 200"]),
    ],
)
def test_the_plan_says_that_it_forces_and_is_never_routine(line, summary, commands):
    rules = [replace(rule, self_confirm_routine=True) for rule in OPT_IN_RULES]
    day = PatchDay()
    day.processor = replace(day.processor, rules=tuple(rules))
    plan = day.plan(f"guest {line} --force")
    assert plan.summary.render("en").startswith(summary)
    assert [command for step in plan.steps for command in main_commands(step)] == commands
    assert not is_routine(plan)
    assert not any("skiplock" in word for step in plan.steps for word in step.argv)


@pytest.mark.parametrize(
    ("line", "state"),
    [
        ("shutdown 102", STANDALONE),
        ("shutdown 100", FROZEN),
        ("shutdown 100", IN_ERROR),
        ("shutdown 100", ignored_by_ha("vm:100")),
        ("shutdown 100,102", HA),
        ("reboot 100", FROZEN),
    ],
)
def test_the_result_is_observed(line, state):
    day = PatchDay(state)
    plan = day.plan(f"guest {line} --force")
    assert day.processor.reporter.final_report(plan, None).level is Severity.BAD
    assert all(map(day.run_step, plan.steps)), day.output
    assert day.processor.reporter.final_report(plan, None).level is Severity.GOOD


@pytest.mark.parametrize(
    ("edits", "level", "codes"),
    [([WAS_RESET], Severity.GOOD, set()), ([WAS_RESET, status("io-error")], Severity.BAD, {"guest.halted"})],
)
def test_a_reset_is_seen_by_its_task_and_the_vm_must_run(monkeypatch, edits, level, codes):
    plan = PatchDay().plan("guest reboot 100 --force")
    monkeypatch.setattr(harness, "SimulatedNodes", EditedNodes)
    monkeypatch.setattr(EditedNodes, "edits", edits)
    report = PatchDay().processor.reporter.final_report(plan, None)
    assert (report.level, harness.codes(report)) == (level, codes)


@pytest.mark.parametrize("subcommand", ["shutdown", "reboot"])
@pytest.mark.parametrize("state", [PLAIN, HA])
def test_a_clean_change_that_times_out_offers_the_forced_one(subcommand, state):
    day = PatchDay(replace(state, hung_guests=frozenset({100})))
    plan = day.plan(f"guest {subcommand} 100")
    assert not day.run_step(plan.steps[0])
    offer = day.processor.reporter.failure_report(plan, None, 0).findings[0].command
    assert offer == f"guest {subcommand} 100 --force"
    assert day.run(offer).level is Severity.GOOD


def test_a_list_offers_to_force_only_the_guest_that_hung():
    day = PatchDay(replace(PLAIN, hung_guests=frozenset({100})))
    report = day.processor.reporter.failure_report(day.plan("guest shutdown 100,102"), None, 0)
    assert [finding.command for finding in report.findings if finding.command] == ["guest shutdown 100 --force"]


@pytest.mark.parametrize("line", ["shutdown 100", "reboot 100", "shutdown 100,102"])
def test_the_offer_to_force_links_to_the_console(line):
    day = PatchDay(replace(PLAIN, hung_guests=frozenset({100})))
    plan = day.plan(f"guest {line}")
    report = day.processor.reporter.failure_report(plan, None, 0)
    assert report.links[-1].url == "https://pve01:8006/?console=kvm&novnc=1&vmid=100&node=pve01&resize=scale"
    assert any(block.has_links for block in render_report(report, "en", ""))
    assert "8006" not in repr(plan)


def test_a_container_is_offered_the_forced_stop_instead_of_a_reset():
    day = PatchDay()
    (offer,) = day.processor.reporter.failure_report(day.plan("guest reboot 102"), None, 0).findings
    assert offer.command == "guest shutdown 102 --force"


@pytest.mark.parametrize(("state", "button"), [("paused", "guest resume 100"), ("io-error", "diagnose")])
def test_a_refusal_mentions_force_without_a_button(state, button):
    result = ask("guest shutdown 100", PLAIN, status(state))
    assert "guest shutdown 100 --force" in result.text
    assert [command for _, command in blockers(result)] == [button]


@pytest.mark.parametrize("edit", [WAS_RESET, (scripts.STATE_NAME, "pid: ", "pid: 1")])
def test_a_restart_supersedes_a_reset(edit):
    line = "guest reboot 100 --force"
    assert stale_reason(ask(line).plan, ask(line, PLAIN, edit).plan)


@pytest.mark.parametrize("line", ["guest shutdown 100 --force", "guest reboot 100 --force"])
def test_a_request_outlasts_the_bots_own_clean_shutdown(line):
    """HA ignores the guest while that runs, and takes it back when it has timed out."""
    assert stale_reason(ask(line, in_ha("vm:100", "ignored")).plan, ask(line, HA).plan) is None


@pytest.mark.parametrize("subcommand", ["shutdown", "reboot"])
@pytest.mark.parametrize("state", ["request_start", "request_start_balance"])
def test_a_request_stays_valid_while_ha_takes_the_guest_back(subcommand, state):
    line = f"guest {subcommand} 100 --force"
    assert stale_reason(ask(line, in_ha("vm:100", "ignored")).plan, ask(line, HA, ha_state(state)).plan) is None


@pytest.mark.parametrize("state", [PLAIN, HA])
def test_the_refusal_during_a_snapshot_has_a_way_out(state):
    snapshotting = written(state, locks=((100, "snapshot"),))
    text = ask("guest shutdown 100 --force", snapshotting).text
    assert "qm stop 100 --skiplock 1" in text
    assert ("--state ignored" in text) == (state is HA)
    assert "skiplock" not in ask("guest shutdown 100", snapshotting).text


def test_ha_keeps_a_forced_guest_off():
    day = PatchDay(IN_ERROR)
    day.run("guest shutdown 100 --force")
    assert ha.services(day.cluster.situation, "pve01") == {"vm:100": ("pve01", "stopped")}


@pytest.mark.parametrize(
    ("line", "state", "edits", "expected"),
    [
        ("shutdown", PLAIN, (), []),
        ("shutdown", HA, (), [SetState("vm:100", "stopped")]),
        ("reboot", HA, (), []),
        ("reboot", HA, [ha_state("request_stop")], [SetState("vm:100", "started")]),
    ],
)
def test_the_forecast_knows_what_ha_is_asked(line, state, edits, expected):
    (step,) = ask(f"guest {line} 100 --force", state, *edits).plan.steps
    assert [*_read_requests(step)][-1:] == expected
