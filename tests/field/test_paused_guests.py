"""A paused VM that should run counts as down, unless someone or a running task has paused it."""

import pytest

from bot.cluster.pve.guests.index import GuestIndex
from bot.cluster.pve.guests.needs import NODES_DIR
from bot.cluster.pve.tasks.activity import RecentTasks
from bot.cluster.pve.tasks.history import TaskHistory
from bot.commands.reads.gather import FactCollector
from bot.core.action import Severity
from bot.core.down_guests import PAUSED, list_guest_buttons
from bot.services.monitoring import snapshot
from tests.cluster.health.guests.down_helpers import stopped
from tests.field.node import NOW
from tests.field.states import NODES

ONBOOT = ("onboot: 1",)


def task(kind, age_s, status="OK", *, vmid=102, node="pve02", lasts_s=2):
    """Return a line of the task index. A task without a status is running."""
    upid = f"UPID:{node}:00000001:00000002:{NOW - age_s:08X}:{kind}:{vmid}:root@pam:"
    return f"{upid} {NOW - age_s + lasts_s:08X} {status}\n" if status else f"{upid} 0\n"


STARTED = task("qmstart", 9000)


def paused(*tasks, status="paused", config=ONBOOT):
    state = stopped(status=status)
    index = "".join(f"{NODES_DIR}/pve02/qemu-server/102.conf:{line}\n" for line in ("name: g102", *config))
    state.set("commands", {" ".join(GuestIndex.ARGV): [0, index, ""]})
    for node in NODES:
        lines = "".join(line for line in tasks if line.startswith(f"UPID:{node}:"))
        state.set("commands", {" ".join(fact.ARGV): [0, lines, ""] for fact in (TaskHistory, RecentTasks)}, [node])
    return state


def watch(state):
    return snapshot.build_snapshot(FactCollector(state).gather(snapshot.Facts, snapshot.followup_reads), 0)


@pytest.mark.parametrize("line", ["status", "diagnose", "guests", "guests 102"])
@pytest.mark.parametrize("status", ["paused", "suspended"])
def test_reports_have_a_problem_with_both_ways_on(line, status):
    result = paused(STARTED, status=status).run(line)
    finding = result.finding(PAUSED)
    assert (result.report.level, finding.level) == (Severity.BAD, Severity.BAD)
    (row,) = list_guest_buttons([finding], is_error_quoted=False)
    assert [button.line for button in row] == ["guest resume 102", "guests dismiss 102"]


def test_watch_alerts():
    (issue,) = (issue for issue in watch(paused(STARTED)).troubles if issue.code == PAUSED)
    assert (issue.about, issue.command) == ("guest-paused pve02 102", "guest resume 102")


MOVED_HERE = (task("qmigrate", 700, node="pve01", lasts_s=60), task("qmstart", 690))


@pytest.mark.parametrize(
    ("tasks", "is_down"),
    [
        ((), True),
        ((STARTED, task("qmpause", 600)), False),
        ((STARTED, task("qmpause", 600, "VM is locked (migrate)")), True),
        ((STARTED, task("qmpause", 600, vmid=103)), True),
        ((task("qmpause", 9900), STARTED), True),
        ((task("qmpause", 600), task("qmresume", 500)), True),
        ((task("qmpause", 600), task("qmresume", 500, "VM is locked (backup)")), False),
        ((task("qmpause", 600), task("vzdump", 500), task("qmsnapshot", 400), task("qmreset", 300)), False),
        ((task("qmpause", 800, node="pve01"), *MOVED_HERE), False),
        ((task("qmstart", 800, node="pve01"), *MOVED_HERE), True),
        ((task("qmpause", 600), task("qmresume", 5)), False),  # the published state lags
        ((STARTED, task("vzdump", 600, "interrupted by signal")), True),
        ((STARTED, task("vzdump", 600, "", vmid="")), True),  # the job is at another guest
        ((STARTED, task("vncproxy", 600, "")), True),
        *(((STARTED, task(kind, 60, "")), False) for kind in ("qmigrate", "qmsnapshot", "qmsuspend", "qmclone")),
    ],
)
def test_which_tasks_excuse_a_pause(tasks, is_down):
    assert (PAUSED in paused(*tasks).run("status").codes) is is_down


@pytest.mark.parametrize(
    ("status", "config", "tasks"),
    [
        ("paused", (), [STARTED]),
        ("paused", ("[snapshot]", *ONBOOT), [STARTED]),
        ("paused", ("lock: backup", *ONBOOT), [STARTED, task("vzdump", 600, "", vmid="")]),
        ("prelaunch", ("lock: backup", *ONBOOT), [task("vzdump", 600, "")]),
        ("prelaunch", ONBOOT, [task("vzdump", 600, "", vmid="")]),  # the job has just gone on to the next guest
        ("prelaunch", ONBOOT, [task("qmshutdown", 900), task("vzdump", 600, "interrupted by signal")]),
    ],
)
def test_healthy_controls(status, config, tasks):
    state = paused(*tasks, status=status, config=config)
    assert PAUSED not in state.run("status").codes
    assert PAUSED not in [issue.code for issue in watch(state).troubles]


@pytest.mark.parametrize(("status", "config"), [("postmigrate", ONBOOT), ("paused", ("lock: backup", *ONBOOT))])
def test_vm_that_cannot_be_resumed_leads_to_its_details(status, config):
    finding = paused(STARTED, status=status, config=config).run("status").finding(PAUSED)
    assert (finding.level, finding.command) == (Severity.BAD, "guests 102")


@pytest.mark.parametrize(("wanted", "is_down"), [("started", True), ("stopped", False), ("ignored", False)])
def test_ha_resource_should_run_without_onboot(wanted, is_down):
    state = paused(STARTED, config=()).set("files", {"/etc/pve/ha/resources.cfg": f"vm: 102\n\tstate {wanted}\n"})
    assert (PAUSED in state.run("status").codes) is is_down


@pytest.mark.parametrize("fact", [GuestIndex, TaskHistory])
@pytest.mark.parametrize(("status", "is_green"), [("paused", False), ("running", True)])
def test_only_a_pause_needs_the_configuration_and_the_tasks(fact, status, is_green):
    state = paused(STARTED, status=status).set("commands", {" ".join(fact.ARGV): [2, "", "grep: Input/output error"]})
    assert (state.run("status").report.level is Severity.GOOD) is is_green
