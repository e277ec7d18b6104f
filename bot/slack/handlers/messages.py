"""Listeners for direct messages and mentions. One that addresses the bot is recorded as a slash command is."""

import asyncio
import re
from collections.abc import Awaitable, Callable, Sequence
from dataclasses import dataclass, replace
from http import HTTPStatus
from typing import Any

import structlog
from slack_bolt import BoltResponse
from slack_bolt.async_app import AsyncApp, AsyncBoltContext
from slack_bolt.request.async_request import AsyncBoltRequest

from bot.approvals.messages import MESSAGE, InboundCommand
from bot.commands.syntax.message_text import MessageText, split_message
from bot.commands.syntax.tokenizer import MAX_LINE_LENGTH, remove_markup, truncate_line
from bot.core.i18n import Text, UserError
from bot.core.identity import Account, MembershipStatus, User
from bot.core.progress import MAY_STILL_RUN
from bot.core.units import MINUTE_US, SECOND_US
from bot.core.wording.slash_command import strip_command_name
from bot.slack.api.directory import SLACKBOT
from bot.slack.api.errors import CALL_ERRORS
from bot.slack.handlers.commands import AFTER_ACK_TIMEOUT_S, CommandReceiver, with_left_out
from bot.slack.views.block_kit import escape

log = structlog.get_logger()
Body = dict[str, Any]
_MAX_AGE_MIN = 10  # Slack's last ordinary retry comes after about six minutes
_LOOKUP_TIMEOUT_S = 1.0  # spent before recording, within Slack's three seconds
_TYPED_SUBTYPES = (None, "thread_broadcast")  # the second is a reply with "Also send to channel"
_GREETING = re.compile(r"\A\s*(?:hi|hey|hello|bonjour|salut)(?:[\s,!.]+|\Z)", re.IGNORECASE)
_THANKS = re.compile(r"(?:thanks|thank you|merci)[\s!.]*", re.IGNORECASE)
_NOTICE_KEY = "message_notice"

_NOT_ADDRESSED = Text("Nothing was run. To ask the bot something, start your message with its mention.")
_TOO_LATE = Text("This message was ignored because it arrived over {minutes} minutes late. Send it again if needed.")


@dataclass(frozen=True)
class _Message:
    """A new message from a person.

    Attributes:
        text: What it asks the bot, or None if it only talks about the bot.
        may_be_external: Whether its author may belong to another organization.
    """

    account: Account
    channel: str
    ts: str
    thread: str
    text: MessageText | None
    may_be_external: bool


@dataclass
class MessageHandler:
    """Records direct messages and mentions. `who` may call Slack and raise `UserError`."""

    app: AsyncApp
    receiver: CommandReceiver
    who: Callable[[Account], User]
    _bot_id: str = ""

    async def find_bot_id(self, event: Body) -> str:
        """Return the app's B… ID if the message may use it: Slack's mobile apps can insert that into a mention.

        No event names it. Raise `TimeoutError` or the SDK's error if the lookup fails.
        """
        if not self._bot_id and _is_typed_by_person(event) and "<@B" in (event.get("text") or ""):
            async with asyncio.timeout(_LOOKUP_TIMEOUT_S):
                self._bot_id = (await self.app.client.auth_test()).get("bot_id", "")
        return self._bot_id

    async def is_external(self, message: _Message) -> bool:
        """Return whether the author is from another organization. Raise `UserError` or `TimeoutError` if unknown."""
        if not message.may_be_external:
            return False
        async with asyncio.timeout(_LOOKUP_TIMEOUT_S):
            author = await asyncio.to_thread(self.who, message.account)
        return author.standing is MembershipStatus.EXTERNAL

    async def record(self, message: _Message, *, is_retry: bool) -> Text | None:
        """Record the message as a command, or return why it may not run."""
        if message.text is None:
            return _NOT_ADDRESSED
        now_us = self.receiver.now_us()
        # This also covers a repeated delivery whose key the inbox has forgotten.
        if now_us - float(message.ts) * SECOND_US > _MAX_AGE_MIN * MINUTE_US:
            return _TOO_LATE.format(minutes=_MAX_AGE_MIN)
        key = f"{MESSAGE}{message.channel}/{message.ts}"  # not the event's ID: one message can cause two events
        command = InboundCommand(
            key, message.text.line, message.account, "slack", now_us, message.channel, thread=message.thread
        )
        problem = await self.receiver.receive(with_left_out(command, message.text))
        # Slack also repeats a delivery that was recorded, but acknowledged too late.
        return MAY_STILL_RUN if problem and is_retry else problem

    async def notify(self, message: _Message, notice: Text) -> None:
        """Answer the author privately, where they wrote."""
        user = message.account.user
        text = escape(notice.render(await self.receiver.user_language(user, AFTER_ACK_TIMEOUT_S)))
        try:
            await self.app.client.chat_postEphemeral(
                channel=message.channel, user=user, thread_ts=message.thread or None, text=text
            )
        except CALL_ERRORS as error:
            log.warning("failed to reply to a message", error=str(error)[:200])


