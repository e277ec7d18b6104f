"""Reads of a node whose /etc/pve hangs. The node is a stand-in for the connection, on which 20 s take 0.4 s."""

import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from pathlib import Path

import pytest

from bot.actions.logs.journal import Journal
from bot.cluster.backups.listing import BackupListings
from bot.cluster.host.daemon_probe import DaemonProbe
from bot.cluster.pve.config_digest import ConfigDigest
from bot.cluster.pve.members import Members
from bot.cluster.pve.resources import Resources
from bot.cluster.pveceph.health import CephStatus
from bot.cluster.pveceph.maps import CephOsdMap
from bot.cluster.quorum.quorumtool import Quorum
from bot.connectors.ssh import messages, nodes, pmxcfs_gate
from bot.connectors.ssh.cache import ReadCache
from bot.connectors.ssh.login import Login
from bot.connectors.ssh.pmxcfs_gate import SkippedReadError
from bot.core.action import CommandResult, RemoteCommand
from tests.connectors.ssh.sshd import PVE01, until

SCALE = 0.02
LOGIN = Login("pve01", 22, "root", Path("key"))
KEYS = ("cat", "/root/.ssh/authorized_keys")
LISTING = BackupListings.argv(PVE01, "nfs")
FILES_AND_API = (Members.ARGV, Resources.ARGV, KEYS)
SCRIPTS = (ConfigDigest.ARGV, DaemonProbe.ARGV, CephOsdMap.ARGV, LISTING)


class Node:
    def __init__(self):
        self.logins = 1
        self.sent = []
        self.blocked = {*FILES_AND_API, *SCRIPTS}
        self.resumed = threading.Event()
        self.error = None
        self.client = None

    def read(self, call):
        self.sent.append(call)
        if self.error is messages.LOGIN_TIMEOUT and len(self.sent) > 1:
            self.resumed.wait(30)
        if self.error:
            return failure(self.error)
        if call.argv in self.blocked and not self.resumed.wait(call.timeout_s * SCALE):
            return failure(messages.COMMAND_TIMEOUT)
        return CommandResult(PVE01, 0, "")

    def read_batch(self, reads):
        with ThreadPoolExecutor(len(reads)) as threads:
            list(threads.map(lambda read: read.answer.set_result(self.read(read.call)), reads))

    def close(self):
        self.resumed.set()

    def ask(self, *commands):
        return [outcome(answer) for answer in self.client.ask([RemoteCommand(PVE01, argv) for argv in commands])]

    def limits_of(self, argv):
        return [call.timeout_s for call in self.sent if call.argv == argv]


def failure(text):
    return messages.unreachable_error(text, LOGIN, command="cat", limit=20, error="refused")


def outcome(answer):
    if isinstance(answer, CommandResult):
        return "ok"
    return "skipped" if isinstance(answer, SkippedReadError) else answer.text.code


@pytest.fixture
def node(monkeypatch):
    node = Node()
    monkeypatch.setattr(nodes, "PersistentConnection", lambda *_: node)
    monkeypatch.setattr(nodes, "SUSPECT_AFTER_S", 3 * SCALE)
    monkeypatch.setattr(pmxcfs_gate, "_HUNG_AFTER_S", 20 * SCALE)
    monkeypatch.setattr(pmxcfs_gate, "_TRIAL_S", 0.15)
    monkeypatch.setattr(pmxcfs_gate, "_LOGIN_TRIAL_S", 0.15)
    with closing(nodes.SshNodes({PVE01: LOGIN}, now_us=int)) as node.client:
        yield node


@pytest.fixture
def hung(node):
    assert node.ask(Members.ARGV, Quorum.ARGV) == ["ssh.command-timeout", "ok"]
    return node


def test_healthy_node_gets_no_extra_read(node):
    node.resumed.set()
    assert node.ask(*FILES_AND_API) == ["ok"] * 3
    assert len(node.sent) == 3


def test_known_hang_skips_only_the_reads_that_it_blocks(hung):
    others = (Quorum.ARGV, CephStatus.ARGV, Journal.argv("all", 0, 0, 10, previous_boot=False))
    for _ in range(3):
        assert hung.ask(*FILES_AND_API, *SCRIPTS, *others) == ["skipped"] * 7 + ["ok"] * 3
    assert [len(hung.limits_of(argv)) for argv in (Resources.ARGV, KEYS, *SCRIPTS)] == [0, 0, 1, 1, 1, 1]


def test_skipped_read_has_the_code_of_a_timeout(hung):
    (answer,) = hung.client.ask([RemoteCommand(PVE01, KEYS)])
    assert (type(answer), answer.text.code) == (SkippedReadError, messages.COMMAND_TIMEOUT.code)


def test_first_read_after_recovery_is_answered_also_through_the_cache(hung):
    cache = ReadCache(hung.client.submit)
    listing = [RemoteCommand(PVE01, LISTING)]
    assert outcome(*cache.ask(listing, 300, 20)) == "skipped"
    hung.resumed.set()
    assert hung.ask(*FILES_AND_API) == ["ok"] * 3
    assert outcome(*cache.ask(listing, 300, 20)) == "ok"


def test_hang_is_learned_from_a_round_without_the_member_list(node):
    assert node.ask(Resources.ARGV) == ["ssh.command-timeout"]
    assert node.ask(KEYS) == ["skipped"]


def test_dead_storage_is_no_hang(node):
    node.blocked = {LISTING}
    assert node.ask(LISTING) == ["ssh.command-timeout"]
    assert node.ask(*FILES_AND_API) == ["ok"] * 3


def test_slow_pmxcfs_is_no_hang(node):
    threading.Timer(10 * SCALE, node.resumed.set).start()
    with ThreadPoolExecutor() as threads:
        first = threads.submit(node.ask, Resources.ARGV)
        until(lambda: node.limits_of(Members.ARGV) or first.done())
        assert node.ask(KEYS) == first.result() == ["ok"]


@pytest.mark.parametrize("error", [messages.NO_ROUTE, messages.COMMAND_TIMEOUT])
def test_node_that_answers_nothing_is_not_called_hung(hung, error):
    hung.error = error
    assert hung.ask(KEYS, Quorum.ARGV) == [error.code] * 2


def test_hang_does_not_outlast_a_reboot_that_left_the_sentinel_unanswered(hung):
    assert hung.ask(KEYS) == ["skipped"]
    hung.logins += 1
    hung.blocked = set()
    assert hung.ask(KEYS) == ["ok"]


def test_hang_stays_known_on_a_new_connection(hung):
    hung.logins += 1
    assert hung.ask(KEYS) == ["skipped"]


def test_sentinel_is_renewed_less_and_less_often(hung):
    limits = [20, 20, 80]
    until(lambda: len(hung.limits_of(Members.ARGV)) >= len(limits))
    assert hung.limits_of(Members.ARGV)[: len(limits)] == limits
    assert hung.ask(KEYS) == ["skipped"]


def test_blocked_root_login_is_retried_once_in_the_background(node):
    node.error = messages.LOGIN_TIMEOUT
    for _ in range(3):
        assert node.ask(Members.ARGV) == ["ssh.login-timeout"]
    assert len(node.sent) == 2
    node.error = None
    node.logins += 1
    node.resumed.set()
    assert node.ask(Members.ARGV) == ["ok"]


def test_reads_are_sent_when_the_previous_connection_resumes(node):
    node.error = messages.LOGIN_TIMEOUT
    node.ask(Members.ARGV)
    node.error = None
    node.resumed.set()
    until(lambda: node.ask(KEYS) == ["ok"])
    assert node.limits_of(KEYS) == [20]
