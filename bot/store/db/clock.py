"""The one clock by which requests live: the database's, which never goes back, not even where the machine's does."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, field

from sqlalchemy import Connection, Engine, select, text

from bot.services.clock import SteadyClock
from bot.store.db.engine import read_tx
from bot.store.db.tables import CHAIN, audit_head


@dataclass
class DatabaseClock:
    """*now_us*: this machine's; PostgreSQL has its own, which all replicas share.

    Where that is behind the ledger, time goes on from the ledger's last event: standing still there, no limit would ever be reached.
    """

    now_us: Callable[[], int]
    steady: SteadyClock = field(default_factory=SteadyClock)

    def read(self, connection: Connection, known_us: int = 0) -> int:
        """Unix microseconds, read now, under whatever lock is held; never earlier than the ledger, *known_us*, or before."""
        return self.steady.after(_wall_clock_us(connection, self.now_us), max(_head_time_us(connection), known_us))


def clock_us(connection: Connection, now_us: Callable[[], int]) -> int:
    """The database's clock, read now by who reads it once; it never goes back behind the ledger."""
    return max(_wall_clock_us(connection, now_us), _head_time_us(connection))


def last_event_us(engine: Engine) -> int:
    """When the ledger's last event happened."""
    with read_tx(engine) as connection:
        return _head_time_us(connection)


def clock_lag_us(engine: Engine, now_us: Callable[[], int]) -> int:
    """How far the clock is behind the ledger's last event; 0 if it is not."""
    with read_tx(engine) as connection:
        return max(0, _head_time_us(connection) - _wall_clock_us(connection, now_us))


def _wall_clock_us(connection: Connection, now_us: Callable[[], int]) -> int:
    if connection.dialect.name != "postgresql":
        return now_us()
    # Not now(): that is when the transaction began, perhaps long before the lock was had.
    seconds = "EXTRACT(EPOCH FROM clock_timestamp()) * 1000000"
    return int(connection.execute(text(f"SELECT CAST({seconds} AS bigint)")).scalar_one())


def _head_time_us(connection: Connection) -> int:
    return int(connection.execute(select(audit_head.c.at_us).where(audit_head.c.chain == CHAIN)).scalar_one())
