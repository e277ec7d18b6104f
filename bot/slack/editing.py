"""The form of `corosync edit`: opened at once, filled when the nodes have said what the file is, sent as `corosync replace`."""

from __future__ import annotations

import asyncio
import shlex
from dataclasses import dataclass
from typing import Any, Protocol

import aiohttp
import structlog
from slack_bolt.async_app import AsyncAck, AsyncApp
from slack_sdk.errors import SlackApiError, SlackClientError

from bot import command_line
from bot.actions.corosync.editing import SINCE, TEXT
from bot.answer import Answer
from bot.cluster.packed_conf import MOST, TOO_MUCH, PackedConf
from bot.command_line import Command
from bot.names import ClusterName
from bot.people import Account, Who
from bot.slack.about import About
from bot.slack.app import WORDS_S, Reception
from bot.slack.forms import instead, told
from bot.slack.parts import Object, plain
from bot.slack.presses import account_of, of_form
from bot.text import Language, Refused, Text
from bot.typed import MOST_CHARACTERS
from bot.workflow import Workflow

log = structlog.get_logger()
EDITED = "edited/corosync"
CONF, REASON = "conf", "reason"
REASON_MAX = 300
NOT_REACHED = (SlackApiError, SlackClientError, aiohttp.ClientError, OSError, TimeoutError)
Body = dict[str, Any]


class WhoIs(Protocol):
    """Asked in a worker thread; it may ask Slack, and raise `Refused`."""

    def __call__(self, account: Account) -> Who: ...


@dataclass(frozen=True)
class Edited(About):
    """What the form is about: it travels in the view's private_metadata, and is looked at again when it is planned."""

    cluster: str
    since: str
    channel: str

    def line(self, conf: str, reason: str) -> str:
        """The command that the form stands for. Raise `Refused` where none can carry it."""
        whole = conf if conf.endswith("\n") else f"{conf}\n"
        cluster = ClusterName(self.cluster)
        words = ["corosync", "replace", PackedConf.of(whole), "--since", self.since, "--cluster", cluster]
        line = shlex.join([*words, *(["--reason", reason] if reason else [])])
        if len(line) > MOST_CHARACTERS:
            raise Refused(TOO_MUCH)
        return line


@dataclass(frozen=True)
class Editor:
    app: AsyncApp
    reception: Reception
    workflow: Workflow
    who: WhoIs

    async def opened(self, body: Body) -> None:
        """Where *body* is a typed command that asks for the form; the command itself is recorded and answered as any other."""
        await self.open(body["trigger_id"], body.get("text") or "", _typist(body), body["channel_id"])

    async def open(self, trigger_id: str, line: str, account: Account, channel: str) -> None:
        """The same for the button of a finding."""
        if not self._is_meant(line):
            return
        language = await self.reception.read_by(account.user, WORDS_S)
        try:
            shown = await self.app.client.views_open(trigger_id=trigger_id, view=_reading(language))
            view = await asyncio.to_thread(self._view, line, account, channel, language)
            await self.app.client.views_update(view_id=shown["view"]["id"], view=view)
        except NOT_REACHED as error:  # the answer to the command shows the file, and what else to type
            log.warning("the file was not opened", error=str(error)[:200])

    def _is_meant(self, line: str) -> bool:
        try:
            command: Command = command_line.parse(line, self.workflow.actions)
        except Refused:
            return False
        return (command.action.name, command.verb.name) == ("corosync", "edit")

    def _view(self, line: str, account: Account, channel: str, language: Language) -> Object:
        try:
            answer = self.workflow.answer(line, self.who(account), channel)
        except Refused as refused:
            return told(refused.text, language)
        except Exception:
            log.exception("the file was not read")
            return told(FAILED, language)
        return _form(answer, channel, language)


def listen_to_edits(editor: Editor) -> None:
    """Registered before the listener that ignores everything else."""

    @editor.app.view(EDITED)
    async def sent(ack: AsyncAck, body: Body, view: Body) -> None:
        await ack(**await _taken(editor.reception, body, view))


