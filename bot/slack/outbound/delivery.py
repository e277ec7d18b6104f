"""Delivery of outbox messages, in order for each recipient and independently between recipients."""

import asyncio
import json
from collections.abc import AsyncIterator, Awaitable, Callable, Mapping
from contextlib import asynccontextmanager, suppress
from dataclasses import dataclass, field, replace
from functools import partial
from urllib.parse import urlsplit

import aiohttp
import structlog
from slack_sdk.web.async_client import AsyncWebClient
from slack_sdk.web.async_slack_response import AsyncSlackResponse

from bot.approvals.messages import (
    AMENDMENT_KEY,
    ANSWERS_KEY,
    CARD_LINK_KEY,
    CLUSTER_KEY,
    DEADLINE_KEY,
    DEFERRED_KEY,
    DRY_RUN_KEY,
    FOLLOW_KEY,
    POSTED_KEY,
    REPLY_SUFFIX,
    REVISION_KEY,
    ROOT_KEY,
    SET_ASIDE,
    SHARE_KEY,
    THREAD_KEY,
    OutboundMessage,
)
from bot.approvals.repository import Card, CardRepository
from bot.core.action import Json
from bot.core.errors import BotError
from bot.core.i18n import Text, UserError
from bot.core.units import SECOND_US
from bot.services.inbox_worker import Outbox
from bot.services.periodic import ItemFailures
from bot.slack.api.client import proxy_for
from bot.slack.api.errors import (
    ACCESS_ERRORS,
    BAD_BLOCKS,
    CHANNEL_ERRORS,
    SET_ASIDE_AFTER,
    SHARED,
    PermanentError,
    RetryableError,
    classify_status,
    may_be_about_blocks,
    retry_delay_s,
)
from bot.slack.api.rate_limit import RateLimits
from bot.slack.api.shared_channels import SharedChannelGuard
from bot.slack.outbound.fallback import send_first_accepted
from bot.slack.outbound.uploads import FileGenerator, FileUploader, no_files
from bot.slack.views.block_kit import ALARM_KEY, rich
from bot.slack.views.notification import with_short_text
from bot.slack.views.plain_forms import message_forms

log = structlog.get_logger()
POLL_S = 2.0  # finds due retries and messages left by another process
MAX_CONCURRENT = 20
_MAX_DEFERRED_READS = 5  # the other slots stay free for alerts and replies while a cluster does not answer
POST_TIMEOUT_S = 8
LEASE_RENEWAL_S = 8.0  # a lease lasts 25 s
RESPONSE_URL_US = 29 * 60 * SECOND_US  # Slack: 30 minutes
ATTEMPTS_MAX = 7 * 24 * 60  # a week, at one a minute
RESPONSE_ATTEMPTS = 5  # then a reply's other route is tried too: a proxy may block only one of Slack's hosts
AMENDMENT_ATTEMPTS = 3  # of waiting for the message to amend
_REVISION_US = 5 * 60 * SECOND_US  # an edit notifies nobody, so later news needs a message of its own
IF_PRIVATE_KEY = "if_private"  # what the user gets instead of a reply that cannot be posted in the channel
_STORED_KEYS = frozenset(
    {
        ALARM_KEY,
        AMENDMENT_KEY,
        ANSWERS_KEY,
        CARD_LINK_KEY,
        CLUSTER_KEY,
        DEADLINE_KEY,
        DRY_RUN_KEY,
        FOLLOW_KEY,
        IF_PRIVATE_KEY,
        POSTED_KEY,
        REVISION_KEY,
        ROOT_KEY,
        DEFERRED_KEY,
        SHARE_KEY,
        THREAD_KEY,
    }
)
_RESPONSE_URL_KEYS = frozenset({"response_type", "replace_original"})
SLACK_HOSTS = frozenset({"hooks.slack.com", "hooks.slack-gov.com"})


class ResponseUrlExpiredError(BotError):
    """The response_url is used up or too old."""


