"""Execution of one command in one SSH session, with limits on time and output."""

import threading
import time
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass, field, replace
from weakref import WeakSet

import paramiko

from bot.connectors.ssh import messages
from bot.connectors.ssh.command_line import KILL_AFTER_S, MARK_PREFIX, build_command_line, exec_line, output_marks
from bot.connectors.ssh.login import Login
from bot.connectors.ssh.messages import unreachable_error
from bot.connectors.ssh.reader import is_reader_refusal
from bot.connectors.ssh.sudoers import is_sudo_refusal, strip_sudo_warnings
from bot.connectors.ssh.transport import open_channels
from bot.core.action import MAX_OUTPUT_BYTES, CommandResult, NodeUnreachableError, RemoteCommand
from bot.core.errors import BotError
from bot.core.names import truncate
from bot.core.output.redact import redact_log
from bot.core.wording.command_names import name_command

NETWORK_MARGIN_S = 1.0  # added to the timeout that the node enforces
STDERR_POLL_S = 0.2
SESSION_RETRY_S = 0.02
QUEUE_RETRY_S = 1.0  # sshd logs every refused session
QUEUE_LIMIT_S = 120
CHUNK = 1 << 16
TIMED_OUT, KILLED = 124, 137  # timeout(1); 137 also after its KILL
_BY_SIGNAL = range(129, 160)  # how the shell that prints the marks reports a command's death
_LOGIN_OUTPUT_BYTES = 1 << 20  # room for what the login prints around a command's output
_REFUSING_MARKS: WeakSet[paramiko.Transport] = WeakSet()  # connections whose forced command takes only bare commands
_MAX_CACHED_CHARS = 2000
_MAX_CACHED_ERRORS = 64
_ERRORS_WITHOUT_SECRETS: set[str] = set()  # every node reports the same missing files, and masking is slow


class ConnectionLostError(BotError):
    """The connection closed before the result was complete."""


class SessionTimeoutError(BotError):
    """The connection stayed open, but the node did not answer in time."""

    def __init__(self, reason: NodeUnreachableError) -> None:
        super().__init__(str(reason))
        self.reason = reason


@dataclass
class OutputBuffer:
    """The first `max_bytes` of one stream."""

    kept: bytearray = field(default_factory=bytearray)
    truncated: bool = False
    max_bytes: int = MAX_OUTPUT_BYTES

    def add(self, chunk: bytes) -> None:
        room = self.max_bytes - len(self.kept)
        self.kept += chunk[:room]
        self.truncated = self.truncated or len(chunk) > room

    @property
    def text(self) -> str:
        """The decoded output. `encode(errors="surrogateescape")` restores the exact bytes."""
        return self.kept.decode(errors="surrogateescape")


def _between_marks(received: OutputBuffer, stream: str, max_bytes: int) -> OutputBuffer:
    """Return the command's own output. The outermost marks count, so the command cannot forge one."""
    begin, end = output_marks(stream)
    before, is_begun, rest = bytes(received.kept).partition(begin)
    own_output, is_ended, _ = rest.rpartition(end)
    output = OutputBuffer(truncated=received.truncated, max_bytes=max_bytes)
    if is_ended:
        output.add(own_output)
    elif is_begun:
        output.add(rest)
    else:
        output.add(before)
    return output


