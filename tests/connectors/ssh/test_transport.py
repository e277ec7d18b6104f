"""Ciphers, idle connections and closing, against a real sshd."""

import socket
import threading
import time
from contextlib import closing

import pytest

from bot.connectors.ssh.connection import close_transport, open_connection
from bot.connectors.ssh.transport import ERRORS
from tests.connectors.ssh.sshd import RecordingConnector, running_sshd, until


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


@pytest.mark.parametrize(
    ("settings", "cipher"),
    [
        ((), "aes128-gcm@openssh.com"),
        (("Ciphers aes256-ctr,aes256-gcm@openssh.com", "MACs hmac-sha2-512-etm@openssh.com"), "aes256-gcm@openssh.com"),
        (("Ciphers aes256-ctr",), "aes256-ctr"),
    ],
)
def test_gcm_is_preferred_and_output_survives_rekeying(tmp_path, settings, cipher):
    with (
        running_sshd(tmp_path, "RekeyLimit 64K", *settings) as sshd,
        closing(open_connection(sshd.login(), RecordingConnector())) as transport,
    ):
        channel = transport.open_session()
        channel.settimeout(60)
        channel.exec_command("seq 0 49999")

        assert channel.makefile().read().decode() == "".join(f"{number}\n" for number in range(50_000))
        assert transport.local_cipher == transport.remote_cipher == cipher
        assert transport.session_id != transport.H  # the hashes of the first and the latest key exchange


class CorruptingSocket(socket.socket):
    is_corrupting = False

    def recv(self, size):
        data = bytearray(super().recv(size))
        if data and self.is_corrupting:
            data[-1] ^= 1
        return bytes(data)


def test_corrupt_packet_is_a_connection_error(sshd):
    sock = CorruptingSocket()
    sock.connect(("127.0.0.1", sshd.port))
    with closing(open_connection(sshd.login(), lambda *_: sock)) as transport:
        transport.global_request("keepalive@openssh.com")  # receive all that sshd sends after the login
        sock.is_corrupting = True

        with pytest.raises(ERRORS, match="Mismatched MAC"):
            transport.open_session(timeout=60)


class CountingSocket(socket.socket):
    timeouts = 0
    sends = 0

    def recv(self, size):
        try:
            return super().recv(size)
        except TimeoutError:
            self.timeouts += 1
            raise

    def send(self, data):
        self.sends += 1
        return super().send(data)


def test_idle_connection_rarely_wakes_and_still_sends_keepalives(sshd):
    sock = CountingSocket()
    sock.connect(("127.0.0.1", sshd.port))
    with closing(open_connection(sshd.login(keepalive_s=1), lambda *_: sock)):
        started = time.monotonic()
        sock.timeouts = sock.sends = 0
        until(lambda: sock.sends > 0)

        assert sock.timeouts <= time.monotonic() - started + 2


def test_close_ends_the_thread_without_waiting_for_its_next_wakeup(sshd):
    transport = open_connection(sshd.login(), RecordingConnector())
    transport.sock.settimeout(600)
    transport.global_request("keepalive@openssh.com")
    time.sleep(0.2)  # the thread is waiting for the next packet

    close_transport(transport)

    transport.join(30)
    assert not transport.is_alive()
