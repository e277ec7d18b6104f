"""Startup requires a current, protected, writable database, and errors never show its password."""

import sqlite3
import stat
from pathlib import Path
from typing import Any

import pytest
from alembic import command
from alembic.autogenerate import compare_metadata
from alembic.operations import Operations
from alembic.runtime.migration import MigrationContext
from procrastinate.schema import SchemaManager
from sqlalchemy import Connection, Engine

from bot.approvals.messages import InboundCommand
from bot.core.events import Event, EventType
from bot.core.i18n import UserError
from bot.core.identity import Account
from bot.store import (
    CurrentSchema,
    EmptySchema,
    OutdatedSchema,
    SqlInbox,
    SqlLedger,
    StorageError,
    UnknownSchema,
    VerificationResult,
    inspect_schema,
    open_checked_engine,
    open_engine,
    upgrade,
)
from bot.store.admin.migrate import _REVISIONS
from bot.store.admin.revisions import _config, head, known
from bot.store.db.engine import read_tx, write_tx
from bot.store.db.tables import include_in_migrations, metadata
from bot.store.ledger.chain import append_event
from migrations.versions.r0004_jobs import schema
from tests.store.conftest import now_us
from tests.store.ledger.chain_helpers import without_guards
from tests.store.postgres import free_port


def fail_to_start(url: str) -> str:
    with pytest.raises(StorageError) as refused:
        open_checked_engine(url)
    assert refused.value.text.render("fr") != refused.value.text.render("en")
    return str(refused.value)


def differences(connection: Connection) -> list[Any]:
    """Return the differences between the database's schema and the table definitions."""
    return list(
        compare_metadata(
            MigrationContext.configure(connection, opts={"include_object": include_in_migrations}), metadata
        )
    )


def test_models_and_head_agree(engine: Engine) -> None:
    with read_tx(engine) as connection:
        assert differences(connection) == []


def test_migration_file_names_match_alembic_revisions(engine: Engine) -> None:
    with read_tx(engine) as connection:
        assert (sorted(known(connection)), head(connection)) == (_REVISIONS, _REVISIONS[-1])


def test_a_second_revision_makes_the_schema_unknown(url: str, engine: Engine) -> None:
    with write_tx(engine) as connection:
        connection.exec_driver_sql("INSERT INTO alembic_version VALUES ('other')")
    assert inspect_schema(url) == UnknownSchema(f"{_REVISIONS[-1]}, other")


def test_an_empty_database_is_brought_to_head_with_its_guards(empty_url: str) -> None:
    assert inspect_schema(empty_url) == EmptySchema()
    upgrade(empty_url, now_us)
    assert inspect_schema(empty_url) == CurrentSchema("0022")


def test_a_database_of_the_first_version_keeps_its_rows_and_guards(empty_url: str) -> None:
    engine = open_engine(empty_url)
    old = "INSERT INTO inbox (dedupe_key, asked, at_us, claimed_us) VALUES ('k', '{}', 1, 2)"
    with write_tx(engine) as connection:
        command.upgrade(_config(connection), "0001")
        connection.exec_driver_sql(old)
        append_event(connection, Event(EventType.BOT_STARTED, "bot"), 1)
    assert inspect_schema(empty_url) == OutdatedSchema("0001")
    assert "db upgrade" in fail_to_start(empty_url)
    upgrade(empty_url, now_us)
    assert inspect_schema(empty_url) == CurrentSchema("0022")
    with read_tx(engine) as connection:
        assert connection.exec_driver_sql("SELECT dedupe_key, claimed_by FROM inbox").all() == [("k", None)]
        assert differences(connection) == []
    ledger = SqlLedger(engine, now_us)
    upgraded = ledger.page()[-1]
    assert (upgraded.kind, upgraded.parsed_body and upgraded.parsed_body["detail"]) == (
        "ledger.upgraded",
        {"from": "0001", "to": "0022"},
    )
    assert ledger.verify() == VerificationResult(2)
    engine.dispose()


def test_a_second_upgrade_changes_nothing(ledger: SqlLedger, url: str) -> None:
    upgrade(url, now_us)
    assert ledger.verify().rows == 1


