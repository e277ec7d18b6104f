"""A replication job that fails or stalls is explained by its log, its login and its process."""

import json
import os
import subprocess
from pathlib import Path

import pytest

from bot.app.factories import base
from bot.cluster.pve.storage.replication import ReplicationStates
from bot.cluster.pve.storage.replication_runs import ReplicationLogs, SyncProcesses
from bot.core.action import CommandResult, ParseError
from bot.core.names import NodeName
from bot.core.units import DAY_S, HOUR_S
from tests.field.failed_operations_helpers import ADDRESS, ReplicationSite, is_followup
from tests.field.node import NOW
from tests.support.recorded_host import recorded

EVERYWHERE = ["diagnose", "status", "replication", "watch"]
SSH = "/usr/bin/ssh -e none -o 'BatchMode=yes' -o 'HostKeyAlias=pve02' root@{address}"
PREPARE = f"command '{SSH} -- pvesr prepare-local-job 192-0 --last_sync 0 -- tank:vm-192-disk-0' failed: exit code 255"
SEND = (
    f"command 'set -o pipefail && pvesm export tank:vm-192-disk-0 zfs - -with-snapshots 1 | {SSH} -- pvesm import "
    "tank:vm-192-disk-0 zfs - -with-snapshots 1' failed: exit code 255"
).format(address=ADDRESS)
START = ("start replication job", "guest => VM 192, running => 7", "volumes => tank:vm-192-disk-0")
TIMED_OUT = f"ssh: connect to host {ADDRESS} port 22: Connection timed out"


def failed(message, address=ADDRESS, last_sync=NOW - 1200):
    error = PREPARE.format(address=address)
    log = (*START, f"(remote_prepare_local_job) {message}", f"end replication job with error: {error}")
    return ReplicationSite(log, last_sync=last_sync, last_try=NOW - 60, fail_count=6, error=error)


def running(age_s, last_sync=0, duration=0):
    state = {"pid": 1711, "ptime": "9000", "last_sync": last_sync, "duration": duration, "fail_count": 0}
    return ReplicationSite(last_try=NOW - age_s, **state)


@pytest.mark.parametrize("line", EVERYWHERE)
def test_unreachable_address_is_compared_with_that_of_corosync(line):
    ((text, fix),) = failed(TIMED_OUT, last_sync=0).with_login(TIMED_OUT).findings(line)
    assert text.count(TIMED_OUT) == 1
    assert f"pve01 still cannot log in to pve02 over SSH at {ADDRESS}. Corosync reaches that node at 10.77.1.12" in text
    assert "A migration to pve02 would fail too" in text
    assert "/etc/hosts" in fix
    assert "recovered" not in fix


def test_login_is_tested_on_the_replication_network():
    message = TIMED_OUT.replace(ADDRESS, "10.9.0.12")
    ((text, fix),) = failed(message, "10.9.0.12").with_login(message, "10.9.0.12").findings("status")
    assert ("over SSH at 10.9.0.12" in text, "migration" in text) == (True, False)
    assert ("Datacenter → Options" in fix, "/etc/hosts" in fix) == (True, False)


def test_advice_follows_the_login_as_it_is_now():
    ((text, fix),) = failed(TIMED_OUT).with_login("Permission denied (publickey,password).").findings("status")
    assert "Permission denied" in text
    assert ("rejects root's SSH key" in fix, "firewall" in fix) == (True, False)


def test_repaired_login_only_needs_a_retry():
    ((text, fix),) = failed(TIMED_OUT).findings("status")
    assert text.endswith("The SSH login from pve01 to pve02 works now")
    assert fix.startswith("If the error returns: ")
    assert fix.endswith("To retry, on pve01: pvesr schedule-now 192-0")


@pytest.mark.parametrize(
    ("message", "advice"),
    [
        ("storage 'tank' is not available on node 'pve02'", "need storage tank"),
        ("storage 'tank' is disabled", "Enable tank"),
        ("could not activate storage 'tank', zfs error: cannot import 'tank': no such pool available", "zpool status"),
        ("a message of a later release", "pvesr schedule-now"),
    ],
)
def test_error_of_the_target_is_not_blamed_on_ssh(message, advice):
    ((text, fix),) = failed(message).findings("status")
    assert message in text
    assert advice in fix
    assert "SSH" not in text + fix


