"""Queries for `history`: changes come from the request tables, which pruning keeps, and the rest from the ledger."""

import json
from collections import defaultdict
from collections.abc import Collection, Iterator, Mapping
from dataclasses import replace
from heapq import merge
from typing import Any, NamedTuple

from sqlalchemy import ColumnElement, Connection, Row, bindparam, exists, func, or_, select, tuple_

from bot.approvals.request import WITH_RESULT, Progress, State, Verdict
from bot.core.bmc import was_not_needed
from bot.core.events import EventType
from bot.core.i18n import Text, literal, verbatim
from bot.core.units import DAY_US
from bot.ledger.history import (
    BEGAN,
    INCIDENT,
    RESOLVED,
    SNOOZE,
    SNOOZED,
    UNSNOOZED,
    Approval,
    HistoryPage,
    HistoryQuery,
    HistoryRow,
    Participant,
    Position,
)
from bot.ledger.holders import selects
from bot.ledger.query import AuditQuery, ReadAccess
from bot.store.db.tables import IS_CHILD, audit_archive, audit_event, request, request_step, request_vote
from bot.store.ledger.history_incidents import describe_incident, describe_snooze
from bot.store.ledger.history_plans import PlanOutline, may_match, outline_plan
from bot.store.ledger.history_text import change_may_contain, incident_may_contain
from bot.store.ledger.holders import is_actor, is_stored_account
from bot.store.ledger.run_results import load_results

# The work of a search is counted in bytes of stored plans. Each row costs about as much as this on top.
ROW_COST = 12_000
PAGE_BUDGET = 12_000_000
_IDS_AT_ONCE, _FIRST_BATCH, _BATCH = 2_500, 12, 50
_PERIODS = (30, 800)  # in requests: enough for a page without filters, then about as many as any page examines
_UNKNOWN = "?"
_MAX_INTEGER = 2**63 - 1
_ROUTINE_NOTE = '"code":"policy.routine"'
_SENT = (Progress.STARTED, Progress.DONE, Progress.UNKNOWN)
_INCIDENT_OUTCOMES = {EventType.INCIDENT_BEGAN: BEGAN, EventType.INCIDENT_OVER: RESOLVED}
_SNOOZE_OUTCOMES = {EventType.INCIDENT_SNOOZED: SNOOZED, EventType.INCIDENT_UNSNOOZED: UNSNOOZED}
_LONGEST_CHANGE_US = 7 * DAY_US  # from request to end; each node of a rollout has its own request
_r, _v, _e = request.c, request_vote.c, audit_event.c
_SHOWN = (_r.id, _r.state, _r.cluster, _r.requester, _r.name, _r.plan_text, _r.reason, _r.ticket, _r.created_us)
_RESULT = (_r.ended_us, _r.by_glass, _r.fence, _r.parent_id, _r.not_before_us, _r.why, _r.approved_us)
# Built once, because building a statement costs about as much as running it.
_REQUESTS = select(*_SHOWN, *_RESULT).where(_r.id.in_(bindparam("ids")))
_APPROVALS = (
    select(_v.request_id, _v.account, _v.name, _v.person == _r.person)
    .join(request, _r.id == _v.request_id)
    .where(_v.request_id.in_(bindparam("ids")), _v.verdict == Verdict.APPROVE.value)
    .order_by(_v.at_us, _v.person)
)
_EVENTS = (
    select(_e.seq, _e.at_us, _e.actor, _e.cluster, _e.outcome, _e.body)
    .where(_e.kind == bindparam("kind"), _e.at_us >= bindparam("since_us"))
    .where(
        tuple_(_e.at_us, _e.seq) < tuple_(bindparam("at_us", type_=_e.at_us.type), bindparam("seq", type_=_e.seq.type))
    )
    .order_by(_e.at_us.desc(), _e.seq.desc())
    .limit(bindparam("size"))
)
type _StoredRow = Row[*tuple[Any, ...]]


class _Examined(NamedTuple):
    """A stored row that the search has read. `row` is None if it was ruled out early."""

    position: Position
    cost: int
    row: HistoryRow | None


class _Vote(NamedTuple):
    voter: Participant
    is_by_requester: bool


