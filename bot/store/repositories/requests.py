"""Request storage. Each update commits with its events and messages, under the row's lock."""

import json
from collections import defaultdict
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import asdict, dataclass, field, fields, replace
from functools import lru_cache, partial
from itertools import count
from typing import Any

import structlog
from sqlalchemy import (
    ColumnElement,
    Connection,
    Engine,
    Row,
    Select,
    bindparam,
    false,
    insert,
    or_,
    select,
    true,
    union_all,
    update,
)
from sqlalchemy.exc import IntegrityError

from bot.approvals import deleted_snapshots, family, offers, requirements, timers
from bot.approvals.integrity import RequestEvent
from bot.approvals.messages import OutboundMessage, about_cluster, merge_results
from bot.approvals.next_steps import decode_next_steps, encode_next_steps
from bot.approvals.queue import check_claim
from bot.approvals.repository import (
    ClusterBusyError,
    CorruptRequestError,
    EndedRequests,
    NewChild,
    QueueEntry,
    RequestNotFoundError,
    RequestUpdate,
    StoredMeasures,
    UnreviewedBreakGlassError,
    events_for_update,
    waive_review_if_unstarted,
)
from bot.approvals.request import (
    BUSY,
    COLUMN_NAMES,
    OPEN,
    REVIEW_DUE,
    WITH_RESULT,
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
from bot.approvals.rollout_outcomes import holds_later_rollouts
from bot.commands.plans.submission import Submission, creation_event
from bot.core.claims import conflicts, outdates_recheck
from bot.core.delegation import DELEGATION_KEY
from bot.core.events import Event, EventType
from bot.core.i18n import Text, literal
from bot.core.identity import Account
from bot.core.units import HOUR_US, SECOND_US
from bot.ledger.mac import NO_MAC, RowMac
from bot.store.db.clock import LAST_RESET_SEQ, DatabaseClock
from bot.store.db.engine import read_tx, write_tx
from bot.store.db.outbox import encode_message
from bot.store.db.tables import CHAIN, IS_CHILD, IS_UNREVIEWED_GLASS, audit_event, outbox, request_step, request_vote
from bot.store.db.tables import request as table
from bot.store.ledger.chain import append_event
from bot.store.ledger.holders import parse_detail
from bot.store.ledger.outputs import TAIL_CHARS, store_output
from bot.store.ledger.run_results import load_results
from bot.store.repositories import claim_events, ended_requests, measures, rollout_turns
from bot.store.repositories.cards import (
    add_missing_cards,
    card_destinations,
    insert_cards,
    mark_cards_stale,
    mark_replies_stale,
)

log = structlog.get_logger()
MAX_REASON_LENGTH = 200
# The earlier results that the end of a run can outdate.
_OFFERS_AGE_US = 30 * 24 * HOUR_US
_OFFERS_MAX = 50
_SNAPSHOT_MARGIN_US = 24 * HOUR_US  # for a long list, and for a node whose clock is wrong
_OUTPUT_COLUMN = "said"
_FIELDS_WITHOUT_COLUMN = frozenset({"votes", "steps", "parent", "reminded_us", "result", "break_glass_reason"})
# Building these frequent statements takes longer than running them.
_REQUEST = select(table).where(table.c.id == bindparam("id"))
_LOCKED_REQUEST = _REQUEST.with_for_update()
_PARENT_ID = select(table.c.parent_id).where(table.c.id == bindparam("id"))
_VOTES = (
    select(request_vote)
    .where(request_vote.c.request_id == bindparam("id"))
    .order_by(request_vote.c.at_us, request_vote.c.number)
)
_STEPS = select(request_step).where(request_step.c.request_id == bindparam("id")).order_by(request_step.c.number)
_EVENT_TIMES = select(audit_event.c.kind, audit_event.c.at_us).where(audit_event.c.request_id == bindparam("id"))
_IS_QUEUED = table.c.state.in_(sorted({State.APPROVED, *BUSY}))
_QUEUED_IDS = select(table.c.id).where(_IS_QUEUED)
_QUEUED_VOTES = select(request_vote).where(request_vote.c.request_id.in_(_QUEUED_IDS))
_QUEUED_STEPS = select(request_step).where(request_step.c.request_id.in_(_QUEUED_IDS))
# No index of requests has the cluster or the end, but that of events does.
# What ran before a reset of the clock may bear a later time. No rollout that has begun outlives a reset.
_RECENT_IDS = select(audit_event.c.request_id).where(
    audit_event.c.cluster == bindparam("cluster"),
    audit_event.c.at_us >= bindparam("since_us"),
    audit_event.c.seq > LAST_RESET_SEQ,
)
_ENDED_IDS = (
    select(table.c.id)
    .where(table.c.id.in_(_RECENT_IDS), ~IS_CHILD, table.c.ended_us >= bindparam("since_us"))
    .order_by(table.c.ended_us, table.c.id)
)
_RAN_IDS = _ENDED_IDS.where(table.c.fence > 0)
_DECODE_ERRORS = (ValueError, TypeError, LookupError, AttributeError, RecursionError)
_REMINDERS = frozenset({EventType.REQUEST_REMINDED, EventType.REQUEST_ESCALATED})

ApprovalHook = Callable[[Connection, Request], None]
"""A function that hands an approved request to a dispatcher, in the same transaction."""

NoticeBuilder = Callable[[Request, Sequence[str]], Sequence[OutboundMessage]]
"""A function that builds the messages about a state change, given the request and its card destinations."""

RolloutNoticeBuilder = Callable[[Request, Sequence[Request], Sequence[str]], Sequence[OutboundMessage]]
"""A `NoticeBuilder` for a rollout, which also receives its children."""


@dataclass(frozen=True)
class _Search:
    """The filters of `SqlRequestRepository.find`."""

    states: frozenset[State]
    person: str | None
    cluster: str | None
    but: frozenset[str]
    with_children: bool
    delegated_to: frozenset[str] | None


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
    build_rollout_notices: RolloutNoticeBuilder = lambda _parent, _children, _places: ()
    _clock: DatabaseClock = field(init=False, repr=False, compare=False)
    _logged_ids: set[str] = field(default_factory=set, init=False, repr=False, compare=False)  # of corrupt requests

    def __post_init__(self) -> None:
        object.__setattr__(self, "_clock", DatabaseClock(self.now_us))

    def clock_us(self) -> int:
        """Return the database time, which governs creation, votes, expiry and execution."""
        with read_tx(self.engine) as connection:
            return self._clock.read(connection)

    def clock_lead_us(self) -> int:
        with read_tx(self.engine) as connection:
            return self._clock.lead_us(connection)

    def head_seq(self) -> int:
        with read_tx(self.engine) as connection:
            return claim_events.read_head_seq(connection)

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
        with_children: bool = True,
        delegated_to: Collection[str] | None = None,
    ) -> list[Request]:
        """Return matching requests, newest first. `but` lists clusters to exclude."""
        groups = None if delegated_to is None else frozenset(delegated_to)
        search = _Search(frozenset(states), person, cluster, frozenset(but), with_children, groups)
        with read_tx(self.engine) as connection:
            return self._load_readable(connection, partial(_select_page, search, limit), limit)

    def find_ended(self, states: Collection[State], after_seq: int, limit: int) -> EndedRequests:
        newest = _select_newest([[state] for state in sorted(states)], true(), limit).limit(limit)
        with read_tx(self.engine) as connection:
            return ended_requests.find(connection, states, after_seq, newest)

    def find_by_precondition(self, states: Collection[State], cluster: str, key: str) -> list[Request]:
        """Return the cluster's requests of any age whose plan has an object under this precondition, newest first."""
        has_key = table.c.plan_text.contains(f'"{key}":{{', autoescape=True)  # canonical JSON
        query = select(table.c.id).where(table.c.state.in_(sorted(states)), table.c.cluster == cluster, has_key)
        with read_tx(self.engine) as connection:
            requests = self._load_all(connection, query)
        wanted = (request for request in requests if key in request.plan.preconditions)
        return sorted(wanted, key=lambda request: request.created_us, reverse=True)

    def load_measures(self, cluster: str) -> StoredMeasures:
        with read_tx(self.engine) as connection:
            return measures.load(connection, cluster, self._clock.read(connection))

    def store_measures(self, stored: StoredMeasures, *others: StoredMeasures) -> bool:
        return measures.store(self.engine, [stored, *others])

    def find_measure_clusters(self) -> list[str]:
        with read_tx(self.engine) as connection:
            return measures.find_clusters(connection)

    def find_claims(self, cluster: str, after_seq: int, last_seq: int) -> list[tuple[int, str, str]]:
        with read_tx(self.engine) as connection:
            return measures.find_claims(connection, cluster, after_seq, last_seq)

    def due(self, now_us: int, limit: int = 100) -> list[Request]:
        """Return the requests whose timer has elapsed."""
        query = select(table.c.id).where(table.c.timer_us <= now_us).order_by(table.c.timer_us, table.c.id)
        with read_tx(self.engine) as connection:
            return self._load_readable(connection, query.limit(limit).offset, limit)

    def line(self) -> list[QueueEntry]:
        """Return the queue: all approved, running and indeterminate requests."""
        with read_tx(self.engine) as connection:
            return load_queue(connection)

    def change(self, id_: str, edit: Callable[[Request, int], RequestUpdate | None]) -> Request:
        """Apply `edit` atomically. Raise as `RequestRepository.change` does, or `StorageError`."""
        return self._change(id_, lambda _connection, request, at_us: edit(request, at_us))

    def children(self, parent_id: str) -> list[Request]:
        """Return a rollout's children by position."""
        with read_tx(self.engine) as connection:
            parent = self._load(connection, parent_id)
            return _load_children(connection, parent) if parent else []

    def add_child(
        self, parent_id: str, build: Callable[[Request, Sequence[Request], int], NewChild | None]
    ) -> Request | None:
        """Store a rollout's next child under the rollout's lock, as `RequestRepository.add_child` describes."""
        self.require()
        with write_tx(self.engine) as connection:
            parent = self._lock(connection, parent_id)
            earlier = _load_children(connection, parent)
            at_us = self._clock.read(connection)
            if not family.is_ready_for_child(parent, earlier):
                return None
            new = build(parent, earlier, at_us)
            child = family.build_child(parent, earlier, new, at_us) if new else None
            if new is None or child is None:
                return None
            if not child.steps and _is_locked(connection, child.cluster):  # a skip is never claimed
                raise ClusterBusyError(child.cluster)
            insert_request(connection, child, (), at_us, self.stamp)
            # The child's event has locked the audit log, so no other rollout can begin or end until the commit.
            is_held = not earlier and self._find_holding_rollout(connection, parent)
            if is_held or rollout_turns.find_rollout_ahead(connection, parent):
                raise ClusterBusyError(child.cluster)
            for change in family.initial_updates(parent, new, at_us):
                child = self._apply_update(connection, child, change, at_us)
            if child.state is State.APPROVED:
                self.approved(connection, child)
        self.moved(child)
        return child

    def find_rollout_ahead(self, rollout: Request) -> str:
        with read_tx(self.engine) as connection:
            return rollout_turns.find_rollout_ahead(connection, rollout)

    def find_holding_rollout(self, rollout: Request) -> str:
        with read_tx(self.engine) as connection:
            return self._find_holding_rollout(connection, rollout)

    def _find_holding_rollout(self, connection: Connection, rollout: Request) -> str:
        for other in self._load_all(connection, rollout_turns.select_unfinished_since(rollout)):
            if holds_later_rollouts(other, self._readable_children(connection, other)):
                return other.id
        return ""

    def ran_since(self, cluster: str, since_us: int) -> list[Request]:
        """Return the cluster's requests outside rollouts that were claimed and have ended since a time."""
        with read_tx(self.engine) as connection:
            return self._load_all(connection, _RAN_IDS, cluster=cluster, since_us=since_us)

    def ended_since(self, cluster: str, since_us: int) -> list[Request]:
        with read_tx(self.engine) as connection:
            return self._load_all(connection, _ENDED_IDS, cluster=cluster, since_us=since_us)

    def find_outside_tasks(self, cluster: str, vmid: int, since_us: int) -> list[Mapping[str, Any]]:
        event = audit_event.c
        # The concatenation keeps the database on the index of types.
        query = select(event.body).where(
            event.kind == EventType.OUTSIDE_TASK,
            event.at_us >= since_us,
            event.cluster + "" == cluster,
            event.body.contains(f":{vmid}:"),
        )
        with read_tx(self.engine) as connection:
            return [parse_detail(body) for body in connection.execute(query).scalars()]

    def revise_offers(self, cluster: str, revise: Callable[[Request], Request]) -> None:
        with write_tx(self.engine) as connection:
            self._revise(connection, _select_offering(cluster, self._clock.read(connection)), revise)
            mark_replies_stale(connection, cluster, self.now_us())

    def file(self, submission: Submission, event: Event) -> None:
        """Store a new request together with the event of the command that created it."""
        self.require()
        with write_tx(self.engine) as connection:
            append_event(connection, event, self.now_us())
            insert_submission(connection, submission, self.now_us(), self.stamp)

    def events(self, id_: str) -> list[RequestEvent]:
        """Return the request's ledger events in order."""
        # Without `+ 0`, SQLite walks the whole log by its primary key, because that is already in order.
        condition = (audit_event.c.request_id == id_) & (audit_event.c.chain + 0 == CHAIN)
        query = select(audit_event.c.body).where(condition).order_by(audit_event.c.seq)
        with read_tx(self.engine) as connection:
            bodies = [json.loads(body) for body in connection.execute(query).scalars()]
        events = []
        for body in bodies:
            is_authentic = self.stamp.verify_event(body, id_)
            events.append(RequestEvent(body["kind"], body["actor"], body["outcome"], body["detail"], is_authentic))
        return events

    def unreviewed(self) -> str:
        # No index of requests has the further uses within a window, but that of events does.
        used = select(audit_event.c.request_id).where(audit_event.c.kind == EventType.BREAKGLASS_OPENED)
        further = table.c.id.in_(used) & (table.c.reviewed_by == REVIEW_DUE)
        with read_tx(self.engine) as connection:
            for waiting in (IS_UNREVIEWED_GLASS, further):
                if id_ := connection.execute(select(table.c.id).where(waiting).order_by(table.c.approved_us)).scalar():
                    return str(id_)
        return ""

    def restored_us(self) -> int | None:
        kinds = (EventType.LEDGER_RESTORED, EventType.AUDIT_RECOVERED)
        query = select(audit_event.c.at_us).where(audit_event.c.kind.in_(kinds))
        with read_tx(self.engine) as connection:
            return max(connection.execute(query).scalars(), default=None)

    def _change(self, id_: str, edit: Callable[[Connection, Request, int], RequestUpdate | None]) -> Request:
        self.require()
        with write_tx(self.engine) as connection:
            request = self._lock(connection, id_)
            at_us = self._clock.read(connection)
            change = edit(connection, request, at_us)
            if change is None:
                return request
            written = [*self._follow_parent(connection, request, change, at_us)]
            if written:  # its children have raised its version
                request = self._lock(connection, id_)
            changed = self._write(connection, request, change, at_us)
        for updated, its_change in (*written, (changed, change)):
            if its_change.moved is not None:
                self.moved(updated)
        return changed

    def _lock(self, connection: Connection, id_: str) -> Request:
        request = self._load(connection, id_, locked=True)
        if request is None:
            raise RequestNotFoundError(id_)
        return request

    def _follow_parent(
        self, connection: Connection, parent: Request, change: RequestUpdate, at_us: int
    ) -> Iterator[tuple[Request, RequestUpdate]]:
        """Pass an active rollout's Stop or end on to its open child. Yield each updated child with its update."""
        if parent.state is not State.ACTIVE:
            return
        columns = _updated_fields(parent, change, at_us)
        del columns["timer_us"]
        after = replace(parent, **field_values(columns))
        is_open = table.c.state.in_([State.APPROVED, State.RUNNING])
        for child in self._readable_children(connection, parent, is_open):
            if following := family.update_after_parent(after, child, change.actor):
                yield self._write(connection, child, following, at_us), following

    def _readable_children(self, connection: Connection, parent: Request, *where: ColumnElement[bool]) -> list[Request]:
        """Load children, skipping corrupt ones: they must not prevent a Stop or the end of their rollout."""
        return self._load_all(connection, _select_children(parent.id).where(*where))

    def _load_all(self, connection: Connection, query: Select[Any], **parameters: object) -> list[Request]:
        ids = connection.execute(query, parameters).scalars().all()
        return self._load_each(connection, ids)

    def _load_each(self, connection: Connection, ids: Iterable[str]) -> list[Request]:
        """Load requests, skipping the corrupt ones."""
        requests = []
        for id_ in ids:
            try:
                request = self._load(connection, id_)
            except CorruptRequestError:
                continue
            if request:
                requests.append(request)
        return requests

    def _write(self, connection: Connection, request: Request, change: RequestUpdate, at_us: int) -> Request:
        changed = self._apply_update(connection, request, change, at_us)
        if change.moved is not None:
            self._after_transition(connection, changed, change.moved.move, change.messages)
        return changed

    def _load_readable(self, connection: Connection, ids: Callable[[int], Select[Any]], limit: int) -> list[Request]:
        """Load up to `limit` requests, not counting corrupt ones. `ids(n)` selects `limit` ids, after the first n."""
        requests: list[Request] = []
        for start in count(0, limit):
            page = connection.execute(ids(start)).scalars().all()
            requests += self._load_each(connection, page)
            if len(requests) >= limit or len(page) < limit:
                break
        return requests[:limit]

    def _load(self, connection: Connection, id_: str, *, locked: bool = False) -> Request | None:
        try:
            return load_request(connection, id_, locked=locked)
        except CorruptRequestError as error:
            if id_ not in self._logged_ids:
                self._logged_ids.add(id_)
                log.error("cannot read the request", request_id=id_, reason=error.why)  # noqa: TRY400 - bad data, not a bug
            raise

    def _after_transition(
        self, connection: Connection, request: Request, move: Trigger, report: Sequence[OutboundMessage]
    ) -> None:
        if request.parent_id and request.state is State.INDETERMINATE:  # people resolve it on a card of its own
            add_missing_cards(connection, request.id, card_destinations(connection, request.parent_id), self.now_us())
        places = card_destinations(connection, request.id)
        if request.is_rollout:
            notices = self.build_rollout_notices(request, self._readable_children(connection, request), places)
        else:
            if move is Trigger.APPROVE:
                self.approved(connection, request)
            notices = self.build_notices(request, places)
        _enqueue_messages(connection, request.cluster, merge_results(notices, report))

    def _apply_update(self, connection: Connection, request: Request, change: RequestUpdate, at_us: int) -> Request:
        family.require_active_parent(request, change)
        change = waive_review_if_unstarted(request, change)
        is_first_claim = request.state is State.APPROVED and change.moved and change.moved.move is Trigger.CLAIM
        if is_first_claim:
            change = replace(change, passed=_find_passed(connection, request))
        fields = _updated_fields(request, change, at_us)
        _compare_and_set(connection, request, fields)
        if _ends_own_run(request, change):  # before the audit log is locked, as for any other row
            self._withdraw_offers(connection, replace(request, state=fields["state"]), at_us)
            self._withdraw_snapshot_undos(connection, request.with_step(change.step))
        _write_vote_and_step(connection, request.id, change)
        output = None
        if change.step is not None and change.step.progress is not Progress.STARTED:
            output = store_output(connection, request.id, change.step.output)
        for event in events_for_update(request, change, output):
            append_event(connection, self.stamp.sign_event(event), at_us)
        if is_first_claim:
            _require_no_conflict(connection, request, change.checked_seq)
        if change.moved is None:  # otherwise they go with the notices of the transition
            _enqueue_messages(connection, request.cluster, change.messages)
        # Card updates are scheduled by the local clock, even if it is behind.
        add_missing_cards(connection, request.id, change.places, self.now_us())
        mark_cards_stale(connection, request.id, self.now_us())
        if request.parent is not None:  # its card shows this child, and is redrawn until it has the latest version
            connection.execute(update(table).where(table.c.id == request.parent_id).values(version=table.c.version + 1))
            mark_cards_stale(connection, request.parent_id, self.now_us())
        changed = load_request(connection, request.id)
        assert changed is not None  # noqa: S101 - it was there a moment ago, under this lock
        return changed

    def _withdraw_offers(self, connection: Connection, later: Request, at_us: int) -> None:
        """Take the buttons that a run has outdated off the cluster's earlier results."""
        earlier = _select_offering(later.cluster, at_us, but=later.id)
        self._revise(connection, earlier, partial(offers.after_later_run, later=later))
        mark_replies_stale(connection, later.cluster, self.now_us())

    def _withdraw_snapshot_undos(self, connection: Connection, later: Request) -> None:
        if deleted := deleted_snapshots.list_deleted(later):
            self._revise(connection, _select_takers(later, deleted), partial(offers.after_deletion, later=later))

    def _revise(self, connection: Connection, ids: Select[Any], revise: Callable[[Request], Request]) -> None:
        for id_ in sorted(connection.execute(ids).scalars()):
            try:
                earlier = _read_request(connection, id_, locked=True)
            except _DECODE_ERRORS:
                continue
            if earlier is None:
                continue
            after = revise(earlier)
            # Request again on a forced stop is judged when its card is drawn.
            if after == earlier and (offers.repeat_end_us(earlier) or 0) <= self.now_us():
                continue
            values = {"next_steps": after.next_steps, "overtaken_by": after.overtaken_by}
            _compare_and_set(connection, earlier, {**values, "version": earlier.version + 1})
            mark_cards_stale(connection, earlier.id, self.now_us())