@dataclass
class OutboxSender:
    """Sends each message at least once. A crash between Slack's response and its recording causes a duplicate.

    Attributes:
        make: Generates the files of an attachment.
        news: Set it to wake the sender.
        fill_deferred: Returns the message of a `Report.deferred` with its content.
        screen: Returns a message with only the buttons that it may have now. It blocks.
    """

    outbox: Outbox
    client: AsyncWebClient
    now_us: Callable[[], int]
    cards: CardRepository
    make: FileGenerator = no_files
    news: asyncio.Event = field(default_factory=asyncio.Event)
    _under_way: set[asyncio.Task[None]] = field(default_factory=set)
    _is_closed: bool = False
    failures: ItemFailures = field(default_factory=ItemFailures, init=False)
    fill_deferred: Callable[[OutboundMessage], Awaitable[OutboundMessage]] | None = field(default=None, kw_only=True)
    screen: Callable[[OutboundMessage], OutboundMessage] = field(default=lambda message: message, kw_only=True)

    def __post_init__(self) -> None:
        self._sharing = SharedChannelGuard(self.client, self.now_us)
        self._limits = RateLimits(self.now_us)
        self._read_slots = asyncio.Semaphore(_MAX_DEFERRED_READS)
        self._uploader = FileUploader(self.client, self._sharing, self.make)

    async def run(self) -> None:
        """Send messages until closed or cancelled. Database errors are retried."""
        async with new_session() as web, asyncio.TaskGroup() as group:
            while not self._is_closed:
                self.news.clear()
                await self._start(web, group)
                await self._wait_for_work()

    def close(self) -> None:
        """Stop taking new messages, and let those in flight finish."""
        self._is_closed = True
        self.news.set()

    async def send_due(self) -> None:
        """Send every message that is due now."""
        async with new_session() as web:
            while messages := await self._lease_due(MAX_CONCURRENT):
                await asyncio.gather(*(self._deliver(message, web) for message in messages))

    async def _start(self, web: aiohttp.ClientSession, group: asyncio.TaskGroup) -> None:
        """Start a task per message, so that a slow call does not delay other recipients."""
        for message in await self._lease_due(MAX_CONCURRENT - len(self._under_way)):
            task = group.create_task(self._deliver(message, web))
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

    async def _lease_due(self, limit: int) -> list[OutboundMessage]:
        try:
            return await asyncio.to_thread(self.outbox.due, limit, now_us=self.now_us()) if limit > 0 else []
        except UserError as error:
            log.warning("cannot read the outbox", reason=str(error))
            return []

    async def _deliver(self, message: OutboundMessage, web: aiohttp.ClientSession) -> None:
        """Deliver one message without raising. If the result cannot be stored, it is resent when its lease expires."""
        try:
            if DEFERRED_KEY in message.payload and self._read_slots.locked():
                await self._postpone(message)
            else:
                await self._send_and_record(message, web)
        except UserError as error:
            log.warning("cannot record the delivery result", **message.names, reason=str(error))

    async def _postpone(self, message: OutboundMessage) -> None:
        """Return a message to the outbox without counting an attempt."""
        uncounted = replace(message, attempts=message.attempts - 1)
        due_us = self.now_us() + round(POLL_S * SECOND_US)
        await asyncio.to_thread(self.outbox.later, uncounted, due_us=due_us, why="waiting for other reads")

    async def _send_and_record(self, message: OutboundMessage, web: aiohttp.ClientSession) -> None:
        try:
            filled = await self._fill(message)
            edited = await self._amend(filled) or await self._revise(filled)
            sent = edited or await self._send(await self._link(filled), web)
        except PermanentError as error:
            await self._give_up(message, str(error))
        except RetryableError as error:
            await self._schedule_retry(message, error)
        except Exception as error:
            log.exception("message delivery failed", **message.names)
            self.failures.record(message.way, retry_s=retry_delay_s(message.attempts))
            await self._schedule_retry(message, RetryableError(type(error).__name__, set_aside_after=SET_ASIDE_AFTER))
        else:
            await asyncio.to_thread(self.outbox.sent, sent, now_us=self.now_us())

    async def _schedule_retry(self, message: OutboundMessage, error: RetryableError) -> None:
        if message.attempts >= ATTEMPTS_MAX or (message.way == "file" and str(error) == "missing_scope"):
            await self._give_up(message, str(error))
            return
        after_s = retry_delay_s(message.attempts, error.after_s)
        due_us = self.now_us() + round(after_s * SECOND_US)
        why = str(error)
        if error.set_aside_after is not None and message.attempts + 1 >= error.set_aside_after:
            why += SET_ASIDE
        await asyncio.to_thread(self.outbox.later, message, due_us=due_us, why=why)

    async def _give_up(self, message: OutboundMessage, why: str) -> None:
        log.warning("message dropped", **message.names, reason=why)
        if message.way == "file":
            with suppress(RetryableError, PermanentError):
                await self._uploader.report_failure(message, SLACK_SAYS.format(why=why))
        await asyncio.to_thread(self.outbox.mark_failed, message, why=why, now_us=self.now_us())

    async def _fill(self, message: OutboundMessage) -> OutboundMessage:
        """Read a deferred report's content. One that keeps failing must not load the nodes for a week."""
        if DEFERRED_KEY not in message.payload or self.fill_deferred is None or message.attempts > RESPONSE_ATTEMPTS:
            return message
        async with self._read_slots, self._keep_leased(message):
            return await self.fill_deferred(message)

    async def _amend(self, message: OutboundMessage) -> OutboundMessage | None:
        """Append an amendment to the last message of its thread. Return None if it must be posted on its own."""
        added = message.payload.get(AMENDMENT_KEY)
        if not isinstance(added, list) or not (predecessor := await asyncio.to_thread(self.outbox.previous, message)):
            return None
        previous, is_done = predecessor
        if not is_done and message.attempts < AMENDMENT_ATTEMPTS:
            raise RetryableError("the result is not posted yet")
        where, blocks = previous.payload.get(POSTED_KEY), previous.payload.get("blocks")
        if not isinstance(where, dict) or not isinstance(blocks, list):
            return None
        return await self._edit(replace(message, payload={**previous.payload, "blocks": [*blocks, *added]}), where)

    async def _revise(self, message: OutboundMessage) -> OutboundMessage | None:
        """Replace the message before this one if it is recent and has the same subject. Otherwise return None."""
        subject = message.payload.get(REVISION_KEY)
        if subject is None or not (earlier := await asyncio.to_thread(self.outbox.previous, message)):
            return None
        previous = earlier[0]
        where = previous.payload.get(POSTED_KEY)
        is_recent = self.now_us() - previous.due_us <= _REVISION_US
        if previous.payload.get(REVISION_KEY) != subject or not is_recent or not isinstance(where, dict):
            return None
        revised = await self._link(replace(message, payload={**message.payload, POSTED_KEY: where}))
        return await self._edit(revised, where)

    async def _link(self, message: OutboundMessage) -> OutboundMessage:
        """Add the link to a card, if the message asks for one. A report is never held back for lack of its link."""
        link, blocks = message.payload.get(CARD_LINK_KEY), message.payload.get("blocks")
        if not isinstance(link, dict) or not isinstance(blocks, list):
            return message
        try:
            if not (posted := await asyncio.to_thread(self._find_linked, link)):
                return message
            with self._limits.calling("chat.getPermalink"):  # needs no scope
                answer = await self.client.chat_getPermalink(channel=posted.channel, message_ts=posted.ts)
        except (PermanentError, RetryableError) as error:
            log.info("cannot link to the card", **message.names, reason=str(error))
            return message
        label = link["label"] if posted.place == link["channel"] else link["copy_label"]
        return replace(message, payload=with_link(message.payload, answer["permalink"], str(label)))

    def _find_linked(self, link: Mapping[str, Json]) -> Card | None:
        """Prefer the reader's own copy, if the link names one."""
        request_id = str(link["request"])
        copy = self.cards.find(request_id, str(link["copy"])) if "copy" in link else None
        return copy or self.cards.find(request_id, str(link["channel"]))

    async def _follow(self, message: OutboundMessage, place: str, channel: str, ts: str) -> None:
        """Hand a delivered reply to the card sync, if it is to follow its request."""
        followed = message.payload.get(FOLLOW_KEY)
        if isinstance(followed, dict):
            if "since_us" in followed:
                place = f"{channel}/{ts}{REPLY_SUFFIX}"
            card = Card(str(followed["request"]), place, channel, ts, drawn=int(str(followed["version"])))
            with suppress(UserError):  # the reply has arrived, and must not be sent again
                await asyncio.to_thread(self.cards.follow, card, now_us=self.now_us())

    async def _send(self, message: OutboundMessage, web: aiohttp.ClientSession) -> OutboundMessage:
        """Send by the message's route and return it as sent. Raise `RetryableError` or `PermanentError` on failure."""
        if message.way == "message":
            answer = await self._post(await asyncio.to_thread(self.screen, message))
            await self._follow(message, f"{message.to}/{answer['ts']}", answer["channel"], answer["ts"])
            posted: Json = {"channel": answer["channel"], "ts": answer["ts"]}
            message = _with_root(message, answer)
            may_be_edited = "request_id" in message.names or bool({REVISION_KEY, FOLLOW_KEY} & message.payload.keys())
            return replace(message, payload={**message.payload, POSTED_KEY: posted}) if may_be_edited else message
        if message.way == "file":
            async with self._keep_leased(message):
                await self._uploader.send(message)
        elif message.way == "view":
            await self._fill_modal(message, web)
        else:
            return _with_root(message, await self._reply(message, web))
        return message

    async def _fill_modal(self, message: OutboundMessage, web: aiohttp.ClientSession) -> None:
        """Show a reply in its modal. If that is closed or Slack refuses, send the reply's direct messages."""
        view_id, _, user = message.to.partition("/")
        try:
            shown = await self._update_view(view_id, message.payload["view"])
        except (PermanentError, RetryableError) as error:
            is_final = isinstance(error, PermanentError) or str(error) == "not_found"
            if not is_final and message.attempts < RESPONSE_ATTEMPTS:
                raise
            log.info("cannot show the reply in its modal", **message.names, reason=str(error))
        else:
            # Each content gets a row of its own, which an update of the earlier content cannot overwrite.
            view_hash = shown["view"]["hash"]
            await self._follow(message, f"{user}/{view_hash}/{view_id}", view_id, view_hash)
            return
        direct = message.payload.get("direct")
        if not isinstance(direct, list):  # a progress notice
            return
        for payload in direct:
            if isinstance(payload, dict):
                async with self._keep_leased(message):
                    await self._send(replace(message, way="message", to=user, payload=payload), web)
        with suppress(PermanentError, RetryableError):
            await self._update_view(view_id, message.payload["notice"])

    async def _update_view(self, view_id: str, view: Json) -> AsyncSlackResponse:
        with self._limits.calling("views.update"):
            return await self.client.api_call("views.update", json={"view_id": view_id, "view": view})

    async def _reply(self, message: OutboundMessage, web: aiohttp.ClientSession) -> AsyncSlackResponse | None:
        """Send a reply by the first route that works, and return the Web API's answer. The last resort is private."""
        url, _, place = message.to.rpartition(" ")
        channel, _, user = place.partition("/")
        notice = message.payload.get(IF_PRIVATE_KEY)
        has_url = message.way == "response"
        is_for_web_api = _prefers_web_api(message) if has_url else _is_public(message)
        try:
            answer = await self._try_web_api(channel, user, message) if is_for_web_api else None
            if answer is not None:
                return answer
            if has_url:
                await self._respond(url, message, web)
                return None
        except ResponseUrlExpiredError:
            log.info("response_url expired", **message.names)
        except RetryableError:
            if message.attempts < RESPONSE_ATTEMPTS:
                raise
        except PermanentError as error:
            if notice is None and str(error) not in CHANNEL_ERRORS | BAD_BLOCKS | {SHARED}:
                raise
        private = replace(message, payload=notice) if isinstance(notice, dict) else message
        return await self._post_ephemeral(channel, user, private, _reply_thread(message))

    async def _try_web_api(self, channel: str, user: str, message: OutboundMessage) -> AsyncSlackResponse | None:
        """Post a reply as a member of the channel. Return None if another route must take over."""
        thread = _reply_thread(message)
        try:
            if _is_public(message):
                await self._sharing.require_internal(channel)
                return await self._call("chat.postMessage", channel=channel, message=message, **thread)
            return await self._call("chat.postEphemeral", channel=channel, user=user, message=message, **thread)
        except PermanentError as error:
            if str(error) not in CHANNEL_ERRORS:
                raise
        except RetryableError:
            if message.attempts < RESPONSE_ATTEMPTS:
                raise
        return None

    @asynccontextmanager
    async def _keep_leased(self, message: OutboundMessage) -> AsyncIterator[None]:
        """Renew the message's lease while the block runs, so that no other sender takes it."""

        async def renew() -> None:
            while True:
                await asyncio.sleep(LEASE_RENEWAL_S)
                with suppress(UserError):  # if the lease lapses, the worst case is a duplicate
                    await asyncio.to_thread(self.outbox.hold, message, now_us=self.now_us())

        task = asyncio.create_task(renew())
        try:
            yield
        finally:
            task.cancel()

    async def _post(self, message: OutboundMessage) -> AsyncSlackResponse:
        """Post to a channel. If it is externally shared or closed to the bot, fall back to the address's user.

        An alarm instead waits until the bot is let into the channel.
        """
        place, _, user = message.to.partition("/")
        channel, _, request_id = place.partition("#")
        deadline_us = message.payload.get(DEADLINE_KEY)
        if isinstance(deadline_us, int) and self.now_us() > deadline_us:
            raise PermanentError("the message is out of date")
        try:
            if request_id or deadline_us:
                await self._sharing.require_internal(channel)
            return await self._call("chat.postMessage", message=message, **await self._thread_args(channel, request_id))
        except PermanentError as error:
            if message.payload.get(ALARM_KEY) and str(error) in ACCESS_ERRORS:
                raise RetryableError(str(error), set_aside_after=1) from error
            if not user or str(error) not in CHANNEL_ERRORS | {SHARED}:
                raise
            return await self._call("chat.postMessage", channel=user, message=message)

    async def _thread_args(self, channel: str, request_id: str) -> dict[str, str]:
        """Address the thread of the request's card, or the channel itself if it has no card."""
        card = await asyncio.to_thread(self.cards.find, request_id, channel) if request_id else None
        return {"channel": channel, "thread_ts": card.ts} if card else {"channel": channel}

    async def _respond(self, url: str, message: OutboundMessage, web: aiohttp.ClientSession) -> None:
        if self.now_us() - message.due_us > RESPONSE_URL_US and message.attempts == 0:
            raise ResponseUrlExpiredError
        payload = message.payload
        if _is_public(message):  # Slack documents thread_ts only for a public response
            payload = {**with_short_text(payload), **_reply_thread(message)}
        send = partial(send_response, self.client, web, url)
        await send_first_accepted(message_forms(payload, is_update=False), send, is_repeated=_keeps_failing(message))

    async def _post_ephemeral(
        self, channel: str, user: str, message: OutboundMessage, thread: dict[str, str]
    ) -> AsyncSlackResponse:
        """Post an ephemeral message, or a direct message if the user or the bot is not in the channel."""
        if channel == user:  # there is no conversation, which chat.postEphemeral requires
            return await self._call("chat.postMessage", channel=user, message=message)
        try:
            return await self._call("chat.postEphemeral", channel=channel, user=user, message=message, **thread)
        except PermanentError as error:
            if str(error) not in CHANNEL_ERRORS:
                raise
            return await self._call("chat.postMessage", channel=user, message=message)

    async def _call(self, method: str, *, message: OutboundMessage, **where: str) -> AsyncSlackResponse:
        async def send(payload: Mapping[str, Json]) -> AsyncSlackResponse:
            with self._limits.calling(method, where["channel"]):
                return await send_message(self.client, method, payload, **where)

        forms = message_forms(message.payload, is_update=False)
        return await send_first_accepted(forms, send, is_repeated=_keeps_failing(message))

    async def _edit(self, message: OutboundMessage, where: Mapping[str, Json]) -> OutboundMessage | None:
        """Replace a posted message. If Slack refuses, return None: the earlier message stays as it is."""
        channel = str(where["channel"])
        shown = await asyncio.to_thread(self.screen, message)
        try:
            await self._sharing.require_internal(channel)
            with self._limits.calling("chat.update"):
                await send_message(self.client, "chat.update", shown.payload, channel=channel, ts=str(where["ts"]))
        except (PermanentError, RetryableError) as error:
            if isinstance(error, RetryableError) and not may_be_about_blocks(
                error, is_repeated=_keeps_failing(message)
            ):
                raise
            log.info("cannot edit the earlier message", **message.names, reason=str(error))
            return None
        return message


