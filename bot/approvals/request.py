"""The request model and its state machine.

`TRANSITIONS` lists every legal state change. This module does not know who triggers a transition, or why.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from enum import StrEnum
from functools import lru_cache
from typing import Any

from bot.approvals.next_steps import NextStep
from bot.approvals.requirements import ApprovalRequirements
from bot.core.errors import BotError
from bot.core.events import EventType
from bot.core.i18n import Text
from bot.core.identity import Account
from bot.core.plan import Plan, parse_plan
from bot.core.result_facts import ResultFacts
from bot.core.run_result import RunResult

# A run reads its plan, which may have hundreds of steps, on every poll.
_parse_cached = lru_cache(maxsize=128)(parse_plan)


class State(StrEnum):
    """The state of a request. See `TRANSITIONS`."""

    PENDING = "pending"  # waits for approval
    APPROVED = "approved"
    ACTIVE = "active"  # an approved rollout: its children run, and it does not lock the cluster
    RUNNING = "running"
    SUCCEEDED = "succeeded"
    FAILED = "failed"
    ABORTED = "aborted"  # stopped during the run
    DENIED = "denied"
    CANCELLED = "cancelled"
    EXPIRED = "expired"
    SUPERSEDED = "superseded"  # its preconditions changed
    INDETERMINATE = "indeterminate"  # the outcome is unknown
    RECONCILED = "reconciled"  # approvers have confirmed the outcome
    REFUSED = "refused"  # blocked by a check before approval


class Trigger(StrEnum):
    """A cause of a state transition."""

    APPROVE = "approve"  # the last vote that was needed
    DENY = "deny"
    CANCEL = "cancel"
    STOP = "stop"
    EXPIRE = "expire"
    SUPERSEDE = "supersede"
    ACTIVATE = "activate"  # instead of CLAIM, for a rollout
    CLAIM = "claim"
    SUCCEED = "succeed"
    FAIL = "fail"
    ABORT = "abort"
    LOSE = "lose"
    RESUME = "resume"  # the lost step can be read again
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
        Trigger.ACTIVATE: State.ACTIVE,
        Trigger.STOP: State.DENIED,
        Trigger.CANCEL: State.CANCELLED,
        Trigger.EXPIRE: State.EXPIRED,
        Trigger.SUPERSEDE: State.SUPERSEDED,
    },
    State.ACTIVE: {
        Trigger.SUCCEED: State.SUCCEEDED,
        Trigger.FAIL: State.FAILED,  # halted
        Trigger.ABORT: State.ABORTED,  # stopped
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
    State.INDETERMINATE: {Trigger.RESUME: State.RUNNING, Trigger.RECONCILE: State.RECONCILED},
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
OPEN = frozenset(state for state, triggers in TRANSITIONS.items() if triggers)
BUSY = frozenset({State.RUNNING, State.INDETERMINATE})  # it holds its claims, but see `Request.holds_cluster`
ABANDONED = frozenset({State.DENIED, State.CANCELLED, State.EXPIRED, State.SUPERSEDED, State.ABORTED})
WITH_RESULT = frozenset({State.SUCCEEDED, State.FAILED, State.ABORTED, State.INDETERMINATE})
REVIEW_WAIVED = "nobody, for it never ran"
# Marks a further use within a break-glass window. Only the first has "", which a unique index allows once.
REVIEW_DUE = "nobody yet"
UNREVIEWED_MARKS = ("", REVIEW_DUE)

STATE_EVENTS: Mapping[State, EventType] = {
    State.PENDING: EventType.REQUEST_CREATED,
    State.APPROVED: EventType.REQUEST_APPROVED,
    State.ACTIVE: EventType.REQUEST_ACTIVATED,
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
    """The trigger is not allowed in the request's current state."""


def next_state(state: State, trigger: Trigger) -> State:
    """Return the state that the trigger leads to, or raise `IllegalTransitionError`."""
    try:
        return TRANSITIONS[state][trigger]
    except KeyError:
        raise IllegalTransitionError(f"{trigger} is not allowed in state {state}") from None


class Verdict(StrEnum):
    """The content of a vote: an approval, or whether a run with an unknown outcome took effect."""

    APPROVE = "approve"
    DID = "did"
    DID_NOT = "did_not"
    CANNOT_TELL = "unsure"  # the column holds eight characters