def _is_locked(connection: Connection, cluster: str) -> bool:
    return any(entry.cluster == cluster and entry.holds_cluster for entry in load_queue(connection))


def _ends_own_run(request: Request, change: RequestUpdate) -> bool:
    """Return whether the update ends a run outside a rollout that may have changed something."""
    if change.moved is None or request.parent_id or next_state(request.state, change.moved.move) in OPEN:
        return False
    return request.with_step(change.step).may_have_begun


def _select_offering(cluster: str, at_us: int, but: str = "") -> Select[Any]:
    """Select the cluster's recent requests that still have a next step or Request again."""
    can_repeat = table.c.state.in_(sorted(offers.REPEATABLE)) & (table.c.overtaken_by == "")
    return (
        select(table.c.id)
        .where(table.c.cluster == cluster, table.c.state.in_(sorted({State.SUCCEEDED, *offers.REPEATABLE})))
        .where(table.c.created_us >= at_us - _OFFERS_AGE_US, table.c.id != but, ~IS_CHILD)
        .where(can_repeat | table.c.next_steps.is_not(None))
        .order_by(table.c.created_us.desc())
        .limit(_OFFERS_MAX)
    )


def _select_takers(later: Request, deleted: Sequence[Any]) -> Select[Any]:
    """Select the requests that may have taken these snapshots: they name one, and ended at about its time."""
    matches = []
    for stored in deleted:
        taken_us = stored.get("snapshot_time", 0) * SECOND_US
        is_near = table.c.ended_us.between(taken_us - _SNAPSHOT_MARGIN_US, taken_us + _SNAPSHOT_MARGIN_US)
        matches.append(is_near & table.c.plan_text.contains(json.dumps(stored.get("snapshot")), autoescape=True))
    return select(table.c.id).where(
        table.c.cluster == later.cluster,
        table.c.state.in_([State.SUCCEEDED, State.RECONCILED]),
        table.c.overtaken_by == "",
        or_(*matches),
    )


