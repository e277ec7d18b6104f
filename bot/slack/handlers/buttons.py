"""The listeners of cards and forms: a click is written down and acknowledged, or opens a form; nothing is decided here."""

from __future__ import annotations

import asyncio
import re
from collections.abc import Awaitable, Callable
from contextlib import suppress
from dataclasses import dataclass
from functools import partial
from typing import Any

import structlog
from slack_bolt.async_app import AsyncAck, AsyncApp, AsyncRespond

from bot.approvals.decisions import NOT_YOUR_DENIAL, BreakGlassPolicy, decide
from bot.approvals.messages import Interaction, InteractionType
from bot.approvals.repository import RequestRepository
from bot.approvals.request import Request
from bot.core.i18n import Text, UserError
from bot.core.identity import Account, User
from bot.services.approval_service import ApprovalService
from bot.services.inbox_worker import TOO_LONG
from bot.slack.api.errors import CALL_ERRORS
from bot.slack.handlers.commands import AFTER_ACK_TIMEOUT_S, LANGUAGE_TIMEOUT_S, CommandReceiver
from bot.slack.handlers.modal_window import Modal
from bot.slack.handlers.payloads import (
    account_of,
    channel_of,
    parse_click,
    parse_command_button,
    parse_page_button,
    parse_resubmit,
    parse_submission,
    value_of,
)
from bot.slack.views import modals
from bot.slack.views.block_kit import COMMAND_ACTION_ID, PAGE_ACTION_IDS, escape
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

log = structlog.get_logger()
INTERACTION_IDS = re.compile(r"\A(" + "|".join(InteractionType) + r")\Z")
MODAL_BUTTON_IDS = re.compile(r"\Aform/(" + "|".join(modals.KINDS) + r")\Z")
MODAL_CALLBACK_IDS = re.compile(r"\Aform/")  # also of a form that another version opened
AGAIN = "again"
DATABASE_TIMEOUT_S = 1.0  # for the database, before the acknowledgement
Body = dict[str, Any]
UserLookup = Callable[[Account], User]
ModalOpener = Callable[[str, str, Account, str], Awaitable[None]]
"""Given a trigger, the line, who pressed, and where."""


@dataclass(frozen=True)
class ButtonHandler:
    """*who*: asked in a worker thread; it may ask Slack, and raise `Refused`. *opens*: the windows of the commands that have one."""

    app: AsyncApp
    reception: CommandReceiver
    docket: RequestRepository
    who: UserLookup
    judge: ApprovalService
    opens: tuple[ModalOpener, ...] = ()

    async def find(self, value: str) -> Request:
        """The request that a button is about. Raise `Refused` if there is none, or if nobody says in time."""
        try:
            async with asyncio.timeout(DATABASE_TIMEOUT_S):
                return await asyncio.to_thread(self._load_request, value)
        except TimeoutError:
            raise UserError(DATABASE_TIMEOUT) from None

    async def open(self, kind: str, body: Body, value: str) -> None:
        """A trigger is good for three seconds: raise `Refused` for what cannot be shown, or not in time."""
        account = account_of(body)
        modal = Modal(self.app.client, body["trigger_id"], partial(self.reception.user_language, account.user))
        try:
            await modal.show(await modal.load(partial(self._build_modal, kind, value, account, channel_of(body))))
        except CALL_ERRORS as error:
            log.warning("a form was not opened", request=value.partition(" ")[0], kind=kind, error=str(error)[:200])
            raise UserError(NOT_OPENED) from None

    async def reply(self, body: Body, respond: AsyncRespond, text: Text) -> None:
        """To who pressed, and nobody else; the card stays."""
        await reply_privately(self.app, self.reception, body, respond, text)

    def _load_request(self, value: str) -> Request:
        request = self.docket.get(value.partition(" ")[0])
        if request is None:
            raise UserError(NO_SUCH_REQUEST)
        return request

    def _build_modal(self, kind: str, value: str, account: Account, channel: str) -> Body:
        request = self._load_request(value)
        who = self._find_user(account)
        if kind == modals.EXPLAIN and not (who and self._may_explain_denial(request, who)):
            raise UserError(NOT_YOUR_DENIAL)
        if kind != modals.EXPLAIN and not fits_in_modal(request):
            raise UserError(TOO_LONG)
        if kind in modals.PREAUTHORIZED_KINDS and who:
            self.judge.precheck(trial_interaction(kind, request), who, self.reception.now_us())
        return render_request_modal(kind, request, channel, who.language if who else self.reception.language)

    def _find_user(self, account: Account) -> User | None:
        try:
            return self.who(account)
        except UserError:
            return None

    def _may_explain_denial(self, request: Request, who: User) -> bool:
        """Whether they are about to deny it, or just did: only then are they asked why. Decided elsewhere."""
        for deed in (InteractionType.DENY, InteractionType.EXPLAIN):
            try:
                decide(
                    request, Interaction(deed, request.id, "button"), who, self.reception.now_us(), BreakGlassPolicy()
                )
            except UserError:
                continue
            return True
        return False


