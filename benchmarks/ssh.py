"""Time to query 1, 8 and 32 nodes, against threaded bare paramiko running the same command."""

from __future__ import annotations

import tempfile
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing, contextmanager
from pathlib import Path
from statistics import median

from benchmarks.baseline import connect, execute
from benchmarks.figure import Figure
from bot.connectors.ssh.command_line import build_command_line
from bot.connectors.ssh.login import Login
from bot.connectors.ssh.nodes import SshNodes
from bot.core.action import CommandResult, RemoteCommand
from bot.core.names import NodeName
from tests.connectors.ssh.sshd import running_sshd

QUICK, HALF_A_SECOND = ("true",), ("sleep", "0.5")
ROUNDS = {1: 101, 8: 51, 32: 31}


def run() -> list[Figure]:
    with tempfile.TemporaryDirectory() as folder, running_sshd(Path(folder)) as sshd:
        login = sshd.login()
        return [*(_against_bare(login, count) for count in (1, 8, 32)), _many_against_one(login)]


def _against_bare(login: Login, count: int) -> Figure:
    with _bot_client(login, count, QUICK) as ours, _bare_client(login, count, QUICK) as bare:
        pairs = [(_ms(ours), _ms(bare)) for _ in range(ROUNDS[count])]  # alternate, to share any load
    ours_ms, bare_ms = median(p[0] for p in pairs), median(p[1] for p in pairs)
    note = f"{ours_ms:.1f} ms, bare {bare_ms:.1f} ms"
    return Figure(f"ssh: query {count} nodes, warm, against bare paramiko", ours_ms / bare_ms, "x", 1.3, note)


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
    line = build_command_line(argv, 20, sudo=False, reads=False)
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
