"""No query of an idle `serve`, or of a change, reads more rows as the database ages.

The test records the statements of a running bot and has the database execute each plan again, counting its work.
The text of a plan would not do: SQLite calls it a search when it walks the whole primary key of the one chain.
"""

import asyncio
import sqlite3
import threading
import time
from collections import defaultdict
from contextlib import closing, contextmanager, suppress
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import psycopg
import pytest
from sqlalchemy import Engine, Pool, event

from bot import store
from bot.app import server
from bot.approvals.request import State
from bot.config.loader import load
from bot.services.monitoring.post_run import Reminders
from bot.services.periodic import PeriodicTask
from bot.store.ledger.chain import last_event_seq
from tests.app.schema_change_helpers import request
from tests.cli.server import local_environment
from tests.drills.drill import play
from tests.store.conftest import empty_url, postgres_server  # noqa: F401 - fixtures
from tests.support.aged_database import CHECKPOINTS_FILE, FEED, KEY, create_aged_database
from tests.support.deadlines import scaled
from tests.support.secured_config import STAFF_RULE

pytestmark = pytest.mark.integration

DAYS = 200  # 1,000 requests, 7,600 events and 3,000 checkpoints
# Both are below the cost of the cheapest scan of the requests, the smallest table that grows.
MAX_SQLITE_INSTRUCTIONS = 2_500
MAX_POSTGRES_ROWS = 500
MAX_LOADED_REQUESTS = 60
# A part of a statement of each periodic task, to show that the recording includes them.
EXPECTED = {
    "commands": "FROM inbox",
    "messages": "FROM outbox",
    "cards": "FROM card",
    "timers": "request.timer_us <=",
    "health watch": "UPDATE sight",
    "daily overview": "sight.looked_us BETWEEN",
    "overview": "GROUP BY audit_event.cluster, audit_event.action",
    "reminders": "audit_event.seq BETWEEN",
    "checkpoints": "INSERT INTO audit_checkpoint",
    "checkpoint webhook": "FROM audit_anchor",
    "feeds": "FROM feed",
    "metrics": "SELECT audit_checkpoint.at_us",
    "Home tab": "by_glass AND reviewed_by",
    "history": "FROM request_vote",
}


class Receiver(BaseHTTPRequestHandler):
    def do_POST(self):
        self.rfile.read(int(self.headers["Content-Length"]))
        self.send_response(204)
        self.end_headers()

    def log_message(self, *_args):
        pass


@pytest.fixture
def webhook_url():
    with ThreadingHTTPServer(("127.0.0.1", 0), Receiver) as receiver:
        threading.Thread(target=receiver.serve_forever).start()
        yield f"http://127.0.0.1:{receiver.server_port}/"
        receiver.shutdown()


@pytest.fixture
def reminder_rounds(monkeypatch):
    """Run every periodic task at least once a second. Return a list that grows with each round of the slowest."""
    start, check_all, rounds = PeriodicTask.start, Reminders.check_all, []

    def start_fast(task):
        task.every_s, task.start_delay_s = min(task.every_s, 1), 0
        start(task)

    monkeypatch.setattr(PeriodicTask, "start", start_fast)
    monkeypatch.setattr(Reminders, "check_all", lambda reminders: rounds.append(check_all(reminders)))
    return rounds


@pytest.fixture(autouse=True)
def _close_connections():
    """A poll that is under way when the bot is cancelled leaves its connection open.

    Close each through its pool, because the drills' pool outlives the test.
    """
    entries = []

    def remember(_connection, entry):
        entries.append(entry)

    event.listen(Pool, "connect", remember)
    yield
    event.remove(Pool, "connect", remember)
    for entry in entries:
        entry.close()


def configure(folder, site, url, webhook_url):
    for name, value in {"database": url, "audit.key": KEY, "webhook": webhook_url}.items():
        (folder / name).write_text(value)
    path = folder / "config.toml"
    path.write_text(
        f"{site.slack_table()}{site.tables}"
        f'[clusters.pve-prod.watch]\nevery_s = 3\ndaily_overview = "{time.strftime("%H:%M", time.gmtime())} UTC"\n'
        '[database]\nurl = "file:database"\n'
        f'[audit]\nkey = "file:audit.key"\nfile = "{folder / CHECKPOINTS_FILE}"\nsign_promptly = true\n'
        'webhook = "file:webhook"\nchannel = "C0OPS"\n'
        f'[webhook.{FEED}]\nurl = "file:webhook"\n{STAFF_RULE}'
    )
    return load(path)


@contextmanager
def recorded_statements():
    """Yield the different parameters with which each statement is executed."""
    statements = defaultdict(dict)

    def record(_connection, _cursor, statement, parameters, _context, _is_many):
        statements[statement][repr(parameters)] = parameters

    event.listen(Engine, "after_cursor_execute", record)
    try:
        yield statements
    finally:
        event.remove(Engine, "after_cursor_execute", record)


def sqlite_excess(url, statement, parameters):
    """Return the plan if it does too much work."""
    instructions = []
    with closing(sqlite3.connect(url.removeprefix("sqlite:///"))) as database:
        plan = [row[3] for row in database.execute(f"EXPLAIN QUERY PLAN {statement}", parameters)]
        database.set_progress_handler(lambda: instructions.append(1), 1)
        with suppress(sqlite3.IntegrityError):  # a trigger refuses to repeat some updates
            database.execute(statement, parameters).fetchall()
    return f"{len(instructions)} instructions: {plan}" if len(instructions) > MAX_SQLITE_INSTRUCTIONS else None


