"""Queries for `history --outside`.

Rows are ordered by the time of the change. The indexes have only the time of its event, which is days later if the
watch had to catch up.
"""

import heapq
import json
import re
from collections.abc import Iterator, Sequence
from itertools import batched
from typing import NamedTuple

from sqlalchemy import ColumnElement, Connection, bindparam, func, or_, select, tuple_

from bot.core.units import SECOND_US
from bot.ledger.history import Position
from bot.ledger.outside import OutsideEdit, OutsideFlood, OutsideGap, OutsideRecord, OutsideTask, read_outside
from bot.ledger.outside_history import Omission, OutsidePage, OutsideQuery, OutsideRow
from bot.store.db.tables import CHAIN, audit_archive, audit_event
from bot.store.ledger.text_search import TextPosition, contains_text
lazy from bot.store.ledger.outside_progress import recorded_until_s

_FIRST_SCAN, _SCAN = 200, 5_000
_MAX_BODIES = 500  # per query
_TIME_KEY = '"proxmox_at_s":'
_SECONDS = re.compile(r"[0-9]+")
_e = audit_event.c
# Cutting the time out of the body is much faster than parsing it, and cannot fail on a corrupt one.
_TIME_TEXT = func.substr(_e.body, TextPosition(_e.body, _TIME_KEY) + len(_TIME_KEY), 12)
_EVENTS = select(_e.seq, _e.at_us, _e.kind, _e.cluster, _e.body)
_BY_NUMBER = _EVENTS.where(_e.chain == CHAIN, _e.seq.in_(bindparam("seqs", expanding=True)))


class _Candidate(NamedTuple):
    recorded_us: int
    seq: int
    made_us: int

    @property
    def position(self) -> Position:
        return Position(self.made_us, f"{self.seq:019}")


def search_outside(connection: Connection, query: OutsideQuery, before: Position | None, limit: int) -> OutsidePage:
    """Return the newest matches before a position, and what may be missing from the query's period."""
    read_until_us = _read_until_us(connection)  # first, so that it vouches for nothing that is recorded meanwhile
    corrupt: list[int] = []
    rows: list[OutsideRow] = []
    older = None
    for row in _load_rows(connection, _newest_first(connection, query, before), limit + 1, corrupt):
        if not query.matches(row.change):
            continue
        if len(rows) == limit:
            older = rows[-1].position
            break
        rows.append(row)
    omissions = tuple(_load_omissions(connection, query, corrupt))
    pruned_until_us = _pruned_until(connection, query)
    return OutsidePage(tuple(rows), older, omissions, tuple(sorted(corrupt)), read_until_us, pruned_until_us)


def _read_until_us(connection: Connection) -> dict[str, dict[str, int]]:
    by_cluster: dict[str, dict[str, int]] = {}
    for cluster, times_s in recorded_until_s(connection).items():
        by_cluster[cluster] = {node: at_s * SECOND_US for node, at_s in times_s.items()}
    return by_cluster


def _newest_first(connection: Connection, query: OutsideQuery, before: Position | None) -> Iterator[_Candidate]:
    """Hold a change back until no event that is still unread can be newer. No change is newer than its event."""
    scans = [_scan(connection, query, kind) for kind in (OutsideTask.KIND, OutsideEdit.KIND)]
    waiting: list[tuple[int, int, _Candidate]] = []
    for candidate in heapq.merge(*scans, reverse=True):
        while waiting and waiting[0][:2] > (candidate.recorded_us, candidate.seq):
            yield heapq.heappop_max(waiting)[2]
        is_in_period = (query.since_us or 0) <= candidate.made_us and (
            query.until_us is None or candidate.made_us < query.until_us
        )
        if is_in_period and (before is None or candidate.made_us < before.at_us or candidate.position < before):
            heapq.heappush_max(waiting, (candidate.made_us, candidate.seq, candidate))
    while waiting:
        yield heapq.heappop_max(waiting)[2]


