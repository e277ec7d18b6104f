"""The last health snapshot of each cluster, and the lease that lets one replica at a time poll it."""

from collections.abc import Callable, Collection
from contextlib import suppress
from dataclasses import dataclass
from functools import lru_cache
from itertools import batched

from sqlalchemy import ColumnElement, Connection, Engine, func, insert, select, update

from bot.core.events import Event, EventType
from bot.services.monitoring import incidents, snapshot
from bot.services.monitoring.repository import MonitorLease
from bot.services.monitoring.snapshot import HealthIssue, HealthSnapshot
from bot.store.db.engine import read_tx, write_tx
from bot.store.db.tables import CHAIN, audit_head
from bot.store.db.tables import sight as table
from bot.store.ledger.chain import append_event
from bot.store.ledger.outside_progress import OUTSIDE_PREFIX
from bot.store.repositories.hourly_facts import ROW_PREFIX
from bot.store.repositories.snoozes import end_acknowledgements

LEASE_US = 120 * 1_000_000  # longer than the slowest poll
_NOT_OUTSIDE = ~table.c.cluster.startswith(OUTSIDE_PREFIX)
_decode_snapshot = lru_cache(maxsize=64)(snapshot.decode_snapshot)  # each is loaded many times between two polls


@dataclass(frozen=True)
class SqlSnapshotRepository:
    """The SQL repository of health snapshots."""

    engine: Engine
    now_us: Callable[[], int]

    def last(self) -> dict[str, HealthSnapshot]:
        # One row, since sqlite3 waits for the interpreter lock after each. Names and this JSON have no line breaks.
        lines = func.aggregate_strings(table.c.cluster + "\n" + table.c.seen, "\n")
        with read_tx(self.engine) as connection:
            text = connection.execute(select(lines).where(table.c.seen != "")).scalar()
        pairs = batched(text.split("\n") if text else (), 2, strict=True)
        return {cluster: _decode_snapshot(seen) for cluster, seen in pairs}

    def states(self) -> dict[str, incidents.MonitorState]:
        query = select(table.c.cluster, table.c.memory).where(~table.c.cluster.startswith(ROW_PREFIX), _NOT_OUTSIDE)
        with read_tx(self.engine) as connection:
            rows = connection.execute(query).all()
        states = {}
        for row in rows:
            # The cluster's own poll reports an unreadable state, which must not stop the alerts of the others.
            with suppress(ValueError, TypeError, KeyError):
                states[row.cluster] = incidents.decode_state(row.memory)
        return states

    def open_issues(self, cluster: str) -> tuple[HealthIssue, ...]:
        """Return the unresolved issues of the cluster's incidents, which the last snapshot may not have checked."""
        with read_tx(self.engine) as connection:
            memory = connection.execute(select(table.c.memory).where(table.c.cluster == cluster)).scalar()
        lines = (line for incident in incidents.decode_state(memory or "").incidents for line in incident.lines)
        return tuple(line.trouble for line in lines if line.over_us is None)

    def changed(self) -> tuple[int, ...]:
        """Return a value that changes with every new event or snapshot."""
        head = select(audit_head.c.seq).where(audit_head.c.chain == CHAIN)
        with read_tx(self.engine) as connection:
            poll_times = connection.execute(
                select(table.c.looked_us).where(_NOT_OUTSIDE).order_by(table.c.cluster)
            ).scalars()
            return (int(connection.execute(head).scalar_one()), *poll_times)

    def take(self, cluster: str, every_us: int) -> MonitorLease | None:
        now_us = self.now_us()
        # A poll dated in the future, by a process whose time was ahead, must not suspend the watch.
        is_due = (table.c.lent_us <= now_us) & ~table.c.looked_us.between(now_us - every_us + 1, now_us + LEASE_US)
        with write_tx(self.engine) as connection:
            _ensure_row(connection, cluster)
            statement = update(table).where(table.c.cluster == cluster, is_due)
            if connection.execute(statement.values(lent_us=now_us + LEASE_US)).rowcount == 0:
                return None
            memory = connection.execute(select(table.c.memory).where(table.c.cluster == cluster)).scalar_one()
            return MonitorLease(cluster, now_us + LEASE_US, incidents.decode_state(memory))

    def keep(self, turn: MonitorLease, sight: HealthSnapshot | None = None, events: Collection[Event] = ()) -> bool:
        seen = {"seen": sight.text, "looked_us": sight.at_us} if sight else {}
        with write_tx(self.engine) as connection:
            updated = connection.execute(
                update(table).where(_holds_lease(turn)).values(memory=turn.memory.text, **seen)
            )
            for event in events if updated.rowcount else ():
                append_event(connection, event, self.now_us())
                if event.kind is EventType.INCIDENT_OVER:
                    end_acknowledgements(connection, event)
            return updated.rowcount == 1

    def release(self, turn: MonitorLease) -> None:
        with write_tx(self.engine) as connection:
            connection.execute(update(table).where(_holds_lease(turn)).values(lent_us=0))


def _ensure_row(connection: Connection, cluster: str) -> None:
    """Create the cluster's row. If two replicas race, one fails and polls in the next round."""
    if connection.execute(select(table.c.cluster).where(table.c.cluster == cluster)).first() is None:
        connection.execute(insert(table).values(cluster=cluster, looked_us=0, lent_us=0, seen="", memory=""))


def _holds_lease(lease: MonitorLease) -> ColumnElement[bool]:
    return (table.c.cluster == lease.cluster) & (table.c.lent_us == lease.until_us)
