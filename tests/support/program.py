"""Run the bot's programs in processes forked from a preloaded server, to skip the import time of `python -m`."""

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

from tests.support import bot_logs
from tests.support.deadlines import scaled, stretch_demo_limits

_RUN_S = scaled(15)
PR_SET_PDEATHSIG = 1  # prctl(2)
FORKS = multiprocessing.get_context("forkserver")
FORKS.set_forkserver_preload(["tests.support.preload"])  # a process has one fork server, so set this only here


class Program:
    """The equivalent of `python -m MODULE ARGS` in a new session, with output appended to `out` and `err`."""

    def __init__(self, module: str, *words: str, env: Mapping[str, str], out: Path, err: Path) -> None:
        self._process = FORKS.Process(target=_run_child, args=(module, words, dict(env), out, err))
        self._process.start()
        for log in (out, err):
            bot_logs.register(log, self._process.is_alive)
        # Terminate the child at exit. Otherwise an interrupted test run would wait for it forever.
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
        """The exit code: None while running, negative if killed by a signal."""
        return self._process.exitcode

    def wait(self, timeout_s: float | None = None) -> int:
        """Return the exit code, or raise `TimeoutError`."""
        self._process.join(timeout_s)
        if self.returncode is None:
            raise TimeoutError(f"still runs after {timeout_s:.0f} s")
        return self.returncode

    def send_signal(self, number: int) -> None:
        if self.returncode is None:
            os.kill(self.pid, number)

    def kill(self) -> None:
        self.send_signal(signal.SIGKILL)


def run(
    module: str, *words: str, env: Mapping[str, str], timeout_s: float = _RUN_S
) -> subprocess.CompletedProcess[str]:
    """Run a module to completion, like `subprocess.run`."""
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
    ctypes.CDLL(None).prctl(PR_SET_PDEATHSIG, signal.SIGTERM)  # the fork server lives as long as the test process
    gc.freeze()  # keep preloaded objects shared and out of garbage collection
    for path, number in ((out, 1), (err, 2)):
        opened = os.open(path, os.O_WRONLY | os.O_CREAT | os.O_APPEND, 0o644)
        os.dup2(opened, number)
        os.close(opened)
    os.environ.clear()
    os.environ.update(env)
    time.tzset()
    if (module, *words[:1]) == ("bot", "demo"):
        stretch_demo_limits()
    sys.argv = [module, *words]
    runpy.run_module(module, run_name="__main__", alter_sys=True)