def _enqueue_messages(connection: Connection, cluster: str, messages: Sequence[OutboundMessage]) -> None:
    if messages:
        connection.execute(insert(outbox), [encode_message(about_cluster(message, cluster)) for message in messages])


def insert_submission(connection: Connection, submission: Submission, at_us: int, stamp: RowMac) -> None:
    """Insert a user's request, or raise `DuplicateRequestError`.

    The command's event must have been appended. That locks the audit log, so no replica can store another meanwhile.
    """
    if check := submission.duplicates:
        query = select(table.c.id).where(table.c.state.in_(sorted(OPEN)), table.c.cluster == submission.request.cluster)
        open_ids = set(connection.execute(query).scalars())
        seen_ids = {request.id for request in check.open_requests}
        unseen = [_load_if_readable(connection, id_) for id_ in sorted(open_ids - seen_ids)]
        check.require_unique([request for request in unseen if request])
    insert_request(connection, submission.request, submission.places, at_us, stamp)


def insert_request(
    connection: Connection, request: Request, places: Collection[str], at_us: int, stamp: RowMac = NO_MAC
) -> None:
    """Insert a request, its first event and its cards in the caller's transaction."""
    derived = {"timer_us": timers.next_timer_us(request), "is_shared": request.is_shared}
    connection.execute(insert(table).values(**encode_request(request), **derived))
    if request.steps:
        connection.execute(insert(request_step), [encode_step(request.id, step) for step in request.steps])
    append_event(connection, stamp.sign_event(family.with_link(creation_event(request), request)), at_us)
    insert_cards(connection, request.id, places, at_us)


