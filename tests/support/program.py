"""A program of ours as a process of its own, forked from one that has the imports: with `python -m` they take most of the time."""

from __future__ import annotations

import ctypes
import gc
import multiprocessing
import os
import runpy
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Mapping
from multiprocessing import util
from pathlib import Path
from typing import Self

PR_SET_PDEATHSIG = 1  # prctl(2)
FORKS = multiprocessing.get_context("forkserver")
# What most programs begin with, and what they load later.
FORKS.set_forkserver_preload(
    ["bot.cli", "bot.app.server", "bot.demo.run", "bot.store.admin.revisions", "bot.slack.api.check"]
)


class Program:
    """As `subprocess.Popen` would begin `python -m MODULE WORDS`, in a session of its own. What it prints is added to the
    files *out* and *err*.
    """

    def __init__(self, module: str, *words: str, env: Mapping[str, str], out: Path, err: Path) -> None:
        self._process = FORKS.Process(target=_run_child, args=(module, words, dict(env), out, err))
        self._process.start()
        # Whoever is interrupted before it has ended this does so on its way out: there it would wait for it for ever.
        util.Finalize(None, self.send_signal, (signal.SIGTERM,), exitpriority=1)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self._process.join()

    @property
    def pid(self) -> int:
        assert self._process.pid is not None
        return self._process.pid

    @property
    def returncode(self) -> int | None:
        """As `subprocess` has it: None while it runs, below 0 for a signal."""
        return self._process.exitcode

    def wait(self, timeout_s: float | None = None) -> int:
        """Raise `TimeoutError` if it still runs."""
        self._process.join(timeout_s)
        if self.returncode is None:
            raise TimeoutError(f"still runs after {timeout_s:.0f} s")
        return self.returncode

    def send_signal(self, number: int) -> None:
        if self.returncode is None:
            os.kill(self.pid, number)

    def kill(self) -> None:
        self.send_signal(signal.SIGKILL)


def run(module: str, *words: str, env: Mapping[str, str], timeout_s: float = 60) -> subprocess.CompletedProcess[str]:
    """As `subprocess.run` would `python -m MODULE WORDS`."""
    with tempfile.TemporaryDirectory() as folder:
        out, err = Path(folder, "out"), Path(folder, "err")
        with Program(module, *words, env=env, out=out, err=err) as program:
            try:
                code = program.wait(timeout_s)
            finally:
                program.kill()
        return subprocess.CompletedProcess(words, code, out.read_text("utf-8"), err.read_text("utf-8"))


def _run_child(module: str, words: tuple[str, ...], env: dict[str, str], out: Path, err: Path) -> None:
    os.setsid()
    ctypes.CDLL(None).prctl(PR_SET_PDEATHSIG, signal.SIGTERM)  # the parent lives as long as whoever wanted this
    gc.freeze()  # what was imported before stays shared, and is not gone through again and again
    for path, number in ((out, 1), (err, 2)):
        opened = os.open(path, os.O_WRONLY | os.O_CREAT | os.O_APPEND, 0o644)
        os.dup2(opened, number)
        os.close(opened)
    os.environ.clear()
    os.environ.update(env)
    time.tzset()
    sys.argv = [module, *words]
    runpy.run_module(module, run_name="__main__", alter_sys=True)
