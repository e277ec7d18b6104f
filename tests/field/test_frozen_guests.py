"""A guest that a failed thaw left frozen. The read's own script searches the logs, and asks a stand-in for the agent."""

import pytest

from bot.cluster.pve.guests.exits import GuestExits
from bot.services.monitoring.snapshot import issue_keys
from tests.cluster.health.guests.down_helpers import stopped
from tests.cluster.pve.helpers import recorded_log, timeout
from tests.field.journal import logging, run_script, task, write
from tests.field.states import finding_text
from tests.field.stopped_guests_helpers import backup_log, write_log

THAW, FROZEN, MAYBE = "guest.thaw-failed", "guest.frozen", "guest.may-be-frozen"
ANSWERS = 'agent {"return": 1799148751}'
THAW_LINES = ("issuing guest-agent 'fs-freeze' command", "issuing guest-agent 'fs-thaw' command")
FAILED_LOG = f"{backup_log(102, *THAW_LINES)}ERROR: {timeout('fsfreeze-thaw')}\n"
SNAPSHOT = ("qmsnapshot", 102, "OK", recorded_log("thaw-timeout"))
BACKUP = ("vzdump", "", "OK", FAILED_LOG)
GOOD_BACKUP = ("vzdump", "", "OK", backup_log(102, *THAW_LINES))


def after(root, tasks, agent, kind="qemu"):
    """Return the cluster after these tasks, oldest first, and whether the agent was asked."""
    index = ""
    for number, (type_, vmid, status, log) in enumerate(tasks):
        index += write_log(root, task(type_, vmid, 900 - 60 * number, status), log)
    folder, cgroup = ("lxc", "lxc/102/ns") if kind == "lxc" else ("qemu-server", "qemu.slice/102.scope")
    write(root, {"var/log/pve/tasks/index": index, f"etc/pve/local/{folder}/102.conf": ""})
    (root / "sys/fs/cgroup" / cgroup).mkdir(parents=True)
    logging(GuestExits, root)
    stand_in = f'open my $mark, ">", "{root}/asked-$ARGV[-1]"; print q({agent})'
    output = run_script((*GuestExits.ARGV[:-1], stand_in), root)
    answer = {" ".join(GuestExits.ARGV): [output.exit, output.stdout, output.stderr]}
    return stopped(kind, "running").set("commands", answer, ["pve02"]), (root / "asked-102").exists()


@pytest.mark.parametrize("line", ["status", "diagnose", "guests"])
def test_failed_thaw_is_a_problem_with_an_alert(tmp_path, line):
    state, _ = after(tmp_path, [BACKUP], "frozen")
    finding = state.run(line).finding(THAW)
    assert finding.command == "guest thaw 102"
    assert "qm guest cmd" not in finding_text(finding)
    assert issue_keys(finding) == ["guest-frozen pve02 102"]


@pytest.mark.parametrize(
    ("tasks", "agent", "alarms", "is_asked"),
    [
        ([SNAPSHOT], "no-answer", [THAW], True),
        ([SNAPSHOT], ANSWERS, [], True),
        ([SNAPSHOT], "no-agent", [], True),
        ([("vzdump", 102, "", FAILED_LOG)], "frozen", [THAW], True),
        ([BACKUP, ("vzdump", "", "OK", backup_log(104, *THAW_LINES))], "frozen", [THAW], True),
        ([BACKUP, ("qmsnapshot", 102, "OK", recorded_log("agent-stopped"))], "no-answer", [THAW], True),
        ([BACKUP, ("vzdump", "", "", backup_log(102))], "frozen", [MAYBE], False),
        ([("qmsnapshot", 102, "received interrupt", "")], "frozen", [FROZEN], True),
        (
            [("vzdump", 102, "got unexpected control message:  ", "INFO: Starting Backup of VM 102 (qemu)")],
            "frozen",
            [FROZEN],
            True,
        ),
        ([("qmsnapshot", 102, "received interrupt", "")], "no-answer", [], True),
        ([("qmsnapshot", 102, "snapshot name 'a' already used", "")], "frozen", [], False),
        ([GOOD_BACKUP], "frozen", [], False),
        ([BACKUP, GOOD_BACKUP], "no-answer", [], False),
        ([BACKUP, ("qmreset", 102, "OK", "")], "no-answer", [], False),
        ([("vzdump", "", "OK", FAILED_LOG.replace("VM 102", "VM 104") + backup_log(102))], "frozen", [], False),
    ],
)
def test_agent_is_asked_only_after_trouble_and_has_the_last_word(tmp_path, tasks, agent, alarms, is_asked):
    state, was_asked = after(tmp_path, tasks, agent)
    assert (state.run("status").alarms, was_asked) == (alarms, is_asked)


def test_container_alerts_on_its_log_alone(tmp_path):
    state, was_asked = after(tmp_path, [("vzsnapshot", 102, "OK", "command failed: Connection timed out\n")], "", "lxc")
    status = state.run("status")
    assert (status.alarms, was_asked) == ([THAW], False)
    assert issue_keys(status.finding(THAW)) == ["guest-frozen pve02 102"]
