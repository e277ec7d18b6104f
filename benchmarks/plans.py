"""The CPU time of `status` and of plans on the cluster of `scale`, with 10,000 stored requests, against a release.

Each version has its own process, simulated nodes and copy of the database.
"""

from __future__ import annotations

import os
import subprocess
import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path
from statistics import mean
from typing import NamedTuple

from benchmarks.figure import Figure
from benchmarks.release import LIMIT_RATIO, RELEASE, exported
from benchmarks.scale import ROUND_TRIP_S
from benchmarks.stored import create_database

ROUNDS = 12
LIMIT_MB = 3
_PLANS = ("reboot pve02", "update pve02")
# "first" deletes the record of open measures, so the command has to derive it, as after the upgrade.
_WORKER = """
import gc, shutil, sys, time
from benchmarks.cluster import ALICE, LARGEST, simulated
from bot import store
from bot.app.factories import approvals
from bot.services.clock import now_us
from bot.store.db import tables
from bot.store.db.engine import write_tx
gc.freeze()  # as `serve` does after its imports
with simulated(LARGEST, float(sys.argv[1])) as cluster, cluster.processor() as processor:
    url = f"sqlite:///{shutil.copy(sys.argv[2], cluster.folder)}"
    store.upgrade(url, now_us)
    engine = store.open_checked_engine(url)
    requests = approvals.RequestsHandler(store.SqlRequestRepository(engine, now_us), None, None)
    processor = approvals.with_snoozes(approvals.with_local_handlers(processor, requests, None), engine, now_us)
    for line in sys.stdin:
        command = line.strip().removeprefix("first ")
        for _attempt in range(10):  # on a busy machine, reads time out until the nodes have cached their answers
            if line.startswith("first ") and hasattr(tables, "open_measures"):
                with write_tx(engine) as connection:
                    assert connection.execute(tables.open_measures.delete()).rowcount, "no record was stored"
            started = time.process_time()
            answer = processor.process(command, ALICE)
            result = answer.report if command == "status" else answer.proposal
            if result and all(read.exit is not None for read in answer.outputs):
                break
            time.sleep(10)
        else:
            sys.exit(f"no complete answer to {line}")
        print(time.process_time() - started, sum(read.bytes for read in answer.outputs) / 1e6, flush=True)
"""


class _Cost(NamedTuple):
    cpu_s: float
    megabytes: float


def run() -> Iterator[Figure]:
    with exported() as export:
        database = create_database(export)
        with _bot(Path(__file__).parents[1], database) as current, _bot(export, database) as released:
            for line in ("status", "first status", *_PLANS):
                _warm_up, *turns = [(current(line), released(line)) for _ in range(ROUNDS + 1)]
                new, old = map(_mean, zip(*turns, strict=True))
                note = f"{new.cpu_s:.2f} s against {old.cpu_s:.2f} s"
                # The first one includes a migration of data, which happens once per cluster.
                name, limit = (f"{line} after the upgrade", None) if line.startswith("first ") else (line, LIMIT_RATIO)
                yield Figure(f"{name}: CPU time against {RELEASE}", new.cpu_s / old.cpu_s, "x", limit, note)
                if line in _PLANS:
                    yield Figure(f"{line}: output read", new.megabytes, "MB", LIMIT_MB, f"against {old.megabytes:.1f}")


def _mean(costs: tuple[_Cost, ...]) -> _Cost:
    """About every second command pays for a full garbage collection, so a median would jump between two values."""
    return _Cost(mean(cost.cpu_s for cost in costs), mean(cost.megabytes for cost in costs))


@contextmanager
def _bot(tree: Path, database: Path) -> Iterator[Callable[[str], _Cost]]:
    argv = [sys.executable, "-c", _WORKER, str(ROUND_TRIP_S), database]
    env = {**os.environ, "PYTHONPATH": str(tree)}
    with subprocess.Popen(argv, cwd=tree, env=env, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as process:

        def run_command(line: str) -> _Cost:
            print(line, file=process.stdin, flush=True)
            cpu_s, megabytes = process.stdout.readline().split()
            return _Cost(float(cpu_s), float(megabytes))

        yield run_command
