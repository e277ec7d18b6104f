"""Slash command listeners: record the command, then acknowledge it. Nothing slow runs on the event loop."""

import asyncio
import re
import time
from collections.abc import Awaitable, Callable
from dataclasses import dataclass, replace
from typing import Any

import structlog
from slack_bolt import BoltResponse
from slack_bolt.async_app import AsyncAck, AsyncApp
from slack_bolt.error import BoltUnhandledRequestError

from bot.approvals.messages import SLASH_COMMAND, InboundCommand
from bot.commands.syntax.message_text import MessageText, split_message
from bot.commands.syntax.tokenizer import remove_markup, truncate_line
from bot.core.i18n import Language, Text, UserError
from bot.core.identity import Account
from bot.core.wording.slash_command import slash_command
from bot.slack.handlers.recorder import InboxRecorder
from bot.slack.views.block_kit import escape
from bot.slack.views.modals import MAY_STILL_RUN, render_error_modal, replace_modal

log = structlog.get_logger()
ANYTHING = re.compile(".*", re.DOTALL)
RECORD_TIMEOUT_S = 1.5  # Slack waits for 3 s
LANGUAGE_TIMEOUT_S = 0.5  # must fit into the rest of those 3 s
AfterAck = Callable[[dict[str, Any]], Awaitable[None]]
AFTER_ACK_TIMEOUT_S = 10.0  # no acknowledgement is pending


@dataclass(frozen=True)
class CommandReceiver:
    """Records commands in the inbox within Slack's acknowledgement deadline, and reports failures to the user."""

    recorder: InboxRecorder
    now_us: Callable[[], int]
    language: Language = "en"
    record_s: float = RECORD_TIMEOUT_S
    language_of: Callable[[str], Language] | None = None  # by user ID; may block on Slack
    # Metrics hook, called just before each acknowledgement.
    told: Callable[[float, bool], object] = lambda _seconds, _is_recorded: None

    async def receive(self, asked: InboundCommand) -> Text | None:
        """Record a command. Return an error message on failure, otherwise None."""
        started, is_recorded = time.monotonic(), False
        try:
            problem = await self._record(asked)
            is_recorded = problem is None
            return problem
        finally:
            self.told(time.monotonic() - started, is_recorded)

    async def _record(self, command: InboundCommand) -> Text | None:
        recorded = self.recorder.record(command)
        try:
            async with asyncio.timeout(self.record_s):
                await asyncio.shield(recorded)
        except TimeoutError:
            recorded.add_done_callback(_log_late_failure)
            return MAY_STILL_RUN
        except UserError as error:
            return error.text
        return None

    async def user_language(self, user: str, within_s: float) -> Language:
        """Return the user's language, or the configured one if Slack does not answer in time."""
        if self.language_of is None:
            return self.language
        try:
            async with asyncio.timeout(within_s):
                return await asyncio.to_thread(self.language_of, user)
        except TimeoutError:
            return self.language

    async def handle_error(
        self, error: Exception, body: dict[str, Any], response: BoltResponse | None
    ) -> BoltResponse | None:
        """Handle a listener that failed or is late. The body is not logged, because it may contain user input."""
        if isinstance(error, BoltUnhandledRequestError):
            # Every command and form has a listener. Bolt has stopped waiting for it, but it keeps running.
            log.warning("Slack payload not acknowledged in time, or unhandled", kind=str(body.get("type")))
            problem = MAY_STILL_RUN
        else:
            problem = NOT_RECORDED
            log.error("listener failed", error=type(error).__name__, exc_info=error)
        if response is None:  # acknowledged before it failed
            return None
        # A bare ack would let the user believe that the command or form was recorded.
        if "command" in body:
            language = await self.user_language(str(body.get("user_id")), LANGUAGE_TIMEOUT_S)
            return BoltResponse(status=200, body=_render_escaped(problem, language))
        if body.get("type") == "view_submission":
            language = await self.user_language(body["user"]["id"], LANGUAGE_TIMEOUT_S)
            return BoltResponse(status=200, body=replace_modal(render_error_modal(problem, language)))
        return BoltResponse(status=200, body="")


def register_command_handlers(app: AsyncApp, receiver: CommandReceiver, *then: AfterAck) -> None:
    """Register the slash command and the catch-all listeners.

    Unexpected envelopes are acknowledged too, because Slack would otherwise show the user an error.
    The `then` callbacks run after a command has been recorded and acknowledged.
    """

    @app.command(ANYTHING)
    async def on_command(ack: AsyncAck, body: dict[str, Any]) -> None:
        command = parse_command(body, receiver.now_us())
        if body["command"] == slash_command():
            problem = await receiver.receive(command)
        else:
            problem = OTHER_COMMAND.format(typed=body["command"])
        if problem is None:
            await ack()
            for callback in then:
                await callback({**body, "text": command.line})
        else:
            await ack(
                _render_escaped(problem, await receiver.user_language(str(body.get("user_id")), LANGUAGE_TIMEOUT_S))
            )

    for unexpected in (app.action(ANYTHING), app.view(ANYTHING), app.view_closed(ANYTHING), app.shortcut(ANYTHING)):
        unexpected(_ignore)
    app.options(ANYTHING)(_no_options)
    app.event(ANYTHING)(_ignore_event)
    app.error(receiver.handle_error)


def parse_command(body: dict[str, Any], now_us: int) -> InboundCommand:
    text = split_message(truncate_line(body.get("text") or ""))
    command = InboundCommand(
        key=f"{SLASH_COMMAND}{body['trigger_id']}",
        line=text.line,
        account=Account(body["team_id"], body["user_id"], body.get("enterprise_id") or ""),
        via="slack",
        at_us=now_us,
        channel=body["channel_id"],
        reply_url=body["response_url"],
    )
    return with_left_out(command, text)


def with_left_out(command: InboundCommand, text: MessageText) -> InboundCommand:
    """Add the parts of a message that give no arguments, for the reply to name."""
    left_out = " … ".join(remove_markup(part) for part in (*text.further_lines, *text.set_aside))
    return replace(command, left_out=left_out, has_further_lines=bool(text.further_lines))


async def _ignore(ack: AsyncAck) -> None:
    await ack()


async def _no_options(ack: AsyncAck) -> None:
    await ack(options=[])


async def _ignore_event() -> None:
    """Do nothing: Bolt acknowledges events itself."""


def _render_escaped(text: Text, language: Language) -> str:
    return escape(text.render(language))


NOT_RECORDED = Text("Not recorded because of an internal error, so nothing was done. See the bot's log.")
OTHER_COMMAND = Text(
    "Nothing was done: this Slack app has the command {typed}, but the bot's `slack.command` is /pve-cluster. "
    "Change one of them to match the other."
)


def _log_late_failure(recorded: asyncio.Future[None]) -> None:
    if not recorded.cancelled() and (error := recorded.exception()):
        log.warning("cannot record a command", reason=str(error))
