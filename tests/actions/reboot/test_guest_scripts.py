"""The guest scripts in a real shell, with stubs for Proxmox's programs."""

import os
import subprocess

import pytest

from bot.cluster.operations.evacuate.scripts import REPLICATION_IDLE
from bot.cluster.operations.guests import scripts
from bot.cluster.pve.guests.onboot import OnBoot, Startup, StartupOption
from bot.cluster.task_records.evidence import SCOPE_PREFIX
from bot.core.action import NOT_YET, CommandResult
from tests.support.guest_files import VM_STARTS, VM_STOPS, add_container, add_vm, under

QM = 'echo "qm $*" >>calls; {effect}'
VMLIST = """read -r node <node
echo '"1000": { "node": "pve09", "type": "qemu", "version": 3 },'
[ -z "$node" ] || printf '"100": { "node": "%s", "type": "qemu", "version": 58 }}\\n' "$node"
"""
SHUTDOWN = "qm shutdown 100 --timeout 600 --forceStop 0"


@pytest.fixture
def run(tmp_path):
    """Return a function that runs a script with the given stubs, and returns its exit code and their logged calls."""

    def execute(script, words, status="running", node="", **tools):
        (tmp_path / "bin").mkdir()
        for name, text in {"sleep": ":", **tools}.items():
            tool = tmp_path / "bin" / name.replace("_", "-")
            tool.write_text(f"#!/bin/sh\n{text}\n")
            tool.chmod(0o755)
        for name, text in {"node": f"{node}\n", "calls": ""}.items():
            (tmp_path / name).write_text(text)
        add_vm(tmp_path, 100, runs=status == "running")
        script = under(tmp_path, script)
        env = {"PATH": f"{tmp_path}/bin:{os.environ['PATH']}"}
        done = subprocess.run(
            ["sh", "-c", script, "test", *words.split()], cwd=tmp_path, env=env, check=False, timeout=30
        )
        return done.returncode, (tmp_path / "calls").read_text().splitlines()

    return execute


@pytest.mark.parametrize(
    ("status", "effect", "result"),
    [
        ("running", VM_STOPS, (0, [SHUTDOWN])),
        ("running", ":", (1, [SHUTDOWN])),
        ("stopped", ":", (0, [])),
    ],
)
def test_a_shutdown_is_verified_and_never_forced(run, status, effect, result):
    assert run(scripts.SHUTDOWN, "qm 100 600", status, qm=QM.format(effect=effect)) == result


@pytest.mark.parametrize(
    ("effect", "code", "state"),
    [(VM_STOPS, 0, "stopped"), ("exit 255", 255, "started"), ("kill $PPID", 1, "started")],
)
def test_ha_releases_a_guest_for_its_shutdown_and_always_gets_it_back(run, effect, code, state):
    manager = """echo poll >>calls; echo '"vm:1000"'; [ -e seen ] || echo '"vm:100"'; : >seen"""
    tools = {"qm": QM.format(effect=effect), "ha_manager": 'echo "$*" >>calls', "cat": manager}
    calls = ["set vm:100 --state ignored", "poll", "poll", SHUTDOWN, f"set vm:100 --state {state}"]
    assert run(scripts.HA_SHUTDOWN, "qm 100 600 vm:100", **tools) == (code, calls)


@pytest.mark.parametrize(
    ("status", "effect", "result"),
    [
        ("running", ":", (0, [])),
        ("stopped", VM_STARTS, (0, ["qm start 100"])),
        ("stopped", f"{VM_STARTS}; exit 255", (0, ["qm start 100"])),
        ("stopped", "exit 255", (1, ["qm start 100"])),
    ],
)
def test_a_start_tolerates_onboot(run, status, effect, result):
    assert run(scripts.START, "qm 100", status, qm=QM.format(effect=effect)) == result


