"""A request and its life: everything that moves it from state to state stands in one table. Pure.

Two rules: whatever affects the state is in this file; this file does not know who moves it, nor why.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from enum import StrEnum

from bot.approvals.requirements import ApprovalRequirements
from bot.core.errors import BotError
from bot.core.events import EventType
from bot.core.i18n import Text
from bot.core.identity import Account
from bot.core.plan import Plan, parse_plan


class State(StrEnum):
    """Where a request is; what leads from one to the next stands in `MOVES`."""

    PENDING = "pending"  # waits for approval
    APPROVED = "approved"
    RUNNING = "running"
    SUCCEEDED = "succeeded"
    FAILED = "failed"
    ABORTED = "aborted"  # stopped on the way
    DENIED = "denied"
    CANCELLED = "cancelled"
    EXPIRED = "expired"
    SUPERSEDED = "superseded"  # overtaken: what it rested on is so no longer
    INDETERMINATE = "indeterminate"  # nobody can tell whether it did
    RECONCILED = "reconciled"  # people have said whether it did
    REFUSED = "refused"  # by a check: nobody was asked


class Trigger(StrEnum):
    """What can happen to a request."""

    APPROVE = "approve"  # the last vote that was needed
    DENY = "deny"
    CANCEL = "cancel"
    STOP = "stop"
    EXPIRE = "expire"
    SUPERSEDE = "supersede"
    CLAIM = "claim"
    SUCCEED = "succeed"
    FAIL = "fail"
    ABORT = "abort"
    LOSE = "lose"
    RECONCILE = "reconcile"


TRANSITIONS: Mapping[State, Mapping[Trigger, State]] = {
    State.PENDING: {
        Trigger.APPROVE: State.APPROVED,
        Trigger.DENY: State.DENIED,
        Trigger.CANCEL: State.CANCELLED,
        Trigger.EXPIRE: State.EXPIRED,
        Trigger.SUPERSEDE: State.SUPERSEDED,
    },
    State.APPROVED: {
        Trigger.CLAIM: State.RUNNING,
        Trigger.STOP: State.DENIED,
        Trigger.CANCEL: State.CANCELLED,
        Trigger.EXPIRE: State.EXPIRED,
        Trigger.SUPERSEDE: State.SUPERSEDED,
    },
    State.RUNNING: {
        Trigger.CLAIM: State.RUNNING,  # by another worker, under a new fence
        Trigger.SUCCEED: State.SUCCEEDED,
        Trigger.FAIL: State.FAILED,
        Trigger.ABORT: State.ABORTED,  # stopped, or refused by a guard: the rest was never started
        Trigger.LOSE: State.INDETERMINATE,
    },
    State.INDETERMINATE: {Trigger.RECONCILE: State.RECONCILED},
    State.SUCCEEDED: {},
    State.FAILED: {},
    State.ABORTED: {},
    State.DENIED: {},
    State.CANCELLED: {},
    State.EXPIRED: {},
    State.SUPERSEDED: {},
    State.RECONCILED: {},
    State.REFUSED: {},
}
OPEN = frozenset(state for state, moves in TRANSITIONS.items() if moves)
BUSY = frozenset({State.RUNNING, State.INDETERMINATE})  # the cluster is locked
ABANDONED = frozenset({State.DENIED, State.CANCELLED, State.EXPIRED, State.SUPERSEDED, State.ABORTED})
REVIEW_WAIVED = "nobody, for it never ran"

STATE_EVENTS: Mapping[State, EventType] = {
    State.PENDING: EventType.REQUEST_CREATED,
    State.APPROVED: EventType.REQUEST_APPROVED,
    State.RUNNING: EventType.RUN_CLAIMED,
    State.SUCCEEDED: EventType.RUN_SUCCEEDED,
    State.FAILED: EventType.RUN_FAILED,
    State.ABORTED: EventType.RUN_ABORTED,
    State.DENIED: EventType.REQUEST_DENIED,
    State.CANCELLED: EventType.REQUEST_CANCELLED,
    State.EXPIRED: EventType.REQUEST_EXPIRED,
    State.SUPERSEDED: EventType.REQUEST_SUPERSEDED,
    State.INDETERMINATE: EventType.RUN_INDETERMINATE,
    State.RECONCILED: EventType.RUN_RECONCILED,
    State.REFUSED: EventType.REQUEST_REFUSED,
}


class IllegalTransitionError(BotError):
    """What cannot happen to a request in its state."""


def next_state(state: State, move: Trigger) -> State:
    """Raise `Illegal` if *move* cannot happen in *state*."""
    try:
        return TRANSITIONS[state][move]
    except KeyError:
        raise IllegalTransitionError(f"{move} in {state}") from None


class Verdict(StrEnum):
    """What a person said: about running it, or, of a run whose outcome nobody knows, about whether it did."""

    APPROVE = "approve"
    DID = "did"
    DID_NOT = "did_not"


@dataclass(frozen=True)
class Vote:
    """One word of one person. *plan_hash*: of what they were shown. *typed*, *statement*: what they entered.

    *number*: 0 for approving, which is said once; of what happened, each person's words are counted from 1.
    """

    verdict: Verdict
    account: Account
    person: str
    name: str
    plan_hash: str
    at_us: int
    via: str
    typed: str = ""
    statement: str = ""
    groups: frozenset[str] = frozenset()  # at that time; looked at again when the run is claimed
    number: int = 0


class Progress(StrEnum):
    """How far one step is. STARTED: it may have reached the node."""

    TODO = "todo"
    STARTED = "started"
    DONE = "done"
    FAILED = "failed"
    REFUSED = "refused"  # by its guard: it never ran
    NEVER = "never"  # nor did it: nobody had started it, and now nobody can
    UNKNOWN = "unknown"


NEVER_RAN = frozenset({Progress.TODO, Progress.REFUSED, Progress.NEVER})


@dataclass(frozen=True)
class StepRun:
    """One step of the plan as it ran. *boot_id*: of the node when it was started. *exit* None: unknown or none."""

    number: int
    progress: Progress = Progress.TODO
    fence: int = 0
    boot_id: str = ""
    exit: int | None = None
    said: str = ""
    started_us: int | None = None
    finished_us: int | None = None

    def ended_at(self, at_us: int) -> StepRun:
        return replace(self, finished_us=at_us)


@dataclass(frozen=True)
class Request:
    """All there is to show or decide about one request. Times: Unix microseconds, by the database's clock.

    *version* grows with every change. *why*: of its last move, for people. *by_glass*: it was approved by break-glass.
    *reviewed_by*: who has looked at that since; NOBODY where nobody has to.
    """

    id: str
    state: State
    version: int
    cluster: str
    requester: Account
    person: str
    name: str
    channel: str
    plan_text: str
    plan_hash: str
    demand: ApprovalRequirements
    created_us: int
    approve_by_us: int
    reason: str = ""
    ticket: str = ""
    approved_us: int | None = None
    not_before_us: int | None = None
    execute_by_us: int | None = None
    ended_us: int | None = None
    fence: int = 0
    owner: str = ""
    stop_by: str = ""  # who pressed Stop while it runs
    by_glass: bool = False
    reviewed_by: str = ""
    ended_by: str = ""  # the person who denied, cancelled or stopped it
    why: Text | None = None
    did: bool | None = None  # of RECONCILED
    reminded: int = 0
    votes: tuple[Vote, ...] = ()
    steps: tuple[StepRun, ...] = ()

    @property
    def plan(self) -> Plan:
        return parse_plan(self.plan_text)

    @property
    def is_open(self) -> bool:
        return self.state in OPEN

    @property
    def waits_for_review(self) -> bool:
        return self.by_glass and not self.is_open and not self.reviewed_by

    @property
    def may_have_begun(self) -> bool:
        """Whether its first step may have been done."""
        return bool(self.steps) and self.steps[0].progress not in NEVER_RAN

    @property
    def is_unstarted(self) -> bool:
        """Approved, and no step begun: also if whoever claimed it is gone. What has no steps is done as it ends."""
        waits = all(step.progress is Progress.TODO for step in self.steps)
        return self.state is State.APPROVED or (self.state is State.RUNNING and waits)

    def votes_for(self, verdict: Verdict) -> tuple[Vote, ...]:
        """The votes that ever said so."""
        return tuple(vote for vote in self.votes if vote.verdict is verdict)

    def votes_on_question(self, verdict: Verdict) -> tuple[Vote, ...]:
        """All votes on the question that *verdict* answers: whether it may run, or whether it did."""
        about_outcome = verdict is not Verdict.APPROVE
        return tuple(vote for vote in self.votes if (vote.verdict is not Verdict.APPROVE) == about_outcome)

    def current_votes_for(self, verdict: Verdict) -> tuple[Vote, ...]:
        """The votes that say so, but for those who have said the contrary since."""
        last = {vote.person: vote for vote in self.votes_on_question(verdict)}
        return tuple(vote for vote in last.values() if vote.verdict is verdict)


@dataclass(frozen=True)
class Transition:
    """What a move changes beside the state; the store adds version and times."""

    move: Trigger
    why: Text | None = None
    fields: Mapping[str, object] = field(default_factory=dict)
