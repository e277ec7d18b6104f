"""Paged ledger queries. They follow indexes and scan a bounded number of rows, so that replies stay fast."""

from collections import Counter
from collections.abc import Collection, Iterator, Sequence
from dataclasses import dataclass, field, fields, replace
from functools import cache
from itertools import chain
from typing import Any

from sqlalchemy import (
    ColumnElement,
    Connection,
    Engine,
    Executable,
    and_,
    bindparam,
    false,
    func,
    or_,
    select,
    true,
    tuple_,
)

from bot.core.events import EventType
from bot.core.times.parsing import MAX_TIME_US
from bot.ledger.history import HistoryPage, HistoryQuery, Participant, Position
from bot.ledger.holders import Holders, is_login, name_at
from bot.ledger.outside_history import OutsidePage, OutsideQuery
from bot.ledger.query import QUARTER_US, Activity, ActivityKey, AuditQuery, Entry, FilterColumn, Page
from bot.store.db.engine import read_tx
from bot.store.db.tables import IS_CHILD, audit_event
from bot.store.db.tables import request as request_table
from bot.store.ledger.chain import LedgerRow
from bot.store.ledger.filed_events import concerns_node
from bot.store.ledger.hidden_events import is_shown
from bot.store.ledger.history import load_participants, search_history
from bot.store.ledger.holders import HolderIndex, actor_conditions, parse_detail
from bot.store.ledger.outputs import load_output
from bot.store.ledger.outside_history import search_outside
from bot.store.ledger.repository import SqlLedger
from bot.store.ledger.text_search import contains_text

MAX_DISTINCT = 500  # values per column
c = audit_event.c
Condition = ColumnElement[bool]
# Most selective first.
INDEXED_FILTERS = ("request", "actor", "outcome", "what", "cluster", "reach")
_COLUMNS = tuple(c[column.name] for column in fields(LedgerRow))
# Built once, because building a statement costs about as much as running it.
# The concatenation keeps the database on the index of requests.
_CREATIONS = select(*_COLUMNS).where(
    c.request_id.in_(bindparam("ids", expanding=True)), (c.kind + "") == EventType.REQUEST_CREATED.value
)
_MAX_IDS = 10_000  # per query, below the limits on parameters; only the shell can ask for more


@dataclass(frozen=True)
class IndexScan:
    """One bounded scan along an index.

    Attributes:
        driver: The condition that the index serves.
        rest: The other filters.
        window: The time range and page cursor.
        looks_at: The maximum number of rows to scan.
        is_up: Scan from oldest to newest.
    """

    driver: Condition
    rest: tuple[Condition, ...]
    window: tuple[Condition, ...]
    looks_at: int
    is_up: bool = False

    def fetch_rows(self, connection: Connection, limit: int) -> tuple[list[LedgerRow], int | None]:
        """Return the first matches, and the event number at the scan limit if that applies."""
        end = self._end_if_filtered(connection)
        query = select(*_COLUMNS).where(self.driver, *self.window, *self.rest, *self._until(end))
        rows = connection.execute(query.order_by(*self._order).limit(limit))
        return [LedgerRow(**row._mapping) for row in rows], end[1] if end else None

    def fetch_seqs(self, connection: Connection, limit: int) -> Iterator[int]:
        query = select(c.seq).where(
            self.driver, *self.window, *self.rest, *self._until(self._end_if_filtered(connection))
        )
        yield from connection.execute(query.order_by(*self._order).limit(limit)).scalars()

    def fetch_activity(self, connection: Connection, end: tuple[int, int] | None) -> Iterator[Any]:
        """Yield the matches as far as `end`, without their bodies."""
        light = select(c.seq, c.at_us, c.actor, c.action, c.kind)
        query = light.where(self.driver, *self.window, *self.rest, *self._until(end))
        for rows in connection.execute(query, execution_options={"yield_per": 1000}).partitions():
            yield from rows

    def on_node(self, connection: Connection, node: str) -> IndexScan:
        """Return the same scan, for only the events that concern the node."""
        examined = select(c.request_id).where(self.driver, *self.window).order_by(*self._order).limit(self.looks_at)
        return replace(self, rest=(*self.rest, concerns_node(connection, node, examined)))

    def _end_if_filtered(self, connection: Connection) -> tuple[int, int] | None:
        return self.end(connection) if self.rest else None

    def end(self, connection: Connection) -> tuple[int, int] | None:
        """Return the time and number of the event at the scan limit, or None. This reads only the index."""
        query = select(c.at_us, c.seq).where(self.driver, *self.window).order_by(*self._order)
        end = connection.execute(query.offset(self.looks_at - 1).limit(1)).one_or_none()
        return (end.at_us, end.seq) if end else None

    def _until(self, end: tuple[int, int] | None) -> tuple[Condition, ...]:
        if end is None:
            return ()
        position = tuple_(c.at_us, c.seq)
        return (position <= end if self.is_up else position >= end,)

    @property
    def _order(self) -> tuple[ColumnElement[int], ...]:
        return (c.at_us, c.seq) if self.is_up else (c.at_us.desc(), c.seq.desc())


