"""Storage interfaces for requests and their Slack cards, and the ledger events that an update produces.

A request changes in only one way: a pure function computes a `RequestUpdate` under a lock, and the update is written
together with its events.
"""

from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import cached_property
from hashlib import sha256
from typing import Any, Protocol

from bot.approvals.backup_waits import BackupWaits
from bot.approvals.integrity import RequestEvent
from bot.approvals.messages import OutboundMessage
from bot.approvals.request import (
    ABANDONED,
    BUSY,
    REVIEW_WAIVED,
    STATE_EVENTS,
    Progress,
    Request,
    State,
    StepRun,
    Transition,
    Vote,
    next_state,
)
from bot.core.action import Json
from bot.core.claims import Claims, ClaimType, guest_key
from bot.core.errors import BotError
from bot.core.events import Event, EventType, text_detail
from bot.core.i18n import Text, UserError
from bot.core.parsed_command import GuestEffect
from bot.core.plan import Plan
from bot.core.result_facts import FACTS_KEY
from bot.core.run_result import RESULT_KEY

BOT = "bot"
OVERRULED_BY_KEY = "overruled_by"  # in the event of a Stop that another request has caused
PASSED_KEY = "passed"  # in the claim event of an urgent request: the IDs of the earlier changes that it went ahead of


@dataclass(frozen=True)
class RequestUpdate:
    """Everything that one change to a request writes in a single transaction.

    Attributes:
        actor: An account as `TEAM/USER`, or `BOT`.
        moved: The state transition, if any.
        fields: Request fields to set in addition to those of the transition.
        heard: A running step's number and its output so far. Produces no event.
        events: Events in addition to those for the transition, vote and step.
        messages: Messages to queue.
        places: Additional channels or users to post the card to.
        checked_seq: For a claim, the newest audit event before the plan was rechecked.
        passed: For a claim, the IDs in `Turn.passed`. The store fills it in.
    """

    actor: str = BOT
    moved: Transition | None = None
    fields: Mapping[str, object] = field(default_factory=dict)
    vote: Vote | None = None
    step: StepRun | None = None
    heard: tuple[int, str] | None = None
    events: tuple[Event, ...] = ()
    messages: tuple[OutboundMessage, ...] = ()
    places: tuple[str, ...] = ()
    checked_seq: int | None = field(default=None, kw_only=True)
    passed: tuple[str, ...] = field(default=(), kw_only=True)


@dataclass(frozen=True)
class NewChild:
    """A rollout's next child, which must start before `execute_by_us`. A plan without steps records a skip."""

    id: str
    plan: Plan
    execute_by_us: int


class ClusterBusyError(BotError):
    """A conflicting request is running or has an unknown outcome, or a rollout has to wait for another."""


class RolloutEndedError(UserError):
    """A child cannot start, because its rollout has ended or was stopped."""

    def __init__(self, parent_id: str) -> None:
        super().__init__(ROLLOUT_ENDED.format(id=parent_id))


class UnreviewedBreakGlassError(BotError):
    """An earlier use of break-glass must be reviewed first."""


class RequestNotFoundError(BotError):
    """No request has this ID."""


class CorruptRequestError(UserError):
    """A stored request cannot be decoded, so it never runs. Another version or a manual edit wrote it."""

    def __init__(self, id_: str, why: str) -> None:
        super().__init__(CORRUPT_REQUEST.format(id=id_))
        self.id = id_
        self.why = why


