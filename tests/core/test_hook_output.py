"""What a hook script printed is quoted only to those who may use `logs`."""

import subprocess

import pytest

from bot.actions.recover import scripts as recover_scripts
from bot.approvals.request import Progress, StepRun
from bot.approvals.step_output import first_error, last_message, quotable_output, with_first_error_last
from bot.cluster.operations.guests import scripts as guest_scripts
from bot.core.action import Step
from bot.core.i18n import verbatim
from bot.core.names import NodeName
from bot.core.output.failure_cause import find_cause
from bot.core.output.redact import redact_log
from tests.core.failure_cause_helpers import DATA, RECORDED, REMOTE, STARTING, TASK, backup, read_logs

SECRET = "hunter2"
HOOK_FAILED = "hookscript error for 100 on pre-start: command '/snippets/h 100 pre-start' failed: exit code 1"
QEMU = "kvm: -object nope: Parameter 'qom-type' does not accept value 'nope'"
QEMU_FAILED = "start failed: QEMU exited with code 1"
INCOMING = (
    "QEMU: kvm: -chardev file,id=acceptance,path=/run/acceptance-vm/log: "
    "Could not open '/run/acceptance-vm/log': No such file or directory"
)
DENIED = "tar: ./srv: Cannot open: Permission denied"
PRINTED = [
    f"logging in with {SECRET}",
    f"ERROR: login with {SECRET} failed",
    f"Error: {SECRET} was rejected",
    f"2027-01-01 10:00:00 cannot use {SECRET}",
    f"rsync: connection to {SECRET}@nas refused",
    f"TASK ERROR: login with {SECRET} failed",
]
LOGS = {
    "failed hook": (f"{{}}\nTASK ERROR: {HOOK_FAILED}", HOOK_FAILED),
    "QEMU fails after it": (f"{{}}\n{QEMU}\nTASK ERROR: {QEMU_FAILED}", QEMU),
    "an incoming QEMU fails after it": (f"{{}}\n{INCOMING}\nTASK ERROR: {QEMU_FAILED}", INCOMING),
    "Proxmox fails after it": ("{}\nTASK ERROR: storage 'nas' is not online: timeout", "storage 'nas' is not online"),
    "on the target": (f"{STARTING}\n2026-12-26 08:00:02 [pve03] {{}}\n[pve03] {HOOK_FAILED}\n{REMOTE}", HOOK_FAILED),
    "vzdump's hook fails": (
        backup("INFO: {}", error="command '/root/rsync backup-end stop 130' failed: exit code 1"),
        "backup-end",
    ),
    "tar fails after it": (backup("INFO: {}", DENIED), DENIED),
    "LXC's hook": (
        (DATA / "start-container-debug.log").read_text().replace("the share /opt/software is not mounted", "{}"),
        "Failed to run lxc.hook.pre-start",
    ),
}


@pytest.mark.parametrize("printed", PRINTED)
@pytest.mark.parametrize(("log", "cause"), LOGS.values(), ids=LOGS)
def test_task_error_leaves_out_the_hooks_output(tmp_path, log, cause, printed):
    errors = read_logs(tmp_path, log.replace("INFO: INFO: ", "INFO: ").replace("{}", printed)).by_upid[TASK.upid]
    assert SECRET not in repr(errors)
    assert cause in errors.cause


@pytest.mark.parametrize("name", sorted(name for name in RECORDED if "hook" not in name and "join" not in name))
def test_ordinary_cause_stays(tmp_path, name):
    logs = read_logs(tmp_path, (DATA / f"{name}.log").read_text())
    assert logs.by_upid[TASK.upid].cause == RECORDED[name]
    assert not logs.with_hook_output


def failed(output, exit_code=255):
    return StepRun(0, Progress.FAILED, exit=exit_code, output=output)


def run_failing_start(folder, script, output, *arguments):
    """Run a real script against a `qm` whose start prints `output` and fails."""
    (folder / "output").write_text(output)
    (folder / "qm").write_text(f'#!/bin/sh\n[ "$1" != start ] || cat {folder}/output >&2\nexit 255\n')
    (folder / "qm").chmod(0o755)
    argv = ("sh", "-c", script, "start", "qm", "100", *arguments)
    env = {"PATH": f"{folder}:/usr/bin:/bin"}
    done = subprocess.run(argv, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False, env=env)
    return Step(verbatim("Start"), NodeName("pve01"), argv), done.stdout