@dataclass(frozen=True)
class SqlRecords:
    """Read-only queries on the ledger.

    Attributes:
        looks_at: The scan limit for filters without an index.
        looks_through: The same limit for background work.
    """

    engine: Engine
    looks_at: int = 20_000
    looks_through: int = 200_000
    holder_index: HolderIndex = field(default_factory=HolderIndex, compare=False, repr=False)

    def page(
        self, inquiry: AuditQuery, *, before: int | None = None, after: int | None = None, limit: int = 10
    ) -> Page:
        is_up = after is not None
        with read_tx(self.engine) as connection:
            scans = _plan_scans(
                connection, inquiry, self.looks_at, _cursor_filter(connection, before, after), is_up=is_up
            )
            rows, end = _merge_scans(connection, scans, limit + 1)
            looked_back_us = _at_us(connection, end) if end is not None else None
        shown, more = rows[:limit], len(rows) > limit
        last = shown[-1].seq if shown else None
        next_cursor = last if more else end
        shown = shown[::-1] if is_up else shown
        newest = shown[0].seq if shown else None
        oldest = shown[-1].seq if shown else None
        if is_up:
            return Page(tuple(map(_to_entry, shown)), older=oldest, newer=next_cursor, looked_back_us=None)
        newer = newest if before is not None else None
        return Page(tuple(map(_to_entry, shown)), next_cursor, newer, None if more else looked_back_us)

    def count(self, inquiry: AuditQuery, most: int) -> int:
        seen: set[int] = set()
        with read_tx(self.engine) as connection:
            for scan in _plan_scans(connection, inquiry, self.looks_at):
                seen.update(scan.fetch_seqs(connection, most + 1))
        return min(len(seen), most + 1)

    def extent(self, inquiry: AuditQuery, most: int) -> int | None:
        seen: set[int] = set()
        with read_tx(self.engine) as connection:
            for scan in _plan_scans(connection, inquiry, self.looks_through):
                if scan.rest and scan.end(connection) is not None:
                    return None
                seen.update(scan.fetch_seqs(connection, most + 1))
        return min(len(seen), most + 1)

    def activity(self, inquiry: AuditQuery, most: int) -> Activity:
        """Count events by time, actor and action. An event that several scans find counts once."""
        events: list[tuple[int, str, str]] = []
        seen: set[int] = set()
        skipped = {EventType.COMMAND_RECEIVED.value}.difference(inquiry.kinds)  # count only a command's outcome
        with read_tx(self.engine) as connection:
            scans = _plan_scans(connection, inquiry, most)
            ends = [end for scan in scans if (end := scan.end(connection)) is not None]
            rows = chain.from_iterable(scan.fetch_activity(connection, max(ends, default=None)) for scan in scans)
            for seq, at_us, actor, action, kind in rows:
                if seq not in seen and kind not in skipped:
                    seen.add(seq)
                    events.append((at_us, actor, action or kind))
            holders = self.holder_index.load(connection, {actor for _, actor, _ in events})
        # A renamed Slack user is still one person.
        last_names = {actor: name_at(holders, actor, inquiry.until_us or MAX_TIME_US) for actor in holders}
        counts: Counter[ActivityKey] = Counter()
        for at_us, actor, what in events:
            name = name_at(holders, actor, at_us) if is_login(actor) else last_names.get(actor, "")
            counts[ActivityKey(at_us - at_us % QUARTER_US, actor, what, name)] += 1
        return Activity(counts, max(ends)[0] if ends else None)

    def history(
        self, query: HistoryQuery, *, before: Position | None = None, limit: int = 10, pages: int | None = 1
    ) -> HistoryPage:
        with read_tx(self.engine) as connection:
            return search_history(connection, query, before, limit, pages)

    def outside(self, query: OutsideQuery, *, before: Position | None = None, limit: int = 10) -> OutsidePage:
        with read_tx(self.engine) as connection:
            return search_outside(connection, query, before, limit)

    def participants(self) -> list[Participant]:
        with read_tx(self.engine) as connection:
            return load_participants(connection)

    def entry(self, seq: int) -> Entry | None:
        row = SqlLedger(self.engine, _no_clock).row(seq)
        return _to_entry(row) if row else None

    def events(self, request: str, limit: int) -> list[Entry]:
        query = select(*_COLUMNS).where(c.request_id == request).order_by(c.seq).limit(limit)
        with read_tx(self.engine) as connection:
            return [_to_entry(LedgerRow(**row._mapping)) for row in connection.execute(query)]

    def creations(self, requests: Collection[str]) -> list[Entry]:
        entries: list[Entry] = []
        ids = sorted(requests)
        for start in range(0, len(ids), _MAX_IDS):
            with read_tx(self.engine) as connection:
                rows = connection.execute(_CREATIONS, {"ids": ids[start : start + _MAX_IDS]})
                entries += [_to_entry(LedgerRow(**row._mapping)) for row in rows]
        return sorted(entries, key=lambda entry: entry.seq)

    def child_events(self, rollout: str) -> dict[str, list[Entry]]:
        children = select(request_table.c.id).where(IS_CHILD, request_table.c.parent_id == rollout)
        with read_tx(self.engine) as connection:
            rows = connection.execute(select(*_COLUMNS).where(c.request_id.in_(children))).all()
        events: dict[str, list[Entry]] = {}
        for row in sorted(rows, key=lambda row: row.seq):
            events.setdefault(row.request_id, []).append(_to_entry(LedgerRow(**row._mapping)))
        return events

    def problem(self, entry: Entry) -> str | None:
        ledger = SqlLedger(self.engine, _no_clock)
        row = ledger.row(entry.seq)
        return ledger.problem(row) if row else f"{entry.seq} is missing"

    def printed(self, entry: Entry) -> str | None:
        with read_tx(self.engine) as connection:
            return load_output(connection, entry.detail)

    def known(self, what: FilterColumn) -> list[str]:
        with read_tx(self.engine) as connection:
            return list(connection.scalars(_distinct_values(what), {"most": MAX_DISTINCT}))

    def holders(self, actors: Collection[str]) -> Holders:
        with read_tx(self.engine) as connection:
            return self.holder_index.load(connection, actors)


