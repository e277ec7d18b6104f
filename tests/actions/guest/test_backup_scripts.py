"""The scripts of `guest backup` in a real shell, against recordings of vzdump."""

import json
import os
import shutil
import signal
import subprocess
from pathlib import Path

import pytest

from bot.actions.guest.backup import scripts
from bot.actions.guest.backup.reads import BackupArchive, GuestArchives
from bot.cluster.backups.listing import MARKER
from bot.cluster.pve.guests.freeze import FreezeLog
from bot.core.action import NOT_YET, ParseError
from bot.core.probe_arguments import STOP, find_upid
from bot.core.step_ticket import BACKGROUND_WAIT_NAME
from tests.support.script_sandbox import Sandbox

RECORDED = json.loads((Path(__file__).parents[2] / "data/real-pve-9.2/excerpts/vzdump.json").read_text())
TASKS = "/var/log/pve/tasks"
OLD = "UPID:pve03:000014B4:00060A6B:6B37B5A8:vzdump:202:root@pam:"
NEW = "UPID:pve03:00001836:00065C11:6B37B679:vzdump:202:root@pam:"
STARTED = 0x60A6B
BEGUN = RECORDED["killed"]["stdout"]  # up to the first sync


def build_sandbox(tmp_path, files, **programs):
    sandbox = Sandbox(tmp_path, files, programs)
    for tool in ("seq", "perl", "sleep"):
        if tool not in programs:
            sandbox.path(f"/bin/{tool}").symlink_to(shutil.which(tool))
    return sandbox


def with_notes(log):
    return log.replace("\n", f" --notes-template '{{{{guestname}}}}, {MARKER}'\n", 1)


def start(tmp_path, name, *, log):
    record = RECORDED[name]
    files = {
        f"{TASKS}/active": f"{OLD} 1 6B37B64E OK\n",
        f"{TASKS}/8/{OLD}": with_notes(BEGUN),
        f"{TASKS}/9/{NEW}": log,
    }
    files |= {"/out": record["stdout"], "/err": record["stderr"]}
    logs_task = f"echo '{NEW} 0' >>.{TASKS}/active" if log else ":"
    sandbox = build_sandbox(tmp_path, files, vzdump=f"{logs_task}; cat out; cat err >&2; exit {record['exit']}")
    return sandbox.run(("sh", "-c", scripts.START, scripts.START_NAME, *record["argv"][1:]))


@pytest.mark.parametrize("name", ["success", "locked"])
def test_start_names_its_task_even_if_that_has_ended(tmp_path, name):
    result = start(tmp_path, name, log=with_notes(RECORDED[name]["stdout"]))
    assert (result.exit, find_upid(result.stdout)) == (0, NEW)


@pytest.mark.parametrize(
    ("name", "log", "error"),
    [
        ("busy", BEGUN, "can't acquire lock"),  # the new task is a scheduled job's
        ("elsewhere", "", "vzdump started no task"),
        ("no-storage", "", "does not exist"),
    ],
)
def test_start_fails_without_a_task_of_its_own(tmp_path, name, log, error):
    result = start(tmp_path, name, log=log)
    assert (result.exit, find_upid(result.stdout)) == (1, "")
    assert error in result.stdout + result.stderr


def add_task(tmp_path, log, *, pid=5300, started=None):
    upid = f"UPID:pve03:{pid:08X}:{STARTED:08X}:6B37B5A8:vzdump::root@pam:"
    files = {f"{TASKS}/8/{upid}": log}
    if started:
        files[f"/proc/{pid}/stat"] = f"{pid} (task UPID:pve03) S {'0 ' * 18}{started} 0\n"
    sandbox = build_sandbox(tmp_path, files, sleep=":", pvesh=":", seq="echo 1 2")
    return sandbox, ("sh", "-c", scripts.FOLLOW, BACKGROUND_WAIT_NAME, upid)


@pytest.mark.parametrize(
    ("log", "started", "code", "output"),
    [
        (BEGUN, STARTED, NOT_YET, "202: starting first sync"),
        (RECORDED["success"]["stdout"] + "TASK OK\n", None, 0, "Finished Backup of VM 200 "),
        (
            RECORDED["stopped"]["stdout"] + "\nTASK ERROR: job errors\n",
            None,
            1,
            "ERROR: Backup of VM 202 failed - command 'rsync' failed: interrupted by signal",
        ),
        (BEGUN, STARTED + 1, 1, "ended without a result"),  # after a crash, another process has its PID
    ],
)
def test_follow_reports_progress_and_outcome(tmp_path, log, started, code, output):
    sandbox, argv = add_task(tmp_path, log, started=started)
    result = sandbox.run(argv)
    assert (result.exit, output in result.stdout) == (code, True), result