def search_history(
    connection: Connection, query: HistoryQuery, before: Position | None, limit: int, pages: int | None
) -> HistoryPage:
    """Return the newest matches before a position, doing at most the work allowed for that many `pages`."""
    sources = [_changes(connection, query, before)] if query.what not in {INCIDENT, SNOOZE} else []
    if query.wants_incidents:
        sources += [_incidents(connection, query, before, kind) for kind in _INCIDENT_OUTCOMES]
    if query.wants_snoozes:
        sources += [_snoozes(connection, query, before, kind) for kind in _SNOOZE_OUTCOMES]
    rows: list[HistoryRow] = []
    spent, possible, last = 0, 0, None
    any_guest = replace(query, guest="")

    def page(older: Position | None, *, is_cut_short: bool = False) -> HistoryPage:
        pruned_until_us = _pruned_until(connection, query, older)
        with_trail = _with_trail(connection, [row.request for row in rows if row.request], query.audit.reach)
        return HistoryPage(tuple(rows), older, is_cut_short, pruned_until_us, possible, with_trail=with_trail)

    for examined in merge(*sources, key=lambda examined: examined.position, reverse=True):
        if pages is not None and last is not None and spent > pages * PAGE_BUDGET:
            return page(last, is_cut_short=len(rows) < limit)
        if examined.row is not None and query.matches(examined.row):
            if len(rows) == limit:
                return page(last)
            rows.append(examined.row)
        elif examined.row is not None and examined.row.omits_guests and examined.row.outcome == BEGAN:
            possible += any_guest.matches(examined.row)
        spent, last = spent + examined.cost, examined.position
    return page(None)


def load_participants(connection: Connection) -> list[Participant]:
    """Return every requester and voter, including those whose events were pruned."""
    people = select(_r.requester, _r.name).union(select(_v.account, _v.name))
    return [_participant(*row) for row in connection.execute(people)]


def _pruned_until(connection: Connection, query: HistoryQuery, reached: Position | None) -> int | None:
    if not (query.wants_incidents or query.wants_snoozes):
        return None
    last_us: int | None = connection.execute(select(func.max(audit_archive.c.last_us))).scalar_one()
    oldest_us = reached.at_us if reached else query.audit.since_us or 0
    return last_us if last_us is not None and oldest_us <= last_us else None


def _with_trail(connection: Connection, ids: list[str], reach: ReadAccess) -> frozenset[str]:
    """Return the requests that `audit request` can show. Pruning removes a request's events, but not its row."""
    events = exists().where(_e.request_id == _r.id)
    if not reach.is_all:  # the concatenation keeps the database from using the index of actors
        events = events.where(
            _r.cluster.in_(sorted(reach.clusters)) | is_actor(_e.actor + "", _e.at_us, reach.accounts)
        )
    readable: set[str] = set()
    for start in range(0, len(ids), _IDS_AT_ONCE):
        readable.update(connection.scalars(select(_r.id).where(_r.id.in_(ids[start : start + _IDS_AT_ONCE]), events)))
    return frozenset(readable)


def _changes(connection: Connection, query: HistoryQuery, before: Position | None) -> Iterator[_Examined]:
    size = _FIRST_BATCH
    for positions in _request_positions(connection, query, before):
        while positions:
            yield from _load_changes(connection, query, [position.key for position in positions[:size]])
            del positions[:size]
            size = _BATCH


def _request_positions(
    connection: Connection, query: HistoryQuery, before: Position | None
) -> Iterator[list[Position]]:
    """Yield the requests that pass the filters which need no plan, newest first."""
    newest = select(_r.created_us, _r.id).where(*_request_filters(query)).order_by(_r.created_us.desc())
    for requests in _PERIODS:
        if recent_us := _recent_since_us(connection, query, before, requests):
            recent = newest.where(_r.created_us >= recent_us)
            recent = recent.where(_r.created_us <= before.at_us) if before else recent
            positions = sorted(map(Position._make, connection.execute(recent).all()), reverse=True)
            yield [position for position in positions if not before or position < before]
            before = Position(recent_us, "")
    size = _IDS_AT_ONCE
    while True:
        older = newest.where(_r.created_us <= before.at_us) if before else newest
        batch = sorted((Position(*row) for row in connection.execute(older.limit(size)).all()), reverse=True)
        is_last = len(batch) < size
        # Ties are ordered here, whatever the database's collation, and the limit may have split the oldest one.
        complete = [
            position
            for position in batch
            if (not before or position < before) and (is_last or position.at_us > batch[-1].at_us)
        ]
        before, size = (complete[-1], size) if complete else (before, size * 2)
        yield complete
        if is_last:
            return