def load_request(connection: Connection, id_: str, *, locked: bool = False) -> Request | None:
    """Return the request with its parent, or None. Raise `CorruptRequestError` if it cannot be decoded."""
    if not locked:
        request = _load_alone(connection, id_)
        parent = _load_parent(connection, request.parent_id if request else "")
    else:  # always the parent first, so that its lock covers the whole family
        parent_id = connection.execute(_PARENT_ID, {"id": id_}).scalar_one_or_none()
        parent = _load_parent(connection, parent_id or "", locked=True)
        request = _load_alone(connection, id_, locked=True)
    return replace(request, parent=parent) if request and parent else request


def _load_parent(connection: Connection, id_: str, *, locked: bool = False) -> Request | None:
    """Return a child's parent if it can be read. A child without one fails the integrity check."""
    try:
        return _load_alone(connection, id_, locked=locked) if id_ else None
    except CorruptRequestError:
        return None


def _load_children(connection: Connection, parent: Request) -> list[Request]:
    children = []
    for id_ in connection.execute(_select_children(parent.id)).scalars().all():
        child = _load_alone(connection, id_)
        if child:
            children.append(replace(child, parent=parent))
    return children


def _select_children(parent_id: str) -> Select[Any]:
    return select(table.c.id).where(IS_CHILD, table.c.parent_id == parent_id).order_by(table.c.position)