def _no_clock() -> int:
    raise TypeError("read-only queries must not use the clock")


def _merge_scans(connection: Connection, scans: Sequence[IndexScan], limit: int) -> tuple[list[LedgerRow], int | None]:
    """Merge the matches up to where the shortest scan stopped, and return them with that event number."""
    rows_by_seq: dict[int, LedgerRow] = {}
    ends: list[int] = []
    is_up = any(scan.is_up for scan in scans)
    for scan in scans:
        rows, end = scan.fetch_rows(connection, limit)
        rows_by_seq |= {row.seq: row for row in rows}
        ends += [end] if end is not None and len(rows) < limit else []
    stop = (min(ends) if is_up else max(ends)) if ends else None
    rows = sorted(rows_by_seq.values(), key=lambda row: row.seq, reverse=not is_up)
    if stop is not None:
        rows = [row for row in rows if (row.seq <= stop if is_up else row.seq >= stop)]
    return rows[:limit], stop


def query_condition(engine: Engine, inquiry: AuditQuery) -> Condition:
    """Return the whole query as one condition, for callers that can afford a full scan."""
    condition = and_(true(), *(or_(*options) for options in _filters(inquiry).values()), *_window(inquiry))
    if not inquiry.node:
        return condition
    with read_tx(engine) as connection:
        return condition & concerns_node(connection, inquiry.node, select(c.request_id).where(condition))


