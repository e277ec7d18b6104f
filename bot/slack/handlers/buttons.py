"""Listeners for buttons and request modals. A click is recorded or opens a modal; no decision is made here."""

import asyncio
import re
from collections.abc import Awaitable, Callable
from contextlib import suppress
from dataclasses import dataclass, replace
from functools import partial
from inspect import signature
from typing import Any

import structlog
from slack_bolt.async_app import AsyncAck, AsyncApp, AsyncRespond

from bot.approvals.decisions import NOT_YOUR_DENIAL, BreakGlassPolicy, decide
from bot.approvals.messages import InboundCommand, Interaction, InteractionType
from bot.approvals.repository import RequestRepository
from bot.approvals.request import Request
from bot.commands import policy
from bot.core.i18n import Text, UserError
from bot.core.identity import Account, User
from bot.services.approval_service import ApprovalService, describe_missing
from bot.services.command_replies import TOO_LONG
from bot.services.delegates.requests import has_access, screen_queue, view_request
from bot.services.waits.status import load_status_for
from bot.slack.api.errors import CALL_ERRORS
from bot.slack.handlers.commands import AFTER_ACK_TIMEOUT_S, LANGUAGE_TIMEOUT_S, CommandReceiver
from bot.slack.handlers.modal_window import PLACEHOLDER, Modal
from bot.slack.handlers.payloads import (
    account_of,
    channel_of,
    is_in_modal,
    metadata_of,
    parse_click,
    parse_command_button,
    parse_page_button,
    parse_resubmit,
    parse_share_button,
    parse_submission,
    thread_of,
    value_of,
    with_thread,
)
from bot.slack.handlers.view_buttons import ViewButtons
from bot.slack.outbound.plan_files import PlanFiles
from bot.slack.views import answer_modal, cannot_tell, guest_search, modals
from bot.slack.views.block_kit import PAGE_ACTION_IDS, SHARE_ACTION_ID, escape
from bot.slack.views.checkpoints import RECEIPT_ACTION_ID, render_receipt_modal
from bot.slack.views.modals import (
    RequestMetadata,
    fits_in_modal,
    read_inputs,
    render_error_modal,
    render_request_modal,
    replace_modal,
    trial_interaction,
    validate_inputs,
)
from bot.slack.views.overview import COMMAND_ACTION_IDS

log = structlog.get_logger()
INTERACTION_IDS = re.compile(r"\A(" + "|".join(InteractionType) + r")\Z")
MODAL_BUTTON_IDS = re.compile(r"\Aform/(" + "|".join(modals.KINDS) + r")\Z")
MODAL_CALLBACK_IDS = re.compile(r"\Aform/")  # includes modals opened by another version of the bot
FILE_BUTTON_IDS = re.compile(rf"\A({modals.SEND_PLAN}|{modals.SEND_DIAGRAM})\Z")
_ANSWER_CALLBACK_IDS = re.compile(rf"\A({answer_modal.CALLBACK_ID}|{PLACEHOLDER})\Z")
AGAIN = "again"
DATABASE_TIMEOUT_S = 1.0  # spent before the acknowledgement
Body = dict[str, Any]
UserLookup = Callable[[Account], User]
ModalOpener = Callable[..., Awaitable[None]]
"""A callback that takes a trigger ID, a command line, the account, the channel and optionally `thread` and `is_stacked`."""


