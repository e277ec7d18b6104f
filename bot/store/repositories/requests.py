"""Request storage. Each update commits with its events and messages, under the row's lock."""

from __future__ import annotations

import json
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from dataclasses import asdict, dataclass, field, fields, replace
from itertools import count
from typing import Any

import structlog
from sqlalchemy import ColumnElement, Connection, Engine, Row, Select, insert, select, true, union_all, update
from sqlalchemy.exc import IntegrityError

from bot.approvals import requirements, timers
from bot.approvals.integrity import RequestEvent
from bot.approvals.messages import OutboundMessage, merge_results
from bot.approvals.repository import (
    ClusterBusyError,
    CorruptRequestError,
    QueueEntry,
    RequestNotFoundError,
    RequestUpdate,
    UnreviewedBreakGlassError,
    events_for_update,
    waive_review_if_unstarted,
)
from bot.approvals.request import (
    BUSY,
    COLUMN_NAMES,
    OPEN,
    Progress,
    Request,
    State,
    StepRun,
    Trigger,
    Verdict,
    Vote,
    field_values,
    next_state,
)
from bot.commands.submission import Submission, creation_event
from bot.core import plan
from bot.core.events import Event
from bot.core.i18n import Text, literal
from bot.core.identity import Account
from bot.ledger.mac import NO_MAC, RowMac
from bot.store.db.clock import DatabaseClock
from bot.store.db.engine import read_tx, write_tx
from bot.store.db.outbox import encode_message
from bot.store.db.tables import CHAIN, audit_event, outbox, request_step, request_vote
from bot.store.db.tables import request as table
from bot.store.ledger.chain import append_event
from bot.store.ledger.outputs import TAIL_CHARS, store_output
from bot.store.repositories.cards import add_missing_cards, card_destinations, insert_cards, mark_cards_stale

log = structlog.get_logger()
MAX_REASON_LENGTH = 200
_CHILD_FIELDS = frozenset({"votes", "steps"})  # in tables of their own

ApprovalHook = Callable[[Connection, Request], None]
"""A function that hands an approved request to a dispatcher, in the same transaction."""

NoticeBuilder = Callable[[Request, Sequence[str]], Sequence[OutboundMessage]]
"""A function that builds the messages about a state change, given the request and its card destinations."""


