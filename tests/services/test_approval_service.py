"""The approval service looks users up afresh and records every decision and refusal."""

from dataclasses import replace

import pytest
from sqlalchemy import Engine

from bot.approvals.messages import Interaction, InteractionType
from bot.approvals.repository import RequestUpdate
from bot.approvals.request import State, Transition, Trigger
from bot.approvals.requirements import ANYONE, ApprovalRequirements, ApproverQuota
from bot.approvals.staleness import POLICY_CHANGED
from bot.commands.plans.submission import Submission
from bot.core.events import Event, EventType
from bot.core.i18n import UserError, literal
from bot.core.identity import Account, MembershipStatus, User
from bot.services.approval_service import ApprovalService
from bot.store import SqlLedger, SqlRequestRepository
from tests.store.sample_requests import corrupt_request
from tests.support.approval_harness import ApprovalHarness, FakeChannels, FakeDirectory, FakePolicy, make_harness
from tests.support.builders import ALICE, BOB, CAROL, NOON_US, make_request


@pytest.fixture(name="approval_env")
def approval_env_fixture(engine: Engine) -> ApprovalHarness:
    return make_harness(engine)


@pytest.mark.parametrize("interaction_type", [InteractionType.APPROVE, InteractionType.BREAK_GLASS])
@pytest.mark.parametrize("requirements", [ApprovalRequirements((ApproverQuota(ANYONE, 3),)), None])
def test_vote_after_policy_change_ends_request_without_counting(
    engine: Engine,
    approval_env: ApprovalHarness,
    requirements: ApprovalRequirements | None,
    interaction_type: InteractionType,
) -> None:
    """A vote cast before the policy changed does not combine with a later one."""
    approval_env.hear(BOB)
    approval_env.rules.requirements = requirements
    who = CAROL if interaction_type is InteractionType.APPROVE else ALICE
    assert "policy" in approval_env.hear(who, interaction_type, reason="nobody answers")
    found = approval_env.request
    assert (found.state, [vote.person for vote in found.votes]) == (State.SUPERSEDED, ["bob"])
    assert found.why == literal(POLICY_CHANGED.en, POLICY_CHANGED.fr)
    last = SqlLedger(engine, lambda: NOON_US).page(limit=2)
    assert [(row.kind, row.actor) for row in last] == [
        (EventType.REQUEST_SUPERSEDED, "bot"),
        (EventType.VOTE_REFUSED, str(who.account)),
    ]


def test_non_member_vote_after_policy_change_ends_nothing(approval_env: ApprovalHarness) -> None:
    approval_env.rules.requirements = None
    approval_env.people.known["UBOB"] = replace(BOB, standing=MembershipStatus.GUEST)
    with pytest.raises(UserError, match="is a guest"):
        approval_env.hear(BOB)
    assert approval_env.request.state is State.PENDING


def test_denial_ends_request_under_any_policy(approval_env: ApprovalHarness) -> None:
    approval_env.rules.requirements = None
    approval_env.hear(BOB, InteractionType.DENY)
    assert approval_env.request.state is State.DENIED


@pytest.mark.parametrize("interaction_type", [InteractionType.APPROVE, InteractionType.BREAK_GLASS])
def test_vote_from_newly_shared_channel_is_refused_and_recorded(
    approval_env: ApprovalHarness, interaction_type: InteractionType
) -> None:
    approval_env.channels.shared = {"C1"}
    for channel in ("C1", None):  # None: nobody knows where it was pressed, so it is where the card hangs
        with pytest.raises(UserError, match="C1 is shared"):
            approval_env.hear(BOB, interaction_type, channel=channel)
    assert (approval_env.request.state, approval_env.request.votes) == (State.PENDING, ())
    assert [(one.kind, one.detail["why"]) for one in approval_env.recorded] == [
        (EventType.VOTE_REFUSED, "C1 is shared")
    ] * 2
    approval_env.hear(BOB, channel="D0BOB")
    assert [vote.person for vote in approval_env.request.votes] == ["bob"]


def test_request_can_be_ended_from_shared_channel(approval_env: ApprovalHarness) -> None:
    approval_env.channels.shared = {"C1"}
    approval_env.hear(BOB, InteractionType.DENY, channel="C1")
    assert approval_env.request.state is State.DENIED


def test_earlier_voters_are_rechecked_on_each_vote(approval_env: ApprovalHarness) -> None:
    approval_env.hear(BOB)
    approval_env.hear(CAROL)
    assert approval_env.people.asked == ["UBOB", "UALICE", "UCAROL", "UALICE", "UBOB"]
    found = approval_env.approvals.requests.get("abc-1")
    assert found is not None
    assert found.state is State.APPROVED


def test_departed_voter_does_not_count_toward_approval(approval_env: ApprovalHarness) -> None:
    approval_env.hear(BOB)
    approval_env.people.known["UBOB"] = User(BOB.account, "bob", "bob", MembershipStatus.DEACTIVATED, "en")
    approval_env.hear(CAROL)
    found = approval_env.approvals.requests.get("abc-1")
    assert found is not None
    assert found.state is State.PENDING


