"""Bytes that reads, a change and a rollout append to the audit log, in both forms and in the last release."""

import json
import os
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from dataclasses import replace

from sqlalchemy import Engine, func, select

from benchmarks.cluster import node_names
from benchmarks.figure import Figure
from benchmarks.release import LIMIT_RATIO, RELEASE, exported
from bot import store
from bot.approvals.messages import InboundCommand, InteractionType
from bot.approvals.request import State
from bot.commands.policy import Rule
from bot.store.db.tables import audit_blob, audit_event
from tests.support.builders import ALICE
from tests.support.rollout_harness import CHANNEL, RolloutHarness, three_nodes

READS = ("status", "diagnose", "reboot pve01 --dry-run")
CASES = (
    *((4, line, 5) for line in READS),
    *((32, line, 15) for line in READS),
    (4, "guest migrate 100 pve02", None),
    (4, "update --all", None),
)
"""The number of nodes, the command and its limit in kB."""


def run() -> Iterator[Figure]:
    with exported() as release:
        env = {**os.environ, "PYTHONPATH": str(release)}
        output = subprocess.check_output([sys.executable, "-m", __name__], cwd=release, env=env)
    for (count, line, limit_kb), released_kb in zip(CASES, json.loads(output.splitlines()[-1]), strict=True):
        note = f"{_measure_kb(count, line):.0f} with an entry per read"
        size_kb = _measure_kb(count, line, digest_reads=True)
        name = f"audit log: {line}, {count} nodes"
        yield Figure(name, size_kb, "kB", limit_kb, note)
        yield Figure(f"{name}, against {RELEASE}", size_kb / released_kb, "x", LIMIT_RATIO, f"{released_kb:.1f} kB")


def _measure_kb(node_count: int, line: str, **settings: bool) -> float:
    with tempfile.TemporaryDirectory() as folder:
        url = f"sqlite:///{folder}/bot.db"
        store.upgrade(url, lambda: 1)
        engine = store.open_checked_engine(url)
        before = _count_bytes(engine)
        site = RolloutHarness(engine, three_nodes(nodes=node_names(node_count)), [Rule(frozenset({"guest"}))])
        _run_command(site, line, settings)
        added = _count_bytes(engine) - before
        engine.dispose()
    return added / 1000


def _run_command(site: RolloutHarness, line: str, settings: dict[str, bool]) -> None:
    inbox = store.SqlInbox(site.engine, site.clock)
    inbox.put(InboundCommand("k" * 36, line, ALICE.account, "slack", site.clock(), CHANNEL))
    (command,) = inbox.take(1, now_us=site.clock())
    handled = replace(site.bot.handler, **settings).handle(command)
    inbox.finish(command, handled.event, (), handled.filing)
    if handled.answer.refusal or handled.answer.blocked:
        raise RuntimeError(f"`{line}` was refused")
    if handled.filing:
        site.act(InteractionType.APPROVE, handled.filing.request.id)
        if site.run_to_end(handled.filing.request.id).state is not State.SUCCEEDED:
            raise RuntimeError(f"`{line}` failed")


def _count_bytes(engine: Engine) -> int:
    """Count the events with their hashes, and the steps' output."""
    event = audit_event.c.body + audit_event.c.hash + audit_event.c.prev_hash
    with engine.connect() as connection:
        event_bytes = connection.scalar(select(func.sum(func.length(event))))
        return event_bytes + (connection.scalar(select(func.sum(audit_blob.c.size))) or 0)


if __name__ == "__main__":
    print(json.dumps([_measure_kb(count, line, digest_reads=True) for count, line, _ in CASES]))
