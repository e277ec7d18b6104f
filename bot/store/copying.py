"""The whole database from SQLite to PostgreSQL: one transaction there, read again in full before it counts."""

from __future__ import annotations

import json
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager, nullcontext
from dataclasses import dataclass, field

from sqlalchemy import Connection, Engine, Table, delete, func, insert, select, text
from sqlalchemy.exc import DataError, IntegrityError

from bot.action import Json
from bot.event import Event, Kind
from bot.request import State
from bot.store.docket import line, load
from bot.store.engine import open_engine, parse_url, reading, writing
from bot.store.guard import Guard
from bot.store.guards import guards, guards_missing
from bot.store.jobs import Jobs
from bot.store.ledger import append
from bot.store.migrate import AtHead, Empty, Unknown, require_head, state
from bot.store.moved import refuse_moved
from bot.store.not_recorded import NotRecorded, shown
from bot.store.postgres import allow_long_write
from bot.store.revisions import bring_to_head
from bot.store.sole import Sole
from bot.store.tables import CHAIN, audit_event, audit_head, metadata
from bot.store.verifying import checked, verified
from bot.store.walk import Trust
from bot.text import Refused, Text

AT_ONCE = 1_000


@dataclass(frozen=True)
class Copied:
    """*events*, *hash*: of the ledger as it was taken. *rows*: of each table. *to*: where it is, without its password.

    *was_there*: an earlier run had copied it; only the old database had still to be closed.
    """

    to: str
    events: int
    hash: str
    rows: Mapping[str, int] = field(default_factory=dict)
    was_there: bool = False


@dataclass(frozen=True)
class _Taking:
    actor: str
    now_us: Callable[[], int]
    trust: Trust


def copy(source_url: str, target_url: str, actor: str, now_us: Callable[[], int], trust: Trust) -> Copied:
    """All tables, and a job for each request that waits to be run; then the bot starts on the source no more.

    Raise `Refused` if the source is in use or not as it was written, or the target holds anything; then the target is
    as it was before.
    """
    if parse_url(source_url).drivername != "sqlite" or parse_url(target_url).drivername == "sqlite":
        raise Refused(NOT_THESE)
    require_head(source_url)
    with _opened(source_url) as source, _opened(target_url) as target:
        sole = Sole.of(source)
        with sole.held() if sole else nullcontext():
            refuse_moved(source)
            _require_whole(source, trust)
            return _taken_over(source, target, _Taking(actor, now_us, trust))


@contextmanager
def _opened(url: str) -> Iterator[Engine]:
    engine = open_engine(url)
    try:
        yield engine
    finally:
        engine.dispose()


def _require_whole(source: Engine, trust: Trust) -> None:
    if problem := verified(source, trust).problem:
        raise Refused(NOT_WHOLE.fill(database=shown(source.url), problem=problem))


def _taken_over(source: Engine, target: Engine, taking: _Taking) -> Copied:
    # The source's write lock is kept until the end: nothing is recorded there that is not taken along.
    with writing(source) as old:
        copied = _there_already(old, target) or _into(old, target, taking)
        detail: dict[str, Json] = {"to": copied.to, "events": copied.events, "hash": copied.hash}
        append(old, Event(Kind.LEDGER_MOVED, taking.actor, outcome="moved", detail=detail), taking.now_us())
    return copied


def _there_already(old: Connection, target: Engine) -> Copied | None:
    """What a run had brought there that died before it could close the source."""
    if not isinstance(state(target.url.render_as_string(hide_password=False)), AtHead):
        return None
    head = _head(old)
    query = select(audit_event.c.body).where(audit_event.c.seq == head.events + 1, audit_event.c.prev_hash == head.hash)
    with reading(target) as connection:
        body = connection.execute(query.where(audit_event.c.kind == Kind.LEDGER_COPIED)).scalar_one_or_none()
    if body is None:
        return None
    return Copied(shown(target.url), head.events, head.hash, json.loads(body)["detail"]["rows"], was_there=True)


def _into(old: Connection, target: Engine, taking: _Taking) -> Copied:
    found = state(target.url.render_as_string(hide_password=False))
    if isinstance(found, Unknown):
        raise Refused(NOT_EMPTY.fill(database=shown(target.url)))
    try:
        with writing(target) as new:
            allow_long_write(new)
            if not isinstance(found, Empty):
                _require_fresh(new, target)
            bring_to_head(new)
            return _filled(old, new, target, taking)
    except NotRecorded as refused:
        raise Refused(NOTHING_COPIED.fill(database=shown(target.url), why=refused.text)) from None


def _require_fresh(new: Connection, target: Engine) -> None:
    """Nothing but what `db upgrade` puts there."""
    rows = {table.name: _count(new, table) for table in metadata.sorted_tables if _is_there(new, table)}
    if {name for name, many in rows.items() if many} - {"audit_head", "audit_event"} or rows["audit_event"] > 1:
        raise Refused(NOT_EMPTY.fill(database=shown(target.url)))


def _is_there(new: Connection, table: Table) -> bool:
    return bool(new.execute(select(func.to_regclass(table.name))).scalar_one())


