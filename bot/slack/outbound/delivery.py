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

from bot.approvals.messages import OutboundMessage
from bot.core.errors import BotError
from bot.core.i18n import Text, UserError
from bot.core.units import SECOND_US
from bot.services.inbox_worker import Outbox
from bot.slack.api.client import proxy_for
from bot.slack.api.errors import (
    BAD_BLOCKS,
    CHANNEL_ERRORS,
    SHARED,
    PermanentError,
    RetryableError,
    classify_status,
    retry_delay_s,
)
from bot.slack.api.rate_limit import RateLimits
from bot.slack.api.shared_channels import SharedChannelGuard
from bot.slack.outbound.uploads import FileGenerator, FileUploader, no_files
from bot.slack.views.notification import with_short_text

log = structlog.get_logger()
POLL_S = 2.0  # for letters whose time has come, or that another process left behind
MAX_CONCURRENT = 20
POST_TIMEOUT_S = 8
LEASE_RENEWAL_S = 8.0  # an outbox lends for 25 s
RESPONSE_URL_US = 29 * 60 * SECOND_US  # Slack: 30 minutes
ATTEMPTS_MAX = 7 * 24 * 60  # a week, at one a minute
RESPONSE_ATTEMPTS = 5  # then the Web API is tried too: a proxy may block only hooks.slack.com
SLACK_HOSTS = frozenset({"hooks.slack.com", "hooks.slack-gov.com"})


class ResponseUrlExpiredError(BotError):
    """The response_url is used up or too old."""


