"""Time to query 1, 8 and 32 nodes, against the last release and against threaded bare paramiko."""

import tempfile
import time
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing, contextmanager
from pathlib import Path
from statistics import median

from benchmarks.baseline import connect, execute
from benchmarks.figure import Figure
from benchmarks.release import RELEASE, exported
from benchmarks.turns import ROOT, Cost, Worker, own_script, worker
from bot.connectors.ssh.command_line import build_command_line
from bot.connectors.ssh.login import Login
from bot.connectors.ssh.nodes import SshNodes
from bot.core.action import CommandResult, RemoteCommand
from bot.core.names import NodeName
from tests.connectors.ssh.sshd import running_sshd

QUICK, HALF_A_SECOND = ("true",), ("sleep", "0.5")
ROUNDS = {1: 101, 8: 51, 32: 31}
_LIMIT_RATIO = 1.2  # a query takes milliseconds, so it is noisier than the other comparisons with the release
# For each number that it reads, it queries that many nodes on kept connections.
_WORKER = """
import sys, time
from contextlib import ExitStack
from functools import cache
from pathlib import Path
from benchmarks.ssh import QUICK, _bot_client
from bot.connectors.ssh.login import Login
host, port, user, key, known_hosts = sys.argv[1:]
login = Login(host, int(port), user, Path(key), Path(known_hosts))
with ExitStack() as stack:
    client = cache(lambda count: stack.enter_context(_bot_client(login, count, QUICK)))
    for line in sys.stdin:
        ask = client(int(line))
        cpu_s, wall_s = time.process_time(), time.perf_counter()
        ask()
        print(time.process_time() - cpu_s, time.perf_counter() - wall_s, 0, flush=True)
"""


def run() -> Iterator[Figure]:
    with tempfile.TemporaryDirectory() as folder, running_sshd(Path(folder)) as sshd, exported() as export:
        login = sshd.login()
        arguments = [str(value) for value in (login.host, login.port, login.user, login.key, login.known_hosts)]
        script = own_script("ssh")
        with worker(ROOT, *script, *arguments) as current, worker(export, *script, *arguments) as released:
            for count in ROUNDS:
                yield from _compare(login, count, current, released)
        yield _many_against_one(login)


def _compare(login: Login, count: int, current: Worker, released: Worker) -> Iterator[Figure]:
    with _bare_client(login, count, QUICK) as bare:
        # Alternate, to share any load.
        turns = [(current(str(count)), released(str(count)), _ms(bare)) for _ in range(ROUNDS[count])]
    new, old, bare_ms = zip(*turns, strict=True)
    name = f"ssh: query {count} nodes, warm"
    wall_ms, cpu_ms = _medians_ms(new)
    old_wall_ms, old_cpu_ms = _medians_ms(old)
    for what, new_ms, old_ms in (("time", wall_ms, old_wall_ms), ("CPU time", cpu_ms, old_cpu_ms)):
        note = f"{new_ms:.1f} ms against {old_ms:.1f} ms"
        yield Figure(f"{name}: {what} against {RELEASE}", new_ms / old_ms, "x", _LIMIT_RATIO, note)
    yield Figure(
        f"{name}: time against bare paramiko", wall_ms / median(bare_ms), "x", None, f"{median(bare_ms):.1f} ms"
    )


def _medians_ms(costs: Sequence[Cost]) -> tuple[float, float]:
    """Return the median wall time and CPU time."""
    return median(cost.wall_s for cost in costs) * 1000, median(cost.cpu_s for cost in costs) * 1000


def _many_against_one(login: Login) -> Figure:
    with _bot_client(login, 32, HALF_A_SECOND) as many, _bot_client(login, 1, HALF_A_SECOND) as single:
        pairs = [(_ms(many), _ms(single)) for _ in range(3)]
    many_ms, one_ms = median(p[0] for p in pairs), median(p[1] for p in pairs)
    note = f"{many_ms:.0f} ms, one {one_ms:.0f} ms"
    return Figure("ssh: a command of 0.5 s on 32 nodes, against one", many_ms / one_ms, "x", 1.5, note)


@contextmanager
def _bot_client(login: Login, count: int, argv: tuple[str, ...]) -> Iterator[Callable[[], None]]:
    names = [NodeName(f"pve{i:02}") for i in range(1, count + 1)]
    calls = [RemoteCommand(name, argv) for name in names]
    with closing(SshNodes(dict.fromkeys(names, login), now_us=lambda: 0)) as nodes:

        def ask() -> None:
            if not all(isinstance(output, CommandResult) for output in nodes.ask(calls)):
                raise RuntimeError("a node did not answer")

        ask()
        yield ask


@contextmanager
def _bare_client(login: Login, count: int, argv: tuple[str, ...]) -> Iterator[Callable[[], None]]:
    line = build_command_line(argv, 20, sudo=False, reads=False, marked=False)
    with ExitStack() as stack, ThreadPoolExecutor(count) as threads:
        clients = [stack.enter_context(connect(login)) for _ in range(count)]

        def ask() -> None:
            list(threads.map(execute, clients, [line] * count))

        ask()
        yield ask


def _ms(ask: Callable[[], None]) -> float:
    started = time.perf_counter()
    ask()
    return (time.perf_counter() - started) * 1000
