"""Runs with an unknown outcome are reconciled by the latest votes of the current approvers."""

from __future__ import annotations

from dataclasses import replace

import pytest
from sqlalchemy import Engine

from bot.approvals.messages import InteractionType
from bot.approvals.request import State
from bot.approvals.requirements import ANYONE, REQUESTER, ApprovalRequirements, ApproverQuota
from bot.commands.submission import Submission
from bot.core.events import Event, EventType
from bot.core.i18n import UserError
from bot.core.identity import Account, MembershipStatus, User
from bot.store import SqlRequestRepository
from tests.support.approval_harness import ApprovalHarness, make_harness
from tests.support.builders import ALICE, BOB, CAROL, NOON_US, make_request


@pytest.fixture(name="court")
def a_court(engine: Engine) -> ApprovalHarness:
    return make_harness(engine)


def test_two_who_come_to_agree_on_what_happened_settle_it_however_often_they_changed_their_minds(
    court: ApprovalHarness,
) -> None:
    requests = court.approvals.requests
    court.lose()
    for who, deed in (
        (BOB, InteractionType.DID),
        (BOB, InteractionType.DID_NOT),
        (CAROL, InteractionType.DID),
        (BOB, InteractionType.DID),
    ):
        court.hear(who, deed)
    found = requests.get("abc-1")
    assert found is not None
    assert (found.state, found.did) == (State.RECONCILED, True)
    assert [vote.number for vote in found.votes if vote.person == "bob"] == [1, 2, 3]


@pytest.mark.parametrize("account", [BOB.account, Account("T1", "UROB")])
def test_who_is_known_as_somebody_else_since_can_still_take_back_what_they_said(
    court: ApprovalHarness, account: Account
) -> None:
    """By the same account, or by another that was linked to it."""
    court.lose()
    court.hear(BOB, InteractionType.DID)
    rob = replace(BOB, person="rob")
    court.people.known |= {"UBOB": rob, account.user: replace(rob, account=account)}
    court.hear(court.people.known[account.user], InteractionType.DID_NOT)
    court.hear(CAROL, InteractionType.DID)
    before = court.request.state
    court.hear(BOB, InteractionType.DID)
    assert (before, court.request.state) == (State.INDETERMINATE, State.RECONCILED)


@pytest.mark.parametrize(
    ("then", "now", "asker"),
    [
        (ApproverQuota("crew"), ApproverQuota("ops"), ALICE),  # the group has another name
        (ApproverQuota(ANYONE), ApproverQuota(ANYONE), replace(ALICE, person="al")),  # who asked has another one
        (ApproverQuota(REQUESTER), ApproverQuota(REQUESTER), replace(ALICE, standing=MembershipStatus.DEACTIVATED)),
    ],
)
def test_an_unknown_outcome_is_settled_by_those_who_would_be_asked_today(
    engine: Engine, court: ApprovalHarness, then: ApproverQuota, now: ApproverQuota, asker: User
) -> None:
    """Otherwise nobody could reconcile it, and its cluster would stay locked."""
    requests = SqlRequestRepository(engine, lambda: NOON_US)
    requests.file(
        Submission(make_request(id="abc-2", requirements=ApprovalRequirements((then,))), ()),
        Event(EventType.COMMAND_ANSWERED, "bot"),
    )
    court.lose("abc-2")
    court.rules.requirements = ApprovalRequirements((now,))
    court.people.known |= {"UALICE": asker, "UBOB": replace(BOB, groups=frozenset({"ops"}))}
    with pytest.raises(UserError):
        court.hear(asker, InteractionType.DID_NOT, "abc-2")
    court.hear(BOB, InteractionType.DID_NOT, "abc-2")
    found = requests.get("abc-2")
    assert found is not None
    assert (found.state, found.did) == (State.RECONCILED, False)


@pytest.mark.parametrize("who", [ALICE, BOB])
def test_what_the_requester_alone_confirms_any_member_settles(
    engine: Engine, court: ApprovalHarness, who: User
) -> None:
    """The requester may have only a shell login left, or be away while the cluster is locked."""
    login = replace(ALICE, account=Account("os", "alice"), standing=MembershipStatus.OPERATOR)
    requests = SqlRequestRepository(engine, lambda: NOON_US)
    asked = make_request(
        id="abc-2", requirements=ApprovalRequirements((ApproverQuota(REQUESTER),)), requester=login.account
    )
    requests.file(Submission(asked, ()), Event(EventType.COMMAND_ANSWERED, "bot"))
    court.lose("abc-2")
    court.rules.requirements = asked.requirements
    court.people.known["alice"] = login
    court.hear(who, InteractionType.DID, "abc-2")
    found = requests.get("abc-2")
    assert found is not None
    assert found.state is State.RECONCILED
