"""Keep migrations away from a database that a bot is using. Both signs of life exist in every released version."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager

from sqlalchemy import Connection, Engine, inspect

from bot.core.i18n import Text
from bot.store.db.errors import display_url
from bot.store.db.process_lock import DatabaseInUseError, ProcessLock

_DEAD_AFTER_S = 30  # three heartbeats of 0.1.0, six of later versions
# Each replica's worker has a row until it stops. The server's clock writes the heartbeat, so skew does not matter.
_COUNT_REPLICAS = """
    SELECT count(*) FROM procrastinate_workers
    WHERE last_heartbeat > clock_timestamp() - make_interval(secs => %(seconds)s)
"""


@contextmanager
def lock_out_bots(engine: Engine, pending: Sequence[str]) -> Iterator[None]:
    """On SQLite, hold the lock of `serve` while the `pending` revisions are applied, or raise `DatabaseInUseError`."""
    lock = ProcessLock.of(engine)
    with ExitStack() as held:
        if lock and pending:
            try:
                held.enter_context(lock.held())
            except DatabaseInUseError:
                message = _BOT_RUNNING.format(n=len(pending), revisions=", ".join(pending), file=lock.file)
                raise DatabaseInUseError(message) from None
        yield


def require_no_replicas(connection: Connection, pending: Sequence[str], ignored: int = 0) -> None:
    """On PostgreSQL, raise `DatabaseInUseError` if revisions are pending and more than `ignored` replicas are live."""
    if not pending or not inspect(connection).has_table("procrastinate_workers"):
        return
    replicas = connection.exec_driver_sql(_COUNT_REPLICAS, {"seconds": _DEAD_AFTER_S}).scalar_one() - ignored
    if replicas > 0:
        raise DatabaseInUseError(
            _REPLICAS_RUNNING.format(
                n=len(pending),
                revisions=", ".join(pending),
                replicas=replicas,
                database=display_url(connection.engine.url),
                seconds=_DEAD_AFTER_S,
            )
        )


_BOT_RUNNING = Text(
    "Cannot apply {n:revision|revisions} {revisions}: a bot is using {file}, and would not work with the new schema. "
    "The database was not changed. Stop the bot or its container, then try again."
)
_REPLICAS_RUNNING = Text(
    "Cannot apply {n:revision|revisions} {revisions}: {replicas} {replicas:replica is|replicas are} using {database}, "
    "and would not work with the new schema. The database was not changed. Stop all replicas, then try again. "
    "A replica that crashed counts as running for {seconds} s."
)