def postgres_excess(url, statement, parameters):
    """Return the scans if they read too many rows."""
    with closing(psycopg.connect(url)) as database:
        database.execute("SET enable_seqscan = off")  # a small table is scanned by choice; only a forced scan counts
        try:
            [explained] = database.execute(f"EXPLAIN (ANALYZE, FORMAT JSON) {statement}", parameters).fetchone()[0]
        except psycopg.errors.RaiseException, psycopg.IntegrityError:
            return None
    scans = list(postgres_scans(explained["Plan"]))
    return str(scans) if max((rows for *_, rows in scans), default=0) > MAX_POSTGRES_ROWS else None


def postgres_scans(node):
    if name := node.get("Index Name") or node.get("Relation Name"):
        rows = node["Actual Rows"] + node.get("Rows Removed by Filter", 0)
        yield node["Node Type"], name, rows * node["Actual Loops"]
    for child in node.get("Plans", ()):
        yield from postgres_scans(child)


def find_scans(url, statements):
    excess = sqlite_excess if url.startswith("sqlite") else postgres_excess
    scans = []
    for statement, executions in statements.items():
        if statement.lstrip().startswith(("SELECT", "WITH", "UPDATE", "DELETE")):
            plans = (excess(url, statement, parameters) for parameters in list(executions.values())[:10])
            if plan := next(filter(None, plans), None):
                scans.append(f"{statement}\n-> {plan}")
    return scans


async def wait_for(condition, timeout_s=90):
    async with asyncio.timeout(scaled(timeout_s)):
        while not condition():  # noqa: ASYNC110 - other threads make it true
            await asyncio.sleep(0.1)


def look_at_bot(site, port):
    """Do what monitoring and people do without changing a cluster."""
    for path in ("/metrics", "/readyz"):
        assert request(port, path)[0] in {200, 503}
    for user in ("U0ALICE", "U0CAROL"):  # only Alice has requested anything
        site.slack.run(site.slack.acts.open_home(user, scaled(20)))
    assert "pve-prod" in site.send_command("overview")
    assert "pve-busy" in site.send_command("history")


async def test_idle_bot_scans_no_table_that_grows(tmp_path, empty_url, webhook_url, reminder_rounds, monkeypatch):  # noqa: F811
    create_aged_database(empty_url, tmp_path, DAYS, reads_per_day=5)
    with local_environment(tmp_path) as site:
        for name, value in site.secrets.items():
            monkeypatch.setenv(name, value)
        ready = asyncio.get_running_loop().create_future()
        bot = asyncio.create_task(server.serve(configure(tmp_path, site, empty_url, webhook_url), ready.set_result))
        try:
            # The first round of a task may search the past.
            await wait_for(lambda: bot.done() or (ready.done() and len(reminder_rounds) >= 2))
            assert not bot.done(), bot.exception()
            await asyncio.to_thread(look_at_bot, site, ready.result())
            with recorded_statements() as statements:
                await asyncio.to_thread(look_at_bot, site, ready.result())
                last_round = len(reminder_rounds) + 7
                await wait_for(lambda: len(reminder_rounds) >= last_round)
                with suppress(TimeoutError):
                    await wait_for(lambda: not find_missing(statements), 10)
        finally:
            bot.cancel()
            await asyncio.gather(bot, return_exceptions=True)

    scans = find_scans(empty_url, statements)
    assert not scans, "\n\n".join(scans)
    assert find_missing(statements) == []
    loads = [executions for statement, executions in statements.items() if "request_step.boot_id" in statement]
    assert 0 < sum(map(len, loads)) <= MAX_LOADED_REQUESTS


def find_missing(statements):
    executed = "\n".join(list(statements))
    return [task for task, part in EXPECTED.items() if part not in executed]


def test_scans_are_noticed_and_a_receipt_needs_none(tmp_path, empty_url):  # noqa: F811
    create_aged_database(empty_url, tmp_path, days=10, with_requests=False)
    engine = store.open_engine(empty_url)
    with recorded_statements() as receipt:
        assert store.SqlCheckpoints(engine, lambda: 0).receipt(last_event_seq(engine))
    with recorded_statements() as scan, engine.connect() as connection:
        connection.exec_driver_sql("SELECT seq FROM audit_event WHERE chain = 1 AND body = '' ORDER BY seq LIMIT 1")
    engine.dispose()
    assert find_scans(empty_url, receipt) == []
    assert len(find_scans(empty_url, scan)) == 1


@pytest.mark.parametrize("empty_url", ["sqlite"], indirect=True)  # the drills' database
def test_change_scans_no_table_that_grows(tmp_path, empty_url):  # noqa: F811
    create_aged_database(empty_url, tmp_path, DAYS, reads_per_day=5)
    drill = play("3")
    with recorded_statements() as statements:
        for step in ("type guest shutdown 200", "approve", "run"):
            drill.play(step)
    assert drill.request.state is State.SUCCEEDED
    # A position in the drill's short log would mean nearly all of the aged one.
    unbounded = {text: runs for text, runs in statements.items() if "audit_event.seq > ?" not in text}
    assert any("WHERE audit_event.request_id = ?" in text for text in unbounded)
    assert find_scans(empty_url, unbounded) == []
