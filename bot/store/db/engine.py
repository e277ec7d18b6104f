"""Engines and transactions for SQLite and PostgreSQL, with durable commits and queued writers."""

from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager
from importlib.util import find_spec
from pathlib import Path
from sqlite3 import Connection as SqliteConnection
from sqlite3 import Cursor
from threading import Lock
from typing import Any
from weakref import WeakSet

from sqlalchemy import URL, Connection, Engine, RootTransaction, create_engine, event, make_url
from sqlalchemy.exc import ArgumentError
from sqlalchemy.pool import ConnectionPoolEntry

from bot.core.i18n import Text, UserError
from bot.store.db import postgres
from bot.store.db.errors import BUSY, CANNOT_OPEN, StorageError, display_url, translate_errors, translate_lost_commit
from bot.store.db.ownership import create_private

ACK_BUSY_MS = 1_000
BUSY_MS = 10_000
MAX_CONNECTIONS = 10  # half of them stay open
# Without REPEATABLE READ, each statement would see a different snapshot.
_READ_OPTIONS: dict[str, dict[str, int | str]] = {
    "sqlite": {"reads": True},
    "postgresql": {"isolation_level": "REPEATABLE READ", "postgresql_readonly": True},
}
_PRAGMAS = (
    "journal_mode=WAL",
    "synchronous=FULL",
    "foreign_keys=ON",
    "recursive_triggers=ON",
    "trusted_schema=OFF",
    "secure_delete=ON",
)


def open_engine(url: str) -> Engine:
    """Create an engine without connecting. A missing SQLite file is created with mode 0600.

    Raises:
        UserError: The URL is unsupported or its driver is not installed.
    """
    parsed = parse_url(url)
    if parsed.get_backend_name() == "sqlite":
        return _open_sqlite(parsed)
    if None in map(find_spec, ("psycopg", "procrastinate")):
        raise UserError(NO_DRIVER)
    connector = postgres.Connector()
    engine = create_engine(
        parsed,
        pool_size=MAX_CONNECTIONS // 2,
        max_overflow=MAX_CONNECTIONS // 2,
        pool_timeout=5,
        pool_pre_ping=True,
        isolation_level="READ COMMITTED",
        hide_parameters=True,
        connect_args=dict(postgres.connect_arguments(parsed)),
        execution_options={"connector": connector},
    )
    event.listen(engine, "do_connect", lambda _dialect, _entry, _args, kwargs: connector.connect(kwargs))
    event.listen(engine, "connect", lambda connection, _entry: postgres.configure(connection, parsed), insert=True)
    return engine


def parse_url(url: str) -> URL:
    """Parse a SQLite or PostgreSQL URL. The `UserError` for any other omits the URL, which may hold a password."""
    try:
        parsed = make_url(url)
    except ArgumentError, ValueError:
        raise UserError(NOT_A_URL) from None
    if parsed.drivername in {"postgres", "postgresql", "postgresql+psycopg"}:
        return parsed.set(drivername="postgresql+psycopg")
    if parsed.drivername == "sqlite" and parsed.database and parsed.database != ":memory:":
        return parsed
    raise UserError(NOT_A_URL)


def sqlite_url(path: Path) -> str:
    return URL.create("sqlite", database=str(path)).render_as_string()


def sqlite_path(url: str) -> Path | None:
    """Return the file of a SQLite URL with symbolic links resolved, or None for PostgreSQL."""
    parsed = parse_url(url)
    return Path((parsed.database or "").removeprefix("file:")).resolve() if parsed.drivername == "sqlite" else None


def driver_arguments(engine: Engine) -> tuple[Sequence[Any], dict[str, Any]]:
    """Return the driver's positional and keyword arguments, for code that opens its own connections.

    Call this after the engine has connected, which settles the PostgreSQL search path.
    """
    args, kwargs = engine.dialect.create_connect_args(engine.url)
    kwargs.pop("context", None)  # SQLAlchemy's own types
    if engine.dialect.name == "postgresql":
        kwargs.update(postgres.connect_arguments(engine.url))
    if connector := engine.get_execution_options().get("connector"):
        kwargs.update(connector.overrides)
    return args, dict(kwargs)