@dataclass(frozen=True)
class ButtonHandler:
    """The dependencies and shared operations of the button listeners.

    Attributes:
        who: Looks up a user in a worker thread. It may call Slack and raise `UserError`.
        opens: Callbacks that open the modal of a command that has one.
        png: Renders a chart, if charts are available.
        has_form: Returns whether one of `opens` opens a modal for a command line that has no channel.
        reset_home: Publishes a user's Home tab again, which empties its menu.
    """

    app: AsyncApp
    receiver: CommandReceiver
    requests: RequestRepository
    who: UserLookup
    approvals: ApprovalService
    opens: tuple[ModalOpener, ...] = ()
    png: Callable[[str], bytes] | None = None
    has_form: Callable[[str], bool] = lambda _line: False
    reset_home: Callable[[str], None] = lambda _user: None

    async def find(self, value: str) -> Request:
        """Load the request that a button refers to. Raise `UserError` if it is missing or the database is slow."""
        try:
            async with asyncio.timeout(DATABASE_TIMEOUT_S):
                return await asyncio.to_thread(self._load_request, value)
        except TimeoutError:
            raise UserError(DATABASE_TIMEOUT) from None

    async def build_resubmit(self, body: Body, action: Body) -> InboundCommand:
        """Return the command of Request again. Raise `UserError` if the request or the user cannot be loaded in time."""
        try:
            async with asyncio.timeout(DATABASE_TIMEOUT_S):
                return await asyncio.to_thread(self._build_resubmit, body, action)
        except TimeoutError:
            raise UserError(_LOOKUP_TIMEOUT) from None

    def _build_resubmit(self, body: Body, action: Body) -> InboundCommand:
        request = self._load_request(value_of(action))
        command = parse_resubmit(body, action, request, self.receiver.now_us())
        if command.account.user == request.requester.user:
            return command
        who = self.who(command.account)
        try:
            view_request(self.approvals.rules, who, request)
        except UserError:  # a refusal repeats its command line, so have the user refused for one that says nothing
            return replace(command, line=f"{policy.VISIBILITY_ACTION} {request.id}")
        return command

    async def open(self, kind: str, body: Body, value: str) -> None:
        """Open a request modal. Raise `UserError` if that is not allowed, or fails within the trigger's three seconds."""
        account = account_of(body)
        modal = self._modal_for(body)
        try:
            view = await modal.load(partial(self._build_modal, kind, value, account, channel_of(body)))
            await modal.show(with_thread(view, thread_of(body)))
        except CALL_ERRORS as error:
            log.warning("failed to open a modal", request_id=value.partition(" ")[0], kind=kind, error=str(error)[:200])
            raise UserError(NOT_OPENED) from None

    async def answer_cannot_tell(self, body: Body, action: Body) -> Text | None:
        """Record the click if that is enough, or else open the form. Return the problem, if there is one."""
        modal = self._modal_for(body)
        build = partial(self._build_cannot_tell, value_of(action), account_of(body), channel_of(body))
        try:
            view = await modal.load(build, cannot_tell.CHECKING_STEP)
            if "submit" in view:
                await modal.show(with_thread(view, thread_of(body)))
                return None
        except UserError as error:
            return error.text
        except CALL_ERRORS:
            return NOT_OPENED
        problem = await self.receiver.receive(parse_click(body, action, self.receiver.now_us()))
        if modal.view_id:  # an app cannot close its placeholder
            language = await modal.language(LANGUAGE_TIMEOUT_S)
            with suppress(*CALL_ERRORS):
                await modal.show(render_error_modal(problem, language) if problem else view)
        return problem

    def _build_cannot_tell(self, value: str, account: Account, channel: str) -> Body:
        request_id, _, plan_hash = value.partition(" ")
        click = Interaction(InteractionType.CANNOT_TELL, request_id, "button", plan_hash)
        form = self.approvals.prepare_cannot_tell(click, account)
        who = self.who(account)
        # The form has evidence about the whole node, so a delegation is not enough.
        self.approvals.rules.authorize_line(who, policy.VISIBILITY_ACTION, form.request.cluster)
        return cannot_tell.render_form(form, channel, who.language)

    def _modal_for(self, body: Body) -> Modal:
        language = partial(self.receiver.user_language, account_of(body).user)
        modal = Modal(self.app.client, body["trigger_id"], language, is_in_modal(body))
        source = body.get("view") or {}
        if source.get("callback_id") == answer_modal.CALLBACK_ID and source.get("previous_view_id"):
            modal.view_id = source["id"]  # Slack stacks three modals, and the form may open the full plan
        return modal

    async def find_visible(self, value: str, account: Account) -> Request:
        """Load a request for a reader. Raise `UserError` if it is missing or they may not see it."""
        request = await self.find(value)
        return await asyncio.to_thread(self._view, request, account)

    async def reply(self, body: Body, respond: AsyncRespond, text: Text) -> None:
        """Reply privately to the user who clicked, leaving the card unchanged."""
        await reply_privately(self.app, self.receiver, body, respond, text)

    def _load_request(self, value: str) -> Request:
        id_ = value.partition(" ")[0]
        request = self.requests.get(id_)
        if request is None:
            raise UserError(describe_missing(self.requests, id_, NO_SUCH_REQUEST))
        return request

    def _build_modal(self, kind: str, value: str, account: Account, channel: str) -> Body:
        request = self._load_request(value)
        who = self.who(account)
        if kind == modals.EXPLAIN and not self._may_explain_denial(request, who):
            raise UserError(NOT_YOUR_DENIAL)
        if kind in modals.PREAUTHORIZED_KINDS:  # first, because it records the refusal of a vote
            self.approvals.precheck(trial_interaction(kind, request), who, self.receiver.now_us())
        request = self._view(request, account)
        if kind != modals.EXPLAIN and not fits_in_modal(request):
            raise UserError(TOO_LONG)
        queue = load_status_for(self.requests, request, who) if kind in modals.PREAUTHORIZED_KINDS else None
        if queue and not has_access(self.approvals.rules, who, request.cluster):
            queue = screen_queue(queue, request)
        shows_output = self.approvals.rules.may_read_logs(who, request.cluster)
        return render_request_modal(kind, request, channel, who.language, queue=queue, shows_output=shows_output)

    def _view(self, request: Request, account: Account) -> Request:
        """Decide as for a typed `requests ID`: a card can outlive its reader's access, and guests see it too."""
        return view_request(self.approvals.rules, self.who(account), request)

    async def open_receipt(self, body: Body, value: str) -> None:
        """Open a checkpoint's receipt. It shows nothing of a cluster, so any full member may see it."""

        def build() -> Body:
            who = self.who(account_of(body))
            self.approvals.rules.authorize_line(who, "help", "")
            return render_receipt_modal(value, body.get("message") or {}, who.language)

        modal = self._modal_for(body)
        await modal.show(await modal.load(build))

    def _may_explain_denial(self, request: Request, who: User) -> bool:
        """Return whether the user may deny the request or just did. Only then are they asked for a reason."""
        for interaction_type in (InteractionType.DENY, InteractionType.EXPLAIN):
            try:
                decide(
                    request,
                    Interaction(interaction_type, request.id, "button"),
                    who,
                    self.receiver.now_us(),
                    BreakGlassPolicy(),
                )
            except UserError:
                continue
            return True
        return False


