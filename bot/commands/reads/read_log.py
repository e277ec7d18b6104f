"""Collect every read that a command causes, including those that its response does not carry, such as button checks."""

from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from dataclasses import dataclass, field

from bot.core.i18n import Text
from bot.core.names import NodeName


@dataclass(frozen=True)
class OutputDigest:
    """The ledger's record of a read: the length and hash of its output, never the text.

    `refusal` is set if the list of allowed reads kept it from being sent.
    """

    node: NodeName
    argv: tuple[str, ...]
    exit: int | None
    bytes: int
    sha256: str
    took_us: int
    refusal: Text | None = field(default=None, kw_only=True, compare=False)


def find_refusal(reads: Iterable[OutputDigest]) -> Text | None:
    """Return the error of the first read that was not allowed."""
    return next((read.refusal for read in reads if read.refusal), None)


LoggedRead = tuple[str, OutputDigest]
"""A cluster's name and a read. The name is empty unless the command reads several clusters."""

_reads: ContextVar[list[LoggedRead] | None] = ContextVar("logged_reads", default=None)


@contextmanager
def collecting_reads() -> Iterator[list[LoggedRead]]:
    """Yield the list of the reads of this thread, and of threads that copy its context."""
    reads: list[LoggedRead] = []
    token = _reads.set(reads)
    try:
        yield reads
    finally:
        _reads.reset(token)


def log_read(read: OutputDigest, cluster: str = "") -> None:
    if (reads := _reads.get()) is not None:
        reads.append((cluster, read))
