"""The ledger's rows, read by several processes side by side: one alone takes many seconds for a million of them."""

from __future__ import annotations

import os
import sys
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import dataclass
from multiprocessing import Pipe
from multiprocessing.connection import Connection
from subprocess import DEVNULL, Popen

from sqlalchemy import Engine

from bot.store.engine import driver_connects
from bot.store.ledger import rows_
from bot.store.postgres import SESSION_SQL
from bot.store.walk import KEPT
from bot.stretch import Stretch
from bot.stretch.share import Share

MOST = 4  # then the one who puts them together has no time left
_FIRST = {"sqlite": "PRAGMA trusted_schema=OFF", "postgresql": f"SET TRANSACTION READ ONLY; {SESSION_SQL}"}


@dataclass(frozen=True)
class Others:
    """*long*: a ledger of fewer rows is read before a second process has begun. *at_once*: rows;
    of so many the hashes fit into a socket, so that nobody waits to write them.
    """

    engine: Engine
    long: int = 20_000
    at_once: int = 2_000
    python: str = sys.executable

    @contextmanager
    def read(self, first: int, last: int) -> Iterator[Iterator[Stretch | None]]:
        """The rows *first* to *last*, in order, as others see them who look now. None: some may not be as they were written."""
        many = min(MOST, len(os.sched_getaffinity(0)))
        spans = [(start, min(start + self.at_once, last + 1)) for start in range(first, last + 1, self.at_once)]
        with ExitStack() as ended:
            readers = [
                ended.enter_context(_reader(self.python, self.share(spans[number::many]))) for number in range(many)
            ]
            yield (_read_by(readers[number % many]) for number in range(len(spans)))

    def share(self, spans: list[tuple[int, int]]) -> Share:
        """All that one who reads them is told."""
        query = str(rows_().compile(self.engine, compile_kwargs={"literal_binds": True}))
        driver, connects = self.engine.dialect.import_dbapi().__name__, driver_connects(self.engine)
        return Share(driver, connects, _FIRST[self.engine.dialect.name], query, spans, frozenset(map(str, KEPT)))


@contextmanager
def _reader(python: str, share: Share) -> Iterator[Connection]:
    ours, theirs = Pipe()
    argv = [python, "-P", "-m", "bot.stretch", str(theirs.fileno())]
    env = {**os.environ, "PYTHONPATH": os.pathsep.join(sys.path)}
    with ours, Popen(argv, stderr=DEVNULL, pass_fds=[theirs.fileno()], env=env) as process:
        theirs.close()  # so that each is told when the other end is gone
        try:
            with suppress(OSError):
                ours.send(share)
            yield ours
        finally:
            process.kill()


def _read_by(reader: Connection) -> Stretch | None:
    try:
        found: Stretch | None = reader.recv()
    except (EOFError, OSError):
        return None
    return found