async def reply_privately(
    app: AsyncApp, receiver: CommandReceiver, body: Body, respond: AsyncRespond, text: Text
) -> None:
    """Answer a button press so that only the user who pressed sees it."""
    user = account_of(body).user
    message = escape(text.render(await receiver.user_language(user, AFTER_ACK_TIMEOUT_S)))
    if thread := thread_of(body):
        with suppress(*CALL_ERRORS):  # the response_url also works where the bot is not a member
            await app.client.chat_postEphemeral(channel=channel_of(body), user=user, thread_ts=thread, text=message)
            return
    try:
        if body.get("response_url"):
            await respond(text=message, response_type="ephemeral", replace_original=False)
        else:  # pressed in App Home or a modal
            await app.client.chat_postMessage(channel=user, text=message)
    except (ValueError, *CALL_ERRORS) as error:
        log.warning("failed to reply to a click", error=str(error)[:200])


def register_button_handlers(counter: ButtonHandler) -> None:
    """Register the listeners. Call this before registering the catch-all listeners."""
    _register_card_buttons(counter.app, counter)
    _register_share_button(counter.app, counter)
    _register_reply_buttons(counter.app, counter)
    _register_modals(counter.app, counter)
    _register_detail_buttons(counter.app, counter)


def _register_card_buttons(app: AsyncApp, handler: ButtonHandler) -> None:
    receiver = handler.receiver

    @app.action(INTERACTION_IDS)
    async def on_card_button(ack: AsyncAck, body: Body, action: Body, respond: AsyncRespond) -> None:
        if action["action_id"] == InteractionType.CANNOT_TELL:
            await ack()
            problem = await handler.answer_cannot_tell(body, action)
        else:
            problem = await receiver.receive(parse_click(body, action, receiver.now_us()))
            await ack()
        if problem:
            await handler.reply(body, respond, problem)
        elif action["action_id"] == InteractionType.DENY:
            with suppress(UserError):  # the reply to the click explains a refusal
                await handler.open(modals.EXPLAIN, body, value_of(action))

    @app.action(AGAIN)
    async def on_resubmit(ack: AsyncAck, body: Body, action: Body, respond: AsyncRespond) -> None:
        try:
            command = await handler.build_resubmit(body, action)
            view_id = body["view"]["id"] if is_in_modal(body) else ""
            problem = await receiver.receive(replace(command, view_id=view_id))
        except UserError as error:
            problem = error.text
        await ack()
        if problem:
            await handler.reply(body, respond, problem)


def _register_share_button(app: AsyncApp, handler: ButtonHandler) -> None:
    receiver = handler.receiver

    @app.action(SHARE_ACTION_ID)
    async def on_share_button(ack: AsyncAck, body: Body, action: Body, respond: AsyncRespond) -> None:
        problem = await receiver.receive(parse_share_button(body, action, receiver.now_us()))
        await ack()
        if problem:
            await handler.reply(body, respond, problem)


