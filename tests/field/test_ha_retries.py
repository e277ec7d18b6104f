"""A container that HA keeps down while it retries a migration. The tasks were recorded on pve-ha-manager 5.2.8."""

import json
import re

import pytest

from bot.cluster.health.evidence import impact_rank
from bot.cluster.pve.tasks.activity import RecentTasks
from bot.cluster.pve.tasks.history import TaskHistory
from bot.commands.reads.gather import FactCollector
from bot.core.action import Severity
from bot.services.monitoring import snapshot
from tests.field.node import NOW
from tests.field.states import MANAGER, NODES, healthy
from tests.field.tasks_and_locks_helpers import DATA

LOOP = "ha.migration-loop"
RECORDED = (DATA / "index-container-retries").read_text().splitlines(keepends=True)
SHUTDOWN, *FAILURES, START = RECORDED
REPORTS = ("status", "diagnose", "ha", "guests", "guests 210")


def retrying(tasks, *, ha_state="relocate", status="stopped", is_draining=True, has_started=False):
    """Return a cluster in which the last of these tasks has ended 5 s ago."""
    shift_s = NOW - 5 - int(re.findall(r"\b6B42\w{4}\b", tasks[-1])[-1], 16)
    index = re.sub(r"\b6B42\w{4}\b", lambda at: f"{int(at[0], 16) + shift_s:08X}", "".join(tasks))
    manager = {
        "master_node": "pve01",
        "timestamp": NOW,
        "node_status": dict.fromkeys(NODES, "online") | ({"pve03": "maintenance"} if is_draining else {}),
        "node_request": {"pve03": {"maintenance": 1}} if is_draining else {},
        "service_status": {"ct:210": {"node": "pve03", "state": ha_state, "running": int(has_started)}},
    }
    lrm = json.dumps({"mode": "active", "state": "active", "results": {}, "timestamp": NOW})
    files = {f"/etc/pve/nodes/{node}/lrm_status": lrm for node in NODES}
    files |= {MANAGER: json.dumps(manager), "/etc/pve/ha/resources.cfg": "ct: 210\n\tstate started\n"}
    state = healthy().with_guests({210: ("pve03", "lxc", status)}).set("files", files)
    return state.set(
        "commands", {" ".join(fact.ARGV): [0, index, ""] for fact in (TaskHistory, RecentTasks)}, ["pve03"]
    )


def alerts(state):
    seen = snapshot.build_snapshot(FactCollector(state).gather(snapshot.Facts, snapshot.followup_reads), 0)
    return [(issue.about, issue.level) for issue in seen.troubles if issue.code == LOOP]


@pytest.mark.parametrize("line", REPORTS)
def test_container_that_is_kept_down_is_a_problem(line):
    result = retrying([SHUTDOWN, *FAILURES]).run(line)
    finding = result.finding(LOOP)
    assert (result.report.level, finding.level) == (Severity.BAD, Severity.BAD)
    assert finding.command == "maintenance leave pve03"


@pytest.mark.parametrize(
    ("tasks", "is_down"),
    [
        (FAILURES[:1], False),  # HA starts the guest again if someone had requested the migration
        (FAILURES[:2], True),
        ([FAILURES[0], f"{FAILURES[1].split()[0]} 0\n"], True),
    ],
)
def test_second_attempt_alerts(tasks, is_down):
    assert alerts(retrying([SHUTDOWN, *tasks])) == [("ha-migration 210", Severity.BAD)] * is_down


def test_move_by_a_rule_offers_no_end_of_maintenance():
    finding = retrying([SHUTDOWN, *FAILURES], is_draining=False).run("status").finding(LOOP)
    assert (finding.level, finding.command) == (Severity.BAD, "guests 210")


def test_guest_that_keeps_running_is_a_warning():
    state = retrying(FAILURES, ha_state="migrate", status="running")
    assert state.run("status").finding(LOOP).level is Severity.WARNING
    assert alerts(state) == [("ha-migration 210", Severity.WARNING)]


@pytest.mark.parametrize(
    ("tasks", "ha_state", "status", "has_started"),
    [
        (RECORDED, "started", "running", True),
        (RECORDED, "started", "running", False),
        (FAILURES, "started", "running", True),
        (FAILURES, "stopped", "stopped", False),
    ],
)
def test_loop_ends_as_soon_as_ha_lets_the_resource_rest(tasks, ha_state, status, has_started):
    state = retrying(tasks, ha_state=ha_state, status=status, is_draining=False, has_started=has_started)
    assert [line for line in REPORTS if LOOP in state.run(line).codes] == []
    assert alerts(state) == []


def test_slow_retries_of_the_load_balancer_continue_while_the_resource_is_started():
    starts_s = range(0x6B429000, 0x6B429000 + 6 * 50, 50)
    tasks = [f"UPID:pve03:00000001:00000002:{at:08X}:vzmigrate:210:root@pam: {at + 5:08X} aborted\n" for at in starts_s]
    state = retrying(tasks, ha_state="started", status="running", is_draining=False, has_started=True)
    assert alerts(state) == [("ha-migration 210", Severity.WARNING)]


@pytest.mark.parametrize(("level", "leads"), [(Severity.BAD, True), (Severity.WARNING, False)])
def test_loop_leads_a_lost_redundancy_only_if_its_guest_is_down(level, leads):
    loop, replication = (impact_rank(level, code, ceph_check="") for code in (LOOP, "replication.failing"))
    assert (loop < replication) is leads
