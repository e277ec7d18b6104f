"""Socket Mode reconnects after failures and shuts down without losing an acknowledgement."""

import asyncio
from concurrent.futures import ThreadPoolExecutor
from contextlib import AbstractAsyncContextManager, AsyncExitStack
from typing import Any

import pytest
from slack_bolt.async_app import AsyncAck
from sqlalchemy import Engine

from bot.core.names import Secret
from bot.demo.slack.server import LocalSlack
from bot.services.clock import now_us
from bot.slack.api.socket_mode import SocketConnection
from bot.slack.handlers.commands import CommandReceiver
from bot.slack.handlers.listeners import register_command_handlers
from bot.store import SqlInbox
from tests.demo.slack.helpers import sim, until
from tests.slack.bot_helpers import BlockingInbox, app_on, make_receiver, over_socket, send_concurrently

pytestmark = pytest.mark.integration

# Far from what a busy machine needs for a loopback ping, and short enough for a test.
PING_S = 0.5
NEVER_S = 600.0


@pytest.fixture
def command_receiver(engine: Engine, threads: ThreadPoolExecutor) -> CommandReceiver:
    return make_receiver(SqlInbox(engine, now_us), threads)


def switch(slack: LocalSlack, name: str, *, on: bool = True, **more: int) -> None:
    sim(slack, "fault", {"name": name, "on": on, **more})


def open_socket(
    slack: LocalSlack, command_receiver: CommandReceiver, **limits: float
) -> AbstractAsyncContextManager[SocketConnection]:
    app = app_on(slack)
    register_command_handlers(app, command_receiver)
    return over_socket(slack, app, **{"ping_s": PING_S, "silent_s": NEVER_S, **limits})


async def connected(one: SocketConnection) -> None:
    await asyncio.wait_for(one.connected.wait(), 60)


async def is_answered(slack: LocalSlack) -> None:
    """Check that a command is acknowledged. Earlier ones may be lost on a dead socket."""
    async with asyncio.timeout(30):
        while True:
            if (await send_concurrently(slack, 1))[0]["ok"]:
                return
            await asyncio.sleep(0.05)


def tickets(slack: LocalSlack) -> int:
    return slack.socket_mode._counted


@pytest.mark.parametrize("reason", ["warning", "refresh_requested", "link_disabled"])
async def test_reconnects_after_disconnect_message(
    local_slack: LocalSlack, command_receiver: CommandReceiver, reason: str
) -> None:
    async with open_socket(local_slack, command_receiver) as one:
        await connected(one)
        switch(local_slack, f"disconnect_{reason}")
        await until(lambda: local_slack.socket_mode.greeted >= 2, 60)
        await is_answered(local_slack)


async def test_reconnects_after_dropped_connection(local_slack: LocalSlack, command_receiver: CommandReceiver) -> None:
    async with open_socket(local_slack, command_receiver) as one:
        await connected(one)
        switch(local_slack, "cut_sockets")
        await until(lambda: local_slack.socket_mode.greeted >= 2, 60)
        await is_answered(local_slack)


async def test_a_refused_reconnection_is_tried_with_a_new_address(
    local_slack: LocalSlack, command_receiver: CommandReceiver
) -> None:
    async with open_socket(local_slack, command_receiver) as one:
        await connected(one)
        switch(local_slack, "refuse_upgrade", times=1)
        switch(local_slack, "cut_sockets")
        await until(lambda: local_slack.socket_mode.greeted >= 2, 60)
        await is_answered(local_slack)


async def test_a_refused_first_connection_is_tried_with_a_new_address(
    local_slack: LocalSlack, command_receiver: CommandReceiver
) -> None:
    switch(local_slack, "refuse_upgrade", times=1)
    async with open_socket(local_slack, command_receiver, connect_s=1.0) as one:
        await connected(one)
        await is_answered(local_slack)


async def test_waits_for_slack_outage_at_startup(local_slack: LocalSlack, command_receiver: CommandReceiver) -> None:
    switch(local_slack, "web_api_down", times=3)
    async with open_socket(local_slack, command_receiver) as one:
        assert one.health_error()
        await connected(one)
        assert one.health_error() is None
        await is_answered(local_slack)


async def test_reports_why_connection_is_refused(local_slack: LocalSlack, command_receiver: CommandReceiver) -> None:
    switch(local_slack, "web_api_down")
    async with open_socket(local_slack, command_receiver) as one:
        await until(lambda: one.health_error() == "Slack is not connected (HTTP 503)")


async def test_a_silent_connection_is_replaced(local_slack: LocalSlack, command_receiver: CommandReceiver) -> None:
    async with open_socket(local_slack, command_receiver) as one:
        await connected(one)
        before = tickets(local_slack)
        switch(local_slack, "silent_socket")
        await until(lambda: tickets(local_slack) > before, 60)
        switch(local_slack, "silent_socket", on=False)
        await is_answered(local_slack)


async def test_a_connection_that_the_sdk_gave_up_is_replaced(
    local_slack: LocalSlack, command_receiver: CommandReceiver
) -> None:
    async with open_socket(local_slack, command_receiver, silent_s=0.2) as one:
        await connected(one)
        assert one._handler is not None
        monitor = one._handler.client.current_session_monitor
        assert monitor is not None
        monitor.cancel()  # nobody in the SDK would now notice that the connection is gone
        switch(local_slack, "cut_sockets")
        await until(lambda: local_slack.socket_mode.greeted >= 2, 60)
        await is_answered(local_slack)