@pytest.mark.parametrize(
    "archive",
    [
        "vzdump archive '/mnt/2020_01_01-00_00_00/dump/vzdump-qemu-100-2027_01_02-19_53_21.vma.zst'",
        "Proxmox Backup Server archive 'vm/100/2027-01-02T17:53:21Z'",
    ],
)
def test_follow_names_the_time_of_each_archive(tmp_path, archive):
    log = f"INFO: creating {archive}\nINFO: Finished Backup of VM 100 (00:00:05)\n"
    log += "INFO: Starting Backup of VM 101 (qemu)\nINFO: Finished Backup of VM 101 (00:00:05)\nTASK OK\n"
    sandbox, argv = add_task(tmp_path, log)
    output = sandbox.run(("sh", "-c", f"export TZ=EET-2\n{argv[2]}", *argv[3:])).stdout
    assert "VM 100 (00:00:05), archive 1798912401\n" in output
    assert "VM 101 (00:00:05)\n" in output


def test_follow_keeps_a_failed_freeze_and_thaw_among_many_errors(tmp_path):
    freeze = "unable to freeze guest fs - child process has failed to execute fsfreeze hook: exit status 1"
    thaw = "VM 100 qga command 'guest-fsfreeze-thaw' failed - got timeout"
    log = f"INFO: Starting Backup of VM 100 (qemu)\nERROR: {freeze}\nERROR: {thaw}\n" + "ERROR: other\n" * 5000
    sandbox, argv = add_task(tmp_path, log + "TASK OK\n", started=STARTED)
    assert thaw in sandbox.run(argv).stdout  # while it runs
    sandbox.path("/proc/5300/stat").unlink()
    output = sandbox.run(argv).stdout
    assert FreezeLog.parse(output, 100) == FreezeLog(freeze_error=freeze, thaw_errors=(thaw,))
    assert len(output) < 1000


@pytest.fixture
def worker():
    with subprocess.Popen(["sleep", "300"], start_new_session=True) as process:
        yield process
        process.kill()


def test_stop_signals_each_guest_once_and_kills_only_a_task_that_ignores_it(tmp_path, worker):
    sandbox, argv = add_task(tmp_path, BEGUN, pid=worker.pid, started=STARTED)
    assert sandbox.run((*argv, STOP)).exit == NOT_YET
    assert worker.wait(10) == -signal.SIGTERM
    assert not [call for call in sandbox.calls if call.startswith("pvesh")]
    (sent,) = sandbox.path("/run/pve-cluster-bot").iterdir()
    os.utime(sent, (0, 0))
    sandbox.run((*argv, STOP))
    assert sandbox.calls.count(f"pvesh delete /nodes/pve03/tasks/{argv[-1]}") == 1


def test_stop_spares_another_process_with_the_tasks_pid(tmp_path, worker):
    sandbox, argv = add_task(tmp_path, BEGUN, pid=worker.pid, started=STARTED + 1)
    assert (sandbox.run((*argv, STOP)).exit, worker.poll()) == (1, None)


def test_archives_are_the_complete_ones_of_the_listed_guests(tmp_path):
    content = [
        {"vmid": 100, "subtype": "qemu", "ctime": 10, "size": 99, "protected": 1},
        {"vmid": 100, "subtype": "qemu", "ctime": 20, "size": 99, "notes": f"web, {MARKER}"},
        {"vmid": 100, "subtype": "qemu", "ctime": 30, "size": 1},
        {"vmid": 101, "subtype": "lxc", "ctime": 10, "size": 99},
    ]
    sandbox = build_sandbox(tmp_path, {"/content": json.dumps(content)}, pvesh="cat content")
    argv = GuestArchives.argv("pve01", "pbs", (100, 102))
    expected = [BackupArchive(10, 99, is_protected=True), BackupArchive(20, 99, is_manual=True)]
    assert GuestArchives.parse(sandbox.run(argv)).by_guest == {(100, "qemu"): expected}
    sandbox.stand_in("pvesh", "echo \"storage 'pbs' is not online\" >&2; exit 255")
    with pytest.raises(ParseError, match="is not online"):
        GuestArchives.parse(sandbox.run(argv))
