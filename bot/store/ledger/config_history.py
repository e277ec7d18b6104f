"""Ledger events for the differences between the current configuration and the last recorded one."""

import json
from collections.abc import Callable

from sqlalchemy import Connection, Engine, func, select

from bot.approvals.repository import BOT
from bot.approvals.request import BUSY
from bot.core.events import EventType
from bot.core.i18n import Text, UserError
from bot.ledger.config_events import FlatConfig, change_events, reassigned_clusters
from bot.store.db.engine import write_tx
from bot.store.db.tables import audit_archive, audit_event, request
from bot.store.ledger.chain import append_event

CARRIED_CONFIG_KEY = "stated"  # in Archive.carried


def record_config_changes(engine: Engine, now: FlatConfig, now_us: Callable[[], int]) -> FlatConfig | None:
    """Record all differences in one transaction, and return the configuration that was recorded before.

    Raises:
        StorageError: They cannot be written.
        UserError: Nodes of a locked cluster now belong to another cluster name, which would bypass the lock.
    """
    with write_tx(engine) as connection:
        _require_busy_nodes_unmoved(connection, now)
        before = _latest_config(connection)
        for event in change_events(before, now, BOT):
            append_event(connection, event, now_us())
    return before


def _require_busy_nodes_unmoved(connection: Connection, now: FlatConfig) -> None:
    column = request.c
    for busy in connection.execute(select(column.id, column.cluster).where(column.state.in_([*BUSY]))).all():
        for before in _configs_since_claim(connection, busy.id):
            if new := reassigned_clusters(before, now).get(busy.cluster):
                raise UserError(LOCKED.format(id=busy.id, old=busy.cluster, new=new))


def _configs_since_claim(connection: Connection, request_id: str) -> list[FlatConfig]:
    """Return every configuration in force since the run was claimed. The latest may lack its cluster."""
    column, configured = audit_event.c, audit_event.c.kind == EventType.CONFIG_CHANGED
    claimed = select(func.min(column.seq)).where(column.request_id == request_id, column.kind == EventType.RUN_CLAIMED)
    first = connection.execute(
        select(func.max(column.seq)).where(configured, column.seq < claimed.scalar_subquery())
    ).scalar()
    bodies = connection.execute(select(column.body).where(configured, column.seq >= (first or 0))).scalars()
    configs = [parse_config_summary(body) for body in bodies]
    return [summary for summary in (*configs, None if first else _archived_config(connection)) if summary]


def _latest_config(connection: Connection) -> FlatConfig | None:
    column = audit_event.c
    query = (
        select(column.body)
        .where(column.kind == EventType.CONFIG_CHANGED)
        .order_by(column.at_us.desc(), column.seq.desc())
    )
    body = connection.execute(query.limit(1)).scalar_one_or_none()
    return _archived_config(connection) if body is None else parse_config_summary(body)


def _archived_config(connection: Connection) -> FlatConfig | None:
    """Return the configuration at the end of the last archive."""
    last = select(audit_archive.c.carried).order_by(audit_archive.c.to_seq.desc()).limit(1)
    return parse_config_summary(connection.execute(last).scalar_one_or_none(), CARRIED_CONFIG_KEY)


def parse_config_summary(text: str | None, *names: str) -> FlatConfig | None:
    """Extract the configuration at the JSON path `names`, by default that of a `config.changed` body."""
    try:
        parsed = json.loads(text or "")
        for name in names or ("detail", "now"):
            parsed = parsed[name]
        return {str(key): str(value) for key, value in parsed.items()}
    except ValueError, TypeError, LookupError, AttributeError:  # malformed: treat every setting as new
        return None


LOCKED = Text(
    "clusters.{new}: contains nodes of {old}, where request {id} is running or has an unknown outcome. Keep "
    "them in {old} until it finishes or is resolved."
)
