"""A simulated command or click waits for its own reply, whatever else the bot does meanwhile."""

import asyncio

import pytest

from bot.demo.slack.user_actions import SETTLE_S
from tests.demo.slack.helpers import BUTTON, SECTION, Person, app_of, connected

pytestmark = pytest.mark.integration
PAUSE_S = 3 * SETTLE_S
FOOTER = {"type": "context", "elements": [{"type": "mrkdwn", "text": "/pve-cluster status"}]}


@pytest.mark.parametrize("gesture", ["command", "click"])
async def test_an_edited_card_or_an_alert_is_not_taken_for_the_reply(local_slack, gesture):
    app, person = app_of(local_slack), Person(local_slack)
    blocks = [{"type": "actions", "elements": [BUTTON]}]
    card = await app.client.chat_postMessage(channel="C0OPS", text="card", blocks=blocks)

    async def answer(ack, respond):
        await ack()
        await app.client.chat_update(channel="C0OPS", ts=card["ts"], text="edited")
        await app.client.chat_postMessage(channel="C0OPS", text="alert")
        await asyncio.sleep(PAUSE_S)
        await respond("reply")

    app.command("/pve-cluster")(answer)
    app.action("go")(answer)
    async with connected(local_slack, app, "socket"):
        if gesture == "command":
            seen = await asyncio.to_thread(person.send_command, "status")
        else:
            seen = await asyncio.to_thread(person.clicks, "go", ts=card["ts"])
    assert [one["text"] for one in seen["messages"]] == ["reply", "edited", "alert"]


async def test_a_long_reply_is_awaited_up_to_its_footer(local_slack):
    app = app_of(local_slack)

    @app.command("/pve-cluster")
    async def answer(ack, respond):
        await ack()
        await respond("first", blocks=[SECTION])
        await asyncio.sleep(PAUSE_S)
        await respond("last", blocks=[SECTION, FOOTER])

    async with connected(local_slack, app, "socket"):
        seen = await asyncio.to_thread(Person(local_slack).send_command, "status")
    assert [one["text"] for one in seen["messages"]] == ["first", "last"]
