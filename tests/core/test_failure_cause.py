"""The cause of a failure is the same line in a task's log and on a card."""

import pytest

from bot.approvals.step_output import first_error, last_message
from bot.core.output.failure_cause import find_cause
from tests.core.failure_cause_helpers import DATA, RECORDED, REMOTE, STARTING, TASK, backup, read_logs

BRIDGE = "[pve03] bridge 'vmbr7' does not exist"
LONG = f"command 'set -o pipefail && tar cpf - {'--option ' * 40}./' failed"
REPORTED = [
    (f"{STARTING}\n2026-12-26 08:00:02 {BRIDGE}\n{REMOTE}", BRIDGE),
    (
        (
            f"{STARTING}\n{BRIDGE}\n[pve03] kvm: -netdev type=tap: network script pve-bridge failed with status 512\n"
            f"[pve03] start failed: QEMU exited with code 1\n{REMOTE}"
        ),
        BRIDGE,
    ),
    (f"{STARTING}\n[pve03] storage 'nas' is not online\n{REMOTE}", "[pve03] storage 'nas' is not online"),
    (f"{STARTING}\n{REMOTE}", "online migrate failure - remote command failed with exit code 255"),
    (f"INFO: creating vzdump archive 'a'\nERROR: {LONG}: exit code 2", "command 'tar' failed: exit code 2"),
    (f"TASK ERROR: {LONG}: got timeout", "command 'tar' failed: got timeout"),
    (
        f"{STARTING}\nERROR: no route:\nERROR: a\nERROR: b\nERROR: migration aborted (duration 00:00:01)",
        "no route: a b",
    ),
    ("TASK ERROR: no lease: pool empty at /usr/share/perl5/PVE/A.pm line 7, <GEN2> line 1. ", "no lease: pool empty"),
    (
        "Error: no key\n/etc/keys is empty\nTASK ERROR: start failed: QEMU exited with code 1",
        "Error: no key; /etc/keys is empty",
    ),
    ("an earlier step failed\nTASK ERROR: VM is locked (backup)", "VM is locked (backup)"),
    (
        (
            "the share is full\nrun_buffer: 571 Script exited with status 1\n"
            'lxc_init: 845 Failed to run lxc.hook.pre-start for container "200"\n'
            '__lxc_start: 2034 Failed to initialize container "200"\n'
            "TASK ERROR: startup for container '200' failed"
        ),
        "the share is full; Script exited with status 1; Failed to run lxc.hook.pre-start · startup for container '200' failed",
    ),
]


def read_log(folder, log):
    return read_logs(folder, log).reveal_hook_output().by_upid[TASK.upid]


@pytest.mark.parametrize(
    ("log", "cause"),
    [
        *(pytest.param((DATA / f"{name}.log").read_text(), cause, id=name) for name, cause in RECORDED.items()),
        *REPORTED,
    ],
)
def test_cause_of_a_failed_task(tmp_path, log, cause):
    assert find_cause(log) == read_log(tmp_path, log).cause == cause
    assert cause in first_error(log)
    assert "…" not in first_error(log)


def test_each_guest_of_a_backup_job_has_its_own_cause(tmp_path):
    names = ("backup-storage-full", "vzdump")
    errors = read_log(tmp_path, "".join((DATA / f"{name}.log").read_text() for name in names))
    assert errors.failed_backups == {200: RECORDED[names[0]], 201: "CT is locked (snapshot)"}


@pytest.mark.parametrize(
    ("output", "cause"),
    [
        (
            "Unknown option: nope\n400 unable to parse option\npvesh get <api_path> [OPTIONS] [FORMAT_OPTIONS]\n",
            "Unknown option: nope",
        ),
        (
            "400 Parameter verification failed.\nsnapname: invalid format\n\nqm snapshot <vmid> <snapname> [OPTIONS]\n",
            "snapname: invalid format",
        ),
        ("400 not enough arguments\nqm migrate <vmid> <target> [OPTIONS]\n", "400 not enough arguments"),
        ("no command\nUSAGE: pvecm <COMMAND> [ARGS] [OPTIONS]\n\n       pvecm qdevice remove \n", "no command"),
        ("QEMU: kvm: -m 1: too little\nstart failed: QEMU exited with code 1\n", "QEMU: kvm: -m 1: too little"),
        ("kvm: cannot set up guest memory\nstart failed: QEMU exited with code 1\n", "kvm: cannot set up guest memory"),
        ("", ""),
    ],
)
def test_cause_of_a_failed_command(output, cause):
    assert find_cause(output) == last_message(output) == cause


@pytest.mark.parametrize(
    ("name", "reason", "error"),
    [
        ("backup-unreadable", "tar: ./srv/6f: Cannot open: Permission denied (and 6 more like it)", "'tar' failed"),
        ("backup-job-hook", "Failed to create file system for cloud:/backups", "'/root/q910/job job-end' failed"),
        ("start-container-debug", "produced output: the share /opt/software is not mounted; Script", "startup for"),
    ],
)
def test_recorded_reason_is_quoted_beside_the_error(name, reason, error):
    reasons, own_error = find_cause((DATA / f"{name}.log").read_text()).split(" · ")
    assert reason in reasons
    assert error in own_error


def test_long_error_keeps_both_ends():
    cause = find_cause(f"TASK ERROR: unable to restore {'a/' * 300} - permission denied")
    assert cause.startswith("unable to restore")
    assert cause.endswith("permission denied")
    assert len(cause) <= 480


def test_failed_freeze_is_not_the_cause_of_a_failed_backup():
    log = "ERROR: unable to freeze guest fs - timeout\nERROR: vma_queue_write: write error - No space left on device\n"
    assert find_cause(log) == "vma_queue_write: write error - No space left on device"


