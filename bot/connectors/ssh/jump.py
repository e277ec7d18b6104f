"""Route connections through jump hosts. All targets share one verified login per jump host."""

import socket
from collections.abc import Callable
from dataclasses import replace
from functools import partial

import paramiko
from paramiko.common import OPEN_FAILED_ADMINISTRATIVELY_PROHIBITED

from bot.connectors.ssh import messages
from bot.connectors.ssh.connection import Connect
from bot.connectors.ssh.login import Login
from bot.connectors.ssh.persistent import PersistentConnection
from bot.connectors.ssh.transport import ERRORS
from bot.core.action import NodeUnreachableError
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text
from bot.core.names import truncate


class Router:
    """Owns the connections to jump hosts. `connect` opens the first hop."""

    def __init__(self, connect: Connect, now_us: Callable[[], int]) -> None:
        self._connect, self._now_us = connect, now_us
        self._jump_hosts: dict[Login, PersistentConnection] = {}

    def route(self, login: Login) -> Connect:
        """Return the function that opens sockets to the host of `login`. It never bypasses a failed jump host."""
        jump = login.jump
        if jump is None:
            return self._connect
        if jump not in self._jump_hosts:
            self._jump_hosts[jump] = PersistentConnection(
                replace(jump, is_jump_host=True), self.route(jump), self._now_us
            )
        return partial(_connect_through, jump, self._jump_hosts[jump])

    def close_if_idle(self) -> None:
        for connection in self._jump_hosts.values():
            connection.close_if_idle()

    def close(self) -> None:
        for connection in reversed(self._jump_hosts.values()):
            connection.close()


def _connect_through(
    jump: Login, connection: PersistentConnection, host: str, port: int, timeout_s: float
) -> socket.socket:
    try:
        return connection.forward(host, port, timeout_s)
    except NodeUnreachableError as error:
        text = JUMP_FAILED.format(why=error.text)
    except TimeoutError:
        text = TIMED_OUT.format(limit=timeout_s)
    except paramiko.ChannelException as error:
        is_prohibited = error.code == OPEN_FAILED_ADMINISTRATIVELY_PROHIBITED
        text = PROHIBITED if is_prohibited else NOT_CONNECTED.format(error=truncate(error.text, 200))
    except ERRORS:
        text = JUMP_FAILED.format(why=messages.unreachable_error(messages.LOST, jump).text)
    raise NodeUnreachableError(text.format(jump=jump.host, host=host, port=port))


JUMP_FAILED = Text(
    "Cannot use jump host {jump}, so {host} was not contacted. {why}",
    code="ssh.jump-host-failed",
    traits=FindingTrait.SSH_INCONCLUSIVE,
)
PROHIBITED = Text(
    "Jump host {jump} does not allow forwarding to {host} port {port}: check AllowTcpForwarding and PermitOpen "
    "in its sshd_config, and the key's options in authorized_keys",
    code="ssh.jump-forwarding-prohibited",
    traits=FindingTrait.SSH_INCONCLUSIVE,
)
NOT_CONNECTED = Text(
    "Jump host {jump} cannot connect to {host} port {port} ({error}): check that the node is on, and its address",
    code="ssh.jump-connect-failed",
    traits=FindingTrait.SSH_SILENCE,
)
TIMED_OUT = Text(
    "{host} port {port} did not answer jump host {jump} within {limit} s: check that the node is on, and the firewall",
    code="ssh.jump-connect-timeout",
    traits=FindingTrait.SSH_SILENCE,
)
