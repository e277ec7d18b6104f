"""Resident memory of an idle bot with 32 nodes: after its start, and after commands from Slack."""

from __future__ import annotations

import re
import sqlite3
import subprocess
import sys
import time
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path

from benchmarks.cluster import LARGEST, Cluster, simulated
from benchmarks.figure import Figure
from bot.app.factories import base
from bot.app.heap import TRIM_EVERY_S
from bot.config.loader import load
from bot.demo.slack.server import LocalSlack
from tests.cli.server import READY, tables
from tests.connectors.ssh.sshd import until

LIMIT_MB = 150
SETTLED_S = TRIM_EVERY_S + 1
COMMANDS = ("status", "diagnose") * 3


def run() -> Iterator[Figure]:
    with simulated(LARGEST) as cluster, LocalSlack() as slack:
        argv = [sys.executable, "-m", "bot", "serve", "--config", str(_config(cluster, slack))]
        log = cluster.folder / "serve.log"
        with log.open("w") as stderr, subprocess.Popen(argv, stdout=stderr, stderr=stderr) as bot:
            try:
                until(lambda: bool(READY.search(log.read_text())))
                yield _idle(bot.pid, "after the start")
                for count, line in enumerate(COMMANDS, start=1):
                    slack.run(slack.acts.slash("U0ALICE", "C0OPS", line, wait_s=0))
                    until(lambda count=count: _answered(cluster.folder) == count)
                yield _idle(bot.pid, f"after {len(COMMANDS)} commands")
            finally:
                bot.terminate()


def _answered(folder: Path) -> int:
    with closing(sqlite3.connect(folder / "bot.db")) as database:
        return database.execute("SELECT count(*) FROM audit_event WHERE kind = 'command.answered'").fetchone()[0]


def _idle(pid: int, when: str) -> Figure:
    time.sleep(SETTLED_S)
    return Figure(f"resident memory of `serve`, 32 nodes, idle {when}", _resident_kb(pid) / 1024, "MB", LIMIT_MB)


def _resident_kb(pid: int) -> int:
    found = re.search(r"VmRSS:\s+(\d+) kB", Path(f"/proc/{pid}/status").read_text(encoding="ascii"))
    assert found is not None
    return int(found[1])


def _config(cluster: Cluster, slack: LocalSlack) -> Path:
    folder = cluster.folder
    (folder / "bot").write_text(slack.bot_token)
    (folder / "app").write_text(slack.app_token)
    path = folder / "config.toml"
    path.write_text(
        f'[slack]\nbot_token = "file:bot"\napp_token = "file:app"\nbase_url = "{slack.url}/api/"\n'
        f'[database]\nurl = "sqlite:///{folder}/bot.db"\n{tables(cluster.ports)}'
    )
    base.upgrade(load(path))
    return path
