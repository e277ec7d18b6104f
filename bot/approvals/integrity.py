"""Check a stored request against the ledger before it runs.

Anyone with write access to the database can edit a request row. The hash-chained ledger is a second record of the plan
that was shown and of who approved it.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from bot.approvals.request import STATE_EVENTS, Progress, Request, State, Verdict, Vote, field_values
from bot.approvals.requirements import unfilled_quotas
from bot.core.events import EventType
from bot.core.i18n import Text
from bot.core.identity import MembershipStatus, User
from bot.core.plan import hash_plan
from bot.core.units import SECOND_US


@dataclass(frozen=True)
class RequestEvent:
    """A ledger event about a request. `is_own` is true if its MAC is valid or no audit key is configured."""

    kind: str
    actor: str
    outcome: str | None
    detail: Mapping[str, Any]
    is_own: bool = True

    @property
    def changed_fields(self) -> Mapping[str, Any]:
        """The columns of the request that were set together with the event."""
        return self.detail.get("set") or {}


def integrity_error(
    request: Request, events: Sequence[RequestEvent], parent_events: Sequence[RequestEvent] = ()
) -> Text | None:
    """Return how the request contradicts `events`, its complete ledger history, or None if they agree.

    A child has no votes, so its rollout must also agree with `parent_events`.
    """
    error = _submission_error(request, events)
    if error:
        return error
    if not _is_state_recorded(request, events):
        return STATE_MISMATCH
    is_child = request.parent_id or request.position or request.plan.parent
    if is_child:
        return _family_error(request, events, parent_events)
    return None


def _submission_error(request: Request, events: Sequence[RequestEvent]) -> Text | None:
    """Check what never changes: the plan, the requester, the requirements and the approvals."""
    if any(event.kind in AUTHENTICATED_EVENTS and not event.is_own for event in events):
        return INVALID_MAC
    creations = _of_kind(events, EventType.REQUEST_CREATED)
    if len(creations) != 1:
        return NEVER_CREATED
    if not _matches_creation(request, creations[0]):
        return PLAN_MISMATCH

    unrecorded = []
    for vote in request.votes_for(Verdict.APPROVE):
        if not _is_vote_recorded(request, vote, events):
            unrecorded.append(vote.name)
    if unrecorded:
        return VOTE_NOT_RECORDED.format(names=", ".join(unrecorded))
    return None


def _matches_creation(request: Request, creation: RequestEvent) -> bool:
    return (
        hash_plan(request.plan_text) == request.plan_hash
        and creation.detail.get("plan_hash") == request.plan_hash
        and creation.detail.get("plan") == request.plan_text
        and creation.detail.get("demand") == request.requirements.text
        and creation.detail.get("person") == request.person
        and creation.actor == str(request.requester)
        and request.plan.cluster == request.cluster
    )


def _family_error(child: Request, events: Sequence[RequestEvent], parent_events: Sequence[RequestEvent]) -> Text | None:
    """Check that a child belongs to an approved rollout, and that the ledger has the state that others rely on."""
    parent = child.parent
    if parent is None or not _is_linked(child, parent, events):
        return LINK_MISMATCH
    error = _submission_error(parent, parent_events) or _activation_error(parent, parent_events)
    if error:
        return error

    if child.state is State.APPROVED:
        is_recorded = parent.accepts_children and _is_state_recorded(parent, parent_events)
    elif child.is_postponed:  # this lets its node start again
        ends = _of_kind(events, STATE_EVENTS[child.state])
        is_recorded = any(end.is_own and end.changed_fields.get("did") is False for end in ends)
    elif child.state in {State.RUNNING, State.SUCCEEDED}:
        # A claimed child may outlive its rollout, and its success lets the next one start.
        is_recorded = _has_authentic(events, STATE_EVENTS[child.state])
    else:
        is_recorded = True
    return None if is_recorded else STATE_MISMATCH


def _is_linked(child: Request, parent: Request, events: Sequence[RequestEvent]) -> bool:
    """Return whether the child's row, plan and creation event all name this rollout."""
    link = child.plan.parent
    if link is None or not parent.is_rollout:
        return False
    recorded = _of_kind(events, EventType.REQUEST_CREATED)[0].detail
    return (
        parent.id == link.parent_id == recorded.get("parent_id")
        and parent.plan_hash == link.parent_hash == recorded.get("parent_hash")
        and child.position == recorded.get("position")
        and all(getattr(child, name) == getattr(parent, name) for name in INHERITED_FIELDS)
    )


def _activation_error(parent: Request, events: Sequence[RequestEvent]) -> Text | None:
    """Check that a rollout was activated. Count its votes as an auditor does: by each voter's groups at the time."""
    if not _has_authentic(events, EventType.REQUEST_ACTIVATED):
        return LINK_MISMATCH
    voters = []
    for vote in parent.votes_for(Verdict.APPROVE):
        voters.append(User(vote.account, vote.person, vote.name, MembershipStatus.MEMBER, "en", vote.groups))
    if unfilled_quotas(parent.requirements.slots, voters, parent.person):
        return QUOTAS_UNFILLED.format(id=parent.id)
    return None


