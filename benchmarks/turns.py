"""Run a command in this tree and in a release by turns, each in a process of its own."""

import os
import subprocess
import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path
from statistics import mean
from typing import NamedTuple

from benchmarks.figure import Figure
from benchmarks.release import RELEASE

ROOT = Path(__file__).parents[1]


class Cost(NamedTuple):
    cpu_s: float
    wall_s: float
    megabytes: float


Worker = Callable[[str], Cost]


def own_script(benchmark: str) -> tuple[str, str]:
    """Return Python's arguments for the benchmark's `_WORKER`. Each tree runs its own, which knows that tree's API."""
    return "-c", f"from benchmarks.{benchmark} import _WORKER; exec(_WORKER)"


@contextmanager
def worker(tree: Path, *arguments: str) -> Iterator[Worker]:
    """Start Python in `tree`. For each command that it reads, it prints the fields of `Cost` on one line."""
    argv = [sys.executable, *arguments]
    env = {**os.environ, "PYTHONPATH": str(tree)}
    with subprocess.Popen(argv, cwd=tree, env=env, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as process:

        def run_command(line: str) -> Cost:
            print(line, file=process.stdin, flush=True)
            fields = process.stdout.readline().split()
            if not fields:
                raise RuntimeError(f"`{line}` ended the worker in {tree}")
            return Cost(*map(float, fields))

        yield run_command


def take_turns(current: Worker, released: Worker, line: str, rounds: int) -> tuple[Cost, Cost]:
    """Return the mean costs. Only some commands pay for a full garbage collection, so a median would jump."""
    _warm_up, *turns = [(current(line), released(line)) for _ in range(rounds + 1)]
    new, old = zip(*turns, strict=True)
    return _mean(new), _mean(old)


def _mean(costs: tuple[Cost, ...]) -> Cost:
    return Cost(*map(mean, zip(*costs, strict=True)))


def cpu_ratio(name: str, new: Cost, old: Cost, limit: float | None) -> Figure:
    wall = f"wall time {new.wall_s:.2f} s against {old.wall_s:.2f} s, {new.wall_s / old.wall_s:.2f}x"
    note = f"{new.cpu_s:.2f} s against {old.cpu_s:.2f} s; {wall}"
    return Figure(f"{name}: CPU time against {RELEASE}", new.cpu_s / old.cpu_s, "x", limit, note)