async def reply_privately(
    app: AsyncApp, reception: CommandReceiver, body: Body, respond: AsyncRespond, text: Text
) -> None:
    """Answer a button press so that only the user who pressed sees it."""
    user = account_of(body).user
    said = escape(text.render(await reception.user_language(user, AFTER_ACK_TIMEOUT_S)))
    try:
        if body.get("response_url"):
            await respond(text=said, response_type="ephemeral", replace_original=False)
        else:  # pressed in App Home
            await app.client.chat_postMessage(channel=user, text=said)
    except (ValueError, *CALL_ERRORS) as error:
        log.warning("a press was not answered", error=str(error)[:200])


def register_button_handlers(counter: ButtonHandler) -> None:
    """Registered before the listener that ignores everything else."""
    _register_card_buttons(counter.app, counter)
    _register_reply_buttons(counter.app, counter)
    _register_modals(counter.app, counter)


def _register_card_buttons(app: AsyncApp, counter: ButtonHandler) -> None:
    reception = counter.reception

    @app.action(INTERACTION_IDS)
    async def clicked(ack: AsyncAck, body: Body, action: Body, respond: AsyncRespond) -> None:
        problem = await reception.receive(parse_click(body, action, reception.now_us()))
        await ack()
        if problem:
            await counter.reply(body, respond, problem)
        elif action["action_id"] == InteractionType.DENY:
            with suppress(UserError):  # who may not deny it hears so in the answer
                await counter.open(modals.EXPLAIN, body, value_of(action))

    @app.action(AGAIN)
    async def again(ack: AsyncAck, body: Body, action: Body, respond: AsyncRespond) -> None:
        try:
            request = await counter.find(value_of(action))
            problem = await reception.receive(parse_resubmit(body, action, request, reception.now_us()))
        except UserError as refused:
            problem = refused.text
        await ack()
        if problem:
            await counter.reply(body, respond, problem)


def _register_reply_buttons(app: AsyncApp, counter: ButtonHandler) -> None:
    """The buttons under an answer: each is a command, as if they typed it."""
    reception = counter.reception

    @app.action(PAGE_ACTION_IDS)
    async def turned_over(ack: AsyncAck, body: Body, action: Body, respond: AsyncRespond) -> None:
        problem = await reception.receive(parse_page_button(body, action, reception.now_us()))
        await ack()
        if problem:
            await counter.reply(body, respond, problem)

    @app.action(COMMAND_ACTION_ID)
    async def wished(ack: AsyncAck, body: Body, action: Body, respond: AsyncRespond) -> None:
        asked = parse_command_button(body, action, reception.now_us())
        problem = await reception.receive(asked)
        await ack()
        if problem:
            await counter.reply(body, respond, problem)
        else:
            for opens in counter.opens:
                await opens(body["trigger_id"], asked.line, asked.account, channel_of(body))


def _register_modals(app: AsyncApp, counter: ButtonHandler) -> None:
    @app.action(MODAL_BUTTON_IDS)
    async def wanted(ack: AsyncAck, body: Body, action: Body, respond: AsyncRespond) -> None:
        await ack()
        try:
            await counter.open(action["action_id"].removeprefix("form/"), body, value_of(action))
        except UserError as refused:
            await counter.reply(body, respond, refused.text)

    @app.view(MODAL_CALLBACK_IDS)
    async def sent(ack: AsyncAck, body: Body, view: Body) -> None:
        await ack(**await _handle_submission(counter.reception, body, view))


async def _handle_submission(reception: CommandReceiver, body: Body, view: Body) -> Body:
    """The acknowledgement of a form: nothing when it is written down, else what is wrong, in the form itself."""
    values = read_inputs(view)
    try:
        meant = RequestMetadata.read(view.get("private_metadata") or "")
        asked = parse_submission(body, view, meant, values, reception.now_us())
    except (ValueError, TypeError):
        return await _error_response(values, NO_SUCH_REQUEST, reception, body)
    if validate_inputs(meant, values, reception.language):
        language = await reception.user_language(account_of(body).user, LANGUAGE_TIMEOUT_S)
        return {"response_action": "errors", "errors": validate_inputs(meant, values, language)}
    problem = await reception.receive(asked)
    return await _error_response(values, problem, reception, body) if problem else {}


async def _error_response(values: dict[str, str], problem: Text, reception: CommandReceiver, body: Body) -> Body:
    """Beside an input, or in the place of a form that has none."""
    language = await reception.user_language(account_of(body).user, LANGUAGE_TIMEOUT_S)
    if values:
        return {"response_action": "errors", "errors": {next(iter(values)): problem.render(language)}}
    return replace_modal(render_error_modal(problem, language))


NO_SUCH_REQUEST = Text(
    en="There is no such request (any more), so nothing was done: /pve-cluster requests lists them",
    fr="Il n'y a pas (ou plus) de telle demande, donc rien n'est fait : /pve-cluster requests les liste",
)
DATABASE_TIMEOUT = Text(
    en="The database did not answer in time, so nothing was done: press again",
    fr="La base de données n'a pas répondu à temps, donc rien n'est fait : appuyez à nouveau",
)
NOT_OPENED = Text(
    en="The form could not be opened in time, so nothing was done: press again",
    fr="Le formulaire n'a pas pu s'ouvrir à temps, donc rien n'est fait : appuyez à nouveau",
)
