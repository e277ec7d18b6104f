"""Populated databases of every earlier revision upgrade intact, with their triggers."""

import json
from pathlib import Path
from typing import Any

import pytest
from alembic import command
from alembic.migration import MigrationContext
from alembic.operations import Operations
from alembic.script import ScriptDirectory
from sqlalchemy import Connection, MetaData, Table, func, insert, inspect, select, text

from bot.approvals.request import State
from bot.core.events import Event, EventType
from bot.ledger.checkpoint import Keyring
from bot.store import (
    CurrentSchema,
    OutdatedSchema,
    SqlRequestRepository,
    StorageError,
    TrustSources,
    inspect_schema,
    open_engine,
    upgrade,
    verify_database,
)
from bot.store.admin.revisions import _config
from bot.store.db.engine import read_tx, write_tx
from bot.store.db.tables import audit_event, metadata
from bot.store.db.triggers import find_trigger_mismatches
from bot.store.ledger.chain import append_event
from tests.store.conftest import now_us
from tests.store.sample_database import SIGNER, prune, record_activity

pytestmark = pytest.mark.integration

ROWS: dict[str, list[dict[str, Any]]] = json.loads(
    (Path(__file__).parents[2] / "data" / "store" / "history.json").read_text(encoding="ascii")
)
ORDER = ["audit_event", *(table.name for table in metadata.sorted_tables if table.name != "audit_event")]
BEFORE_REQUESTS = 2  # so many events of it are of no request
REVISIONS = [f"{number:04}" for number in range(1, 22)]
LATER_COLUMNS = {  # with the revision that adds each
    "parent_id": ("text", "0013"),
    "position": ("integer", "0013"),
    "is_background": ("boolean NOT NULL DEFAULT false", "0017"),
    "is_shared": ("boolean NOT NULL DEFAULT false", "0019"),
    "next_steps": ("text", "0020"),
    "overtaken_by": ("text NOT NULL DEFAULT ''", "0021"),
}
Rows = dict[str, list[dict[str, Any]]]


def test_every_earlier_schema_is_covered(tmp_path: Path) -> None:
    engine = open_engine(f"sqlite:///{tmp_path}/bot.db")
    with read_tx(engine) as connection:
        script = ScriptDirectory.from_config(_config(connection))
    engine.dispose()
    assert sorted(one.revision for one in script.walk_revisions()) == [*REVISIONS, script.get_current_head()]


def fill(connection: Connection) -> Rows:
    """Insert the sample rows that fit this revision's schema, and return them."""
    has_requests = inspect(connection).has_table("request")
    written: Rows = {}
    for name in sorted((table.name for table in metadata.sorted_tables if table.name in ROWS), key=ORDER.index):
        if name != "audit_head" and inspect(connection).has_table(name):
            table = Table(name, MetaData(), autoload_with=connection)
            rows = ROWS[name][: None if has_requests or name != "audit_event" else BEFORE_REQUESTS]
            written[name] = [_row(table, row) for row in rows]
            for row in written[name]:
                _insert(connection, table, row)
    return written


def _row(table: Table, row: dict[str, Any]) -> dict[str, Any]:
    return {name: _value(value) for name, value in row.items() if name in table.c}


def _value(value: Any) -> Any:
    return bytes.fromhex(value["hex"]) if isinstance(value, dict) else value


def _insert(connection: Connection, table: Table, row: dict[str, Any]) -> None:
    connection.execute(insert(table).values(row))
    if table.name == "audit_event":  # the head follows each event, and nothing else
        head = text("UPDATE audit_head SET seq = :seq, hash = :hash, at_us = :at_us WHERE chain = 1")
        connection.execute(head, {name: row[name] for name in ("seq", "hash", "at_us")})


def read(connection: Connection, written: Rows) -> Rows:
    found: Rows = {}
    for name, rows in written.items():
        table = metadata.tables[name]
        columns = [table.c[column] for column in rows[0]]
        got = connection.execute(select(*columns).order_by(*table.primary_key)).mappings()
        found[name] = [dict(row) for row in got]
    return found