def _of_kind(history: Sequence[RequestEvent], kind: EventType) -> list[RequestEvent]:
    return [event for event in history if event.kind == kind]


def _has_authentic(history: Sequence[RequestEvent], kind: EventType) -> bool:
    return any(event.is_own for event in _of_kind(history, kind))


def _is_vote_recorded(request: Request, vote: Vote, history: Sequence[RequestEvent]) -> bool:
    if vote.plan_hash != request.plan_hash:
        return False
    for event in _of_kind(history, EventType.VOTE_RECORDED):
        is_by_voter = event.actor == str(vote.account) and event.detail.get("person") == vote.person
        approves_plan = event.outcome == Verdict.APPROVE and event.detail.get("plan_hash") == request.plan_hash
        if is_by_voter and approves_plan:
            return True
    return False


def _is_state_recorded(request: Request, history: Sequence[RequestEvent]) -> bool:
    """Return whether the ledger has exactly this approval and step progress, and no terminal event."""
    if request.state not in {*RUNNABLE_STATES, State.ACTIVE}:
        return True
    if request.state is State.ACTIVE and not _has_authentic(history, EventType.REQUEST_ACTIVATED):
        return False
    if request.state is State.APPROVED and _of_kind(history, EventType.REQUEST_ACTIVATED):
        return False
    if request.accepts_children and any(event.changed_fields.get("stop_by") for event in history):
        return False

    approvals = _of_kind(history, EventType.REQUEST_APPROVED)
    if len(approvals) != 1 or not _matches_approval(request, approvals[0], history):
        return False
    return not _has_ended(history) and _are_steps_recorded(request, history)


def _are_steps_recorded(request: Request, history: Sequence[RequestEvent]) -> bool:
    recorded = {(event.detail.get("step"), event.outcome) for event in history if event.kind in STEP_EVENTS}
    stored = {(step.number, step.progress) for step in request.steps if step.progress is not Progress.TODO}
    return stored <= recorded


def _has_ended(history: Sequence[RequestEvent]) -> bool:
    """Count an unknown outcome as an end, unless the bot itself has resumed the run since."""
    is_lost = False
    for event in history:
        if event.kind == EventType.RUN_INDETERMINATE:
            is_lost = True
        elif event.kind == EventType.RUN_CLAIMED and event.is_own:
            is_lost = False
        elif event.kind in TERMINAL_EVENTS:
            return True
    return is_lost


def _matches_approval(request: Request, approval: RequestEvent, history: Sequence[RequestEvent]) -> bool:
    expected = field_values({column: approval.changed_fields.get(column) for column in APPROVAL_FIELDS})
    if _is_extension_recorded(request, history):
        del expected["execute_by_us"]
    # The event leaves out a field that is false or unset.
    return all((value or None) == (getattr(request, name) or None) for name, value in expected.items())


def _is_extension_recorded(request: Request, history: Sequence[RequestEvent]) -> bool:
    """Return whether the bot has set this deadline during a wait, within the bound that the approvers saw."""
    bound_us = (request.not_before_us or 0) + request.requirements.max_wait_s * SECOND_US
    if request.execute_by_us is None or request.execute_by_us > bound_us:
        return False
    extension = {"execute_by_us": request.execute_by_us}
    waits = _of_kind(history, EventType.REQUEST_WAITING)
    return any(event.is_own and event.changed_fields == extension for event in waits)


APPROVAL_FIELDS = ("approved_us", "not_before_us", "execute_by_us", "by_glass")  # set by the approval
STEP_EVENTS = frozenset({EventType.RUN_STARTED, EventType.RUN_FINISHED})
AUTHENTICATED_EVENTS = STEP_EVENTS | {EventType.REQUEST_CREATED, EventType.VOTE_RECORDED, EventType.REQUEST_APPROVED}
RUNNABLE_STATES = frozenset({State.APPROVED, State.RUNNING})
TERMINAL_EVENTS = frozenset(
    STATE_EVENTS[state] for state in State if state not in {State.PENDING, State.ACTIVE, *RUNNABLE_STATES}
)
INHERITED_FIELDS = ("cluster", "requester", "person", "requirements")  # by a child from its rollout


INVALID_MAC = Text(
    "The request's audit log entries failed authentication. If audit.key was changed, submit the request "
    "again. Otherwise the database was modified outside the bot: investigate."
)
NEVER_CREATED = Text(
    "The audit log has no record of this request. The database was modified outside the bot: investigate."
)
PLAN_MISMATCH = Text(
    "The stored plan does not match the audit log. The database was modified outside the bot: investigate."
)
VOTE_NOT_RECORDED = Text(
    "The audit log has no approval by {names}. The database was modified outside the bot: investigate."
)
LINK_MISMATCH = Text(
    "The audit log has no approved rollout for this request. The database was modified outside the bot: investigate."
)
QUOTAS_UNFILLED = Text(
    "The approvals of rollout {id} did not satisfy the policy when they were given. Submit a new request."
)
STATE_MISMATCH = Text(
    "The request's state does not match the audit log. The database was modified outside the bot: investigate."
)