def test_full_target():
    log = (
        *START,
        "create snapshot '__replicate_192-0_1799999940__' on tank:vm-192-disk-0",
        "using secure transmission, rate limit: none",
        "full sync 'tank:vm-192-disk-0' (__replicate_192-0_1799999940__)",
        "full send of tank/vm-192-disk-0@__replicate_192-0_1799999940__ estimated size is 9.1G",
        "TIME        SENT   SNAPSHOT tank/vm-192-disk-0@__replicate_192-0_1799999940__",
        "08:00:01    101M   tank/vm-192-disk-0@__replicate_192-0_1799999940__",
        "cannot receive new filesystem stream: out of space",
        "command 'zfs recv -F -- tank/vm-192-disk-0' failed: exit code 1",
        "warning: cannot send 'tank/vm-192-disk-0@__replicate_192-0_1799999940__': signal received",
        "delete previous replication snapshot '__replicate_192-0_1799999940__' on tank:vm-192-disk-0",
        f"end replication job with error: {SEND}",
    )
    ((text, fix),) = ReplicationSite(log, last_try=NOW - 60, fail_count=2, error=SEND).findings("status")
    assert "cannot receive new filesystem stream: out of space" in text
    assert fix.startswith("Space ran out on pve02")


def test_offline_target_is_not_probed():
    site = failed(TIMED_OUT)
    site.states["pve02"] = None
    site.substitute("files", "/etc/pve/.members", r'("pve02": \{ "id": 2, "online": )1', r"\g<1>0")
    ((_, fix),) = site.findings("replication")
    assert fix == "pve02 is offline. Replication resumes once it is back"
    assert [call for call in site.asked if is_followup(call)] == []


def test_snapshot_of_an_earlier_sync_keeps_the_warning_about_a_recovery():
    site = failed(TIMED_OUT, last_sync=0).with_snapshots(f"tank/vm-192-disk-0@__replicate_192-0_{NOW - DAY_S}__\n")
    ((_, fix),) = site.with_login(TIMED_OUT).findings("status")
    assert "replication disable 192-0" in fix
    assert "schedule-now" not in fix


@pytest.mark.parametrize("is_recovered", [False, True])
def test_snapshot_of_another_job_from_this_node_shows_no_recovery(is_recovered):
    site = failed(TIMED_OUT, last_sync=0).with_login(TIMED_OUT)
    files, path = site.states["pve01"]["files"], ReplicationStates.ARGV[-1]
    jobs = json.loads(files[path])["192"] | {"local/pve03": {"last_sync": NOW - 300, "last_try": NOW - 300}}
    files[path] = json.dumps({"192": jobs})
    names = [f"192-1_{NOW - 300}", *([f"192-0_{NOW - DAY_S}"] if is_recovered else [])]
    site.with_snapshots("".join(f"tank/vm-192-disk-0@__replicate_{name}__\n" for name in names))
    ((_, fix),) = site.findings("status")
    assert ("replication disable 192-0" in fix, "schedule-now" in fix) == (is_recovered, not is_recovered)


def test_refused_reads_are_named_and_prove_nothing():
    site = failed(TIMED_OUT, last_sync=0)
    site.refuses_followups = True
    ((text, fix),) = site.findings("status")
    assert ("could not be tested" in text, "log could not be read" in text, "cannot log in" in text) == (
        True,
        True,
        False,
    )
    assert "replication disable 192-0" in fix


@pytest.mark.parametrize("line", EVERYWHERE)
@pytest.mark.parametrize("last_sync", [0, NOW - 2000])
def test_run_whose_process_is_gone(line, last_sync):
    ((text, fix),) = running(1740, last_sync).findings(line)
    began = "on 2027-01-15 07:31:00 UTC" if line == "watch" else "29 min ago"
    assert f"has stalled: the run began {began}, and its process no longer exists" in text
    assert "pvesr schedule-now 192-0" in fix


