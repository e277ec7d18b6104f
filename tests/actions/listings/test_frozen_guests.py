"""A guest's details during and after a snapshot or backup."""

import time
from dataclasses import replace

import pytest

from bot.cluster.backups.listing import NAME as LISTING
from bot.cluster.pve.guests.freeze import FreezeLogs
from bot.cluster.pve.tasks.history import DIRECTORY, TaskHistory
from bot.core.action import Severity
from tests.actions.listings.guest_details_helpers import (
    ADDRESSES,
    SAMPLE,
    SNAPSHOTS,
    ScriptedNodes,
    changed,
    guest,
    printing,
    shown,
)
from tests.cluster.pve.helpers import THAW, recorded_log, timeout
from tests.support.in_process import run

FROZEN, MAYBE = "guest.frozen", "guest.may-be-frozen"
ANSWERS = 'agent {"return": []}'
NOT_THAWED = ("qmsnapshot:131", "OK", recorded_log("thaw-timeout"))
BACKUP_LOG = f"INFO: Starting Backup of VM 131 (qemu)\nERROR: {timeout('fsfreeze-thaw')}"


def with_tasks(tasks, state=SAMPLE, **answers):
    """Give the nodes these tasks of the last minute, oldest first. One without a status is running."""
    index = logs = ""
    for at_s, (name, status, log) in enumerate(tasks, int(time.time()) - 60):
        upid = f"UPID:{SAMPLE.layout.nodes[2]}:00000001:00000001:{at_s:08X}:{name}:root@pam:"
        index += f"{upid} {at_s:08X} {status}\n" if status else f"{upid} 0\n"
        logs += "".join(f"{DIRECTORY}/0/{upid}:{line}\n" for line in log.splitlines())
    return ScriptedNodes(
        state, **{TaskHistory.ARGV[2]: printing(index), FreezeLogs.argv(())[2]: printing(logs)}, **answers
    )


def freeze_codes(result):
    return [code for code in result.codes if code in {THAW, FROZEN, MAYBE}]


@pytest.mark.parametrize(
    ("agent", "tasks", "codes"),
    [
        ("frozen", [], [FROZEN]),
        ("frozen", [NOT_THAWED], [THAW]),
        ("frozen", [("qmclone:131", "", "")], []),
        ("frozen", [NOT_THAWED, ("qmsnapshot:131", "", "")], []),
        ("frozen", [("vzdump:", "", "INFO: Starting Backup of VM 133 (qemu)")], [FROZEN]),
        ("no-answer", [], []),
        ("no-answer", [NOT_THAWED], [THAW]),
        ("no-answer", [("vzdump:", "OK", BACKUP_LOG)], [THAW]),
        ("no-answer", [("vzdump:", "OK", BACKUP_LOG.replace("131", "133"))], []),
        ("no-answer", [NOT_THAWED, ("qmsnapshot:131", "OK", recorded_log("agent-stopped"))], [THAW]),
        ("no-answer", [NOT_THAWED, ("qmsnapshot:131", "OK", "saving VM state and RAM using storage 'a'")], [THAW]),
        ("no-answer", [NOT_THAWED, ("vzdump:", "OK", "INFO: Starting Backup of VM 133 (qemu)")], [THAW]),
        ("no-answer", [NOT_THAWED, ("qmreboot:131", "VM quit/powerdown failed", "")], [THAW]),
        ("no-answer", [NOT_THAWED, ("qmreset:131", "OK", "")], []),
        ("no-answer", [NOT_THAWED, ("qmsnapshot:131", "OK", "")], []),
        ("busy", [NOT_THAWED], [MAYBE]),
        ("refused", [NOT_THAWED], []),
        (ANSWERS, [NOT_THAWED], []),
    ],
)
def test_agent_and_logs_tell_whether_a_vm_was_left_frozen(agent, tasks, codes):
    result = run(with_tasks(tasks, **{ADDRESSES: printing(agent)}), "guests wiki")
    assert freeze_codes(result) == codes
    assert (result.report.level is Severity.BAD) is (codes in ([THAW], [FROZEN]))
    assert ("guest thaw 131" in result.text) is bool(codes)
    has_button = any(finding.command == "guest thaw 131" for finding in result.findings)
    assert has_button is (agent == "frozen" and bool(codes))
    can_reboot = any("guest reboot" in button.line for button in result.report.buttons)
    assert can_reboot is (result.report.level is not Severity.BAD)


@pytest.mark.parametrize(
    ("log", "agent", "codes", "queries"),
    [(BACKUP_LOG, "frozen", [THAW], 1), (BACKUP_LOG, ANSWERS, [], 1), ("", "frozen", [], 0)],
)
def test_agent_is_asked_during_a_backup_only_after_its_thaw_failed(log, agent, codes, queries):
    nodes = with_tasks([("vzdump:131", "", log)], changed(locks=((131, "backup"),)), **{ADDRESSES: printing(agent)})
    assert (freeze_codes(run(nodes, "guests wiki")), nodes.count(ADDRESSES)) == (codes, queries)


@pytest.mark.parametrize(("lock", "task"), [("backup", "vzdump:131"), ("snapshot", "qmsnapshot:131")])
def test_lock_of_a_killed_task_does_not_hide_the_freeze(lock, task):
    nodes = with_tasks(
        [(task, "unexpected status", "")], changed(locks=((131, lock),)), **{ADDRESSES: printing("frozen")}
    )
    assert run(nodes, "guests wiki").finding(FROZEN).command == "guest thaw 131"


def test_freeze_that_begins_during_the_command_is_no_problem():
    nodes = with_tasks([], **{ADDRESSES: printing("frozen")})
    nodes.edits = ((SNAPSHOTS, "cores:", "lock: backup\ncores:"),)
    assert freeze_codes(run(nodes, "guests wiki")) == []


def test_container_cannot_be_asked():
    nodes = with_tasks([("vzsnapshot:111", "OK", "command failed: Connection timed out")])
    assert freeze_codes(run(nodes, "guests dns1")) == [THAW]


@pytest.mark.parametrize(
    ("status", "locks", "state"),
    [("OK", (), "running"), ("", ((131, "snapshot"),), "save-vm"), ("unexpected status", (), "save-vm")],
)
def test_published_state_outlasts_a_snapshot(status, locks, state):
    nodes = with_tasks([("qmsnapshot:131", status, "")], changed(locks=locks))
    nodes.edits = ((".rrd", "wiki:running", "wiki:save-vm"),)
    result = run(nodes, "guests wiki")
    assert guest(result)["state"] == state
    assert any("guest shutdown" in button.line for button in result.report.buttons) is (state == "running")


@pytest.mark.parametrize(
    ("age_s", "task", "value"),
    [
        (660, "aptupdate:", "unknown"),
        (120, "vzdump:131", "unknown"),
        (120, "vzdump:133", "none"),
        (10, "vzdump:131", "none"),
    ],
)
def test_outdated_listing_does_not_show_that_there_is_no_backup(age_s, task, value):
    def cached(call):
        return replace(printing("")(call), sent_at_us=int(time.time() - age_s) * 10**6)

    result = run(with_tasks([(task, "OK", "")], **{LISTING: cached}), "guests wiki")
    assert shown(result, "Last good backup").split()[0] == value
    assert guest(result)["last_backup_unknown"] is (value == "unknown")
