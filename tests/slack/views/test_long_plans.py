"""A long plan appears in full in a file and a modal, or the request is refused."""

from __future__ import annotations

import asyncio

from bot.approvals.repository import Card
from bot.approvals.request import State
from bot.slack.outbound.card_sync import CardSync
from tests.demo.request_cards import until
from tests.demo.slack.helpers import sim
from tests.slack.card_helpers import MINUTE_US
from tests.slack.gear_action import LONG
from tests.slack.harness import OPS, SlackHarness


async def test_long_plan_is_attached_in_full_in_thread(slack: SlackHarness) -> None:
    async with slack.open():
        await slack.asks("gear long")
    files = [one for one in slack.messages() if one.get("files")]
    (file,) = [one for one in files if one["channel"] == OPS]
    assert file["thread_ts"] == slack.card()["ts"]
    content = slack.server.on_loop(lambda: [one.content for one in slack.server.workspace.files.values()])[0]
    assert content is not None
    for number in range(LONG):
        assert f"turn --by={number} 'a b'".encode() in content
    assert "form/approve" in slack.buttons()
    assert "approve" not in slack.buttons()


async def test_failed_upload_is_retried_without_reposting_card(slack: SlackHarness) -> None:
    async with slack.open():
        slack.card_sync = NoFile(slack.cards, slack.requests, slack.card_sync.client, slack.now_us)
        await slack.asks("gear long")
        assert [one for one in slack.messages() if one.get("files")] == []
        slack.card_sync = slack.new_card_sync()
        slack.later_us += MINUTE_US
        await slack.settle()
        await slack.settle()
    said = [one for one in slack.messages() if not one.get("ephemeral_to")]
    assert len([one for one in said if one.get("files")]) == 1
    assert len([one for one in said if not one.get("thread_ts")]) == 1


class NoFile(CardSync):
    """Slack does not take files now."""

    async def _attach(self, hung: Card, plan: str) -> None:
        raise TimeoutError


async def test_full_plan_opens_on_top_of_the_approval_form(slack: SlackHarness, transport: str) -> None:
    async with slack.open(transport):
        await slack.asks("gear long")
        await slack.clicks("U0CAROL", "form/approve")
        view = await slack.view("U0CAROL")
        assert f"+ {LONG - 1} similar steps" in str(view["blocks"])
        click = {"user": "U0CAROL", "view_id": view["id"], "action_id": "form/plan", "wait_s": 0}
        await asyncio.to_thread(sim, slack.server, "click", click)
        (full,) = await asyncio.to_thread(
            until, lambda: [one for one in slack.views("U0CAROL") if one["callback_id"] == "form/plan"] or None
        )
        for number in range(LONG):
            assert f"turn --by={number} 'a b'" in str(full["blocks"])
        await asyncio.to_thread(sim, slack.server, "close", {"user": "U0CAROL", "view_id": full["id"], "wait_s": 0})
        await slack.submits("U0CAROL", {}, view)
    assert slack.request().state is State.APPROVED


async def test_a_plan_longer_than_any_form_is_refused_before_anybody_is_asked(slack: SlackHarness) -> None:
    async with slack.open():
        assert "too long to show for approval" in await slack.send_command("gear huge")
    assert slack.requests.get("req1") is None
