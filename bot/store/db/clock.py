"""The database clock, which times all requests and never goes backwards."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, field

from sqlalchemy import Connection, Engine, select, text

from bot.services.clock import SteadyClock
from bot.store.db.engine import read_tx
from bot.store.db.tables import CHAIN, audit_head


@dataclass
class DatabaseClock:
    """A monotonic wall clock, based on `now_us` for SQLite and on the server's time for PostgreSQL.

    If that source is behind the ledger, time advances from the last event. Standing still would suspend every deadline.
    """

    now_us: Callable[[], int]
    steady: SteadyClock = field(default_factory=SteadyClock)

    def read(self, connection: Connection, known_us: int = 0) -> int:
        """Return Unix microseconds, never earlier than the ledger, `known_us` or a previous reading."""
        return self.steady.after(_wall_clock_us(connection, self.now_us), max(_head_time_us(connection), known_us))


def clock_us(connection: Connection, now_us: Callable[[], int]) -> int:
    """Read the database clock once. The result is never earlier than the last event."""
    return max(_wall_clock_us(connection, now_us), _head_time_us(connection))


def last_event_us(engine: Engine) -> int:
    """Return the time of the ledger's last event."""
    with read_tx(engine) as connection:
        return _head_time_us(connection)


def clock_lag_us(engine: Engine, now_us: Callable[[], int]) -> int:
    """Return how far the clock is behind the ledger's last event, or 0."""
    with read_tx(engine) as connection:
        return max(0, _head_time_us(connection) - _wall_clock_us(connection, now_us))


def _wall_clock_us(connection: Connection, now_us: Callable[[], int]) -> int:
    if connection.dialect.name != "postgresql":
        return now_us()
    # now() would give the start of the transaction, which may be long before it got its lock.
    seconds = "EXTRACT(EPOCH FROM clock_timestamp()) * 1000000"
    return int(connection.execute(text(f"SELECT CAST({seconds} AS bigint)")).scalar_one())


def _head_time_us(connection: Connection) -> int:
    return int(connection.execute(select(audit_head.c.at_us).where(audit_head.c.chain == CHAIN)).scalar_one())
