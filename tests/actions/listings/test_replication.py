"""`replication`: each job's state, judged by the shared health check."""

import json

import pytest

from bot.cluster.corosync.pmxcfs_log import PmxcfsLog
from bot.cluster.host.versions import Booted
from bot.cluster.pve.guests.index import GuestIndex
from bot.cluster.pve.storage.replication import Replication, ReplicationStates
from bot.core.action import Severity
from tests.actions.listings.recorded import RECORDED, ask, index_lines
from tests.field.player import play
from tests.support.recorded_zfs import outputs

NOW = int(RECORDED["at"])
JOB = "local: 101-0\n\ttarget pve01\n\tsource pve02\n"
INDEX = index_lines(("pve02/qemu-server/101", "name: app"), ("pve01/qemu-server/102", "name: cold"))


def report(state, config=JOB, words=""):
    states = None if state is None else json.dumps({"101": {"local/pve01": state}})
    # Without the recorded log, in which the nodes have only just started.
    changes = {Replication: config, ReplicationStates: states, GuestIndex: INDEX, PmxcfsLog: ""}
    return ask(f"replication {words}", changes)


@pytest.mark.parametrize(
    ("state", "settings", "expected", "level"),
    [
        ({"last_sync": NOW - 600}, "", "ok", Severity.GOOD),
        ({"last_sync": NOW - 600, "pid": 7}, "", "syncing", Severity.GOOD),
        ({"last_sync": NOW - 10_000}, "", "overdue", Severity.WARNING),
        ({"last_sync": NOW - 10_000}, "\tschedule 21:00\n", "ok", Severity.GOOD),
        ({"last_sync": NOW - 600, "fail_count": 2, "error": "out of space"}, "", "failing", Severity.WARNING),
        ({}, "", "pending", Severity.NOTE),
        ({"last_sync": NOW - 10_000}, "\tdisable 1\n", "disabled", Severity.NOTE),
        ({}, "\tremove_job full\n", "removing", Severity.NOTE),
        (None, "", "unknown", Severity.UNKNOWN),
    ],
)
def test_job_state(state, settings, expected, level):
    result = report(state, JOB + settings).report
    (job,) = result.data["jobs"]
    assert (job["state"], result.level) == (expected, level)
    assert job["age_s"] == (pytest.approx(NOW - state["last_sync"], abs=2) if state else None)


@pytest.mark.parametrize(("words", "count"), [("app", 1), ("102", 0), ("--node pve01", 1), ("--node pve03", 0)])
def test_narrowing_also_narrows_the_problems(words, count):
    result = report({"fail_count": 2}, words=words)
    assert (len(result.report.data["jobs"]), len(result.alarms)) == (count, count)


def test_job_to_a_removed_node():
    assert report({}, JOB.replace("pve01", "pve09")).findings[0].command == "remove pve09 --cleanup"


def test_failing_job_shows_its_error():
    result = play("replication-fails", "replication")
    assert result.alarms == ["replication.failing"]
    assert result.report.data["jobs"][0]["error"]


def test_no_jobs():
    result = report({}, "").report
    assert (result.level, result.data["jobs"], result.tables) == (Severity.NOTE, [], ())


@pytest.mark.parametrize(("uptime_s", "expected"), [(100, "ok"), (1000, "syncing")])
def test_run_that_began_before_the_boot_is_over(uptime_s, expected):
    state = json.loads(outputs("stale-pid-after-power-loss", "state.json")["pve01"].stdout)["109"]["local/pve02"]
    states = json.dumps({"101": {"local/pve01": state | {"last_sync": NOW - 600, "last_try": NOW - 300}}})
    changes = {Replication: JOB, ReplicationStates: states, Booted: f"{uptime_s}.00 1.00\n6.17.2-1-pve\n"}
    assert ask("replication", changes).report.data["jobs"][0]["state"] == expected


@pytest.mark.parametrize(("last_sync", "advice"), [(0, "replication disable 101-0"), (NOW - 600, "should catch up")])
def test_job_that_may_have_reversed_is_not_encouraged(last_sync, advice):
    states = json.dumps({"101": {"local/pve01": {"last_sync": last_sync, "fail_count": 1}}})
    result = ask("replication", {Replication: JOB, ReplicationStates: states})
    assert advice in result.finding("replication.failing").fix.render("en")