@dataclass(frozen=True)
class QueueEntry:
    """The request fields needed to determine execution order.

    Attributes:
        person: Its requester.
        claims: Its plan's claims, with the steps that are running or may yet run.
        unclaimed_guests: The guests that a plan without claims changes.
        started_steps: The numbers of the steps that may be running.
        overruled_by: The IDs of the requests that have recorded a Stop on it.
    """

    id: str
    cluster: str
    state: State
    approved_us: int | None
    not_before_us: int | None
    person: str = field(default="", kw_only=True)
    is_background: bool = field(default=False, kw_only=True)
    is_child: bool = field(default=False, kw_only=True)
    claims: Claims | None = field(default=None, kw_only=True)
    unclaimed_guests: frozenset[str] = field(default=frozenset(), kw_only=True)
    backup_waits: BackupWaits = field(default=BackupWaits(), kw_only=True)
    started_steps: frozenset[int] = field(default=frozenset(), kw_only=True)
    overruled_by: frozenset[str] = field(default=frozenset(), kw_only=True)

    @classmethod
    def of(cls, request: Request) -> QueueEntry:
        """Describe a request, without `overruled_by`, which is in its events."""
        started = {run.number for run in request.steps if run.progress in {Progress.STARTED, Progress.UNKNOWN}}
        unsent = {run.number for run in request.steps if run.progress is Progress.TODO}
        is_halted = request.stop_by or request.state is State.INDETERMINATE
        may_run = started if is_halted else started | unsent
        claims = request.plan.claims
        return cls(
            request.id,
            request.cluster,
            request.state,
            request.approved_us,
            request.not_before_us,
            person=request.person,
            is_background=request.is_background,
            is_child=bool(request.parent_id),
            claims=claims.with_steps(may_run) if claims else None,
            unclaimed_guests=_name_guests(request.plan),
            backup_waits=BackupWaits.of(request.plan),
            started_steps=frozenset(started),
        )

    @cached_property
    def guests(self) -> frozenset[str]:
        """The guests whose changes keep the order of their approval."""
        return self.claims.guests if self.claims else self.unclaimed_guests

    @cached_property
    def approval_order(self) -> tuple[bool, bool, int, str]:
        """A pending request counts as the latest approval. A rollout's child gives way to every other request."""
        return (self.is_child, self.state is State.PENDING, self.approved_us or 0, self.id)

    def may_undo(self, urgent: Plan) -> bool:
        """Return whether this waiting request could start a guest that the urgent one forces off."""
        forced = urgent.claims
        if self.state is not State.APPROVED or forced is None:
            return False
        if forced.type is not ClaimType.FORCE or urgent.guest_effect is not GuestEffect.STOPS:
            return False
        if self.claims is None:  # such as `return` or `ha set`
            return bool(self.guests & forced.guests)
        for node, vmid in self.claims.arrivals:
            if guest_key(vmid) in forced.guests or guest_key(vmid, node) in forced.guests:
                return True
        return False

    @property
    def claims_once_stopped(self) -> Claims | None:
        return self.claims.with_steps(self.started_steps) if self.claims else None

    @property
    def is_urgent(self) -> bool:
        return self.claims is not None and self.claims.is_urgent

    @property
    def is_thaw(self) -> bool:
        """Whether it passes the queue. Unlike an urgent request, it ends no other."""
        return self.claims is not None and self.claims.type is ClaimType.THAW

    @property
    def needs_urgent_worker(self) -> bool:
        """Whether it passes the queue, or an urgent request may be waiting for it to stop."""
        return self.is_urgent or self.is_thaw or bool(self.overruled_by)

    @property
    def holds_cluster(self) -> bool:
        return self.state in BUSY and not self.is_background

    @property
    def lane(self) -> str:
        """The name that entries without claims share, as they run one at a time. A run in the background has its own."""
        return f"{self.cluster}/{self.id}" if self.is_background else self.cluster


def _name_guests(plan: Plan) -> frozenset[str]:
    """Name the guests of a plan without claims in both ways, since its nodes may be hosts outside a cluster."""
    if not plan.guests:
        return frozenset()
    names = {guest_key(vmid) for vmid in plan.guests}
    for host in {step.on for step in plan.steps}:
        names.update(guest_key(vmid, host) for vmid in plan.guests)
    return frozenset(names)


@dataclass(frozen=True)
class EndedRequests:
    """Requests that have ended.

    Attributes:
        actions: The action of each by its ID, newest first.
        head_seq: The newest audit event at the time of the search.
        is_complete: Whether the result replaces earlier ones, rather than adding to them.
    """

    actions: dict[str, str]
    head_seq: int
    is_complete: bool


@dataclass(frozen=True)
class StoredMeasures:
    """A cluster's record of open measures.

    Attributes:
        version: How often it has been stored.
        seq: It includes the requests that were claimed up to this audit event.
        head_seq: The newest audit event when it was loaded, at the database time `at_us`.
    """

    cluster: str
    version: int
    seq: int
    text: str
    head_seq: int
    at_us: int


