"""Denying, cancelling, stopping and reconciling requests."""

from dataclasses import replace

import pytest

from bot.approvals.decisions import reconcile_transition
from bot.approvals.messages import InteractionType
from bot.approvals.request import Progress, State, StepRun, Trigger, Verdict
from bot.approvals.requirements import REQUESTER, ApprovalRequirements, ApproverQuota
from bot.core.i18n import Text
from bot.core.identity import Account, MembershipStatus, User
from tests.support.builders import ALICE, BOB, CAROL, NOON_US, make_plan, make_request, make_user
from tests.support.decisions import ALICE2, GLASS, TWO, decide_as, make_vote, refusal


def test_denial_ends_request_and_denier_may_add_reason() -> None:
    moved = decide_as(InteractionType.DENY, BOB).moved
    assert moved is not None
    assert moved.move is Trigger.DENY
    denied = make_request(state=State.DENIED, ended_by="bob")
    fields = decide_as(InteractionType.EXPLAIN, BOB, denied, reason="not on a Friday").fields
    assert fields is not None
    assert "not on a Friday" in str(fields["why"])
    refusal(InteractionType.EXPLAIN, CAROL, denied, reason="me too")
    refusal(InteractionType.EXPLAIN, BOB, make_request(), reason="too early")


def test_adding_reason_keeps_request_stopped() -> None:
    moved = decide_as(InteractionType.STOP, BOB, make_request(state=State.APPROVED)).moved
    assert moved is not None
    assert moved.why is not None
    stopped = make_request(state=State.DENIED, ended_by="bob", approved_us=NOON_US, why=moved.why)
    fields = decide_as(InteractionType.EXPLAIN, BOB, stopped, reason="not on a Friday").fields
    assert fields is not None
    why = fields["why"]
    assert isinstance(why, Text)
    assert why.render("en") == f"{moved.why.render('en')}: not on a Friday"


@pytest.mark.parametrize("interaction_type", [InteractionType.DENY, InteractionType.DID, InteractionType.DID_NOT])
def test_non_approver_cannot_deny_or_reconcile(interaction_type: InteractionType) -> None:
    state = State.PENDING if interaction_type is InteractionType.DENY else State.INDETERMINATE
    for person in (ALICE, ALICE2):
        refusal(interaction_type, person, make_request(state=state))
    refusal(interaction_type, make_user("dan"), make_request(state=state, requirements=TWO))


@pytest.mark.parametrize("state", State)
def test_only_requester_can_cancel_and_only_before_run(state: State) -> None:
    assert "Only the requester" in refusal(InteractionType.CANCEL, BOB, make_request(state=state))
    for person in (ALICE, ALICE2):
        if state in {State.PENDING, State.APPROVED}:
            moved = decide_as(InteractionType.CANCEL, person, make_request(state=state)).moved
            assert moved is not None
            assert moved.move is Trigger.CANCEL
        else:
            refusal(InteractionType.CANCEL, person, make_request(state=state))


@pytest.mark.parametrize("interaction_type", InteractionType)
def test_shell_user_can_only_cancel_own_request(interaction_type: InteractionType) -> None:
    login = User(Account("os", "alice"), "alice", "alice", MembershipStatus.OPERATOR, "en", frozenset({"ops"}))
    if interaction_type is InteractionType.CANCEL:
        moved = decide_as(interaction_type, login).moved
        assert moved is not None
        assert moved.move is Trigger.CANCEL
    else:
        assert "The shell cannot" in refusal(
            interaction_type,
            login,
            make_request(requirements=ApprovalRequirements((ApproverQuota(REQUESTER),))),
            glass=GLASS,
        )
    assert "The shell cannot" in refusal(interaction_type, replace(login, person="bob"))


@pytest.mark.parametrize("person", [ALICE, BOB])
def test_requester_or_approver_can_stop_at_any_step(person: User) -> None:
    moved = decide_as(InteractionType.STOP, person, make_request(state=State.APPROVED)).moved
    assert moved is not None
    assert moved.move is Trigger.STOP
    running = make_request(state=State.RUNNING, made=make_plan(steps=2))
    assert decide_as(InteractionType.STOP, person, running).fields == {"stop_by": person.name}
    last = (StepRun(0, Progress.DONE), StepRun(1, Progress.STARTED))
    assert decide_as(InteractionType.STOP, person, replace(running, steps=last)).fields == {"stop_by": person.name}


@pytest.mark.parametrize(
    "state", [state for state in State if state not in {State.APPROVED, State.ACTIVE, State.RUNNING}]
)
def test_only_approved_active_or_running_request_can_be_stopped(state: State) -> None:
    refusal(InteractionType.STOP, BOB, make_request(state=state))


def test_unrelated_user_cannot_stop_request() -> None:
    refusal(InteractionType.STOP, make_user("dan"), make_request(state=State.APPROVED, requirements=TWO))


@pytest.mark.parametrize(("interaction_type", "did"), [(InteractionType.DID, True), (InteractionType.DID_NOT, False)])
def test_reconciliation_needs_as_many_votes_as_approval(interaction_type: InteractionType, *, did: bool) -> None:
    unknown = make_request(state=State.INDETERMINATE, requirements=TWO)
    cast_vote = decide_as(interaction_type, BOB, unknown).vote
    assert cast_vote is not None
    assert reconcile_transition(unknown, cast_vote.verdict, (BOB,)) is None
    moved = reconcile_transition(unknown, cast_vote.verdict, (BOB, CAROL))
    assert moved is not None
    assert (moved.move, moved.fields) == (Trigger.RECONCILE, {"did": did})
    assert moved.why is not None
    assert "bob, carol" in moved.why.render("en")


def test_approver_gets_one_reconciliation_vote() -> None:
    unknown = make_request(state=State.INDETERMINATE, votes=(make_vote(BOB), make_vote(CAROL, Verdict.DID)))
    assert decide_as(InteractionType.DID, BOB, unknown).vote is not None
    assert "counts once" in refusal(InteractionType.DID, CAROL, unknown)


def test_reconciliation_vote_can_be_changed_repeatedly() -> None:
    unknown = make_request(state=State.INDETERMINATE, requirements=TWO)
    for number, interaction_type in enumerate(
        [InteractionType.DID, InteractionType.DID_NOT, InteractionType.DID, InteractionType.DID_NOT], 1
    ):
        cast_vote = decide_as(interaction_type, BOB, unknown).vote
        assert cast_vote is not None
        assert cast_vote.number == number
        unknown = replace(unknown, votes=(*unknown.votes, cast_vote))
        assert "counts once" in refusal(interaction_type, BOB, unknown)


@pytest.mark.parametrize("state", [state for state in State if state is not State.INDETERMINATE])
def test_known_outcome_cannot_be_reconciled(state: State) -> None:
    refusal(InteractionType.DID, BOB, make_request(state=state))