def _count(new: Connection, table: Table) -> int:
    return int(new.execute(select(func.count()).select_from(table)).scalar_one())


def _filled(old: Connection, new: Connection, target: Engine, taking: _Taking) -> Copied:
    with _unguarded(new):
        for table in reversed(metadata.sorted_tables):
            new.execute(delete(table))
        rows = {table.name: _poured(old, new, table) for table in metadata.sorted_tables}
        _count_on(new)
    if missing := guards_missing(new):
        raise Refused(NOT_GUARDED.fill(database=shown(target.url), guards=", ".join(missing)))
    verdict = checked(new, taking.trust)
    head = _head(old)
    if verdict.problem or _head(new) != head:
        raise Refused(NOT_WHOLE.fill(database=shown(target.url), problem=verdict.problem or "another head"))
    _put_jobs(new)
    copied = Copied(shown(target.url), head.events, head.hash, rows)
    _tell(old, new, copied, taking)
    return copied


def _tell(old: Connection, new: Connection, copied: Copied, taking: _Taking) -> None:
    detail: dict[str, Json] = {"from": shown(old.engine.url), "events": copied.events, "hash": copied.hash}
    event = Event(Kind.LEDGER_COPIED, taking.actor, outcome="copied", detail={**detail, "rows": dict(copied.rows)})
    append(new, event, taking.now_us())


def _head(connection: Connection) -> Copied:
    head = connection.execute(select(audit_head).where(audit_head.c.chain == CHAIN)).one()
    return Copied("", head.seq, head.hash)


@contextmanager
def _unguarded(new: Connection) -> Iterator[None]:
    """Guards let one row after the other in, and judge by rows that come later. Nobody else sees the tables meanwhile."""
    own = [guard for guard in guards("postgresql") if guard.create[0].startswith("CREATE TRIGGER")]
    for table in sorted({_table_of(guard) for guard in own}):
        new.exec_driver_sql(f"ALTER TABLE {table} DISABLE TRIGGER USER")
    yield
    for guard in own:
        new.exec_driver_sql(guard.create[1])


def _table_of(guard: Guard) -> str:
    return guard.body.split(" ", 1)[0]


def _poured(old: Connection, new: Connection, table: Table) -> int:
    many, query = 0, select(table).order_by(*table.primary_key)
    try:
        with old.execute(query, execution_options={"yield_per": AT_ONCE}) as rows:
            for some in rows.mappings().partitions(AT_ONCE):
                new.execute(insert(table), [dict(row) for row in some])
                many += len(some)
    except (DataError, IntegrityError, ValueError) as error:
        why = str(getattr(error, "orig", error)).partition("\n")[0]
        raise Refused(NO_SUCH_VALUE.fill(table=table.name, after=many, why=why)) from None
    return many


def _count_on(new: Connection) -> None:
    """Numbers that the database gives go on after those that were given."""
    for table in metadata.sorted_tables:
        column = table.autoincrement_column
        if column is not None:
            sequence = func.pg_get_serial_sequence(table.name, column.name)
            new.execute(select(func.setval(sequence, func.coalesce(func.max(column), 0) + 1, text("false"))))


def _put_jobs(new: Connection) -> None:
    """As an approval does; runs that somebody had begun are picked up by whoever starts there."""
    jobs = Jobs()
    for one in line(new):
        if one.state is State.APPROVED and (request := load(new, one.id)):
            jobs.approved(new, request)


NOT_THESE = Text(
    en="db copy brings a SQLite database to PostgreSQL: database.url is to be sqlite:///…, --to postgresql://user@host/name",
    fr="db copy amène une base SQLite dans PostgreSQL : database.url doit être sqlite:///…, --to postgresql://utilisateur@hote/nom",
)
NOT_WHOLE = Text(
    en="Nothing was copied: the ledger in {database} is not as it was written: {problem}. See audit verify",
    fr="Rien n'a été copié : le registre dans {database} n'est pas tel qu'il fut écrit : {problem}. Voyez audit verify",
)
NOT_EMPTY = Text(
    en="Nothing was copied: {database} is not empty. Name a database that holds nothing (createdb makes one)",
    fr="Rien n'a été copié : {database} n'est pas vide. Indiquez une base qui ne contient rien (createdb en crée une)",
)
NOT_GUARDED = Text(
    en="Nothing was copied: the ledger in {database} would not be protected: {guards} missing, altered or not of the bot",
    fr="Rien n'a été copié : le registre dans {database} ne serait pas protégé : {guards} absents, modifiés ou étrangers au bot",
)
NOTHING_COPIED = Text(
    en="Nothing was copied, {database} holds what it held before: {why}. Then run db copy again",
    fr="Rien n'a été copié, {database} contient ce qu'elle contenait : {why}. Puis relancez db copy",
)
NO_SUCH_VALUE = Text(
    en="Nothing was copied: PostgreSQL does not take a row of {table} after the first {after}: {why}",
    fr="Rien n'a été copié : PostgreSQL n'accepte pas une ligne de {table} après les {after} premières : {why}",
)
