"""Verification of the request tables against a replay of the ledger's events."""

import json
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, field
from hashlib import sha256
from typing import Any

from sqlalchemy import Connection, Row, select

from bot.approvals.request import STATE_EVENTS, TRANSITIONS, IllegalTransitionError, Progress, State
from bot.core.claims import SHARED_TYPES
from bot.core.events import EventType
from bot.core.legacy import audit_events
from bot.core.legacy.steps import intent_of_stored
from bot.core.step_intents import FollowBackup
from bot.ledger.verify_audit import RolloutAudit
from bot.store.db.tables import audit_blob, request, request_step, request_vote
from bot.store.ledger import outputs

STATE_BY_EVENT = {str(kind): str(state) for state, kind in STATE_EVENTS.items()}
ENDED = "its end"  # the state of an archived request; only finished ones are archived
# The empty state precedes a request's first event.
NEXT_STATES: dict[str, frozenset[str]] = {"": frozenset({State.PENDING}), ENDED: frozenset()}
NEXT_STATES |= {state: frozenset(moves.values()) for state, moves in TRANSITIONS.items()}
STEP_EVENTS = frozenset({EventType.RUN_STARTED, EventType.RUN_FINISHED})
# Events that change a request but not its state.
UPDATE_EVENTS = (
    EventType.REQUEST_EXPLAINED,
    EventType.REQUEST_REMINDED,
    EventType.REQUEST_ESCALATED,
    EventType.REQUEST_WAITING,
    EventType.REQUEST_RECHECKED,
    EventType.RUN_STOPPING,
)
BREAK_GLASS_EVENTS = (EventType.BREAKGLASS_OPENED, EventType.BREAKGLASS_REVIEWED)
REPLAYED_EVENTS = frozenset(
    {
        *STATE_BY_EVENT,
        EventType.VOTE_RECORDED,
        *STEP_EVENTS,
        *UPDATE_EVENTS,
        *BREAK_GLASS_EVENTS,
        EventType.OUTPUT_ERASED,
    }
)
INITIAL_REQUEST = {
    "approved_us": None,
    "not_before_us": None,
    "execute_by_us": None,
    "fence": 0,
    "owner": "",
    "stop_by": "",
}
INITIAL_REQUEST |= {"by_glass": False, "reviewed_by": "", "ended_by": "", "why": None, "did": None, "reminded": 0}
INITIAL_STEP = {"progress": "todo", "fence": 0, "boot_id": "", "exit": None, "started_us": None, "finished_us": None}
# The fields that events record. The other columns are only for display.
VOTE_FIELDS = ("person", "name", "via", "typed", "statement", "number", "at_us", "groups", "plan_hash")
STEP_FIELDS = ("fence", "boot_id", "exit", "started_us", "finished_us")


@dataclass
class ReplayedRequest:
    """The state of a request according to its events."""

    state: str = ""
    created: Mapping[str, Any] = field(default_factory=dict)
    fields: dict[str, Any] = field(default_factory=dict)
    votes: list[dict[str, Any]] = field(default_factory=list)
    steps: dict[int, dict[str, Any]] = field(default_factory=dict)
    outputs: dict[int, dict[str, Any]] = field(default_factory=dict)  # by step number
    lost_outputs: list[tuple[int, dict[str, Any]]] = field(default_factory=list)  # of steps that were followed again
    planned: int = 0  # how many steps its plan has
    may_release_cluster: bool = False
    is_shared: bool = False

    def apply_transition(self, kind: str) -> None:
        """Enter the event's state. Raise if the state machine has no such transition."""
        if STATE_BY_EVENT[kind] not in NEXT_STATES[self.state]:
            raise IllegalTransitionError(f"{kind} cannot follow {self.state or 'nothing'}")
        if self.state == State.INDETERMINATE and kind == EventType.RUN_CLAIMED:
            self._reopen_lost_steps()
        self.state = STATE_BY_EVENT[kind]

    def _reopen_lost_steps(self) -> None:
        for number, step in self.steps.items():
            if step["progress"] != Progress.UNKNOWN:
                continue
            step.update(progress=Progress.STARTED, finished_us=None)
            step.pop("said", None)  # known only after an erasure
            if output := self.outputs.pop(number, None):
                self.lost_outputs.append((number, output))

    def apply_step(self, progress: str | None, detail: Mapping[str, Any]) -> None:
        number, output = detail["step"], detail.get("output") or {}
        step = {"progress": progress, **_pick(detail, STEP_FIELDS)}
        row_digest = audit_events.row_digest(output)
        if row_digest is not None:
            step["said"] = row_digest
        elif output:
            copies = audit_events.superseded_digests(self.outputs.get(number))
            self.outputs[number] = {"digest": str(output["digest"]), "bytes": output["bytes"], "copies": copies}
        self.steps[number] = {**self.steps.get(number, {}), **step}

    def apply_erasure(self, steps: Iterable[int], at_us: int) -> None:
        """Expect the steps' output to be erased, including the tail in their rows."""
        for number in steps:
            self.steps.get(number, {})["said"] = _digest("")
            for output_number, output in (*self.outputs.items(), *self.lost_outputs):
                if output_number == number and output["bytes"]:
                    output.setdefault("erased_us", at_us)