def test_refusal_is_audited_and_changes_nothing(approval_env: ApprovalHarness) -> None:
    before = approval_env.approvals.requests.get("abc-1")
    for who, id_ in (
        (ALICE, "abc-1"),
        (User(Account("T1", "UX"), "x", "x", MembershipStatus.GUEST, "en"), "abc-1"),
        (BOB, "no"),
    ):
        with pytest.raises(UserError):
            approval_env.hear(who, id_=id_)
    assert approval_env.approvals.requests.get("abc-1") == before
    events = [(one.kind, one.actor, one.request_id, one.detail["deed"]) for one in approval_env.recorded]
    kind = EventType.VOTE_REFUSED
    assert events == [
        (kind, "T1/UALICE", "abc-1", "approve"),
        (kind, "T1/UX", "abc-1", "approve"),
        (kind, "T1/UBOB", None, "approve"),
    ]
    assert "Slack does not say" in str(approval_env.recorded[1].detail["why"])


def test_remapped_requester_blocks_approval(approval_env: ApprovalHarness) -> None:
    """Carol's account has since been linked to Alice's, so she is not a second person."""
    one = "al"
    approval_env.people.known |= {"UALICE": replace(ALICE, person=one), "UCAROL": replace(CAROL, person=one)}
    for who in (BOB, CAROL):
        with pytest.raises(UserError, match="identity of the requester"):
            approval_env.hear(who)
    found = approval_env.approvals.requests.get("abc-1")
    assert found is not None
    assert (found.state, found.votes) == (State.PENDING, ())


@pytest.mark.parametrize("interaction_type", [InteractionType.APPROVE, InteractionType.BREAK_GLASS])
def test_requester_losing_permission_blocks_approval(
    approval_env: ApprovalHarness, interaction_type: InteractionType
) -> None:
    """Alice was removed from ops; the requirements are unchanged."""
    approval_env.rules.askers = frozenset({"ops"})
    approval_env.people.known["UALICE"] = replace(ALICE, groups=frozenset())
    with pytest.raises(UserError, match="The requester, alice, is no longer authorized"):
        approval_env.hear(
            BOB if interaction_type is InteractionType.APPROVE else ALICE, interaction_type, reason="nobody answers"
        )
    assert (approval_env.request.state, approval_env.request.votes) == (State.PENDING, ())
    approval_env.people.known["UALICE"] = ALICE
    approval_env.hear(BOB)
    assert [vote.person for vote in approval_env.request.votes] == ["bob"]


def test_reason_added_after_stop_is_reported_as_reason(engine: Engine, approval_env: ApprovalHarness) -> None:
    requests = approval_env.approvals.requests
    requests.change(
        "abc-1", lambda _now, _at_us: RequestUpdate(moved=Transition(Trigger.APPROVE, fields={"approved_us": NOON_US}))
    )
    approval_env.hear(BOB, InteractionType.STOP)
    approval_env.hear(BOB, InteractionType.EXPLAIN)
    kinds = [row.kind for row in SqlLedger(engine, lambda: NOON_US).page(limit=100) if row.request_id == "abc-1"]
    assert kinds == [
        EventType.REQUEST_CREATED,
        EventType.REQUEST_APPROVED,
        EventType.REQUEST_DENIED,
        EventType.REQUEST_EXPLAINED,
    ]


def test_stop_request_is_announced_before_taking_effect(engine: Engine, approval_env: ApprovalHarness) -> None:
    requests = approval_env.approvals.requests
    for move in (Trigger.APPROVE, Trigger.CLAIM):
        requests.change("abc-1", lambda _now, _at_us, move=move: RequestUpdate(moved=Transition(move)))  # type: ignore[misc]  # bound in the loop
    approval_env.hear(BOB, InteractionType.STOP)
    kinds = [row.kind for row in SqlLedger(engine, lambda: NOON_US).page(limit=100) if row.request_id == "abc-1"]
    assert kinds[-1] == EventType.RUN_STOPPING


def test_action_on_corrupt_request_is_refused_and_recorded(engine: Engine, approval_env: ApprovalHarness) -> None:
    corrupt_request(engine, "abc-1", demand="[]")
    for interaction_type in (InteractionType.APPROVE, InteractionType.CANCEL):
        with pytest.raises(UserError, match="Request abc-1 cannot be read"):
            approval_env.hear(BOB, interaction_type)
    with pytest.raises(UserError, match="cannot be read"):
        approval_env.approvals.precheck(Interaction(InteractionType.APPROVE, "abc-1", "button"), BOB, NOON_US)
    assert [(one.kind, one.request_id) for one in approval_env.recorded] == [(EventType.VOTE_REFUSED, "abc-1")] * 3


class StaleRepository(SqlRequestRepository):
    """Simulate a stale read that finds no unreviewed break-glass."""

    def unreviewed(self) -> str:
        return ""


def test_one_of_two_simultaneous_break_glass_attempts_is_refused(engine: Engine) -> None:
    requests = StaleRepository(engine, lambda: NOON_US)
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
