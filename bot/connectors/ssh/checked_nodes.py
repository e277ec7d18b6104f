"""SSH access that sends only the allowed reads, whichever login is configured."""

from collections.abc import Callable, Mapping, Sequence
from concurrent.futures import Future
from itertools import compress

import structlog

from bot.connectors.ssh.connection import Connect
from bot.connectors.ssh.login import Login
from bot.connectors.ssh.nodes import SshNodes
from bot.core.action import CommandResult, NodeUnreachableError, RemoteCommand
from bot.core.names import NodeName
from bot.core.read_list import ReadList, RefusedReadError

_logger = structlog.get_logger()


class CheckedNodes(SshNodes):
    """Nodes that answer a read that is not `allowed` with a `RefusedReadError`. The other reads of its round run.

    `ask`, the heartbeat and the cache all read through `submit`. Steps and their probes do not: they belong to an
    approved plan.
    """

    def __init__(
        self,
        logins: Mapping[NodeName, Login],
        allowed: ReadList,
        *,
        now_us: Callable[[], int],
        beside: Mapping[NodeName, Login] | None = None,
        connect: Connect | None = None,
    ) -> None:
        super().__init__(logins, now_us=now_us, beside=beside, connect=connect)
        self._allowed = allowed

    def submit(self, calls: Sequence[RemoteCommand]) -> list[Future[CommandResult | NodeUnreachableError]]:
        is_allowed = [self._allowed.allows(call.argv) for call in calls]
        sent = iter(super().submit(list(compress(calls, is_allowed))))
        return [next(sent) if was_sent else _refuse(call) for call, was_sent in zip(calls, is_allowed, strict=True)]


def _refuse(call: RemoteCommand) -> Future[CommandResult | NodeUnreachableError]:
    error = RefusedReadError(call)
    _logger.error("read refused", reason=str(error))
    answer: Future[CommandResult | NodeUnreachableError] = Future()
    answer.set_result(error)
    return answer