@pytest.mark.parametrize("printed", PRINTED)
@pytest.mark.parametrize(("end", "cause"), [(HOOK_FAILED, HOOK_FAILED), (f"{QEMU}\n{QEMU_FAILED}", QEMU)])
def test_failed_start_is_quoted_without_the_hooks_output(tmp_path, printed, end, cause):
    step, output = run_failing_start(tmp_path, guest_scripts.START, f"{printed}\n{end}\n")
    assert SECRET in output  # for Full plan
    for stored in (output, with_first_error_last(output + "." * 40_000 + f"\n{output}")):
        quotable = quotable_output(step, failed(stored))
        assert SECRET not in quotable
        assert cause in first_error(quotable)

    note = tmp_path / "note"
    run_failing_start(tmp_path, recover_scripts.START, f"{printed}\n{end}\n", str(note), "pending", "0", "")
    assert SECRET not in note.read_text()
    assert cause in note.read_text()


OF_OTHER_TASKS = [
    f"2027-01-01 10:00:00 starting migration of VM 5\n2027-01-01 10:00:01 ERROR: {SECRET} failed",
    f"INFO: Starting Backup of VM 5 (qemu)\nERROR: Backup of VM 5 failed - {SECRET}",
]
OF_A_START = [f"kvm: cannot use {SECRET}", f"start failed: {SECRET}", f"hookscript error for 5 on pre-start: {SECRET}"]


@pytest.mark.parametrize(
    ("printed", "end", "cause"),
    [
        *((printed, HOOK_FAILED, HOOK_FAILED) for printed in (*OF_OTHER_TASKS, *OF_A_START)),
        *((printed, f"{QEMU}\n{QEMU_FAILED}", QEMU) for printed in OF_OTHER_TASKS),
    ],
)
def test_the_final_error_rules_out_lines_that_imitate_proxmox(tmp_path, printed, end, cause):
    *earlier, last = end.splitlines()
    errors = read_logs(tmp_path, "\n".join([printed, *earlier, f"TASK ERROR: {last}"])).by_upid[TASK.upid]
    step, output = run_failing_start(tmp_path, guest_scripts.START, f"{printed}\n{end}\n")
    note = tmp_path / "note"
    run_failing_start(tmp_path, recover_scripts.START, f"{printed}\n{end}\n", str(note), "pending", "0", "")
    for quote in (repr(errors), quotable_output(step, failed(output)), note.read_text()):
        assert SECRET not in quote
        assert cause.partition("'")[0] in quote


@pytest.mark.parametrize("exit_code", [None, 0])
def test_the_last_line_is_the_hooks_unless_the_command_printed_an_error(exit_code):
    step = Step(NodeName("pve01"), verbatim("Stop"), ("qm", "shutdown", "100"))
    assert not quotable_output(step, failed(f"logging in with {SECRET}\n", exit_code))


def test_only_a_command_that_runs_hooks_loses_lines():
    output = "the pool is gone\ncommand 'x' failed: exit code 1"
    steps = [Step(verbatim("Run"), NodeName("pve01"), ("qm", verb, "100")) for verb in ("unlock", "start")]
    quotes = [last_message(quotable_output(step, failed(output))) for step in steps]
    assert quotes == [find_cause(output), "command 'x' failed: exit code 1"]


@pytest.mark.parametrize("line", [f"cannot use {SECRET}", f"kvm: -fw_cfg name=opt/key,string={SECRET}: invalid"])
def test_the_prefix_of_an_incoming_qemu_reveals_nothing_more(tmp_path, line):
    plain, incoming = (
        read_logs(tmp_path, redact_log(f"{prefix}{line}\nTASK ERROR: {QEMU_FAILED}")).by_upid[TASK.upid]
        for prefix in ("", "QEMU: ")
    )
    assert SECRET not in repr(plain)
    assert SECRET not in repr(incoming)
