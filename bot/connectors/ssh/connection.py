"""The SSH handshake and login. No credentials or commands are sent until the host key is verified."""

import errno
import logging
import socket
import threading
import time
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from typing import cast

import paramiko

from bot.connectors.ssh import messages
from bot.connectors.ssh.host_keys import HostKey, TrustedHostKeys, check_host_key, load_trusted_keys
from bot.connectors.ssh.identities import certificate_problem, load_identities
from bot.connectors.ssh.login import Login
from bot.connectors.ssh.messages import connect_error, unreachable_error
from bot.connectors.ssh.transport import CERTIFICATE_SUFFIX, ERRORS, HOST_KEY_ALGORITHMS, Transport
from bot.core.action import NodeUnreachableError
from bot.core.i18n import Text

Connect = Callable[[str, int, float], socket.socket]

MAX_IDENTITIES = 5  # below sshd's default MaxAuthTries of 6
OBSOLETE_ALGORITHMS = ("cbc", "md5", "sha1")  # never recommended in a message
# How often an idle connection's thread checks whether a keepalive is due. paramiko's default is 0.1 s.
_IDLE_WAKEUP_S = 1

# A fingerprint does not reveal its key's type. sshd penalises each wrong guess, so keys are remembered once seen.
_pinned_keys: dict[str, HostKey] = {}

# Keep paramiko's tracebacks about broken peers off stderr. We report the reason ourselves.
logging.getLogger("paramiko").addHandler(logging.NullHandler())


class LoginAbortedError(NodeUnreachableError):
    """A connection that ended without a login, which sshd counts against our address."""


def connect_tcp(host: str, port: int, timeout_s: float) -> socket.socket:
    """Open a direct TCP connection."""
    return socket.create_connection((host, port), timeout_s)


@dataclass(frozen=True)
class Handshake:
    """A completed key exchange. `refusal` is set if the offered host key is not trusted."""

    login: Login
    transport: paramiko.Transport
    offered: HostKey
    refusal: NodeUnreachableError | None
    deadline: float

    def log_in(self) -> None:
        """Authenticate. Raise `NodeUnreachableError` if the host key is untrusted or the login is refused."""
        if self.refusal is not None:
            raise self.refusal
        identities = load_identities(self.login)
        tried = 0
        further_methods: list[str] = []
        for key in identities[:MAX_IDENTITIES]:
            tried += 1
            further_methods = self._offer(key) or further_methods
            if self.transport.is_authenticated():
                self.transport.set_keepalive(self.login.keepalive_s)
                with suppress(OSError):  # the first command reports a connection that has already closed
                    self.transport.sock.settimeout(_IDLE_WAKEUP_S)
                return
            if not self.transport.is_active() or (further_methods and "publickey" not in further_methods):
                break
        if further_methods:
            raise unreachable_error(messages.SECOND_FACTOR, self.login, methods=", ".join(further_methods))
        raise self._login_error(identities, tried)

    def _offer(self, key: paramiko.PKey) -> list[str]:
        """Try one identity. Return the methods that are still required after a partial success."""
        self.transport.auth_timeout = max(0.1, self.deadline - time.monotonic())
        try:
            return self.transport.auth_publickey(self.login.user, key)
        except paramiko.BadAuthenticationType as error:
            raise unreachable_error(
                messages.KEYS_DISABLED, self.login, methods=", ".join(error.allowed_types)
            ) from error
        except ERRORS as error:
            if time.monotonic() >= self.deadline:
                text = _ROOT_LOGIN_TIMEOUT if _may_need_pmxcfs(self.login) else messages.LOGIN_TIMEOUT
                raise unreachable_error(text, self.login, limit=self.login.auth_timeout_s) from error
            if not isinstance(error, paramiko.AuthenticationException):
                raise unreachable_error(messages.LOST, self.login) from error
            return []

    def _login_error(self, identities: Sequence[paramiko.PKey], tried: int) -> NodeUnreachableError:
        problems = [certificate_problem(key) for key in identities if key.public_blob]
        if problems and all(problems):
            return unreachable_error(messages.USER_CERTIFICATE_INVALID, self.login, problem=problems[0])
        if self.login.agent and self.login.any_agent_key:
            keys = messages.FROM_AGENT.format(tried=tried, count=len(identities))
            return unreachable_error(messages.LOGIN_REFUSED, self.login, key=keys)
        command = messages.init_command(self.login)
        fix = _RESTORE_ROOT_LOGIN if _may_need_pmxcfs(self.login) else messages.REINSTALL_KEY
        hint = fix.format(command=command) if command else ""
        return unreachable_error(messages.LOGIN_REFUSED, self.login, hint=hint)


