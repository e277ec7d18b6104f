"""Send a read's newest command, and fall back to older ones if the node's reader or sudo rules lack it."""

from __future__ import annotations

import time
from collections.abc import Callable, Sequence
from concurrent.futures import Future
from dataclasses import replace
from functools import partial

from bot.connectors.ssh import messages
from bot.connectors.ssh.batch import PendingRead
from bot.core.action import CommandResult, NodeUnreachableError

RETRY_REFUSED_S = 600  # a running bot notices an updated reader within this time
_REFUSALS = {messages.READER_OUTDATED.code, messages.SUDO_REFUSED.code, messages.READ_ONLY_LOGIN.code}


class Replacements:
    """Chooses the commands for one node. `send` starts reads without waiting for them."""

    def __init__(self, send: Callable[[Sequence[PendingRead]], None]) -> None:
        self._send = send
        self._retry_at: dict[tuple[str, ...], float] = {}

    def substitute(self, read: PendingRead) -> PendingRead:
        """Return the read to send in order to answer `read`."""
        if not read.call.replacement:
            return read
        commands = (read.call.replacement, *read.call.earlier_replacements)
        now = time.monotonic()
        return self._attempt(read, [argv for argv in commands if now >= self._retry_at.get(argv, 0)])

    def _attempt(self, read: PendingRead, commands: Sequence[tuple[str, ...]]) -> PendingRead:
        if not commands:
            return read
        attempt = PendingRead(replace(read.call, argv=commands[0]))
        attempt.answer.add_done_callback(partial(self._finish, read, commands))
        return attempt

    def _finish(
        self,
        read: PendingRead,
        commands: Sequence[tuple[str, ...]],
        attempt: Future[CommandResult | NodeUnreachableError],
    ) -> None:
        if error := attempt.exception():
            read.answer.set_exception(error)
            return
        answer = attempt.result()
        if isinstance(answer, NodeUnreachableError) and answer.text.code in _REFUSALS:
            self._retry_at[commands[0]] = time.monotonic() + RETRY_REFUSED_S
            self._send([self._attempt(read, commands[1:])])
        else:
            read.answer.set_result(answer)