@dataclass
class OutboxSender:
    """A crash between Slack's answer and `sent` brings a letter a second time: an answer twice is better than none."""

    outbox: Outbox
    client: AsyncWebClient
    now_us: Callable[[], int]
    thread: Callable[[str, str], str] = lambda _request_id, _channel: ""
    make: FileGenerator = no_files
    news: asyncio.Event = field(default_factory=asyncio.Event)
    _under_way: set[asyncio.Task[None]] = field(default_factory=set)
    _is_closed: bool = False

    def __post_init__(self) -> None:
        self._sharing = SharedChannelGuard(self.client, self.now_us)
        self._limits = RateLimits(self.now_us)
        self._parcels = FileUploader(self.client, self._sharing, self.make)

    async def run(self) -> None:
        """Until closed or cancelled. A database that does not answer is asked again later."""
        async with _session() as web, asyncio.TaskGroup() as group:
            while not self._is_closed:
                self.news.clear()
                await self._start(web, group)
                await self._wait_for_work()

    def close(self) -> None:
        """Take no other letter; those under way are brought."""
        self._is_closed = True
        self.news.set()

    async def send_due(self) -> None:
        """Once, what is due now."""
        async with _session() as web:
            while letters := await self._lease_due(MAX_CONCURRENT):
                await asyncio.gather(*(self._deliver(one, web) for one in letters))

    async def _start(self, web: aiohttp.ClientSession, group: asyncio.TaskGroup) -> None:
        """Each letter is a task of its own: one that Slack keeps waiting holds up no other reader's."""
        for letter in await self._lease_due(MAX_CONCURRENT - len(self._under_way)):
            task = group.create_task(self._deliver(letter, web))
            self._under_way.add(task)
            task.add_done_callback(self._on_task_done)

    def _on_task_done(self, task: asyncio.Task[None]) -> None:
        self._under_way.discard(task)
        self.news.set()

    async def _wait_for_work(self) -> None:
        try:
            async with asyncio.timeout(POLL_S):
                await self.news.wait()
        except TimeoutError:
            pass

    async def _lease_due(self, most: int) -> list[OutboundMessage]:
        try:
            return await asyncio.to_thread(self.outbox.due, most, now_us=self.now_us()) if most > 0 else []
        except UserError as refused:
            log.warning("the outbox cannot be read", why=str(refused))
            return []

    async def _deliver(self, letter: OutboundMessage, web: aiohttp.ClientSession) -> None:
        """Raise nothing: a letter whose end cannot be recorded stays lent for a while, and is then sent again."""
        try:
            await self._send_and_record(letter, web)
        except UserError as refused:
            log.warning("not recorded", **letter.names, why=str(refused))

    async def _send_and_record(self, letter: OutboundMessage, web: aiohttp.ClientSession) -> None:
        try:
            await self._send_with_fallback(letter, web)
        except PermanentError as never:
            await self._give_up(letter, str(never))
        except RetryableError as later:
            await self._schedule_retry(letter, later)
        except Exception as error:
            log.exception("letter not sent", **letter.names)
            await self._schedule_retry(letter, RetryableError(type(error).__name__))
        else:
            await asyncio.to_thread(self.outbox.sent, letter, now_us=self.now_us())

    async def _schedule_retry(self, letter: OutboundMessage, later: RetryableError) -> None:
        if letter.attempts >= ATTEMPTS_MAX or (letter.way == "file" and str(later) == "missing_scope"):
            await self._give_up(letter, str(later))
            return
        after_s = retry_delay_s(letter.attempts, later.after_s)
        due_us = self.now_us() + round(after_s * SECOND_US)
        await asyncio.to_thread(self.outbox.later, letter, due_us=due_us, why=str(later))

    async def _give_up(self, letter: OutboundMessage, why: str) -> None:
        log.warning("letter given up", **letter.names, why=why)
        if letter.way == "file":
            with suppress(RetryableError, PermanentError):
                await self._parcels.report_failure(letter, SLACK_SAYS.format(why=why))
        await asyncio.to_thread(self.outbox.given_up, letter, why=why, now_us=self.now_us())

    async def _send_with_fallback(self, letter: OutboundMessage, web: aiohttp.ClientSession) -> None:
        """If Slack rejects the blocks, send the text alone: in the outbox it holds the whole message."""
        try:
            await self._send(letter, web)
        except PermanentError as never:
            if str(never) not in BAD_BLOCKS or not letter.payload.get("blocks"):
                raise
            log.warning("blocks rejected, sending plain text", **letter.names, why=str(never))
            payload = {key: value for key, value in letter.payload.items() if key != "blocks"}
            await self._send(replace(letter, payload={**payload, "mrkdwn": False}), web)

    async def _send(self, letter: OutboundMessage, web: aiohttp.ClientSession) -> None:
        """Raise `Later` or `Never` if Slack did not take it."""
        if letter.way == "message":
            await self._post(letter)
            return
        if letter.way == "file":
            async with self._keep_leased(letter):
                await self._parcels.send(letter)
            return
        url, _, place = letter.to.rpartition(" ")
        try:
            if letter.way == "response":
                await self._respond(url, letter, web)
                return
        except ResponseUrlExpiredError:
            log.info("response_url gone", **letter.names)
        except RetryableError:
            if letter.attempts < RESPONSE_ATTEMPTS:
                raise
        channel, _, user = place.partition("/")
        await self._post_ephemeral(channel, user, letter)

    @asynccontextmanager
    async def _keep_leased(self, letter: OutboundMessage) -> AsyncIterator[None]:
        """Nobody else takes it meanwhile, however long that is."""

        async def holding() -> None:
            while True:
                await asyncio.sleep(LEASE_RENEWAL_S)
                with suppress(UserError):  # a database that is away: then somebody may bring it twice
                    await asyncio.to_thread(self.outbox.hold, letter, now_us=self.now_us())

        task = asyncio.create_task(holding())
        try:
            yield
        finally:
            task.cancel()

    async def _post(self, letter: OutboundMessage) -> None:
        """Where another organisation reads, or the bot is no more, it goes to the person named instead."""
        place, _, user = letter.to.partition("/")
        channel, _, request_id = place.partition("#")
        try:
            if request_id:
                await self._sharing.require_internal(channel)
            await self._call("chat.postMessage", letter=letter, **await self._thread_args(channel, request_id))
        except PermanentError as never:
            if not user or str(never) not in CHANNEL_ERRORS | {SHARED}:
                raise
            await self._call("chat.postMessage", channel=user, letter=letter)

    async def _thread_args(self, channel: str, request_id: str) -> dict[str, str]:
        """Of the card there; if there is none, in the channel."""
        ts = await asyncio.to_thread(self.thread, request_id, channel) if request_id else ""
        return {"channel": channel, "thread_ts": ts} if ts else {"channel": channel}

    async def _respond(self, url: str, letter: OutboundMessage, web: aiohttp.ClientSession) -> None:
        if self.now_us() - letter.due_us > RESPONSE_URL_US and letter.attempts == 0:
            raise ResponseUrlExpiredError
        if not self._is_slack_url(url):
            raise PermanentError("a response_url that is not Slack's")
        is_public = letter.payload.get("response_type") == "in_channel"
        payload = with_short_text(letter.payload) if is_public else letter.payload
        body = {"response_type": "ephemeral", "replace_original": False, **payload}
        try:
            async with web.post(url, json=body, allow_redirects=False, proxy=proxy_for(url)) as response:
                said = _result_code(await response.text(errors="replace"))
                if response.status != 200 or said not in {"ok", ""}:
                    _raise_for_response(response.status, response.headers.get("Retry-After"), said)
        except (aiohttp.ClientError, TimeoutError) as error:
            raise RetryableError(type(error).__name__) from error

    def _is_slack_url(self, url: str) -> bool:
        parts, own = urlsplit(url), urlsplit(self.client.base_url)
        return (parts.scheme == "https" and parts.hostname in SLACK_HOSTS) or (
            own.hostname != "slack.com" and parts.scheme == own.scheme and parts.netloc == own.netloc
        )

    async def _post_ephemeral(self, channel: str, user: str, letter: OutboundMessage) -> None:
        """To one person in a channel, or to them directly where they or the bot are not in it."""
        try:
            await self._call("chat.postEphemeral", channel=channel, user=user, letter=letter)
        except PermanentError as never:
            if str(never) not in CHANNEL_ERRORS:
                raise
            await self._call("chat.postMessage", channel=user, letter=letter)

    async def _call(self, method: str, *, letter: OutboundMessage, **where: str) -> None:
        # An ephemeral answer needs no notification, so it keeps its whole text for screen readers.
        payload = letter.payload if method == "chat.postEphemeral" else with_short_text(letter.payload)
        with self._limits.calling(method, where["channel"]):
            await self.client.api_call(method, json={**where, **payload})


def _session() -> aiohttp.ClientSession:
    return aiohttp.ClientSession(timeout=aiohttp.ClientTimeout(total=POST_TIMEOUT_S), trust_env=True)


def _result_code(body: str) -> str:
    """A response_url answers `ok` or an error code, bare or in JSON. Anything else comes from a proxy."""
    with suppress(ValueError):
        if isinstance(answer := json.loads(body), dict):
            return "ok" if answer.get("ok") else str(answer.get("error"))
    return body.strip()[:200]


def _raise_for_response(status: int, retry_after: str | None, said: str) -> None:
    """What a response_url that did not answer 200 means."""
    is_over = status in {404, 410} or said in {"expired_url", "used_url"}
    if is_over and status != 429 and status < 500:
        raise ResponseUrlExpiredError
    raise classify_status("response_url", status, retry_after, said)


SLACK_SAYS = Text(en="Slack says {why}", fr="Slack dit {why}")
