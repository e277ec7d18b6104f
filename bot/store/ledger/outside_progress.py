"""How far the outside changes of each cluster are recorded. It has its own row and lease in the health watch's table.

A backup therefore holds the events and the place that go together, and pruning the events does not move the place.
"""

from collections.abc import Callable, Collection
from contextlib import suppress
from dataclasses import dataclass

from sqlalchemy import Connection, Engine, insert, select, update
from sqlalchemy.exc import IntegrityError

from bot.core.events import Event
from bot.core.names import NodeName
from bot.core.units import SECOND_US
from bot.services.outside.progress import Progress, ProgressLease, decode_progress, encode_progress
from bot.store.db.engine import write_tx
from bot.store.db.tables import sight as table
from bot.store.ledger.chain import append_event

OUTSIDE_PREFIX = "outside:"  # no cluster name has a colon
_LEASE_US = 120 * SECOND_US


@dataclass(frozen=True)
class SqlOutsideProgress:
    """Leaves `seen` empty, so that these rows are not taken for snapshots."""

    engine: Engine
    now_us: Callable[[], int]

    def take(self, cluster: str, every_us: int) -> ProgressLease | None:
        key = OUTSIDE_PREFIX + cluster
        now_us = self.now_us()
        until_us = now_us + _LEASE_US
        is_row = table.c.cluster == key
        # A read dated in the future, by a process whose time was ahead, must not suspend the record.
        is_due = ~table.c.looked_us.between(now_us - every_us + 1, until_us)
        is_free = ~table.c.lent_us.between(now_us + 1, until_us + _LEASE_US)
        with write_tx(self.engine) as connection:
            if connection.execute(select(table.c.cluster).where(is_row)).first() is None:
                with suppress(IntegrityError), connection.begin_nested():  # another replica may be first
                    connection.execute(insert(table).values(cluster=key, looked_us=0, lent_us=0, seen="", memory=""))
            claim = update(table).where(is_row, is_due, is_free).values(looked_us=now_us, lent_us=until_us)
            if connection.execute(claim).rowcount == 0:
                return None
            memory = connection.execute(select(table.c.memory).where(is_row)).scalar_one()
        return ProgressLease(cluster, until_us, decode_progress(memory))

    def store(self, lease: ProgressLease, progress: Progress, events: Collection[Event]) -> None:
        is_held = (table.c.cluster == OUTSIDE_PREFIX + lease.cluster) & (table.c.lent_us == lease.until_us)
        statement = update(table).where(is_held).values(lent_us=0, memory=encode_progress(progress))
        with write_tx(self.engine) as connection:
            if connection.execute(statement).rowcount:
                for event in events:
                    append_event(connection, event, self.now_us())


def recorded_until_s(connection: Connection) -> dict[str, dict[NodeName, int]]:
    """Return the time up to which changes are recorded, by cluster and node. A node that was never read is absent."""
    query = select(table.c.cluster, table.c.memory).where(table.c.cluster.startswith(OUTSIDE_PREFIX))
    by_cluster = {}
    for row in connection.execute(query):
        progress = decode_progress(row.memory)
        times = {node: entry.recorded_s for node, entry in progress.items() if entry.recorded_s is not None}
        by_cluster[row.cluster.removeprefix(OUTSIDE_PREFIX)] = times
    return by_cluster
