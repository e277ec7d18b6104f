"""A syslog receiver behind TLS (RFC 5425), such as rsyslog or syslog-ng.

Syslog has no answer. But a receiver that was told of the end of the stream (close_notify) and closes in its turn has
read all of it: had it left anything unread, its kernel would reset the connection. What it read and lost all the same,
killed before it wrote, is sent again: see `Place.back`.
"""

from __future__ import annotations

import errno
import fcntl
import socket
import ssl
import termios
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import ClassVar

from bot.connectors.event_sinks.errors import SinkError
from bot.core.i18n import Text
from bot.ledger.formats import Record
from bot.ledger.formats.syslog import format_syslog, frame_message

POLL_S = 0.005
TCP_CLOSE = 7  # tcp_states.h


@dataclass(frozen=True)
class SyslogTlsSink:
    """*ca*: who signed the receiver's certificate; None: who the system trusts. *certificate*, *key*: ours, if it wants one.

    *form*: how an event is said. *own_name*: this machine's. *wait_s*: for a sign of the receiver. *whole_s*: for all of one
    batch, however slowly it is taken.
    """

    host: str
    port: int
    form: Callable[[Record], str]
    own_name: str
    ca: Path | None = None
    certificate: Path | None = None
    key: Path | None = None
    wait_s: float = 10.0
    whole_s: float = 30.0
    says_what_it_keeps: ClassVar = False

    def send(self, records: Sequence[Record]) -> None:
        """Raise `NotSent` unless the receiver has read them all."""
        try:
            with self._connect() as stream:
                until = time.monotonic() + self.whole_s
                for record in records:
                    stream.settimeout(self._remaining_s(until))
                    stream.sendall(frame_message(format_syslog(record, self.own_name, self.form(record))))
                stream.settimeout(self._remaining_s(until))
                _shut_down_tls(stream)
                while _is_in_flight(stream):
                    time.sleep(min(POLL_S, self._remaining_s(until)))
        except OSError as error:  # ssl.SSLError is one
            raise SinkError(
                SEND_FAILED.format(host=self.host, port=self.port, why=self._describe_error(error))
            ) from None

    def check_connection(self) -> None:
        """Connect, prove each other, and part. Raise `NotSent` if that cannot be done."""
        self.send(())

    @contextmanager
    def _connect(self) -> Iterator[ssl.SSLSocket]:
        context = ssl.create_default_context(cafile=self.ca)
        context.minimum_version = ssl.TLSVersion.TLSv1_2
        if self.certificate:
            context.load_cert_chain(self.certificate, self.key)
        with (
            socket.create_connection((self.host, self.port), self.wait_s) as plain,
            context.wrap_socket(plain, server_hostname=self.host) as stream,
        ):
            yield stream

    def _remaining_s(self, until: float) -> float:
        """Raise `TimeoutError` if nothing is."""
        left = until - time.monotonic()
        if left <= 0:
            raise TimeoutError
        return min(left, self.wait_s)

    def _describe_error(self, error: OSError) -> str:
        if isinstance(error, ssl.SSLCertVerificationError):
            return error.verify_message
        if isinstance(error, TimeoutError):
            return f"no answer within {self.wait_s:.0f} s, or taken too slowly"
        return error.strerror or str(error)


def _shut_down_tls(stream: ssl.SSLSocket) -> None:
    """Say that this is all, and wait until the receiver has closed as well. Raise `OSError` if it breaks off."""
    try:
        stream.unwrap()
    except ssl.SSLEOFError:  # closed without a word of TLS's own, as rsyslog does
        pass
    except OSError as error:
        if error.errno != 0:  # 0: the same, as some versions of OpenSSL have it
            raise


def _is_in_flight(stream: socket.socket) -> bool:
    """Whether there are bytes that the receiver's kernel has not taken yet. Raise `ConnectionResetError` if it never will.

    One that closed before they came refuses them only then: its end of the stream alone proves nothing.
    """
    left = any(fcntl.ioctl(stream, termios.TIOCOUTQ, bytes(4)))  # SIOCOUTQ, tcp(7)
    if left and stream.getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, 1)[0] == TCP_CLOSE:
        raise ConnectionResetError(errno.ECONNRESET, "closed before it read everything")
    return left


SEND_FAILED = Text(en="{host}, port {port}: {why}", fr="{host}, port {port} : {why}")
