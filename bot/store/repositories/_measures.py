"""The stored record of each cluster's open measures, and the requests that have run since."""

from __future__ import annotations

from sqlalchemy import Connection, Engine, bindparam, insert, select, update
from sqlalchemy.exc import IntegrityError

from bot.approvals.repository import StoredMeasures
from bot.core.events import EventType
from bot.store.db.engine import write_tx
from bot.store.db.tables import CHAIN, audit_event, audit_head
from bot.store.db.tables import open_measures as table

_RECORD = select(table.c.version, table.c.seq, table.c.record).where(table.c.cluster == bindparam("cluster"))
_HEAD = select(audit_head.c.seq).where(audit_head.c.chain == CHAIN)
# Without the cluster, whose index would lead the search through all of its events.
_CLAIMS = select(audit_event.c.seq, audit_event.c.request_id, audit_event.c.action, audit_event.c.cluster).where(
    audit_event.c.chain == CHAIN,
    audit_event.c.kind == EventType.RUN_CLAIMED,
    audit_event.c.seq.between(bindparam("first"), bindparam("last")),
)


def load(connection: Connection, cluster: str, at_us: int) -> StoredMeasures:
    version, seq, text = connection.execute(_RECORD, {"cluster": cluster}).first() or (0, 0, "")
    return StoredMeasures(cluster, version, seq, text, connection.execute(_HEAD).scalar_one(), at_us)


def find_claims(connection: Connection, cluster: str, after_seq: int, last_seq: int) -> list[tuple[int, str, str]]:
    events = connection.execute(_CLAIMS, {"first": after_seq + 1, "last": last_seq})
    return sorted((event.seq, event.request_id, event.action) for event in events if event.cluster == cluster)


def store(engine: Engine, stored: StoredMeasures) -> bool:
    values = {"version": stored.version + 1, "seq": stored.seq, "record": stored.text}
    with write_tx(engine) as connection:
        if stored.version:
            is_unchanged = (table.c.cluster == stored.cluster) & (table.c.version == stored.version)
            return connection.execute(update(table).where(is_unchanged).values(values)).rowcount == 1
        try:
            with connection.begin_nested():
                connection.execute(insert(table).values(cluster=stored.cluster, **values))
        except IntegrityError:
            return False
        return True
