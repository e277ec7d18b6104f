"""Bring a database to the tables of this version, and say whether it is there."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path
from types import ModuleType
from typing import TypeAlias
from uuid import uuid4

from sqlalchemy import Connection, Engine, delete, false, inspect, select

from bot.core.events import Event, EventType
from bot.core.i18n import Text
from bot.store.db.engine import open_engine, parse_url, read_tx, write_tx
from bot.store.db.errors import StorageError, display_url
from bot.store.db.postgres import allow_long_write
from bot.store.db.tables import CHAIN, audit_head, outbox
from bot.store.db.triggers import find_trigger_mismatches
from bot.store.ledger.chain import append_event


@dataclass(frozen=True)
class CurrentSchema:
    """The tables are those of this version. *guards_missing*: what nevertheless does not protect the ledger."""

    revision: str
    guards_missing: tuple[str, ...] = ()


@dataclass(frozen=True)
class OutdatedSchema:
    """Tables of an older version."""

    revision: str


@dataclass(frozen=True)
class EmptySchema:
    """No table at all, or no file."""


@dataclass(frozen=True)
class UnknownSchema:
    """Tables of a newer version, or of something else."""

    revision: str


SchemaState: TypeAlias = CurrentSchema | OutdatedSchema | EmptySchema | UnknownSchema


def upgrade(url: str, now_us: Callable[[], int]) -> None:
    """Create the tables or bring them to this version, all or nothing; that is itself an event."""
    require_known_schema(inspect_schema(url), url)
    engine = open_engine(url)
    try:
        with write_tx(engine) as connection:
            allow_long_write(connection)
            before = _revisions().current(connection)
            _revisions().bring_to_head(connection)
            _require_triggers(connection)
            _record_upgrade(connection, before, now_us())
    finally:
        engine.dispose()


def inspect_schema(url: str) -> SchemaState:
    """Look, and change nothing: a file that is not there is not made."""
    parsed = parse_url(url)
    if parsed.drivername == "sqlite" and not parsed.query.get("uri") and not Path(parsed.database or "").exists():
        return EmptySchema()
    engine = open_engine(url)
    try:
        with read_tx(engine) as connection:
            return _read_schema_state(connection)
    finally:
        engine.dispose()


def require_current_schema(url: str) -> None:
    """Raise `NotRecorded` unless tables and guards are those of this version."""
    found = inspect_schema(url)
    require_known_schema(found, url)
    if not isinstance(found, CurrentSchema):
        raise StorageError(NOT_MIGRATED.format(database=display_url(parse_url(url))))
    if found.guards_missing:
        raise StorageError(
            TRIGGERS_INVALID.format(database=display_url(parse_url(url)), guards=", ".join(found.guards_missing))
        )


def open_checked_engine(url: str) -> Engine:
    """An engine on a database that is at head and can be written. Raise `NotRecorded` if it is not; dispose of it."""
    require_current_schema(url)
    engine = open_engine(url)
    try:
        with write_tx(engine) as connection:
            # Changes nothing, but SQLite lets even BEGIN IMMEDIATE pass on a file that it cannot write.
            connection.execute(delete(outbox).where(false()))
    except BaseException:
        engine.dispose()
        raise
    return engine


def require_known_schema(found: SchemaState, url: str) -> None:
    """Raise `NotRecorded` for tables of a newer version, or of something else."""
    if isinstance(found, UnknownSchema):
        raise StorageError(UNKNOWN_SCHEMA.format(database=display_url(parse_url(url)), revision=found.revision))


def _read_schema_state(connection: Connection) -> SchemaState:
    revisions = _revisions()
    revision = revisions.current(connection)
    if revision is None:
        tables = set(inspect(connection).get_table_names()) - {"alembic_version"}
        return UnknownSchema("?") if tables else EmptySchema()
    if revision == revisions.head(connection):
        return CurrentSchema(revision, tuple(find_trigger_mismatches(connection)))
    return OutdatedSchema(revision) if revision in revisions.known(connection) else UnknownSchema(revision)


def _revisions() -> ModuleType:
    from bot.store.admin import revisions  # when it is needed, not at every start of every command

    return revisions


def _require_triggers(connection: Connection) -> None:
    """A revision that makes a table anew on SQLite (a batch) loses its guards without a word."""
    if missing := find_trigger_mismatches(connection):
        url = connection.engine.url
        raise StorageError(TRIGGERS_INVALID.format(database=display_url(url), guards=", ".join(missing)))


def _record_upgrade(connection: Connection, before: str | None, now_us: int) -> None:
    head = connection.execute(select(audit_head).where(audit_head.c.chain == CHAIN)).one()
    revision = _revisions().current(connection)
    if head.seq == 0:
        detail = {"deployment": str(uuid4()), "schema": revision}
        append_event(connection, Event(EventType.LEDGER_STARTED, "bot", detail=detail), now_us)
    elif before != revision:
        append_event(
            connection, Event(EventType.LEDGER_UPGRADED, "bot", detail={"from": before, "to": revision}), now_us
        )


NOT_MIGRATED = Text(
    en="The database {database} does not have the tables of this version: run pve-cluster-bot db upgrade --config F",
    fr="La base de données {database} n'a pas les tables de cette version : lancez pve-cluster-bot db upgrade --config F",
)
UNKNOWN_SCHEMA = Text(
    en="The database {database} has tables that this version does not know (revision {revision}): "
    "install the version that made them, or name another database in database.url",
    fr="La base de données {database} a des tables que cette version ne connaît pas (révision {revision}) : "
    "installez la version qui les a créées, ou indiquez une autre base dans database.url",
)
TRIGGERS_INVALID = Text(
    en="The ledger in {database} is not protected: {guards} missing, altered or not of the bot. Find out who did it, "
    "then restore the database from a backup",
    fr="Le registre dans {database} n'est pas protégé : {guards} absents, modifiés ou étrangers au bot. Cherchez qui l'a fait, "
    "puis restaurez la base depuis une sauvegarde",
)