@dataclass(frozen=True)
class SqlRequestRepository:
    """The SQL implementation of `RequestRepository`.

    Attributes:
        now_us: The local clock. On PostgreSQL, deadlines use the server's clock, which all replicas share.
        require: Raises `UserError` while changes are blocked.
        moved: Called after a state change is committed.
        stamp: Authenticates the events that this repository writes.
    """

    engine: Engine
    now_us: Callable[[], int]
    approved: ApprovalHook = lambda _connection, _request: None
    build_notices: NoticeBuilder = lambda _request, _places: ()
    require: Callable[[], None] = lambda: None
    moved: Callable[[Request], object] = lambda _request: None
    stamp: RowMac = NO_MAC
    _clock: DatabaseClock = field(init=False, repr=False, compare=False)
    _logged_ids: set[str] = field(default_factory=set, init=False, repr=False, compare=False)  # of corrupt requests

    def __post_init__(self) -> None:
        object.__setattr__(self, "_clock", DatabaseClock(self.now_us))

    def clock_us(self) -> int:
        """Return the database time, which governs creation, votes, expiry and execution."""
        with read_tx(self.engine) as connection:
            return self._clock.read(connection)

    def require_open(self) -> None:
        self.require()

    def get(self, id_: str) -> Request | None:
        with read_tx(self.engine) as connection:
            return self._load(connection, id_)

    def find(
        self,
        states: Collection[State],
        *,
        person: str | None = None,
        cluster: str | None = None,
        but: Collection[str] = (),
        limit: int = 50,
    ) -> list[Request]:
        """Return matching requests, newest first. `but` lists clusters to exclude."""
        by_person = true() if person is None else table.c.person == person
        by_cluster = true() if cluster is None else table.c.cluster == cluster
        condition = table.c.cluster.not_in(sorted(but)) & by_person & by_cluster
        # The indexes are ordered per person and per state. One query over several states would sort all rows.
        groups = [[state] for state in sorted({*states})] or [[]] if person is None else [sorted(states)]
        with read_tx(self.engine) as connection:
            return self._load_readable(connection, lambda most: _select_newest(groups, condition, most), limit)

    def due(self, now_us: int, limit: int = 100) -> list[Request]:
        """Return the requests whose timer has elapsed."""
        query = select(table.c.id).where(table.c.timer_us <= now_us).order_by(table.c.timer_us, table.c.id)
        with read_tx(self.engine) as connection:
            return self._load_readable(connection, lambda _most: query, limit)

    def line(self) -> list[QueueEntry]:
        """Return the queue: all approved, running and indeterminate requests."""
        with read_tx(self.engine) as connection:
            return load_queue(connection)

    def change(self, id_: str, edit: Callable[[Request, int], RequestUpdate | None]) -> Request:
        """Apply `edit` atomically. Raise as `RequestRepository.change` does, or `StorageError`."""
        self.require()
        with write_tx(self.engine) as connection:
            request = self._load(connection, id_, locked=True)
            if request is None:
                raise RequestNotFoundError(id_)
            at_us = self._clock.read(connection)
            change = edit(request, at_us)
            if change is None:
                return request
            changed = self._apply_update(connection, request, change, at_us)
            if change.moved is not None:
                self._after_transition(connection, changed, change.moved.move, change.messages)
        if change.moved is not None:
            self.moved(changed)
        return changed

    def file(self, filing: Submission, event: Event) -> None:
        """Store a new request together with the event of the command that created it."""
        self.require()
        with write_tx(self.engine) as connection:
            append_event(connection, event, self.now_us())
            insert_request(connection, filing.request, filing.places, self.now_us(), self.stamp)

    def events(self, id_: str) -> list[RequestEvent]:
        """Return the request's ledger events in order."""
        condition = (audit_event.c.request_id == id_) & (audit_event.c.chain == CHAIN)
        query = select(audit_event.c.body).where(condition).order_by(audit_event.c.seq)
        with read_tx(self.engine) as connection:
            bodies = [json.loads(body) for body in connection.execute(query).scalars()]
        return [
            RequestEvent(
                body["kind"], body["actor"], body["outcome"], body["detail"], self.stamp.verify_event(body, id_)
            )
            for body in bodies
        ]

    def unreviewed(self) -> str:
        waiting = table.c.by_glass & (table.c.reviewed_by == "")
        query = select(table.c.id).where(waiting).order_by(table.c.created_us.desc()).limit(1)
        with read_tx(self.engine) as connection:
            return connection.execute(query).scalar_one_or_none() or ""

    def _load_readable(self, connection: Connection, ids: Callable[[int], Select[Any]], limit: int) -> list[Request]:
        """Load up to `limit` requests, not counting corrupt ones. `ids(n)` selects at least the first n ids."""
        found: list[Request] = []
        for start in count(0, limit):
            page = connection.execute(ids(start + limit).limit(limit).offset(start)).scalars().all()
            found += filter(None, (self._load_or_skip(connection, id_) for id_ in page))
            if len(found) >= limit or len(page) < limit:
                break
        return found[:limit]

    def _load_or_skip(self, connection: Connection, id_: str) -> Request | None:
        try:
            return self._load(connection, id_)
        except CorruptRequestError:
            return None

    def _load(self, connection: Connection, id_: str, *, locked: bool = False) -> Request | None:
        try:
            return load_request(connection, id_, locked=locked)
        except CorruptRequestError as error:
            if id_ not in self._logged_ids:
                self._logged_ids.add(id_)
                log.error("cannot read the request", request=id_, why=error.why)  # noqa: TRY400 - bad data, not a bug
            raise

    def _after_transition(
        self, connection: Connection, request: Request, move: Trigger, report: Sequence[OutboundMessage]
    ) -> None:
        if move is Trigger.APPROVE:
            self.approved(connection, request)
        notices = self.build_notices(request, card_destinations(connection, request.id))
        _enqueue_messages(connection, merge_results(notices, report))

    def _apply_update(self, connection: Connection, request: Request, change: RequestUpdate, at_us: int) -> Request:
        change = waive_review_if_unstarted(request, change)
        _compare_and_set(connection, request, _updated_fields(request, change, at_us))
        if change.vote is not None:
            connection.execute(insert(request_vote).values(encode_vote(request.id, change.vote)))
        if change.step is not None:
            _update_step(connection, request.id, change.step.number, encode_step(request.id, change.step))
        if change.heard is not None:
            _update_step(connection, request.id, change.heard[0], {"said": change.heard[1]})
        has_ended = change.step is not None and change.step.progress is not Progress.STARTED
        output = store_output(connection, request.id, change.step.said) if change.step and has_ended else None
        for event in events_for_update(request, change, output):
            append_event(connection, self.stamp.sign_event(event), at_us)
        if change.moved is None:  # otherwise they go with the notices of the transition
            _enqueue_messages(connection, change.messages)
        # Card updates are scheduled by the local clock, even if it is behind.
        add_missing_cards(connection, request.id, change.places, self.now_us())
        mark_cards_stale(connection, request.id, self.now_us())
        changed = load_request(connection, request.id)
        assert changed is not None  # noqa: S101 - it was there a moment ago, under this lock
        return changed


