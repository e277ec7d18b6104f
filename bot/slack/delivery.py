"""Bring the letters of the outbox to Slack: in order for each reader, and never one reader's trouble in another's way."""

from __future__ import annotations

import asyncio
import json
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager, suppress
from dataclasses import dataclass, field, replace
from urllib.parse import urlsplit

import aiohttp
import structlog
from slack_sdk.web.async_client import AsyncWebClient

from bot.desk import Outbox
from bot.message import Letter
from bot.slack.client import proxy_for
from bot.slack.notification import with_short_text
from bot.slack.outcomes import BAD_BLOCKS, NOT_THERE, SHARED, Later, Never, of_status, retry_delay_s
from bot.slack.parcels import Make, Parcels, nothing
from bot.slack.rate_limits import RateLimits
from bot.slack.shared import Sharing
from bot.text import Refused, Text
from bot.units import SECOND_US

log = structlog.get_logger()
LOOK_S = 2.0  # for letters whose time has come, or that another process left behind
AT_ONCE = 20
POST_S = 8
HELD_S = 8.0  # an outbox lends for 25 s
RESPONSE_URL_US = 29 * 60 * SECOND_US  # Slack: 30 minutes
ATTEMPTS_MAX = 7 * 24 * 60  # a week, at one a minute
RESPONSE_ATTEMPTS = 5  # then the Web API is tried too: a proxy may block only hooks.slack.com
SLACK_HOSTS = frozenset({"hooks.slack.com", "hooks.slack-gov.com"})


class Gone(Exception):
    """The response_url is used up or too old."""