@dataclass
class RequestReplay:
    """A replay whose memory grows with requests, not events. `earlier` lists requests from unread archives."""

    requests: dict[str, ReplayedRequest] = field(default_factory=dict)
    earlier: frozenset[str] = frozenset()
    rollouts: RolloutAudit = field(default_factory=RolloutAudit)

    def apply(
        self, id_: str | None, kind: str, actor: str, cluster: str | None, outcome: str | None, body: str
    ) -> None:
        """Apply the next event. Raise if it is an illegal transition."""
        event = json.loads(body)
        detail = event["detail"]
        if id_ is None:  # a check blocked the change, so no request was created
            return
        self.rollouts.add(event)
        replayed = self.requests.setdefault(id_, ReplayedRequest(ENDED if id_ in self.earlier else ""))
        replayed.fields.update(detail.get("set") or {})
        if kind in STATE_BY_EVENT:
            replayed.apply_transition(kind)
            if kind == EventType.REQUEST_CREATED:
                plan = json.loads(detail["plan"])
                steps = plan["steps"]
                replayed.is_shared = plan.get("claims", {}).get("type") in SHARED_TYPES
                replayed.planned = len(steps)
                replayed.may_release_cluster = FollowBackup() in map(intent_of_stored, steps)
                replayed.created = {**_initial_fields(actor, detail), "cluster": cluster or ""}
        elif kind == EventType.VOTE_RECORDED:
            replayed.votes.append({"verdict": outcome, "account": actor, **_pick(detail, VOTE_FIELDS)})
        elif kind in STEP_EVENTS:
            replayed.apply_step(outcome, detail)
        elif kind == EventType.OUTPUT_ERASED:
            replayed.apply_erasure(detail["steps"], event["at_us"])

    def problems(self, connection: Connection) -> Iterator[str]:
        """Yield the unauthorized runs of children, and each difference between the tables and the replayed events."""
        if self.rollouts.problem:
            yield self.rollouts.problem
        seen = set()
        for row in connection.execute(select(request).order_by(request.c.created_us, request.c.id)):
            seen.add(row.id)
            replayed = self.requests.get(row.id)
            if row.id in self.earlier:
                continue
            if replayed is None or not replayed.created:
                yield f"request {row.id}: no creation event"
                continue
            yield from (f"request {row.id}: {problem}" for problem in _compare_request(connection, row, replayed))
        yield from (
            f"request {id_}: its row is missing"
            for id_, replayed in self.requests.items()
            if _is_row_missing(id_, replayed, seen)
        )
        for table in (request_vote, request_step, audit_blob):
            orphans = select(table.c.request_id).where(table.c.request_id.not_in(select(request.c.id)))
            yield from (f"request {id_}: its row is missing" for id_ in connection.execute(orphans).scalars())


def _is_row_missing(id_: str, replayed: ReplayedRequest, seen: set[str]) -> bool:
    return id_ not in seen and bool(replayed.created)