async def send_response(
    client: AsyncWebClient, web: aiohttp.ClientSession, url: str, payload: Mapping[str, Json]
) -> None:
    """Post to a response_url once. Raise `ResponseUrlExpiredError`, `RetryableError` or `PermanentError`."""
    if not _is_slack_url(url, client.base_url):
        raise PermanentError("response_url is not a Slack URL")
    body = {"response_type": "ephemeral", "replace_original": False, **_for_slack(payload)}
    try:
        async with web.post(url, json=body, allow_redirects=False, proxy=proxy_for(url, client.proxy)) as response:
            code = _result_code(await response.text(errors="replace"))
            if response.status != 200 or code not in {"ok", ""}:
                _raise_for_response(response.status, response.headers.get("Retry-After"), code)
    except (aiohttp.ClientError, TimeoutError) as error:
        raise RetryableError(type(error).__name__) from error


def _is_slack_url(url: str, base_url: str) -> bool:
    parts, base = urlsplit(url), urlsplit(base_url)
    return (parts.scheme == "https" and parts.hostname in SLACK_HOSTS) or (
        base.hostname != "slack.com" and parts.scheme == base.scheme and parts.netloc == base.netloc
    )


def _keeps_failing(message: OutboundMessage) -> bool:
    return message.attempts >= SET_ASIDE_AFTER