def register_message_handlers(handler: MessageHandler) -> None:
    """Register the listeners. Call this before registering the catch-all listeners."""

    # Bolt acknowledges an event before its listener runs, but after the listener's middleware.
    async def record(
        body: Body, request: AsyncBoltRequest, context: AsyncBoltContext, next_: Callable[[], Awaitable[None]]
    ) -> BoltResponse | None:
        try:
            message = _parse_message(body, await handler.find_bot_id(body["event"]))
            # Slack gives people of other organizations no slash command, so they get no answer or audit entry here.
            if message is None or await handler.is_external(message):
                return BoltResponse(status=HTTPStatus.OK)
        except (UserError, TimeoutError, *CALL_ERRORS) as error:
            log.warning("cannot look up the author or the mention of a message", error=type(error).__name__)
            return BoltResponse(status=HTTPStatus.SERVICE_UNAVAILABLE)  # Slack delivers it again
        is_retry = request.headers.get("x-slack-retry-num", ["0"])[0] != "0"
        if notice := await handler.record(message, is_retry=is_retry):
            context[_NOTICE_KEY] = (message, notice)
        await next_()
        return None

    @handler.app.event("app_mention", middleware=[record])
    @handler.app.event("message", middleware=[record])
    async def on_message(context: AsyncBoltContext) -> None:
        if _NOTICE_KEY in context:
            await handler.notify(*context[_NOTICE_KEY])


def _parse_message(body: Body, bot_id: str) -> _Message | None:
    """Return the event's message, or None for one that the bot must ignore."""
    event = body["event"]
    if not _is_typed_by_person(event) or not body.get("authorizations"):
        return None
    is_direct = event["channel"].startswith("D")
    if event["type"] == "message" and not is_direct:  # the app was subscribed to more than its manifest asks for
        return None

    installation = body["authorizations"][0]  # in a shared channel, the body's own team may be the other side's
    own_ids = [id_ for id_ in (installation["user_id"], bot_id) if id_]
    text = _read_text(event.get("text") or "", own_ids, is_direct=is_direct)
    if text and _THANKS.fullmatch(text.line) and not text.further_lines:
        return None

    account = _find_account(event, installation)
    thread = event.get("thread_ts") or ""
    return _Message(
        account=account,
        channel=event["channel"],
        ts=event["ts"],
        thread="" if thread == event["ts"] else thread,
        text=text,
        may_be_external=bool(body.get("is_ext_shared_channel")) or _team_of(event) not in {"", installation["team_id"]},
    )


def _is_typed_by_person(event: Body) -> bool:
    """Rule out bots, including this one, and edits. Editing a mention sends `app_mention` again, with `edited`."""
    if event.get("bot_id") or event.get("edited") or event.get("subtype") not in _TYPED_SUBTYPES:
        return False
    return all(event.get(key) for key in ("user", "channel", "ts")) and event["user"] != SLACKBOT


def _team_of(event: Body) -> str:
    """Return the author's workspace or organization, as Bolt's `extract_actor_team_id` reads it."""
    return str(event.get("user_team") or event.get("team") or "")


def _find_account(event: Body, installation: Body) -> Account:
    """Name the author as `account_of` names the user of a button. Membership is decided by users.info."""
    enterprise = installation.get("enterprise_id") or ""
    home = _team_of(event)
    here = installation["team_id"] or ""
    return Account((here or home) if enterprise else (home or here), event["user"], enterprise)


def _read_text(text: str, own_ids: Sequence[str], *, is_direct: bool) -> MessageText | None:
    """Return what follows the bot's mention, with a plain command line. In a channel, that mention must come first."""
    ids = "|".join(map(re.escape, own_ids))
    mention = re.compile(rf"\A\s*<@(?:{ids})(?:\|[^<>]*)?>(?:\s*[:,]|\s|\Z)")
    text, mentions = mention.subn("", _GREETING.sub("", text))
    if not (mentions or is_direct):
        return None

    text = _GREETING.sub("", text).strip()
    if len(text) > MAX_LINE_LENGTH:
        return MessageText(truncate_line(text))
    parts = split_message(text)
    line = mention.sub("", parts.line)  # in a direct message, it may follow a quote
    return replace(parts, line=strip_command_name(remove_markup(line).strip()))
