"""Every envelope is acknowledged in time, even under load or after an error."""

import asyncio
import threading
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import aiohttp
import pytest
from slack_bolt.async_app import AsyncApp
from sqlalchemy import Engine

from bot.demo.slack.server import LocalSlack
from bot.services.clock import now_us
from bot.slack.handlers.commands import CommandReceiver
from bot.slack.handlers.listeners import register_command_handlers
from bot.store import SqlInbox
from tests.demo.slack.helpers import Person, sim
from tests.slack.bot_helpers import (
    FIELDS,
    SLASH,
    AliceDirectory,
    BlockingInbox,
    BrokenInbox,
    app_on,
    attached,
    delivered,
    make_inbox_worker,
    make_receiver,
    over_http,
    receiving,
    send_concurrently,
)
from tests.support.deadlines import scaled

BUTTON = {"type": "button", "action_id": "x", "block_id": "b", "action_ts": "1.2", "value": "1"}
VIEW = {"id": "V1", "callback_id": "x", "type": "modal", "hash": "h"}
FROM = {"team": {"id": "T0LOCAL"}, "user": {"id": "U0ALICE", "team_id": "T0LOCAL"}, "api_app_id": "A0PVEBOT"}
EVENT = {"team_id": "T0LOCAL", "api_app_id": "A0PVEBOT", "type": "event_callback", "event_id": "Ev1"}
UNEXPECTED: dict[str, tuple[str, dict[str, Any]]] = {
    "a button": ("interactive", FROM | {"type": "block_actions", "actions": [BUTTON]}),
    "a submitted view": ("interactive", FROM | {"type": "view_submission", "view": VIEW}),
    "a closed view": ("interactive", FROM | {"type": "view_closed", "view": VIEW}),
    "a shortcut": ("interactive", FROM | {"type": "shortcut", "callback_id": "x"}),
    "a message shortcut": ("interactive", FROM | {"type": "message_action", "callback_id": "x", "message": {}}),
    "a menu": ("interactive", FROM | {"type": "block_suggestion", "action_id": "x", "block_id": "b", "value": "p"}),
    "a dialog": ("interactive", FROM | {"type": "dialog_submission", "callback_id": "x", "submission": {}}),
    "something new": ("interactive", FROM | {"type": "thought_transfer"}),
    "an event": ("events_api", EVENT | {"event": {"type": "app_mention", "user": "U0ALICE"}}),
    "a message": ("events_api", EVENT | {"event": {"type": "message", "subtype": "channel_join"}}),
    "a function": ("events_api", EVENT | {"event": {"type": "function_executed", "function": {"callback_id": "x"}}}),
}


@pytest.fixture
def command_receiver(engine: Engine, threads: ThreadPoolExecutor) -> CommandReceiver:
    return make_receiver(SqlInbox(engine, now_us), threads)


async def test_the_101st_command_is_acknowledged_while_100_are_under_way(
    local_slack: LocalSlack, engine: Engine, threads: ThreadPoolExecutor, transport: str
) -> None:
    gate = threading.Event()
    with ThreadPoolExecutor(16) as workers:
        inbox_worker = make_inbox_worker(engine, workers, lambda _event: None, AliceDirectory(gate))
        async with receiving(
            local_slack, make_receiver(inbox_worker.inbox, threads, wake=inbox_worker.wake), transport
        ):
            assert all(ack["ok"] for ack in await send_concurrently(local_slack, 100))
            (last,) = await send_concurrently(local_slack, 1)
            gate.set()
    assert last["ok"]
    assert last["ms"] < scaled(1000)


@pytest.mark.parametrize("name", UNEXPECTED)
async def test_unexpected_payload_gets_empty_ack(
    local_slack: LocalSlack, command_receiver: CommandReceiver, transport: str, name: str
) -> None:
    kind, payload = UNEXPECTED[name]
    async with receiving(local_slack, command_receiver, transport):
        ack = await delivered(local_slack, kind, payload)
    assert ack.error is None
    assert ack.body in (None, {"options": []})