def _load_alone(connection: Connection, id_: str, *, locked: bool = False) -> Request | None:
    try:
        request = _read_request(connection, id_, locked=locked)
    except _DECODE_ERRORS as error:
        raise CorruptRequestError(id_, f"{type(error).__name__}: {error}"[:MAX_REASON_LENGTH]) from None
    if request and request.is_break_glass:
        request = replace(request, break_glass_reason=_load_break_glass_reason(connection, id_))
    if request and request.state in WITH_RESULT:
        return replace(request, result=load_results(connection, [id_]).get(id_))
    if request is None or request.state is not State.PENDING or request.version == 1:  # a reminder raises the version
        return request
    events = connection.execute(_EVENT_TIMES, {"id": id_})
    reminder_times_us = [at_us for kind, at_us in events if kind in _REMINDERS]
    return replace(request, reminded_us=max(reminder_times_us, default=None))


def _load_break_glass_reason(connection: Connection, id_: str) -> str:
    """Read it from the event, because the run's outcome replaces it in the request's row."""
    event = audit_event.c
    # The concatenation keeps the database on the index of requests.
    use = select(event.body).where(event.request_id == id_, event.kind + "" == EventType.BREAKGLASS_OPENED.value)
    return str(parse_detail(connection.scalar(use) or "").get("reason") or "")