@pytest.mark.parametrize("revision", REVISIONS)
def test_data_from_each_earlier_version_is_migrated(empty_url: str, revision: str) -> None:
    engine = open_engine(empty_url)
    with write_tx(engine) as connection:
        command.upgrade(_config(connection), revision)
        written = fill(connection)
    upgrade(empty_url, now_us)
    found = inspect_schema(empty_url)
    assert isinstance(found, CurrentSchema)
    assert found.guards_missing == ()
    with read_tx(engine) as connection:
        came = read(connection, written)
    assert came["audit_event"].pop()["kind"] == "ledger.upgraded"
    assert came == written
    verdict = verify_database(engine, TrustSources(Keyring.of([SIGNER.public])))
    assert (verdict.problem, verdict.rows) == (None, len(written["audit_event"]) + 1)
    if "request" in written:
        requests = SqlRequestRepository(engine, now_us)
        states = {one.id: one.state for one in requests.find(tuple(State))}
        assert states == {"r1": State.APPROVED, "r2": State.PENDING, "r3": State.FAILED}
    engine.dispose()


@pytest.mark.parametrize("revision", [one for one in REVISIONS if one >= "0008"])  # since then events can be in files
def test_pruned_ledger_is_migrated(empty_url: str, revision: str, tmp_path: Path) -> None:
    engine = open_engine(empty_url)
    started = Event(EventType.LEDGER_STARTED, "bot", detail={"deployment": "there", "schema": revision})
    missing_columns = {name: definition for name, (definition, added) in LATER_COLUMNS.items() if revision < added}
    with write_tx(engine) as connection:
        command.upgrade(_config(connection), revision)
        append_event(connection, started, now_us())
        for name, definition in missing_columns.items():  # today's code writes the data
            connection.exec_driver_sql(f"ALTER TABLE request ADD COLUMN {name} {definition}")
    record_activity(engine)
    engine.dispose()
    prune(empty_url, tmp_path)
    with write_tx(engine) as connection:
        for name in missing_columns:
            connection.exec_driver_sql(f"ALTER TABLE request DROP COLUMN {name}")
    engine.dispose()
    upgrade(empty_url, now_us)
    engine = open_engine(empty_url)
    verdict = verify_database(engine, TrustSources(Keyring.of([SIGNER.public])))
    with read_tx(engine) as connection:
        first = connection.execute(select(func.min(audit_event.c.seq))).scalar_one()
    engine.dispose()
    assert verdict.problem is None
    assert first > 1


@pytest.mark.parametrize(
    ("tampering", "named"),
    [
        ("DROP TRIGGER request_update", "request_update"),
        ("DROP INDEX uq_request_busy_cluster", "uq_request_busy_cluster"),
        ("CREATE TRIGGER extra BEFORE UPDATE ON REQUEST BEGIN SELECT RAISE(IGNORE); END", "extra"),
    ],
)
def test_rebuild_of_requests_does_not_hide_tampering(tmp_path: Path, tampering: str, named: str) -> None:
    url = f"sqlite:///{tmp_path}/bot.db"
    engine = open_engine(url)
    with write_tx(engine) as connection:
        command.upgrade(_config(connection), "0012")
        written = fill(connection)
        connection.exec_driver_sql(tampering)
    with pytest.raises(StorageError, match=named):
        upgrade(url, now_us)
    assert inspect_schema(url) == OutdatedSchema("0012")
    with read_tx(engine) as connection:
        assert read(connection, written) == written
    engine.dispose()


def test_table_rebuild_is_detected_by_missing_triggers(sqlite_url: str) -> None:
    engine = open_engine(sqlite_url)
    with write_tx(engine) as connection:
        operations = Operations(MigrationContext.configure(connection))
        with operations.batch_alter_table("request_vote", recreate="always") as batch:
            batch.alter_column("statement", nullable=True)
        assert {"request_vote_update", "request_vote_delete", "request_vote_insert"} == set(
            find_trigger_mismatches(connection)
        )
    found = inspect_schema(sqlite_url)
    assert isinstance(found, CurrentSchema)
    assert found.guards_missing
    with pytest.raises(StorageError, match="request_vote_delete"):
        upgrade(sqlite_url, now_us)
    engine.dispose()
