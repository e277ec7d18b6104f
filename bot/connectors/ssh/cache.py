"""A cache of slow reads. They run in the background, so a caller can stop waiting and a later one gets the result."""

import threading
import time
from collections.abc import Callable, Sequence
from concurrent.futures import Future, wait
from dataclasses import dataclass

from bot.connectors.ssh.pmxcfs_gate import SkippedReadError
from bot.core.action import CommandResult, NodeUnreachableError, RemoteCommand
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text

Answer = CommandResult | NodeUnreachableError
RETRY_FRACTION = 0.2  # a failure is kept for this part of the maximum age
FORGET_S = 7200


@dataclass(frozen=True)
class _Entry:
    """The latest attempt at a read, started at the monotonic time `started`, and the finished one before it."""

    answer: Future[Answer]
    started: float
    previous: _Entry | None = None

    def is_due(self, now: float, max_age_s: float) -> bool:
        if not self.answer.done():
            return False
        result = None if self.answer.exception() else self.answer.result()
        if isinstance(result, SkippedReadError):  # costs nothing to repeat, and the node may have recovered
            return True
        is_good = isinstance(result, CommandResult) and result.exit == 0
        return now - self.started >= max_age_s * (1 if is_good else RETRY_FRACTION)


class ReadCache:
    """The slow reads of one cluster. A command is never sent again while it is still running.

    Args:
        submit: Starts reads without waiting for them, as `SshNodes.submit` does.
        clock: A monotonic clock, in seconds.
    """

    def __init__(
        self,
        submit: Callable[[Sequence[RemoteCommand]], list[Future[Answer]]],
        clock: Callable[[], float] = time.monotonic,
    ) -> None:
        self._submit, self._clock = submit, clock
        self._entries: dict[RemoteCommand, _Entry] = {}
        self._lock = threading.Lock()

    def ask(self, calls: Sequence[RemoteCommand], max_age_s: float, wait_s: float) -> list[Answer]:
        """Repeat the reads that are older than `max_age_s`, and wait for each until `wait_s` after it started.

        A read that is still running gives its previous result, or else an error. `sent_at_us` shows a result's age.
        """
        with self._lock:
            now = self._clock()
            known = {call: entry for call, entry in self._entries.items() if now - entry.started < FORGET_S}
            due = [call for call in dict.fromkeys(calls) if call not in known or known[call].is_due(now, max_age_s)]
            for call, answer in zip(due, self._submit(due), strict=True):
                old = known.get(call)
                known[call] = _Entry(answer, now, old and _Entry(old.answer, old.started))
            self._entries = known
        entries = [known[call] for call in calls]
        for entry in entries:
            wait([entry.answer], max(0, entry.started + wait_s - self._clock()))
        return [_best_answer(entry) for entry in entries]


def _best_answer(entry: _Entry) -> Answer:
    if entry.answer.done():
        return entry.answer.result()
    return entry.previous.answer.result() if entry.previous else NodeUnreachableError(UNFINISHED)


UNFINISHED = Text("the node has not answered yet", code="ssh.read-unfinished", traits=FindingTrait.SSH_SILENCE)
