"""Snoozes and acknowledgements of health problems."""

from collections.abc import Callable, Sequence
from dataclasses import asdict, dataclass

from sqlalchemy import Connection, Engine, delete, insert, select

from bot.approvals.messages import OutboundMessage, about_cluster
from bot.core.action import Severity
from bot.core.events import Event
from bot.services.monitoring.snoozes import ACK, Snooze
from bot.store.db.engine import read_tx, write_tx
from bot.store.db.outbox import encode_message
from bot.store.db.tables import outbox
from bot.store.db.tables import snooze as table
from bot.store.ledger.chain import append_event


@dataclass(frozen=True)
class SqlSnoozeRepository:
    """The SQL repository of snoozes. Writers append their event first: the ledger's lock puts replicas in order."""

    engine: Engine
    now_us: Callable[[], int]

    def active(self, cluster: str) -> tuple[Snooze, ...]:
        query = select(table).where(table.c.cluster == cluster, table.c.until_us > self.now_us())
        with read_tx(self.engine) as connection:
            rows = connection.execute(query.order_by(table.c.about, table.c.kind)).mappings().all()
        return tuple(Snooze(**{**row, "level": Severity(row["level"])}) for row in map(dict, rows))

    def put(self, snoozes: Sequence[Snooze], event: Event, messages: Sequence[OutboundMessage] = ()) -> None:
        with write_tx(self.engine) as connection:
            append_event(connection, event, self.now_us())
            connection.execute(delete(table).where(table.c.until_us <= self.now_us()))
            for snooze in snoozes:
                _delete(connection, snooze.cluster, snooze.kind, snooze.about)
                connection.execute(insert(table).values({**asdict(snooze), "level": snooze.level.value}))
            for message in messages:
                connection.execute(insert(outbox), encode_message(about_cluster(message, event.cluster)))

    def end(self, snoozes: Sequence[Snooze], event: Event) -> None:
        with write_tx(self.engine) as connection:
            append_event(connection, event, self.now_us())
            for snooze in snoozes:
                _delete(connection, snooze.cluster, snooze.kind, snooze.about)


def end_acknowledgements(connection: Connection, resolved: Event) -> None:
    """Remove the acknowledgements of the problems in an `incident.over` event: nobody is on a recurrence yet."""
    problems = resolved.detail.get("about")
    for about in problems if isinstance(problems, list) else ():
        _delete(connection, str(resolved.cluster), ACK, str(about))


def _delete(connection: Connection, cluster: str, kind: str, about: str) -> None:
    connection.execute(delete(table).where(table.c.cluster == cluster, table.c.kind == kind, table.c.about == about))