@pytest.mark.parametrize(("age_s", "last_sync"), [(DAY_S, 0), (3 * HOUR_S, NOW - 4 * HOUR_S)])
def test_run_that_takes_far_too_long(age_s, last_sync):
    ((text, fix),) = running(age_s, last_sync, duration=5).with_process(1711).findings("status")
    assert ("is still syncing" in text, "process is alive" in text) == (True, True)
    assert "schedule-now" not in fix


@pytest.mark.parametrize(
    ("age_s", "last_sync", "duration"), [(1740, 0, 0), (5 * HOUR_S, 0, 0), (3 * HOUR_S, NOW - 4 * HOUR_S, 2000)]
)
def test_living_run_of_a_plausible_length_is_no_fault(age_s, last_sync, duration):
    assert running(age_s, last_sync, duration).with_process(1711).findings("status") == []


def test_unchecked_process_is_not_called_dead():
    site = running(1740)
    site.refuses_followups = True
    assert site.findings("status") == []
    assert "node.not-checked" in [finding.code for finding in site.run("status").findings]


@pytest.mark.parametrize(("has_process", "state"), [(True, "syncing"), (False, "stalled")])
def test_listing_says_when_the_run_began(has_process, state):
    site = running(1740).with_process(1711) if has_process else running(1740)
    report = site.run("replication").report
    assert (report.data["jobs"][0]["state"], report.data["jobs"][0]["running_s"]) == (state, 1740)
    assert report.tables[0].rows[0][1].render("en") == f"{state} (began 29 min ago)"


@pytest.mark.parametrize("line", EVERYWHERE)
def test_jobs_in_order_cost_no_read(line):
    without_state = ReplicationSite()
    without_state.findings(line)
    recovered = ReplicationSite((*START, TIMED_OUT), last_sync=NOW - 300, last_try=NOW - 300, fail_count=0)
    for site in (recovered, running(240), running(1200, NOW - 1500, duration=900)):
        assert site.findings(line) == []
        assert [call for call in site.asked if is_followup(call)] == []
        assert len(site.asked) == len(without_state.asked)


def test_read_only_login_may_run_every_followup():
    sites = (failed(TIMED_OUT, last_sync=0), running(1740))
    for site in sites:
        site.findings("status")
    commands = {call.argv for site in sites for call in site.asked if is_followup(call)}
    assert len(commands) == 4
    assert all(base.node_reader().command(argv, 20) for argv in commands)
    assert base.node_reader().command(ReplicationLogs.argv(["../../../etc/shadow"]), 20) is None


def test_script_tells_a_living_process_from_a_reused_pid(tmp_path):
    started = Path("/proc/self/stat").read_text().rpartition(") ")[2].split()[19]
    jobs = {
        "local/a": {"pid": os.getpid(), "ptime": started},
        "local/b": {"pid": os.getpid(), "ptime": "1"},
        "local/c": {"pid": 2**22 + 1, "ptime": started},
        "local/d": {"last_sync": 1},
    }
    state = tmp_path / "state.json"
    state.write_text(json.dumps({"100": jobs}))
    argv = [word.replace(ReplicationStates.ARGV[-1], str(state)) for word in SyncProcesses.ARGV]
    done = subprocess.run(argv, capture_output=True, text=True, check=True)
    processes = SyncProcesses.parse(CommandResult(NodeName("pve01"), 0, done.stdout))
    assert processes.is_alive == {(100, "a"): True, (100, "b"): False, (100, "c"): False}


@pytest.mark.parametrize("fact", [SyncProcesses, ReplicationLogs])
@pytest.mark.parametrize(("code", "stdout", "stderr"), [(0, "what\n", ""), (1, "", "Permission denied\n")])
def test_unexpected_output_is_an_error(fact, code, stdout, stderr):
    with pytest.raises(ParseError):
        fact.parse(CommandResult(NodeName("pve01"), code, stdout, stderr))


@pytest.mark.parametrize(
    ("state", "is_alive"), [("healthy", {}), ("running", {(100, "pve02"): True}), ("killed", {(100, "pve02"): False})]
)
def test_processes_as_recorded(state, is_alive):
    assert SyncProcesses.parse(recorded(SyncProcesses, state)).is_alive == is_alive
