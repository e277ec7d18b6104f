"""A daemon that crashes at every start, and the reports on a node that is out of the cluster.

systemd's lines are those of version 257, and the kernel's has the form recorded in tests/data/host/GuestExits.json.
"""

import pytest

from bot.cluster.host.logs.daemon_starts import DaemonStarts
from bot.cluster.host.logs.error_log import ErrorLog
from bot.cluster.pve.tasks.history import TaskLogs
from bot.core.action import Severity
from tests.cluster.health.nodes.units_helpers import watch
from tests.field.node import NOW
from tests.field.states import FAILED, State, healthy

pytestmark = pytest.mark.integration

DAY_S = 86_400
CRASHED = {**FAILED, "Result": "signal", "ExecMainStatus": "11"}
FAULT = "[400]: segfault at 0 ip 00007f31c2a4e1d0 sp 00007ffd1c0e4a38 error 4 in libnss3.so[4e1d0,7f31c2a1e000+f4000]"
SIGNAL = "Main process exited, code=killed, status=11/SEGV"
THRICE = ((3001, 3000), (1501, 1500), (401, 400))


def with_runs(state, unit, runs, *, program="", exit_line=SIGNAL, has_fault=True):
    """Give pve03 a journal in which each run began and crashed that many seconds ago. Its start may be unlisted."""
    rows = []
    for _, age_s in runs:
        at_us = (NOW - age_s) * 10**6
        rows += [(at_us, "-", "kernel", f"{program or unit}{FAULT}")] if has_fault else []
        rows += [(at_us + 900, f"{unit}.service", "systemd", f"{unit}.service: {exit_line}")] if exit_line else []
        rows.append((at_us + 999, f"{unit}.service", "systemd", f"{unit}.service: Failed with result 'signal'."))
    errors = "".join(f"{at} 1 {n} 4 {of} {by} >{text}\n" for n, (at, of, by, text) in enumerate(rows[::-1], 1))
    starts = [[age_s, f"Starting {unit}.service - Daemon..."] for age_s, _ in runs if age_s]
    starts.append([runs[-1][1], f"{unit}.service: Failed with result 'signal'."])
    state.set("commands", {" ".join(ErrorLog.ARGV): [0, errors + "end\n", ""]}, ["pve03"])
    return state.set("journal", {unit: starts}, ["pve03"])


def corosync(runs=THRICE, **options):
    return with_runs(State("c-crashed").set("units", {"corosync": CRASHED}, ["pve03"]), "corosync", runs, **options)


def crash_values(findings):
    parts = [part for finding in findings for part in finding.text.parts() if "starts" in part.values]
    return {(part.values["daemon"], part.values["starts"], part.values["file"]) for part in parts}


def buttons(findings):
    fixes = [finding.fix for finding in findings if finding.fix]
    return {*(finding.command for finding in findings), *(line for fix in fixes for _, line in fix.suggestions())}


@pytest.mark.parametrize("line", ["diagnose", "diagnose corosync pve03", "status"])
def test_corosync_that_always_crashes_is_not_started_again(line):
    result = corosync().run(line)
    assert crash_values(result.findings) == {("corosync", 3, "libnss3.so")}
    assert "segfault at 0" in result.text
    assert "corosync start --node pve03" not in buttons(result.findings)


def test_alert_counts_the_starts():
    (issue,) = [issue for issue in watch(corosync()).troubles if issue.about == "off pve03"]
    assert "crashed in libnss3.so at each of its last 3 starts" in issue.text.render("en")
    assert "dpkg -S libnss3.so" in issue.fix.render("en")


@pytest.mark.parametrize("unit", ["pvestatd", "pveproxy", "pve-ha-lrm", "pve-ha-crm", "watchdog-mux"])
def test_other_daemons(unit):
    state = with_runs(State("fenced-and-back").set("units", {unit: CRASHED}, ["pve03"]), unit, THRICE)
    findings = state.run().findings
    assert crash_values(findings) == {(unit, 3, "libnss3.so")}
    assert not [line for line in buttons(findings) if line.startswith("daemon ")]


