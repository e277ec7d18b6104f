"""A simulated command or click waits for its own reply, whatever else the bot does meanwhile."""

import asyncio

import pytest

from bot.demo.slack.user_actions import SETTLE_S
from tests.demo.slack.helpers import BUTTON, SECTION, Person, app_of, call, connected, post_thread_button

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


@pytest.mark.parametrize("names_thread", [True, False])
async def test_a_reply_is_threaded_only_if_it_names_the_thread(local_slack, names_thread):
    app = app_of(local_slack)
    button = await post_thread_button(local_slack, "go", "1")

    @app.action("go")
    async def answer(ack, respond, body):
        await ack()
        await asyncio.sleep(PAUSE_S)
        if names_thread:
            thread = body["container"]["thread_ts"]
            await app.client.chat_postEphemeral(channel="C0OPS", user="U0ALICE", thread_ts=thread, text="reply")
        else:
            await respond("reply")

    async with connected(local_slack, app, "socket"):
        seen = await asyncio.to_thread(Person(local_slack).clicks, "go", ts=button["ts"])
    [reply] = seen["messages"]
    assert reply.get("thread_ts") == (button["thread_ts"] if names_thread else None)


async def test_a_private_reply_cannot_start_a_thread(local_slack):
    card = await call(local_slack, "chat.postMessage", channel="C0OPS", text="card")
    answer = await call(
        local_slack, "chat.postEphemeral", channel="C0OPS", user="U0ALICE", thread_ts=card["ts"], text="reply"
    )
    assert answer["ok"]
    assert [message.text for message in local_slack.workspace.messages] == ["card"]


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