def test_a_database_that_is_not_migrated_is_refused_with_the_command_that_helps(empty_url: str) -> None:
    assert "pve-cluster-bot db upgrade --config F" in fail_to_start(empty_url)
    assert inspect_schema(empty_url) == EmptySchema()


def test_a_database_without_its_guards_is_refused(url: str, engine: Engine) -> None:
    without_guards(engine)
    assert "audit_event" in fail_to_start(url)


def test_noop_trigger_is_rejected(url: str, engine: Engine) -> None:
    with write_tx(engine) as connection:
        if engine.dialect.name == "sqlite":
            connection.exec_driver_sql("DROP TRIGGER audit_event_delete")
            connection.exec_driver_sql(
                "CREATE TRIGGER audit_event_delete BEFORE DELETE ON audit_event BEGIN SELECT 1; END"
            )
        else:
            body = "BEGIN RETURN NEW; END"
            connection.exec_driver_sql(
                f"CREATE OR REPLACE FUNCTION audit_refuse() RETURNS trigger LANGUAGE plpgsql AS '{body}'"
            )
    assert "audit_" in fail_to_start(url)


@pytest.mark.parametrize("empty_url", [pytest.param("postgres", marks=pytest.mark.postgres)], indirect=True)
def test_trigger_redirected_to_other_tables_is_rejected(url: str, engine: Engine) -> None:
    with write_tx(engine) as connection:
        connection.exec_driver_sql("ALTER FUNCTION audit_event_is_next() SET search_path = pg_temp, public")
    assert "audit_event_is_next" in fail_to_start(url)


NOTHING = "RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NULL; END'"
VOTES = "CREATE OR REPLACE TRIGGER request_vote_only_appended BEFORE UPDATE {} OR DELETE OR TRUNCATE ON request_vote"
REFUSE = " BEGIN RAISE EXCEPTION '%% is append-only', TG_TABLE_NAME; END "


@pytest.mark.parametrize("empty_url", [pytest.param("postgres", marks=pytest.mark.postgres)], indirect=True)
@pytest.mark.parametrize(
    ("missing", "statements"),
    [
        ("request_vote_only_appended", (f"{VOTES.format('OF typed')} EXECUTE FUNCTION audit_refuse()",)),
        (
            "request_vote_only_appended",
            (
                "CREATE SCHEMA elsewhere",
                f"CREATE FUNCTION elsewhere.audit_refuse() {NOTHING}",
                f"{VOTES.format('')} EXECUTE FUNCTION elsewhere.audit_refuse()",
            ),
        ),
        (
            "audit_refuse",
            (
                f"CREATE OR REPLACE FUNCTION audit_refuse() {NOTHING}",
                f"CREATE FUNCTION audit_refuse(integer) RETURNS integer LANGUAGE plpgsql AS $${REFUSE}$$",
            ),
        ),
    ],
)
def test_lookalike_trigger_is_rejected(url: str, engine: Engine, missing: str, statements: tuple[str, ...]) -> None:
    with write_tx(engine) as connection:
        for statement in statements:
            connection.exec_driver_sql(statement)
        connection.exec_driver_sql("ALTER TABLE request_vote ENABLE ALWAYS TRIGGER request_vote_only_appended")
    found = inspect_schema(url)
    assert isinstance(found, CurrentSchema)
    assert found.guards_missing == (missing,)


def test_tables_of_a_newer_version_are_left_alone(url: str, engine: Engine) -> None:
    with write_tx(engine) as connection:
        connection.exec_driver_sql("UPDATE alembic_version SET version_num = 'later'")
    assert inspect_schema(url) == UnknownSchema("later")
    assert "later" in fail_to_start(url)
    with pytest.raises(StorageError):
        upgrade(url, now_us)


def test_tables_of_something_else_are_left_alone(tmp_path: Path) -> None:
    other = sqlite3.connect(tmp_path / "bot.db")
    other.execute("CREATE TABLE theirs (a)")
    other.close()
    with pytest.raises(StorageError):
        upgrade(f"sqlite:///{tmp_path}/bot.db", now_us)


def test_the_file_is_for_its_owner_only(tmp_path: Path) -> None:
    upgrade(f"sqlite:///{tmp_path}/bot.db", now_us)
    assert stat.S_IMODE((tmp_path / "bot.db").stat().st_mode) == 0o600


