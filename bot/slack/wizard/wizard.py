"""The listeners of `wizard`: a page at a time, every choice kept before the next one; in the end a command like any other."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Mapping
from contextlib import suppress
from dataclasses import dataclass, replace
from typing import Any, Protocol

import aiohttp
import structlog
from slack_bolt.async_app import AsyncApp
from slack_sdk.errors import SlackApiError, SlackClientError

from bot import command_line
from bot.action import Action
from bot.actions.wizard import NETWORKS
from bot.answer import Answer
from bot.message import Asked
from bot.people import Account
from bot.slack.app import WORDS_S, Reception
from bot.slack.forms import told
from bot.slack.parts import Object, escape
from bot.slack.wizard import pages
from bot.slack.wizard.draft import Draft, Offer, Page
from bot.text import Language, Refused, Text

log = structlog.get_logger()
NOT_REACHED = (SlackApiError, SlackClientError, aiohttp.ClientError, OSError, TimeoutError)
Body = dict[str, Any]
Ask = Callable[[Asked], Answer]
"""Has a read done and recorded, as if it was typed. It asks nodes, so it takes its time."""


class Drafts(Protocol):
    def get(self, account: Account, about: str) -> str: ...

    def put(self, account: Account, about: str, text: str) -> None: ...


@dataclass(frozen=True)
class Wizard:
    app: AsyncApp
    reception: Reception
    actions: Mapping[str, Action]
    ask: Ask
    drafts: Drafts

    async def opened(self, body: Body) -> None:
        """Where *body* is a typed `wizard`; the command itself is recorded and answered as any other."""
        account = Account(body["team_id"], body["user_id"], body.get("enterprise_id") or "")
        await self.open(body["trigger_id"], body.get("text") or "", account, body["channel_id"])

    async def open(self, trigger_id: str, line: str, account: Account, channel: str) -> None:
        """A trigger is good for three seconds: the window comes at once, and is filled when the hosts have answered."""
        if not self._is_meant(line):
            return
        language = await self.reception.read_by(account.user, WORDS_S)
        asked = Asked(f"wizard/{trigger_id}", line, account, "slack", self.reception.now_us(), channel)
        try:
            shown = await self.app.client.views_open(trigger_id=trigger_id, view=pages.looking(language))
            await self.fill(shown["view"]["id"], lambda: self._first(asked, language), language)
        except NOT_REACHED as error:  # the answer to the command says what else to type
            log.warning("the wizard was not opened", error=str(error)[:200])

    async def fill(self, view_id: str, draw: Callable[[], Object], language: Language) -> None:
        """Who closed the window meanwhile has lost nothing."""
        try:
            view = await asyncio.to_thread(draw)
        except Refused as refused:
            view = told(refused.text, language)
        except Exception:
            log.exception("a page of the wizard was not drawn")
            view = told(FAILED, language)
        try:
            await self.app.client.views_update(view_id=view_id, view=view)
        except NOT_REACHED as error:
            log.info("a page of the wizard was not shown", error=str(error)[:200])

    async def offer_again(self, draft: Draft, account: Account, language: Language) -> None:
        """To them alone: where they began, or else directly, as when that was in App Home."""
        drawn = pages.closed(draft.cluster, language)
        text, blocks = escape("\n".join(part.text for part in drawn)), [part.block for part in drawn]
        client = self.app.client
        try:
            if draft.channel:
                with suppress(SlackApiError):
                    await client.chat_postEphemeral(channel=draft.channel, user=account.user, text=text, blocks=blocks)
                    return
            await client.chat_postMessage(channel=account.user, text=text, blocks=blocks)
        except NOT_REACHED as error:  # typed again, it goes on there all the same
            log.info("the wizard was not offered again", error=str(error)[:200])

    def _is_meant(self, line: str) -> bool:
        try:
            return command_line.parse(line, self.actions).action.name == "wizard"
        except Refused:
            return False

    def _first(self, asked: Asked, language: Language) -> Object:
        """Where they were, on what the hosts say now."""
        answer = self.ask(asked)
        report = answer.report
        if report is None or answer.cluster is None or not report.data.get(NETWORKS):
            return told(report.headline if report else answer.refusal or FAILED, language)
        offer, kept = Offer.of(report.data), self.kept(asked.account, answer.cluster)
        new = Draft(answer.cluster, asked.channel or "", offer, name=answer.cluster)
        draft = replace(kept.seen_anew(offer), channel=new.channel) if kept else new
        self.keep(asked.account, draft)
        return self.page(draft, asked.account, language)

    def kept(self, account: Account, cluster: str) -> Draft | None:
        """None also for what another version wrote."""
        try:
            return Draft.read(self.drafts.get(account, cluster))
        except (ValueError, TypeError, KeyError):
            return None

    def keep(self, account: Account, draft: Draft) -> None:
        self.drafts.put(account, draft.cluster, draft.text)

    def page(self, draft: Draft, account: Account, language: Language) -> Object:
        """The hosts are asked again for the checklist: that takes its time."""
        if draft.page is Page.CHECKLIST:
            key, now_us = f"wizard/{self.reception.now_us()}", self.reception.now_us()
            asked = Asked(key, f"{draft.line} --dry-run", account, "slack", now_us, draft.channel)
            view = pages.of_checklist(draft, self.ask(asked), language)
        elif not draft.offer.free(draft.name):
            return told(NOBODY_FREE, language)
        else:
            view = (pages.of_hosts if draft.page is Page.HOSTS else pages.of_networks)(draft, language)
        return view | {"private_metadata": draft.cluster}


NOBODY_FREE = Text(
    en="Every host that answers is in another cluster already",
    fr="Chaque hôte qui répond est déjà dans un autre cluster",
)
FAILED = Text(
    en="The wizard cannot go on because of a mistake in the bot. Its log has the reason",
    fr="L'assistant ne peut pas continuer à cause d'une erreur du bot. Son journal en dit la raison",
)
