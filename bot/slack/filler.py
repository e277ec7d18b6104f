"""Opens the form for a command without all its words, and hears what is sent with it."""

from __future__ import annotations

import asyncio
from dataclasses import dataclass, replace
from functools import partial
from typing import Any, get_type_hints

import aiohttp
import structlog
from slack_bolt.async_app import AsyncAck, AsyncApp, AsyncRespond
from slack_sdk.errors import SlackApiError, SlackClientError

from bot import command_line, policy
from bot.action import NOT_ASKED, EachNode
from bot.cluster.addresses import Addresses
from bot.command_line import Command, Incomplete
from bot.look import Look
from bot.names import ClusterName
from bot.people import Account, Who
from bot.slack.app import WORDS_S, Reception
from bot.slack.clicks import NOT_OPENED, reply_privately
from bot.slack.editing import WhoIs
from bot.slack.fields import ADDRESSES, Where
from bot.slack.filling import FILLED, Filling, asked, entered, filling, line, looking, problems
from bot.slack.forms import instead, told
from bot.slack.homes import calendar_of
from bot.slack.modal import Modal
from bot.slack.parts import FILL
from bot.slack.presses import account_of, channel_of, of_form
from bot.text import Refused, Text
from bot.workflow import Workflow

log = structlog.get_logger()
NOT_REACHED = (SlackApiError, SlackClientError, aiohttp.ClientError, OSError, TimeoutError)
Body = dict[str, Any]


@dataclass(frozen=True)
class Hosts:
    """What there is to offer where an address is asked for. *outside*: of the hosts that are no nodes."""

    addresses: EachNode[Addresses]
    outside: EachNode[Addresses] = NOT_ASKED


@dataclass(frozen=True)
class Filler:
    app: AsyncApp
    reception: Reception
    workflow: Workflow
    who: WhoIs

    async def typed(self, body: Body) -> None:
        """After a command: where it was not whole, the form for the rest. The command is recorded and answered as any other."""
        account = Account(body["team_id"], body["user_id"], body.get("enterprise_id") or "")
        await self.open(body["trigger_id"], body.get("text") or "", account, body["channel_id"])

    async def pressed(self, body: Body, value: str) -> Text | None:
        """The same for the button under that answer, and for one that has the words of a whole command changed."""
        return await self._open(body["trigger_id"], value, account_of(body), channel_of(body))

    async def open(self, trigger_id: str, line: str, account: Account, channel: str) -> None:
        """The same for a button that asks for such a command."""
        if self.objection(line):
            await self._open(trigger_id, line, account, channel)

    async def _open(self, trigger_id: str, line: str, account: Account, channel: str) -> Text | None:
        """Return why the form did not open. After a typed command, its answer already has the reason or a button."""
        begun = self.begun(line)
        if begun is None:
            return None

        def authorize() -> tuple[Who, Where]:
            who = self.who(account)
            return who, self._where(begun, who, channel)

        modal = Modal(self.app.client, trigger_id, partial(self.reception.read_by, account.user))
        try:
            who, where = await modal.load(authorize)
            if where.nodes and any(word.kind in ADDRESSES for word in asked(begun)):
                await modal.show(looking(begun, who.language))
                where = await asyncio.to_thread(self._with_addresses, where)
            await modal.show(filling(begun, where, channel=channel, language=who.language))
        except Refused as refused:
            return refused.text
        except NOT_REACHED as error:
            log.warning("a form was not opened", error=str(error)[:200])
            return NOT_OPENED
        return None

    def begun(self, typed: str) -> Command | None:
        """What was typed so far, its arguments by name; None where something is wrong with it but that words are missing."""
        try:
            whole = command_line.parse(typed, self.workflow.actions)
        except Incomplete as incomplete:
            return incomplete.begun
        except Refused:
            return None
        return replace(whole, args={name: given for name, given in vars(whole.args).items() if given})

    def objection(self, typed: str) -> Text | None:
        """What is wrong with the whole command, or None."""
        try:
            command_line.parse(typed, self.workflow.actions)
        except Refused as refused:
            return refused.text
        return None

    def _with_addresses(self, where: Where) -> Where:
        cluster = self.workflow.clusters[ClusterName(where.clusters[0])]
        outside = {"outside": dict.fromkeys(cluster.beside, Addresses.ARGV)}
        facts = Look(cluster.nodes, beside=cluster.beside).gather(Hosts, lambda _: outside)
        return replace(where, addresses=_known(facts.addresses), outside=_known(facts.outside))

    def _where(self, begun: Command, who: Who, channel: str) -> Where:
        """Raise `Refused` for who may not ask for it there: the names of nodes are not for everybody."""
        policy.require(who, begun, None, self.workflow.rules)
        if not get_type_hints(begun.verb.facts):
            closed = policy.closed(who, begun, self.workflow.rules)
            told = tuple(name for name in self.workflow.clusters if name not in closed)
            return Where(told=told, calendar=calendar_of(who, self.reception.now_us()))
        try:
            cluster = self.workflow.cluster_for(begun.cluster, channel)
        except Refused:
            if begun.cluster:
                raise
            return Where(tuple(self.workflow.clusters))
        policy.require(who, begun, cluster.name, self.workflow.rules)
        return Where((cluster.name,), cluster.nodes.names)


def _known(addresses: EachNode[Addresses]) -> dict[str, tuple[str, ...]]:
    return {node: own.reachable for node, own in addresses.by_node.items()}


def listen_to_filling(filler: Filler) -> None:
    """Registered before the listener that ignores everything else."""

    @filler.app.view(FILLED)
    async def sent(ack: AsyncAck, body: Body, view: Body) -> None:
        await ack(**await _taken(filler, body, view))

    @filler.app.action(FILL)
    async def wanted(ack: AsyncAck, body: Body, action: Body, respond: AsyncRespond) -> None:
        await ack()
        if problem := await filler.pressed(body, str(action.get("value") or "")):
            await reply_privately(filler.app, filler.reception, body, respond, problem)


async def _taken(filler: Filler, body: Body, view: Body) -> Body:
    """The acknowledgement: nothing when it is written down, else what is wrong, beside the field."""
    reception, values = filler.reception, entered(view)
    language = await reception.read_by(account_of(body).user, WORDS_S)
    try:
        about = Filling.read(view.get("private_metadata") or "")
    except (ValueError, TypeError):
        return instead(told(NOT_OURS, language))
    begun = filler.begun(about.words)
    if begun is None:
        return instead(told(NOT_OURS, language))
    if wrong := problems(begun, values, language):
        return {"response_action": "errors", "errors": wrong}
    typed = line(about, begun, values)
    problem = filler.objection(typed) or await reception.receive(
        of_form(body, view, typed, reception.now_us(), about.channel)
    )
    return {"response_action": "errors", "errors": {_first(view): problem.to(language)}} if problem else {}


def _first(view: Body) -> str:
    """The field beside which is said what is wrong with the whole."""
    return next(str(block["block_id"]) for block in view["blocks"] if block["type"] == "input")


NOT_OURS = Text(
    en="This form is of another version of the bot, so nothing was done: type the command again",
    fr="Ce formulaire vient d'une autre version du bot, donc rien n'est fait : retapez la commande",
)