async def send_message(
    client: AsyncWebClient, method: str, payload: Mapping[str, Json], **where: str
) -> AsyncSlackResponse:
    """Post or update a message with one call, and raise the SDK's error if that fails."""
    # An ephemeral answer needs no notification, so it keeps its whole text for screen readers.
    payload = payload if method == "chat.postEphemeral" else with_short_text(payload)
    content = {key: value for key, value in _for_slack(payload).items() if key not in _RESPONSE_URL_KEYS}
    return await client.api_call(method, json={**where, **content})


def with_link(payload: Mapping[str, Json], url: str, label: str) -> Mapping[str, Json]:
    """Append a link, without a preview, to a payload's blocks."""
    blocks = payload["blocks"] if isinstance(payload["blocks"], list) else []
    link = rich({"type": "link", "url": url, "text": label}, text=label)
    return {**payload, "blocks": [*blocks, link.block], "unfurl_links": False}


def _prefers_web_api(reply: OutboundMessage) -> bool:
    """Return whether the response_url could misplace a reply.

    It answers outside the thread, and the shared copy of a private message may stay private. Nor does it return the
    ts of a public report, by which a reply finds its cluster. But nothing else can replace a private message.
    """
    if reply.payload.get("replace_original"):
        return False
    may_start_thread = _is_public(reply) and CLUSTER_KEY in reply.payload
    return THREAD_KEY in reply.payload or IF_PRIVATE_KEY in reply.payload or may_start_thread