def _register_reply_buttons(app: AsyncApp, handler: ButtonHandler) -> None:
    """Register the buttons under a reply. Each runs a command as if the user had typed it."""
    receiver = handler.receiver
    view_buttons = ViewButtons(app.client, receiver)

    @app.view_closed(_ANSWER_CALLBACK_IDS)
    async def on_answer_closed(ack: AsyncAck, body: Body) -> None:
        view_buttons.forget_press(account_of(body).user)
        await ack()

    @app.action(PAGE_ACTION_IDS)
    async def on_page_button(ack: AsyncAck, body: Body, action: Body, respond: AsyncRespond) -> None:
        command = parse_page_button(body, action, receiver.now_us())
        if body.get("view"):
            await ack()
            problem = await view_buttons.run(body, command, is_page=True)
        else:
            problem = await receiver.receive(command)
            await ack()
        if problem:
            await handler.reply(body, respond, problem)

    @app.action(guest_search.ACTION_ID)
    @app.action(COMMAND_ACTION_IDS)
    async def on_command_button(ack: AsyncAck, body: Body, action: Body, respond: AsyncRespond) -> None:
        command = parse_command_button(body, action, receiver.now_us())
        if body.get("view") and not handler.has_form(command.line):  # a trigger opens only one modal
            await ack()
            problem = await view_buttons.run(body, command)
            if action.get("selected_option"):
                handler.reset_home(command.account.user)
        else:
            problem = await receiver.receive(command)
            await ack()
            if not problem:
                await _open_form(handler, body, command)
        if problem:
            await handler.reply(body, respond, problem)


async def _open_form(handler: ButtonHandler, body: Body, command: InboundCommand) -> None:
    """Open the command's form, if it has one."""
    optional = {"thread": command.thread, "is_stacked": is_in_modal(body)}
    for opens in handler.opens:
        accepted = {name: value for name, value in optional.items() if name in signature(opens).parameters}
        await opens(body["trigger_id"], command.line, command.account, channel_of(body), **accepted)


def _register_detail_buttons(app: AsyncApp, handler: ButtonHandler) -> None:
    """Register the buttons that show a receipt, or send a plan or its diagram, to the user who pressed."""
    receiver = handler.receiver
    files = PlanFiles(app.client, receiver.now_us, handler.png)

    @app.action(RECEIPT_ACTION_ID)
    async def on_receipt_button(ack: AsyncAck, body: Body, action: Body, respond: AsyncRespond) -> None:
        await ack()
        try:
            await handler.open_receipt(body, str(action.get("value")))
        except UserError as error:
            await handler.reply(body, respond, error.text)
        except CALL_ERRORS:
            await handler.reply(body, respond, NOT_OPENED)

    @app.action(FILE_BUTTON_IDS)
    async def on_file_button(ack: AsyncAck, body: Body, action: Body, respond: AsyncRespond) -> None:
        await ack()
        account = account_of(body)
        send = files.send_plan if action["action_id"] == modals.SEND_PLAN else files.send_diagram
        try:
            request = await handler.find_visible(value_of(action), account)
            await send(request, account.user, await receiver.user_language(account.user, AFTER_ACK_TIMEOUT_S))
        except UserError as error:
            await handler.reply(body, respond, error.text)


def _register_modals(app: AsyncApp, handler: ButtonHandler) -> None:
    @app.action(MODAL_BUTTON_IDS)
    async def on_modal_button(ack: AsyncAck, body: Body, action: Body, respond: AsyncRespond) -> None:
        await ack()
        try:
            await handler.open(action["action_id"].removeprefix("form/"), body, value_of(action))
        except UserError as error:
            await handler.reply(body, respond, error.text)

    @app.view(MODAL_CALLBACK_IDS)
    async def on_submit(ack: AsyncAck, body: Body, view: Body) -> None:
        await ack(**await _handle_submission(handler.receiver, body, view))


async def _handle_submission(receiver: CommandReceiver, body: Body, view: Body) -> Body:
    """Record a submitted modal. Return the ack's arguments: empty on success, otherwise the errors to show."""
    values = read_inputs(view)
    try:
        metadata = RequestMetadata.read(metadata_of(view))
        command = parse_submission(body, view, metadata, values, receiver.now_us())
    except ValueError, TypeError:
        return await _error_response(values, NO_SUCH_REQUEST, receiver, body)
    if validate_inputs(metadata, values, receiver.language):
        language = await receiver.user_language(account_of(body).user, LANGUAGE_TIMEOUT_S)
        return {"response_action": "errors", "errors": validate_inputs(metadata, values, language)}
    problem = await receiver.receive(command)
    return await _error_response(values, problem, receiver, body) if problem else {}


async def _error_response(values: dict[str, str], problem: Text, receiver: CommandReceiver, body: Body) -> Body:
    """Show an error next to the first input, or replace the modal if it has no inputs."""
    language = await receiver.user_language(account_of(body).user, LANGUAGE_TIMEOUT_S)
    if values:
        return {"response_action": "errors", "errors": {next(iter(values)): problem.render(language)}}
    return replace_modal(render_error_modal(problem, language))


NO_SUCH_REQUEST = Text("There is no such request. List requests with {suggestion}").suggest("requests")
DATABASE_TIMEOUT = Text("The database timed out, so nothing was done. Try again.")
_LOOKUP_TIMEOUT = Text("The database or Slack did not answer in time, so nothing was done. Try again.")
NOT_OPENED = Text("The form could not be opened in time. Try again.")
