"""The scripts of `--force` in a real shell. The stand-ins follow the recordings and HA's Manager.pm."""

import json
import signal
import subprocess
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from shlex import quote

import pytest

from bot.actions.guest import resume, scripts
from bot.actions.guest.reads import GuestState
from bot.cluster.operations.guests import force
from bot.cluster.operations.guests.scripts import HA_SHUTDOWN
from bot.core.action import NOT_YET
from bot.core.step_ticket import NODE_RUNTIME_DIR, TICKET_VARIABLE
from bot.core.timed_force import CANCEL_FORCE, CANCELLED_MARK
from tests.connectors.ssh.sshd import until
from tests.support.guest_files import add_container, add_vm
from tests.support.script_sandbox import Sandbox

RECORDS = json.loads((Path(__file__).parents[2] / "data/real-pve-9.2/excerpts/forced-stop.json").read_text())
ACTIVE, INDEX, RESOURCES = "/var/log/pve/tasks/active", "/var/log/pve/tasks/index", "/etc/pve/ha/resources.cfg"
MANAGER = "/etc/pve/ha/manager_status"
PENDING = RECORDS["tasks, shutdown pending"]["stdout"]
HA_PENDING = RECORDS["tasks, HA shutdown pending"]["stdout"]
LAST_RESET = "000013B4:0005F263:6B37B56B"


def replay(label):
    record = RECORDS[label]
    return f"printf %s {quote(record['stdout'])}; printf %s {quote(record['stderr'])} >&2; exit {record['exit']}"


# The CRM acts while the script sleeps.
CRM = f"""case $(cat wanted) in
  ignored) grep -q disarmed ha || echo '{{}}' >.{MANAGER} ;;
  disabled) sed -i 's/, error)/, disabled)/' ha ;;
esac"""
HA_MANAGER = f"""if grep -q ', error)' ha && [ "$4" != disabled ]; then echo 'in error state' >&2; exit 255; fi
echo "$4" >wanted; printf 'vm: 120\\n\\tstate %s\\n\\n' "$4" >.{RESOURCES}"""
PVESH = f"""if grep -q vm:120 .{MANAGER} && grep -q request_stop ha; then sed -i s/request_stop/error/ ha; fi
sed -i 's/: 0$/: 1 6B37B4E7 received interrupt/' .{ACTIVE}"""
QM = f"""if [ "$1" = stop ] && grep -qv ignored wanted; then {replay("stop, HA resource")}; fi
if grep -q ':120:.*: 0$' .{ACTIVE}; then {replay("stop, shutdown pending")}; fi
case $1 in
  stop) rm run/qemu-server/120.pid ;;
  reset) grep -qx running status || echo prelaunch >status ;;
  resume) cat after-resume >status ;;
esac"""


@pytest.fixture
def node(tmp_path):
    files = {ACTIVE: "", MANAGER: "{}", "/wanted": "", "/ha": "", "/status": "running\n", "/after-resume": "running\n"}
    perl = 'case "$*" in *query-status*) cat status ;; *) cat ha ;; esac'
    sandbox = Sandbox(tmp_path, files, {"qm": QM, "pvesh": PVESH, "ha-manager": HA_MANAGER, "sleep": CRM})
    sandbox.write("/bin/perl", f"#!/bin/sh\n{perl}\n")
    sandbox.path("/bin/perl").chmod(0o755)
    add_vm(tmp_path, 120, runs=True)
    return sandbox


def manage(node, state, wanted, fencing="armed"):
    status = RECORDS["HA status, shutdown pending"]["stdout"]
    node.write("/ha", status.replace("request_stop", state).replace("fencing armed", f"fencing {fencing}"))
    node.write("/wanted", f"{wanted}\n")
    node.write(RESOURCES, RECORDS["resources"]["stdout"].replace("stopped", wanted))
    node.write(MANAGER, '{"service_status":{"vm:120":{}}}')


def stop(node, pid="120"):
    return node.run(("sh", "-c", force.STOP, "test", "qm", "120", pid, "vm:120"))


def reset(node, pid="120", last_reset=force.NONE, ha_state=force.NONE):
    return node.run(("sh", "-c", force.RESET, "test", "120", pid, last_reset, ha_state))


def changes(node):
    return [call.removeprefix("ha-manager set vm:120 --state ") for call in node.calls if not call.startswith("sleep")]


def delete(tasks):
    return f"pvesh delete /nodes/pve03/tasks/{tasks.split()[0]}"


def write_index(node, label):
    node.write(INDEX, RECORDS[label]["stdout"].replace(": 1 ", ": "))