@pytest.mark.parametrize(
    ("error", "result"),
    [
        ("hookscript error for 100 on pre-start", (1, ["qm start 100"])),
        ("can't lock file '/var/lock/qemu-server/lock-100.conf' - got timeout", (0, ["qm start 100", "sleep 10"])),
    ],
)
def test_a_failed_start_waits_only_for_another_start(run, error, result):
    sleep = f'[ "$1" != 0 ] || exit 0; echo "sleep $1" >>calls; set -- start 100; {VM_STARTS}'
    assert (
        run(scripts.START, "qm 100", "stopped", qm=QM.format(effect=f'echo "{error}"; exit 255'), sleep=sleep) == result
    )


@pytest.mark.parametrize(("state", "code"), [("started", 0), ("starting", NOT_YET), ("error", 1)])
def test_an_ha_start_is_awaited(run, state, code):
    assert run(scripts.STARTED, "vm:100", perl=f"echo 'service vm:100 (pve01, {state})'")[0] == code


@pytest.mark.parametrize(
    ("node", "ends_on", "result"),
    [
        ("pve02", "pve01", (0, ["migrate 100 pve01 --online"])),
        ("pve02", "pve02", (1, ["migrate 100 pve01 --online"])),
        ("pve01", "", (0, [])),
        ("", "", (0, [])),
    ],
)
def test_a_guest_returns_from_wherever_it_is(run, node, ends_on, result):
    move = f'echo "$*" >>calls; echo {ends_on} >node'
    assert run(scripts.RETURN, "qm qemu 100 pve02 pve01 --online", node=node, cat=VMLIST, qm=move) == result


def test_a_return_from_a_third_node_runs_there_as_the_bots_task(run):
    perl = 'shift 3; echo "$*" >>calls; echo pve01 >node'
    cat = f"case $1 in */random/uuid) exec echo 1234 ;; esac\n{VMLIST}"
    code, calls = run(scripts.RETURN, "qm qemu 100 pve02 pve01 --online", node="pve03", cat=cat, perl=perl)
    scope = f"systemd-run --scope --quiet --collect --unit={SCOPE_PREFIX}1234"
    assert (code, calls) == (0, [f"pve03 {scope} pvesh create /nodes/pve03/qemu/100/migrate --target pve01 --online"])


def test_a_guest_list_that_lags_is_not_a_failed_return(run):
    """PegaProx/project-pegaprox#647 reported completed migrations as failed."""
    tools = {"cat": VMLIST, "qm": ":", "sleep": "echo pve01 >node"}
    assert run(scripts.RETURN, "qm qemu 100 pve02 pve01 --online", node="pve02", **tools)[0] == 0


def test_an_unreadable_guest_list_is_not_a_deleted_guest(run):
    assert run(scripts.RETURN, "qm qemu 100 pve02 pve01 --online", cat="exit 1") == (1, [])


@pytest.mark.parametrize(
    ("pvesh", "code"), [("""echo '[{"pid":7}]'""", NOT_YET), ("exit 2", NOT_YET), ("""echo '[{"fail_count":1}]'""", 0)]
)
def test_only_a_running_replication_is_awaited(run, pvesh, code):
    assert run(REPLICATION_IDLE, "100 pve01", node="pve02", cat=VMLIST, pvesh=pvesh)[0] == code


@pytest.mark.parametrize(
    ("qm", "pct", "code"),
    [
        (":", ":", 0),
        ("echo VMID; echo 100 VM 100 stopped 512 1.00 0", "echo VMID; echo 102 stopped running", 0),
        ("echo VMID; echo 100 stopped running 512 1.00 7", ":", 1),
        ("echo VMID; echo 100 db paused 512 1.00 7", ":", 1),
        (":", "echo VMID; echo 102 running backup dns", 1),
        ("exit 2", ":", 2),
    ],
)
def test_the_guard_refuses_while_any_guest_may_run(run, qm, pct, code):
    """A migration may have failed (PegaProx/project-pegaprox#40), or a balancer undone it (#78, gyptazy/ProxLB#232)."""
    assert run(f"set -eu\n{scripts.NONE_RUNNING}", "", qm=qm, pct=pct)[0] == code