@dataclass
class Session:
    """One execution of `call`. `now_us` is the local clock."""

    login: Login
    call: RemoteCommand
    now_us: Callable[[], int]
    stdin: bytes = b""
    stdout: OutputBuffer = field(default_factory=OutputBuffer)
    stderr: OutputBuffer = field(default_factory=OutputBuffer)
    _is_marked: bool = field(default=False, init=False)

    def run(self, transport: paramiko.Transport, *, is_new: bool = True) -> CommandResult:
        """Run the command and return its result.

        Raises:
            ConnectionLostError: The connection closed.
            SessionTimeoutError: The node stopped responding.
            NodeUnreachableError: The command gave no result, but the connection is still usable.
        """
        if self.login.reader and not self._reader_words():
            raise unreachable_error(messages.READ_ONLY_LOGIN, self.login, command=self._command)
        if transport not in _REFUSING_MARKS and (output := self._run_marked(transport, is_new=is_new)):
            return output
        self._is_marked = False
        self._reset(self.call.max_bytes)
        output = self._build_result(*self._execute(transport, is_new=is_new))
        if output.exit == 0:
            _REFUSING_MARKS.add(transport)
        return replace(output, key=login_key(transport))

    def _run_marked(self, transport: paramiko.Transport, *, is_new: bool) -> CommandResult | None:
        """Run the command between marks. Return None if the node refused that line, so that nothing ran."""
        self._is_marked = True
        self._reset(self.call.max_bytes + _LOGIN_OUTPUT_BYTES)
        exit_, sent_at_us, took_s = self._execute(transport, is_new=is_new)
        has_begun = self.stdout.truncated or output_marks("stdout")[0] in self.stdout.kept
        self.stdout = _between_marks(self.stdout, "stdout", self.call.max_bytes)
        self.stderr = _between_marks(self.stderr, "stderr", self.call.max_bytes)
        output = self._build_result(exit_, sent_at_us, took_s)
        if exit_ in _BY_SIGNAL:
            raise unreachable_error(messages.SIGNALLED, self.login, command=self._command)
        return replace(output, key=login_key(transport)) if has_begun else None

    def _reset(self, max_bytes: int) -> None:
        self.stdout, self.stderr = OutputBuffer(max_bytes=max_bytes), OutputBuffer(max_bytes=max_bytes)

    def _execute(self, transport: paramiko.Transport, *, is_new: bool) -> tuple[int, int, float]:
        """Fill the buffers. Return the exit code, the time of sending and the duration in seconds."""
        # After a fresh login, a slow node is merely busy. On an older connection it may be gone, so wait less.
        channel = self._open_channel(transport, max(self.login.connect_timeout_s, self.call.timeout_s if is_new else 0))
        try:
            sent_at_us, start = self.now_us(), time.monotonic()
            deadline = start + self.call.timeout_s + KILL_AFTER_S + NETWORK_MARGIN_S
            self._send(channel, deadline - start)
            self._read(channel, deadline)
            return self._wait_for_exit(channel, transport, deadline), sent_at_us, time.monotonic() - start
        except (paramiko.SSHException, EOFError, OSError) as error:  # reading also sends window adjustments
            raise ConnectionLostError from error
        finally:
            close_channel(channel)

    def _open_channel(self, transport: paramiko.Transport, limit_s: float) -> paramiko.Channel:
        deadline = time.monotonic() + self.login.connect_timeout_s
        queue_deadline = time.monotonic() + QUEUE_LIMIT_S
        while True:
            started = time.monotonic()
            try:
                return transport.open_session(timeout=limit_s)
            except (EOFError, OSError) as error:
                raise ConnectionLostError from error
            except paramiko.SSHException as error:
                # paramiko shares one error slot among all threads, so the exception's class is unreliable.
                is_refused = transport.is_active() and time.monotonic() - started < limit_s
                if not is_refused:
                    raise ConnectionLostError from error
                if time.monotonic() < queue_deadline and (running := open_channels(transport)):
                    # Our own commands fill MaxSessions, and each ends within its timeout.
                    _wait_for_any(running)
                    deadline = time.monotonic() + self.login.connect_timeout_s
                elif time.monotonic() >= deadline:
                    raise unreachable_error(messages.NO_SESSION, self.login) from error
            # sshd counts a session that just ended against MaxSessions for a moment; nothing was run yet.
            time.sleep(SESSION_RETRY_S)

    def _reader_words(self) -> tuple[str, ...] | None:
        return self.login.reader.command(self.call.argv, self.call.timeout_s) if self.login.reader else None

    def _line(self) -> str:
        if words := self._reader_words():
            return exec_line((*(MARK_PREFIX if self._is_marked else ()), *words))
        return build_command_line(
            self.call.argv, self.call.timeout_s, sudo=self.login.sudo, reads=bool(self.stdin), marked=self._is_marked
        )

    def _send(self, channel: paramiko.Channel, limit_s: float) -> None:
        line = self._line()
        # paramiko waits without limit for the node to confirm; closing the channel ends that wait.
        is_given_up = threading.Event()
        timer = threading.Timer(limit_s, _give_up, (channel, is_given_up))
        timer.daemon = True
        timer.start()
        try:
            channel.exec_command(line.encode())
            self._write(channel)
        except (paramiko.SSHException, EOFError, OSError) as error:
            if is_given_up.is_set():
                raise SessionTimeoutError(self._timeout_error()) from error
            raise ConnectionLostError from error
        finally:
            timer.cancel()
            timer.join()

    def _write(self, channel: paramiko.Channel) -> None:
        """Send stdin without an EOF; the command knows how many bytes to expect."""
        try:
            channel.sendall(self.stdin)
        except OSError:
            # A command that ended before it read everything has an answer, which is read next.
            if not (channel.closed and channel.get_transport().is_active()):
                raise

    def _read(self, channel: paramiko.Channel, deadline: float) -> None:
        streams = [
            (channel.recv, channel.recv_ready, self.stdout),
            (channel.recv_stderr, channel.recv_stderr_ready, self.stderr),
        ]
        while streams:
            receive, _, stream = streams[0]
            channel.settimeout(self._poll_timeout(deadline))
            try:
                chunk = receive(CHUNK)
            except TimeoutError:
                # Drain the other stream, or it could fill the shared window and block this one.
                for other, is_ready, into in streams[1:]:
                    while is_ready():
                        into.add(other(CHUNK))
                continue
            stream.add(chunk)
            if not chunk:
                streams.pop(0)

    def _poll_timeout(self, deadline: float) -> float:
        left = deadline - time.monotonic()
        if left <= 0:
            raise SessionTimeoutError(self._timeout_error())
        return min(left, STDERR_POLL_S)

    def _wait_for_exit(self, channel: paramiko.Channel, transport: paramiko.Transport, deadline: float) -> int:
        if not channel.status_event.wait(max(0.0, deadline - time.monotonic())):
            raise SessionTimeoutError(self._timeout_error())
        if not channel.eof_received:  # the exit status can arrive before the end of the output
            raise ConnectionLostError
        if channel.exit_status >= 0:
            return channel.exit_status
        if not transport.is_active():
            raise ConnectionLostError
        raise unreachable_error(messages.SIGNALLED, self.login, command=self._command)

    def _build_result(self, exit_: int, sent_at_us: int, took_s: float, key: str = "") -> CommandResult:
        if exit_ in {TIMED_OUT, KILLED} and took_s >= self.call.timeout_s:
            raise self._timeout_error()
        raw_stderr = strip_sudo_warnings(self.stderr.text) if self.login.sudo else self.stderr.text
        # stderr is shown to users; stdout is parsed and must stay unchanged
        stderr = self._redact(raw_stderr) if raw_stderr else ""
        if self.login.sudo and is_sudo_refusal(exit_, self.stdout.text, stderr):
            error = truncate(stderr.strip(), 200)
            if self.login.reader:
                raise messages.reader_error(messages.READER_UNAVAILABLE, self.login, error=error)
            raise unreachable_error(messages.SUDO_REFUSED, self.login, error=error)
        if self.login.reader and is_reader_refusal(exit_, stderr):
            raise messages.reader_error(messages.READER_OUTDATED, self.login)
        truncated = self.stdout.truncated or self.stderr.truncated
        took_us = round(took_s * 1e6)
        return CommandResult(self.call.node, exit_, self.stdout.text, stderr, truncated, sent_at_us, took_us, key=key)

    def _redact(self, stderr: str) -> str:
        if stderr in _ERRORS_WITHOUT_SECRETS:
            return stderr
        masked = redact_log(stderr)
        may_keep = len(stderr) <= _MAX_CACHED_CHARS and not self.stdin  # stdin may be a secret, and get echoed
        if may_keep and masked == stderr:
            if len(_ERRORS_WITHOUT_SECRETS) >= _MAX_CACHED_ERRORS:
                _ERRORS_WITHOUT_SECRETS.clear()
            _ERRORS_WITHOUT_SECRETS.add(stderr)
        return masked

    def _timeout_error(self) -> NodeUnreachableError:
        return unreachable_error(messages.COMMAND_TIMEOUT, self.login, command=self._command, limit=self.call.timeout_s)

    @property
    def _command(self) -> str:
        return name_command(self.call.argv, 60)


def _wait_for_any(running: list[paramiko.Channel]) -> None:
    retry_at = time.monotonic() + QUEUE_RETRY_S
    while time.monotonic() < retry_at and not any(channel.closed for channel in running):
        time.sleep(SESSION_RETRY_S)


def login_key(transport: paramiko.Transport) -> str:
    """Return the public key that this connection logged in with, in authorized_keys format."""
    key = transport.auth_handler.private_key if transport.auth_handler else None
    return f"{key.get_name()} {key.get_base64()}" if key else ""


def _give_up(channel: paramiko.Channel, is_given_up: threading.Event) -> None:
    is_given_up.set()
    close_channel(channel)


def close_channel(channel: paramiko.Channel) -> None:
    """Close the channel, ignoring errors from a dead connection."""
    with suppress(EOFError, OSError, paramiko.SSHException):
        channel.close()