def _may_need_pmxcfs(login: Login) -> bool:
    return login.user == "root" and not login.is_jump_host


def open_connection(
    login: Login,
    connect: Connect,
    *,
    before_login: Callable[[], None] | None = None,
    on_timeout: Callable[[Transport], None] | None = None,
) -> paramiko.Transport:
    """Connect, verify and log in. On failure, close everything and raise `NodeUnreachableError`.

    `before_login` runs once the host is verified, and may raise that error too. `on_timeout` takes over a connection
    whose authentication has timed out, which then stays open.
    """
    handshake = perform_handshake(login, connect)
    is_admitted = False
    try:
        if before_login and not handshake.refusal:
            before_login()
        is_admitted = True
        handshake.log_in()
    except BaseException as error:
        is_timeout = isinstance(error, NodeUnreachableError) and error.text.code == messages.LOGIN_TIMEOUT.code
        if on_timeout and is_admitted and is_timeout:
            on_timeout(cast("Transport", handshake.transport))
        else:
            close_transport(handshake.transport)
        if isinstance(error, NodeUnreachableError):
            raise LoginAbortedError(error.text) from error
        raise
    return handshake.transport


def perform_handshake(login: Login, connect: Connect) -> Handshake:
    """Exchange keys with the server, or raise `NodeUnreachableError`.

    A server presents one key per connection. If that is not trusted and another type might be, connect again.
    """
    known = load_trusted_keys(login)
    remembered = {_pinned_keys[pin] for pin in known.pinned if pin in _pinned_keys}
    known = replace(known, keys=known.keys | remembered)
    algorithms = known.preferred(HOST_KEY_ALGORITHMS)
    first = latest = _attempt_handshake(login, connect, known, algorithms)
    while latest.refusal and not known.is_revoked(latest.offered):
        proposed = algorithms
        algorithms = _untried(known, proposed, latest.offered)
        close_transport(latest.transport)
        if not algorithms or algorithms == proposed:  # the same proposal would get the same key
            return first
        try:
            latest = _attempt_handshake(login, connect, known, algorithms)
        except NodeUnreachableError as error:
            if error.text.code == messages.NO_COMMON_ALGORITHM.code:
                return first
            raise LoginAbortedError(error.text) from error
    if latest.offered.fingerprint in known.pinned:
        _pinned_keys[latest.offered.fingerprint] = latest.offered
    return latest


def _untried(known: TrustedHostKeys, algorithms: Sequence[str], rejected: HostKey) -> tuple[str, ...]:
    """Return the algorithms that may still produce a trusted key."""
    others = [name for name in algorithms if name not in rejected.algorithms and not name.endswith(CERTIFICATE_SUFFIX)]
    if known.pinned:
        return tuple(others)
    if not rejected.certificate:
        return ()  # the known types were proposed first
    return tuple(name for name in others if name in known.algorithms)


