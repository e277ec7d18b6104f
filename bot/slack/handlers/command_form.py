"""Listeners that open the form for an incomplete command and record its submission."""

from dataclasses import dataclass, replace
from functools import partial
from typing import Any, get_type_hints

import structlog
from slack_bolt.async_app import AsyncAck, AsyncApp, AsyncRespond

from bot.cluster.conf.model import CorosyncConf, newest_conf
from bot.cluster.host.network.addresses import Addresses
from bot.cluster.links.node_args import NodeAddress
from bot.commands import policy
from bot.commands.processor import CommandProcessor
from bot.commands.reads.gather import FactCollector
from bot.commands.syntax import link_owner, parser
from bot.commands.syntax.parser import Command, IncompleteCommandError
from bot.core.action import NOT_QUERIED, PerNode
from bot.core.delegate_findings import screen_text
from bot.core.guest_selector import GuestList, resolve_guest
from bot.core.i18n import Text, UserError
from bot.core.identity import Account, User
from bot.core.names import ClusterName, truncate
from bot.core.wording.guest_label import guest_label
from bot.services.monitoring.snooze_handler import SKIPPED, SnoozeHandler
from bot.slack.api.errors import CALL_ERRORS
from bot.slack.handlers.app_home import calendar_of
from bot.slack.handlers.buttons import NOT_OPENED, reply_privately
from bot.slack.handlers.commands import LANGUAGE_TIMEOUT_S, CommandReceiver
from bot.slack.handlers.conf_editor import UserLookup
from bot.slack.handlers.modal_window import Modal
from bot.slack.handlers.payloads import (
    account_of,
    channel_of,
    command_from_form,
    form_thread,
    is_in_modal,
    metadata_of,
    thread_of,
    with_thread,
)
from bot.slack.views.block_kit import FORM_ACTION_IDS
from bot.slack.views.command_form import (
    ADDRESS_TYPES,
    CALLBACK_ID,
    GUEST_CALLBACK_ID,
    CommandMetadata,
    FormChoices,
    build_command_line,
    command_name,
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
    """Addresses to offer in a form. `outside` holds those of hosts that are not cluster nodes."""

    addresses: PerNode[Addresses]
    outside: PerNode[Addresses] = NOT_QUERIED


@dataclass(frozen=True)
class NewLinkFacts:
    addresses: PerNode[Addresses]
    conf: PerNode[CorosyncConf]


@dataclass(frozen=True)
class CommandFormHandler:
    app: AsyncApp
    receiver: CommandReceiver
    workflow: CommandProcessor
    who: UserLookup
    snoozes: SnoozeHandler | None = None

    async def on_command(self, body: Body) -> None:
        """Open the form if a slash command is incomplete. The command is also recorded and answered as usual."""
        account = Account(body["team_id"], body["user_id"], body.get("enterprise_id") or "")
        await self.open(body["trigger_id"], body.get("text") or "", account, body["channel_id"])

    async def on_button(self, body: Body, value: str) -> Text | None:
        """Open the form to complete or edit a button's command. Return an error message on failure."""
        account = account_of(body)
        modal = self._modal(body["trigger_id"], account, is_stacked=is_in_modal(body))
        return await self._open(modal, value, account, channel_of(body), thread_of(body))

    async def open(
        self, trigger_id: str, line: str, account: Account, channel: str, thread: str = "", *, is_stacked: bool = False
    ) -> None:
        """Open the form if `line` is incomplete."""
        if self.has_form(line, channel):
            await self._open(self._modal(trigger_id, account, is_stacked=is_stacked), line, account, channel, thread)

    def has_form(self, line: str, channel: str) -> bool:
        resolved = self.workflow.resolve_line(line, channel)
        return bool(resolved and self.parse_error(resolved) and self.parse_partial(resolved))

    def _modal(self, trigger_id: str, account: Account, *, is_stacked: bool) -> Modal:
        return Modal(self.app.client, trigger_id, partial(self.receiver.user_language, account.user), is_stacked)

    async def _open(self, modal: Modal, line: str, account: Account, channel: str, thread: str) -> Text | None:
        """Return why the form did not open. After a typed command, its answer already has the reason or a button."""
        resolved = self.workflow.resolve_line(line, channel)
        command = self.parse_partial(resolved) if resolved else None
        if command is None:
            if modal.view_id:  # nothing else would replace the first page's placeholder
                problem = self.parse_error(line) or NOT_OPENED
                await modal.show(render_error_modal(problem, await modal.language(LANGUAGE_TIMEOUT_S)))
            return None

        def authorize() -> tuple[User, FormChoices]:
            who = self.who(account)
            try:
                return who, self._authorized_choices(command, who, channel)
            except UserError as refused:
                raise UserError(self.workflow.chooser.adapt_refusal(refused.text, who)) from refused

        try:
            who, choices = await modal.load(authorize)
            kinds = {word.kind for word in form_arguments(command)}
            if choices.nodes and kinds & ADDRESS_TYPES:
                await modal.show(render_loading(command, who.language))
                add_addresses = self._with_free_addresses if NodeAddress in kinds else self._with_addresses
                choices = await modal.load(partial(add_addresses, choices))
            if command.action.name == "guest" and command.args.get("guest") and choices.nodes:
                choices = await modal.load(partial(self._with_guest, command, choices, who), _READING)
            render = partial(
                render_command_form, _with_link_owner(command, choices), choices, channel=channel, language=who.language
            )
            if dead_end := _find_dead_end(command, choices):
                await modal.show(render_error_modal(dead_end, who.language))
            else:
                await modal.show(with_thread(await modal.load(render), thread))
        except UserError as error:
            return error.text
        except CALL_ERRORS as error:
            log.warning("cannot open the form", error=str(error)[:200])
            return NOT_OPENED
        return None

    def parse_partial(self, typed: str) -> Command | None:
        """Parse a possibly incomplete command, with `args` as a dict. Return None for any other error."""
        try:
            command = parser.parse(typed, self.workflow.actions)
        except IncompleteCommandError as incomplete:
            return incomplete.begun
        except UserError:
            return None
        common = {"reason": command.reason, "ticket": command.ticket, "dry_run": command.dry_run}
        return replace(command, args={name: given for name, given in (common | vars(command.args)).items() if given})

    def parse_error(self, typed: str) -> Text | None:
        """Return why a command line does not parse, or None. The processor takes a missing node from its links."""
        try:
            parser.parse(typed, self.workflow.actions)
        except IncompleteCommandError as incomplete:
            return None if link_owner.lacks_only_node(incomplete.begun) else incomplete.text
        except UserError as error:
            return error.text
        return None

    def _with_addresses(self, choices: FormChoices) -> FormChoices:
        cluster = self.workflow.clusters[ClusterName(choices.clusters[0])]
        outside = {"outside": dict.fromkeys(cluster.beside, Addresses.ARGV)}
        facts = FactCollector(cluster.nodes, beside=cluster.beside).gather(AddressFacts, lambda _: outside)
        return replace(
            choices, addresses=_reachable_addresses(facts.addresses), outside=_reachable_addresses(facts.outside)
        )

    def _with_free_addresses(self, choices: FormChoices) -> FormChoices:
        """Ask only for the cluster's members, and offer no address that a link uses."""
        cluster = self.workflow.clusters[ClusterName(choices.clusters[0])]
        facts = FactCollector(cluster.nodes).gather(NewLinkFacts, lambda _: {})
        addresses = _reachable_addresses(facts.addresses)
        conf = newest_conf(facts.conf)
        if conf is None:
            return replace(choices, addresses=addresses)
        used = {ip for member in conf.nodes.values() for ip in member.addresses.values()}
        free = {node: [ip for ip in ips if ip not in used] for node, ips in addresses.items()}
        return replace(choices, nodes=tuple(conf.nodes), addresses=free)

    def _with_guest(self, begun: Command, choices: FormChoices, who: User) -> FormChoices:
        """Settle the guest, and read its menu. If that fails, the fields stay open: the command may still work."""
        cluster, selector, spec = ClusterName(choices.clusters[0]), begun.args["guest"], begun.subcommand.menu
        if self.workflow.delegates.find_limit(who, cluster):
            return self._with_own_guest(begun, choices, who)
        try:
            menus = self.workflow.load_menus(spec, begun, cluster) if spec else {}
        except UserError as error:
            return replace(choices, notice=error.text)
        name = self.workflow.known_guests(cluster).get(selector.id, "")
        return replace(choices, guest=guest_label(selector.id, name) if name else str(selector), menus=menus)

    def _with_own_guest(self, begun: Command, choices: FormChoices, who: User) -> FormChoices:
        """Do the same for a delegate, for whom no other guest exists."""
        cluster, spec = ClusterName(choices.clusters[0]), begun.subcommand.menu
        try:
            guests = self.workflow.read_own_guests(who, cluster)
            selected = [resolve_guest(selector, guests) for selector in GuestList(begun.args["guest"]).selectors]
        except UserError as error:
            return replace(choices, notice=error.text)
        vmids = type(begun.args["guest"])(",".join(str(guest.id) for guest in selected))
        label = guest_label(selected[0].id, selected[0].name) if len(selected) == 1 else str(begun.args["guest"])
        if spec is None:
            return replace(choices, guest=label)
        try:
            menus = self.workflow.load_menus(spec, replace(begun, args={**begun.args, "guest": vmids}), cluster)
        except UserError as error:
            return replace(choices, notice=screen_text(error.text))
        menus = {argument: replace(menu, hint=menu.delegate_hint) for argument, menu in menus.items()}
        return replace(choices, guest=label, menus=menus)

    async def on_guest_chosen(self, body: Body, view: Body, line: str, channel: str) -> None:
        """Replace the first page of a form with the second."""
        account = account_of(body)
        modal = replace(self._modal(body["trigger_id"], account, is_stacked=False), view_id=view["id"])
        await self._open(modal, line, account, channel, form_thread(view))

    def _authorized_choices(self, command: Command, who: User, channel: str) -> FormChoices:
        """Return the form's choices. Raise `UserError` for unauthorized users, who must not see node names."""
        delegates = self.workflow.delegates
        delegates.authorize(who, command, None)
        if self.snoozes and command_name(command) == "snooze set" and command.args.get("problem"):
            return _problem_choices(self.snoozes, command, who, channel)
        closed = policy.forbidden_clusters(who, command, self.workflow.rules)
        closed = {name: why for name, why in closed.items() if not delegates.opens(who, command, name)}
        readable = tuple(name for name in self.workflow.clusters if name not in closed)
        if not get_type_hints(command.subcommand.facts):
            return FormChoices(told=readable, calendar=calendar_of(who, self.receiver.now_us()))
        try:
            cluster = self.workflow.for_user(who).chooser.choose(command.cluster, channel, who)
        except UserError:
            if command.cluster or not readable:
                raise
            return FormChoices(readable)
        delegates.authorize(who, command, cluster.name)
        demands = (
            policy.requirements_for(command, cluster.name, self.workflow.rules) if command.subcommand.change else None
        )
        required = ["reason"] if demands and demands.needs_reason else []
        required += ["ticket"] if demands and demands.tickets else []
        return FormChoices((cluster.name,), cluster.nodes.names, required=required)


def _find_dead_end(begun: Command, choices: FormChoices) -> Text | None:
    """Return why a required argument has no possible value, if that is so."""
    for word in form_arguments(begun):
        menu = choices.menus.get(word.name)
        if menu and not menu.labels and not word.optional:
            return menu.hint
    return None


def _problem_choices(snoozes: SnoozeHandler, begun: Command, who: User, channel: str) -> FormChoices:
    try:
        problems, unknown = snoozes.describe_problems(begun, who, channel)
    except UserError:  # the form shows what was typed, and its submission gets the error
        return FormChoices()
    hint = SKIPPED.format(words=truncate(", ".join(unknown), 200)) if unknown else None
    return FormChoices(problems=problems, problems_hint=hint)


def _with_link_owner(begun: Command, choices: FormChoices) -> Command:
    """Preselect the node whose link addresses were typed."""
    owners = link_owner.owners(link_owner.typed_links(begun), choices.addresses)
    return replace(begun, args={**begun.args, "node": owners[0]}) if len(owners) == 1 else begun


def _reachable_addresses(addresses: PerNode[Addresses]) -> dict[str, tuple[str, ...]]:
    return {node: node_addresses.reachable for node, node_addresses in addresses.by_node.items()}


def register_form_handlers(filler: CommandFormHandler) -> None:
    """Register the listeners. Call this before registering the catch-all listeners."""

    @filler.app.view(CALLBACK_ID)
    async def on_submit(ack: AsyncAck, body: Body, view: Body) -> None:
        await ack(**await _handle_submission(filler, body, view))

    @filler.app.view(GUEST_CALLBACK_ID)
    async def on_first_page(ack: AsyncAck, body: Body, view: Body) -> None:
        language = await filler.receiver.user_language(account_of(body).user, LANGUAGE_TIMEOUT_S)
        form, values = _read_form(filler, view), read_inputs(view)
        if form is None:
            await ack(**replace_modal(render_error_modal(OUTDATED_FORM, language)))
            return
        metadata, command = form
        if errors := validate_inputs(command, values, language):
            await ack(response_action="errors", errors=errors)
            return
        await ack(**replace_modal(render_loading(command, language, _READING)))
        await filler.on_guest_chosen(body, view, build_command_line(metadata, command, values), metadata.channel)

    @filler.app.action(FORM_ACTION_IDS)
    async def on_modal_button(ack: AsyncAck, body: Body, action: Body, respond: AsyncRespond) -> None:
        await ack()
        if problem := await filler.on_button(body, str(action.get("value") or "")):
            await reply_privately(filler.app, filler.receiver, body, respond, problem)


async def _handle_submission(handler: CommandFormHandler, body: Body, view: Body) -> Body:
    """Record the command. Return the ack's arguments: empty on success, otherwise the errors to show."""
    receiver, values = handler.receiver, read_inputs(view)
    language = await receiver.user_language(account_of(body).user, LANGUAGE_TIMEOUT_S)
    form = _read_form(handler, view)
    if form is None:
        return replace_modal(render_error_modal(OUTDATED_FORM, language))
    metadata, command = form
    if errors := validate_inputs(command, values, language):
        return {"response_action": "errors", "errors": errors}
    if link_owner.takes_node_from_links(command) and not any(
        name == "node" or name.startswith("link") for name in values
    ):
        return {"response_action": "errors", "errors": {"node": NODE_OR_LINK.render(language)}}
    typed = build_command_line(metadata, command, values)
    problem = handler.parse_error(typed) or await receiver.receive(
        command_from_form(body, view, typed, receiver.now_us(), metadata.channel)
    )
    return {"response_action": "errors", "errors": {_first_input_id(view): problem.render(language)}} if problem else {}


def _read_form(handler: CommandFormHandler, view: Body) -> tuple[CommandMetadata, Command] | None:
    """Return None for a form that this version does not understand."""
    try:
        metadata = CommandMetadata.read(metadata_of(view))
    except ValueError, TypeError:
        return None
    command = handler.parse_partial(metadata.words)
    return (metadata, command) if command else None


def _first_input_id(view: Body) -> str:
    """Return the field that displays errors about the command as a whole."""
    return next(str(block["block_id"]) for block in view["blocks"] if block["type"] == "input")


_READING = Text("Reading the cluster…")
NODE_OR_LINK = Text("Choose the node or one of its link addresses")
OUTDATED_FORM = Text("This form is from another version of the bot, so nothing was done. Run the command again.")