def _enqueue_messages(connection: Connection, messages: Sequence[OutboundMessage]) -> None:
    if messages:
        connection.execute(insert(outbox), [encode_message(message) for message in messages])


def insert_request(
    connection: Connection, request: Request, places: Collection[str], at_us: int, stamp: RowMac = NO_MAC
) -> None:
    """Insert a request, its first event and its cards in the caller's transaction."""
    connection.execute(insert(table).values(**encode_request(request), timer_us=timers.next_timer_us(request)))
    if request.steps:
        connection.execute(insert(request_step), [encode_step(request.id, step) for step in request.steps])
    append_event(connection, stamp.sign_event(creation_event(request)), at_us)
    insert_cards(connection, request.id, places, at_us)


def load_request(connection: Connection, id_: str, *, locked: bool = False) -> Request | None:
    """Return the request, or None. Raise `CorruptRequestError` if it cannot be decoded."""
    try:
        return _read_request(connection, id_, locked=locked)
    except (ValueError, TypeError, LookupError, AttributeError, RecursionError) as error:
        raise CorruptRequestError(id_, f"{type(error).__name__}: {error}"[:MAX_REASON_LENGTH]) from None


def _read_request(connection: Connection, id_: str, *, locked: bool) -> Request | None:
    query = select(table).where(table.c.id == id_)
    row = connection.execute(query.with_for_update() if locked else query).one_or_none()
    if row is None:
        return None
    votes = (
        select(request_vote)
        .where(request_vote.c.request_id == id_)
        .order_by(request_vote.c.at_us, request_vote.c.number)
    )
    steps = select(request_step).where(request_step.c.request_id == id_).order_by(request_step.c.number)
    return decode_request(row, connection.execute(votes).all(), connection.execute(steps).all())


def _select_newest(groups: Sequence[Sequence[State]], condition: ColumnElement[bool], most: int) -> Select[Any]:
    """Select the newest `most` ids of each group of states, merged newest first."""
    newest = table.c.created_us.desc(), table.c.id
    per_group = select(table.c.id, table.c.created_us).where(condition).order_by(*newest).limit(most)
    found = union_all(*(select(per_group.where(table.c.state.in_(group)).subquery()) for group in groups)).subquery()
    return select(found.c.id).order_by(found.c.created_us.desc(), found.c.id)


def load_queue(connection: Connection) -> list[QueueEntry]:
    """Return the approved, running and indeterminate requests, in the caller's transaction."""
    names = ("id", "cluster", "state", "approved_us", "not_before_us")
    query = select(*(table.c[name] for name in names)).where(table.c.state.in_(sorted({State.APPROVED, *BUSY})))
    found = [QueueEntry(row.id, row.cluster, State(row.state), *row[3:]) for row in connection.execute(query)]
    return [entry for entry in found if entry.state in BUSY or not _load_error(connection, entry.id)]


def find_corrupt_requests(engine: Engine) -> list[tuple[CorruptRequestError, str]]:
    """Return the error and stored state of each request that cannot be decoded, newest first."""
    query = select(table.c.id, table.c.state).order_by(table.c.created_us.desc())
    with read_tx(engine) as connection:
        found = [(_load_error(connection, id_), state) for id_, state in connection.execute(query).all()]
    return [(entry, state) for entry, state in found if entry is not None]