TIMED_OUT = "echo 'VM quit/powerdown failed - got timeout' >&2; exit 255"
POWER_OFF = "rm run/qemu-server/120.pid"
ASK, STOP, START = "qm shutdown 120 --timeout 60 --forceStop 0", "qm stop 120", "qm start 120"
MARKS = {force.CLEAN_MARK, force.FORCED_MARK, CANCELLED_MARK}


def run_timed(node, shutdown, goal="stopped", pid="120", sleep=""):
    """`shutdown` is what `qm shutdown` does. Each sleep takes 10 s, and `qm stop` records its time."""
    node.write("/clock", "0\n")
    node.write("/pid", node.read("/run/qemu-server/120.pid"))
    node.stand_in("date", "cat clock")
    node.stand_in("sleep", f"echo $(($(cat clock) + 10)) >clock\n{CRM}\n{sleep}")
    cases = f"shutdown) {shutdown} ;; start) cp pid run/qemu-server/120.pid ;; stop) cp clock forced-at ;;"
    node.stand_in("qm", f"case $1 in {cases} esac\n{QM}")
    node.path(NODE_RUNTIME_DIR).mkdir(exist_ok=True)
    script = f"{TICKET_VARIABLE}=a1-0\n{force.TIMED}"
    result = node.run(("sh", "-c", script, "test", "qm", "120", "60", "60", pid, goal, "vm:120"))
    marks = [line for line in result.stdout.splitlines() if line in MARKS]
    return result.exit, [call for call in changes(node) if not call.startswith("date")], marks


@pytest.mark.parametrize(("goal", "start"), [("stopped", []), ("started", [START])])
@pytest.mark.parametrize("is_ha", [False, True])
@pytest.mark.parametrize(
    ("shutdown", "stop", "mark"),
    [
        (POWER_OFF, [], force.CLEAN_MARK),
        (f"{POWER_OFF}; {TIMED_OUT}", [], force.CLEAN_MARK),
        (TIMED_OUT, [STOP], force.FORCED_MARK),
    ],
)
def test_timed_force_stops_only_a_guest_that_still_runs(node, goal, start, is_ha, shutdown, stop, mark):
    calls = [ASK, *stop, *start]
    if is_ha:
        manage(node, "started", "started")
        calls = ["ignored", *calls, goal]
    assert run_timed(node, shutdown, goal) == (0, calls, [mark])


def test_timed_force_waits_although_a_hung_monitor_fails_the_shutdown_early(node):
    node.write("/status")
    assert run_timed(node, "echo 'VM quit/powerdown failed'; exit 255") == (0, [ASK, STOP], [force.FORCED_MARK])
    assert int(node.read("/forced-at")) > 60


def test_timed_force_follows_an_agent_that_times_out(node):
    shutdown = "echo 60 >clock; echo 'VM quit/powerdown failed'; exit 255"
    assert run_timed(node, shutdown) == (0, [ASK, STOP], [force.FORCED_MARK])


def test_timed_force_waits_for_the_shutdown_that_holds_the_lock(node):
    node.write(ACTIVE, PENDING)
    outcome = run_timed(node, replay("stop, shutdown pending"))
    assert outcome == (0, [ASK, delete(PENDING), STOP], [force.FORCED_MARK])
    assert int(node.read("/forced-at")) > 60


def test_timed_force_spares_a_guest_that_stops_during_the_wait(node):
    assert run_timed(node, TIMED_OUT, sleep=POWER_OFF) == (0, [ASK], [force.CLEAN_MARK])


@pytest.mark.parametrize(
    "error",
    [
        "received interrupt",
        "received interrupt\ncontainer did not stop",
        "VM quit/powerdown failed",
        "VM is paused - cannot shutdown",
        "VM is locked (backup)",
        "can't lock file",
    ],
)
def test_timed_force_does_not_follow_a_cancelled_or_refused_shutdown(node, error):
    manage(node, "started", "started")
    assert run_timed(node, f"echo {quote(error)}; exit 255") == (255, ["ignored", ASK, "started"], [])


def test_timed_reboot_does_not_undo_the_stop_that_overruled_it(node):
    assert run_timed(node, f"{POWER_OFF}; echo received interrupt; exit 255", "started") == (255, [ASK], [])


def test_timed_force_leaves_a_new_process_alone(node):
    assert run_timed(node, TIMED_OUT, pid="119") == (1, [], [])
    restart = "cp -r proc/120 proc/121; echo 121 >run/qemu-server/120.pid"
    assert run_timed(node, f"{restart}; {TIMED_OUT}") == (1, [ASK], [])