async def test_a_dead_connection_is_not_called_alive(
    local_slack: LocalSlack, command_receiver: CommandReceiver
) -> None:
    async with open_socket(local_slack, command_receiver) as one:
        await connected(one)
        switch(local_slack, "web_api_down")
        switch(local_slack, "cut_sockets")
        await until(lambda: bool(one.health_error()), 60)
        switch(local_slack, "web_api_down", on=False)
        await until(lambda: not one.health_error(), 60)


async def test_an_acknowledgement_may_be_larger_than_64_kb(local_slack: LocalSlack) -> None:
    app = app_on(local_slack)

    @app.command("/pve-cluster")
    async def typed(ack: AsyncAck) -> None:
        await ack(text="x" * 116_000)  # Slack truncates a long text, but rejects as many characters in blocks

    async with over_socket(local_slack, app) as one:
        await connected(one)
        (ack,) = await send_concurrently(local_slack, 1)
    assert len(str(ack["body"])) > 100_000


async def test_localhost_bypasses_proxy(
    local_slack: LocalSlack, command_receiver: CommandReceiver, monkeypatch: pytest.MonkeyPatch
) -> None:
    for name in ("HTTP_PROXY", "HTTPS_PROXY"):
        monkeypatch.setenv(name, "http://127.0.0.1:9")
    async with open_socket(local_slack, command_receiver) as one:
        await connected(one)
        await is_answered(local_slack)


async def test_command_being_recorded_at_shutdown_is_acknowledged(
    local_slack: LocalSlack, engine: Engine, threads: ThreadPoolExecutor
) -> None:
    held = BlockingInbox(SqlInbox(engine, now_us))
    async with open_socket(local_slack, make_receiver(held, threads, record_s=20.0), drain_s=20.0) as one:
        await connected(one)
        typing = asyncio.create_task(send_concurrently(local_slack, 5))
        assert await asyncio.to_thread(held.reached.wait, 10)
        asyncio.get_running_loop().call_later(0.2, held.gate.set)  # while it drains: the block ends now
    assert [ack["ok"] for ack in await typing] == [True] * 5


async def test_command_arriving_during_shutdown_is_acknowledged(
    local_slack: LocalSlack, engine: Engine, threads: ThreadPoolExecutor
) -> None:
    """Slack does not retry slash commands."""
    held, loop = BlockingInbox(SqlInbox(engine, now_us)), asyncio.get_running_loop()
    later: asyncio.Future[asyncio.Task[Any]] = loop.create_future()
    async with open_socket(local_slack, make_receiver(held, threads, record_s=20.0), drain_s=20.0) as one:
        await connected(one)
        typing = asyncio.create_task(send_concurrently(local_slack, 1))
        assert await asyncio.to_thread(held.reached.wait, 10)
        loop.call_later(0.1, lambda: later.set_result(asyncio.create_task(send_concurrently(local_slack, 1))))
        loop.call_later(0.4, held.gate.set)
    assert [ack["ok"] for ack in [*await typing, *await (await later)]] == [True, True]


async def test_shutdown_during_reconnect_leaves_no_connection_open(
    local_slack: LocalSlack, engine: Engine, threads: ThreadPoolExecutor
) -> None:
    held = BlockingInbox(SqlInbox(engine, now_us))
    receiver = make_receiver(held, threads, record_s=20.0)
    async with open_socket(local_slack, receiver, watch_s=NEVER_S, drain_s=20.0) as one:
        await connected(one)
        typing = asyncio.create_task(send_concurrently(local_slack, 1))
        assert await asyncio.to_thread(held.reached.wait, 10)
        closing = asyncio.create_task(one._close())
        await asyncio.wait([closing], timeout=0.1)
        closing.cancel()
        held.gate.set()
    await until(lambda: not local_slack.socket_mode.sockets, 10)
    assert (await typing)[0]["ok"]


async def test_shutdown_has_time_limit(local_slack: LocalSlack, engine: Engine, threads: ThreadPoolExecutor) -> None:
    held = BlockingInbox(SqlInbox(engine, now_us))
    async with open_socket(local_slack, make_receiver(held, threads, record_s=20.0), drain_s=0.1) as one:
        await connected(one)
        typing = asyncio.create_task(send_concurrently(local_slack, 1))
        assert await asyncio.to_thread(held.reached.wait, 10)
    try:
        await until(lambda: not local_slack.socket_mode.sockets)
        assert not (await typing)[0]["ok"]
    finally:
        held.gate.set()


async def test_successor_answers_on_the_same_socket_and_closes_it(local_slack, command_receiver):
    app = app_on(local_slack)

    @app.command("/pve-cluster")
    async def answer(ack):
        await ack(text="successor")

    async with AsyncExitStack() as stack:
        async with open_socket(local_slack, command_receiver) as previous:
            await connected(previous)
            successor = await stack.enter_async_context(over_socket(local_slack, app))
            successor.take_over(previous)
        (ack,) = await send_concurrently(local_slack, 1)
        assert ack["body"]["text"] == "successor"
        assert local_slack.socket_mode.greeted == 1
        assert successor.health_error() is None
    await until(lambda: not local_slack.socket_mode.sockets)


@pytest.mark.parametrize("setting", ["app_token", "base_url", "proxy"])
async def test_successor_with_other_settings_leaves_the_socket_alone(local_slack, command_receiver, setting):
    successor = SocketConnection(app_on(local_slack), Secret(local_slack.app_token))
    if setting == "app_token":
        successor.app_token = Secret("xapp-other")
    else:
        setattr(successor.app.client, setting, f"{local_slack.url}/other/")
    async with open_socket(local_slack, command_receiver) as previous:
        await connected(previous)
        successor.take_over(previous)
        assert not successor.connected.is_set()
        await is_answered(local_slack)
    await until(lambda: not local_slack.socket_mode.sockets)
