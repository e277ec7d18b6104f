"""Limits on duplicate and pending requests."""

from __future__ import annotations

from dataclasses import replace

import pytest

from bot.approvals.limits import MAX_PENDING_PER_PERSON, require_approvable_in_time, require_pending_capacity
from bot.approvals.request import Request
from bot.approvals.requirements import ANYONE, ApprovalRequirements, ApproverQuota
from bot.core.i18n import UserError
from tests.support.builders import make_plan, make_request


def waiting(number: int) -> list[Request]:
    return [make_request(id=f"r{n}", made=replace(make_plan(), line=f"expected {n + 2}")) for n in range(number)]


def test_there_is_room_for_a_handful() -> None:
    require_pending_capacity(waiting(MAX_PENDING_PER_PERSON - 1), make_plan())


def test_one_more_is_refused() -> None:
    with pytest.raises(UserError, match=f"{MAX_PENDING_PER_PERSON} pending requests"):
        require_pending_capacity(waiting(MAX_PENDING_PER_PERSON), make_plan())


def test_the_same_is_not_asked_twice_and_the_card_is_named() -> None:
    with pytest.raises(UserError, match="requests abc-1"):
        require_pending_capacity([make_request(made=make_plan())], make_plan())


def test_the_same_for_another_cluster_is_not_the_same() -> None:
    require_pending_capacity([make_request(made=make_plan())], replace(make_plan(), cluster="test"))


@pytest.mark.parametrize(
    ("hours", "cooldown_s", "is_ever"),
    [
        ("Fri 12:59-13:00 UTC", 0, True),
        ("Fri 13:00-24:00 UTC", 0, False),
        ("Fri 08:00-12:05 UTC", 240, True),
        ("Fri 08:00-12:05 UTC", 300, False),  # it could not run any more
    ],
)
def test_what_nobody_may_approve_before_it_expires_is_not_asked_for(
    hours: str, cooldown_s: int, *, is_ever: bool
) -> None:
    """It is Friday noon, and it lives for an hour."""
    asked = make_request(
        requirements=ApprovalRequirements((ApproverQuota(ANYONE),), hours=(hours,), cooldown_s=cooldown_s)
    )
    if is_ever:
        require_approvable_in_time(asked)
    else:
        with pytest.raises(UserError, match=hours):
            require_approvable_in_time(asked)