def cancel_force(node, ticket="a1-0"):
    node.path(NODE_RUNTIME_DIR).mkdir(exist_ok=True)
    words = ("qm", "120", "60", "60", "120", "stopped", "vm:120", CANCEL_FORCE, ticket)
    return node.run(("sh", "-c", force.TIMED, "test", *words)).exit


@pytest.mark.parametrize("goal", ["stopped", "started"])
@pytest.mark.parametrize("is_ha", [False, True])
def test_a_cancelled_force_leaves_the_guest_running(node, goal, is_ha):
    if is_ha:
        manage(node, "started", "started")
    assert (cancel_force(node), cancel_force(node), node.calls) == (0, 0, [])
    calls = ["ignored", ASK, "started"] if is_ha else [ASK]
    assert run_timed(node, TIMED_OUT, goal) == (1, calls, [CANCELLED_MARK])


def test_a_cancelled_force_leaves_another_shutdown_task_alone(node):
    node.write(ACTIVE, PENDING)
    cancel_force(node)
    assert run_timed(node, replay("stop, shutdown pending")) == (1, [ASK], [CANCELLED_MARK])


def test_a_cancelled_force_still_starts_a_guest_that_has_shut_down(node):
    cancel_force(node)
    assert run_timed(node, POWER_OFF, "started") == (0, [ASK, START], [force.CLEAN_MARK])


def test_only_the_steps_own_cancel_counts_and_only_before_the_cut(node):
    assert cancel_force(node, "a0-0") == 0
    assert run_timed(node, TIMED_OUT) == (0, [ASK, STOP], [force.FORCED_MARK])
    assert cancel_force(node) == 1


def test_a_cancel_that_cannot_be_stored_is_not_confirmed(node):
    node.stand_in("ln", "exit 1")
    assert cancel_force(node) == 1


def test_a_plain_stop_runs_one_tool(node):
    node.write(ACTIVE, PENDING.replace(":120:", ":1200:") + PENDING.replace("qmshutdown:120", "vzdump:"))
    assert (stop(node).exit, changes(node)) == (0, ["qm stop 120"])


@pytest.mark.parametrize("task", ["qmshutdown", "qmreboot"])
@pytest.mark.parametrize(("run", "command"), [(stop, "qm stop 120"), (reset, "qm reset 120")])
def test_a_pending_task_is_stopped_first(node, task, run, command):
    tasks = PENDING.replace("qmshutdown", task)
    node.write(ACTIVE, tasks)
    assert (run(node).exit, changes(node)) == (0, [delete(tasks), command])


def test_a_shutdown_that_begins_meanwhile_is_stopped_too(node):
    node.stand_in("qm", f"[ -s .{ACTIVE} ] || printf %s {quote(PENDING)} >.{ACTIVE}\n{QM}")
    assert (stop(node).exit, changes(node)) == (0, ["qm stop 120", delete(PENDING), "qm stop 120"])


def test_a_container_is_stopped(node, tmp_path):
    add_container(tmp_path, 220, runs=True)
    node.stand_in("lxc-info", "echo 'PID: 3176'")
    node.stand_in("pct", ": >proc/net/unix")
    assert node.run(("sh", "-c", force.STOP, "test", "pct", "220", "3176", force.NONE)).exit == 0
    assert node.calls[-1] == "pct stop 220"


@pytest.mark.parametrize(
    ("state", "wanted", "fencing", "expected"),
    [
        ("started", "started", "armed", ["ignored", "qm stop 120", "stopped"]),
        ("disabled", "disabled", "armed", ["ignored", "qm stop 120", "disabled"]),
        ("error", "started", "armed", ["disabled", "ignored", "qm stop 120", "stopped"]),
        ("freeze", "started", "disarmed", ["ignored", "qm stop 120", "stopped"]),
        ("ignored", "ignored", "armed", ["qm stop 120"]),
    ],
)
def test_ha_lets_go_and_takes_the_guest_back(node, state, wanted, fencing, expected):
    manage(node, state, wanted, fencing)
    assert (stop(node).exit, changes(node)) == (0, expected)


def test_ha_that_is_disarmed_in_mode_ignore_is_left_alone(node):
    manage(node, "ignore", "started", "disarmed")
    node.write("/wanted", "ignored\n")
    assert (stop(node).exit, changes(node)) == (0, ["qm stop 120"])