@dataclass
class Delivery:
    """A crash between Slack's answer and `sent` brings a letter a second time: an answer twice is better than none."""

    outbox: Outbox
    client: AsyncWebClient
    now_us: Callable[[], int]
    thread: Callable[[str, str], str] = lambda _request_id, _channel: ""
    make: Make = nothing
    news: asyncio.Event = field(default_factory=asyncio.Event)
    _under_way: set[asyncio.Task[None]] = field(default_factory=set)
    _is_closed: bool = False

    def __post_init__(self) -> None:
        self._sharing = Sharing(self.client, self.now_us)
        self._limits = RateLimits(self.now_us)
        self._parcels = Parcels(self.client, self._sharing, self.make)

    async def run(self) -> None:
        """Until closed or cancelled. A database that does not answer is asked again later."""
        async with _session() as web, asyncio.TaskGroup() as group:
            while not self._is_closed:
                self.news.clear()
                await self._start(web, group)
                await self._rest()

    def close(self) -> None:
        """Take no other letter; those under way are brought."""
        self._is_closed = True
        self.news.set()

    async def send_due(self) -> None:
        """Once, what is due now."""
        async with _session() as web:
            while letters := await self._due(AT_ONCE):
                await asyncio.gather(*(self._deliver(one, web) for one in letters))

    async def _start(self, web: aiohttp.ClientSession, group: asyncio.TaskGroup) -> None:
        """Each letter is a task of its own: one that Slack keeps waiting holds up no other reader's."""
        for letter in await self._due(AT_ONCE - len(self._under_way)):
            task = group.create_task(self._deliver(letter, web))
            self._under_way.add(task)
            task.add_done_callback(self._ended)

    def _ended(self, task: asyncio.Task[None]) -> None:
        self._under_way.discard(task)
        self.news.set()

    async def _rest(self) -> None:
        try:
            async with asyncio.timeout(LOOK_S):
                await self.news.wait()
        except TimeoutError:
            pass

    async def _due(self, most: int) -> list[Letter]:
        try:
            return await asyncio.to_thread(self.outbox.due, most, now_us=self.now_us()) if most > 0 else []
        except Refused as refused:
            log.warning("the outbox cannot be read", why=str(refused))
            return []

    async def _deliver(self, letter: Letter, web: aiohttp.ClientSession) -> None:
        """Raise nothing: a letter whose end cannot be recorded stays lent for a while, and is then sent again."""
        try:
            await self._settle(letter, web)
        except Refused as refused:
            log.warning("not recorded", **letter.names, why=str(refused))

    async def _settle(self, letter: Letter, web: aiohttp.ClientSession) -> None:
        try:
            await self._send_with_fallback(letter, web)
        except Never as never:
            await self._give_up(letter, str(never))
        except Later as later:
            await self._put_off(letter, later)
        except Exception as error:
            log.exception("letter not sent", **letter.names)
            await self._put_off(letter, Later(type(error).__name__))
        else:
            await asyncio.to_thread(self.outbox.sent, letter, now_us=self.now_us())

    async def _put_off(self, letter: Letter, later: Later) -> None:
        if letter.attempts >= ATTEMPTS_MAX or (letter.way == "file" and str(later) == "missing_scope"):
            await self._give_up(letter, str(later))
            return
        after_s = retry_delay_s(letter.attempts, later.after_s)
        due_us = self.now_us() + round(after_s * SECOND_US)
        await asyncio.to_thread(self.outbox.later, letter, due_us=due_us, why=str(later))

    async def _give_up(self, letter: Letter, why: str) -> None:
        log.warning("letter given up", **letter.names, why=why)
        if letter.way == "file":
            with suppress(Later, Never):
                await self._parcels.say(letter, SLACK_SAYS.fill(why=why))
        await asyncio.to_thread(self.outbox.given_up, letter, why=why, now_us=self.now_us())

    async def _send_with_fallback(self, letter: Letter, web: aiohttp.ClientSession) -> None:
        """If Slack rejects the blocks, send the text alone: in the outbox it holds the whole message."""
        try:
            await self._send(letter, web)
        except Never as never:
            if str(never) not in BAD_BLOCKS or not letter.payload.get("blocks"):
                raise
            log.warning("blocks rejected, sending plain text", **letter.names, why=str(never))
            payload = {key: value for key, value in letter.payload.items() if key != "blocks"}
            await self._send(replace(letter, payload={**payload, "mrkdwn": False}), web)

    async def _send(self, letter: Letter, web: aiohttp.ClientSession) -> None:
        """Raise `Later` or `Never` if Slack did not take it."""
        if letter.way == "message":
            await self._post(letter)
            return
        if letter.way == "file":
            async with self._held(letter):
                await self._parcels.send(letter)
            return
        url, _, place = letter.to.rpartition(" ")
        try:
            if letter.way == "response":
                await self._respond(url, letter, web)
                return
        except Gone:
            log.info("response_url gone", **letter.names)
        except Later:
            if letter.attempts < RESPONSE_ATTEMPTS:
                raise
        channel, _, user = place.partition("/")
        await self._whisper(channel, user, letter)

    @asynccontextmanager
    async def _held(self, letter: Letter) -> AsyncIterator[None]:
        """Nobody else takes it meanwhile, however long that is."""

        async def holding() -> None:
            while True:
                await asyncio.sleep(HELD_S)
                with suppress(Refused):  # a database that is away: then somebody may bring it twice
                    await asyncio.to_thread(self.outbox.hold, letter, now_us=self.now_us())

        task = asyncio.create_task(holding())
        try:
            yield
        finally:
            task.cancel()

    async def _post(self, letter: Letter) -> None:
        """Where another organisation reads, or the bot is no more, it goes to the person named instead."""
        place, _, user = letter.to.partition("/")
        channel, _, request_id = place.partition("#")
        try:
            if request_id:
                await self._sharing.require_ours(channel)
            await self._ask("chat.postMessage", letter=letter, **await self._thread(channel, request_id))
        except Never as never:
            if not user or str(never) not in NOT_THERE | {SHARED}:
                raise
            await self._ask("chat.postMessage", channel=user, letter=letter)

    async def _thread(self, channel: str, request_id: str) -> dict[str, str]:
        """Of the card there; if there is none, in the channel."""
        ts = await asyncio.to_thread(self.thread, request_id, channel) if request_id else ""
        return {"channel": channel, "thread_ts": ts} if ts else {"channel": channel}

    async def _respond(self, url: str, letter: Letter, web: aiohttp.ClientSession) -> None:
        if self.now_us() - letter.due_us > RESPONSE_URL_US and letter.attempts == 0:
            raise Gone
        if not self._is_slacks(url):
            raise Never("a response_url that is not Slack's")
        is_public = letter.payload.get("response_type") == "in_channel"
        payload = with_short_text(letter.payload) if is_public else letter.payload
        body = {"response_type": "ephemeral", "replace_original": False, **payload}
        try:
            async with web.post(url, json=body, allow_redirects=False, proxy=proxy_for(url)) as response:
                said = _result_code(await response.text(errors="replace"))
                if response.status != 200 or said not in {"ok", ""}:
                    _sort_out(response.status, response.headers.get("Retry-After"), said)
        except (aiohttp.ClientError, TimeoutError) as error:
            raise Later(type(error).__name__) from error

    def _is_slacks(self, url: str) -> bool:
        parts, own = urlsplit(url), urlsplit(self.client.base_url)
        return (parts.scheme == "https" and parts.hostname in SLACK_HOSTS) or (
            own.hostname != "slack.com" and parts.scheme == own.scheme and parts.netloc == own.netloc
        )

    async def _whisper(self, channel: str, user: str, letter: Letter) -> None:
        """To one person in a channel, or to them directly where they or the bot are not in it."""
        try:
            await self._ask("chat.postEphemeral", channel=channel, user=user, letter=letter)
        except Never as never:
            if str(never) not in NOT_THERE:
                raise
            await self._ask("chat.postMessage", channel=user, letter=letter)

    async def _ask(self, method: str, *, letter: Letter, **where: str) -> None:
        # An ephemeral answer needs no notification, so it keeps its whole text for screen readers.
        payload = letter.payload if method == "chat.postEphemeral" else with_short_text(letter.payload)
        with self._limits.calling(method, where["channel"]):
            await self.client.api_call(method, json={**where, **payload})


def _session() -> aiohttp.ClientSession:
    return aiohttp.ClientSession(timeout=aiohttp.ClientTimeout(total=POST_S), trust_env=True)


def _result_code(body: str) -> str:
    """A response_url answers `ok` or an error code, bare or in JSON. Anything else comes from a proxy."""
    with suppress(ValueError):
        if isinstance(answer := json.loads(body), dict):
            return "ok" if answer.get("ok") else str(answer.get("error"))
    return body.strip()[:200]


def _sort_out(status: int, retry_after: str | None, said: str) -> None:
    """What a response_url that did not answer 200 means."""
    is_over = status in {404, 410} or said in {"expired_url", "used_url"}
    if is_over and status != 429 and status < 500:
        raise Gone
    raise of_status("response_url", status, retry_after, said)


SLACK_SAYS = Text(en="Slack says {why}", fr="Slack dit {why}")
