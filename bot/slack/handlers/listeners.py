"""The Bolt listeners for the slash command, for unexpected payloads and for errors."""

import re
from collections.abc import Awaitable, Callable
from typing import Any

import structlog
from slack_bolt import BoltResponse
from slack_bolt.async_app import AsyncAck, AsyncApp
from slack_bolt.error import BoltUnhandledRequestError

from bot.core.i18n import Language, Text
from bot.core.progress import MAY_STILL_RUN
from bot.core.wording.slash_command import slash_command
from bot.slack.handlers.commands import LANGUAGE_TIMEOUT_S, CommandReceiver, parse_command
from bot.slack.views.block_kit import escape
from bot.slack.views.modals import render_error_modal, replace_modal

log = structlog.get_logger()
ANYTHING = re.compile(".*", re.DOTALL)
AfterAck = Callable[[dict[str, Any]], Awaitable[None]]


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

    @app.error
    async def on_error(error: Exception, body: dict[str, Any], response: BoltResponse | None) -> BoltResponse | None:
        return await _handle_error(receiver, error, body, response)


async def _handle_error(
    receiver: CommandReceiver, error: Exception, body: dict[str, Any], response: BoltResponse | None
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
        language = await receiver.user_language(str(body.get("user_id")), LANGUAGE_TIMEOUT_S)
        return BoltResponse(status=200, body=_render_escaped(problem, language))
    if body.get("type") == "view_submission":
        language = await receiver.user_language(body["user"]["id"], LANGUAGE_TIMEOUT_S)
        return BoltResponse(status=200, body=replace_modal(render_error_modal(problem, language)))
    return BoltResponse(status=200, body="")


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
