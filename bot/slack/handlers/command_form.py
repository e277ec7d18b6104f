"""Opens the form for a command without all its words, and hears what is sent with it."""

from __future__ import annotations

import asyncio
from dataclasses import dataclass, replace
from functools import partial
from typing import Any, get_type_hints

import structlog
from slack_bolt.async_app import AsyncAck, AsyncApp, AsyncRespond

from bot.cluster.host.addresses import Addresses
from bot.commands import parser, policy
from bot.commands.gather import FactCollector
from bot.commands.parser import Command, IncompleteCommandError
from bot.commands.processor import CommandProcessor
from bot.core.action import NOT_QUERIED, PerNode
from bot.core.i18n import Text, UserError
from bot.core.identity import Account, User
from bot.core.names import ClusterName
from bot.slack.api.errors import CALL_ERRORS
from bot.slack.handlers.app_home import calendar_of
from bot.slack.handlers.buttons import NOT_OPENED, reply_privately
from bot.slack.handlers.commands import LANGUAGE_TIMEOUT_S, CommandReceiver
from bot.slack.handlers.conf_editor import UserLookup
from bot.slack.handlers.modal_window import Modal
from bot.slack.handlers.payloads import account_of, channel_of, command_from_form
from bot.slack.views.block_kit import FORM_ACTION_ID
from bot.slack.views.command_form import (
    ADDRESS_TYPES,
    CALLBACK_ID,
    CommandMetadata,
    FormChoices,
    build_command_line,
    form_arguments,
    read_inputs,
    render_command_form,
    render_loading,
    validate_inputs,
)
from bot.slack.views.modals import render_error_modal, replace_modal

log = structlog.get_logger()
Body = dict[str, Any]


@dataclass(frozen=True)
class AddressFacts:
    """What there is to offer where an address is asked for. *outside*: of the hosts that are no nodes."""

    addresses: PerNode[Addresses]
    outside: PerNode[Addresses] = NOT_QUERIED


@dataclass(frozen=True)
class CommandFormHandler:
    app: AsyncApp
    reception: CommandReceiver
    workflow: CommandProcessor
    who: UserLookup

    async def on_command(self, body: Body) -> None:
        """After a command: where it was not whole, the form for the rest. The command is recorded and answered as any other."""
        account = Account(body["team_id"], body["user_id"], body.get("enterprise_id") or "")
        await self.open(body["trigger_id"], body.get("text") or "", account, body["channel_id"])

    async def on_button(self, body: Body, value: str) -> Text | None:
        """The same for the button under that answer, and for one that has the words of a whole command changed."""
        return await self._open(body["trigger_id"], value, account_of(body), channel_of(body))

    async def open(self, trigger_id: str, line: str, account: Account, channel: str) -> None:
        """The same for a button that asks for such a command."""
        if self.parse_error(line):
            await self._open(trigger_id, line, account, channel)

    async def _open(self, trigger_id: str, line: str, account: Account, channel: str) -> Text | None:
        """Return why the form did not open. After a typed command, its answer already has the reason or a button."""
        begun = self.parse_partial(line)
        if begun is None:
            return None

        def authorize() -> tuple[User, FormChoices]:
            who = self.who(account)
            return who, self._authorized_choices(begun, who, channel)

        modal = Modal(self.app.client, trigger_id, partial(self.reception.user_language, account.user))
        try:
            who, where = await modal.load(authorize)
            if where.nodes and any(word.kind in ADDRESS_TYPES for word in form_arguments(begun)):
                await modal.show(render_loading(begun, who.language))
                where = await asyncio.to_thread(self._with_addresses, where)
            await modal.show(render_command_form(begun, where, channel=channel, language=who.language))
        except UserError as refused:
            return refused.text
        except CALL_ERRORS as error:
            log.warning("a form was not opened", error=str(error)[:200])
            return NOT_OPENED
        return None

    def parse_partial(self, typed: str) -> Command | None:
        """What was typed so far, its arguments by name; None where something is wrong with it but that words are missing."""
        try:
            whole = parser.parse(typed, self.workflow.actions)
        except IncompleteCommandError as incomplete:
            return incomplete.begun
        except UserError:
            return None
        return replace(whole, args={name: given for name, given in vars(whole.args).items() if given})

    def parse_error(self, typed: str) -> Text | None:
        """What is wrong with the whole command, or None."""
        try:
            parser.parse(typed, self.workflow.actions)
        except UserError as refused:
            return refused.text
        return None

    def _with_addresses(self, where: FormChoices) -> FormChoices:
        cluster = self.workflow.clusters[ClusterName(where.clusters[0])]
        outside = {"outside": dict.fromkeys(cluster.beside, Addresses.ARGV)}
        facts = FactCollector(cluster.nodes, beside=cluster.beside).gather(AddressFacts, lambda _: outside)
        return replace(
            where, addresses=_reachable_addresses(facts.addresses), outside=_reachable_addresses(facts.outside)
        )

    def _authorized_choices(self, begun: Command, who: User, channel: str) -> FormChoices:
        """Raise `Refused` for who may not ask for it there: the names of nodes are not for everybody."""
        policy.authorize(who, begun, None, self.workflow.rules)
        if not get_type_hints(begun.verb.facts):
            closed = policy.forbidden_clusters(who, begun, self.workflow.rules)
            told = tuple(name for name in self.workflow.clusters if name not in closed)
            return FormChoices(told=told, calendar=calendar_of(who, self.reception.now_us()))
        try:
            cluster = self.workflow.cluster_for(begun.cluster, channel)
        except UserError:
            if begun.cluster:
                raise
            return FormChoices(tuple(self.workflow.clusters))
        policy.authorize(who, begun, cluster.name, self.workflow.rules)
        return FormChoices((cluster.name,), cluster.nodes.names)