def _scan(connection: Connection, query: OutsideQuery, kind: str) -> Iterator[_Candidate]:
    events = select(_e.at_us, _e.seq, _TIME_TEXT).where(*_is_recorded(query, kind), *_may_match(query))
    events = events.order_by(_e.at_us.desc(), _e.seq.desc())
    page, size = events, _FIRST_SCAN
    while True:
        batch = connection.execute(page.limit(size)).all()
        for at_us, seq, time_text in batch:
            seconds = _SECONDS.match(str(time_text))
            yield _Candidate(at_us, seq, min(at_us, int(seconds[0]) * SECOND_US) if seconds else at_us)
        if len(batch) < size:
            return
        page, size = events.where(tuple_(_e.at_us, _e.seq) < (batch[-1].at_us, batch[-1].seq)), _SCAN


def _is_recorded(query: OutsideQuery, kind: str) -> Iterator[ColumnElement[bool]]:
    """Select by the event. The concatenations here and below keep the database on the index of types."""
    yield _e.kind == kind
    yield (_e.cluster + "").in_(sorted(query.clusters))
    yield _e.at_us >= max(query.since_us or 0, query.recorded_since_us or 0)
    if query.recorded_until_us is not None:
        yield _e.at_us < query.recorded_until_us


def _may_match(query: OutsideQuery) -> Iterator[ColumnElement[bool]]:
    """Spare most events from being parsed. `OutsideQuery.matches` decides."""
    if query.outcomes:
        yield (_e.outcome + "").in_(sorted(query.outcomes))
    if query.guest is not None:
        yield or_(*(TextPosition(_e.body, f"{mark}{query.guest}") > 0 for mark in "[,"))
    if query.operations:
        members = (f'"operation":{json.dumps(operation)}' for operation in sorted(query.operations))
        yield or_(*(TextPosition(_e.body, member) > 0 for member in members))
    for words in filter(None, (query.node, query.account, query.text)):
        yield contains_text(_e.body, words)


def _load_rows(
    connection: Connection, candidates: Iterator[_Candidate], wanted: int, corrupt: list[int]
) -> Iterator[OutsideRow]:
    for batch in batched(candidates, min(max(wanted, 50), _MAX_BODIES), strict=False):
        seqs = [candidate.seq for candidate in batch]
        events = {event.seq: event for event in connection.execute(_BY_NUMBER, {"seqs": seqs})}
        for candidate in batch:
            event = events.get(candidate.seq)
            if event is None:  # pruned in the meantime
                continue
            change = _read(event.kind, event.body)
            if isinstance(change, OutsideTask | OutsideEdit):
                yield OutsideRow(candidate.position, event.cluster, event.seq, event.at_us, change)
            else:
                corrupt.append(event.seq)


def _load_omissions(connection: Connection, query: OutsideQuery, corrupt: list[int]) -> Sequence[Omission]:
    """Apply no filter but the node and the period: nobody knows what the missing changes were."""
    omissions = []
    for kind in (OutsideGap.KIND, OutsideFlood.KIND):
        for event in connection.execute(_EVENTS.where(*_is_recorded(query, kind))).all():
            record = _read(event.kind, event.body)
            if not isinstance(record, OutsideGap | OutsideFlood):
                corrupt.append(event.seq)
            elif query.node.lower() in {"", record.node.lower()} and _overlaps(record, query):
                omissions.append(Omission(event.cluster, event.seq, record))
    return sorted(omissions, key=lambda omission: omission.seq)


def _overlaps(record: OutsideGap | OutsideFlood, query: OutsideQuery) -> bool:
    has_ended = (record.until_s + 1) * SECOND_US <= (query.since_us or 0)
    return not has_ended and (query.until_us is None or (record.since_s or 0) * SECOND_US < query.until_us)


def _pruned_until(connection: Connection, query: OutsideQuery) -> int | None:
    last_us: int | None = connection.execute(select(func.max(audit_archive.c.last_us))).scalar_one()
    since_us = max(query.since_us or 0, query.recorded_since_us or 0)
    return last_us if last_us is not None and since_us <= last_us else None


def _read(kind: str, body: str) -> OutsideRecord | None:
    try:
        return read_outside(kind, json.loads(body)["detail"])
    except ValueError, TypeError, KeyError, RecursionError:
        return None
