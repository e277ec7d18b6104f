"""Requests keep their lifetime and can be approved after the system clock moves back."""

from __future__ import annotations

from bot.approvals.request import State
from tests.slack.harness import SlackHarness

MINUTE_US = 60_000_000
APPROVE_WITHIN_US = 4 * 60 * MINUTE_US


async def test_a_request_that_is_made_while_the_clock_is_behind_lives_its_full_time(office: SlackHarness) -> None:
    async with office.open():
        office.later_us = 2 * APPROVE_WITHIN_US
        await office.types("requests")  # the ledger ends then
        office.later_us = 0
        assert await office.asks() == "req1"
        office.made.sweep.fire_due_timers()
        assert office.request().state is State.PENDING
        assert "Your decision is recorded" in await office.told("U0CAROL", "approve")
    request = office.request()
    assert request.approve_by_us - request.created_us == APPROVE_WITHIN_US
    assert 0 <= office.docket.clock_us() - request.created_us < MINUTE_US
