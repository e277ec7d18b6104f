"""live_status.pl in the real Perl, against what `ha-manager status` printed for the same files."""

import json
import re
import subprocess

import pytest

from bot.cluster.ha import live_status
from bot.cluster.ha.config import HaResources
from bot.cluster.ha.status import Ha, Lrms
from bot.cluster.pve.usage import ClusterUsage
from tests.real_pve.replay import records

NOW_S = 1_800_000_000
VMLIST = '{\n"version": 3,\n"ids": {\n"100": { "node": "pve02", "type": "qemu", "version": 1 }}\n\n}\n'


def run(root, files, now_s=NOW_S, mode=0o755):
    (root / "nodes").mkdir()
    for name, content in files.items():
        (root / name).parent.mkdir(parents=True, exist_ok=True)
        (root / name).write_text(content if isinstance(content, str) else json.dumps(content))
    (root / "nodes").chmod(mode)
    perl, option, script, name = live_status.ARGV
    script = f"BEGIN {{ *CORE::GLOBAL::time = sub () {{ {now_s} }} }} use strict; use warnings;\n{script}"
    argv = [perl, option, script.replace("/etc/pve", str(root)), name]
    return subprocess.run(argv, capture_output=True, text=True, check=False, timeout=60)


def lines(root, files, **options):
    done = run(root, {".vmlist": VMLIST, **files}, **options)
    assert (done.returncode, done.stderr) == (0, "")
    return done.stdout.splitlines()


@pytest.mark.parametrize(
    "files",
    [
        {".vmlist": {"version": 3, "guests": [{"vmid": 100, "node": "pve02"}]}},
        {".vmlist": VMLIST, "ha/manager_status": {"resources": {"vm:100": {"state": "started"}}}},
    ],
)
def test_an_unknown_format_is_reported(tmp_path, files):
    done = run(tmp_path, files)
    assert done.returncode != 0
    assert "unknown format" in done.stderr


@pytest.mark.parametrize(
    ("vmlist", "shown"),
    [
        (json.dumps({"ids": {"100": {"type": "qemu", "node": "pve02"}}}, indent=1), "pve02, queued"),
        ('{\n"version": 1\n}\n', "---, not found"),
    ],
)
def test_a_reformatted_or_empty_guest_list_is_understood(tmp_path, vmlist, shown):
    assert lines(tmp_path, {".vmlist": vmlist, "ha/resources.cfg": "vm: 100\n"})[-1] == f"service vm:100 ({shown})"


@pytest.mark.parametrize("state", ["healthy", "ha-maintenance", "crm-stopped", "node-off-recovered"])
def test_states_match_the_recorded_ha_manager(tmp_path, state):
    last = {record.argv: record for record in sorted(records(state), key=lambda r: r.at) if record.node == "pve01"}
    files = {
        "ha/manager_status": last[Ha.ARGV].answer.stdout,
        "ha/resources.cfg": last[HaResources.ARGV].answer.stdout,
        ".vmlist": last[ClusterUsage.ARGV].answer.stdout.partition("==> /etc/pve/.rrd")[0],
    }
    files |= dict(line.removeprefix("/etc/pve/").split(":", 1) for line in last[Lrms.ARGV].answer.stdout.splitlines())
    now_s = int(max(last[Ha.ARGV].at, last[Lrms.ARGV].at))
    recorded = last["ha-manager", "status"].answer.stdout
    expected = re.sub(r"(, watchdog \w+)?, \w{3} \w{3} [\d :]+| \(CRM .*", "", recorded)
    assert lines(tmp_path, files, now_s=now_s) == expected.splitlines()


@pytest.mark.parametrize(
    ("wanted", "service", "shown"),
    [
        ("", {"state": "started", "running": 1}, "pve01, started"),
        ("enabled", {"state": "stopped"}, "pve01, starting"),
        ("started", {"state": "started"}, "pve01, starting"),
        ("started", {"state": "migrate", "target": "pve02"}, "pve01, migrate"),
        ("stopped", {"state": "started", "running": 1}, "pve01, stopping"),
        ("stopped", {"state": "started"}, "pve01, starting"),
        ("stopped", {"state": "stopped"}, "pve01, stopped"),
        ("disabled", {"state": "stopped"}, "pve01, disabled"),
        ("disabled", {"state": "error"}, "pve01, clearing error flag"),
        ("started", {"state": "error"}, "pve01, error"),
        ("started", None, "pve02, queued"),
        ("ignored", None, "pve02, ignored"),
        (None, {"state": "started"}, "pve01, deleting"),
    ],
)
def test_service_state_combines_the_request_and_the_manager(tmp_path, wanted, service, shown):
    config = "" if wanted is None else "vm: 100\n\tcomment state error\n" + f"\tstate {wanted}\n" * bool(wanted)
    manager = {"service_status": {"vm:100": {"node": "pve01", **service}} if service else {}}
    files = {"ha/manager_status": manager, "ha/resources.cfg": f"ct: 7\n\tstate stopped\n\n{config}"}
    assert lines(tmp_path, files)[2:] == ["service ct:7 (---, not found)", f"service vm:100 ({shown})"]


@pytest.mark.parametrize(
    ("node", "mode", "age_s", "shown"),
    [
        ("pve01", "active", 0, "wait_for_agent_lock"),
        ("pve02", "active", 30, "wait_for_agent_lock"),
        ("pve03", "active", 0, "idle"),
        ("pve03", "restart", 0, "restart mode"),
        ("pve03", "restart", 31, "old timestamp - dead?"),
        ("pve03", "active", -3, "detected time drift!"),
        ("pve03", "maintenance", 900, "maintenance mode"),
        ("pve03", "active", NOW_S, "unable to read lrm status"),
    ],
)
def test_lrm_state(tmp_path, node, mode, age_s, shown):
    moving = {"vm:100": {"node": "pve01", "state": "migrate", "target": "pve02"}}
    files = {
        "ha/manager_status": {"node_status": {node: "online"}, "service_status": moving},
        f"nodes/{node}/lrm_status": {"mode": mode, "state": "wait_for_agent_lock", "timestamp": NOW_S - age_s},
    }
    assert f"lrm {node} ({shown})" in lines(tmp_path, files)


@pytest.mark.parametrize(("config", "shown"), [("vm: 100\n", "old timestamp - dead?"), ("", "idle")])
def test_silent_master_is_dead_only_if_it_has_resources(tmp_path, config, shown):
    files = {"ha/manager_status": {"master_node": "pve01", "timestamp": NOW_S - 31}, "ha/resources.cfg": config}
    assert lines(tmp_path, files)[1:3] == [f"master pve01 ({shown})", "fencing standby"]


def test_disarmed_ha_ignores_its_services(tmp_path):
    manager = {"disarm": {"state": "disarmed", "mode": "ignore"}}
    files = {"ha/manager_status": manager, "ha/resources.cfg": "vm: 100\n"}
    assert lines(tmp_path, files)[1:] == ["fencing disarmed", "service vm:100 (pve02, ignore)"]


@pytest.mark.parametrize(("mode", "quorum"), [(0o755, "quorum OK"), (0o555, "quorum No quorum")])
def test_unused_ha_has_no_files(tmp_path, mode, quorum):
    assert lines(tmp_path, {}, mode=mode) == [quorum, "fencing standby"]


@pytest.mark.parametrize("files", [{}, {".vmlist": VMLIST, "ha/manager_status": '{"service_status": {'}])
def test_unreadable_state_is_not_a_cluster_without_services(tmp_path, files):
    done = run(tmp_path, files)
    assert (done.returncode != 0, done.stdout) == (True, "")
