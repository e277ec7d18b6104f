"""The approval service looks users up afresh and records every decision and refusal."""

from dataclasses import replace

import pytest
from sqlalchemy import Engine

from bot.approvals.messages import Interaction, InteractionType
from bot.approvals.repository import RequestUpdate
from bot.approvals.request import State, Transition, Trigger
from bot.approvals.requirements import ANYONE, ApprovalRequirements, ApproverQuota
from bot.commands.planner import POLICY_CHANGED
from bot.commands.submission import Submission
from bot.core.events import Event, EventType
from bot.core.i18n import UserError, literal
from bot.core.identity import Account, MembershipStatus, User
from bot.services.approval_service import ApprovalService
from bot.store import SqlLedger, SqlRequestRepository
from tests.store.sample_requests import corrupt_request
from tests.support.approval_harness import ApprovalHarness, FakeChannels, FakeDirectory, FakePolicy, make_harness
from tests.support.builders import ALICE, BOB, CAROL, NOON_US, make_request


@pytest.fixture(name="court")
def a_court(engine: Engine) -> ApprovalHarness:
    return make_harness(engine)


@pytest.mark.parametrize("deed", [InteractionType.APPROVE, InteractionType.BREAK_GLASS])
@pytest.mark.parametrize("demand", [ApprovalRequirements((ApproverQuota(ANYONE, 3),)), None])
def test_a_vote_under_another_policy_ends_the_request_and_counts_nothing(
    engine: Engine, court: ApprovalHarness, demand: ApprovalRequirements | None, deed: InteractionType
) -> None:
    """A vote cast before the policy changed does not combine with a later one."""
    court.hear(BOB)
    court.rules.requirements = demand
    who = CAROL if deed is InteractionType.APPROVE else ALICE
    assert "policy" in court.hear(who, deed, reason="nobody answers")
    found = court.request
    assert (found.state, [vote.person for vote in found.votes]) == (State.SUPERSEDED, ["bob"])
    assert found.why == literal(POLICY_CHANGED.en, POLICY_CHANGED.fr)
    last = SqlLedger(engine, lambda: NOON_US).page(limit=2)
    assert [(row.kind, row.actor) for row in last] == [
        (EventType.REQUEST_SUPERSEDED, "bot"),
        (EventType.VOTE_REFUSED, str(who.account)),
    ]


def test_who_is_no_member_ends_nothing_by_voting_under_another_policy(court: ApprovalHarness) -> None:
    court.rules.requirements = None
    court.people.known["UBOB"] = replace(BOB, standing=MembershipStatus.GUEST)
    with pytest.raises(UserError, match="is a guest"):
        court.hear(BOB)
    assert court.request.state is State.PENDING


def test_a_denial_ends_it_under_any_policy(court: ApprovalHarness) -> None:
    court.rules.requirements = None
    court.hear(BOB, InteractionType.DENY)
    assert court.request.state is State.DENIED


@pytest.mark.parametrize("deed", [InteractionType.APPROVE, InteractionType.BREAK_GLASS])
def test_a_vote_from_a_channel_that_is_shared_by_now_is_refused_and_recorded(
    court: ApprovalHarness, deed: InteractionType
) -> None:
    court.channels.shared = {"C1"}
    for channel in ("C1", None):  # None: nobody knows where it was pressed, so it is where the card hangs
        with pytest.raises(UserError, match="C1 is shared"):
            court.hear(BOB, deed, channel=channel)
    assert (court.request.state, court.request.votes) == (State.PENDING, ())
    assert [(one.kind, one.detail["why"]) for one in court.recorded] == [(EventType.VOTE_REFUSED, "C1 is shared")] * 2
    court.hear(BOB, channel="D0BOB")
    assert [vote.person for vote in court.request.votes] == ["bob"]


def test_what_ends_a_request_is_heard_from_a_shared_channel_too(court: ApprovalHarness) -> None:
    court.channels.shared = {"C1"}
    court.hear(BOB, InteractionType.DENY, channel="C1")
    assert court.request.state is State.DENIED


def test_who_voted_before_is_asked_for_anew_with_each_vote(court: ApprovalHarness) -> None:
    court.hear(BOB)
    court.hear(CAROL)
    assert court.people.asked == ["UBOB", "UALICE", "UCAROL", "UALICE", "UBOB"]
    found = court.approvals.requests.get("abc-1")
    assert found is not None
    assert found.state is State.APPROVED


def test_a_vote_of_somebody_who_left_since_makes_no_quorum(court: ApprovalHarness) -> None:
    court.hear(BOB)
    court.people.known["UBOB"] = User(BOB.account, "bob", "bob", MembershipStatus.DEACTIVATED, "en")
    court.hear(CAROL)
    found = court.approvals.requests.get("abc-1")
    assert found is not None
    assert found.state is State.PENDING


def test_each_refusal_is_recorded_with_who_what_and_why_and_changes_nothing(court: ApprovalHarness) -> None:
    before = court.approvals.requests.get("abc-1")
    for who, id_ in (
        (ALICE, "abc-1"),
        (User(Account("T1", "UX"), "x", "x", MembershipStatus.GUEST, "en"), "abc-1"),
        (BOB, "no"),
    ):
        with pytest.raises(UserError):
            court.hear(who, id_=id_)
    assert court.approvals.requests.get("abc-1") == before
    told = [(one.kind, one.actor, one.request_id, one.detail["deed"]) for one in court.recorded]
    kind = EventType.VOTE_REFUSED
    assert told == [
        (kind, "T1/UALICE", "abc-1", "approve"),
        (kind, "T1/UX", "abc-1", "approve"),
        (kind, "T1/UBOB", None, "approve"),
    ]
    assert "Slack does not say" in str(court.recorded[1].detail["why"])


