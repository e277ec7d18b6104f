"""Acknowledgement latency of commands and clicks with 50 in flight, against a Bolt listener that only acknowledges."""

import asyncio
import gc
import json
import os
import socket
import tempfile
import time
from collections.abc import AsyncIterator, Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, asynccontextmanager
from itertools import count
from pathlib import Path
from statistics import quantiles
from urllib.parse import urlencode

import aiohttp
from slack_bolt.async_app import AsyncAck, AsyncApp
from sqlalchemy import Engine

from benchmarks.figure import Figure
from bot import store
from bot.actions import load_actions
from bot.app.container import MAX_CLAIMED, RECORDERS, WORKERS
from bot.app.web.app import SlackEndpoint, build_server, build_web_app
from bot.app.web.health import Health
from bot.app.web.metrics import Metrics
from bot.app.web.signature import SignatureGuard
from bot.approvals.requirements import ApprovalRequirements
from bot.commands.replies.help import with_help
from bot.core.events import Event
from bot.core.identity import Account, MembershipStatus, User
from bot.core.names import Secret
from bot.demo.slack.http_transport import FORM, signature_headers
from bot.services.approval_service import ApprovalService
from bot.services.clock import now_us
from bot.services.command_handler import CommandHandler
from bot.services.inbox_worker import InboxWorker
from bot.slack.api.client import async_client, new_app
from bot.slack.api.settings import SlackSettings
from bot.slack.handlers.buttons import ButtonHandler, register_button_handlers
from bot.slack.handlers.commands import CommandReceiver
from bot.slack.handlers.listeners import register_command_handlers
from bot.slack.handlers.recorder import InboxRecorder
from bot.slack.outbound.replies import build_replies
from tests.support.processors import make_processor

IN_FLIGHT, COMMANDS, ROUNDS = 50, 500, 3
SECRET = "bench"
SETTINGS = SlackSettings(Secret("xoxb-bench"), signing_secret=Secret(SECRET), base_url="http://127.0.0.1:9/api/")
SLASH = {"command": "/pve-cluster", "text": "help", "team_id": "T1", "user_id": "U1", "channel_id": "C1"}
numbers = count()


class StubDirectory:
    """A directory that treats everyone as a full member without calling Slack."""

    def who(self, account: Account) -> User:
        return User(account, "alice", "alice", MembershipStatus.MEMBER, "en")

    def look_up_user(self, account: Account) -> User:
        return self.who(account)

    def require_internal(self, channel: str) -> None:
        """Accept every channel."""

    def of(self, _demand: ApprovalRequirements, _channel: str) -> Sequence[User]:
        return ()


def run() -> list[Figure]:
    gc.freeze()  # as `serve` does after its imports
    with tempfile.TemporaryDirectory() as name, ExitStack() as last:
        url = f"sqlite:///{name}/bot.db"
        store.upgrade(url, now_us)
        engine = store.open_checked_engine(url)
        last.callback(engine.dispose)
        pools = [last.enter_context(ThreadPoolExecutor(size)) for size in (WORKERS, RECORDERS)]
        ours, empty, clicks = asyncio.run(_measure_all(_bot_app(engine, *pools), _empty_app()))
        fsync_ms = _fsync_ms(Path(name))
    note = f"p50 {_percentile(ours, 50):.0f} ms against {_percentile(empty, 50):.0f}, p99 against {_percentile(empty, 99):.0f}; fsync {fsync_ms:.1f} ms"
    return [
        Figure(f"ack of a command, {IN_FLIGHT} in flight: p99", _percentile(ours, 99), "ms", 300, note),
        Figure(
            "ack of a command, against an empty Bolt listener: p99",
            _percentile(ours, 99) / _percentile(empty, 99),
            "x",
            3,
        ),
        Figure(
            f"ack of a click, {IN_FLIGHT} in flight: p99",
            _percentile(clicks, 99),
            "ms",
            300,
            f"p50 {_percentile(clicks, 50):.0f} ms",
        ),
    ]


def _command_handler(engine: Engine) -> tuple[CommandHandler, store.SqlRequestRepository]:
    requests = store.SqlRequestRepository(engine, now_us)
    flow = make_processor({}, with_help(load_actions()), ())
    record, alarm = store.SqlLedger(engine, now_us).record, lambda _request, _said: ()
    approvals = ApprovalService(requests, StubDirectory(), record, alarm, rules=flow, channels=StubDirectory())
    return CommandHandler(flow, StubDirectory(), StubDirectory(), approvals, now_us, lambda: "unused"), requests


