"""MERGED

Where one card of a request hangs. A port: the database keeps it, the Slack edge draws it.

The requests there are, and the one way to change one: under a lock, by a pure function, with its events. A port.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping
from dataclasses import dataclass, field, replace
from hashlib import sha256
from typing import Protocol

from bot.approvals.integrity import RequestEvent
from bot.approvals.messages import OutboundMessage
from bot.approvals.request import (
    ABANDONED,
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
from bot.core.errors import BotError
from bot.core.events import Event, EventType
from bot.core.i18n import Text, UserError


@dataclass(frozen=True)
class Card:
    """*place*: a channel, or a person to whom it goes directly. *channel*, *ts*: of its message, "" before there is one.

    *drawn*: the version of the request that it shows; 0: not all of it was sent yet; negative: it is to be put up anew.
    """

    request_id: str
    place: str
    channel: str = ""
    ts: str = ""
    drawn: int = 0
    attempts: int = 0

    @property
    def needs_repost(self) -> bool:
        """One hangs, or was deleted, and a new message is to take its place."""
        return self.drawn < 0 and self.ts != ""


class CardRepository(Protocol):
    """Which cards show the past, and where each hangs."""

    def due(self, limit: int, *, now_us: int) -> list[Card]:
        """Those to be drawn now. They are lent: for a while nobody else gets the same."""

    def drawn(self, drawn: Card, *, now_us: int, again_us: int | None) -> None:
        """It hangs at its channel and ts now. *again_us*: when to draw it anew even if nothing changes."""

    def later(self, drawn: Card, *, due_us: int | None) -> None:
        """It could not be drawn; None: it never can be."""

    def postpone(self, waiting: Card, *, due_us: int) -> None:
        """Return a lent card without counting an attempt."""

    def notify_once(self, letter: OutboundMessage) -> None:
        """Queue a message about a card, unless the same one was queued recently."""

    def put_up(self, request_id: str, place: str, *, now_us: int) -> None:
        """Hang it there anew: as a new message, also where one hung before."""

    def hung(self, request_id: str, channel: str) -> str:
        """The ts of its message in *channel*, or ""."""


BOT = "bot"


@dataclass(frozen=True)
class RequestUpdate:
    """What one change of a request writes, in one transaction. *actor*: an account as `TEAM/USER`, or BOT.

    *fields*: of the request, beside what the move sets. *events*: beside those that the move, the vote and the step
    make. *letters*: messages that go out with it. *places*: where its card is put up besides. *heard*: a step's number and what it printed so far; no event.
    """

    actor: str = BOT
    moved: Transition | None = None
    fields: Mapping[str, object] = field(default_factory=dict)
    vote: Vote | None = None
    step: StepRun | None = None
    heard: tuple[int, str] | None = None
    events: tuple[Event, ...] = ()
    letters: tuple[OutboundMessage, ...] = ()
    places: tuple[str, ...] = ()


class ClusterBusyError(BotError):
    """The cluster is taken: another request of it is running, or its outcome is not known."""


class UnreviewedBreakGlassError(BotError):
    """An earlier break-glass waits for its review: no other until then."""


class RequestNotFoundError(BotError):
    """There is no such request."""


class CorruptRequestError(UserError):
    """What is stored of it cannot be read here: another version wrote it, or somebody by hand. It never runs."""

    def __init__(self, id_: str, why: str) -> None:
        super().__init__(CORRUPT_REQUEST.format(id=id_))
        self.id = id_
        self.why = why


@dataclass(frozen=True)
class QueueEntry:
    """As much of a request as it takes to say whose turn it is."""

    id: str
    cluster: str
    state: State
    approved_us: int | None
    not_before_us: int | None


class RequestRepository(Protocol):
    """The requests, in the database. One that cannot be read is in nobody's way: no list has it, it is never due, nor
    does it wait in line; a log names it once.
    """

    def clock_us(self) -> int:
        """The database's clock, never behind the ledger: by it a request is made, voted on, expired and run."""

    def require_open(self) -> None:
        """Raise `Refused` while the database is in doubt: then nothing is changed, only read."""

    def get(self, id_: str) -> Request | None:
        """Raise `Illegible` if it is there and cannot be read."""

    def find(
        self,
        states: Collection[State],
        *,
        person: str | None = None,
        cluster: str | None = None,
        but: Collection[str] = (),
        limit: int = 50,
    ) -> list[Request]:
        """The newest first. *but*: clusters of which none is wanted."""

    def due(self, now_us: int, limit: int = 100) -> list[Request]:
        """Those whose timer has come."""

    def line(self) -> list[QueueEntry]:
        """All that are approved, running, or of unknown outcome; the latter two keep their cluster even if illegible."""

    def change(self, id_: str, edit: Callable[[Request, int], RequestUpdate | None]) -> Request:
        """Lock it, ask *edit* what to write (given the request and the database's clock), write it, return it as it is.

        What *edit* raises goes through, and nothing is written then; None writes nothing. A version, a fence or a
        vote that is there already loses: raise `Busy` if a claim finds its cluster taken, `Unreviewed` if a break-glass
        finds another that waits for its review, `Gone` if there is none, `Illegible` if it cannot be read.
        An approval is handed to the dispatcher in the same transaction.
        """

    def story(self, id_: str) -> list[RequestEvent]:
        """All that the ledger says of it, in order."""

    def unreviewed(self) -> str:
        """The newest break-glass that nobody has reviewed yet, or ""."""