def test_the_shutdown_by_ha_is_stopped_only_after_the_release(node):
    manage(node, "request_stop", "stopped")
    node.write(ACTIVE, HA_PENDING)
    assert (stop(node).exit, changes(node)) == (0, ["ignored", delete(HA_PENDING), "qm stop 120", "stopped"])
    assert "error" not in node.read("/ha")


def test_a_process_that_survives_fails_the_step_and_ha_gets_its_state_back(node):
    manage(node, "started", "started")
    node.stand_in("qm", "")
    result = stop(node)
    assert (result.exit, result.stderr) == (1, "ERROR: guest 120 is still running\n")
    assert changes(node) == ["ignored", "qm stop 120", "started"]


def test_nothing_is_stopped_unless_ha_lets_go(node):
    manage(node, "started", "started")
    node.stand_in("sleep", "")
    node.stand_in("date", "echo $(($(grep -c '' calls) * 30))")
    assert stop(node).stderr == "HA has not released vm:120\n"
    assert [call for call in changes(node) if not call.startswith("date")] == ["ignored", "started"]


@pytest.mark.parametrize("run", [stop, reset])
def test_a_guest_that_ha_moves_is_left_alone(node, run):
    manage(node, "migrate", "started")
    assert (run(node).exit, changes(node)) == (1, [])


@pytest.mark.parametrize("run", [stop, reset])
def test_a_new_process_is_left_alone(node, run):
    assert (run(node, pid="119").exit, changes(node)) == (1, [])


def test_a_reset_is_not_repeated(node):
    write_index(node, "tasks, reset")
    assert (reset(node).exit, changes(node)) == (1, [])
    assert reset(node, last_reset=LAST_RESET).exit == 0


@pytest.mark.parametrize(("label", "expected"), [("tasks, reset", LAST_RESET), ("tasks, failed reset", "")])
def test_the_state_names_the_last_successful_reset(node, label, expected):
    write_index(node, label)
    state = GuestState.parse(node.run(("sh", "-c", scripts.STATE, "test", "qm", "120", "wanted")))
    assert (state.last_reset, state.has_monitor) == (expected, True)


def test_the_state_shows_a_silent_monitor(node):
    node.write("/status")
    state = GuestState.parse(node.run(("sh", "-c", scripts.STATE, "test", "qm", "120", "wanted")))
    assert (state.status, state.has_monitor) == ("running", False)


@pytest.mark.parametrize(
    ("before", "after", "error"),
    [("paused", "running", ""), ("io-error", "io-error", "ERROR: VM 120 was reset, but its status is io-error\n")],
)
def test_a_halted_vm_is_resumed_after_the_reset(node, before, after, error):
    node.write("/status", f"{before}\n")
    node.write("/after-resume", f"{after}\n")
    result = reset(node)
    assert (result.exit, result.stderr, changes(node)) == (bool(error), error, ["qm reset 120", "qm resume 120"])


@pytest.mark.parametrize(
    ("pid", "now", "after", "error", "resumes"),
    [
        (None, "io-error", "running", "", 1),
        (None, "io-error", "io-error", "ERROR: VM 120 was resumed, but its status is io-error\n", 1),
        (None, "postmigrate", "running", "the status of VM 120 is now postmigrate, not io-error\n", 0),
        ("1", "io-error", "running", "VM 120 has restarted or stopped since the request\n", 0),
    ],
)
def test_resume_acts_only_on_the_approved_process_and_state(node, pid, now, after, error, resumes):
    node.write("/status", f"{now}\n")
    node.write("/after-resume", f"{after}\n")
    pid = pid or node.path("/run/qemu-server/120.pid").read_text().strip()
    result = node.run(("sh", "-c", resume._SCRIPT, resume.SCRIPT_NAME, "120", pid, "io-error"))
    assert (result.exit, result.stderr, changes(node)) == (bool(error), error, ["qm resume 120"] * resumes)


def test_a_reset_does_not_involve_ha(node):
    manage(node, "started", "started")
    assert (reset(node).exit, changes(node)) == (0, ["qm reset 120"])


def test_a_reset_cancels_a_stop_by_ha_only_if_the_plan_says_so(node):
    manage(node, "request_stop", "stopped")
    node.write(ACTIVE, HA_PENDING)
    assert (reset(node).exit, changes(node)) == (1, [])
    assert reset(node, ha_state="started").exit == 0
    assert changes(node) == ["ignored", delete(HA_PENDING), "qm reset 120", "started"]
    assert "error" not in node.read("/ha")


