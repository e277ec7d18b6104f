"""Helpers to run the listeners, or the whole bot, on a local Slack over either transport."""

import asyncio
import socket
import threading
from collections.abc import AsyncIterator, Callable, Sequence
from concurrent.futures import Executor, ThreadPoolExecutor
from contextlib import asynccontextmanager
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from slack_bolt.async_app import AsyncApp
from sqlalchemy import Engine

from bot.actions import load_actions
from bot.app import server
from bot.app.factories import database
from bot.app.web.app import SlackEndpoint, build_server, build_web_app
from bot.app.web.health import Health
from bot.app.web.metrics import Metrics
from bot.app.web.signature import SignatureGuard
from bot.approvals.messages import InboundCommand, OutboundMessage
from bot.commands.plans.submission import Submission
from bot.commands.replies.help import with_help
from bot.config.loader import Config, load
from bot.core.events import Event
from bot.core.identity import Account, MembershipStatus, User
from bot.core.names import Secret
from bot.demo.slack.delivery import Ack, Delivery
from bot.demo.slack.server import LocalSlack
from bot.services.clock import now_us
from bot.services.inbox_worker import Inbox, InboxWorker
from bot.slack.api.client import async_client, new_app
from bot.slack.api.settings import SlackSettings
from bot.slack.api.socket_mode import SocketConnection
from bot.slack.handlers.commands import CommandReceiver
from bot.slack.handlers.listeners import register_command_handlers
from bot.slack.handlers.recorder import InboxRecorder
from bot.slack.outbound.replies import build_replies
from bot.store import SqlInbox
from tests.demo.slack.helpers import until
from tests.support.command_handlers import read_only_handler
from tests.support.processors import make_processor

FIELDS = {"team_id": "T0LOCAL", "user_id": "U0ALICE", "channel_id": "C0OPS", "trigger_id": "1.2.3"}
SLASH = {**FIELDS, "command": "/pve-cluster", "text": "help", "response_url": "http://127.0.0.1:9/none"}


def settings_of(slack: LocalSlack, transport: str = "socket") -> SlackSettings:
    secret = Secret(slack.signing_secret) if transport == "http" else None
    return SlackSettings(Secret(slack.bot_token), signing_secret=secret, base_url=f"{slack.url}/api/")


def app_on(slack: LocalSlack, transport: str = "socket") -> AsyncApp:
    settings = settings_of(slack, transport)
    return new_app(settings, async_client(settings))


@asynccontextmanager
async def over_socket(slack: LocalSlack, app: AsyncApp, **limits: float) -> AsyncIterator[SocketConnection]:
    """Start a `SocketConnection` with the given limits, without waiting for it to connect."""
    one = SocketConnection(app, Secret(slack.app_token), **{"watch_s": 0.05, **limits})  # type: ignore[arg-type] # all are floats
    running = asyncio.create_task(one.run())
    try:
        yield one
    finally:
        running.cancel()
        await asyncio.gather(running, return_exceptions=True)


@asynccontextmanager
async def over_http(slack: LocalSlack, app: AsyncApp) -> AsyncIterator[str]:
    with socket.create_server(("127.0.0.1", 0)) as listening:
        guard = SignatureGuard(Secret(slack.signing_secret), now_us)
        http = build_server(build_web_app(Metrics(), lambda: Health({}), SlackEndpoint(app, guard)))
        task = asyncio.create_task(http.serve(sockets=[listening]))
        await until(lambda: http.started)
        url = f"http://127.0.0.1:{listening.getsockname()[1]}"
        await asyncio.to_thread(slack.connect_http, f"{url}/slack/events")
        try:
            yield url
        finally:
            http.should_exit = True
            await task


@asynccontextmanager
async def attached(slack: LocalSlack, app: AsyncApp, transport: str) -> AsyncIterator[None]:
    if transport == "http":
        async with over_http(slack, app):
            yield
        return
    async with over_socket(slack, app) as one:
        await asyncio.wait_for(one.connected.wait(), 60)
        yield


@asynccontextmanager
async def receiving(slack: LocalSlack, receiver: CommandReceiver, transport: str = "socket") -> AsyncIterator[AsyncApp]:
    """Connect the command listeners, recording through `receiver`."""
    app = app_on(slack, transport)
    register_command_handlers(app, receiver)
    async with attached(slack, app, transport):
        yield app


async def delivered(slack: LocalSlack, kind: Any, payload: dict[str, Any]) -> Ack:
    """Send an arbitrary payload to the bot and return its ack."""
    return await asyncio.to_thread(slack.run, slack._post.send(Delivery(kind, payload)))