def _read_request(connection: Connection, id_: str, *, locked: bool) -> Request | None:
    key = {"id": id_}
    row = connection.execute(_LOCKED_REQUEST if locked else _REQUEST, key).one_or_none()
    if row is None:
        return None
    return decode_request(row, connection.execute(_VOTES, key).all(), connection.execute(_STEPS, key).all())


@lru_cache(maxsize=256)
def _select_page(search: _Search, limit: int, start: int) -> Select[Any]:
    """Return a cached statement: every command searches, and building one takes far longer than running it."""
    by_person = true() if search.person is None else table.c.person == search.person
    by_cluster = true() if search.cluster is None else table.c.cluster == search.cluster
    condition = table.c.cluster.not_in(sorted(search.but)) & by_person & by_cluster
    if not search.with_children:
        condition &= ~IS_CHILD | (table.c.state == State.INDETERMINATE)
    if search.delegated_to is not None:
        condition &= or_(false(), *map(_is_delegated_to, sorted(search.delegated_to)))
    # The indexes are ordered per person and per state. One query over several states would sort all rows.
    states = sorted(search.states)
    groups = [states]
    if states and search.person is None:
        groups = [[state] for state in states]
    return _select_newest(groups, condition, start + limit).limit(limit).offset(start)


def _is_delegated_to(group: str) -> ColumnElement[bool]:
    """Look for the start of the plan's `DelegationRecord`, in canonical JSON. A text within it has escaped quotes."""
    return table.c.plan_text.contains(f'{DELEGATION_KEY}":{{"group":{json.dumps(group)}', autoescape=True)


