"""Vote charts are rendered one at a time, and their failure does not block cards."""

from __future__ import annotations

import asyncio
import time

from bot.approvals.repository import Card
from bot.core.attachments import picture_attachment
from bot.core.i18n import UserError, verbatim
from tests.slack.harness import OPS, SlackHarness

VOTES = picture_attachment(verbatim("{}"), verbatim("Now: 3 of 4 votes"), verbatim("Remove pve04"))


async def hung(slack: SlackHarness) -> Card:
    await slack.asks()
    return Card("req1", OPS, OPS, slack.card()["ts"], 0, 0)


def alts(slack: SlackHarness) -> list[str]:
    return [file["alt_txt"] for one in slack.messages() for file in one.get("files", [])]


async def test_card_charts_are_rendered_one_at_a_time(slack: SlackHarness) -> None:
    """Each is a process of its own, and holds a thread that the cards need too."""
    under_way, most = [0], [0]

    def png(_value: str) -> bytes:
        under_way[0] += 1
        most[0] = max(most[0], under_way[0])
        time.sleep(0.05)
        under_way[0] -= 1
        return b"png"

    async with slack.open():
        card = await hung(slack)
        await asyncio.gather(*(slack.card_sync._upload_chart(card, VOTES, png) for _ in range(4)))
    assert most == [1]
    assert alts(slack) == ["Now: 3 of 4 votes"] * 4


async def test_failed_chart_is_omitted(slack: SlackHarness) -> None:
    def png(_value: str) -> bytes:
        raise UserError(verbatim("no library"))

    async with slack.open():
        await slack.card_sync._upload_chart(await hung(slack), VOTES, png)
    assert alts(slack) == []