@dataclass(frozen=True)
class Vote:
    """One person's vote on a request.

    Attributes:
        plan_hash: The hash of the plan the voter saw.
        typed: The confirmation word entered. For "cannot tell", the ID of the only request that the vote lets start.
        statement: The answer to the attestation question.
        number: 0 for an approval. A person's outcome votes can be revised, and count from 1.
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
    groups: frozenset[str] = frozenset()  # when the vote was cast; checked again when the run is claimed
    number: int = 0


class Progress(StrEnum):
    """The state of a step. STARTED means that it may have reached the node."""

    TODO = "todo"
    STARTED = "started"
    DONE = "done"
    FAILED = "failed"
    REFUSED = "refused"  # its guard failed, so it never ran
    NEVER = "never"  # never started, and its ticket is now invalid
    UNKNOWN = "unknown"


NEVER_RAN = frozenset({Progress.TODO, Progress.REFUSED, Progress.NEVER})


@dataclass(frozen=True)
class StepRun:
    """The execution record of one step.

    Attributes:
        fence: The fencing token of the claim that started the step.
        boot_id: The node's boot ID when the step started.
        exit: The exit code; None if unknown or if there is none.
        output: The step's output.
    """

    number: int
    progress: Progress = Progress.TODO
    fence: int = 0
    boot_id: str = ""
    exit: int | None = None
    output: str = ""
    started_us: int | None = None
    finished_us: int | None = None

    def ended_at(self, at_us: int) -> StepRun:
        return replace(self, finished_us=at_us)


# The fields whose column, and key in audit events and in `RequestUpdate.fields`, has another name.
COLUMN_NAMES = {"requirements": "demand", "is_break_glass": "by_glass"}


def field_values(stored: Mapping[str, Any]) -> dict[str, Any]:
    """Convert values keyed by column to keyword arguments of `Request`."""
    names = {column: name for name, column in COLUMN_NAMES.items()}
    return {names.get(column, column): value for column, value in stored.items()}


@dataclass(frozen=True)
class Request:
    """A requested change with its votes and progress. Times are Unix microseconds by the database clock.

    Attributes:
        version: Incremented by every update.
        requirements: The approval requirements, fixed when the request is created.
        fence: The fencing token of the current claim.
        is_break_glass: Whether it was approved by break-glass.
        reviewed_by: Who reviewed the use of break-glass, `REVIEW_WAIVED`, or one of `UNREVIEWED_MARKS`.
        why: The user-facing reason for the last transition.
        reminded: The number of scheduled approval reminders so far.
        reminded_us: While it is pending, the time of the last reminder of any kind, read from the ledger.
        result: The level and worst finding of its run's report, if that warns. Read from the ledger.
        parent_id: The ID of the rollout that this request is a child of, or "".
        did: Whether a reconciled run took effect, or None if nobody could tell. Also false for a postponed child.
        position: How many children the rollout had before this one, including postponed ones.
        parent: A child's rollout, read in the same transaction. None if its row is missing or corrupt.
        is_background: Whether the run only follows Proxmox tasks by now, and has released the cluster.
        next_steps: The commands that its card offers once it has ended.
        overtaken_by: The ID of a later request that has repeated it, or changed its guest or node.
        break_glass_reason: Why approval was bypassed. Read from the ledger.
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
    requirements: ApprovalRequirements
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
    is_break_glass: bool = False
    reviewed_by: str = ""
    ended_by: str = ""  # the person who denied, cancelled or stopped it
    why: Text | None = None
    did: bool | None = None
    reminded: int = 0
    votes: tuple[Vote, ...] = ()
    steps: tuple[StepRun, ...] = ()
    parent_id: str = ""
    position: int = 0
    parent: Request | None = field(default=None, compare=False, repr=False)
    reminded_us: int | None = field(default=None, compare=False)
    result: RunResult | None = field(default=None, compare=False)
    is_background: bool = field(default=False, kw_only=True)
    next_steps: tuple[NextStep, ...] = field(default=(), kw_only=True)
    overtaken_by: str = field(default="", kw_only=True)
    break_glass_reason: str = field(default="", compare=False, kw_only=True)

    @property
    def plan(self) -> Plan:
        return _parse_cached(self.plan_text)

    @property
    def is_open(self) -> bool:
        return self.state in OPEN

    @property
    def holds_cluster(self) -> bool:
        """Whether it holds its claims, which for a plan without any means the whole cluster."""
        return self.state in BUSY and not self.is_background

    @property
    def is_shared(self) -> bool:
        """Whether it runs outside the cluster lock, beside other changes."""
        return self.plan.claims is not None and self.plan.claims.is_shared

    @property
    def is_rollout(self) -> bool:
        """Whether it is a parent: people approve its scope, and its children make the changes."""
        return self.plan.scope is not None

    @property
    def accepts_children(self) -> bool:
        """Whether it is an active rollout that nobody has stopped."""
        return self.state is State.ACTIVE and not self.stop_by

    @property
    def node_position(self) -> int:
        """The index of a child's node in the scope."""
        if self.plan.parent is None:
            return self.position
        return self.plan.parent.position  # the same for a postponed child and its successor

    @property
    def is_postponed(self) -> bool:
        """Whether it is a child that ended before it changed anything, so that its node is planned again."""
        return bool(self.parent_id) and self.state in ABANDONED and self.did is False

    @property
    def waits_for_review(self) -> bool:
        return self.is_break_glass and not self.is_open and self.reviewed_by in UNREVIEWED_MARKS

    @property
    def may_have_begun(self) -> bool:
        """Whether the first step may have run."""
        return bool(self.steps) and self.steps[0].progress not in NEVER_RAN

    def with_step(self, changed: StepRun | None) -> Request:
        if changed is None:
            return self
        steps = tuple(changed if step.number == changed.number else step for step in self.steps)
        return replace(self, steps=steps)

    @property
    def is_unstarted(self) -> bool:
        """Whether it is approved or claimed with no step started. A plan without steps takes effect as it ends."""
        if self.state is State.RUNNING:
            return all(step.progress is Progress.TODO for step in self.steps)
        return self.state is State.APPROVED

    @property
    def current_step(self) -> StepRun | None:
        """The first step that has not succeeded, if any."""
        for step in self.steps:
            if step.progress is not Progress.DONE:
                return step
        return None

    @property
    def stops_at_once(self) -> bool:
        """Whether the run is at a wait, or at the final check of a plan with waits."""
        if self.state is not State.RUNNING:
            return False
        if self.is_background:
            return True
        step = self.current_step
        if step is None:
            return self.plan.has_waits
        return self.plan.steps[step.number].wait

    @property
    def was_stopped(self) -> bool:
        """Whether the run ended early because a person wanted that."""
        return self.state is State.ABORTED and bool(self.stop_by)

    def has_change_after(self, number: int) -> bool:
        """Return whether a later step changes something, rather than only waits or checks."""
        return any(not step.wait for step in self.plan.steps[number + 1 :])

    def votes_for(self, verdict: Verdict) -> tuple[Vote, ...]:
        """Return every vote with this verdict, including revised ones."""
        return tuple(vote for vote in self.votes if vote.verdict is verdict)

    def votes_on_question(self, verdict: Verdict) -> tuple[Vote, ...]:
        """Return all approvals if `verdict` is APPROVE, otherwise all outcome votes."""
        if verdict is Verdict.APPROVE:
            return self.votes_for(Verdict.APPROVE)
        return tuple(vote for vote in self.votes if vote.verdict is not Verdict.APPROVE)

    def current_votes_for(self, verdict: Verdict) -> tuple[Vote, ...]:
        """Return the votes with this verdict that have not been revised since."""
        latest = {}
        for vote in self.votes_on_question(verdict):  # oldest first, so a revision replaces the earlier vote
            latest[vote.person] = vote
        return tuple(vote for vote in latest.values() if vote.verdict is verdict)


@dataclass(frozen=True)
class Transition:
    """A trigger (`move`), its reason (`why`) and the fields it sets. The store adds the version and timestamps."""

    move: Trigger
    why: Text | None = None
    fields: Mapping[str, object] = field(default_factory=dict)
    result: RunResult | None = None
    facts: ResultFacts | None = None