class RequestRepository(Protocol):
    """Storage for requests.

    A corrupt request is logged once and left out of listings, timers and the queue, so that it does not block others.
    """

    def clock_us(self) -> int:
        """Return the database time, never earlier than the last ledger event. All request times use it."""

    def clock_lead_us(self) -> int:
        """Return how far `clock_us` is ahead of the host's clock, or 0. A lead remains after that clock was ahead."""
        return 0

    def head_seq(self) -> int | None:
        """Return the number of the newest audit event, for `RequestUpdate.checked_seq`."""
        return None

    def require_open(self) -> None:
        """Raise `UserError` while the database's integrity is in doubt and only reads are allowed."""

    def get(self, id_: str) -> Request | None:
        """Return the request or None. Raise `CorruptRequestError` if it cannot be decoded."""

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
        """Return matching requests, newest first, excluding the clusters in `but`.

        Without `with_children`, the children of rollouts are left out unless their outcome is unknown.
        `delegated_to` narrows the search to the requests made for one of these groups. It authorizes nothing.
        """

    def load_measures(self, cluster: str) -> StoredMeasures:
        """Return the cluster's record. Its text is empty if it has never been stored."""

    def store_measures(self, stored: StoredMeasures, *others: StoredMeasures) -> bool:
        """Store all these records or none. Return False if another version of one has been stored since it was loaded."""

    def find_measure_clusters(self) -> list[str]:
        """Return the names of the clusters that have a record."""
        return []

    def find_claims(self, cluster: str, after_seq: int, last_seq: int) -> list[tuple[int, str, str]]:
        """Return the event number, request ID and action of each claim in a range of audit events, oldest first.

        A claim whose event has been pruned counts as event 1.
        """

    def find_ended(self, states: Collection[State], after_seq: int, limit: int) -> EndedRequests:
        """Return the requests that reached one of these final states after an audit event.

        For event 0, or one that the log does not have yet, return the newest `limit` in these states.
        """

    def find_by_precondition(self, states: Collection[State], cluster: str, key: str) -> list[Request]:
        """Return the cluster's requests of any age whose plan has an object under this precondition, newest first."""

    def due(self, now_us: int, limit: int = 100) -> list[Request]:
        """Return the requests whose next timer is due."""

    def line(self) -> list[QueueEntry]:
        """Return approved, running and indeterminate requests. The last two hold their cluster even if corrupt.

        Rollouts are never in the queue. Their children are.
        """

    def change(self, id_: str, edit: Callable[[Request, int], RequestUpdate | None]) -> Request:
        """Lock a request, apply the update that `edit` returns, and return the updated request.

        `edit` receives the request and the database time. If it raises or returns None, nothing is written. A write
        that conflicts with a stored version, fence or vote is rejected. An approved request is handed to the dispatcher
        in the same transaction, unless it is a rollout.

        A child's parent is locked first, and `edit` sees it as `Request.parent`. Every update of a child raises the
        parent's version. An update that stops or ends a rollout reaches its open child in the same transaction.

        Raises:
            ClusterBusyError: The update is a claim that conflicts with a run, also one that has ended since
                `checked_seq`, or with an urgent request that was approved since. Or it is not urgent, and would
                overtake an earlier change to one of its guests.
            RolloutEndedError: The update starts a child whose rollout has ended or was stopped.
            UnreviewedBreakGlassError: The update uses break-glass while an earlier use awaits review.
            RequestNotFoundError: The request does not exist.
            CorruptRequestError: The request cannot be decoded.
        """

    def children(self, parent_id: str) -> list[Request]:
        """Return a rollout's children by position. Raise `CorruptRequestError` if one cannot be decoded."""

    def add_child(
        self, parent_id: str, build: Callable[[Request, Sequence[Request], int], NewChild | None]
    ) -> Request | None:
        """Lock a rollout, store the child that `build` returns as approved, and return it.

        `build` receives the rollout, its children and the database time. The result is None, and nothing is written,
        unless the rollout accepts children, all earlier ones succeeded or were postponed, and the plan names the next
        node. A child without steps succeeds at once; any other is handed to the dispatcher.

        Raises:
            ClusterBusyError: The child has no steps and the cluster is locked, or another rollout is ahead of this
                one or holds it.
            RequestNotFoundError: The rollout does not exist.
            CorruptRequestError: The rollout or one of its children cannot be decoded.
        """

    def find_rollout_ahead(self, rollout: Request) -> str:
        """Return the ID of another rollout that has begun on the cluster and has not ended, or an empty string."""

    def find_holding_rollout(self, rollout: Request) -> str:
        """Return the ID of a rollout that halted on the cluster after this one was requested, or an empty string."""

    def ran_since(self, cluster: str, since_us: int) -> list[Request]:
        """Return the cluster's requests outside rollouts that were claimed and have ended since a time."""

    def ended_since(self, cluster: str, since_us: int) -> list[Request]:
        """Return the cluster's requests outside rollouts that have ended since a time, even without running."""

    def find_outside_tasks(self, cluster: str, vmid: int, since_us: int) -> list[Mapping[str, Any]]:
        """Return the details of the `outside.task` events since then whose UPID may name the guest."""

    def revise_offers(self, cluster: str, revise: Callable[[Request], Request]) -> None:
        """Store the next steps that `revise` leaves the cluster's recent results, and have their messages updated."""

    def events(self, id_: str) -> list[RequestEvent]:
        """Return the request's ledger events, oldest first."""

    def unreviewed(self) -> str:
        """Return the ID of the oldest unreviewed break-glass request, or an empty string."""

    def restored_us(self) -> int | None:
        """Return the time of the last recorded restore from a backup, if any."""


