"""A channel sends nothing after its close, whichever thread closed it."""

import threading
from contextlib import closing

import pytest

from bot.connectors.ssh.connection import open_connection
from tests.connectors.ssh.sshd import RecordingConnector, until


class PausingLock:
    """A channel's lock that runs `meanwhile` when this thread first releases it, as if the thread lost the CPU."""

    def __init__(self, lock, meanwhile):
        self.acquire, self._release = lock.acquire, lock.release
        self._pending = {threading.get_ident(): meanwhile}

    def release(self):
        self._release()
        if meanwhile := self._pending.pop(threading.get_ident(), None):
            meanwhile()


def start_reader(transport):
    channel = transport.open_session()
    channel.settimeout(60)
    channel.exec_command("head -c 4")
    return channel


@pytest.mark.parametrize("is_number_reused", [False, True])
def test_stdin_overtaken_by_close_is_dropped(sshd, is_number_reused):
    """Otherwise sshd ends the connection, or gives the bytes to the command that now has the channel's number."""
    readers = []
    with closing(open_connection(sshd.login(), RecordingConnector())) as transport:
        channel = start_reader(transport)

        def finish_command():
            channel.sendall(b"done")
            until(lambda: channel.closed)
            for _ in range(3):  # round trips, in which sshd frees the channel's number
                transport.global_request("keepalive@openssh.com")
            if is_number_reused:
                readers.append(start_reader(transport))

        channel.lock = PausingLock(channel.lock, finish_command)
        channel.send(b"late")

        reader = readers[0] if is_number_reused else start_reader(transport)
        reader.sendall(b"mine")
        assert reader.makefile().read() == b"mine"
