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

from bot.ledger.batch_verify import VerifiedBatch
from bot.ledger.batch_verify.shard import Shard
from bot.store.db.engine import driver_arguments
from bot.store.db.postgres import SESSION_SQL
from bot.store.ledger.chain import select_rows
from bot.store.ledger.verify_scan import INTERPRETED_EVENTS

MAX_WORKERS = 4  # then the one who puts them together has no time left
_SETUP_SQL = {"sqlite": "PRAGMA trusted_schema=OFF", "postgresql": f"SET TRANSACTION READ ONLY; {SESSION_SQL}"}


@dataclass(frozen=True)
class ParallelReader:
    """*long*: a ledger of fewer rows is read before a second process has begun. *at_once*: rows;
    of so many the hashes fit into a socket, so that nobody waits to write them.
    """

    engine: Engine
    long: int = 20_000
    at_once: int = 2_000
    python: str = sys.executable

    @contextmanager
    def read(self, first: int, last: int) -> Iterator[Iterator[VerifiedBatch | None]]:
        """The rows *first* to *last*, in order, as others see them who look now. None: some may not be as they were written."""
        many = min(MAX_WORKERS, len(os.sched_getaffinity(0)))
        spans = [(start, min(start + self.at_once, last + 1)) for start in range(first, last + 1, self.at_once)]
        with ExitStack() as ended:
            readers = [
                ended.enter_context(_spawn_worker(self.python, self.build_task(spans[number::many])))
                for number in range(many)
            ]
            yield (_receive_batch(readers[number % many]) for number in range(len(spans)))

    def build_task(self, spans: list[tuple[int, int]]) -> Shard:
        """All that one who reads them is told."""
        query = str(select_rows().compile(self.engine, compile_kwargs={"literal_binds": True}))
        driver, connects = self.engine.dialect.import_dbapi().__name__, driver_arguments(self.engine)
        return Shard(
            driver,
            connects,
            _SETUP_SQL[self.engine.dialect.name],
            query,
            spans,
            frozenset(map(str, INTERPRETED_EVENTS)),
        )


@contextmanager
def _spawn_worker(python: str, share: Shard) -> Iterator[Connection]:
    ours, theirs = Pipe()
    argv = [python, "-P", "-m", "bot.ledger.batch_verify", str(theirs.fileno())]
    env = {**os.environ, "PYTHONPATH": os.pathsep.join(sys.path)}
    with ours, Popen(argv, stderr=DEVNULL, pass_fds=[theirs.fileno()], env=env) as process:
        theirs.close()  # so that each is told when the other end is gone
        try:
            with suppress(OSError):
                ours.send(share)
            yield ours
        finally:
            process.kill()


def _receive_batch(reader: Connection) -> VerifiedBatch | None:
    try:
        found: VerifiedBatch | None = reader.recv()
    except (EOFError, OSError):
        return None
    return found