def test_who_asked_is_known_as_somebody_else_since_so_nobody_approves(court: ApprovalHarness) -> None:
    """Alice and Carol were linked meanwhile: Carol would be no second person."""
    one = "al"
    court.people.known |= {"UALICE": replace(ALICE, person=one), "UCAROL": replace(CAROL, person=one)}
    for who in (BOB, CAROL):
        with pytest.raises(UserError, match="identity of the requester"):
            court.hear(who)
    found = court.approvals.requests.get("abc-1")
    assert found is not None
    assert (found.state, found.votes) == (State.PENDING, ())


@pytest.mark.parametrize("deed", [InteractionType.APPROVE, InteractionType.BREAK_GLASS])
def test_nobody_approves_for_who_could_not_ask_for_it_any_more(court: ApprovalHarness, deed: InteractionType) -> None:
    """Alice was removed from ops; the requirements are unchanged."""
    court.rules.askers = frozenset({"ops"})
    court.people.known["UALICE"] = replace(ALICE, groups=frozenset())
    with pytest.raises(UserError, match="The requester, alice, is no longer authorized"):
        court.hear(BOB if deed is InteractionType.APPROVE else ALICE, deed, reason="nobody answers")
    assert (court.request.state, court.request.votes) == (State.PENDING, ())
    court.people.known["UALICE"] = ALICE
    court.hear(BOB)
    assert [vote.person for vote in court.request.votes] == ["bob"]


def test_a_reason_that_follows_a_stop_is_told_as_just_that(engine: Engine, court: ApprovalHarness) -> None:
    requests = court.approvals.requests
    requests.change(
        "abc-1", lambda _now, _at_us: RequestUpdate(moved=Transition(Trigger.APPROVE, fields={"approved_us": NOON_US}))
    )
    court.hear(BOB, InteractionType.STOP)
    court.hear(BOB, InteractionType.EXPLAIN)
    kinds = [row.kind for row in SqlLedger(engine, lambda: NOON_US).page(limit=100) if row.request_id == "abc-1"]
    assert kinds == [
        EventType.REQUEST_CREATED,
        EventType.REQUEST_APPROVED,
        EventType.REQUEST_DENIED,
        EventType.REQUEST_EXPLAINED,
    ]


def test_a_stop_on_the_way_is_told_before_it_is_heeded(engine: Engine, court: ApprovalHarness) -> None:
    requests = court.approvals.requests
    for move in (Trigger.APPROVE, Trigger.CLAIM):
        requests.change("abc-1", lambda _now, _at_us, move=move: RequestUpdate(moved=Transition(move)))  # type: ignore[misc]  # bound in the loop
    court.hear(BOB, InteractionType.STOP)
    kinds = [row.kind for row in SqlLedger(engine, lambda: NOON_US).page(limit=100) if row.request_id == "abc-1"]
    assert kinds[-1] == EventType.RUN_STOPPING


def test_whoever_acts_on_a_request_that_cannot_be_read_hears_so_and_it_is_recorded(
    engine: Engine, court: ApprovalHarness
) -> None:
    corrupt_request(engine, "abc-1", requirements="[]")
    for deed in (InteractionType.APPROVE, InteractionType.CANCEL):
        with pytest.raises(UserError, match="Request abc-1 cannot be read"):
            court.hear(BOB, deed)
    with pytest.raises(UserError, match="cannot be read"):
        court.approvals.precheck(Interaction(InteractionType.APPROVE, "abc-1", "button"), BOB, NOON_US)
    assert [(one.kind, one.request_id) for one in court.recorded] == [(EventType.VOTE_REFUSED, "abc-1")] * 3


class Stale(SqlRequestRepository):
    """Simulate a stale read that finds no unreviewed break-glass."""

    def unreviewed(self) -> str:
        return ""


def test_of_two_who_break_the_glass_at_one_moment_one_is_refused(engine: Engine) -> None:
    requests = Stale(engine, lambda: NOON_US)
    for number in (1, 2):
        requests.file(
            Submission(make_request(id=f"abc-{number}"), ()), Event(EventType.COMMAND_ANSWERED, str(ALICE.account))
        )
    people = FakeDirectory({"UALICE": ALICE})
    rules, record = FakePolicy(make_request().requirements), lambda _event: None
    approvals = ApprovalService(
        requests, people, record, lambda _request, _said: (), "ops", rules=rules, channels=FakeChannels()
    )

    def broken(id_: str) -> str:
        act = Interaction(InteractionType.BREAK_GLASS, id_, "modal", make_request().plan_hash, reason="nobody answers")
        return approvals.handle(act, ALICE.account).render("en")

    broken("abc-1")
    with pytest.raises(UserError, match="has been reviewed"):
        broken("abc-2")
    second = requests.get("abc-2")
    assert second is not None
    assert (second.state, second.votes) == (State.PENDING, ())