async def _taken(reception: Reception, body: Body, view: Body) -> Body:
    """The acknowledgement: nothing when it is written down, else what is wrong, beside the file."""
    try:
        about, (conf, reason) = Edited.read(view.get("private_metadata") or ""), _entered(view)
        line = about.line(conf, reason)
        problem = await reception.receive(of_form(body, view, line, reception.now_us(), about.channel))
    except Refused as refused:
        problem = refused.text
    except (ValueError, TypeError):
        return instead(told(NOT_OURS, await _language(reception, body)))
    if problem is None:
        return {}
    return {"response_action": "errors", "errors": {CONF: problem.to(await _language(reception, body))}}


async def _language(reception: Reception, body: Body) -> Language:
    return await reception.read_by(account_of(body).user, WORDS_S)


def _typist(body: Body) -> Account:
    return Account(body["team_id"], body["user_id"], body.get("enterprise_id") or "")


def _entered(view: Body) -> tuple[str, str]:
    """The file, byte for byte, and why. Raise `ValueError` if that is not in it."""
    values = (view.get("state") or {}).get("values") or {}
    given = {name: next(iter(values[name].values())).get("value") or "" for name in (CONF, REASON) if name in values}
    if CONF not in given:
        raise ValueError("no file in the form")
    return given[CONF], " ".join(given.get(REASON, "").split())


def _reading(language: Language) -> Object:
    return _modal([{"type": "section", "text": plain(READING.to(language))}], language)


def _form(answer: Answer, channel: str, language: Language) -> Object:
    """With the file in it; or why there is none."""
    data = answer.report.data if answer.report else {}
    if TEXT not in data or answer.cluster is None:
        return told(answer.report.headline if answer.report else answer.refusal or FAILED, language)
    about = Edited(answer.cluster, str(data[SINCE]), channel)
    conf = _input(CONF, FILE.fill(cluster=answer.cluster), language, initial_value=str(data[TEXT]), max_length=MOST)
    reason = _input(REASON, WHY, language, max_length=REASON_MAX) | {"optional": True}
    hint: Object = {"type": "section", "text": plain(HINT.to(language))}
    submit: Object = {"callback_id": EDITED, "private_metadata": about.text, "submit": plain(SEND.to(language))}
    return _modal([hint, conf, reason], language) | submit


def _modal(blocks: list[Object], language: Language) -> Object:
    return {"type": "modal", "title": plain("corosync.conf"), "close": plain(CLOSE.to(language)), "blocks": [*blocks]}


def _input(name: str, label: Text, language: Language, **more: Any) -> Object:
    element: Object = {"type": "plain_text_input", "action_id": name, "multiline": True, **more}
    return {"type": "input", "block_id": name, "label": plain(label.to(language)), "element": element}


CLOSE = Text(en="Close", fr="Fermer")
SEND = Text(en="Ask for it", fr="Demander")
WHY = Text(en="Why?", fr="Pourquoi ?")
FILE = Text(en="corosync.conf of {cluster}", fr="corosync.conf de {cluster}")
READING = Text(en="The nodes are asked for the file…", fr="Le fichier est demandé aux nœuds…")
HINT = Text(
    en="Nothing is changed yet: corosync tries what you send on every node, and people approve it. Leave config_version as it is.",
    fr="Rien n'est encore changé : corosync essaie ce que vous envoyez sur chaque nœud, puis on l'approuve. Laissez config_version tel quel.",
)
NOT_OURS = Text(
    en="This form is of another version of the bot, so nothing was done: /pve-cluster corosync edit opens it anew",
    fr="Ce formulaire vient d'une autre version du bot, donc rien n'est fait : /pve-cluster corosync edit le rouvre",
)
FAILED = Text(
    en="The file could not be read because of a mistake in the bot. Its log has the reason",
    fr="Le fichier n'a pas pu être lu à cause d'une erreur du bot. Son journal en dit la raison",
)
