"""The `corosync edit` modal. It opens at once, loads the file from the nodes, and submits `corosync replace`."""

import asyncio
import shlex
from dataclasses import dataclass
from typing import Any, Protocol

import structlog
from slack_bolt.async_app import AsyncAck, AsyncApp

from bot.cluster.conf.packed import MAX_CONF_LENGTH, PAYLOAD_TOO_LARGE, PackedConf
from bot.commands.processor import CommandProcessor
from bot.commands.result import Response
from bot.commands.syntax import parser
from bot.commands.syntax.parser import Command
from bot.commands.syntax.tokenizer import MAX_LINE_LENGTH
from bot.core.i18n import Language, Text, UserError
from bot.core.identity import Account, User
from bot.core.names import ClusterName
from bot.slack.api.errors import CALL_ERRORS
from bot.slack.handlers.commands import LANGUAGE_TIMEOUT_S, CommandReceiver
from bot.slack.handlers.payloads import account_of, command_from_form, metadata_of, with_thread
from bot.slack.outbound.fallback import show_view
from bot.slack.views.block_kit import Object, plain
from bot.slack.views.modals import ModalMetadata, render_error_modal, replace_modal

log = structlog.get_logger()
CALLBACK_ID = "edited/corosync"
CONF, REASON = "conf", "reason"
TEXT, SINCE = "text", "since"  # keys in the JSON data of the `corosync edit` report
REASON_MAX = 300
Body = dict[str, Any]


class UserLookup(Protocol):
    """A user lookup that runs in a worker thread. It may call Slack and raise `UserError`."""

    def __call__(self, account: Account) -> User: ...


@dataclass(frozen=True)
class EditorMetadata(ModalMetadata):
    """The cluster and the file revision (`since`) being edited. Both are checked again during planning."""

    cluster: str
    since: str
    channel: str

    def line(self, conf: str, reason: str) -> str:
        """Build the equivalent command line. Raise `UserError` if the file is too large for one."""
        content = conf if conf.endswith("\n") else f"{conf}\n"
        cluster = ClusterName(self.cluster)
        words = ["corosync", "replace", PackedConf.pack(content), "--since", self.since, "--cluster", cluster]
        line = shlex.join([*words, *(["--reason", reason] if reason else [])])
        if len(line) > MAX_LINE_LENGTH:
            raise UserError(PAYLOAD_TOO_LARGE)
        return line


@dataclass(frozen=True)
class ConfEditor:
    app: AsyncApp
    receiver: CommandReceiver
    workflow: CommandProcessor
    who: UserLookup

    async def on_command(self, body: Body) -> None:
        """Open the editor if a slash command asks for it. The command is also recorded and answered as usual."""
        await self.open(body["trigger_id"], body.get("text") or "", _command_account(body), body["channel_id"])

    async def open(
        self, trigger_id: str, line: str, account: Account, channel: str, thread: str = "", *, is_stacked: bool = False
    ) -> None:
        """Open the editor if `line` is `corosync edit`."""
        if not self.has_form(line, channel):
            return
        language = await self.receiver.user_language(account.user, LANGUAGE_TIMEOUT_S)
        method = "views.push" if is_stacked else "views.open"
        try:
            shown = await show_view(self.app.client, method, _render_loading(language), language, trigger_id=trigger_id)
            view = await asyncio.to_thread(self._build_view, line, account, channel, language)
            await show_view(
                self.app.client, "views.update", with_thread(view, thread), language, view_id=shown["view"]["id"]
            )
        except CALL_ERRORS as error:  # the command's reply shows the file and an alternative
            log.warning("cannot open the corosync.conf editor", error=str(error)[:200])

    def has_form(self, line: str, channel: str) -> bool:
        try:
            command: Command = parser.parse(self.workflow.resolve_line(line, channel), self.workflow.actions)
        except UserError:
            return False
        return (command.action.name, command.subcommand.name) == ("corosync", "edit")

    def _build_view(self, line: str, account: Account, channel: str, language: Language) -> Object:
        try:
            answer = self.workflow.process(line, self.who(account), channel)
        except UserError as error:
            return render_error_modal(error.text, language)
        except Exception:
            log.exception("cannot read corosync.conf")
            return render_error_modal(FAILED, language)
        return _render_editor(answer, channel, language)