def test_a_terminated_step_stops_nothing_and_ha_gets_its_state_back(node):
    manage(node, "started", "started")
    node.stand_in("sleep", f"{CRM}\nkill -TERM $PPID")
    assert (stop(node).exit, changes(node)) == (1, ["ignored", "started"])


def test_the_step_fails_if_ha_does_not_take_the_guest_back(node):
    manage(node, "started", "started")
    node.stand_in("ha-manager", f'[ "$4" = ignored ] || exit 255\n{HA_MANAGER}')
    assert (stop(node).exit, changes(node)) == (1, ["ignored", "qm stop 120", "stopped"])


REBOOT_REQUEST = "/run/qemu-server/120.reboot"


def hand_over(node, script=force.STOP, words=("qm", "120", "120", "vm:120")):
    return node.run(("sh", "-c", script, "test", *words, force.HAND_OVER))


@pytest.mark.parametrize(("overlaps", "wanted"), [(True, "started"), (False, "stopped")])
def test_only_a_handover_keeps_ha_from_restarting_the_guest(node, overlaps, wanted):
    manage(node, "started", "started")
    node.stand_in("ha-manager", f'{HA_MANAGER}\nsed -i "/vm:120/s/, [a-z]*)/, $4)/" ha')
    shutdown = f"""printf %s {quote(PENDING)} >.{ACTIVE}
timeout 20 sh -c 'while grep -q ": 0$" .{ACTIVE}; do :; done'; echo 'received interrupt' >&2; exit 255"""
    # The real `qm stop` takes longer to start than the clean script takes to reach its trap.
    after_trap = "timeout 20 sh -c 'until grep -q \"state started\" calls; do :; done'"
    node.stand_in("qm", f'if [ "$1" = shutdown ]; then {shutdown}; fi\n{after_trap}; rm run/qemu-server/120.pid')
    with ThreadPoolExecutor() as pool:
        clean = pool.submit(node.run, ("sh", "-c", HA_SHUTDOWN, "test", "qm", "120", "600", "vm:120"))
        until(lambda: node.read(ACTIVE))
        if not overlaps:
            assert (hand_over(node).exit, clean.result().exit) == (0, 255)
        assert stop(node).exit == 0
    assert node.read("/wanted").strip() == wanted


@pytest.mark.parametrize("command", [(), (force.RESET, ("120", "120", force.NONE, "started"))], ids=["stop", "reset"])
def test_a_handover_only_ends_the_task(node, command):
    manage(node, "started", "started")
    assert (hand_over(node, *command).exit, changes(node)) == (NOT_YET, [])
    node.write(ACTIVE, PENDING)
    node.write(REBOOT_REQUEST)
    assert (hand_over(node, *command).exit, changes(node)) == (0, [delete(PENDING)])
    assert not node.path(REBOOT_REQUEST).exists()


@pytest.mark.parametrize(
    ("init", "since", "is_killed"), [("3176", 7, True), ("", 7, False), ("4000", 7, False), ("3176", 8, False)]
)
def test_the_reboot_of_a_container_is_ended_only_before_its_start(node, tmp_path, init, since, is_killed):
    add_container(tmp_path, 220, runs=bool(init))
    node.stand_in("lxc-info", f"echo 'PID: {init}'")
    with subprocess.Popen(["sleep", "60"], start_new_session=True) as worker:
        node.write(ACTIVE, f"UPID:pve03:{worker.pid:08X}:00000007:6B37B4E7:vzreboot:220:root@pam: 0\n")
        node.write(f"/proc/{worker.pid}/stat", f"{worker.pid} (task) S {'0 ' * 18}{since} 0\n")
        result = hand_over(node, words=("pct", "220", "3176", force.NONE))
        worker.terminate()
    assert (result.exit, -worker.returncode) == ((0, signal.SIGKILL) if is_killed else (NOT_YET, signal.SIGTERM))


@pytest.mark.parametrize("run", [stop, reset])
def test_a_leftover_reboot_request_is_removed_first(node, run):
    node.write(REBOOT_REQUEST)
    node.stand_in("qm", f"[ ! -e .{REBOOT_REQUEST} ] || exit 1\n{QM}")
    assert run(node).exit == 0


@pytest.mark.parametrize("state", ["queued", "request_start", "request_start_balance", "starting"])
@pytest.mark.parametrize("has_gone_down", [False, True])
def test_a_guest_that_ha_is_taking_back_stays_off(node, state, has_gone_down):
    manage(node, state, "started")
    if has_gone_down:
        node.path("/run/qemu-server/120.pid").unlink()
    assert (stop(node).exit, changes(node)[-1]) == (0, "stopped")
