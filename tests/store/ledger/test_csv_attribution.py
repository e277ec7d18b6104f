"""The CSV's lookups, which run while the export's own query streams."""

import csv

import pytest
from sqlalchemy import true
from sqlalchemy.event import listens_for

from bot.core.events import Event, EventType
from bot.store.db.tables import audit_event
from bot.store.ledger.export import write_plain


def test_names_come_from_outside_the_filter(ledger, tmp_path):
    ledger.record(Event(EventType.COMMAND_ANSWERED, "T1/U1", detail={"name": "Zoé"}))
    for actor in ("T1/U1", "T1/U2", "os/root", "T1/U3"):
        ledger.record(Event(EventType.VOTE_REFUSED, actor, "pve-prod", request_id="unknown"))
    ledger.record(Event(EventType.COMMAND_ANSWERED, "T1/U2", detail={"name": "Bob"}))
    path = tmp_path / "audit.csv"
    write_plain(ledger.engine, path, "csv", audit_event.c.kind == EventType.VOTE_REFUSED.value)
    rows = csv.DictReader(path.read_text(encoding="utf-8").splitlines())
    assert [(row["name"], row["command"]) for row in rows] == [("Zoé", ""), ("Bob", ""), ("root", ""), ("", "")]


@pytest.mark.parametrize("empty_url", ["sqlite"], indirect=True)
def test_name_lookups_use_the_index_of_actors(ledger, tmp_path):
    ledger.record(Event(EventType.VOTE_REFUSED, "T1/U1"))
    plans = []

    @listens_for(ledger.engine, "before_cursor_execute")
    def explain(_connection, cursor, statement, parameters, _context, _many):
        if "LIKE" in statement:
            plans.append(str(cursor.execute(f"EXPLAIN QUERY PLAN {statement}", parameters).fetchall()))

    write_plain(ledger.engine, tmp_path / "audit.csv", "csv", true())
    assert ["(actor=?" in plan for plan in plans] == [True, True], plans
