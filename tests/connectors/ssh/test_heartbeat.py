"""When a silent node counts as lost, on a fake clock, and the keepalive against a real sshd."""

import socket
import threading
from concurrent.futures import Future
from contextlib import closing
from pathlib import Path
from unittest.mock import Mock

import pytest

from bot.connectors.ssh import messages
from bot.connectors.ssh.heartbeat import ClusterHeartbeat, NodeHeartbeat
from bot.connectors.ssh.login import Login
from bot.connectors.ssh.persistent import PersistentConnection
from bot.core.action import RemoteCommand
from bot.core.units import SECOND_US


class Node:
    def __init__(self):
        self.second = 0
        self.connection = Mock(logins=1)
        self.login = login = Login("pve02", 22, "root", Path("key"))
        self.heartbeat = NodeHeartbeat(self.connection, login, lambda: self.second * SECOND_US, lambda: self.second)

    def run_until(self, second, error=None):
        self.connection.ping.side_effect = error and messages.unreachable_error(error, self.login, limit=5)
        while self.second < second:
            self.second += self.heartbeat.beat()


@pytest.mark.parametrize("error", [messages.REFUSED, messages.TIMED_OUT, messages.HANDSHAKE_TIMEOUT])
def test_node_is_lost_after_20_s(error):
    node = Node()
    node.run_until(18, error)
    assert node.heartbeat._reason_to_give_up(0) is None
    node.run_until(20, error)
    assert node.heartbeat._lost_at_us() == 20 * SECOND_US
    assert node.heartbeat._reason_to_give_up(0).text.code == error.code


def test_answer_ends_the_silence():
    node = Node()
    node.run_until(10, messages.REFUSED)
    node.run_until(12)
    assert node.heartbeat._lost_at_us() is None


def test_read_is_abandoned_while_the_beat_still_waits():
    node, answers = Node(), []
    cluster = ClusterHeartbeat({"pve02": node.heartbeat}, lambda _calls: [Future()], threading.Event())

    def hang(_timeout_s):
        node.second = 20
        answers.extend(cluster.ask([RemoteCommand("pve02", ("true",))]))

    node.connection.ping = hang
    node.heartbeat.beat()
    assert [answer.text.code for answer in answers] == [messages.TIMED_OUT.code]


def test_node_that_stays_dead_is_tried_rarely_and_any_login_shows_its_return():
    node = Node()
    node.run_until(70, messages.REFUSED)
    assert node.heartbeat.beat() == 30
    assert node.heartbeat._reason_to_give_up(0) is None
    assert node.heartbeat._reason_to_give_up(2)
    node.connection.logins += 1
    assert node.heartbeat._reason_to_give_up(2) is None


def test_refused_login_is_not_repeated():
    node = Node()
    node.run_until(600, messages.LOGIN_REFUSED)
    assert (node.connection.ping.call_count, node.heartbeat._lost_at_us()) == (1, None)
    node.connection.logins += 1
    node.run_until(604)
    assert node.connection.ping.call_count == 2


class LossySocket(socket.socket):
    is_dropping = False

    def send(self, data):
        return len(data) if self.is_dropping else super().send(data)


def test_ping_replaces_only_a_silent_or_closed_connection(sshd):
    sockets = []

    def connect(host, port, _timeout_s):
        sockets.append(LossySocket())
        sockets[-1].connect((host, port))
        return sockets[-1]

    with closing(PersistentConnection(sshd.login(), connect, lambda: 0)) as connection:
        connection.read(RemoteCommand("pve02", ("true",)))
        for _ in range(3):
            connection.ping(60)
        assert connection.logins == 1

        sockets[-1].shutdown(socket.SHUT_RDWR)
        connection.ping(60)
        assert connection.logins == 2

        sockets[-1].is_dropping = True
        for _ in range(10):  # what sshd sends after a login is a sign of life too
            if connection.logins == 2:
                connection.ping(0.05)
        assert connection.logins == 3
