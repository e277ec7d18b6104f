"""The demo's bot: a process of its own, so that it can be killed as on a bad day, and started again."""

from __future__ import annotations

import asyncio
import ctypes
import os
import signal
import sys
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass
from functools import partial
from multiprocessing import get_context
from multiprocessing.connection import Connection
from multiprocessing.context import ForkProcess
from pathlib import Path

from bot.app import server
from bot.config.loader import load
from bot.core.i18n import UserError

FORK = get_context("fork")  # so that no Python is started a second time
PR_SET_PDEATHSIG = 1  # prctl(2)
SIGNAL_POLL_S = 1.0  # a signal that another thread gets does not wake the one that heeds it


class BotProcess:
    """Made while the demo has no threads yet: what starts the bot, each time anew, is forked from it here."""

    def __init__(self) -> None:
        self._here, there = FORK.Pipe()
        self._keeper = FORK.Process(target=lambda: Supervisor(there).run())
        self._keeper.start()
        there.close()
        self._bot = 0

    def run(self, config: Path, ready: Callable[[int], None]) -> None:
        """Until SIGINT or SIGTERM. *ready* is told the HTTP port each time. Raise `SystemExit` if the bot fails."""
        for number in (signal.SIGINT, signal.SIGTERM):
            signal.signal(number, lambda *_signal: self._keeper.terminate())
        with suppress(EOFError, BrokenPipeError):
            self._here.send(config)
            while True:
                if self._here.poll(SIGNAL_POLL_S):
                    self._bot, port = self._here.recv()
                    ready(port)
        self._keeper.join()
        if self._keeper.exitcode not in {0, -signal.SIGTERM}:
            sys.exit(1)

    def kill(self) -> None:
        """As on a bad day, in the midst of whatever it does; it is started again."""
        bot, self._bot = self._bot, 0
        if bot:
            os.kill(bot, signal.SIGKILL)

    def close(self) -> None:
        self._keeper.terminate()
        self._keeper.join()


@dataclass
class Supervisor:
    """Starts the bot until it ends otherwise than by a kill. Ends with the demo, also if that is killed."""

    demo: Connection
    bot: ForkProcess | None = None
    is_ending: bool = False

    def run(self) -> None:
        _end_with_parent()
        signal.signal(signal.SIGINT, signal.SIG_IGN)  # Ctrl-C is for all; the demo passes it on
        config = self.demo.recv()
        signal.signal(signal.SIGTERM, lambda *_signal: self._stop())
        code: int | None = -signal.SIGKILL
        while code == -signal.SIGKILL and not self.is_ending:
            self.bot = FORK.Process(target=_serve, args=(config, self.demo))
            self.bot.start()
            self.bot.join()
            code = self.bot.exitcode
        sys.exit(0 if self.is_ending else code or 0)

    def _stop(self) -> None:
        self.is_ending = True
        if self.bot is not None and self.bot.pid:
            self.bot.terminate()


def _serve(config: Path, demo: Connection) -> None:
    _end_with_parent()
    signal.signal(signal.SIGTERM, signal.SIG_DFL)  # until it listens itself
    try:
        read = partial(load, config)
        asyncio.run(server.serve(read(), lambda port: demo.send((os.getpid(), port)), again=read))
    except UserError as refused:
        sys.exit(str(refused))


def _end_with_parent() -> None:
    ctypes.CDLL(None).prctl(PR_SET_PDEATHSIG, signal.SIGKILL)