def _select_newest(groups: Sequence[Sequence[State]], condition: ColumnElement[bool], most: int) -> Select[Any]:
    """Select the newest `most` ids of each group of states, merged newest first."""
    newest = table.c.created_us.desc(), table.c.id
    per_group = select(table.c.id, table.c.created_us).where(condition).order_by(*newest).limit(most)
    parts = [select(per_group.where(table.c.state.in_(group)).subquery()) for group in groups]
    merged = union_all(*parts).subquery()
    return select(merged.c.id).order_by(merged.c.created_us.desc(), merged.c.id)


def load_queue(connection: Connection) -> list[QueueEntry]:
    """Return the approved, running and indeterminate requests other than rollouts, in the caller's transaction."""
    rows = connection.execute(select(table).where(_IS_QUEUED)).all()
    if not rows:
        return []
    votes = _group_by_request(connection.execute(_QUEUED_VOTES))
    steps = _group_by_request(connection.execute(_QUEUED_STEPS))
    entries = []
    for row in rows:
        try:
            request = decode_request(row, votes[row.id], steps[row.id])
        except _DECODE_ERRORS:
            request = None
        if request and not request.is_rollout:
            overruling = claim_events.find_overruling(connection, row.id) if request.stop_by else frozenset()
            entries.append(replace(QueueEntry.of(request), overruled_by=overruling))
        elif row.state in BUSY:  # without claims, so it holds the whole cluster
            times = (row.approved_us, row.not_before_us)
            entries.append(QueueEntry(row.id, row.cluster, State(row.state), *times, is_background=row.is_background))
    return entries


def _group_by_request(rows: Iterable[Row[Any]]) -> defaultdict[str, list[Row[Any]]]:
    groups = defaultdict(list)
    for row in rows:
        groups[row.request_id].append(row)
    return groups


def _load_if_readable(connection: Connection, id_: str) -> Request | None:
    try:
        return _load_alone(connection, id_)
    except CorruptRequestError:
        return None


def _find_passed(connection: Connection, request: Request) -> tuple[str, ...]:
    claimant = QueueEntry.of(request)
    if not claimant.is_urgent:
        return ()
    turn = check_claim(load_queue(connection), claimant)
    return tuple(entry.id for entry in turn.passed)


def _require_no_conflict(connection: Connection, request: Request, checked_seq: int | None) -> None:
    """Raise `ClusterBusyError` unless the request may claim its run.

    The claim's event must have been appended. That locks the audit log, so no replica can approve a request, or
    begin or end a run, until this transaction commits.
    """
    line = load_queue(connection)
    claimant = QueueEntry.of(request)
    turn = check_claim(line, claimant)
    if turn.ahead or turn.runs_to_stop(request.id):
        raise ClusterBusyError(request.cluster)
    if checked_seq is not None and _was_overtaken(connection, line, claimant, checked_seq):
        raise ClusterBusyError(request.cluster)


def _was_overtaken(connection: Connection, line: Sequence[QueueEntry], claimant: QueueEntry, checked_seq: int) -> bool:
    """Return whether a conflicting run has outdated the claimant's recheck, or an emergency was approved during it."""
    ran_ids, approved_ids = claim_events.find_changed(connection, claimant.cluster, checked_seq)
    for id_ in ran_ids - {claimant.id}:
        other = _load_if_readable(connection, id_)
        if other is None or outdates_recheck(other.plan.claims, claimant.claims):
            return True
    emergencies = [entry for entry in line if entry.is_urgent and entry.id in approved_ids]
    return not claimant.is_urgent and any(conflicts(entry.claims, claimant.claims) for entry in emergencies)


