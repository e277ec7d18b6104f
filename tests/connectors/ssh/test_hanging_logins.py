"""Logins that hang and connections that pause, against a real sshd whose lookup of keys can be held up."""

import json
import os
import socket
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from unittest.mock import Mock

import pytest

from bot.cluster.ha.status import Lrms
from bot.cluster.pve.members import Members
from bot.cluster.pve.node_metrics import NodeMetrics
from bot.connectors.ssh import messages, persistent
from bot.connectors.ssh.batch import PendingRead
from bot.connectors.ssh.heartbeat import NodeHeartbeat
from bot.connectors.ssh.login import Login
from bot.connectors.ssh.login_limiter import LoginLimiter
from bot.connectors.ssh.peer_progress import observe_peers
from bot.connectors.ssh.persistent import PersistentConnection
from bot.core.action import CommandResult, NodeUnreachableError
from tests.connectors.ssh.sshd import PVE01, call, running_sshd, until

TIMEOUT = messages.LOGIN_TIMEOUT.code
DAY_S = 86400
LOOKUP = 'cd "$1"; echo >>lookups; while [ -e hangs ]; do sleep 0.1; done; cat keys'


class PausableSocket(socket.socket):
    def __init__(self):
        super().__init__()
        self.held = None
        self.lock = threading.Lock()  # paramiko's thread may answer the held packets before `resume` returns

    def send(self, data):
        with self.lock:
            if self.held is None:
                return super().send(data)
            self.held += data
            return len(data)

    def pause(self):
        self.held = b""

    def resume(self):
        with self.lock:
            self.sendall(self.held)
            self.held = None


class Node:
    """`second` is the clock of the limiter and the heartbeat."""

    def __init__(self, sshd, **settings):
        self.folder = sshd.folder
        self.second = 0
        self.sockets = []
        self.is_off = False
        self.is_frozen = False
        login = sshd.login(**settings)
        self.connection = PersistentConnection(login, self.connect, int, LoginLimiter(login, lambda: self.second))
        self.heartbeat = NodeHeartbeat(self.connection, login, int, lambda: self.second)

    def connect(self, host, port, _timeout_s):
        if self.is_off:
            raise TimeoutError
        sock = PausableSocket()
        sock.connect((host, port))
        if self.is_frozen:
            sock.pause()
        self.sockets.append(sock)
        return sock

    def read(self):
        answer = self.connection.read(call("true"))
        return "ok" if isinstance(answer, CommandResult) else answer.text.code

    def count_lookups(self):
        return len((self.folder / "lookups").read_text())

    def close(self):
        (self.folder / "hangs").unlink(missing_ok=True)
        self.connection.close()


@pytest.fixture
def server(tmp_path, monkeypatch):
    if os.geteuid() != 0:
        pytest.skip("needs a login of root")
    monkeypatch.setattr(persistent, "FIRST_LOGIN_PAUSE_S", 0)
    monkeypatch.setattr(persistent, "FAST_FAILURE_S", DAY_S)
    (tmp_path / "lookup").write_text(LOOKUP)
    (tmp_path / "lookups").touch()
    lookup = f"AuthorizedKeysCommand /bin/sh {tmp_path}/lookup {tmp_path}"
    with running_sshd(tmp_path, lookup, "AuthorizedKeysCommandUser root", "MaxSessions 1") as sshd:
        (tmp_path / "user.pub").rename(tmp_path / "keys")
        yield sshd


@pytest.fixture
def hung(server):
    with closing(Node(server, auth_timeout_s=3)) as node:
        (node.folder / "hangs").touch()
        until(lambda: node.read() == TIMEOUT)
        yield node


def test_reads_add_no_login_until_the_hang_ends(hung):
    assert [hung.read() for _ in range(5)] == [TIMEOUT] * 5
    assert hung.count_lookups() == 1
    (hung.folder / "hangs").unlink()
    until(lambda: hung.read() == "ok")
    assert [sock for sock in hung.sockets if sock.fileno() != -1] == hung.sockets[-1:]


def test_hung_node_that_reboots_is_reported_as_silent_and_then_reached(hung):
    hung.is_off = True
    assert hung.read() == messages.TIMED_OUT.code
    hung.is_off = False
    (hung.folder / "user.pub").symlink_to("keys")  # the first login stays unanswered
    assert hung.read() == "ok"


def test_closing_ends_the_pending_login(hung):
    hung.connection.close()
    assert {sock.fileno() for sock in hung.sockets} == {-1}


@pytest.mark.parametrize("noticed_by", ["ping", "read"])
def test_paused_connection_is_resumed_if_logins_are_refused(server, noticed_by):
    with closing(Node(server, connect_timeout_s=2)) as node:
        assert node.read() == "ok"
        node.connection.ping(60)
        (node.folder / "keys").write_text("")
        node.sockets[0].pause()
        if noticed_by == "read":  # it leaves a request for the only session behind
            assert node.read() == messages.LOGIN_REFUSED.code
        else:
            with pytest.raises(NodeUnreachableError):
                until(lambda: node.connection.ping(0.05))
        node.heartbeat.beat()
        node.sockets[0].resume()
        until(lambda: node.read() == "ok")
        assert node.connection.logins == 1

        node.sockets[0].shutdown(socket.SHUT_RDWR)
        node.is_off = True
        node.heartbeat.beat()
        assert node.heartbeat._lost_at_us() is not None, "the heartbeat did not resume"


