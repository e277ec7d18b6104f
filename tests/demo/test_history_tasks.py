"""Proxmox's tasks in `history`, from the slash command to the nodes and back."""

import json
import sqlite3
from contextlib import closing

import pytest

from tests.demo.demo_process import running_demo
from tests.demo.request_cards import OPS, blocks_text, is_public, messages, until

pytestmark = pytest.mark.integration

STOP = "Stop of VM 101: dana@pve"


@pytest.fixture(scope="module")
def demo(tmp_path_factory):
    with running_demo(tmp_path_factory.mktemp("demo")) as running:
        yield running


def ask(demo, line):
    """Return the message with the stored rows, and the one with the tasks."""
    earlier = len(messages(demo))
    demo.sim("slash", user="U0ALICE", channel=OPS, text=line, wait_s=0)

    def is_answer(message):
        return (line if is_public(message) else "tasks") in blocks_text(message["blocks"])

    def find_both():
        replies = [message for message in messages(demo)[earlier:] if is_answer(message)]
        return replies if len(replies) == 2 else None

    return until(find_both, lambda: f"no tasks follow `{line}`")


@pytest.mark.parametrize(
    "line", ["history 101", "who stopped vm 101?", "who stopped qemu101?", "history pve01 --public"]
)
def test_tasks_follow_in_private_and_are_not_stored(demo, line):
    stored, tasks = ask(demo, line)
    assert "dana" not in blocks_text(stored["blocks"])
    assert blocks_text(tasks["blocks"]).count(STOP) == 1
    assert "The tasks on pve04 are missing" in blocks_text(tasks["blocks"]).replace(" (pve-prod)", "")
    assert not is_public(tasks)
    assert ("only to you" in blocks_text(stored["blocks"])) != is_public(stored)
    (database,) = demo.folder.glob("*.db")
    with closing(sqlite3.connect(database)) as connection:
        assert not [statement for statement in connection.iterdump() if "dana@pve" in statement]


def test_shell_reads_tasks_only_with_flag(demo):
    def history(*options):
        return demo.shell("history", "101", *options).stdout

    assert "proxmox_tasks" not in json.loads(history("--json"))
    answer = json.loads(history("--json", "--tasks"))
    assert answer["rows"] == []
    assert [(row["operation"], row["user"]) for row in answer["proxmox_tasks"]["rows"]] == [("stop", "dana@pve")]
    assert answer["proxmox_tasks"]["clusters"]["pve-prod"]["unread_nodes"] == ["pve04"]
    assert "dana@pve" in history("--tasks")
