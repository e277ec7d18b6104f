"""Reposting a card puts it where it was requested and disables the old one."""

from __future__ import annotations

from dataclasses import replace

from bot.slack.outbound.card_sync import RECHECK_US
from tests.slack.card_helpers import card_blocks, delete
from tests.slack.harness import OPS, SlackHarness


async def test_deleted_card_is_reposted_on_request(slack: SlackHarness) -> None:
    async with slack.open():
        await slack.asks()
        delete(slack, slack.card())
        await slack.told("U0CAROL", "approve", slack.card("D0CAROL"))
        assert [one for one in slack.messages() if not one.get("ephemeral_to")] == []
        assert "reposted in its channel" in await slack.send_command("requests req1")
    assert "approved and queued" in card_blocks(slack)


async def test_repost_leaves_only_one_active_card(slack: SlackHarness) -> None:
    async with slack.open():
        await slack.asks()
        old = slack.card()
        await slack.send_command("requests REQ1")
        await slack.settle()
    assert slack.card()["ts"] != old["ts"]
    (left,) = [one for one in slack.messages() if one["ts"] == old["ts"]]
    assert "was reposted" in left["text"]
    assert slack.buttons(left) == []
    assert "approve" in slack.buttons()


async def test_repost_requested_during_redraw_is_delivered(slack: SlackHarness) -> None:
    async with slack.open():
        await slack.asks()
    old, slack.later_us = slack.card(), slack.later_us + RECHECK_US
    (card,) = [one for one in slack.cards.due(20, now_us=slack.now_us()) if one.place == OPS]
    slack.cards.repost("req1", OPS, now_us=slack.now_us())
    slack.cards.drawn(replace(card, drawn=1), now_us=slack.now_us(), again_us=None)
    await slack.settle()
    assert slack.card()["ts"] != old["ts"]


async def test_repost_from_another_channel_goes_to_caller(slack: SlackHarness) -> None:
    async with slack.open():
        await slack.asks()
        before = len(slack.messages())
        assert "sent to you in a direct message" in await slack.send_command("requests req1", "U0ALICE", "C0GENERAL")
        assert "Turn the gear" in card_blocks(slack, "D0ALICE")
        assert len(slack.messages()) == before
        assert "Your decision is recorded" in await slack.told("U0CAROL", "approve", slack.card("D0CAROL"))
    assert "approved" in card_blocks(slack, "D0ALICE")