CLEANUP = [
    *(f"{percent}% (1.0 GiB of 9.0 GiB) in {percent}s, read: 1 MiB/s" for percent in range(100)),
    "Total bytes written: 9126805504 (8.5GiB, 110MiB/s)",
    "cleanup temporary 'vzdump' snapshot",
    '  Logical volume "snap_vm-130-disk-0_vzdump" successfully removed.',
]
TAR_FAILED = "Backup of VM 130 failed - command 'tar' failed: exit code 2"
DENIED = [f"tar: ./srv/my files/{number:x}x: Cannot open: Permission denied" for number in range(5000)]
RSYNC = 'rsync: [sender] send_files failed to open "/proc/473/root/srv/a": Permission denied (13)'
RSYNC_SUMMARY = "rsync error: some files/attrs were not transferred (see previous errors) (code 23) at main.c(1338)"
HOOK_FAILED = "command '/root/h backup-end stop 130' failed: exit code 1"
IN_WHOLE_PART = {
    "counted": (backup(*DENIED[:40], *CLEANUP), f"{DENIED[0]} (and 39 more like it) · {TAR_FAILED}"),
    "countless": (backup(*DENIED, *CLEANUP), f"{DENIED[0]} (and at least 100 more like it) · {TAR_FAILED}"),
    "summary marked as an error": (
        backup(RSYNC, *CLEANUP, RSYNC_SUMMARY, "resume vm", error="command 'rsync' failed: exit code 23"),
        f"{RSYNC} · Backup of VM 130 failed - command 'rsync' failed: exit code 23",
    ),
    "survived complaint": (
        backup("curl: (6) Could not resolve host: ping.example", "creating archive", DENIED[0], *CLEANUP),
        f"curl: (6) Could not resolve host: ping.example; {DENIED[0]} · {TAR_FAILED}",
    ),
    "no word of complaint": (
        backup("tar: ./db: File shrank by 4096 bytes; padding with zeros", *CLEANUP[-3:]),
        f"tar: ./db: File shrank by 4096 bytes; padding with zeros · {TAR_FAILED}",
    ),
    "script's own label": (
        backup("INFO: ERROR: no lease", "leaving", error=HOOK_FAILED).replace("INFO: INFO: ", "INFO: "),
        f"no lease · Backup of VM 130 failed - {HOOK_FAILED}",
    ),
    "shell": (
        backup("/root/h: line 3: rclone: command not found", error=HOOK_FAILED),
        f"/root/h: line 3: rclone: command not found · Backup of VM 130 failed - {HOOK_FAILED}",
    ),
    "only words": (
        backup(
            "CT Name: error",
            "mode failure - some volumes do not support snapshots",
            "including mount point mp0 ('/srv/failed') in backup",
            "WARN: unable to add notes",
            "checked 12 files, 0 failed",
            *CLEANUP,
        ),
        TAR_FAILED,
    ),
    "another guest's complaints": (
        (
            "INFO: Starting Backup of VM 129 (lxc)\nINFO: Error: no previous manifest\n"
            f"INFO: Finished Backup of VM 129 (00:00:01)\n{backup(*CLEANUP)}"
        ),
        TAR_FAILED,
    ),
    "migration": (
        f"{STARTING}\n{BRIDGE}\n" + "drive-scsi0: transferred 1.0 GiB of 9.0 GiB\n" * 50 + REMOTE,
        f"{BRIDGE} · online migrate failure - remote command failed with exit code 255",
    ),
    "start": (
        "cannot reach lic01\n"
        + "".join(f"tried {name}\n" for name in "abcdefghijklmn")
        + "TASK ERROR: hookscript error x",
        "cannot reach lic01; tried l; tried m; tried n · hookscript error x",
    ),
    "short log with a warning": (
        (
            '  Logical volume "vm-100-disk-0" successfully removed.\n  WARNING: Thin pool pve/data is out of data space.\n\n'
            "TASK ERROR: lvm rollback 'pve/snap_vm-100-disk-0_pre' error: Cannot create new thin volume"
        ),
        (
            "WARNING: Thin pool pve/data is out of data space. · "
            "lvm rollback 'pve/snap_vm-100-disk-0_pre' error: Cannot create new thin volume"
        ),
    ),
}


@pytest.mark.parametrize(("log", "cause"), IN_WHOLE_PART.values(), ids=IN_WHOLE_PART)
def test_reason_is_found_in_the_guests_whole_part(tmp_path, log, cause):
    assert find_cause(log) == read_log(tmp_path, log).cause == cause


def test_complaints_stay_with_their_guest(tmp_path):
    log = backup(DENIED[0], *CLEANUP) + "INFO: Error: the hook for the abort failed\n" + backup(*CLEANUP, vmid=131)
    log += "INFO: cannot notify\nERROR: Backup of VM 999 failed - unable to find VM '999'\n"
    error = "command 'tar' failed: exit code 2"
    assert read_log(tmp_path, log).failed_backups == {
        130: f"{DENIED[0]} · {error}",
        131: error,
        999: "unable to find VM '999'",
    }


@pytest.mark.parametrize(
    "notes",
    [
        "INFO: starting new backup job: vzdump 130 --notes-template 'it'\\''s\nINFO: if login failed: hunter2\nINFO: '",
        "update VM 130: -description a\n" + "b\n" * 50 + "if login failed: hunter2",
    ],
)
def test_notes_are_no_complaint(tmp_path, notes):
    log = "\n".join((notes, *CLEANUP, "ERROR: Backup job failed - command '/root/h job-start' failed: exit code 1"))
    assert "hunter2" not in read_log(tmp_path, log).cause