def _load_error(connection: Connection, id_: str) -> CorruptRequestError | None:
    try:
        load_request(connection, id_)
    except CorruptRequestError as error:
        return error
    return None


def _updated_fields(request: Request, change: RequestUpdate, at_us: int) -> dict[str, Any]:
    fields: dict[str, Any] = {"version": request.version + 1, **change.fields}
    if change.moved is not None:
        state = next_state(request.state, change.moved.move)
        fields |= {"state": state, "why": change.moved.why, **change.moved.fields}
        fields |= {} if state in OPEN else {"ended_us": at_us}
    return {**fields, "timer_us": timers.next_timer_us(replace(request, **field_values(fields)))}


def _compare_and_set(connection: Connection, request: Request, fields: dict[str, object]) -> None:
    """Update the row if its version is unchanged. Raise if the cluster is busy or a break-glass review is open."""
    condition = (table.c.id == request.id) & (table.c.version == request.version)
    try:
        done = connection.execute(update(table).where(condition).values(encode_fields(fields)))
    except IntegrityError:
        if fields.get("state") in BUSY:
            raise ClusterBusyError(request.cluster) from None
        if fields.get("by_glass"):
            raise UnreviewedBreakGlassError(request.id) from None
        raise
    if done.rowcount != 1:
        raise ClusterBusyError(request.id)


def _update_step(connection: Connection, request_id: str, number: int, values: dict[str, object]) -> None:
    condition = (request_step.c.request_id == request_id) & (request_step.c.number == number)
    connection.execute(update(request_step).where(condition).values(values))


def encode_request(request: Request) -> dict[str, Any]:
    """Return the columns of a request. Votes and steps have their own tables."""
    return encode_fields(
        {field.name: getattr(request, field.name) for field in fields(request) if field.name not in _CHILD_FIELDS}
    )


def encode_fields(values: Mapping[str, object]) -> dict[str, Any]:
    """Convert request fields to column values."""
    return {COLUMN_NAMES.get(name, name): _encode_value(value) for name, value in values.items()}


def encode_vote(request_id: str, vote: Vote) -> dict[str, Any]:
    converted = {"account": _encode_account(vote.account), "groups": json.dumps(sorted(vote.groups))}
    return {**vars(vote), **converted, "request_id": request_id}


def encode_step(request_id: str, step: StepRun) -> dict[str, Any]:
    """Return the columns of a step, with the tail of its output. The full output is in `audit_blob`."""
    return {**vars(step), "said": step.said[-TAIL_CHARS:], "request_id": request_id}


def decode_request(row: Row[Any], votes: Iterable[Row[Any]], steps: Iterable[Row[Any]]) -> Request:
    """Build a request from its rows. The plan is parsed too, so that corruption shows now and not during a run."""
    plan.parse_plan(row.plan_text)
    values = {name: value for name, value in row._mapping.items() if name != "timer_us"}
    converted = {
        "state": State(row.state),
        "requester": Account(**json.loads(row.requester)),
        "demand": requirements.parse_requirements(row.demand),
        "why": literal(**json.loads(row.why)) if row.why else None,
        "votes": tuple(_decode_vote(vote) for vote in votes),
        "steps": tuple(_decode_step(step) for step in steps),
    }
    return Request(**field_values({**values, **converted}))


def _encode_value(value: object) -> Any:
    match value:
        case Text():
            return json.dumps({"en": value.render("en"), "fr": value.render("fr")})
        case Account():
            return _encode_account(value)
        case requirements.ApprovalRequirements():
            return value.text
    return value


def _encode_account(account: Account) -> str:
    return json.dumps(asdict(account))


def _decode_vote(row: Row[Any]) -> Vote:
    values = {name: value for name, value in row._mapping.items() if name != "request_id"}
    converted = {"verdict": Verdict(row.verdict), "account": Account(**json.loads(row.account))}
    return Vote(**{**values, **converted, "groups": frozenset(json.loads(row.groups))})


def _decode_step(row: Row[Any]) -> StepRun:
    values = {name: value for name, value in row._mapping.items() if name != "request_id"}
    return StepRun(**{**values, "progress": Progress(row.progress)})