@dataclass(frozen=True)
class Card:
    """A Slack message or modal that displays a request.

    Attributes:
        place: The target channel, or user for a direct message. For a follower, `USER/TS` or `USER/HASH/MODAL`.
        channel: The channel of the posted message, or the modal's ID; empty before it is posted.
        ts: The timestamp of the posted message, or the modal's hash; empty before it is posted.
        drawn: The request version displayed. 0 if not completely sent yet, negative if it must be posted again.
    """

    request_id: str
    place: str
    channel: str = ""
    ts: str = ""
    drawn: int = 0
    attempts: int = 0

    @property
    def needs_repost(self) -> bool:
        """Whether a new message must replace an existing or deleted one."""
        return self.drawn < 0 and self.ts != ""

    @property
    def is_follower(self) -> bool:
        """Whether it is one user's reply about the request, which becomes its card once the request changes."""
        return "/" in self.place

    @property
    def is_modal(self) -> bool:
        return self.place.endswith(f"/{self.channel}")

    @property
    def reader(self) -> str:
        """The channel or user that sees it."""
        return self.place.partition("/")[0]


class CardRepository(Protocol):
    """Storage that tracks where cards are posted and which are out of date."""

    def due(self, limit: int, *, now_us: int) -> list[Card]:
        """Lease the cards that need rendering. No other caller receives them until the lease ends."""

    def drawn(self, drawn: Card, *, now_us: int, again_us: int | None) -> None:
        """Record that a card was posted or updated. `again_us` schedules a refresh even if nothing changes."""

    def later(self, drawn: Card, *, due_us: int | None) -> None:
        """Record a failed attempt and retry at `due_us`, or never if it is None."""

    def postpone(self, waiting: Card, *, due_us: int) -> None:
        """Release a leased card without counting an attempt."""

    def notify_once(self, message: OutboundMessage) -> None:
        """Queue a message about a card, unless the same one was queued recently."""

    def repost(self, request_id: str, place: str, *, now_us: int) -> None:
        """Schedule the card to be posted as a new message, even if one exists there."""

    def follow(self, follower: Card, *, now_us: int) -> None:
        """Keep a delivered reply up to date from now on."""

    def find(self, request_id: str, place: str) -> Card | None:
        """Return the request's card for a channel or user, if it has been posted."""


def waive_review_if_unstarted(request: Request, edit: RequestUpdate) -> RequestUpdate:
    """Return the update, with the review waived if it ends a break-glass request that cannot have run."""
    if edit.moved is None or not request.is_break_glass or next_state(request.state, edit.moved.move) not in ABANDONED:
        return edit
    if request.with_step(edit.step).may_have_begun:
        return edit
    return replace(edit, moved=replace(edit.moved, fields={"reviewed_by": REVIEW_WAIVED, **edit.moved.fields}))