def _reachable_addresses(addresses: PerNode[Addresses]) -> dict[str, tuple[str, ...]]:
    return {node: own.reachable for node, own in addresses.by_node.items()}


def register_form_handlers(filler: CommandFormHandler) -> None:
    """Registered before the listener that ignores everything else."""

    @filler.app.view(CALLBACK_ID)
    async def sent(ack: AsyncAck, body: Body, view: Body) -> None:
        await ack(**await _handle_submission(filler, body, view))

    @filler.app.action(FORM_ACTION_ID)
    async def wanted(ack: AsyncAck, body: Body, action: Body, respond: AsyncRespond) -> None:
        await ack()
        if problem := await filler.on_button(body, str(action.get("value") or "")):
            await reply_privately(filler.app, filler.reception, body, respond, problem)


async def _handle_submission(filler: CommandFormHandler, body: Body, view: Body) -> Body:
    """The acknowledgement: nothing when it is written down, else what is wrong, beside the field."""
    reception, values = filler.reception, read_inputs(view)
    language = await reception.user_language(account_of(body).user, LANGUAGE_TIMEOUT_S)
    try:
        about = CommandMetadata.read(view.get("private_metadata") or "")
    except (ValueError, TypeError):
        return replace_modal(render_error_modal(OUTDATED_FORM, language))
    begun = filler.parse_partial(about.words)
    if begun is None:
        return replace_modal(render_error_modal(OUTDATED_FORM, language))
    if wrong := validate_inputs(begun, values, language):
        return {"response_action": "errors", "errors": wrong}
    typed = build_command_line(about, begun, values)
    problem = filler.parse_error(typed) or await reception.receive(
        command_from_form(body, view, typed, reception.now_us(), about.channel)
    )
    return {"response_action": "errors", "errors": {_first_input_id(view): problem.render(language)}} if problem else {}


def _first_input_id(view: Body) -> str:
    """The field beside which is said what is wrong with the whole."""
    return next(str(block["block_id"]) for block in view["blocks"] if block["type"] == "input")


OUTDATED_FORM = Text(
    en="This form is of another version of the bot, so nothing was done: type the command again",
    fr="Ce formulaire vient d'une autre version du bot, donc rien n'est fait : retapez la commande",
)
