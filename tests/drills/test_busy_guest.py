"""A busy guest's details, and the changes that queue behind the bot's own."""

import json
from dataclasses import replace

import pytest

from bot.approvals.request import State
from bot.approvals.staleness import stale_reason
from bot.commands.earlier_changes import with_approved_power_state
from bot.core.action import Severity
from bot.demo.cluster.model.guest_task import GuestTask
from tests.drills.drill import play
from tests.drills.overlaps_helpers import DELETION, SNAPSHOTS, go_on, hold

SNAPSHOT = "guest snapshot 200 new"
SUPERSEDING = "this plan no longer fits"


def details(drill, vmid):
    drill.play(f"type guests {vmid}")
    return drill.answer.report


def changes(report):
    lines = (button.line.partition(" --cluster")[0] for button in report.buttons)
    return [line for line in lines if line.startswith("guest ")]


def queue(drill, line):
    drill.play(f"type {line}")
    assert drill.answer.proposal, drill.answer.report or drill.answer.refusal
    go_on(drill, "wait 1; approve; run")
    assert drill.request.state is State.APPROVED
    assert SUPERSEDING not in json.dumps(drill.deployment.render_card(drill.request))
    return drill.request_id


def finish(drill):
    go_on(drill, "release; wait 60; run; wait 60; run")


def hold_start(cluster, vmid):
    drill = play(f"{cluster}; wait 900; type guest shutdown {vmid}; approve; run; wait 60")
    go_on(drill, f"type guest start {vmid}; approve; hold; wait 60")
    return drill


@pytest.mark.parametrize(
    ("cluster", "ahead", "activity", "offered"),
    [
        (SNAPSHOTS, "guest shutdown 200", "shutdown", ["start", "shutdown"]),
        ("3 ha", "guest shutdown 201", "shutdown", ["start", "shutdown"]),
        (SNAPSHOTS, "guest reboot 200", "reboot", ["shutdown"]),
        (SNAPSHOTS, SNAPSHOT, "snapshot", ["reboot", "shutdown", "backup"]),
        (SNAPSHOTS, DELETION, "snapshot deletion", ["reboot", "shutdown", "backup"]),
        (SNAPSHOTS, "guest migrate 200 pve01", "migration", ["shutdown"]),
        ("3 ha", "guest migrate 100 pve03", "migration", ["shutdown"]),
    ],
)
def test_details_name_the_change_and_offer_those_that_then_run(cluster, ahead, activity, offered):
    vmid = ahead.split()[2]
    drill, id_ = hold(cluster, ahead)
    report = details(drill, vmid)
    assert report.level is not Severity.GOOD
    assert f": {activity} in progress · " in (report.summary or report.headline).render("en")
    assert sum(id_ in finding.text.render("en") for finding in report.findings) == 1
    assert [line.split()[1] for line in changes(report)] == offered
    for line in changes(report):
        drill, _ = hold(cluster, ahead)
        if line.endswith("--force"):  # it takes over instead of waiting
            go_on(drill, f"type {line}; approve; run")
        else:
            queue(drill, line)
        finish(drill)
        request = drill.request
        assert request.state in {State.SUCCEEDED, State.RUNNING}, request.why


@pytest.mark.parametrize(("cluster", "vmid"), [(SNAPSHOTS, 200), ("3 ha", 201)])
def test_start_queues_behind_a_migration(cluster, vmid):
    drill, _ = hold(cluster, f"guest shutdown {vmid}")
    finish(drill)
    go_on(drill, f"type guest migrate {vmid} pve01; approve")
    assert changes(details(drill, vmid)) == [f"guest start {vmid}"]
    go_on(drill, f"wait 1; type guest start {vmid}; approve")
    assert drill.request.plan.steps[0].on == "pve01"
    assert not any(finding.is_risk for finding in drill.request.plan.findings)
    finish(drill)
    assert drill.request.state is State.SUCCEEDED, drill.request.why


