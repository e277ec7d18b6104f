"""Verification speed and export memory for a ledger of 1,000,000 events, on each database."""

from __future__ import annotations

import os
import subprocess
import sys
import tempfile
import time
from base64 import b64encode
from collections.abc import Iterator
from pathlib import Path

from sqlalchemy import Engine

from benchmarks.figure import Figure
from benchmarks.million import DATABASES, Log, million_event_log
from bot import store

TIMES = 3  # take the fastest: the server does background work right after the bulk load
EXPORT = (sys.executable, "-m", "bot", "audit", "export", "--config")
CONFIG = """[slack]
bot_token = "env:HOME"
app_token = "env:HOME"
[clusters.pve-prod]
nodes = [{ name = "pve01", host = "127.0.0.1" }]
[database]
url = "env:DATABASE_URL"
[audit]
key = "file:audit.key"
"""
# On Linux, a child's peak memory starts at that of its parent, so a small process has to start the export.
_PRINT_PEAK_KB = """import resource, subprocess, sys
subprocess.run(sys.argv[1:], stdout=subprocess.DEVNULL, check=True)
print(resource.getrusage(resource.RUSAGE_CHILDREN).ru_maxrss)
"""


def run() -> Iterator[Figure]:
    for database in DATABASES:
        with million_event_log(database) as log:
            yield from measure(log)


def measure(log: Log) -> Iterator[Figure]:
    yield _measure_verify(log.database, log.engine)
    with tempfile.TemporaryDirectory() as folder:
        few, all_ = (_exported_kb(log.url, Path(folder), *which) for which in (["request:r1"], []))
    note = f"{all_ / 1024:.0f} MB, against {few / 1024:.0f} MB for one request"
    yield Figure(f"audit: memory of a full export, {log.database}", all_ / few, "x", 1.2, note)


def _measure_verify(database: str, engine: Engine) -> Figure:
    per_s = max(_events_per_s(database, engine) for _ in range(TIMES))
    return Figure(f"ledger: verify an event, {database}", 1e6 / per_s, "us", None, f"{per_s:,.0f}/s")


def _events_per_s(database: str, engine: Engine) -> float:
    began = time.perf_counter()
    verdict = store.verify_database(engine)
    if verdict.problem:
        raise RuntimeError(f"{database}: {verdict}")
    return verdict.rows / (time.perf_counter() - began)


def _exported_kb(url: str, folder: Path, *which: str) -> int:
    """Return the peak resident memory of an export."""
    config, file = folder / "config.toml", folder / "export.jsonl"
    (folder / "audit.key").write_text(b64encode(bytes(32)).decode())
    config.write_text(CONFIG)
    argv, environment = [*EXPORT, str(config), "--to", str(file), *which], {**os.environ, "DATABASE_URL": url}
    peak_kb = subprocess.check_output([sys.executable, "-c", _PRINT_PEAK_KB, *argv], env=environment)
    file.unlink()
    return int(peak_kb)
