"""The read and the step of `guest thaw`, run against files, locks and an agent's socket in a temporary directory."""

import fcntl
import json
import os
import re
import socket
import subprocess
import tempfile
import threading
from contextlib import ExitStack, suppress
from pathlib import Path

import pytest

from bot.actions.guest.thaw.scripts import STEP, STEP_NAME, THAW_COMMAND, THAWED_MARKER, GuestFreeze
from tests.cluster.pve.helpers import recorded_log

BACKUP_LOG = recorded_log("backup-ok").replace("900", "100")  # of qemu-server 9.2.26
_SYSTEM_PATHS = "/run/qemu-server|/var/lock/pve-manager|/var/lock/qemu-server|/var/log/pve/tasks"


class Node:
    """Runs VM 100, whose agent is frozen. This process stands in for the worker of each task."""

    def __init__(self, folder, stack):
        self.folder = folder
        self.stack = stack
        self.status = "frozen"
        self.thaw_error = ""
        self.on_status = lambda: None
        self.received = []
        self._listen("qmp")
        listener = self._listen("qga")
        agent = threading.Thread(target=self._serve, args=(listener,))
        agent.start()
        stack.callback(agent.join)
        stack.callback(listener.shutdown, socket.SHUT_RDWR)

    def add_task(self, name, log="", *, is_alive=True):
        since = int(Path("/proc/self/stat").read_text().rpartition(") ")[2].split()[19]) + (not is_alive)
        upid = f"UPID:pve01:{os.getpid():08X}:{since:08X}:6B43608A:{name}:root@pam:"
        (self.folder / "A").mkdir(exist_ok=True)
        (self.folder / "A" / upid).write_text(log)
        with (self.folder / "active").open("a") as active:
            active.write(f"{upid} 0\n")

    def lock(self, name):
        fcntl.flock(self.stack.enter_context((self.folder / name).open("w")), fcntl.LOCK_EX)

    def read(self):
        return self._run(GuestFreeze.argv(100)).stdout.strip()

    def thaw(self):
        return self._run(("sh", "-c", STEP, STEP_NAME, "100"))

    def _run(self, argv):
        argv = [re.sub(_SYSTEM_PATHS, str(self.folder), word) for word in argv]
        return subprocess.run(argv, capture_output=True, text=True, check=False, timeout=30)

    def _listen(self, suffix):
        listener = self.stack.enter_context(socket.socket(socket.AF_UNIX))
        listener.bind(f"{self.folder}/100.{suffix}")
        listener.listen(1)
        return listener

    def _serve(self, listener):
        with suppress(OSError):  # the listener has been shut down
            while True:
                with listener.accept()[0] as client, client.makefile("rb") as lines:
                    for command in map(json.loads, lines):
                        client.sendall(json.dumps(self._answer(command)).encode() + b"\n")

    def _answer(self, command):
        self.received.append(command["execute"])
        if command["execute"] == "guest-sync":
            return {"return": command["arguments"]["id"]}
        if command["execute"] != THAW_COMMAND:
            self.on_status()
            return {"return": self.status}
        if self.thaw_error:
            return {"error": {"desc": self.thaw_error}}
        self.status = "thawed"
        return {"return": 1}


@pytest.fixture
def node():
    # A socket's path has at most 107 bytes.
    with tempfile.TemporaryDirectory() as folder, ExitStack() as stack:
        yield Node(Path(folder), stack)


def log_up_to(words):
    return BACKUP_LOG[: BACKUP_LOG.index("\n", BACKUP_LOG.index(words))]


def assert_thaws(node):
    assert (node.read(), node.status) == ("frozen", "frozen")
    result = node.thaw()
    assert (result.returncode, result.stdout.strip(), node.status) == (0, THAWED_MARKER, "thawed")


def assert_refuses(node, operation):
    assert node.read() == operation
    result = node.thaw()
    assert (result.returncode, node.received) == (1, [])
    assert f"a running {operation} may need the freeze" in result.stderr


def test_thaw_is_confirmed_by_the_agent(node):
    assert_thaws(node)
    assert node.received[-2:] == [THAW_COMMAND, "guest-fsfreeze-status"]


def test_thawed_vm_gets_no_thaw(node):
    node.status = "thawed"
    assert (node.read(), node.thaw().returncode) == ("thawed", 0)
    assert THAW_COMMAND not in node.received


def test_failed_thaw_quotes_the_agent(node):
    node.thaw_error = "Command guest-fsfreeze-thaw has been disabled"
    result = node.thaw()
    assert (result.returncode, result.stdout) == (1, "")
    assert node.thaw_error in result.stderr


@pytest.mark.parametrize(
    ("task", "log", "operation"),
    [
        ("vzdump:100", log_up_to("Starting Backup"), "backup"),
        ("vzdump:100", log_up_to("fs-freeze"), "backup"),
        ("vzdump:", BACKUP_LOG.replace("100", "99") + log_up_to("via QMP"), "backup"),
        ("qmsnapshot:100", "", "snapshot"),
        ("qmclone:100", "", "clone"),
    ],
    ids=["backup before its freeze", "backup in its freeze", "second guest of a job", "snapshot", "clone"],
)
def test_running_task_keeps_its_freeze(node, task, log, operation):
    node.add_task(task, log)
    assert_refuses(node, operation)


@pytest.mark.parametrize(
    ("task", "log"),
    [
        ("vzdump:100", log_up_to("fs-thaw")),
        ("vzdump:100", re.sub(".*'fs-.*\n", "", log_up_to("started backup task"))),
        ("vzdump:", log_up_to("fs-freeze").replace("100", "1000")),
        ("vzdump:", f"{log_up_to('Starting Backup')}\nERROR: Backup of VM 100 failed - VM is locked (backup)"),
        ("vzdump:100", "INFO: trying to get global lock - waiting..."),
        ("qmsnapshot:1000", ""),
    ],
    ids=["after its thaw", "found it frozen", "at another guest", "skipped it", "waiting", "another guest's snapshot"],
)
def test_task_that_needs_no_freeze_is_no_obstacle(node, task, log):
    node.add_task(task, log)
    assert_thaws(node)


def test_dead_task_is_no_obstacle(node):
    node.add_task("vzdump:100", log_up_to("fs-freeze"), is_alive=False)
    assert_thaws(node)


def test_backup_without_a_readable_log_fails_the_step(node):
    node.add_task("vzdump:")
    next((node.folder / "A").iterdir()).unlink()
    assert (node.thaw().returncode != 0, node.received) == (True, [])


@pytest.mark.parametrize(("lock", "operation"), [("pve-migrate-100", "replication"), ("lock-100.conf", "import")])
def test_holder_of_a_lock_keeps_its_freeze(node, lock, operation):
    node.lock(lock)
    assert_refuses(node, operation)


def test_lock_of_a_waiting_shutdown_is_no_obstacle(node):
    (node.folder / "pve-migrate-100").touch()
    node.lock("lock-100.conf")
    node.add_task("qmshutdown:100")
    assert_thaws(node)


def test_freeze_that_begins_before_the_agent_answers_is_kept(node):
    node.on_status = lambda: node.add_task("qmsnapshot:100")
    assert (node.thaw().returncode, node.status) == (1, "frozen")