def test_pmxcfs_whose_child_crashes():
    state = healthy().set("units", {"pve-cluster": FAILED}, ["pve03"])
    state.states["pve03"]["etc_pve"] = "unmounted"
    with_runs(state, "pve-cluster", THRICE, program="pmxcfs", exit_line="")
    for line in ("diagnose", "nodes pve03"):
        findings = state.run(line).findings
        assert crash_values(findings) == {("pve-cluster", 3, "libnss3.so")}
        assert "daemon start --node pve03" not in buttons(findings)


def test_crashes_without_a_kernel_line_or_listed_starts():
    assert crash_values(corosync(has_fault=False).run().findings) == {("corosync", 3, "")}
    unlisted = [(0, 2 * DAY_S), (0, 1500), (0, 400)]
    assert crash_values(corosync(unlisted).run().findings) == {("corosync", 2, "libnss3.so")}


@pytest.mark.parametrize(
    "runs",
    [
        [(401, 400)],
        [(3 * DAY_S + 1, 3 * DAY_S), (3 * DAY_S - 59, 3 * DAY_S - 60), (3 * DAY_S - 600, 400)],
        [(9000, 3000), (2900, 1500), (1400, 400)],
    ],
    ids=["once", "ran for days since", "ran for a while each time"],
)
def test_other_crashes_keep_the_start(runs):
    result = corosync(runs).run()
    assert (crash_values(result.findings), "segfault at 0" in result.text) == (set(), True)
    assert "corosync start --node pve03" in buttons(result.findings)


class Counting(State):
    def ask(self, calls):
        self.calls = [*getattr(self, "calls", ()), *calls]
        return super().ask(calls)


@pytest.mark.parametrize("line", ["status", "diagnose", "nodes pve03", "tasks --node pve03", "guests --node pve03"])
def test_daemon_that_has_run_since_costs_no_read(line, monkeypatch):
    def count():
        state = with_runs(Counting("0-control"), "corosync", [(3 * DAY_S + 1, 3 * DAY_S)] * 2)
        result = state.run(line)
        assert Severity.BAD not in {finding.level for finding in result.findings}
        return [(call.node, call.argv) for call in state.calls]

    calls = count()
    assert not [argv for _, argv in calls if argv == DaemonStarts.ARGV or argv[:4] == TaskLogs.COMMAND]
    assert sum(argv == ErrorLog.ARGV for _, argv in calls) == (line == "nodes pve03")  # for its recent events
    monkeypatch.setattr("bot.commands.responder.find_subject_node", lambda *_: None)
    assert sorted(calls) == sorted(count())


NODE_READS = (
    *("nodes pve03", "diagnose join pve03", "diagnose corosync pve03", "impact pve03", "power status pve03"),
    *("tasks pve03", "tasks --node pve03", "guests --node pve03", "storage --node pve03"),
    *("replication --node pve03", "backups --node pve03", "updates --node pve03", "corosync log pve03"),
)


@pytest.mark.parametrize("line", NODE_READS)
def test_report_on_a_node_outside_the_cluster_shows_why(line):
    result = corosync().run(line)
    assert result.report.level is Severity.BAD, result.text
    assert crash_values(result.findings) == {("corosync", 3, "libnss3.so")}, result.text
    assert result.text.count("segfault at 0") <= 1 + (line == "nodes pve03")


@pytest.mark.parametrize(
    ("unit", "line"),
    [("corosync", "corosync start"), ("pvestatd", "daemon restart pvestatd"), ("pve-ha-lrm", "daemon start")],
)
def test_card_of_another_start_warns_of_the_crashes(unit, line):
    def plan(runs):
        state = State("c-crashed" if unit == "corosync" else "0-control").set("units", {unit: CRASHED}, ["pve03"])
        return with_runs(state, unit, runs).run(f"{line} --node pve03")

    result = plan(THRICE)
    assert not result.refused, result.text
    assert crash_values(result.findings) == {(unit, 3, "libnss3.so")}
    assert "dpkg -S libnss3.so" in result.finding("daemon.crashes-at-start").fix.render("en")
    assert not crash_values(plan(THRICE[-1:]).findings)