def _bot_app(engine: Engine, workers: ThreadPoolExecutor, recorders: ThreadPoolExecutor) -> AsyncApp:
    """Build the app as `serve` does, so that commands and clicks are processed during the measurement."""
    inbox = store.SqlInbox(engine, now_us)
    handler, requests = _command_handler(engine)

    def answered(_event: Event) -> None:
        recorders.submit(inbox_worker.wake)

    inbox_worker = InboxWorker(handler, inbox, build_replies, answered, workers, MAX_CLAIMED)
    app = new_app(SETTINGS, async_client(SETTINGS))
    receiver = CommandReceiver(InboxRecorder(inbox, inbox_worker.wake, recorders), now_us)
    register_button_handlers(ButtonHandler(app, receiver, requests, StubDirectory().who, handler.approvals))
    register_command_handlers(app, receiver)
    return app


def _empty_app() -> AsyncApp:
    app = new_app(SETTINGS, async_client(SETTINGS))

    @app.command("/pve-cluster")
    async def typed(ack: AsyncAck) -> None:
        await ack()

    return app


async def _measure_all(recording: AsyncApp, empty: AsyncApp) -> tuple[list[float], list[float], list[float]]:
    """Measure the apps alternately, so that background load affects all of them."""
    commands: list[float] = []
    nothing: list[float] = []
    clicks: list[float] = []
    async with _serving(recording) as ours, _serving(empty) as theirs, _connections() as web:
        for url in (ours, theirs):
            await _acks(web, url, IN_FLIGHT, _command)
        for _ in range(ROUNDS):
            nothing += await _acks(web, theirs, COMMANDS, _command)
            commands += await _acks(web, ours, COMMANDS, _command)
            clicks += await _acks(web, ours, COMMANDS, _click)
    return commands, nothing, clicks


def _connections() -> aiohttp.ClientSession:
    return aiohttp.ClientSession(connector=aiohttp.TCPConnector(limit=0))


@asynccontextmanager
async def _serving(app: AsyncApp) -> AsyncIterator[str]:
    with socket.create_server(("127.0.0.1", 0)) as listening:
        http = build_server(
            build_web_app(Metrics(), lambda: Health({}), SlackEndpoint(app, SignatureGuard(Secret(SECRET), now_us)))
        )
        task = asyncio.create_task(http.serve(sockets=[listening]))
        yield f"http://127.0.0.1:{listening.getsockname()[1]}/slack/events"
        http.should_exit = True
        await task


async def _acks(web: aiohttp.ClientSession, url: str, commands: int, body: Callable[[int], str]) -> list[float]:
    """Return each latency in milliseconds, keeping `IN_FLIGHT` requests open."""
    todo = iter(range(commands))

    async def one_after_the_other() -> list[float]:
        return [await _ack(web, url, body(next(numbers)).encode()) for _ in todo]

    times = await asyncio.gather(*(one_after_the_other() for _ in range(IN_FLIGHT)))
    return [time_ms for some in times for time_ms in some]


def _command(number: int) -> str:
    answer_to = f"http://127.0.0.1:9/response/{number}"
    return urlencode({**SLASH, "trigger_id": f"bench.{number}", "response_url": answer_to})


def _click(number: int) -> str:
    """Build an approval of an unknown request, which is looked up, refused and recorded like any other."""
    action = {"type": "button", "action_id": "approve", "block_id": "b", "value": "req1 0", "action_ts": f"{number}.1"}
    place = {"type": "message", "message_ts": "1.1", "channel_id": "C1"}
    who = {"team": {"id": "T1"}, "user": {"id": "U1", "team_id": "T1"}, "channel": {"id": "C1"}, "container": place}
    return urlencode({"payload": json.dumps({"type": "block_actions", **who, "actions": [action]})})


async def _ack(web: aiohttp.ClientSession, url: str, body: bytes) -> float:
    headers = signature_headers(body, SECRET, int(time.time())) | {"Content-Type": FORM}
    started = time.perf_counter()
    async with web.post(url, data=body, headers=headers) as answer:
        output = await answer.read()
    if answer.status != 200 or output:
        raise RuntimeError(f"not acknowledged: {answer.status} {output!r}")
    return (time.perf_counter() - started) * 1000


def _percentile(times: Sequence[float], percent: int) -> float:
    return quantiles(times, n=100)[percent - 1]


def _fsync_ms(folder: Path) -> float:
    """Measure the fsync of one page, which every recorded command needs."""
    times = []
    with (folder / "page").open("wb", buffering=0) as file:
        for _ in range(50):
            started = time.perf_counter()
            file.write(b"x" * 4096)
            os.fsync(file.fileno())
            times.append(time.perf_counter() - started)
    return quantiles(times, n=2)[0] * 1000