def test_a_read_only_database_is_refused_at_the_start(url: str, tmp_path: Path, engine: Engine) -> None:
    if engine.dialect.name == "sqlite":
        assert "is read-only" in fail_to_start(f"sqlite:///file:{tmp_path}/bot.db?mode=ro&uri=true")
        return
    with engine.connect() as connection:
        name = connection.exec_driver_sql("SELECT current_database()").scalar_one()
        connection.exec_driver_sql(f"ALTER DATABASE {name} SET default_transaction_read_only = on")
        connection.commit()
    assert "is read-only" in fail_to_start(url)


def test_on_a_full_disk_nothing_is_recorded_in_part(tmp_path: Path) -> None:
    url = f"sqlite:///{tmp_path}/bot.db"
    upgrade(url, now_us)
    engine = open_engine(url)
    ledger = SqlLedger(engine, now_us)
    with engine.connect() as connection:
        pages = connection.exec_driver_sql("PRAGMA page_count").scalar_one()
        connection.exec_driver_sql(f"PRAGMA max_page_count = {pages}")
    with pytest.raises(StorageError, match="no space left"):
        ledger.record(Event(EventType.BOT_STARTED, "bot", detail={"line": "x" * 100_000}))
    with pytest.raises(StorageError, match="no space left"):
        SqlInbox(engine, now_us).put(InboundCommand("k", "x" * 100_000, Account("T1", "U1"), "slack", 7))
    assert ledger.verify().rows == 1
    engine.dispose()


def test_busy_database_times_out_before_slack_deadline(tmp_path: Path) -> None:
    url = f"sqlite:///{tmp_path}/bot.db"
    upgrade(url, now_us)
    engine, other = open_engine(url), sqlite3.connect(tmp_path / "bot.db", isolation_level=None)
    other.execute("BEGIN IMMEDIATE")
    with pytest.raises(StorageError, match="busy"):
        SqlInbox(engine, now_us).put(InboundCommand("k", "x", Account("T1", "U1"), "slack", 7))
    other.close()
    engine.dispose()


def test_a_server_that_does_not_answer_is_named_without_its_password() -> None:
    message = fail_to_start(f"postgresql://bot:sesame@127.0.0.1:{free_port()}/bot")
    assert "does not respond" in message
    assert "127.0.0.1" in message
    assert "sesame" not in message


@pytest.mark.parametrize(
    "url", ["", "sesame", "mysql://bot:sesame@h/x", "sqlite://", "postgresql://bot:sesame@h:port/x"]
)
def test_invalid_database_url_is_refused_without_echo(url: str) -> None:
    with pytest.raises(UserError) as refused:
        open_engine(url)
    assert "sesame" not in str(refused.value)


def test_no_repr_shows_the_password() -> None:
    engine = open_engine("postgresql://bot:sesame@127.0.0.1/bot")
    assert "sesame" not in repr(engine) + repr(SqlLedger(engine, now_us)) + repr(SqlInbox(engine, now_us))


def test_a_missing_directory_is_named(tmp_path: Path) -> None:
    with pytest.raises(StorageError, match="Create its directory"):
        upgrade(f"sqlite:///{tmp_path}/none/bot.db", now_us)


def test_the_tables_of_procrastinate_are_those_of_the_release_that_is_installed() -> None:
    """A procrastinate release that changes its tables needs a new migration."""
    assert schema() == SchemaManager.get_schema()


def test_table_rebuild_that_drops_triggers_is_rolled_back(tmp_path: Path) -> None:
    """Alembic's batch mode rebuilds tables this way on SQLite."""
    url = f"sqlite:///{tmp_path}/bot.db"
    engine = open_engine(url)
    with write_tx(engine) as connection:
        command.upgrade(_config(connection), "0004")
        operations = Operations(MigrationContext.configure(connection))
        with operations.batch_alter_table("request_vote", recreate="always") as batch:
            batch.alter_column("typed", nullable=True)
    with pytest.raises(StorageError, match="request_vote_insert, request_vote_update, request_vote_delete missing"):
        upgrade(url, now_us)
    assert inspect_schema(url) == OutdatedSchema("0004")
    engine.dispose()
