"""`guest snapshot` from request to result: what its log says, and what it does to approved work."""

import re
from dataclasses import replace

import pytest

from bot.approvals.outcomes import with_result
from bot.approvals.request import State
from bot.approvals.routine import is_routine
from bot.commands.replies.run_reporter import RunReporter
from bot.core.action import Severity
from bot.demo.cluster.handlers.guests import snapshots
from bot.demo.cluster.model.guests import GuestSpec
from bot.demo.cluster.program import ProcessOutput, single_stage
from tests.actions.patch_day.harness import rendered
from tests.cluster.pve.helpers import DISABLED, FREEZE, NO_AGENT, THAW, recorded_log
from tests.services.rollout_routine_helpers import after_first_node, card, confirm, site  # noqa: F401 - a fixture

pytestmark = pytest.mark.integration  # simulated guards run in a real shell

ROLLOUT, REQUEST = "guest.snapshot-breaks-rollout", "guest.snapshot-breaks-request"
LOCAL = (
    GuestSpec(160, "qemu", "db", "pve02", storage="local-lvm"),
    GuestSpec(161, "qemu", "mail", "pve01", storage="local-lvm"),
)


@pytest.fixture
def team(site):  # noqa: F811
    layout = site.cluster.situation.layout
    site.change(layout=replace(layout, guests=(*layout.guests, *LOCAL)))
    return site


def take(team, monkeypatch, guests, logs, failing=None):
    """Run a snapshot whose steps print `logs`. Return the request, and every report that was made for it."""
    remaining, reports = iter(logs), []

    def with_log(effect, seconds):
        def logging(state, node, clock):
            log = next(remaining)
            if log == failing:
                return ProcessOutput(log, "lvcreate snapshot error\n", 255), state
            return ProcessOutput(log), effect(state, node, clock)[1]

        return single_stage(logging, seconds)

    name = "failure_report" if failing else "final_report"
    make_report = getattr(RunReporter, name)

    def record(*args):
        reports.append(rendered(make_report(*args)))
        return reports[-1]

    monkeypatch.setattr(snapshots, "single_stage", with_log)
    monkeypatch.setattr(RunReporter, name, record)
    id_ = confirm(team, f"guest snapshot {guests} first")
    team.tick()
    return team.get(id_), reports


@pytest.mark.parametrize(
    ("log", "level", "state", "code"),
    [
        (NO_AGENT, Severity.GOOD, State.SUCCEEDED, DISABLED),
        (recorded_log("agent-stopped"), Severity.WARNING, State.SUCCEEDED, FREEZE),
        (recorded_log("thaw-timeout"), Severity.BAD, State.FAILED, THAW),
    ],
    ids=["no agent", "freeze", "thaw"],
)
def test_result_follows_the_log_without_waiting(team, monkeypatch, log, level, state, code):
    request, (report,) = take(team, monkeypatch, "db", [log])
    (finding,) = report.findings
    assert (report.level, request.state, finding.code) == (level, state, code)
    assert ("VM 160 db was not" in card(team, request.id)) is (level is not Severity.GOOD)
    in_shell = with_result(request, request.why).render("en")
    assert ("guest thaw 160" in in_shell) is (code == THAW)


def test_list_leads_with_the_failed_thaw_and_repeats_no_snapshot(team, monkeypatch):
    _, (report,) = take(team, monkeypatch, "db,mail", [recorded_log("hook-failed"), recorded_log("thaw-timeout")])
    assert [(each.code, *each.subject.guests) for each in report.findings] == [(THAW, 161), (FREEZE, 160)]
    assert (report.level, report.headline.code, report.next) == (Severity.BAD, THAW, ())
    assert [row["done"] for row in report.data["guests"]] == [True, True]


@pytest.mark.parametrize("guests", ["db", "db,mail"])
def test_failed_snapshot_still_reports_the_failed_thaw(team, monkeypatch, guests):
    log = recorded_log("hook-failed") + recorded_log("thaw-timeout").removesuffix("TASK OK\n")
    request, reports = take(team, monkeypatch, guests, [log], failing=log)
    assert (request.result.level, request.result.finding.code) == (Severity.BAD, THAW)
    assert FREEZE not in [finding.code for finding in reports[-1].findings]


def approve(team, line):
    return confirm(team, line) if line.startswith("guest") else team.approved(line)


def conflicts(team, guests):
    plan = team.get(team.submit(f"guest snapshot {guests}")).plan
    found = [
        (each.code, re.search(r"(\w+) \(", each.text.render("en"))[1])
        for each in plan.findings
        if each.code in {ROLLOUT, REQUEST}
    ]
    assert is_routine(plan) is not bool(found)
    return found


@pytest.mark.parametrize(
    ("line", "code", "unaffected"),
    [
        ("reboot pve02 --at 22:00", ROLLOUT, "mail,scratch"),
        ("reboot --all --at 22:00 --shutdown 161", ROLLOUT, "mail"),
        ("reboot pve02", REQUEST, "mail,scratch"),
        ("guest migrate db pve03", REQUEST, "mail"),
        ("evacuate pve02 --keep 152", REQUEST, "scratch"),
    ],
)
def test_snapshot_names_the_approved_work_that_it_breaks(team, line, code, unaffected):
    id_ = approve(team, line)
    assert conflicts(team, f"{unaffected},db") == [(code, id_)]


@pytest.mark.parametrize("line", ["maintenance enter pve02", "reboot pve02", "guest migrate db pve03"])
def test_migration_by_ha_counts_too(team, line):
    team.run_to_end(team.approved("ha add 160 --accept replication"))
    id_ = approve(team, line)
    assert conflicts(team, "db") == [(REQUEST, id_)]


def test_running_rollout_needs_only_the_guests_of_its_remaining_nodes(team):
    id_ = after_first_node(team)
    assert conflicts(team, "db") == [(ROLLOUT, id_)]
    assert conflicts(team, "mail") == []


def test_rollout_that_is_approved_meanwhile_supersedes_the_snapshot(team):
    id_ = confirm(team, "guest snapshot db")
    team.approved("reboot pve02 --at 22:00")
    team.tick()
    assert team.get(id_).state is State.SUPERSEDED
