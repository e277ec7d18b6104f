"""The CPU time of the bot's imports and of a whole shell command, beside that of a release."""

from __future__ import annotations

import base64
import os
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Callable, Iterator
from functools import partial
from pathlib import Path
from statistics import median

from benchmarks.cluster import Cluster, simulated
from benchmarks.figure import Figure
from benchmarks.release import LIMIT_RATIO, RELEASE, exported
from bot.cli.do import shell_account
from bot.demo.cluster.model.state import ClusterState, Layout
from bot.demo.sshd import LOOPBACK

MODULES = "bot.cli, bot.app.factories.base, bot.slack.handlers.commands"  # in the order of the program
_ROOT = Path(__file__).parents[1]
_ROUNDS = 7
_RENDER_CONFIG = "import sys; from bot.cli.init.template import render; print(render('pve-prod', sys.argv[1]))"


def run() -> Iterator[Figure]:
    yield _imports()
    yield _shell_command()


def _imports() -> Figure:
    with exported() as release:
        contenders = [partial(_cpu_s, tree, "-c", f"import {MODULES}") for tree in (_ROOT, release)]
        return _compare(f"imports: CPU time against {RELEASE}", *contenders)


def _shell_command() -> Figure:
    with (
        exported() as release,
        simulated(ClusterState(Layout())) as cluster,
        tempfile.TemporaryDirectory() as folder,
    ):
        contenders = []
        for name, tree in (("current", _ROOT), ("release", release)):
            config = _set_up(tree, cluster, Path(folder, name))
            contenders.append(partial(_cpu_s, tree, "-m", "bot", "do", "--config", config, "nodes"))
        return _compare(f"do nodes: CPU time against {RELEASE}", *contenders)


def _compare(name: str, current: Callable[[], float], released: Callable[[], float]) -> Figure:
    samples = [(current(), released()) for _ in range(_ROUNDS + 1)][1:]  # the first turn compiles
    current_s, released_s = map(median, zip(*samples, strict=True))
    return Figure(name, current_s / released_s, "x", LIMIT_RATIO, f"{current_s:.2f} s against {released_s:.2f} s")


def _set_up(tree: Path, cluster: Cluster, folder: Path) -> Path:
    """Create the config, keys and database that the tree's `init` would, and return the config."""
    shutil.copytree(cluster.folder, folder)
    config, key = folder / "config.toml", folder / "audit.key"
    nodes = ", ".join(f'{{ name = "{node}", host = "{LOOPBACK}", port = {at} }}' for node, at in cluster.ports.items())
    config.write_bytes(
        _python(tree, "-c", _RENDER_CONFIG, nodes) + f'[people.admin]\nlogins = ["{shell_account().user}"]'.encode()
    )
    key.touch(0o600)
    key.write_bytes(base64.b64encode(os.urandom(32)))
    _python(tree, "-m", "bot", "db", "upgrade", "--config", config)
    return config


def _cpu_s(tree: Path, *args: str | Path) -> float:
    before = os.times()
    _python(tree, *args)
    after = os.times()
    return after.children_user + after.children_system - before.children_user - before.children_system


def _python(tree: Path, *args: str | Path) -> bytes:
    env = {**os.environ, "PYTHONPATH": str(tree), "PYTHONDONTWRITEBYTECODE": ""}  # as installed, with compiled modules
    return subprocess.run([sys.executable, *args], cwd=tree, env=env, check=True, stdout=subprocess.PIPE).stdout
