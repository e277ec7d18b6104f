"""Open a modal before its trigger expires, however long its content takes."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from dataclasses import dataclass
from typing import TypeVar

from slack_sdk.web.async_client import AsyncWebClient

from bot.core.i18n import Language, Text, UserError
from bot.slack.views.block_kit import Object, plain
from bot.slack.views.modals import CLOSE, render_error_modal

PLACEHOLDER_AFTER_S = 0.7  # a trigger lasts 3 s
LANGUAGE_S = 0.1
PLACEHOLDER = "loading"
T = TypeVar("T")


@dataclass
class Modal:
    """One modal window. `language` returns the user's language within the given number of seconds."""

    client: AsyncWebClient
    trigger_id: str
    language: Callable[[float], Awaitable[Language]]
    _view_id: str = ""

    async def show(self, view: Object) -> None:
        """Open the window, or replace its content if it is open."""
        if self._view_id:
            await self.client.views_update(view_id=self._view_id, view=view)
        else:
            opened = await self.client.views_open(trigger_id=self.trigger_id, view=view)
            self._view_id = opened["view"]["id"]

    async def load(self, work: Callable[[], T]) -> T:
        """Run `work` in a thread, with a placeholder if it is slow. A refusal replaces the placeholder and is raised."""
        task = asyncio.create_task(asyncio.to_thread(work))
        try:
            await asyncio.wait([task], timeout=PLACEHOLDER_AFTER_S)
            if not task.done():
                await self.show(_placeholder(await self.language(LANGUAGE_S)))
            return await task
        except UserError as error:
            if self._view_id:
                await self.show(render_error_modal(error.text, await self.language(LANGUAGE_S)))
            raise
        finally:
            task.cancel()


def _placeholder(language: Language) -> Object:
    return {
        "type": "modal",
        "callback_id": PLACEHOLDER,
        "title": plain(LOADING.render(language)),
        "close": plain(CLOSE.render(language)),
        "blocks": [{"type": "section", "text": plain(CHECKING.render(language))}],
    }


LOADING = Text(en="Loading…", fr="Chargement…")
CHECKING = Text(en="Checking your permissions with Slack…", fr="Vérification de vos droits auprès de Slack…")
