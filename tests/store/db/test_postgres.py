"""Session settings, encodings, URLs and stalls, against real PostgreSQL and PgBouncer."""

import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, suppress
from threading import Event as Flag
from urllib.parse import quote

import psycopg
import pytest
from sqlalchemy import inspect

from bot import store
from bot.core.events import Event, EventType
from bot.store.db import postgres
from bot.store.db.engine import driver_arguments, read_tx, write_tx
from bot.store.db.errors import StorageError
from bot.store.db.stalls import LOCKED, detect_write_stall
from tests.connectors.ssh.sshd import until
from tests.store.conftest import now_us
from tests.store.pgbouncer import pooled

pytestmark = [pytest.mark.postgres, pytest.mark.parametrize("empty_url", ["postgres"], indirect=True)]
EVENT = Event(EventType.COMMAND_RECEIVED, "alice", detail={"line": "停止"})
LOCK = "SELECT FROM audit_head FOR UPDATE"


@contextmanager
def opened(url):
    engine = store.open_checked_engine(url)
    try:
        yield engine
    finally:
        engine.dispose()


def show(connection, *names):
    return [connection.exec_driver_sql(f"SHOW {name}").scalar_one() for name in names]


@pytest.mark.parametrize("mode", ["direct", "session", "transaction"])
def test_upgrade_and_concurrent_writes_work_with_limits_in_force(empty_url, mode):
    with pooled(empty_url, mode) as url:
        store.upgrade(url, now_us)
        with opened(url) as engine, ThreadPoolExecutor(4) as threads:
            with write_tx(engine) as connection:
                assert show(connection, "idle_in_transaction_session_timeout", "tcp_keepalives_idle") == ["8s", "10"]
            with read_tx(engine) as connection:  # an export may wait for its consumer
                assert show(connection, "idle_in_transaction_session_timeout", "statement_timeout") == ["0", "30s"]
                assert show(connection, "jit") == ["off"]
            ledger = store.SqlLedger(engine, now_us)
            list(threads.map(ledger.record, [EVENT] * 40))
            assert ledger.verify() == store.VerificationResult(41)


async def test_worker_connections_have_limits_and_keep_no_locks(engine):
    async with await psycopg.AsyncConnection.connect(**driver_arguments(engine)[1]) as connection:
        await postgres.configure_worker(connection)
        assert await (await connection.execute("SHOW lock_timeout")).fetchone() == ("10s",)
        await connection.execute(LOCK)
        assert detect_write_stall(engine) is None


def test_url_options_are_kept_but_cannot_weaken_writes(empty_url):
    with psycopg.connect(empty_url) as admin:
        admin.execute("CREATE SCHEMA pve")
    options = "-csearch_path%3Dpve%20-cstatement_timeout%3D99s%20-csynchronous_commit%3Doff"
    url = f"{empty_url}?connect_timeout=17&options={options}"
    store.upgrade(url, now_us)
    with opened(url) as engine:
        assert driver_arguments(engine)[1]["connect_timeout"] == "17"
        assert inspect(engine).get_table_names("public") == []
        assert {"audit_event", "procrastinate_jobs"} <= set(inspect(engine).get_table_names("pve"))
        with read_tx(engine) as connection:
            assert show(connection, "statement_timeout") == ["99s"]
        with write_tx(engine) as connection:
            assert show(connection, "statement_timeout", "synchronous_commit") == ["15s", "on"]


@pytest.mark.parametrize(
    ("source", "option"),
    [
        ("url", "-csearch_path=pve"),
        ("url", r"-c search_path=pve,\ public"),
        ("url", "--search-path=absent"),
        ("environment", "-csearch_path=pve"),
    ],
)
def test_a_search_path_does_not_hide_tables_in_the_default_schema(ledger, url, monkeypatch, source, option):
    seq = ledger.record(EVENT)
    with psycopg.connect(url) as admin:
        admin.execute("CREATE SCHEMA pve")
    options = f"{option} -cwork_mem=9MB"
    if source == "url":
        url = f"{url}?options={quote(options)}"
    else:
        monkeypatch.setenv("PGOPTIONS", options)
    store.upgrade(url, now_us)
    with opened(url) as engine, psycopg.connect(**driver_arguments(engine)[1]) as worker:
        assert store.SqlLedger(engine, now_us).record(EVENT) == seq + 1
        assert inspect(engine).get_table_names("pve") == []
        assert worker.execute("SELECT current_schema(), current_setting('work_mem')").fetchone() == ("public", "9MB")


