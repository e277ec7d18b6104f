"""Card updates reserve capacity for results and honour Retry-After."""

from __future__ import annotations

from collections.abc import Callable

from bot.approvals.repository import RequestUpdate
from bot.approvals.request import Request, Trigger
from bot.core.i18n import verbatim
from bot.slack.api.rate_limit import PROGRESS_MAX
from bot.store.repositories.cards import MIN_UPDATE_INTERVAL_US
from tests.slack.card_helpers import MINUTE_US, card_blocks
from tests.slack.harness import SlackHarness
from tests.slack.outbound.test_card_sync import updates

PLACES, TAKEN = ("C0OPS", "D0BOB", "D0CAROL"), 50  # by Slack, in a minute


def because(number: int) -> Callable[[Request, int], RequestUpdate]:
    return lambda _now, _at: RequestUpdate(fields={"why": verbatim(f"part {number}")})


async def progresses(office: SlackHarness, number: int) -> None:
    office.docket.change("req1", because(number))
    office.later_us += MIN_UPDATE_INTERVAL_US
    await office.hanging.sync_due()


async def runs(office: SlackHarness) -> None:
    await office.asks()
    for move in (Trigger.APPROVE, Trigger.CLAIM):
        office.moves(move)


async def test_a_minute_of_progress_leaves_room_for_the_end_on_every_card(office: SlackHarness) -> None:
    async with office.open():
        await runs(office)
        before = updates(office)
        for number in range(MINUTE_US // MIN_UPDATE_INTERVAL_US - 1):
            await progresses(office, number)
        assert updates(office) - before == PROGRESS_MAX
        office.moves(Trigger.SUCCEED)
        office.later_us += MIN_UPDATE_INTERVAL_US
        await office.hanging.sync_due()
        assert updates(office) - before == PROGRESS_MAX + len(PLACES) < TAKEN
    assert all("✅" in card_blocks(office, place) for place in PLACES)


async def test_progress_is_shown_again_when_there_is_room(office: SlackHarness) -> None:
    async with office.open():
        await runs(office)
        for number in range(MINUTE_US // MIN_UPDATE_INTERVAL_US - 1):
            await progresses(office, number)
        before = updates(office)
        office.later_us += MINUTE_US
        await office.hanging.sync_due()
    assert updates(office) - before == len(PLACES)


async def test_who_was_refused_asks_nothing_before_slack_has_said_to(office: SlackHarness) -> None:
    async with office.open():
        await runs(office)
        office.fault("rate_limited", times=len(PLACES))
        await progresses(office, 0)
        office.fault("rate_limited", on=False)  # the first 429 may have paused the other cards before their calls
        refused = updates(office)
        for number in range(5):
            office.docket.change("req1", because(number))
            await office.hanging.sync_due()
        assert updates(office) == refused
        office.later_us += MIN_UPDATE_INTERVAL_US
        await office.hanging.sync_due()
    assert updates(office) == refused + len(PLACES)