async def test_unknown_slash_command_reply_names_correct_one(
    local_slack: LocalSlack, command_receiver: CommandReceiver, transport: str
) -> None:
    async with receiving(local_slack, command_receiver, transport):
        ack = await delivered(local_slack, "slash_commands", SLASH | {"command": "/pve"})
    assert "has the command /pve, but the bot's `slack.command` is /pve-cluster" in ack.body["text"]


async def test_a_listener_that_fails_before_it_acknowledges_is_acknowledged(
    local_slack: LocalSlack, command_receiver: CommandReceiver, transport: str
) -> None:
    app = app_on(local_slack, transport)

    @app.action("x")
    async def fails() -> None:
        raise ValueError("no")

    register_command_handlers(app, command_receiver)
    async with attached(local_slack, app, transport):
        ack = await delivered(local_slack, *UNEXPECTED["a button"])
    assert (ack.error, ack.body) == (None, None)


async def test_unparsable_command_reports_nothing_was_done(
    local_slack: LocalSlack, command_receiver: CommandReceiver, transport: str
) -> None:
    async with receiving(local_slack, command_receiver, transport):
        ack = await delivered(local_slack, "slash_commands", {**FIELDS, "command": "/pve-cluster"})
    assert ack.body is not None
    assert "nothing was done" in ack.body["text"]


async def test_bug_while_recording_reports_nothing_was_done(
    local_slack: LocalSlack, threads: ThreadPoolExecutor, transport: str
) -> None:
    async with receiving(local_slack, make_receiver(BrokenInbox(), threads), transport):
        seen = await asyncio.to_thread(Person(local_slack).send_command, "help")
    assert "internal error, so nothing was done" in seen["messages"][0]["text"]


async def test_a_command_is_acknowledged_though_the_web_api_is_down(
    local_slack: LocalSlack, command_receiver: CommandReceiver, transport: str
) -> None:
    async with receiving(local_slack, command_receiver, transport):
        sim(local_slack, "fault", {"name": "web_api_down", "on": True})
        seen = await asyncio.to_thread(Person(local_slack).send_command, "help", wait_s=0)
    assert seen["ack"]["ok"]
    assert seen["messages"] == []


async def test_health_is_answered_while_a_command_is_being_recorded(
    local_slack: LocalSlack, engine: Engine, threads: ThreadPoolExecutor
) -> None:
    held = BlockingInbox(SqlInbox(engine, now_us))
    app = app_on(local_slack, "http")
    register_command_handlers(app, make_receiver(held, threads, record_s=20.0))
    async with over_http(local_slack, app) as url, aiohttp.ClientSession() as web:
        typing = asyncio.create_task(send_concurrently(local_slack, 1))
        assert await asyncio.to_thread(held.reached.wait, 10)
        async with web.get(f"{url}/healthz") as answer:
            assert answer.status == 200
        assert not typing.done()
        held.gate.set()
        await typing


async def test_an_app_takes_nothing_from_the_environment(
    local_slack: LocalSlack, monkeypatch: pytest.MonkeyPatch, command_receiver: CommandReceiver
) -> None:
    for name in ("CLIENT_ID", "CLIENT_SECRET", "BOT_TOKEN", "SIGNING_SECRET", "VERIFICATION_TOKEN"):
        monkeypatch.setenv(f"SLACK_{name}", "theirs")
    app: AsyncApp = app_on(local_slack, "http")
    register_command_handlers(app, command_receiver)
    assert app.oauth_flow is None
    async with over_http(local_slack, app) as url, aiohttp.ClientSession() as web:
        assert (await delivered(local_slack, "slash_commands", SLASH)).error is None
        async with web.post(f"{url}/slack/events", data={"ssl_check": "1", "token": "theirs"}) as answer:
            assert answer.status == 200