def test_onboot_ignores_snapshots_and_templates(tmp_path):
    (tmp_path / "lxc").mkdir()
    configs = ("onboot: 1\n[old]\nonboot: 0", "onboot: 0", "[old]\nonboot: 1", "onboot: 1\ntemplate: 1")
    for id_, text in enumerate(configs, 100):
        (tmp_path / "lxc" / f"{id_}.conf").write_text(text)
    output = subprocess.check_output([*OnBoot.ARGV[:-1], tmp_path], text=True)
    assert OnBoot.parse(CommandResult("pve01", 0, output)).ids == {100}


STARTS = f"""echo "start $2" >>calls; [ "$2" != {{broken}} ] && {VM_STARTS}"""
SLEEP = 'echo "sleep $1" >>calls'


@pytest.mark.parametrize(
    ("words", "broken", "result"),
    [
        ("qm 100 120", 0, (0, ["start 100", "sleep 120"])),
        ("qm 100 120", 100, (1, ["start 100"])),
        ("qm 100 120 retried", 100, (0, ["start 100"])),
    ],
)
def test_a_start_waits_for_its_delay_and_may_leave_a_failure_to_the_retry(run, words, broken, result):
    assert run(scripts.START, words, "stopped", qm=STARTS.format(broken=broken), sleep=SLEEP) == result


@pytest.fixture
def other_guests(tmp_path):
    add_vm(tmp_path, 101, runs=False)
    add_vm(tmp_path, 102, runs=True)
    add_container(tmp_path, 103, runs=False)
    add_container(tmp_path, 104, runs=True)


@pytest.mark.usefixtures("other_guests")
@pytest.mark.parametrize(("broken", "code", "delay"), [(0, 0, ["sleep 30"]), (101, 1, [])])
def test_only_stopped_local_guests_are_started_and_one_failure_spares_the_rest(run, broken, code, delay):
    tools = {"qm": STARTS.format(broken=broken), "sleep": SLEEP}
    calls = ["start 101", *delay, "start 100", "sleep 0"]
    assert run(scripts.START_ALL, "qm:101:30 qm:102:60 qm:10:5 qm:100:0", "stopped", **tools) == (code, calls)


@pytest.mark.usefixtures("other_guests")
@pytest.mark.parametrize(("ids", "code"), [("102 104 10", 0), ("102 101", 1), ("103", 1)])
def test_the_final_check_fails_for_a_stopped_guest(run, ids, code):
    assert run(scripts.RUNNING, ids)[0] == code


@pytest.mark.parametrize(
    ("script", "code"), [(scripts.RUNNING, NOT_YET), (scripts.START_ALL, 1)], ids=["check", "start"]
)
def test_an_unmounted_cluster_file_system_is_not_a_node_without_guests(run, script, code):
    assert run(script.replace("/etc/pve/", "/etc/unmounted/"), "100") == (code, [])


@pytest.mark.parametrize(
    ("state", "is_set"), [("stopped", True), ("disabled", True), ("started", False), ("error", False)]
)
def test_only_a_stopped_ha_guest_is_started(run, state, is_set):
    tools = {"perl": f"echo 'service vm:100 (pve01, {state})'", "ha_manager": 'echo "$*" >>calls'}
    assert run(scripts.HA_START, "vm:100", **tools) == (0, ["set vm:100 --state started"] * is_set)


def test_the_start_order_ignores_snapshots(tmp_path):
    (tmp_path / "lxc").mkdir()
    configs = ("[old]\nstartup: order=1", "startup: order=10,up=30,down=60\n[old]\nstartup: 1", "startup: 2", "")
    for id_, text in enumerate(configs, 100):
        (tmp_path / "lxc" / f"{id_}.conf").write_text(text)
    output = subprocess.check_output([*Startup.ARGV[:-1], tmp_path], text=True)
    startup = Startup.parse(CommandResult("pve01", 0, output))
    assert sorted(range(100, 104), key=startup.position) == [102, 101, 100, 103]
    assert startup.of(101) == StartupOption(10, up_s=30, down_s=60)
