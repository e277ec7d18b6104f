"""Requests, reports and the watch while the bot's own run holds a guest's lock."""

import json
from dataclasses import replace

import pytest

from bot.approvals.request import State
from bot.approvals.staleness import stale_reason
from bot.commands.syntax.parser import parse
from bot.core.action import Severity
from bot.core.i18n import UserError
from bot.demo.cluster.model import pmxcfs
from bot.services.overview.action import ACTION as OVERVIEW
from bot.services.overview.service import OverviewService
from bot.store.repositories.hourly_facts import SqlHourlyFacts
from tests.drills.doubt_helpers import lose
from tests.drills.drill import play
from tests.drills.overlaps_helpers import DELETION, SNAPSHOTS, go_on, hold, locks
from tests.support.builders import ALICE

SNAPSHOT, ROLLBACK, MIGRATION = "guest snapshot 200 new", "guest rollback 200 before", "guest migrate 200 pve01"
WARNING = "this plan no longer fits"


def card(drill):
    return json.dumps(drill.deployment.render_card(drill.request), ensure_ascii=False)


def codes(drill, line):
    drill.play(f"type {line}")
    return {finding.code for finding in drill.answer.report.findings}


def set_locks(drill, by_vmid):
    drill.site.cluster.change(lambda state: pmxcfs.write(state, "pve01", locks=tuple(by_vmid.items())))


def hide_tasks(drill):
    """As when the tasks are read just before the lock is set."""
    drill.site.cluster.change(lambda state: replace(state, guest_tasks=()))


@pytest.mark.parametrize(
    ("ahead", "line"),
    [
        (SNAPSHOT, "guest reboot 200"),
        (SNAPSHOT, "guest shutdown 100,200"),
        (SNAPSHOT, "guest shutdown 200 --force"),
        (SNAPSHOT, DELETION),
        (SNAPSHOT, "evacuate pve02"),
        (DELETION, "guest migrate 200 pve01"),
        (DELETION, "reboot pve02"),
        (ROLLBACK, "guest shutdown 200"),
        (ROLLBACK, "guest snapshot 200 after"),
        ("guest shutdown 200", "guest snapshot 200 cold"),
        ("guest shutdown 200", DELETION),
        ("guest migrate 100 pve03", "reboot pve02"),
    ],
)
def test_request_waits_for_the_run_ahead_and_then_runs(ahead, line):
    drill, id_ = hold(SNAPSHOTS, ahead, "Roll" if ahead == ROLLBACK else "")
    assert locks(drill) or "shutdown" in ahead
    drill.play(f"type {line}")
    assert drill.answer.proposal, drill.answer.report
    go_on(drill, "approve; run")
    assert drill.request.state is State.APPROVED
    assert id_ in card(drill)
    assert WARNING not in card(drill)
    go_on(drill, "release; wait 60; run")
    assert drill.request.state is State.SUCCEEDED, drill.request.why


@pytest.mark.parametrize(
    ("ahead", "line", "effect"),
    [
        (MIGRATION, "guest snapshot 200", "to pve01"),
        (MIGRATION, "evacuate pve02", "to pve01"),
        ("evacuate pve02", "guest shutdown 200", "off pve02"),
        ("guest shutdown 200", "guest snapshot 200 --ram", "stops VM 200"),
        ("guest shutdown 200", "guest migrate 200 pve01", "stops VM 200"),
        (ROLLBACK, "guest reboot 200", "restarts VM 200"),
    ],
)
def test_card_says_that_the_run_ahead_will_supersede_it(ahead, line, effect):
    drill, _ = hold(SNAPSHOTS, ahead, "Roll" if ahead == ROLLBACK else "")
    drill.play(f"type {line}")
    assert drill.answer.proposal, drill.answer.report
    assert effect in card(drill)
    assert WARNING in card(drill)
    go_on(drill, "approve; release; wait 60; run")
    assert drill.request.state is State.SUPERSEDED


def test_snapshot_of_a_guest_that_has_started_since_is_superseded():
    drill = play(f"{SNAPSHOTS}; type guest shutdown 200; approve; run; type {SNAPSHOT}")
    snapshot = drill.request_id
    go_on(drill, "type guest start 200; approve; run")
    assert drill.deployment.get(snapshot).state is State.SUPERSEDED


def test_snapshot_that_is_being_deleted_cannot_be_rolled_back_to():
    drill, _ = hold(SNAPSHOTS, DELETION)
    assert "guest.no-snapshots" in codes(drill, ROLLBACK)


@pytest.mark.parametrize(
    ("ahead", "title"),
    [(SNAPSHOT, ""), (DELETION, ""), (ROLLBACK, "Roll"), (MIGRATION, ""), ("update --all", "igrate")],
)
def test_own_lock_is_not_reported_as_stale(ahead, title):
    drill, _ = hold(SNAPSHOTS, ahead, title)
    (vmid,) = locks(drill)
    hide_tasks(drill)
    for line in (f"guests {vmid}", "guests", "tasks", "diagnose", "status"):
        assert "guest.left-locked" not in codes(drill, line), line
    assert "guest.locked-by-request" in codes(drill, f"guests {vmid}")
    assert "guest.in-request" in codes(drill, f"guest unlock {vmid}")
    drill.play("watch")
    assert "unlock" not in drill.shown