def _plan_scans(
    connection: Connection, query: AuditQuery, looks_at: int, start: tuple[Condition, ...] = (), *, is_up: bool = False
) -> list[IndexScan]:
    """Plan one index scan for each value of the most selective filter."""
    filters = _filters(query)
    name = next((name for name in filters if name in INDEXED_FILTERS), None)
    rest = tuple(or_(*options) for other, options in filters.items() if other != name)
    window = (*_window(query), *start)
    drivers = filters[name] if name else (true(),)
    scans = [IndexScan(driver, rest, window, looks_at // len(drivers), is_up) for driver in drivers]
    return [scan.on_node(connection, query.node) for scan in scans] if query.node else scans


def _filters(query: AuditQuery) -> dict[str, tuple[Condition, ...]]:
    """Return the filters, most selective first. Each is a tuple of alternatives."""
    filters: dict[str, tuple[Condition, ...]] = {
        "request": _equals_any(c.request_id, {query.request} - {""}),
        "actor": actor_conditions(c.actor, c.at_us, query.actors),
        "outcome": _equals_any(c.outcome, query.outcomes),
        "what": (*_equals_any(c.kind, query.kinds), *_equals_any(c.action, query.actions)),
        "cluster": _equals_any(c.cluster, {query.cluster} - {""}),
        "reach": _scope_filter(query),
        "but": _exclusion_filter(query),
        "text": (contains_text(c.body, query.text),) if query.text else (),
        "traces": (is_shown(query.reach, query.reach.traces),) if query.reach.traces else (),
    }
    return {name: alternatives for name, alternatives in filters.items() if alternatives}


def _equals_any(column: ColumnElement[Any], values: Collection[str]) -> tuple[Condition, ...]:
    return tuple(column == value for value in sorted(values))


def _exclusion_filter(query: AuditQuery) -> tuple[Condition, ...]:
    closed = query.reach.but
    if not closed or (query.cluster and query.cluster not in closed):
        return ()
    return (c.cluster.is_(None), c.cluster.not_in(sorted(closed)))


def _scope_filter(query: AuditQuery) -> tuple[Condition, ...]:
    """Restrict the query to what the user may see, unless its own filters already do."""
    scope = query.reach
    is_own = bool(query.actors) and query.actors <= scope.accounts
    if scope.is_all or is_own or query.cluster in scope.clusters:
        return ()
    own = actor_conditions(c.actor, c.at_us, scope.accounts)
    return (*own, *_equals_any(c.cluster, scope.clusters)) or (false(),)


def _window(query: AuditQuery) -> Iterator[Condition]:
    if query.since_us is not None:
        yield c.at_us >= query.since_us
    if query.until_us is not None:
        yield c.at_us < query.until_us


def _cursor_filter(connection: Connection, before: int | None, after: int | None) -> tuple[Condition, ...]:
    """Express a page cursor as (time, number) to match the indexes. Event times never decrease."""
    seq = before if before is not None else after
    if seq is None:
        return ()
    at_us = _at_us(connection, seq)
    if at_us is None:
        return (true(),) if before is None else (c.seq < seq,)
    position = tuple_(c.at_us, c.seq)
    return (position < (at_us, seq),) if before is not None else (position > (at_us, seq),)


def _at_us(connection: Connection, seq: int) -> int | None:
    return connection.execute(select(c.at_us).where(c.chain == 1, c.seq == seq)).scalar_one_or_none()


@cache
def _distinct_values(what: FilterColumn) -> Executable:
    """Select a column's distinct values in order, with one index lookup each and a single round trip."""
    column = c[what]
    values = select(func.min(column).label("value")).where(column > "").cte(recursive=True)
    following = select(func.min(column)).where(column > values.c.value).scalar_subquery()
    values = values.union_all(select(following).where(values.c.value.is_not(None)))
    return select(values.c.value).where(values.c.value.is_not(None)).limit(bindparam("most"))


def _to_entry(row: LedgerRow) -> Entry:
    values = {each.name: getattr(row, each.name) for each in fields(Entry) if each.name != "detail"}
    return Entry(**values, detail=parse_detail(row.body))