def register_editor_handlers(editor: ConfEditor) -> None:
    """Register the listener. Call this before registering the catch-all listeners."""

    @editor.app.view(CALLBACK_ID)
    async def on_submit(ack: AsyncAck, body: Body, view: Body) -> None:
        await ack(**await _handle_submission(editor.receiver, body, view))


async def _handle_submission(receiver: CommandReceiver, body: Body, view: Body) -> Body:
    """Record the edit. Return the ack's arguments: empty on success, otherwise the error to show."""
    try:
        metadata, (conf, reason) = EditorMetadata.read(metadata_of(view)), _read_inputs(view)
        line = metadata.line(conf, reason)
        problem = await receiver.receive(command_from_form(body, view, line, receiver.now_us(), metadata.channel))
    except UserError as error:
        problem = error.text
    except ValueError, TypeError:
        return replace_modal(render_error_modal(OUTDATED_FORM, await _language(receiver, body)))
    if problem is None:
        return {}
    return {"response_action": "errors", "errors": {CONF: problem.render(await _language(receiver, body))}}


async def _language(receiver: CommandReceiver, body: Body) -> Language:
    return await receiver.user_language(account_of(body).user, LANGUAGE_TIMEOUT_S)


def _command_account(body: Body) -> Account:
    return Account(body["team_id"], body["user_id"], body.get("enterprise_id") or "")


def _read_inputs(view: Body) -> tuple[str, str]:
    """Return the file exactly as entered, and the reason. Raise `ValueError` if the view has no file input."""
    values = (view.get("state") or {}).get("values") or {}
    given = {name: next(iter(values[name].values())).get("value") or "" for name in (CONF, REASON) if name in values}
    if CONF not in given:
        raise ValueError("no file in the form")
    return given[CONF], " ".join(given.get(REASON, "").split())


def _render_loading(language: Language) -> Object:
    return _modal([{"type": "section", "text": plain(READING.render(language))}], language)


def _render_editor(answer: Response, channel: str, language: Language) -> Object:
    """Render the editor, or an error if the response has no file."""
    data = answer.report.data if answer.report else {}
    if TEXT not in data or answer.cluster is None:
        return render_error_modal(answer.report.headline if answer.report else answer.refusal or FAILED, language)
    metadata = EditorMetadata(answer.cluster, str(data[SINCE]), channel)
    conf = _input(
        CONF, FILE.format(cluster=answer.cluster), language, initial_value=str(data[TEXT]), max_length=MAX_CONF_LENGTH
    )
    reason = _input(REASON, WHY, language, max_length=REASON_MAX) | {"optional": True}
    hint: Object = {"type": "section", "text": plain(HINT.render(language))}
    submit: Object = {
        "callback_id": CALLBACK_ID,
        "private_metadata": metadata.text,
        "submit": plain(SEND.render(language)),
    }
    return _modal([hint, conf, reason], language) | submit


def _modal(blocks: list[Object], language: Language) -> Object:
    return {
        "type": "modal",
        "title": plain("corosync.conf"),
        "close": plain(CLOSE.render(language)),
        "blocks": [*blocks],
    }


def _input(name: str, label: Text, language: Language, **more: Any) -> Object:
    element: Object = {"type": "plain_text_input", "action_id": name, "multiline": True, **more}
    return {"type": "input", "block_id": name, "label": plain(label.render(language)), "element": element}


CLOSE = Text("Close")
SEND = Text("Request approval")
WHY = Text("Reason")
FILE = Text("corosync.conf of {cluster}")
READING = Text("Reading corosync.conf from the nodes…")
HINT = Text(
    "Nothing changes until corosync has validated the file on every node and the request is approved. Do not "
    "edit config_version."
)
OUTDATED_FORM = Text(
    "This form is from another version of the bot, so nothing was done. Run {suggestion} again."
).suggest("corosync edit")
FAILED = Text("The file could not be read because of an internal error. See the bot's log.")
