"""The rollback's script in a real shell. The errors are those of qemu-server 9.2.6."""

import shutil

import pytest

from bot.cluster.operations.rollback import rollback_argv
from bot.core.step_intents import RollBackGuest
from tests.support.guest_files import VM_STARTS, VM_STOPS, add_vm
from tests.support.script_sandbox import Sandbox

CONF = "etc/pve/local/qemu-server/100.conf"
LOGS_TASK = (
    "echo 'UPID:pve01:0000338A:0006706F:6B37B6AD:qmrollback:100:root@pam: 1 6B37B6AE OK' >var/log/pve/tasks/active"
)
SUCCEEDS = f"{VM_STOPS} -f; {LOGS_TASK}"
FAILS_AT_ONCE = "echo \"can't rollback, 'first' is not most recent snapshot\" >&2; exit 255"
FAILS_HALFWAY = f"{VM_STOPS} -f; sed -i '1i lock: rollback' {CONF}; echo 'out of space' >&2; exit 255"
BUSY = "echo \"can't lock file '/var/lock/pve-manager/pve-migrate-100' - got timeout\" >&2; exit 255"
HA_MANAGER = """case $1 in
  crm-command) rm run/qemu-server/100.pid; echo {after_stop} >ha ;;
  set) echo "$4" >ha; [ "$4" != ignored ] || echo '{{}}' >etc/pve/ha/manager_status ;;
esac"""
ROLLBACK, START = "qm rollback 100 first", "qm start 100"
STOP = "qm stop 100"
HA_STOP = "ha-manager crm-command stop vm:100 0"


def run(
    tmp_path,
    rollback,
    *,
    runs=True,
    planned=None,
    has_ram=False,
    ha="",
    after_stop="stopped",
    flock=":",
    sleep=":",
    can_start=True,
    on_stop=":",
    date="echo 0",
):
    files = {
        "/faults": "",
        "/var/log/pve/tasks/active": "",
        "/ha": f"{ha}\n",
        "/etc/pve/ha/manager_status": '{"vm:100":{}}',
    }
    programs = {
        "qm": f"case $1 in start) {VM_STARTS} ;; stop) {VM_STOPS}; {on_stop} ;; rollback) {rollback} ;; esac",
        "ha-manager": HA_MANAGER.format(after_stop=after_stop),
        "perl": 'case $3 in guest-volumes) cat faults ;; *) echo "service vm:100 (pve01, $(cat ha))" ;; esac',
        "flock": flock,
        "pgrep": "exit 1",
        "sleep": sleep,
        "date": date,
    }
    sandbox = Sandbox(tmp_path, files, programs)
    sandbox.path("/bin/seq").symlink_to(shutil.which("seq"))
    add_vm(tmp_path, 100, runs=runs, config="name: web\nvmgenid: old\n\n[first]\nlock: backup\n")
    runs_before = runs if planned is None else planned
    runs_after = can_start and (runs_before or has_ram)
    intent = RollBackGuest(100, "first", runs_before, runs_after, "vm:100" if ha else "", bool(ha) and has_ram)
    argv = rollback_argv("qm", intent, ha)
    result = sandbox.run([str(tmp_path / CONF) if word.startswith("/run/lock/") else word for word in argv])
    return result, [call for call in sandbox.calls if call.startswith(("qm ", "ha-manager "))]


def ha_set(state):
    return f"ha-manager set vm:100 --state {state}"


@pytest.mark.parametrize(
    ("rollback", "runs", "code", "calls"),
    [
        (SUCCEEDS, True, 0, [STOP, ROLLBACK, START]),
        (SUCCEEDS, False, 0, [ROLLBACK]),
        (FAILS_AT_ONCE, True, 1, [STOP, ROLLBACK, START]),
        (FAILS_HALFWAY, True, 1, [STOP, ROLLBACK]),
        (":", False, 1, [ROLLBACK]),
        (f"[ -e tried ] || {{ : >tried; {BUSY}; }}; {SUCCEEDS}", False, 0, [ROLLBACK, ROLLBACK]),
    ],
    ids=["running", "stopped", "refused", "half done", "no task", "replicating"],
)
def test_outside_ha(tmp_path, rollback, runs, code, calls):
    result, made = run(tmp_path, rollback, runs=runs)
    assert (result.exit, made) == (code, calls)


@pytest.mark.parametrize(
    ("rollback", "code", "state"),
    [(SUCCEEDS, 0, "started"), (FAILS_AT_ONCE, 1, "started"), (FAILS_HALFWAY, 1, "stopped")],
)
def test_ha_stops_the_guest_and_restarts_it_unless_it_is_half_rolled_back(tmp_path, rollback, code, state):
    result, calls = run(tmp_path, rollback, ha="started")
    assert (result.exit, calls) == (code, [HA_STOP, ROLLBACK, ha_set(state)])