async def send_concurrently(slack: LocalSlack, count: int, line: str = "help") -> list[dict[str, Any]]:
    """Send `count` commands at once and return their acks."""

    async def all_of_them() -> list[dict[str, Any]]:
        typed = (slack.acts.slash("U0ALICE", "C0OPS", line, 0.0) for _ in range(count))
        return [seen["ack"] for seen in await asyncio.gather(*typed)]

    return await asyncio.to_thread(slack.run, all_of_them())


@dataclass(frozen=True)
class BrokenInbox:
    """An inbox whose `put` raises an unexpected exception."""

    def put(self, *asked: InboundCommand) -> int:
        raise KeyError(asked[0].key)

    def take(self, limit: int, *, now_us: int) -> list[InboundCommand]:
        return []

    def leave(self, asked: InboundCommand) -> None:
        raise NotImplementedError

    def finish(
        self, asked: InboundCommand, event: Event, messages: Sequence[OutboundMessage], filing: Submission | None = None
    ) -> None:
        raise NotImplementedError


@dataclass(frozen=True)
class BlockingInbox:
    """An inbox whose `put` sets `reached`, then blocks until `gate` is set."""

    inbox: Inbox
    gate: threading.Event = field(default_factory=threading.Event)
    reached: threading.Event = field(default_factory=threading.Event)

    def put(self, *asked: InboundCommand) -> int:
        self.reached.set()
        assert self.gate.wait(60)
        return self.inbox.put(*asked)

    def take(self, limit: int, *, now_us: int) -> list[InboundCommand]:
        return self.inbox.take(limit, now_us=now_us)

    def leave(self, asked: InboundCommand) -> None:
        self.inbox.leave(asked)

    def finish(
        self, asked: InboundCommand, event: Event, messages: Sequence[OutboundMessage], filing: Submission | None = None
    ) -> None:
        self.inbox.finish(asked, event, messages, filing)


@dataclass(frozen=True)
class AliceDirectory:
    """A directory that resolves every account to Alice, once `gate` is set."""

    gate: threading.Event | None = None

    def who(self, account: Account) -> User:
        assert self.gate is None or self.gate.wait(60)
        return User(account, "alice", "alice", MembershipStatus.MEMBER, "en")


def make_inbox_worker(
    engine: Engine, pool: Executor, answered: Callable[[Event], None], directory: AliceDirectory | None = None
) -> InboxWorker:
    """Create a real inbox worker without clusters, which is enough for `help`."""
    flow = make_processor({}, with_help(load_actions()), ())
    handler = read_only_handler(flow, directory or AliceDirectory(), now_us)
    return InboxWorker(handler, SqlInbox(engine, now_us), build_replies, answered, pool, 32)


def make_receiver(inbox: Inbox, threads: ThreadPoolExecutor, **more: Any) -> CommandReceiver:
    return CommandReceiver(InboxRecorder(inbox, more.pop("wake", lambda: None), threads), now_us, **more)


def config_file(folder: Path, slack: LocalSlack, transport: str = "socket") -> Path:
    """Write a configuration for the local Slack with one unreachable node."""
    for name in ("bot_token", "app_token", "signing_secret"):
        (folder / name).write_text(getattr(slack, name))
    path = folder / "config.toml"
    path.write_text(
        f'[slack]\ntransport = "{transport}"\nbase_url = "{slack.url}/api/"\n'
        'bot_token = "file:bot_token"\napp_token = "file:app_token"\nsigning_secret = "file:signing_secret"\n'
        "[http]\nport = 0\n"
        '[clusters.pve-prod]\nworkspace_reads = true\nnodes = [{ name = "pve01", host = "127.0.0.1", port = 9 }]\n'
    )
    return path


@asynccontextmanager
async def running_bot(
    folder: Path, slack: LocalSlack, transport: str = "socket", again: Callable[[], Config] | None = None
) -> AsyncIterator[None]:
    """Run `serve` in this process. `again` loads the configuration on SIGHUP."""
    config = load(config_file(folder, slack, transport))
    database.upgrade(config)
    port: asyncio.Future[int] = asyncio.get_running_loop().create_future()
    bot = asyncio.create_task(server.serve(config, port.set_result, again=again))
    try:
        async with asyncio.timeout(20):
            http = await port
        if transport == "http":
            await asyncio.to_thread(slack.connect_http, f"http://127.0.0.1:{http}/slack/events")
        yield
    finally:
        bot.cancel()
        await asyncio.gather(bot, return_exceptions=True)
