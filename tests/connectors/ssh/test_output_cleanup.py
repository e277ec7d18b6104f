"""start_step.sh deletes the expired output of earlier steps, and nothing else."""

import os
import shutil
import time

import pytest

from bot.connectors.ssh import step_unit
from bot.core.step_ticket import NODE_STATE_DIR, StepTicket
from tests.support.script_sandbox import Sandbox

SYSTEMCTL = "case $3 in *running*) echo ActiveState=activating ;; *) echo ActiveState=inactive ;; esac"
STEP_FILES = ("guard", "run", "spent/x", "out", "err")


@pytest.fixture
def node(tmp_path):
    sandbox = Sandbox(tmp_path, {}, {"systemctl": SYSTEMCTL, "systemd-run": ""})
    for tool in ("find", "wc"):
        sandbox.path(f"/bin/{tool}").symlink_to(shutil.which(tool))
    return sandbox


def add(node, age_days, *names):
    for name in names:
        node.write(f"{NODE_STATE_DIR}/{name}", "text")
        at_s = time.time() - age_days * 86400
        os.utime(node.path(f"{NODE_STATE_DIR}/{name}"), (at_s, at_s))


def add_step(node, age_days, ticket, *suffixes):
    add(node, age_days, *(f"{ticket}.{suffix}" for suffix in (*STEP_FILES, *suffixes)))


def start_step(node):
    """Return the files that the start has deleted."""
    before = node.files(NODE_STATE_DIR)
    argv, _stdin = step_unit.start_command(StepTicket("new-0", "pve01", ("true",), "", 60, "", 0))
    result = node.run((*argv[:5], "0", "0", "0", "systemd-run"))
    assert (result.exit, result.stderr, node.calls[-1]) == (0, "", "systemd-run ")
    return before - node.files(NODE_STATE_DIR)


def test_only_the_old_output_of_ended_steps_is_deleted(node):
    add_step(node, 90.1, "old-0", "result")
    add_step(node, 90.1, "crashed-0")
    add_step(node, 90.1, "running-0")
    add_step(node, 89.9, "recent-0", "result")
    add(node, 400, "backup-1/etc-pve/a-0.out", "ca-1.tar", "corosync.conf-1", "link-test")
    assert start_step(node) == {"old-0.out", "old-0.err", "crashed-0.out", "crashed-0.err"}


def test_output_without_a_result_stays_if_systemd_does_not_answer(node):
    add_step(node, 100, "crashed-0")
    node.stand_in("systemctl", "echo 'Failed to connect to bus' >&2; exit 1")
    assert start_step(node) == set()


def test_a_failed_cleanup_does_not_cost_the_step(node):
    add_step(node, 100, "old-0", "result")
    node.stand_in("xargs", "echo 'Read-only file system' >&2; exit 123")
    assert start_step(node) == set()