@pytest.mark.parametrize(("cluster", "vmid"), [(SNAPSHOTS, 200), ("3 ha", 201)])
def test_shutdown_queues_behind_a_start(cluster, vmid):
    drill, _ = hold(cluster, f"guest shutdown {vmid}")
    queue(drill, f"guest start {vmid}")
    assert changes(details(drill, vmid))[0] == f"guest shutdown {vmid}"
    queued = queue(drill, f"guest shutdown {vmid}")
    finish(drill)
    assert drill.deployment.get(queued).state is State.SUCCEEDED


def test_shutdown_queues_behind_a_running_start():
    drill = hold_start(SNAPSHOTS, 200)
    assert ": start in progress · " in details(drill, 200).headline.render("en")
    queued = queue(drill, "guest shutdown 200")
    finish(drill)
    assert drill.deployment.get(queued).state is State.SUCCEEDED


def test_start_queues_behind_a_shutdown_that_is_itself_queued():
    drill, _ = hold(SNAPSHOTS, SNAPSHOT)
    shutdown = queue(drill, "guest shutdown 200")
    report = details(drill, 200)
    (note,) = (finding for finding in report.findings if finding.code == "guest.request-queued")
    assert shutdown in note.text.render("en")
    assert changes(report) == ["guest start 200"]
    start = queue(drill, "guest start 200")
    finish(drill)
    assert [drill.deployment.get(id_).state for id_ in (shutdown, start)] == [State.SUCCEEDED] * 2


def test_start_is_superseded_if_the_shutdown_ahead_is_cancelled():
    drill, _ = hold(SNAPSHOTS, SNAPSHOT)
    shutdown = queue(drill, "guest shutdown 200")
    start = queue(drill, "guest start 200")
    go_on(drill, "type guest shutdown 200; wait 1; approve")  # which the start must not wait for
    drill.request_id = shutdown
    drill.play("cancel")
    finish(drill)
    assert drill.deployment.get(start).state is State.SUPERSEDED


def test_list_of_starts_queues_behind_a_list_of_shutdowns():
    drill, _ = hold(SNAPSHOTS, "guest shutdown 100,200")
    assert ": shutdown queued · running" in details(drill, 200).headline.render("en")
    queued = queue(drill, "guest start 100,200")
    finish(drill)
    assert drill.deployment.get(queued).state is State.SUCCEEDED


def test_start_outlasts_the_pending_options_that_the_shutdown_applies():
    drill, _ = hold(SNAPSHOTS, "guest shutdown 200")
    drill.play("type guest start 200")

    def with_pending(*options):
        plan = drill.request.plan
        return replace(plan, preconditions={**plan.preconditions, "pending_options": [*options]})

    approved = with_pending("memory")
    assert stale_reason(approved, with_approved_power_state(approved, with_pending())) is None
    assert stale_reason(approved, with_approved_power_state(approved, with_pending("memory", "net0")))


def test_details_name_a_task_of_proxmox_and_no_start_queues_behind_it():
    drill = play(f"{SNAPSHOTS}; wait 900")
    task = GuestTask("pve02", "qmshutdown", 200, drill.site.clock() // 1_000_000)
    drill.site.cluster.change(lambda state: replace(state, guest_tasks=(task,)))
    report = details(drill, 200)
    assert report.level is not Severity.GOOD
    assert ": shutdown in progress · running" in (report.summary or report.headline).render("en")
    assert "guest start 200" not in changes(report)


def test_repeated_start_shows_the_queued_one():
    drill, _ = hold(SNAPSHOTS, "guest shutdown 200")
    queued = queue(drill, "guest start 200")
    drill.play("type guest start 200")
    assert drill.answer.duplicate.id == queued


def test_shutdown_of_another_guest_or_a_pending_one_lets_no_start_queue():
    drill, _ = hold(SNAPSHOTS, "guest shutdown 100")
    go_on(drill, "type guest shutdown 200; type guest start 200")
    assert [finding.code for finding in drill.answer.report.findings] == ["guest.already-running"]
    assert " in progress" not in details(drill, 200).headline.render("en")
