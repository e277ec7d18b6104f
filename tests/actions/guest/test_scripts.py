"""The scripts of `guest` in a real shell. Stubs replay Proxmox VE 9.2, whose commands often exit with 0 and do nothing."""

import json
import os
import subprocess
from pathlib import Path
from shlex import quote

import pytest

from bot.actions.guest import scripts
from bot.actions.guest.reads import GuestBackupTasks, GuestProcess, GuestState
from bot.cluster.operations.evacuate.scripts import arrival_probe
from bot.cluster.operations.guests import scripts as shared
from bot.core.action import CommandResult, ParseError
from tests.support.guest_files import VM_STOPS, add_container, add_vm, add_vm_process, under

RECORDS = json.loads((Path(__file__).parents[2] / "data/real-pve-9.2/excerpts/guest-operations.json").read_text())
NEW_PROCESS = "echo 4700 >run/qemu-server/112.pid"
BACKUP_OF_200 = RECORDS["active file"]["stdout"].split()[0]


def replay(label):
    record = RECORDS[label]
    return f"printf %s {quote(record['stdout'])}; printf %s {quote(record['stderr'])} >&2; exit {record['exit']}"


@pytest.fixture
def run(tmp_path):
    add_vm(tmp_path, 112, runs=True)
    add_vm_process(tmp_path, 112, 4700)
    add_container(tmp_path, 200, runs=False)

    def execute(script, *words, **tools):
        for name, text in {"sleep": ":", **tools}.items():
            tool = tmp_path / name.replace("_", "-")
            tool.write_text(f"#!/bin/sh\n{text}\n")
            tool.chmod(0o755)
        env = {"PATH": f"{tmp_path}:{os.environ['PATH']}"}
        argv = ["sh", "-c", under(tmp_path, script), "test", *words]
        done = subprocess.run(argv, cwd=tmp_path, env=env, capture_output=True, text=True, check=False, timeout=30)
        return CommandResult("pve01", done.returncode, done.stdout, done.stderr)

    return execute


@pytest.mark.parametrize(
    ("command", "after", "succeeds"),
    [
        ("reboot", NEW_PROCESS, True),
        ("reboot", ":", False),
        ("HA reboot", VM_STOPS, False),
        ("reboot: timeout", ":", False),
    ],
    ids=["new process", "same process", "not started again", "timeout"],
)
def test_a_reboot_succeeds_only_with_a_new_process(run, command, after, succeeds):
    assert (run(scripts.REBOOT, "qm", "112", "30", "0", qm=f"{after}; {replay(command)}").exit == 0) is succeeds


def test_a_reboot_waits_for_the_restart(run):
    sleep = f"echo >>calls; [ $(wc -l <calls) -lt 3 ] || {NEW_PROCESS}"
    result = run(scripts.REBOOT, "qm", "112", "30", "20", qm=f"{VM_STOPS}; {replay('HA reboot')}", sleep=sleep)
    assert result.stdout == "guest 112 restarted (PID 112, now 4700)\n"


@pytest.mark.parametrize("command", ["HA shutdown", "api shutdown: timeout", "shutdown: timeout"])
def test_a_shutdown_fails_while_the_guest_runs(run, command):
    assert run(shared.SHUTDOWN, "qm", "112", "3", qm=replay(command)).exit != 0


@pytest.mark.parametrize("command", ["HA api start", "api start: locked"])
def test_the_check_after_a_start_catches_one_that_did_nothing(run, command):
    assert run(shared.START, "pct", "200", pct=replay(command)).exit == 0
    assert run(shared.RUNNING, "200").stderr == "guests are not running: 200\n"


def test_a_migration_that_ha_accepts_and_drops_fails(run):
    assert RECORDS["HA migrate: target excluded by a strict rule"]["exit"] == 0
    _, _, script, _, *words = arrival_probe("pve02", ["vm:100"])
    result = run(script, *words, perl=replay("HA status right after shutdown returned"))
    assert (result.exit, result.stderr) == (1, "HA migration to pve02 failed: vm:100 (pve01 started)\n")


@pytest.mark.parametrize(("conf", "code"), [("name: a\n\n[old]\nlock: backup\n", 0), ("lock: backup\n", 1)])
def test_an_unlock_checks_the_configuration(run, tmp_path, conf, code):
    (tmp_path / "conf").write_text(conf)
    assert run(scripts.UNLOCK, "qm", "110", "conf", qm=replay("unlock")).exit == code


@pytest.mark.parametrize("section", ["PENDING", "pve:pending"])
def test_the_state_has_the_keys_of_pending_changes_but_not_their_values(run, tmp_path, section):
    pending = f"[{section}]\ncipassword: secret\ndelete: net1,!scsi2\nmemory: 64\n\n[live]"
    (tmp_path / "conf").write_text(RECORDS["config with a failed snapshot"]["stdout"].replace("[live]", pending))
    output = run(scripts.STATE, "qm", "112", "conf")
    assert GuestState.parse(output) == GuestState("running", 112, ("cipassword", "memory", "net1", "scsi2"))
    assert "secret" not in output.stdout


def test_a_paused_vm_is_not_taken_for_running():
    output = CommandResult("pve01", 0, "pid: 7\nqmpstatus: paused\nstatus: running\n")
    assert GuestState.parse(output).status == "paused"


@pytest.mark.parametrize(
    ("vmid", "task", "since", "expected"),
    [
        (200, BACKUP_OF_200, 0x79072, (BACKUP_OF_200,)),
        (20, BACKUP_OF_200, 0x79072, ()),
        (200, BACKUP_OF_200, 0x79073, ()),
        (110, BACKUP_OF_200.replace(":200:", "::"), 0x79072, (BACKUP_OF_200.replace(":200:", "::"),)),
    ],
    ids=["this guest", "another guest", "reused PID", "several guests"],
)
def test_only_live_backups_that_may_cover_the_guest_count(run, vmid, task, since, expected):
    active = RECORDS["active file"]["stdout"].replace(BACKUP_OF_200, task)
    stat = f"3857 (task UPID:pve03) S {'0 ' * 18}{since} 0 0"
    cat = f"case $1 in *active) printf %s {quote(active)} ;; */proc/3857/stat) echo '{stat}' ;; *) exit 1 ;; esac"
    assert GuestBackupTasks.parse(run(scripts.BACKUPS, str(vmid), cat=cat)).upids == expected


@pytest.mark.parametrize(("error", "code"), [("No such file or directory", 0), ("Input/output error", 1)])
def test_an_unreadable_task_list_is_not_an_empty_one(run, error, code):
    assert run(scripts.BACKUPS, "200", cat=f"echo 'cat: {error}' >&2; exit 1").exit == code


@pytest.mark.parametrize("fact", [GuestState, GuestProcess, GuestBackupTasks])
def test_garbage_is_rejected(fact):
    with pytest.raises(ParseError, match="line 1"):
        fact.parse(CommandResult("pve01", 0, "garbage\n"))