def test_paused_connection_is_closed_after_a_new_login(server):
    with closing(Node(server, connect_timeout_s=1)) as node:
        assert node.read() == "ok"
        node.sockets[0].pause()
        assert node.read() == "ok"
        assert node.sockets[0].fileno() == -1


def test_first_login_gets_its_configured_time(server):
    with ThreadPoolExecutor() as threads, closing(Node(server, auth_timeout_s=60)) as node:
        node.is_frozen = True
        (node.folder / "hangs").touch()
        beat = threads.submit(node.heartbeat.beat)
        until(lambda: node.sockets and node.sockets[0].held.partition(b"\n")[2])
        node.second = 25
        assert node.heartbeat._reason_to_give_up(25) is None
        node.sockets[0].resume()
        until(node.count_lookups)
        assert (node.heartbeat._reason_to_give_up(25), node.heartbeat._lost_at_us()) == (None, None)
        (node.folder / "hangs").unlink()
        beat.result()
        assert node.connection.logins == 1


def test_long_login_timeout_does_not_delay_the_loss_of_a_frozen_node(server, monkeypatch):
    monkeypatch.setattr("bot.connectors.ssh.heartbeat._PING_TIMEOUT_S", 0.05)
    with ThreadPoolExecutor() as threads, closing(Node(server, auth_timeout_s=60)) as node:
        assert node.read() == "ok"
        node.is_frozen = True
        node.sockets[0].pause()
        threads.submit(until, lambda: node.heartbeat.beat() and len(node.sockets) == 2)
        until(lambda: len(node.sockets) == 2)
        node.second = 20
        reason = node.heartbeat._reason_to_give_up(0)
        node.sockets[1].shutdown(socket.SHUT_RDWR)
        assert reason.text.code == messages.TIMED_OUT.code


class Schedule:
    """A limiter on a fake clock, whose logins all time out."""

    def __init__(self, user="root"):
        self.second = 0
        self.limiter = LoginLimiter(Login("pve01", 22, user, None), lambda: self.second)
        self.pending = None

    def try_login(self):
        try:
            self.limiter.admit()
        except NodeUnreachableError:
            return False
        self.pending = Mock(is_login_answered=lambda: False)
        self.limiter.hold(self.pending)
        return True

    def poll_for_a_day(self, *, is_flapping=False):
        attempts = []
        while self.second < DAY_S:
            if is_flapping:
                self.limiter.note_absence()
            if self.try_login():
                attempts.append(self.second)
            self.second += 30
        return attempts


def test_retries_are_few_and_ever_further_apart():
    assert Schedule().poll_for_a_day() == [0, 30, 330, 2130, 12930]


@pytest.mark.parametrize("end", [{"is_active": lambda: False}, {"is_login_answered": lambda: True}])
def test_false_signs_neither_fill_sshd_nor_lock_the_bot_out(end):
    schedule = Schedule()
    assert len(schedule.poll_for_a_day(is_flapping=True)) == 8
    schedule.pending.configure_mock(**end)
    assert schedule.try_login()


def test_other_users_are_not_limited():
    schedule = Schedule("pvebot")
    assert [schedule.try_login(), schedule.try_login()] == [True, True]
    schedule.pending.close.assert_called_once()


def members(online):
    cluster = {"name": "prod", "version": 1, "quorate": 1}
    return json.dumps({"nodename": "pve02", "cluster": cluster, "nodelist": {PVE01: {"id": 1, "online": online}}})


def lrm_status(second, node=PVE01):
    return f'/etc/pve/nodes/{node}/lrm_status:{{"state":"active","timestamp":{second}}}'


def metrics(second):
    return f"==> /etc/pve/.rrd <==\npve2-node/pve01:500::{second}:0.1:4:0.1:0:8:4:0:0:9:3:1:1\n"


@pytest.mark.parametrize(
    ("fact", "outputs", "is_retried"),
    [
        (Members, [members(1), members(0), members(1)], True),
        (Members, [members(1), "garbage", members(1), members(0)], False),
        (Lrms, [lrm_status(5), lrm_status(10)], True),
        (Lrms, [lrm_status(5), lrm_status(5)], False),
        (Lrms, [lrm_status(5, "pve03"), lrm_status(10, "pve03")], False),
        (NodeMetrics, [metrics(5), metrics(15)], True),
    ],
    ids=["rejoins", "leaves", "writes", "stands still", "another writes", "publishes"],
)
def test_login_is_retried_when_a_peer_sees_progress(fact, outputs, is_retried):
    schedule = Schedule()
    schedule.try_login()
    for output in outputs:
        read = PendingRead(call(*fact.ARGV, node="pve02"))
        observe_peers([read], {PVE01: schedule.limiter})
        read.answer.set_result(CommandResult("pve02", 0, output))
    assert schedule.try_login() is is_retried