def _recent_since_us(connection: Connection, query: HistoryQuery, before: Position | None, requests: int) -> int | None:
    """Return the start of a period with that many successful requests, if it helps to search that first.

    The index is by state, then time. Without a period, PostgreSQL sorts all requests to find the newest.
    """
    audit = query.audit
    if query.has_role or audit.actors or audit.outcomes or audit.request or audit.since_us or audit.until_us:
        return None
    times = select(_r.created_us).where(_r.state == State.SUCCEEDED.value).order_by(_r.created_us.desc())
    times = times.where(_r.created_us < before.at_us) if before else times
    return connection.execute(times.offset(requests).limit(1)).scalar()


def _request_filters(search: HistoryQuery) -> Iterator[ColumnElement[bool]]:
    query = search.audit
    yield _r.state.in_([state.value for state in State if not query.outcomes or state in query.outcomes])
    yield _r.cluster.not_in(["", *sorted(query.reach.but)])  # exports have no cluster
    if query.cluster:
        yield _r.cluster == query.cluster
    if query.request:
        yield or_(_r.id == query.request, IS_CHILD & (_r.parent_id == query.request))
    if query.since_us is not None and not search.approvers:
        ran_since = (_r.state == State.RUNNING.value) | ((_r.fence > 0) & (_r.ended_us >= query.since_us))
        yield _r.created_us >= query.since_us - _LONGEST_CHANGE_US
        yield (_r.created_us >= query.since_us) | ran_since
    if query.until_us is not None:
        yield _r.created_us < query.until_us
    if query.actors:
        yield _requested_or_approved(query.actors)
    if search.requesters:
        yield is_stored_account(_r.requester, _r.created_us, search.requesters)
    if search.approvers:
        yield _approved_for_another(search.approvers, query)
    if not query.reach.is_all:
        yield or_(_r.cluster.in_(sorted(query.reach.clusters)), _is_own(query.reach.accounts))


def _is_own(accounts: Collection[str]) -> ColumnElement[bool]:
    """Match what the accounts requested, voted on or denied. Only the examined requests' votes and events are read."""
    is_voter = is_stored_account(_v.account, _v.at_us, accounts)
    # The concatenations keep the database from using the indexes of types and actors, which have far more events.
    # With EXISTS, PostgreSQL may scan the whole log once instead of reading each request's events.
    denials = select(func.count()).where(
        _e.request_id == _r.id,
        _e.kind + "" == EventType.REQUEST_DENIED.value,
        is_actor(_e.actor + "", _e.at_us, accounts),
    )
    voted = exists().where(_v.request_id.in_([_r.id, _r.parent_id]), is_voter)
    denied = (_r.state == State.DENIED.value) & (denials.correlate(request).scalar_subquery() > 0)
    return or_(is_stored_account(_r.requester, _r.created_us, accounts), voted, denied)


def _requested_or_approved(accounts: Collection[str]) -> ColumnElement[bool]:
    voted = select(_v.request_id).where(
        is_stored_account(_v.account, _v.at_us, accounts), _v.verdict == Verdict.APPROVE.value
    )
    return or_(
        is_stored_account(_r.requester, _r.created_us, accounts), _r.id.in_(voted), IS_CHILD & _r.parent_id.in_(voted)
    )


def _approved_for_another(accounts: Collection[str], period: AuditQuery) -> ColumnElement[bool]:
    """Match what the accounts approved in the period. A confirmation and break-glass are the requester's own votes."""
    voted_on = request.alias("voted_on")
    voted = select(_v.request_id).join(voted_on, voted_on.c.id == _v.request_id)
    voted = voted.where(is_stored_account(_v.account, _v.at_us, accounts), _v.verdict == Verdict.APPROVE.value)
    voted = voted.where(_v.person != voted_on.c.person)
    if period.since_us is not None:
        voted = voted.where(_v.at_us >= period.since_us)
    if period.until_us is not None:
        voted = voted.where(_v.at_us < period.until_us)
    return or_(_r.id.in_(voted), IS_CHILD & _r.parent_id.in_(voted))


def _participant(stored: str, name: str) -> Participant:
    try:
        account = json.loads(stored)
        return Participant(f"{account['team']}/{account['user']}", name)
    except ValueError, TypeError, LookupError:
        return Participant(stored, name)


