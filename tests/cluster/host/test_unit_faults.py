"""The script that finds faulty units, run through the reader."""

import json
import subprocess
import time

import pytest

from bot.app.factories.base import node_reader
from bot.cluster.host.unit_faults import UnitFaults
from bot.core.action import CommandResult, RemoteCommand
from bot.core.names import NodeName


def test_many_failed_units_need_five_programs_and_reveal_only_masked_covered_logs(tmp_path):
    units = ["site-report.service", "pve-container@200.service", *(f"ceph-osd@{osd}.service" for osd in range(40))]
    entry = {"__REALTIME_TIMESTAMP": "1", "_SYSTEMD_UNIT": "ceph-osd@0.service", "MESSAGE": "failed: password=hunter2"}
    outputs = {
        "systemctl": "\n".join(f"{unit} loaded failed failed Description" for unit in units),
        "journalctl": json.dumps(entry),
    }
    for program, output in outputs.items():
        script = f"#!/bin/sh\necho \"$*\" >>{tmp_path}/calls\n[ $1 = show ] || echo '{output}'\n"
        (tmp_path / program).write_text(script)
        (tmp_path / program).chmod(0o755)
    (tmp_path / "reader").write_text(node_reader().program.replace('PATH => "', f'PATH => "{tmp_path}:'))
    batch = node_reader().batch_command([RemoteCommand(NodeName("pve01"), UnitFaults.ARGV, timeout_s=30)])

    answer = subprocess.check_output(["perl", "-T", "reader", *batch[3:]], cwd=tmp_path)

    calls = (tmp_path / "calls").read_text()
    assert len(calls.splitlines()) == 5
    assert "site-report" not in calls
    assert "pve-container" not in calls
    assert b"other site-report.service" in answer
    assert b"failed: password=***" in answer


@pytest.mark.parametrize(
    ("failed_ago_s", "restarts", "quotes"),
    [
        ((130, 70, 10), 3, ["cannot open port"]),
        ((420, 360, 300), 3, []),
        ((130, 70, 10), 0, []),
        ((9000, 5000, 10), 3, []),
    ],
    ids=["loop", "recovered", "restarted by hand", "rare crashes"],
)
def test_restart_loop_is_found_while_the_unit_runs(tmp_path, failed_ago_s, restarts, quotes):
    now_s = int(time.time())
    entries = []
    for age_s in failed_ago_s:
        attempt = [("frr", "cannot open port"), ("systemd", "frr.service: Failed with result 'exit-code'.")]
        for second, (program, message) in enumerate([*attempt, ("systemd", "Started frr.service.")]):
            fields = {"UNIT": "frr.service", "SYSLOG_IDENTIFIER": program, "MESSAGE": message}
            entries.append(json.dumps({"__REALTIME_TIMESTAMP": f"{now_s - age_s + second}000000", **fields}))

    units = read_unit(tmp_path, entries, "active", f"Result=success\nNRestarts={restarts}")

    assert [fault.quote for fault in units.faults] == quotes


@pytest.mark.parametrize(
    ("earlier_lines", "quote"),
    [
        ([(2, "(frr)", "Failed at step EXEC")], "Failed at step EXEC"),
        ([(2, "echo", "prepared")], "Main process exited"),
        ([(5000, "frr", "cannot open port")], "Main process exited"),
        ([(200, "frr", "cannot open port"), (100, "systemd", "Stopped frr.service.")], "Main process exited"),
    ],
    ids=["failed at once", "output of ExecStartPre", "survived", "previous run"],
)
def test_error_that_is_logged_just_before_started_is_quoted(tmp_path, earlier_lines, quote):
    """On a busy node, systemd 252 logged "Started" up to 36 ms after the program's error."""
    lines = [*earlier_lines, (0, "systemd", "Started frr.service."), (-2, "systemd", "Main process exited")]
    entries = []
    for lead_ms, program, message in lines:
        fields = {"UNIT": "frr.service", "SYSLOG_IDENTIFIER": program, "MESSAGE": message}
        entries.append(json.dumps({"__REALTIME_TIMESTAMP": f"{1_798_000_000_000 - lead_ms}000", **fields}))

    units = read_unit(tmp_path, entries, "failed", "Result=exit-code")

    assert [fault.quote for fault in units.faults] == [quote]


def read_unit(folder, entries, state, properties):
    """Run the script on a node whose only unit is frr.service."""
    (folder / "journal").write_text("\n".join(reversed(entries)))
    sub_state = "running" if state == "active" else state
    (folder / "list-units").write_text(f"frr.service loaded {state} {sub_state} FRRouting\n")
    (folder / "show").write_text(f"Id=frr.service\nActiveState={state}\n{properties}\n")
    for program, file in {"systemctl": "$1", "journalctl": "journal"}.items():
        (folder / program).write_text(f"#!/bin/sh\nexec cat {file}\n")
        (folder / program).chmod(0o755)
    output = subprocess.check_output(UnitFaults.ARGV, cwd=folder, env={"PATH": f"{folder}:/usr/bin"}, text=True)
    return UnitFaults.parse(CommandResult(NodeName("pve01"), 0, output))
