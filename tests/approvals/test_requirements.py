"""Matching approvers to quotas, and serializing requirements."""

from itertools import permutations

import pytest
from hypothesis import given
from hypothesis import strategies as st

from bot.approvals.requirements import (
    ANYONE,
    MEMBER,
    REQUESTER,
    ApprovalRequirements,
    ApproverQuota,
    matches_quota,
    parse_requirements,
    unfilled_quotas,
)
from bot.core.identity import MembershipStatus, User
from tests.support.builders import ALICE, BOB, CAROL, make_user

GROUPS = ("ops", "net", ANYONE, REQUESTER, MEMBER)
slots = st.lists(st.builds(ApproverQuota, st.sampled_from(GROUPS), st.integers(1, 2)), max_size=3)
people = st.lists(
    st.builds(
        lambda name, account, groups, standing: make_user(name, *groups, user=f"U{account}", standing=standing),
        st.sampled_from(["alice", "bob", "carol", "dan"]),
        st.integers(1, 3),
        st.sets(st.sampled_from(["ops", "net"])),
        st.sampled_from([MembershipStatus.MEMBER, MembershipStatus.MEMBER, MembershipStatus.GUEST]),
    ),
    max_size=5,
)
demands = st.builds(
    ApprovalRequirements,
    slots=slots.map(tuple),
    needs_reason=st.booleans(),
    typed=st.booleans(),
    tickets=st.lists(st.text(st.characters(codec="utf-8")), max_size=2).map(tuple),
    hours=st.lists(st.text(st.characters(codec="utf-8")), max_size=2).map(tuple),
    approve_within_s=st.integers(1, 10**6),
    execute_within_s=st.integers(1, 10**6),
    cooldown_s=st.integers(0, 10**6),
    escalate_to=st.none() | st.just("net"),
    seen_by=st.lists(st.sampled_from([("net",), ("net", "ops"), ("ops",)]), max_size=2).map(tuple),
)


@given(slots, people)
def test_seat_assignment_is_maximal(slots: list[ApproverQuota], people: list[User]) -> None:
    seats = [ApproverQuota(slot.group) for slot in slots for _ in range(slot.count)]
    names = sorted({one.person for one in people})
    candidates: list[str | None] = [*names, *[None] * len(seats)]
    best = max(
        sum(_may(person, seat, people) for person, seat in zip(order, seats, strict=False))
        for order in set(permutations(candidates, len(seats)))
    )
    assert len(unfilled_quotas(slots, people, "alice")) == len(seats) - best


def _may(person: str | None, seat: ApproverQuota, people: list[User]) -> bool:
    return any(matches_quota(one, seat, "alice") for one in people if one.person == person)


@given(slots, people)
def test_voter_order_and_duplicate_accounts_do_not_affect_seats(slots: list[ApproverQuota], people: list[User]) -> None:
    missing = len(unfilled_quotas(slots, people, "alice"))
    assert len(unfilled_quotas(slots, people[::-1], "alice")) == missing
    assert len(unfilled_quotas(slots, people + people, "alice")) == missing


@given(slots, people)
def test_missing_seats_are_a_subset_of_required_seats(slots: list[ApproverQuota], people: list[User]) -> None:
    missing = unfilled_quotas(slots, people, "alice")
    for group in {slot.group for slot in missing}:
        assert sum(s.count for s in missing if s.group == group) <= sum(s.count for s in slots if s.group == group)


@pytest.mark.parametrize(
    ("person", "slot", "may"),
    [
        (BOB, ApproverQuota(ANYONE), True),
        (ALICE, ApproverQuota(ANYONE), False),
        (make_user("alice2", person="alice"), ApproverQuota(ANYONE), False),
        (ALICE, ApproverQuota("ops"), False),
        (BOB, ApproverQuota("ops"), True),
        (CAROL, ApproverQuota("ops"), False),
        (ALICE, ApproverQuota(REQUESTER), True),
        (make_user("alice2", person="alice"), ApproverQuota(REQUESTER), True),
        (BOB, ApproverQuota(REQUESTER), False),
        (ALICE, ApproverQuota(MEMBER), True),
        (BOB, ApproverQuota(MEMBER), True),
        (make_user("eve", standing=MembershipStatus.GUEST), ApproverQuota(MEMBER), False),
        *(
            (make_user("eve", "ops", standing=one), ApproverQuota(ANYONE), False)
            for one in MembershipStatus
            if one is not MembershipStatus.MEMBER
        ),
    ],
)
def test_seat_needs_full_group_member_and_excludes_requester_by_default(
    person: User, slot: ApproverQuota, *, may: bool
) -> None:
    assert matches_quota(person, slot, "alice") == may


def test_member_of_two_groups_fills_one_seat() -> None:
    both = make_user("dan", "ops", "net")
    assert unfilled_quotas([ApproverQuota("ops"), ApproverQuota("net")], [both], "alice") == (ApproverQuota("net"),)
    assert unfilled_quotas([ApproverQuota("ops"), ApproverQuota("net")], [both, CAROL], "alice") == ()


def test_earlier_voter_is_reassigned_to_fit_later_voter() -> None:
    both = make_user("aaron", "ops", "net")
    assert unfilled_quotas([ApproverQuota("net"), ApproverQuota("ops")], [both, CAROL], "alice") == ()


@given(demands)
def test_requirements_round_trip(demand: ApprovalRequirements) -> None:
    assert parse_requirements(demand.text) == demand
    assert parse_requirements(demand.text).text == demand.text


@given(demands, demands)
def test_distinct_requirements_serialize_differently(one: ApprovalRequirements, other: ApprovalRequirements) -> None:
    assert (one.text == other.text) == (one == other)