def _initial_fields(actor: str, detail: Mapping[str, Any]) -> dict[str, Any]:
    names = ("plan_hash", "demand", "person", "name", "channel", "reason", "ticket", "created_us", "approve_by_us")
    new = INITIAL_REQUEST if audit_events.records_field_updates(detail) else {}
    link = {"parent_id": "", "position": 0, **_pick(detail, ("parent_id", "position"))}
    return {**new, **link, "requester": actor, "plan_text": _digest(detail["plan"]), **_pick(detail, names)}


def _compare_request(connection: Connection, row: Row[Any], replayed: ReplayedRequest) -> Iterator[str]:
    if row.state != replayed.state:
        yield f"its state is {row.state}, its events say {replayed.state}"
    if row._mapping.get("is_background") and not (replayed.may_release_cluster and replayed.steps):
        yield "it has released its cluster, but its events start no task in the background"
    if bool(row._mapping.get("is_shared")) != replayed.fields.get("is_shared", replayed.is_shared):
        yield "its is_shared does not match the claims of its plan"
    stored = {
        **row._mapping,
        "requester": _parse_account(row.requester),
        "plan_text": _digest(row.plan_text),
        "why": _english(row.why),
    }
    yield from _compare_fields("its", stored, {**replayed.created, **replayed.fields})
    votes = select(request_vote).where(request_vote.c.request_id == row.id)
    cast = sorted((_normalize_vote(vote) for vote in connection.execute(votes)), key=_vote_key)
    recorded = sorted(replayed.votes, key=_vote_key)
    yield from _compare_votes(cast, recorded)
    query = select(request_step).where(request_step.c.request_id == row.id).order_by(request_step.c.number)
    steps = connection.execute(query).all()
    if [step.number for step in steps] != [*range(replayed.planned)]:
        yield "its step rows do not match its plan"
    yield from outputs.check_outputs(connection, row.id, steps, replayed.outputs, replayed.lost_outputs)
    for step in steps:
        stored = {**step._mapping, "said": _digest(step.said)}
        known = replayed.steps.get(step.number, {**INITIAL_STEP, "said": _digest("")})
        yield from _compare_fields(f"step {step.number + 1}: its", stored, known)


def _compare_votes(cast: list[dict[str, Any]], recorded: list[dict[str, Any]]) -> Iterator[str]:
    if len(cast) != len(recorded):
        yield f"{len(cast)} votes in its rows, {len(recorded)} in its events"
    for vote, expected in zip(cast, recorded, strict=False):
        yield from _compare_fields(f"vote of {expected.get('name')}: its", vote, expected)


def _compare_fields(label: str, stored: Mapping[str, Any], replayed: Mapping[str, Any]) -> Iterator[str]:
    """Compare only the fields that the events recorded. Earlier versions recorded fewer."""
    names = (name for name, value in replayed.items() if stored.get(name) != value)
    yield from (f"{label} {name} does not match its events" for name in names)


def _normalize_vote(vote: Row[Any]) -> dict[str, Any]:
    return {**vote._mapping, "account": _parse_account(vote.account), "groups": _parse_json(vote.groups)}


def _vote_key(vote: Mapping[str, Any]) -> tuple[str, str]:
    return str(vote.get("person")), str(vote.get("number", 0))  # SQLite allows text in a numeric column


def _parse_account(text: str) -> str | None:
    try:
        account = json.loads(text)
        return f"{account['team']}/{account['user']}"
    except ValueError, KeyError, TypeError, RecursionError:
        return None


def _english(text: str | None) -> object:
    parsed = _parse_json(text)
    return parsed.get("en") if isinstance(parsed, dict) else parsed


def _parse_json(text: str | None) -> object:
    try:
        return json.loads(text) if text is not None else None
    except ValueError, TypeError, RecursionError:
        return text


def _digest(text: object) -> str:
    return sha256(str(text).encode(errors="replace")).hexdigest()


def _pick(detail: Mapping[str, Any], names: Iterable[str]) -> dict[str, Any]:
    return {name: detail[name] for name in names if name in detail}