def _with_root(message: OutboundMessage, answer: AsyncSlackResponse | None) -> OutboundMessage:
    """Note where a message about a cluster was posted. An ephemeral one has no ts, and starts no thread."""
    if answer is None or not answer.get("ts") or CLUSTER_KEY not in message.payload:
        return message
    return replace(message, payload={**message.payload, ROOT_KEY: f"{answer['channel']}/{answer['ts']}"})


def _is_public(reply: OutboundMessage) -> bool:
    return reply.payload.get("response_type") == "in_channel"


def _reply_thread(reply: OutboundMessage) -> dict[str, str]:
    return {"thread_ts": str(reply.payload[THREAD_KEY])} if THREAD_KEY in reply.payload else {}


def _for_slack(payload: Mapping[str, Json]) -> dict[str, Json]:
    return {key: value for key, value in payload.items() if key not in _STORED_KEYS}


def new_session() -> aiohttp.ClientSession:
    return aiohttp.ClientSession(timeout=aiohttp.ClientTimeout(total=POST_TIMEOUT_S), trust_env=True)


def _result_code(body: str) -> str:
    """Extract `ok` or an error code, bare or in JSON, from a response_url's body. Anything else comes from a proxy."""
    with suppress(ValueError):
        if isinstance(answer := json.loads(body), dict):
            return "ok" if answer.get("ok") else str(answer.get("error"))
    return body.strip()[:200]


def _raise_for_response(status: int, retry_after: str | None, code: str) -> None:
    """Raise the exception that matches a response_url's failure."""
    is_over = status in {404, 410} or code in {"expired_url", "used_url"}
    if is_over and code not in BAD_BLOCKS and status != 429 and status < 500:
        raise ResponseUrlExpiredError
    raise classify_status("response_url", status, retry_after, code)


SLACK_SAYS = Text("Slack returned {why}")