def _load_changes(connection: Connection, query: HistoryQuery, ids: list[str]) -> Iterator[_Examined]:
    stored = {row.id: row for row in connection.execute(_REQUESTS, {"ids": ids}).all()}
    candidates = {id_: row for id_, row in stored.items() if may_match(row.plan_text, query)}
    outlines = {
        row.id: outline_plan(row.plan_text) for row in _with_text(connection, candidates.values(), query.audit.text)
    }
    subjects = {query.audit.node.lower(), query.guest} - {""}
    for id_, outline in outlines.items():
        if outline.concerns_unnamed_nodes:
            outlines[id_] = outline.with_members(query.configured_nodes.get(stored[id_].cluster, ()))
    plans = {id_: plan for id_, plan in outlines.items() if not subjects or subjects <= plan.involves}
    voted_on = {id_: stored[id_].parent_id or id_ for id_ in plans}
    votes = _load_votes(connection, [*voted_on.values()])
    sent_steps = _sent_steps(connection, plans)
    results = load_results(connection, [id_ for id_ in plans if stored[id_].state in WITH_RESULT])
    for id_ in ids:
        cost = ROW_COST + len(stored[id_].plan_text)
        if id_ not in plans:
            yield _Examined(Position(stored[id_].created_us, id_), cost if id_ in candidates else cost // 2, None)
            continue
        row = _change_row(stored[id_], plans[id_], votes[voted_on[id_]], sent_steps)
        yield _Examined(row.position, cost, replace(row, result=results[id_]) if id_ in results else row)


def _with_text(connection: Connection, rows: Collection[_StoredRow], text: str) -> Iterator[_StoredRow]:
    """Yield the requests that may contain the text."""
    if not text:
        yield from rows
        return
    votes = _load_votes(connection, [row.parent_id or row.id for row in rows])
    for row in rows:
        names = [vote.voter.name for vote in votes[row.parent_id or row.id]]
        if change_may_contain(text, row.plan_text, (row.id, row.cluster, row.reason, row.ticket, row.name, *names)):
            yield row


def _load_votes(connection: Connection, ids: list[str]) -> Mapping[str, list[_Vote]]:
    if not ids:
        return {}
    votes = defaultdict(list)
    for id_, account, name, is_by_requester in connection.execute(_APPROVALS, {"ids": ids}).all():
        votes[id_].append(_Vote(_participant(account, name), is_by_requester))
    return votes


def _sent_steps(connection: Connection, plans: Mapping[str, PlanOutline]) -> set[tuple[str, int]]:
    """Return the request and number of each started step that reboots a node or switches its power."""
    wanted = {(id_, number) for id_, plan in plans.items() for number in plan.reboot_steps}
    wanted |= {(id_, number) for id_, plan in plans.items() for number, _ in plan.power_steps}
    if not wanted:
        return set()
    step = request_step.c
    sent = select(step.request_id, step.number, step.said).where(
        step.request_id.in_({id_ for id_, _ in wanted}),
        step.number.in_({number for _, number in wanted}),
        step.progress.in_([progress.value for progress in _SENT]),
    )
    return {(id_, number) for id_, number, output in connection.execute(sent) if not was_not_needed(output)} & wanted


def _change_row(row: _StoredRow, plan: PlanOutline, votes: list[_Vote], sent_steps: set[tuple[str, int]]) -> HistoryRow:
    return HistoryRow(
        Position(row.created_us, row.id),
        row.cluster,
        plan.action,
        plan.summary,
        row.state,
        nodes=plan.filing.nodes,
        guests=plan.filing.guests,
        other_nodes=plan.filing.other_nodes,
        other_guests=plan.filing.other_guests,
        involves=plan.involves,
        request=row.id,
        subcommand=plan.subcommand,
        line=plan.line,
        requester=_participant(row.requester, row.name),
        approval=_approval(row, votes),
        reason=row.reason,
        ticket=row.ticket,
        ended_us=row.ended_us,
        has_run=bool(row.fence) and not plan.is_skip,
        has_rebooted=any((row.id, number) in sent_steps for number in plan.reboot_steps),
        switched_nodes=frozenset(node for number, node in plan.power_steps if (row.id, number) in sent_steps),
        is_rollout=plan.is_rollout,
        not_before_us=row.not_before_us,
        denial=_decode_denial(row.why) if row.state == State.DENIED else None,
    )


def _approval(row: _StoredRow, votes: list[_Vote]) -> Approval:
    """Leave out the requester's confirmation, as the filter `approver:` does."""
    voted_on = row.parent_id or row.id
    if row.by_glass:
        return Approval(voted_on, tuple(vote.voter for vote in votes), is_break_glass=True)
    approvers = tuple(vote.voter for vote in votes if not vote.is_by_requester)
    is_alone = bool(votes) and not approvers and row.approved_us is not None
    is_routine = is_alone and _ROUTINE_NOTE in row.plan_text  # in the plan's JSON, user text has no bare quote
    is_partial = bool(approvers) and row.approved_us is None and not row.parent_id
    return Approval(voted_on, approvers, is_alone=is_alone, is_routine=is_routine, is_partial=is_partial)


def _decode_denial(stored: str | None) -> Text | None:
    try:
        return literal(**json.loads(stored or ""))
    except ValueError, TypeError, RecursionError:  # a corrupt value must not hide its row
        return None


def _incidents(
    connection: Connection, search: HistoryQuery, before: Position | None, kind: EventType
) -> Iterator[_Examined]:
    query = search.audit
    reach = query.reach
    for position, event in _events(connection, query, before, kind):
        is_open = (reach.is_all or event.cluster in reach.clusters) and event.cluster not in reach.but
        if is_open and query.cluster in {"", event.cluster}:
            row = _incident_row(event, position, _INCIDENT_OUTCOMES[kind]) if _may_concern(event, search) else None
            yield _Examined(position, ROW_COST // 2, row)
        else:
            yield _Examined(position, ROW_COST // 6, None)


def _snoozes(
    connection: Connection, search: HistoryQuery, before: Position | None, kind: EventType
) -> Iterator[_Examined]:
    """Yield snoozes or their early ends. Like a change, a snooze is also shown to the person who made it."""
    query = search.audit
    people = [person for person in (query.actors, search.requesters) if person]
    reach = query.reach
    for position, event in _events(connection, query, before, kind):
        cluster = event.cluster or ""
        is_open = reach.is_all or cluster in reach.clusters or selects(reach.accounts, event.actor, event.at_us)
        is_by_person = all(selects(person, event.actor, event.at_us) for person in people)
        if is_open and cluster not in reach.but and is_by_person and query.cluster in {"", cluster}:
            row = HistoryRow(position, cluster, SNOOZE, verbatim(_UNKNOWN), _SNOOZE_OUTCOMES[kind], seq=event.seq)
            row = describe_snooze(row, event.actor, event.body, search.configured_nodes.get(cluster, ()))
            yield _Examined(position, ROW_COST // 2, row)
        else:
            yield _Examined(position, ROW_COST // 6, None)


def _events(
    connection: Connection, query: AuditQuery, before: Position | None, kind: EventType
) -> Iterator[tuple[Position, _StoredRow]]:
    """Yield events along the index of their type. A cluster filter in SQL could make the database leave it."""
    until_us = _MAX_INTEGER if query.until_us is None else query.until_us
    if before:
        until_us = min(until_us, before.at_us + 1)
    size = _FIRST_BATCH
    cursor = {"at_us": until_us, "seq": 0}
    while True:
        values = {"kind": kind.value, "since_us": query.since_us or 0, "size": size, **cursor}
        batch = connection.execute(_EVENTS, values).all()
        for event in batch:
            position = Position(event.at_us, f"{event.seq:019}")
            if not before or position < before:
                yield position, event
        if len(batch) < size:
            return
        size = 5 * _BATCH
        cursor = {"at_us": batch[-1].at_us, "seq": batch[-1].seq}


def _may_concern(event: _StoredRow, query: HistoryQuery) -> bool:
    body = event.body
    has_guest = query.guest in body or "(+" in body  # as in "100, 101 (+3)", which omits guests
    if not has_guest or query.audit.node.lower() not in body.lower():
        return False
    return not query.audit.text or incident_may_contain(query.audit.text, body, (event.cluster or "", _UNKNOWN))


def _incident_row(event: _StoredRow, position: Position, outcome: str) -> HistoryRow:
    level = event.outcome or "" if outcome == BEGAN else ""
    row = HistoryRow(position, event.cluster or "", INCIDENT, verbatim(_UNKNOWN), outcome, level=level, seq=event.seq)
    return describe_incident(row, event.body)