@contextmanager
def write_tx(engine: Engine, busy_ms: int = BUSY_MS) -> Iterator[Connection]:
    """Open a write transaction. On a database error, roll back and raise `StorageError`.

    Do no network I/O inside: PostgreSQL ends the transaction once it has been idle for `postgres.WRITE_IDLE_S`.
    """
    with (
        translate_errors(engine.url),
        _writer_lock(engine, busy_ms),
        engine.connect() as connection,
        _begin_with(connection, busy_ms=busy_ms) as transaction,
    ):
        if engine.dialect.name == "postgresql":
            postgres.limit_write(connection, busy_ms)
        yield connection
        if transaction.is_active:
            with translate_lost_commit(engine.url):
                transaction.commit()


@contextmanager
def read_tx(engine: Engine) -> Iterator[Connection]:
    """Open a read transaction with a consistent snapshot. It never blocks a writer."""
    with (
        translate_errors(engine.url),
        engine.connect() as connection,
        _begin_with(connection, **_READ_OPTIONS[engine.dialect.name]),
    ):
        yield connection


def _begin_with(connection: Connection, **options: int | str) -> RootTransaction:
    return connection.execution_options(**options).begin()


@contextmanager
def _writer_lock(engine: Engine, busy_ms: int) -> Iterator[None]:
    # SQLite has one writer. Its busy handler polls ever more slowly, whereas a lock hands over at once.
    # Ordinary writers queue at an outer lock, so an urgent one waits for at most one of them.
    locks: tuple[Lock, ...] = engine.get_execution_options().get("turns", ())
    with ExitStack() as held:
        for lock in locks if busy_ms > ACK_BUSY_MS else locks[-1:]:
            if not lock.acquire(timeout=busy_ms / 1000):
                raise StorageError(BUSY.format(database=display_url(engine.url), reason="busy"))
            held.callback(lock.release)
        yield


def _open_sqlite(url: URL) -> Engine:
    _create_private_file(url)
    engine = create_engine(
        url,
        pool_size=MAX_CONNECTIONS // 2,
        max_overflow=MAX_CONNECTIONS // 2,
        pool_timeout=5,
        hide_parameters=True,
        execution_options={"turns": (Lock(), Lock())},
    )
    event.listen(engine, "connect", _configure_sqlite)
    event.listen(engine, "begin", _begin_sqlite)
    event.listen(engine, "after_cursor_execute", _remember_cursor)
    event.listen(engine, "checkin", _close_cursors)
    return engine


def _create_private_file(url: URL) -> None:
    path = Path(url.database or "")
    if url.query.get("uri") or path.exists():
        return
    try:
        create_private(path.resolve())
    except OSError as error:
        raise StorageError(CANNOT_OPEN.format(database=display_url(url), reason=error.strerror)) from None


def _configure_sqlite(connection: SqliteConnection, entry: ConnectionPoolEntry) -> None:
    entry.info["cursors"] = WeakSet()
    connection.isolation_level = None  # transactions are started by _begin_sqlite, not by the driver
    connection.execute(f"PRAGMA busy_timeout={BUSY_MS}")
    for pragma in _PRAGMAS:
        connection.execute(f"PRAGMA {pragma}")


def _begin_sqlite(connection: Connection) -> None:
    options = connection.get_execution_options()
    connection.exec_driver_sql(f"PRAGMA busy_timeout={options.get('busy_ms', BUSY_MS)}")
    # IMMEDIATE: a transaction that reads the head and then writes must hold the write lock from the start.
    connection.exec_driver_sql("BEGIN" if options.get("reads") else "BEGIN IMMEDIATE")


def _remember_cursor(connection: Connection, cursor: Cursor, *_statement: object) -> None:
    connection.info["cursors"].add(cursor)


def _close_cursors(connection: SqliteConnection | None, entry: ConnectionPoolEntry) -> None:
    """Release the snapshot that a half-read result keeps beyond its transaction.

    The connection's next user would read old data, and fail to write with "database is locked".
    """
    if connection is None:  # invalidated, and already closed
        return
    for cursor in entry.info["cursors"]:
        cursor.close()


NOT_A_URL = Text(
    "database.url is not a database URL. Use sqlite:////var/lib/pve-cluster-bot/bot.db or "
    "postgresql://user@host/name. If the URL contains a password, put it in the environment and use "
    "env:DATABASE_URL."
)
NO_DRIVER = Text("PostgreSQL needs the `postgres` extra. Reinstall the bot as '.[bmc,postgres,pictures]'.")