def find_corrupt_requests(engine: Engine) -> list[tuple[CorruptRequestError, str]]:
    """Return the error and stored state of each request that cannot be decoded, newest first."""
    query = select(table.c.id, table.c.state).order_by(table.c.created_us.desc())
    corrupt = []
    with read_tx(engine) as connection:
        for id_, state in connection.execute(query).all():
            try:
                load_request(connection, id_)
            except CorruptRequestError as error:
                corrupt.append((error, state))
    return corrupt


def _updated_fields(request: Request, change: RequestUpdate, at_us: int) -> dict[str, Any]:
    fields: dict[str, Any] = {"version": request.version + 1, **change.fields}
    if change.moved is not None:
        state = next_state(request.state, change.moved.move)
        fields |= {"state": state, "why": change.moved.why, **change.moved.fields}
        if state not in OPEN:
            fields["ended_us"] = at_us
    stored = {name: value for name, value in fields.items() if name != "is_shared"}  # a column, but no field
    updated = replace(request, **field_values(stored))
    return {**fields, "timer_us": timers.next_timer_us(updated)}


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


def _write_vote_and_step(connection: Connection, request_id: str, change: RequestUpdate) -> None:
    if change.vote is not None:
        connection.execute(insert(request_vote).values(encode_vote(request_id, change.vote)))
    if change.step is not None:
        _update_step(connection, request_id, change.step.number, encode_step(request_id, change.step))
    if change.heard is not None:
        _update_step(connection, request_id, change.heard[0], {_OUTPUT_COLUMN: change.heard[1]})


def _update_step(connection: Connection, request_id: str, number: int, values: dict[str, object]) -> None:
    condition = (request_step.c.request_id == request_id) & (request_step.c.number == number)
    connection.execute(update(request_step).where(condition).values(values))


def encode_request(request: Request) -> dict[str, Any]:
    """Return the columns of a request. Votes and steps have their own tables."""
    names = [field.name for field in fields(request) if field.name not in _FIELDS_WITHOUT_COLUMN]
    return encode_fields({name: getattr(request, name) for name in names})


def encode_fields(values: Mapping[str, object]) -> dict[str, Any]:
    """Convert request fields to column values."""
    columns = {COLUMN_NAMES.get(name, name): _encode_value(value) for name, value in values.items()}
    if "next_steps" in columns:
        columns["next_steps"] = encode_next_steps(columns["next_steps"])
    return columns


def encode_vote(request_id: str, vote: Vote) -> dict[str, Any]:
    converted = {"account": _encode_account(vote.account), "groups": json.dumps(sorted(vote.groups))}
    return {**vars(vote), **converted, "request_id": request_id}


def encode_step(request_id: str, step: StepRun) -> dict[str, Any]:
    """Return the columns of a step, with the tail of its output. The full output is in `audit_blob`."""
    columns = {**vars(step), "request_id": request_id}
    columns[_OUTPUT_COLUMN] = columns.pop("output")[-TAIL_CHARS:]
    return columns


def decode_request(row: Row[Any], votes: Iterable[Row[Any]], steps: Iterable[Row[Any]]) -> Request:
    """Build a request from its rows. The plan is parsed too, so that corruption shows now and not during a run."""
    values = {name: value for name, value in row._mapping.items() if name not in {"timer_us", "is_shared"}}
    converted = {
        "state": State(row.state),
        "requester": Account(**json.loads(row.requester)),
        "demand": requirements.parse_requirements(row.demand),
        "why": _decode_text(row.why) if row.why else None,
        "next_steps": decode_next_steps(values.get("next_steps")),
        "votes": tuple(_decode_vote(vote) for vote in votes),
        "steps": tuple(_decode_step(step) for step in steps),
    }
    request = Request(**field_values({**values, **converted}))
    _ = request.plan
    return request


def _encode_text(text: Text) -> str:
    """Keep the code, which says whether a delegate may read it."""
    stored = {"en": text.render("en"), "fr": text.render("fr")}
    return json.dumps(stored | {"code": text.code} if text.code else stored)


def _decode_text(document: str) -> Text:
    stored = json.loads(document)
    return literal(stored["en"], stored["fr"]).with_code(stored.get("code", ""))


def _encode_value(value: object) -> Any:
    match value:
        case Text():
            return _encode_text(value)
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
    values["output"] = values.pop(_OUTPUT_COLUMN)
    return StepRun(**{**values, "progress": Progress(row.progress)})
