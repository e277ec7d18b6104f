"""A break-glass must be reviewed by another person under the current policy."""

from __future__ import annotations

from dataclasses import replace

import pytest
from sqlalchemy import Engine

from bot.approvals.messages import InteractionType
from bot.approvals.repository import RequestUpdate
from bot.approvals.request import Progress, State, StepRun, Transition, Trigger
from bot.approvals.requirements import ANYONE, REQUESTER, ApprovalRequirements, ApproverQuota
from bot.commands.submission import Submission
from bot.core.events import Event, EventType
from bot.core.i18n import UserError
from bot.core.identity import Account, User
from bot.services.approval_service import CurrentPolicyView
from tests.support.approval_harness import ApprovalHarness, make_harness
from tests.support.builders import ALICE, BOB, CAROL, NOON_US, make_request


@pytest.fixture(name="court")
def a_court(engine: Engine) -> ApprovalHarness:
    return make_harness(engine)


SUCCESS = Transition(Trigger.SUCCEED)


def broken(court: ApprovalHarness, requirements: ApprovalRequirements, moved: Transition = SUCCESS) -> None:
    """Create a request that Alice ran by break-glass."""
    requests = court.approvals.requests
    requests.file(
        Submission(make_request(id="abc-2", requirements=requirements), ()), Event(EventType.COMMAND_ANSWERED, "bot")
    )  # type: ignore[attr-defined]  # of the store
    court.rules.requirements = requirements
    court.hear(ALICE, InteractionType.BREAK_GLASS, "abc-2", reason="nobody answers")
    requests.change("abc-2", lambda _now, _at_us: RequestUpdate(moved=Transition(Trigger.CLAIM)))
    done = StepRun(0, Progress.DONE, started_us=NOON_US, finished_us=NOON_US)
    requests.change("abc-2", lambda _now, _at_us: RequestUpdate(moved=moved, step=done))


@pytest.mark.parametrize(
    ("then", "now", "asker"),
    [
        (ApproverQuota(REQUESTER), ApproverQuota(REQUESTER), ALICE),  # it took nobody else: hours kept her from it
        (ApproverQuota(ANYONE), ApproverQuota(ANYONE), replace(ALICE, person="al")),  # she has another name since
        (ApproverQuota("crew"), ApproverQuota("ops"), ALICE),  # the group has
    ],
)
def test_who_broke_the_glass_never_reviews_it_and_another_always_can(
    court: ApprovalHarness, then: ApproverQuota, now: ApproverQuota, asker: User
) -> None:
    broken(court, ApprovalRequirements((then,)))
    court.rules.requirements = ApprovalRequirements((now,))
    court.people.known["UALICE"] = asker
    with pytest.raises(UserError, match="not an approver"):
        court.hear(asker, InteractionType.REVIEW, "abc-2")
    court.hear(BOB, InteractionType.REVIEW, "abc-2")
    assert court.approvals.requests.unreviewed() == ""


def test_it_is_shown_as_waiting_for_those_who_can(court: ApprovalHarness) -> None:
    """App Home and the card use this view."""
    broken(court, ApprovalRequirements((ApproverQuota(REQUESTER),)))
    found = court.approvals.requests.get("abc-2")
    assert found is not None
    today = CurrentPolicyView(court.people.look_up_user, court.rules)
    assert today.of(found).requirements.slots == (ApproverQuota(ANYONE),)


@pytest.mark.parametrize("slot", [ApproverQuota("ops", 2), ApproverQuota("hers")])
def test_where_she_was_one_of_few_who_could_approve_any_other_member_reviews_it(
    court: ApprovalHarness, slot: ApproverQuota
) -> None:
    broken(court, ApprovalRequirements((slot,)))
    court.hear(CAROL, InteractionType.REVIEW, "abc-2")
    assert court.approvals.requests.unreviewed() == ""


def test_what_became_of_it_any_member_says(court: ApprovalHarness) -> None:
    """It takes two of ops to approve, she is one of two, and its cluster is locked."""
    broken(court, ApprovalRequirements((ApproverQuota("ops", 2),)), Transition(Trigger.LOSE))
    court.hear(ALICE, InteractionType.DID_NOT, "abc-2")
    found = court.approvals.requests.get("abc-2")
    assert found is not None
    assert found.state is State.RECONCILED


def test_another_account_of_hers_is_nobody_else_also_where_they_were_parted_since(court: ApprovalHarness) -> None:
    broken(court, ApprovalRequirements((ApproverQuota(ANYONE),)))
    court.people.known["UALICE"] = replace(ALICE, person="T1/UALICE")  # taken out of her entry
    court.people.known["UALICE2"] = replace(ALICE, account=Account("T1", "UALICE2"))
    for account in ("UALICE", "UALICE2"):
        with pytest.raises(UserError, match="not an approver"):
            court.hear(court.people.known[account], InteractionType.REVIEW, "abc-2")
