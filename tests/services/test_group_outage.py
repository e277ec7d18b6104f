"""Failed Slack group lookups delay decisions without losing votes or approvals."""

from __future__ import annotations

from dataclasses import replace

import pytest
from sqlalchemy import Engine

from bot.approvals.messages import InteractionType
from bot.approvals.request import State
from bot.approvals.requirements import ANYONE, ApprovalRequirements, ApproverQuota
from bot.commands.policy import Rule
from bot.commands.submission import Submission
from bot.core.action import Risk
from bot.core.events import Event, EventType
from bot.core.i18n import UserError
from bot.core.identity import User
from tests.support.approval_harness import ApprovalHarness, make_harness
from tests.support.builders import ALICE, BOB, CAROL, make_request, make_user
from tests.support.decisions import GLASS, refusal
from tests.support.runner_harness import RunnerHarness, world

__all__ = ["world"]

DORA = make_user("dora", "ops")
OPS = ApproverQuota("ops")


def unsaid(person: User) -> User:
    return replace(person, groups=frozenset(), unknown_groups={"ops": "timeout"})


@pytest.fixture(name="court")
def a_court(engine: Engine) -> ApprovalHarness:
    """Create a request by Alice that needs two approvals from ops."""
    court, two = make_harness(engine), ApprovalRequirements((ApproverQuota("ops", 2),))
    court.rules.requirements = two
    court.approvals.requests.file(
        Submission(make_request(id="abc-2", requirements=two), ()), Event(EventType.COMMAND_ANSWERED, "bot")
    )
    return court


def state(court: ApprovalHarness) -> State:
    found = court.approvals.requests.get("abc-2")
    assert found is not None
    return found.state


def test_the_last_vote_is_not_taken_while_nobody_says_whether_it_is_the_last(court: ApprovalHarness) -> None:
    court.people.known |= {"UBOB": BOB, "UDORA": DORA}
    court.hear(BOB, id_="abc-2")
    court.people.known["UBOB"] = unsaid(BOB)
    with pytest.raises(UserError, match="the Slack group lookup failed"):
        court.hear(DORA, id_="abc-2")
    court.people.known["UBOB"] = BOB
    court.hear(DORA, id_="abc-2")
    assert state(court) is State.APPROVED


def test_a_vote_is_taken_where_it_would_not_be_the_last_in_any_case(court: ApprovalHarness) -> None:
    """The earlier voter has left ops, and the failed lookup concerns another group."""
    court.people.known |= {"UBOB": BOB, "UDORA": DORA}
    court.hear(BOB, id_="abc-2")
    court.people.known["UBOB"] = replace(CAROL, account=BOB.account, person="bob", unknown_groups={"net": "timeout"})
    court.hear(DORA, id_="abc-2")
    assert state(court) is State.PENDING


@pytest.mark.parametrize("deed", [InteractionType.APPROVE, InteractionType.DENY, InteractionType.BREAK_GLASS])
def test_who_may_be_one_of_those_it_takes_is_not_told_that_they_are_not(deed: InteractionType) -> None:
    person = unsaid(ALICE if deed is InteractionType.BREAK_GLASS else BOB)
    said = refusal(deed, person, make_request(requirements=ApprovalRequirements((OPS,))), glass=GLASS, reason="fire")
    assert said == "This is for members of ops, but the Slack group lookup failed (timeout). Try again in a minute."


@pytest.mark.parametrize("by_glass", [True, False])
@pytest.mark.parametrize(
    "rule",
    [
        Rule(approvals=(OPS,)),
        Rule(clusters=frozenset({"a"}), groups=frozenset({"ops"}), approvals=(ApproverQuota(ANYONE),)),
        Rule(risks=frozenset({Risk.DESTRUCTIVE}), groups=frozenset({"ops"})),
    ],
    ids=["who approve", "who see it", "who ask"],
)
def test_an_approved_request_waits_until_it_is_said_who_may_have_it_run(
    world: RunnerHarness, rule: Rule, *, by_glass: bool
) -> None:
    world.rule = rule
    world.approved(is_break_glass=by_glass)
    world.people.unknown = frozenset({"ops"})
    assert not world.runner().run("a1")
    assert (world.request().state, world.nodes.sent()) == (State.APPROVED, [])
    world.people.unknown = frozenset()
    assert world.runner().run("a1")
    assert world.request().state is State.SUCCEEDED