@pytest.mark.parametrize(("rollback", "state"), [(SUCCEEDS, "started"), (FAILS_AT_ONCE, "disabled")])
def test_ha_leaves_a_vm_alone_while_its_ram_is_loaded(tmp_path, rollback, state):
    _, calls = run(tmp_path, rollback, runs=False, has_ram=True, ha="disabled")
    assert calls == [ha_set("ignored"), ROLLBACK, ha_set(state)]


def test_nothing_is_rolled_back_if_ha_fails_to_stop_the_guest(tmp_path):
    result, calls = run(tmp_path, SUCCEEDS, ha="started", after_stop="error")
    assert (result.exit, ROLLBACK in calls) == (1, False)
    assert "HA could not stop vm:100" in result.stderr


@pytest.mark.parametrize("options", [{"flock": "exit 1"}, {"planned": False}], ids=["lock held", "started meanwhile"])
def test_ha_is_not_asked_before_the_checks_have_passed(tmp_path, options):
    result, calls = run(tmp_path, SUCCEEDS, ha="started", **options)
    assert (result.exit, calls) == (1, [])
    assert "Nothing was changed" in result.stderr


def test_a_vm_whose_ram_cannot_be_loaded_is_known_to_be_rolled_back(tmp_path):
    rollback = f"sed -i s/old/new/ {CONF}; echo 'bridge vmbr9 does not exist' >&2; exit 255"
    result, calls = run(tmp_path, rollback, has_ram=True)
    assert (result.exit, calls) == (1, [STOP, ROLLBACK, START])
    assert "are rolled back, but its RAM was not loaded: bridge vmbr9" in result.stderr


def test_ha_gets_the_guest_back_once_a_backup_that_came_between_has_ended(tmp_path):
    rollback = f"sed -i '1i lock: backup' {CONF}; echo 'VM is locked (backup)' >&2; exit 255"
    _, calls = run(tmp_path, rollback, ha="started", sleep=f"sed -i '1{{/^lock/d}}' {CONF}")
    assert calls == [HA_STOP, ROLLBACK, ha_set("started")]


def test_a_lock_since_the_guard_stops_the_step_before_ha_is_asked(tmp_path):
    result, calls = run(tmp_path, SUCCEEDS, ha="started", flock=f"sed -i '1i lock: backup' {CONF}")
    assert (result.exit, calls) == (1, [])


def test_a_pool_that_has_filled_since_the_guard_keeps_the_disk(tmp_path):
    fill = r"printf 'first\tdisk\tdata-full\tscsi0\tlocal-lvm:vm-100-disk-0\tpve/vm-100-disk-0\n' >faults"
    result, calls = run(tmp_path, SUCCEEDS, ha="started", flock=fill)
    assert (result.exit, calls) == (1, [HA_STOP, ha_set("started")])
    assert "local-lvm:vm-100-disk-0 can no longer" in result.stderr
    result, calls = run(tmp_path / "outside-ha", SUCCEEDS, on_stop=fill)
    assert (result.exit, calls) == (1, [STOP, START])


@pytest.mark.parametrize("has_ram", [False, True])
def test_ha_does_not_start_a_guest_that_cannot_start(tmp_path, has_ram):
    rollback = f"{SUCCEEDS}; sed -i s/old/new/ {CONF}; exit {255 if has_ram else 0}"
    result, calls = run(tmp_path, rollback, ha="started", has_ram=has_ram, can_start=False)
    assert (result.exit, calls[-2:]) == (0, [ROLLBACK, ha_set("stopped")])


@pytest.mark.parametrize(
    ("on_stop", "error"), [("exit 255", "could not be stopped"), ("rm faults", "cannot check the disks")]
)
def test_nothing_is_rolled_back_without_a_stop_and_a_check_of_the_disks(tmp_path, on_stop, error):
    result, calls = run(tmp_path, SUCCEEDS, on_stop=on_stop)
    assert (result.exit, calls) == (1, [STOP, START])
    assert error in result.stderr


def test_nothing_is_rolled_back_if_ha_does_not_stop_the_guest_in_time(tmp_path):
    an_hour_per_call = "echo >>hours; echo $(($(grep -c '' hours) * 3600))"
    result, calls = run(tmp_path, SUCCEEDS, ha="started", after_stop="request_stop", date=an_hour_per_call)
    assert (result.exit, calls) == (1, [HA_STOP, ha_set("started")])
    assert "HA has not set vm:100 to stopped" in result.stderr


def test_a_terminated_step_rolls_nothing_back_and_restarts_the_guest(tmp_path):
    result, calls = run(tmp_path, SUCCEEDS, on_stop="kill -TERM $PPID")
    assert (result.exit, calls) == (1, [STOP, START])