def waive_review_if_unstarted(request: Request, edit: RequestUpdate) -> RequestUpdate:
    """*edit*; where it ends a break-glass under which nothing can have begun, nobody has to review that."""
    if edit.moved is None or not request.by_glass or next_state(request.state, edit.moved.move) not in ABANDONED:
        return edit
    steps = tuple(edit.step if edit.step and edit.step.number == step.number else step for step in request.steps)
    if replace(request, steps=steps).may_have_begun:
        return edit
    return replace(edit, moved=replace(edit.moved, fields={"reviewed_by": REVIEW_WAIVED, **edit.moved.fields}))


def events_for_update(request: Request, edit: RequestUpdate, output: Json = None) -> tuple[Event, ...]:
    """What the ledger says of *edit* to *request*, in order. *output*: what it says of what the step printed."""
    found: list[Event] = []
    if edit.vote is not None:
        found.append(_update_event(request, edit, EventType.VOTE_RECORDED, edit.vote.verdict, _vote_detail(edit.vote)))
    if edit.step is not None:
        kind = EventType.RUN_STARTED if edit.step.progress is Progress.STARTED else EventType.RUN_FINISHED
        found.append(_update_event(request, edit, kind, edit.step.progress, _step_detail(request, edit.step, output)))
    if edit.moved is not None:
        state = next_state(request.state, edit.moved.move)
        found.append(
            _update_event(request, edit, STATE_EVENTS[state], state, _transition_detail(edit.moved, edit.fields))
        )
    return (*found, *_extra_events(edit))


def _extra_events(edit: RequestUpdate) -> tuple[Event, ...]:
    """What was changed beside the state is told too, by the last event of those that came with it."""
    fields = _json_fields(edit.fields)
    if not (edit.events and fields):
        return edit.events
    *others, last = edit.events
    return (*others, replace(last, detail={**last.detail, "set": fields}))


def request_event(request: Request, kind: EventType, actor: str, outcome: str, **detail: Json) -> Event:
    """An event of *request* that no move makes."""
    detail = {"plan_hash": request.plan_hash, **detail}
    return Event(kind, actor, request.cluster or None, request.plan.action, request.id, outcome, detail)


def _update_event(
    request: Request, edit: RequestUpdate, kind: EventType, outcome: str, detail: Mapping[str, Json]
) -> Event:
    return request_event(request, kind, edit.actor, str(outcome), **detail)


def _vote_detail(vote: Vote) -> dict[str, Json]:
    shown: dict[str, Json] = {"person": vote.person, "name": vote.name, "via": vote.via}
    counted: dict[str, Json] = {"number": vote.number, "at_us": vote.at_us, "groups": [*sorted(vote.groups)]}
    return {**shown, **counted, "typed": vote.typed, "statement": vote.statement}


def _step_detail(request: Request, step: StepRun, output: Json) -> dict[str, Json]:
    planned = request.plan.steps[step.number]
    told: dict[str, Json] = {"step": step.number, "node": planned.on, "argv": list(planned.argv), "fence": step.fence}
    told["started_us"] = step.started_us
    if step.progress is Progress.STARTED:
        return {**told, "boot_id": step.boot_id, "guard_sha256": sha256(planned.guard.encode()).hexdigest()}
    took_us = (step.finished_us or 0) - (step.started_us or 0)
    told["finished_us"] = step.finished_us
    return {**told, "exit": step.exit, "took_us": took_us, "output": output}


def _transition_detail(moved: Transition, fields: Mapping[str, object]) -> dict[str, Json]:
    """In the order in which they are written: the later one wins."""
    why = moved.why.render("en") if moved.why else None
    return {"why": why, "set": {**_json_fields(fields), "why": why, **_json_fields(moved.fields)}}


def _json_fields(fields: Mapping[str, object]) -> dict[str, Json]:
    """Words and numbers; of what is told in more than one language, the English."""
    told = {name: value.render("en") if isinstance(value, Text) else value for name, value in fields.items()}
    return {name: value for name, value in told.items() if value is None or isinstance(value, (str, int))}


CORRUPT_REQUEST = Text(
    en="Request {id} cannot be read: another version of the bot wrote it, or somebody by hand. It never runs; ask again",
    fr="La demande {id} est illisible : une autre version du bot l'a écrite, ou quelqu'un à la main. Elle n'est jamais "
    "exécutée ; redemandez",
)
