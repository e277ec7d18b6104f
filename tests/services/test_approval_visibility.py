"""Only users with current access to a restricted cluster may decide on its requests."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace

import pytest
from sqlalchemy import Engine

from bot.approvals.messages import Interaction, InteractionType
from bot.approvals.repository import RequestUpdate
from bot.approvals.request import State, Transition, Trigger
from bot.approvals.requirements import ANYONE, ApprovalRequirements, ApproverQuota
from bot.commands.submission import Submission
from bot.core.events import Event, EventType
from bot.core.i18n import UserError
from bot.core.identity import User
from tests.support.approval_harness import TWO, ApprovalHarness, make_harness
from tests.support.builders import ALICE, BOB, CAROL, NOON_US, make_request

OPS = ApprovalRequirements((ApproverQuota(ANYONE, 2),), seen_by=(("ops",),))  # Alice and Bob are in it, Carol is not


@pytest.fixture(name="court")
def a_court(engine: Engine) -> ApprovalHarness:
    """The policy has closed the cluster since Alice asked."""
    court = make_harness(engine)
    court.rules.requirements = OPS
    return court


def approve(court: ApprovalHarness) -> None:
    court.approvals.requests.change("abc-1", lambda _now, _at_us: RequestUpdate(moved=Transition(Trigger.APPROVE)))


def run(court: ApprovalHarness) -> None:
    approve(court)
    court.approvals.requests.change("abc-1", lambda _now, _at_us: RequestUpdate(moved=Transition(Trigger.CLAIM)))


def break_glass(court: ApprovalHarness) -> None:
    run(court)
    court.approvals.requests.change(
        "abc-1", lambda _now, _at_us: RequestUpdate(moved=Transition(Trigger.SUCCEED), fields={"by_glass": True})
    )


@pytest.mark.parametrize(
    ("deed", "before"),
    [
        (InteractionType.APPROVE, lambda _court: None),
        (InteractionType.DENY, lambda _court: None),
        (InteractionType.STOP, approve),
        (InteractionType.STOP, run),
        (InteractionType.DID, ApprovalHarness.lose),
        (InteractionType.DID_NOT, ApprovalHarness.lose),
        (InteractionType.REVIEW, break_glass),
    ],
)
def test_who_may_not_see_it_changes_nothing_and_that_is_recorded(
    court: ApprovalHarness, deed: InteractionType, before: Callable[[ApprovalHarness], object]
) -> None:
    before(court)
    was = court.request
    with pytest.raises(UserError, match="restricted to members of ops"):
        court.hear(CAROL, deed)
    assert court.request == was
    (told,) = court.recorded
    assert (told.kind, told.actor, told.request_id, told.detail["deed"]) == (
        EventType.VOTE_REFUSED,
        "T1/UCAROL",
        "abc-1",
        deed,
    )


def test_nor_are_they_asked_for_more(court: ApprovalHarness) -> None:
    with pytest.raises(UserError, match="restricted to members"):
        court.approvals.precheck(
            Interaction(InteractionType.APPROVE, "abc-1", "modal", make_request().plan_hash), CAROL, NOON_US
        )


def test_an_owner_ends_it(court: ApprovalHarness) -> None:
    court.hear(BOB, InteractionType.DENY)
    assert court.request.state is State.DENIED


def asked_again(court: ApprovalHarness) -> None:
    """Apply the current policy."""
    court.approvals.requests.file(
        Submission(make_request(id="abc-2", requirements=OPS), ()), Event(EventType.COMMAND_ANSWERED, "bot")
    )


def knows(court: ApprovalHarness, *people: User) -> None:
    court.people.known |= {one.account.user: one for one in people}


@pytest.mark.parametrize("deed", [InteractionType.APPROVE, InteractionType.DID])
def test_the_vote_of_who_sees_it_no_more_does_not_count_any_more(court: ApprovalHarness, deed: InteractionType) -> None:
    asked_again(court)
    if deed is InteractionType.DID:
        court.lose("abc-2")
    dan = replace(CAROL, groups=frozenset({"ops"}))
    court.hear(BOB, deed, "abc-2")
    knows(court, replace(BOB, groups=frozenset({"net"})), dan)
    court.hear(dan, deed, "abc-2")
    found = court.approvals.requests.get("abc-2")
    assert found is not None
    assert found.state is (State.PENDING if deed is InteractionType.APPROVE else State.INDETERMINATE)


def test_who_asked_takes_back_what_they_see_no_more(court: ApprovalHarness) -> None:
    knows(court, replace(ALICE, groups=frozenset()))
    court.hear(ALICE, InteractionType.CANCEL)
    assert court.request.state is State.CANCELLED


def test_where_it_is_open_again_everybody_is_heard(court: ApprovalHarness) -> None:
    asked_again(court)
    court.rules.requirements = TWO
    court.hear(CAROL, InteractionType.DENY, "abc-2")
    found = court.approvals.requests.get("abc-2")
    assert found is not None
    assert found.state is State.DENIED
