"""List keys and sign with an ssh-agent. paramiko's client has no timeout and no choice of socket."""

import os
import socket

import paramiko
from paramiko.pkey import PublicBlob

from bot.connectors.ssh.certificates import key_type, plain_key
from bot.connectors.ssh.login import Login
from bot.connectors.ssh.messages import unreachable_error
from bot.connectors.ssh.transport import CERTIFICATE_SUFFIX
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text

# Message numbers and flags of the agent protocol, as in paramiko 5.1 agent.py.
REQUEST_IDENTITIES, IDENTITIES_ANSWER, SIGN_REQUEST, SIGN_RESPONSE = b"\x0b", b"\x0c", b"\x0d", b"\x0e"
SIGN_FLAGS = {"rsa-sha2-256": 2, "rsa-sha2-512": 4}
MAX_REPLY_BYTES = 256 * 1024


class AgentKey(paramiko.PKey):
    """A key or certificate, `identity`, whose private key stays in the agent."""

    def __init__(self, login: Login, identity: bytes) -> None:
        self._login, self._identity, self._key = login, identity, plain_key(identity)
        self.public_blob = None if identity == self._key else PublicBlob(key_type(identity), identity)

    def asbytes(self) -> bytes:
        return self._key

    def get_name(self) -> str:
        return key_type(self._key)

    def sign_ssh_data(self, data: bytes, algorithm: str | None = None) -> paramiko.Message:
        request = paramiko.Message()
        request.add_string(self._identity)
        request.add_string(data)
        request.add_int(SIGN_FLAGS.get((algorithm or "").removesuffix(CERTIFICATE_SUFFIX), 0))
        return paramiko.Message(_request(self._login, SIGN_REQUEST + request.asbytes(), SIGN_RESPONSE).get_binary())


def list_keys(login: Login) -> list[AgentKey]:
    """Return the agent's keys. Raise `NodeUnreachableError` if it does not answer."""
    reply = _request(login, REQUEST_IDENTITIES, IDENTITIES_ANSWER)
    count, keys = reply.get_int(), list[AgentKey]()
    while len(keys) < count and reply.get_remainder():
        keys.append(AgentKey(login, reply.get_binary()))
        reply.get_binary()  # the comment
    return keys


def _request(login: Login, request: bytes, expected: bytes) -> paramiko.Message:
    path = login.agent_socket or os.environ.get("SSH_AUTH_SOCK")
    if not path:
        raise unreachable_error(NO_SOCKET, login)
    try:
        with socket.socket(socket.AF_UNIX) as sock, sock.makefile("rb") as replies:
            sock.settimeout(login.auth_timeout_s / 2)  # expire first, so that the host is not blamed
            sock.connect(str(path))
            sock.sendall(len(request).to_bytes(4) + request)
            reply = replies.read(min(int.from_bytes(replies.read(4)), MAX_REPLY_BYTES))
    except OSError as error:
        raise unreachable_error(UNAVAILABLE, login, path=path, error=error.strerror or str(error)) from error
    if not reply.startswith(expected):
        raise unreachable_error(REFUSED, login, path=path)
    return paramiko.Message(reply[1:])


NO_SOCKET = Text(
    "Cannot find ssh-agent: set SSH_AUTH_SOCK, or agent_socket in [ssh]",
    code="ssh.agent-not-configured",
    traits=FindingTrait.SSH_INCONCLUSIVE,
)
UNAVAILABLE = Text(
    "Cannot reach ssh-agent at {path} ({error}): check that it runs as the same user as the bot",
    code="ssh.agent-unavailable",
    traits=FindingTrait.SSH_INCONCLUSIVE,
)
REFUSED = Text(
    "ssh-agent at {path} refused the request: run it as the bot's user, and add the key without `-c` or `-h`",
    code="ssh.agent-refused",
    traits=FindingTrait.SSH_INCONCLUSIVE,
)