def list_warnings(drill, vmid):
    """Return what the reports warn of, and what the watch has alerted on."""
    warnings = set()
    for line in (f"guests {vmid}", "guests", "tasks", "diagnose", "status"):
        drill.play(f"type {line}")
        warnings |= {(line, finding.code) for finding in drill.answer.report.findings if is_warning(finding)}
    drill.play("watch")
    deployment = drill.deployment
    hourly_facts = SqlHourlyFacts(deployment.engine, drill.site.clock)
    processor = deployment.bot.runner.workflow
    processor = replace(processor, actions={**processor.actions, "overview": OVERVIEW})
    overview = OverviewService(processor, deployment._monitor, hourly_facts, {})
    report = overview.answer(parse("overview", processor.actions), ALICE, None)
    warnings |= {("overview", finding.code) for finding in report.findings if is_warning(finding)}
    return warnings | list_alerts(drill)


def list_alerts(drill):
    return {("alert", line.trouble.about) for incident in drill.deployment.open_incidents for line in incident.lines}


def is_warning(finding):
    return finding.level not in {Severity.GOOD, Severity.NOTE}


@pytest.mark.parametrize(
    ("ahead", "title", "qemu_state"),
    [
        (SNAPSHOT, "", "running"),
        (f"{SNAPSHOT} --ram", "", "save-vm"),
        (ROLLBACK, "Roll", "prelaunch"),
        (MIGRATION, "", "running"),
        (MIGRATION, "", "finish-migrate"),
        (MIGRATION, "", "postmigrate"),
    ],
)
def test_own_work_adds_no_warning(ahead, title, qemu_state):
    usual = list_warnings(play(f"{SNAPSHOTS}; wait 900"), 200)
    drill, _ = hold(SNAPSHOTS, ahead, title)
    if qemu_state != "running":
        drill.site.cluster.change(lambda state: replace(state, paused_guests=((200, qemu_state),)))
    assert list_warnings(drill, 200) == usual
    drill.play("type guest shutdown 200")
    assert drill.answer.proposal, drill.answer.report


def test_passing_state_without_a_run_refuses_a_change():
    drill = play(f"{SNAPSHOTS}; wait 900")
    drill.site.cluster.change(lambda state: replace(state, paused_guests=((200, "save-vm"),)))
    assert "guest.paused" in codes(drill, "guest shutdown 200")


@pytest.mark.parametrize("line", ["update --all", "reboot pve02", "evacuate pve02"])
def test_locks_of_has_migrations_during_a_drain_raise_no_alert(line):
    usual = list_alerts(play("3 ha; wait 900; watch"))
    drill, _ = hold("3 ha", line, "Live-migrate")
    set_locks(drill, {201: "migrate", 202: "migrate"})
    hide_tasks(drill)
    assert "guest.left-locked" not in codes(drill, "diagnose")
    drill.play("watch")
    assert list_alerts(drill) == usual
    set_locks(drill, {100: "migrate"})  # which no drain has moved yet
    assert "guest.left-locked" in codes(drill, "diagnose")


@pytest.mark.parametrize(("vmid", "lock"), [(100, "snapshot"), (200, "migrate")])
def test_other_lock_beside_a_run_is_still_stale(vmid, lock):
    drill, _ = hold(SNAPSHOTS, SNAPSHOT)
    hide_tasks(drill)
    set_locks(drill, locks(drill) | {vmid: lock})
    assert "guest.left-locked" in codes(drill, f"guests {vmid}")
    assert "guest.locked" in codes(drill, f"guest reboot {vmid}")


def test_lock_of_a_run_with_an_unknown_outcome_points_to_that_run():
    drill = lose(play(SNAPSHOTS), SNAPSHOT, "", "lose-step")
    drill.play("reconnect")
    set_locks(drill, {200: "snapshot"})
    for line in ("guests 200", "tasks", "diagnose"):
        reported = codes(drill, line)
        assert "guest.locked-by-unknown-request" in reported, line
        assert "guest.left-locked" not in reported
    go_on(drill, "resolve; wait 60")
    assert "guest.left-locked" in codes(drill, "guests 200")


def test_lock_that_is_still_shown_just_after_the_run_is_waited_out():
    drill = play(f"{SNAPSHOTS}; type guest reboot 200")
    reboot = drill.request
    go_on(drill, f"type {SNAPSHOT}; approve; run")
    set_locks(drill, {200: "snapshot"})
    replan = drill.deployment.bot.runner.workflow.replanner.replan
    assert "guest.left-locked" not in codes(drill, "guests 200")
    with pytest.raises(UserError, match="earlier request"):
        replan(reboot.plan, reboot.requirements)
    drill.play("wait 60")
    assert "guest.left-locked" in codes(drill, "guests 200")
    assert stale_reason(reboot.plan, replan(reboot.plan, reboot.requirements).plan)
