"""Reply times of `history` with 1,000,000 events, 10,000 of them incidents, and 10,000 changes, against a release."""

import json
import os
import subprocess
import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path
from statistics import median

from sqlalchemy import Connection, insert

from benchmarks.figure import Figure
from benchmarks.million import DATABASES, EVENTS, MEAN_US, START_US, Log, million_event_log
from benchmarks.release import RELEASE, exported
from benchmarks.stored import released_row
from benchmarks.turns import own_script
from bot.store.db.tables import request, request_vote

CHANGES, ROUNDS = 10_000, 21
# These decode the most plans. Every update mentions pve02, and the stopped guest 301, which it leaves alone.
SLOW_LINES = ("history pve02", "history 301", 'history text:"nobody ever said this"')
SLOW_LIMIT = 1.25  # against the release, with a margin for noise
_PERSON_LINE = "history who:007 until:2024-03-01"  # its estimated cost is above PostgreSQL's threshold for JIT
# Each change is approved by the user after its requester.
_ROLE_LINES = (
    "history requester:007",
    "history approver:007",
    "history approver:007 since:2024-01-01 until:2024-03-01",
    "history requester:006 approver:007",
    "history approver:008 pve99",  # decodes no plan, but fetches all that the user approved
)
LINES = (
    *SLOW_LINES,
    "history",
    "history 100",
    _PERSON_LINE,
    "history outcome:failed",
    "history what:remove",  # this and the following match nothing
    "history pve99",
    "history 999",
    "history what:incident pve99",
)
# Times each command up to its report, including its own audit event but not Slack.
_WORKER = """
import gc, json, sys, time
from bot import store
from bot.commands.syntax.parser import parse
from bot.core.identity import Account, MembershipStatus, User
from bot.services.audit import action
from bot.services.audit.service import AuditService, AuditSettings
from bot.services.clock import now_us
from bot.services.history import action as history_action
from bot.services.history.service import HistoryService
from tests.support.processors import make_processor
gc.freeze()  # as `serve` does after its imports
class Records(store.SqlRecords):
    def history(self, *args, **options):
        global page
        page = super().history(*args, **options)
        return page
engine = store.open_engine(sys.argv[1])  # unchecked, because the schema is newer than the release
audit = AuditService(Records(engine), store.SqlLedger(engine, now_us).record, AuditSettings(), now_us, None, None)
who = User(Account("T1", "U007"), "T1/U007", "007", MembershipStatus.MEMBER, "en")
for line in sys.stdin:
    command = parse(line.strip(), {"history": history_action.ACTION, "audit": action.ACTION})
    started = time.perf_counter()
    HistoryService(audit, None, lambda: make_processor({}, {})).answer(command, who, None)
    took_ms = (time.perf_counter() - started) * 1000
    rows = []
    for row in page.rows:
        approval = row.approval.request, repr(row.approval.approvers), row.approval.is_break_glass  # in both versions
        rows.append((row.position, row.summary.render("en"), sorted(row.involves), approval))
    print(json.dumps([took_ms, [*rows, page.older]]), flush=True)
"""
_Search = Callable[[str], tuple[float, list[object]]]


def run() -> Iterator[Figure]:
    for database in DATABASES:
        with million_event_log(database) as log:
            yield from measure(log)


def measure(log: Log) -> Iterator[Figure]:
    with log.bulk_load() as connection:
        _add_changes(connection)
    with (
        exported() as release,
        _bot(Path(__file__).parents[1], log.url) as current,
        _bot(release, log.url) as released,
    ):
        for search in (current, released):
            search("history outcome:denied")  # connects and loads the locale, but reads no plan
        for line in LINES:
            yield from _compare(log.database, line, current, released)
        for line in _ROLE_LINES:
            yield _time(log.database, line, current)


def _time(database: str, line: str, search: _Search) -> Figure:
    times_ms, pages = zip(*(search(line) for _ in range(ROUNDS)), strict=True)
    *rows, _older = pages[0]
    if not rows and "pve99" not in line:
        raise RuntimeError(f"`{line}` found nothing")
    return Figure(f"{database}: {line}", median(times_ms), "ms", 300.0)


def _compare(database: str, line: str, current: _Search, released: _Search) -> Iterator[Figure]:
    times_ms, ratios = [], []
    for _ in range(ROUNDS):
        current_ms, current_page = current(line)
        released_ms, released_page = released(line)
        if current_page != released_page:
            raise RuntimeError(f"`{line}` gives {current_page}, but {released_page} in {RELEASE}")
        times_ms.append(current_ms)
        ratios.append(current_ms / released_ms)
    yield Figure(f"{database}: {line}", median(times_ms), "ms", 300.0)
    limit = SLOW_LIMIT if line in {*SLOW_LINES, _PERSON_LINE} else None
    yield Figure(f"{database}: {line}, against {RELEASE}", median(ratios), "x", limit, f"first {ratios[0]:.2f}")


@contextmanager
def _bot(tree: Path, url: str) -> Iterator[_Search]:
    argv = [sys.executable, *own_script("history"), url]
    env = {**os.environ, "PYTHONPATH": str(tree)}
    with subprocess.Popen(argv, cwd=tree, env=env, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as worker:

        def search(line: str) -> tuple[float, list[object]]:
            print(line, file=worker.stdin, flush=True)
            took_ms, page = json.loads(worker.stdout.readline())
            return took_ms, page

        yield search


def _account(number: int) -> str:
    return json.dumps({"team": "T1", "user": f"U{number % 60:03}", "enterprise": ""})


def _add_changes(connection: Connection) -> None:
    """Copy real requests: half are updates, whose plans have 41 kB, and half are small HA changes."""
    models, vote = (released_row("", "request"), released_row("5407db70", "request")), released_row("", "request_vote")
    assert json.loads(models[1]["plan_text"])["action"] == "update"
    for first in range(0, CHANGES, 500):
        rows, votes = [], []
        for number in range(first, first + 500):
            model, id_ = models[number % 2], f"c{number}"
            overrides = {"id": id_, "cluster": f"pve-{number % 8}", "requester": _account(number), "timer_us": None}
            plan = model["plan_text"].replace("pve03", f"pve{number // 2 % 40:02}")
            plan = plan.replace('"words":{"en":"', f'"words":{{"en":"{id_}: ')  # no two plans are equal
            state = "succeeded" if number % 3000 else "failed"
            at_us = START_US + number * (EVENTS // CHANGES) * MEAN_US
            rows.append({**model, **overrides, "plan_text": plan, "state": state, "created_us": at_us})
            votes.append({**vote, "request_id": id_, "account": _account(number + 1), "at_us": at_us})
        connection.execute(insert(request), rows)
        connection.execute(insert(request_vote), votes)
