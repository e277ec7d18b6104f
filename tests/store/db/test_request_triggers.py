"""Triggers keep submitted requests and cast votes immutable."""

import pytest
from alembic import command
from sqlalchemy import Engine

from bot.approvals.repository import RequestUpdate
from bot.store import (
    CurrentSchema,
    OutdatedSchema,
    SqlRequestRepository,
    StorageError,
    inspect_schema,
    open_engine,
    upgrade,
)
from bot.store.admin.revisions import _config
from bot.store.db.engine import read_tx, write_tx
from bot.store.db.triggers import find_trigger_mismatches, request_triggers
from tests.store.conftest import now_us
from tests.store.ledger.chain_helpers import run
from tests.store.sample_requests import store_request, vote

pytestmark = pytest.mark.integration

BYTES = ("cluster", "requester", "person", "name", "plan_text", "plan_hash", "demand", "reason", "ticket")
TIMES = ("created_us", "approve_by_us")
VOTED = ("person", "verdict", "account", "name", "plan_hash", "via", "typed", "statement", "groups")
ATTACKS = {
    **{f"another {name}": f"UPDATE request SET {name} = 'x'" for name in (*BYTES, "id")},
    **{f"another {name}": f"UPDATE request SET {name} = 1" for name in TIMES},
    "a request deleted": "DELETE FROM request",
    **{f"a vote's {name}": f"UPDATE request_vote SET {name} = 'x'" for name in VOTED},
    "a vote's time": "UPDATE request_vote SET at_us = 1",
    "a vote's number": "UPDATE request_vote SET number = 9",
    "a vote deleted": "DELETE FROM request_vote",
}
ON_SQLITE = {
    "a vote replaced": "INSERT OR REPLACE INTO request_vote SELECT * FROM request_vote",
    "a request replaced": "INSERT OR REPLACE INTO request SELECT * FROM request",
}
ON_POSTGRES = {
    "votes truncated": "TRUNCATE request_vote",
    "requests truncated": "TRUNCATE request CASCADE",
    "an update as a replica": "SET session_replication_role = replica; UPDATE request SET plan_text = 'x'",
    "a vote deleted as a replica": "SET session_replication_role = replica; DELETE FROM request_vote",
}


@pytest.mark.parametrize("recursive", ["ON", "OFF"])
def test_shown_plan_and_votes_are_immutable(engine: Engine, recursive: str) -> None:
    own = ON_SQLITE if engine.dialect.name == "sqlite" else ON_POSTGRES
    requests, new = SqlRequestRepository(engine, now_us), store_request(engine)
    before = requests.change(new.id, lambda _now, _at_us: RequestUpdate(vote=vote(new)))
    pragma = f"PRAGMA recursive_triggers={recursive}"
    attacks = (ATTACKS | own).items()
    assert [name for name, attack in attacks if not is_refused(engine, pragma, *attack.split("; "))] == []
    assert requests.get(new.id) == before


def is_refused(engine: Engine, *statements: str) -> bool:
    try:
        run(engine, *statements)
    except StorageError as refused:
        return any(words in str(refused) for words in ("append-only", "permanent", "stays as it was"))
    return False


def test_other_request_columns_are_mutable(engine: Engine) -> None:
    store_request(engine)
    with write_tx(engine) as connection:
        connection.exec_driver_sql("UPDATE request SET channel = 'C2', version = 9, reminded = 2, owner = 'me'")


@pytest.mark.parametrize("guard", [0, 1, 2, 3])
def test_missing_trigger_is_detected(engine: Engine, guard: int) -> None:
    dialect = engine.dialect.name
    triggers = [one.name for one in request_triggers(dialect) if "TRIGGER" in one.create[0]]
    name = triggers[guard % len(triggers)]
    with write_tx(engine) as connection:
        table = "request_vote" if "vote" in name else "request"
        connection.exec_driver_sql(f"DROP TRIGGER {name}" + ("" if dialect == "sqlite" else f" ON {table}"))
    with read_tx(engine) as connection:
        assert find_trigger_mismatches(connection) == [name]


@pytest.mark.parametrize("revision", ["0001", "0002", "0003"])
def test_upgrade_from_any_version_installs_triggers(empty_url: str, revision: str) -> None:
    engine = open_engine(empty_url)
    with write_tx(engine) as connection:
        command.upgrade(_config(connection), revision)
    assert inspect_schema(empty_url) == OutdatedSchema(revision)
    upgrade(empty_url, now_us)
    assert inspect_schema(empty_url) == CurrentSchema("0022")
    store_request(engine)
    with pytest.raises(StorageError, match="stays as it was"), write_tx(engine) as connection:
        connection.exec_driver_sql("UPDATE request SET plan_text = 'x'")
    engine.dispose()