def test_tables_in_the_requested_schema_take_precedence(empty_url):
    with psycopg.connect(empty_url) as admin:
        admin.execute("CREATE SCHEMA pve")
    url = f"{empty_url}?options=-csearch_path%3Dpve"
    store.upgrade(url, now_us)
    store.upgrade(empty_url, now_us)
    with opened(url) as engine, read_tx(engine) as connection:
        assert show(connection, "search_path") == ["pve"]


def test_options_rejected_by_pgbouncer_are_explained(empty_url):
    with pooled(empty_url, "session") as url, pytest.raises(StorageError, match="ALTER ROLE"):
        store.upgrade(f"{url}?options=-cwork_mem%3D8MB", now_us)


@pytest.mark.parametrize("encoding", ["SQL_ASCII", "LATIN1"])
def test_other_encodings_are_refused(empty_url, postgres_server, encoding):
    with psycopg.connect(empty_url, autocommit=True) as admin:
        admin.execute(f"CREATE DATABASE {encoding} ENCODING '{encoding}' TEMPLATE template0")
    with pytest.raises(StorageError, match=f"encoded in {encoding}, but the bot needs UTF8"):
        store.upgrade(f"{postgres_server}/{encoding.lower()}", now_us)


def test_short_scheme_and_foreign_client_encoding_work(url, monkeypatch):
    monkeypatch.setenv("PGCLIENTENCODING", "LATIN1")
    with opened(url.replace("postgresql://", "postgres://")) as engine:
        ledger = store.SqlLedger(engine, now_us)
        assert ledger.row(ledger.record(EVENT)).detail == EVENT.detail


def test_another_programs_lock_on_the_audit_log_is_reported(engine, url):
    with psycopg.connect(url) as other:
        other.execute(LOCK)
        assert detect_write_stall(engine) == LOCKED
    assert detect_write_stall(engine) is None


def test_a_stalled_write_to_any_table_is_reported(engine, monkeypatch):
    monkeypatch.setattr("bot.store.db.stalls.REPORT_AFTER_S", 0)
    with write_tx(engine) as connection:
        insert = "INSERT INTO inbox (dedupe_key, asked, at_us) VALUES ('k', '', 0) RETURNING pg_backend_pid()"
        pid = connection.exec_driver_sql(insert).scalar_one()
        until(lambda: detect_write_stall(engine) is not None)
        assert f"pid {pid}" in detect_write_stall(engine).render("en")


def test_queued_writes_of_a_frozen_replica_do_not_add_up(engine, url, monkeypatch):
    monkeypatch.setattr(postgres, "WRITE_IDLE_S", 1)
    monkeypatch.setattr(postgres, "WRITE_STATEMENT_S", 1.5)
    thawed = Flag()

    def freeze():
        with suppress(StorageError), write_tx(engine) as connection:
            connection.exec_driver_sql(LOCK)
            thawed.wait(20)

    with ThreadPoolExecutor(10) as threads, psycopg.connect(url, autocommit=True) as other:
        for _ in range(10):
            threads.submit(freeze)
        until(lambda: other.execute("SELECT FROM pg_locks WHERE NOT granted").rowcount >= 7)
        started = time.monotonic()
        other.execute(LOCK)
        thawed.set()
        assert time.monotonic() - started < 6


def test_connection_lost_at_the_commit_does_not_claim_that_nothing_was_done(empty_url):
    store.upgrade(empty_url, now_us)

    def write_and_lose_connection(engine):
        with write_tx(engine) as connection, read_tx(engine) as other:
            pid = connection.exec_driver_sql("SELECT pg_backend_pid()").scalar_one()
            other.exec_driver_sql(f"SELECT pg_terminate_backend({pid}, 5000)")

    with opened(empty_url) as engine, pytest.raises(StorageError, match="may still take effect"):
        write_and_lose_connection(engine)
