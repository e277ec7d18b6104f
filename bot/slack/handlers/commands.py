"""Record a command before it is acknowledged. Nothing slow runs on the event loop."""

import asyncio
import time
from collections.abc import Callable
from dataclasses import dataclass, replace
from typing import Any

import structlog

from bot.approvals.messages import SLASH_COMMAND, InboundCommand
from bot.commands.syntax.message_text import MessageText, split_message
from bot.commands.syntax.tokenizer import remove_markup, truncate_line
from bot.core.i18n import Language, Text, UserError
from bot.core.identity import Account
from bot.core.progress import MAY_STILL_RUN
from bot.slack.handlers.recorder import InboxRecorder

log = structlog.get_logger()
RECORD_TIMEOUT_S = 1.5  # Slack waits for 3 s
LANGUAGE_TIMEOUT_S = 0.5  # must fit into the rest of those 3 s
AFTER_ACK_TIMEOUT_S = 10.0  # no acknowledgement is pending


@dataclass(frozen=True)
class CommandReceiver:
    """Records commands in the inbox within Slack's acknowledgement deadline, and reports failures to the user."""

    recorder: InboxRecorder
    now_us: Callable[[], int]
    language: Language = "en"
    record_s: float = RECORD_TIMEOUT_S
    language_of: Callable[[str], Language] | None = None  # by user ID; may block on Slack
    remembered_language_of: Callable[[str], Language] | None = None  # the same, without calling Slack
    # Metrics hook, called just before each acknowledgement.
    told: Callable[[float, bool], object] = lambda _seconds, _is_recorded: None

    async def receive(self, asked: InboundCommand) -> Text | None:
        """Record a command. Return an error message on failure, otherwise None."""
        started = time.monotonic()
        is_recorded = False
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
        """Return the user's language, or the last known one if Slack does not answer in time."""
        if self.language_of is None:
            return self.language
        try:
            async with asyncio.timeout(within_s):
                return await asyncio.to_thread(self.language_of, user)
        except TimeoutError:
            return self.remembered_language_of(user) if self.remembered_language_of else self.language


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


def _log_late_failure(recorded: asyncio.Future[None]) -> None:
    if not recorded.cancelled() and (error := recorded.exception()):
        log.warning("cannot record a command", reason=str(error))