def events_for_update(request: Request, edit: RequestUpdate, output: Json = None) -> tuple[Event, ...]:
    """Return the ledger events for an update, in order. `output` is the ledger's record of the step's output."""
    events: list[Event] = []
    if edit.vote is not None:
        events.append(_update_event(request, edit, EventType.VOTE_RECORDED, edit.vote.verdict, _vote_detail(edit.vote)))
    if edit.step is not None and request.state is not State.INDETERMINATE:  # following it again is no second start
        kind = EventType.RUN_STARTED if edit.step.progress is Progress.STARTED else EventType.RUN_FINISHED
        events.append(_update_event(request, edit, kind, edit.step.progress, _step_detail(request, edit.step, output)))
    if edit.moved is not None:
        state = next_state(request.state, edit.moved.move)
        detail = _transition_detail(edit.moved, edit.fields)
        if edit.passed:
            detail[PASSED_KEY] = [*edit.passed]
        events.append(_update_event(request, edit, STATE_EVENTS[state], state, detail))
    return (*events, *_extra_events(edit))


def _extra_events(update: RequestUpdate) -> tuple[Event, ...]:
    """Return the update's explicit events, with the changed fields recorded in the last one."""
    fields = _json_fields(update.fields)
    if not (update.events and fields):
        return update.events
    *others, last = update.events
    return (*others, replace(last, detail={**last.detail, "set": fields}))


def request_event(request: Request, kind: EventType, actor: str, outcome: str, **detail: Json) -> Event:
    """Build a ledger event about a request."""
    detail = {"plan_hash": request.plan_hash, **detail}
    return Event(kind, actor, request.cluster or None, request.plan.action, request.id, outcome, detail)


def _update_event(
    request: Request, update: RequestUpdate, kind: EventType, outcome: str, detail: Mapping[str, Json]
) -> Event:
    return request_event(request, kind, update.actor, str(outcome), **detail)


def _vote_detail(vote: Vote) -> dict[str, Json]:
    shown: dict[str, Json] = {"person": vote.person, "name": vote.name, "via": vote.via}
    counted: dict[str, Json] = {"number": vote.number, "at_us": vote.at_us, "groups": [*sorted(vote.groups)]}
    return {**shown, **counted, "typed": vote.typed, "statement": vote.statement}


def _step_detail(request: Request, step: StepRun, output: Json) -> dict[str, Json]:
    planned = request.plan.steps[step.number]
    values: dict[str, Json] = {"step": step.number, "node": planned.on, "argv": list(planned.argv), "fence": step.fence}
    values["started_us"] = step.started_us
    if step.progress is Progress.STARTED:
        return {**values, "boot_id": step.boot_id, "guard_sha256": sha256(planned.guard.encode()).hexdigest()}
    took_us = (step.finished_us or 0) - (step.started_us or 0)
    values["finished_us"] = step.finished_us
    return {**values, "exit": step.exit, "took_us": took_us, "output": output}


def _transition_detail(moved: Transition, fields: Mapping[str, object]) -> dict[str, Json]:
    """Describe a transition. Fields are merged in the order they are written, so the later value wins."""
    reason = moved.why.render("en") if moved.why else None
    result: dict[str, Json] = {RESULT_KEY: moved.result.to_json()} if moved.result else {}
    if moved.facts:
        result[FACTS_KEY] = moved.facts.to_json()
    changed = {**_json_fields(fields), "why": reason, **_json_fields(moved.fields)}
    return {**text_detail("why", moved.why), "set": changed, **result}


def _json_fields(fields: Mapping[str, object]) -> dict[str, Json]:
    """Keep the JSON scalars, rendering `Text` values in English."""
    scalars: dict[str, Json] = {}
    for name, value in fields.items():
        if isinstance(value, Text):
            scalars[name] = value.render("en")
        elif value is None or isinstance(value, str | int):
            scalars[name] = value
    return scalars


ROLLOUT_ENDED = Text("Rollout {id} is no longer active")
CORRUPT_REQUEST = Text(
    "Request {id} cannot be read and will not run. It was written by another version of the bot or edited "
    "manually. Submit it again."
)
