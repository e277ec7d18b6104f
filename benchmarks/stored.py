"""A database with 10,000 finished requests, as the last release leaves it for an upgrade."""

import json
import os
import sqlite3
import subprocess
import sys
from contextlib import closing
from pathlib import Path
from typing import Any

from sqlalchemy import Connection, insert, select, update

from benchmarks.million import START_US, _without_triggers
from benchmarks.requests import HOUR_US, TEXT
from bot import store
from bot.approvals.request import Progress, StepRun
from bot.core.events import EventType, canonical, chain_hash
from bot.core.plan import hash_plan
from bot.store.db.engine import write_tx
from bot.store.db.tables import CHAIN, audit_event, audit_head, request, request_step
from bot.store.repositories.requests import encode_step

REQUESTS = 10_000
_FIXTURES = Path(__file__).parents[1] / "tests/release/upgrade_fixture"


def create_database(release: Path) -> Path:
    """Run the release's version of this module, and return the SQLite file that it filled."""
    database, env = release / "stored.db", {**os.environ, "PYTHONPATH": str(release)}
    subprocess.run([sys.executable, "-m", "benchmarks.stored", database], cwd=release, env=env, check=True)
    return database


def released_row(folder: str, table: str) -> dict[str, Any]:
    """Return the first row of a table in a release's upgrade fixture."""
    with closing(sqlite3.connect(":memory:")) as database:
        database.executescript((_FIXTURES / folder / "sqlite/dump.sql").read_text("utf-8"))
        database.row_factory = sqlite3.Row
        return dict(database.execute(f"SELECT * FROM {table}").fetchone())


def _fill(connection: Connection) -> None:
    """Store HA changes, with an update in every ten requests and a forced quorum in every hundred."""
    model = released_row("", "request")
    plans = [model["plan_text"]] * 89 + [released_row("5407db70", "request")["plan_text"]] * 10 + [TEXT]
    seq, previous = connection.execute(select(audit_head.c.seq, audit_head.c.hash)).one()
    requests, steps, events = [], [], []
    for number in range(REQUESTS):
        id_, at_us, text = f"r{number}", START_US + number * HOUR_US, plans[number % len(plans)]
        plan = json.loads(text)
        times = {"created_us": at_us, "ended_us": at_us, "timer_us": None}
        requests.append({**model, **times, "id": id_, "plan_text": text, "plan_hash": hash_plan(text)})
        runs = (StepRun(step, progress=Progress.DONE, started_us=at_us, exit=0) for step in range(len(plan["steps"])))
        steps.extend(encode_step(id_, run) for run in runs)

        seq += 1
        claim = {"seq": seq, "event_id": f"{number:036}", "at_us": at_us, "kind": EventType.RUN_CLAIMED.value}
        claim.update(actor="bot", cluster=model["cluster"], action=plan["action"], request_id=id_, outcome=None)
        body = canonical({"v": 1, **claim, "detail": {}})
        digest = chain_hash(previous, body)
        events.append({**claim, "chain": CHAIN, "body": body, "prev_hash": previous, "hash": digest})
        previous = digest
    for table, rows in ((request, requests), (request_step, steps), (audit_event, events)):
        connection.execute(insert(table), rows)
    connection.execute(update(audit_head).values(seq=seq, hash=previous, at_us=at_us))


def _main() -> None:
    url = f"sqlite:///{sys.argv[1]}"
    store.upgrade(url, lambda: 1)
    engine = store.open_checked_engine(url)
    with write_tx(engine) as connection, _without_triggers(connection):
        _fill(connection)
    engine.dispose()


if __name__ == "__main__":
    _main()
