"""Freezes and thaws in task logs. Lines that are not recorded follow the sources that the module cites."""

import re

import pytest

from bot.cluster.pve.guests.freeze import FREEZE_LINES, THAW_TROUBLE, check_freeze
from bot.cluster.pve.guests.index import GuestEntry
from tests.cluster.pve.helpers import DISABLED, FREEZE, NO_AGENT, THAW, recorded_log, timeout

VM, CONTAINER = GuestEntry(100, "qemu", "pve01"), GuestEntry(100, "lxc", "pve01")
THAWING = "INFO: issuing guest-agent 'fs-thaw' command\n"
HOOK = "child process has failed to execute fsfreeze hook: exit status 1"


CASES = {
    "slow": (recorded_log("slow"), []),
    "agent stopped": (recorded_log("agent-stopped"), [FREEZE]),
    "hook": (recorded_log("hook-failed"), [FREEZE]),
    "backup hook": (recorded_log("backup-hook-failed"), [FREEZE]),
    "other guest": (recorded_log("backup-hook-failed").replace("VM 100", "VM 1000"), []),
    "thaw": (recorded_log("thaw-timeout"), [THAW]),
    "backup without socket": (recorded_log("backup-no-socket"), [THAW]),
    "no monitor": ("INFO: resuming VM again\nERROR: unable to open monitor socket", []),
    "no agent": (NO_AGENT, [DISABLED]),
    "already frozen": ("skipping guest filesystem freeze - already frozen", [THAW]),
    "status unread": (f"unable to check guest fs freeze status - {timeout('fsfreeze-status')}", []),
    "freeze hung": ("querying status after freezing guest fs failed - timeout after 60 minutes", [FREEZE]),
    "thaw refused": (f"{THAWING}ERROR: Agent error: failed to open mtab file", [THAW]),
    "thaw blocked": (f"{THAWING}ERROR: Agent error: Command guest-fsfreeze-thaw has been disabled", [THAW]),
    "both blocked": (
        (
            "ERROR: unable to freeze guest fs - Command guest-fsfreeze-freeze has been disabled\n"
            f"{THAWING}ERROR: Agent error: Command guest-fsfreeze-thaw has been disabled"
        ),
        [FREEZE],
    ),
    "both hooks": (f"ERROR: unable to freeze guest fs - {HOOK}\n{THAWING}ERROR: Agent error: {HOOK}", [FREEZE]),
    "windows": (f"{THAWING}ERROR: Agent error: couldn't hold writes: fsfreeze is limited up to 10 seconds", [FREEZE]),
    "other error": (f"{THAWING}ERROR: VM 100 qmp command 'backup' failed - got timeout", []),
    "vm died": ("guest-fsfreeze-thaw problems - VM 100 not running", []),
    "8 agent stopped": (f"QEMU Guest Agent is not running - {timeout('ping')}", [FREEZE]),
    "8 freeze": (f"guest-fsfreeze-freeze problems - {timeout('fsfreeze-freeze')}", [FREEZE]),
    "8 backup skips": ("INFO: skipping guest-agent 'fs-freeze', agent configured but not running?", [FREEZE]),
    "8 backup option": ("INFO: skipping guest-agent 'fs-freeze', disabled in VM options", [DISABLED]),
    "8 backup": (f"ERROR: {timeout('fsfreeze-freeze')}\n{THAWING}ERROR: {timeout('fsfreeze-thaw')}", [THAW, FREEZE]),
    "notes": ("INFO: starting new backup job: vzdump 100 --notes-template 'unable to freeze guest fs'", []),
    "mount point": (
        "fsfreeze '/proc/7/root//' failed - Input/output error\nfsthaw '/proc/7/root//' failed - Invalid argument",
        [FREEZE],
    ),
    "container not frozen": ("snapshot create failed: starting cleanup\ncommand failed: Connection timed out", []),
}


@pytest.mark.parametrize(("log", "codes"), CASES.values(), ids=CASES)
def test_whole_and_filtered_log_give_the_same_findings(log, codes):
    filtered = "\n".join(line for line in log.splitlines() if re.search(FREEZE_LINES, line))
    for text in (log, filtered):
        assert [finding.code for finding in check_freeze(text, VM, has_copy=True)] == codes
    if THAW in codes:
        assert re.search(THAW_TROUBLE, log), "the watch would skip this log"


@pytest.mark.parametrize(
    ("guest", "line", "remedy"),
    [
        (VM, timeout("fsfreeze-thaw"), "guest thaw 100"),
        (CONTAINER, "command failed: Connection timed out", "lxc-unfreeze -n 100"),
        (
            CONTAINER,
            "fsthaw '/proc/7/root//a b' failed - Input/output error",
            "fsfreeze --unfreeze '/proc/7/root//a b'",
        ),
    ],
)
def test_failed_thaw_quotes_the_line_and_has_a_remedy(guest, line, remedy):
    (finding,) = check_freeze(line, guest, has_copy=False)
    assert line in finding.text.render("en")
    assert remedy in finding.text.render("en")
