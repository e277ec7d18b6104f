"""What a request's events say about it: its plan, its state and its steps. No I/O."""

from collections.abc import Sequence
from dataclasses import dataclass
from functools import cached_property

from bot.approvals.labels import ROLLOUT_STATE_LABELS, is_done_with_warning, state_label
from bot.approvals.request import STATE_EVENTS, Progress, State, Verdict
from bot.core.action import Finding, Severity
from bot.core.events import EventType
from bot.core.i18n import Text
from bot.core.plan import Plan
from bot.core.run_result import RunResult, read_result
from bot.ledger.query import Entry
from bot.services.audit.steps import RecordedPlan, RecordedStep, read_plan, read_step

_STATES = {str(kind): state for state, kind in STATE_EVENTS.items()}


@dataclass(frozen=True)
class Trail:
    """A request's events, oldest first. The first ones may have been pruned, and the last ones unread if `is_cut_short`.

    `failed_starts` holds the events of a recovery's steps that ended normally, but whose guests did not start.
    """

    id: str
    events: Sequence[Entry]
    is_cut_short: bool = False
    failed_starts: frozenset[int] = frozenset()

    def of_kind(self, kind: EventType) -> list[Entry]:
        return [entry for entry in self.events if entry.kind == kind]

    @cached_property
    def created(self) -> Entry | None:
        return next(iter(self.of_kind(EventType.REQUEST_CREATED)), None)

    @cached_property
    def recorded_plan(self) -> RecordedPlan | None:
        return read_plan(self.created.detail) if self.created else None

    @property
    def plan(self) -> Plan | None:
        return self.recorded_plan.plan if self.recorded_plan else None

    @cached_property
    def last_transition(self) -> Entry | None:
        return next((entry for entry in reversed(self.events) if entry.kind in _STATES), None)

    @property
    def state(self) -> State | None:
        return _STATES[self.last_transition.kind] if self.last_transition else None

    @cached_property
    def result(self) -> RunResult | None:
        for entry in reversed(self.events):
            if entry.kind == EventType.RUN_CLAIMED:  # any earlier result is that of a loss, and outdated
                break
            if result := read_result(entry.detail):
                return result
        return None

    @property
    def approvals(self) -> list[Entry]:
        return [vote for vote in self.of_kind(EventType.VOTE_RECORDED) if vote.outcome == Verdict.APPROVE]

    def is_confirmation(self, vote: Entry) -> bool:
        """Return whether an approval is the requester's own, and no use of break-glass."""
        if self.created is None or self.of_kind(EventType.BREAKGLASS_OPENED):
            return False
        return vote.detail.get("person") == self.created.detail.get("person")

    @cached_property
    def is_confirmed_alone(self) -> bool:
        is_approved = bool(self.approvals and self.of_kind(EventType.REQUEST_APPROVED))
        return is_approved and all(map(self.is_confirmation, self.approvals))

    @property
    def was_stopped(self) -> bool:
        return self.state is State.ABORTED and bool(self.of_kind(EventType.RUN_STOPPING))

    @property
    def state_label(self) -> Text | None:
        if self.state is None or self.is_cut_short:
            return None
        if self.was_stopped:
            return ROLLOUT_STATE_LABELS[self.state]
        label = state_label(self.state, self.result, is_rollout=bool(self.plan and self.plan.scope))
        return _DONE_WITH_WARNING if is_done_with_warning(self.state, self.result) else label

    @cached_property
    def steps(self) -> list[tuple[Entry, RecordedStep]]:
        """The events that start or end a step."""
        return [(entry, step) for entry in self.events if (step := read_step(entry.detail, self.recorded_plan))]

    def has_succeeded(self, entry: Entry) -> bool:
        return entry.outcome == Progress.DONE and entry.seq not in self.failed_starts

    def find_deviations(self) -> list[Finding]:
        """Return a finding for each step that was recorded with something other than what was approved."""
        first_events: dict[int, int] = {}
        for entry, step in self.steps:
            if step.differs:
                first_events.setdefault(step_number(entry), entry.seq)
        return [
            Finding(Severity.BAD, _DEVIATES.format(step=number, id=self.id, seq=seq))
            for number, seq in first_events.items()
        ]


def step_number(entry: Entry) -> int:
    """Return the number of an event's step, counted from 1."""
    index = entry.detail.get("step")
    return index + 1 if isinstance(index, int) else 1


_DONE_WITH_WARNING = Text("done, with a warning")
_DEVIATES = Text(
    "Step {step} of request {id} differs from the approved plan. The recorded command: {suggestion}",
    code="audit.step-differs",
).suggest("audit show {seq} --view full")