def _attempt_handshake(login: Login, connect: Connect, known: TrustedHostKeys, algorithms: Sequence[str]) -> Handshake:
    sock = _open_socket(login, connect)
    deadline = time.monotonic() + login.auth_timeout_s
    transport = _create_transport(login, sock, algorithms)
    try:
        _exchange_keys(login, transport, deadline)
        key = transport.get_remote_server_key()
        offered = HostKey(key.get_name(), key.asbytes(), key.public_blob.key_blob if key.public_blob else b"")
        return Handshake(login, transport, offered, check_host_key(login, known, offered), deadline)
    except BaseException:
        close_transport(transport)
        raise


def close_transport(transport: paramiko.Transport) -> None:
    """Close the socket and stop the transport's thread, even if the handshake never completed."""
    transport.close()
    transport.sock.close()
    if transport.is_alive():
        transport.join(2)  # closing the socket has woken the thread


def _open_socket(login: Login, connect: Connect) -> socket.socket:
    try:
        sock = connect(login.host, login.port, login.connect_timeout_s)
    except OSError as error:
        raise connect_error(error, login) from error
    # Without it a warm command takes 48 ms instead of 4 (Nagle against the delayed ACK of small packets).
    if sock.family != socket.AF_UNIX:  # a tunnel's local end has no such option
        sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    return sock


def _create_transport(login: Login, sock: socket.socket, algorithms: Sequence[str]) -> paramiko.Transport:
    try:
        transport = Transport(sock, algorithms)
    except BaseException:
        sock.close()
        raise
    transport.daemon = True
    transport.banner_timeout = transport.handshake_timeout = login.auth_timeout_s
    return transport


def _exchange_keys(login: Login, transport: paramiko.Transport, deadline: float) -> None:
    done = threading.Event()
    transport.start_client(event=done)
    in_time = done.wait(max(0.0, deadline - time.monotonic()))
    if in_time and transport.is_active():
        return
    error = transport.get_exception()
    if not in_time or time.monotonic() >= deadline:
        raise unreachable_error(messages.HANDSHAKE_TIMEOUT, login, limit=login.auth_timeout_s)
    if not transport.remote_version and _is_disconnect(error):
        raise unreachable_error(messages.DROPPED, login)
    _raise_if_incompatible(login, transport, error)
    raise unreachable_error(messages.NOT_SSH, login, error=_reason(error))


def _is_disconnect(error: Exception | None) -> bool:
    return error is None or any(isinstance(cause, EOFError | ConnectionError) for cause in (error, error.__context__))


def _raise_if_incompatible(login: Login, transport: paramiko.Transport, error: Exception | None) -> None:
    ours = transport.get_security_options()
    for kind, option, names in (
        ("kex", "KexAlgorithms", ours.kex),
        ("host key", "HostKeyAlgorithms", ours.key_types),
        ("ciphers", "Ciphers", ours.ciphers),
        ("macs", "MACs", ours.digests),
    ):
        if f"no acceptable {kind}" in str(error):  # paramiko's IncompatiblePeer has only this text
            supported = ", ".join(name for name in names if not _is_obsolete(name))
            refusal = unreachable_error(messages.NO_COMMON_ALGORITHM, login, option=option, supported=supported)
            raise LoginAbortedError(refusal.text)


def _is_obsolete(algorithm: str) -> bool:
    return any(part in algorithm for part in OBSOLETE_ALGORITHMS)


def _reason(error: Exception | None) -> str:
    if error is None or isinstance(error, EOFError):
        return errno.errorcode[errno.ECONNRESET]
    return str(error).splitlines()[0][:200] if str(error) else type(error).__name__


_RESTORE_ROOT_LOGIN = Text(
    ". If it has stopped, start it at the node's console. To install the key, with a copy that works without pmxcfs, "
    "run on the bot's host: `{command}`"
)
_ROOT_LOGIN_TIMEOUT = Text(
    "Authentication of root on {host} timed out after {limit} s. sshd waits for root's keys if /etc/pve hangs: "
    "test that at the node's console with `timeout -s KILL 5 ls /etc/pve`. Otherwise check sshd and PAM"
).with_code(messages.LOGIN_TIMEOUT.code)
