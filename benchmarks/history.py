"""Reply times of `history` with 1,000,000 events, 10,000 of them incidents, and 10,000 changes."""

from __future__ import annotations

import json
import tempfile
import time
from collections.abc import Iterator
from statistics import median

from sqlalchemy import Connection, Engine, insert

from benchmarks.figure import Figure
from benchmarks.million import EVENTS, MEAN_US, START_US, million_event_ledger
from benchmarks.stored import released_row
from bot import store
from bot.commands.parser import parse
from bot.core.action import Report, Severity
from bot.core.i18n import verbatim
from bot.core.identity import Account, MembershipStatus, User
from bot.services.audit.action import ACTION as AUDIT
from bot.services.audit.history_action import ACTION
from bot.services.audit.history_service import HistoryService
from bot.services.audit.service import AuditService, AuditSettings
from bot.services.clock import now_us
from bot.store.db.tables import request, request_vote
from tests.store.postgres import running_postgres

CHANGES, ROUNDS = 10_000, 7
LINES = (
    "history",
    "history pve02",
    "history who:007 until:2024-03-01",
    "history outcome:failed",
    "history what:remove",  # this and the following match nothing
    "history pve99",
    'history text:"nobody ever said this"',
    "history what:incident pve99",
)


def run() -> Iterator[Figure]:
    with tempfile.TemporaryDirectory() as name, running_postgres() as server:
        for database, url in (("SQLite", f"sqlite:///{name}/bot.db"), ("PostgreSQL", server.new("history"))):
            with million_event_ledger(url, incident_every=100, fill_more=_add_changes) as engine:
                yield from (_answer(database, engine, line) for line in LINES)


def _answer(database: str, engine: Engine, line: str) -> Figure:
    """Time a command up to its report, including its own audit event but not Slack."""
    record, intact = store.SqlLedger(engine, now_us).record, Report(Severity.GOOD, verbatim("not read here"))
    audit = AuditService(store.SqlRecords(engine), record, AuditSettings(), now_us, lambda _: None, lambda: intact)
    who = User(Account("T1", "U007"), "T1/U007", "007", MembershipStatus.MEMBER, "en")
    command, times = parse(line, {"history": ACTION, "audit": AUDIT}), []
    for _ in range(ROUNDS):
        started = time.perf_counter()
        HistoryService(audit).answer(command, who, None)
        times.append(time.perf_counter() - started)
    return Figure(f"{database}: {line}", median(times) * 1000, "ms", 300.0)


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
            own = {"id": id_, "cluster": f"pve-{number % 8}", "requester": _account(number), "timer_us": None}
            plan = model["plan_text"].replace("pve03", f"pve{number // 2 % 40:02}")
            state = "succeeded" if number % 3000 else "failed"
            at_us = START_US + number * (EVENTS // CHANGES) * MEAN_US
            rows.append({**model, **own, "plan_text": plan, "state": state, "created_us": at_us})
            votes.append({**vote, "request_id": id_, "account": _account(number + 1)})
        connection.execute(insert(request), rows)
        connection.execute(insert(request_vote), votes)
