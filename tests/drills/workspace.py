"""The Slack of a drill. The bot's own outbox and card sync post to it, so it shows what people would see."""

import asyncio
import atexit
import json
import re
from concurrent.futures import Future, ThreadPoolExecutor
from dataclasses import dataclass, replace
from functools import cache, cached_property
from itertools import count
from types import SimpleNamespace
from unittest.mock import patch

from bot.app.factories import slack_parts
from bot.services.requests_command import PERSON
from bot.slack.api.rate_limit import UpdateBudget
from bot.store import SqlCards, SqlOutbox
from bot.store.repositories.cards import MIN_UPDATE_INTERVAL_US

_PERMALINK = "https://slack.invalid/"
_LINKED_TS = re.compile(rf"{re.escape(_PERMALINK)}([\d.]+)")


@dataclass(frozen=True)
class Button:
    action_id: str
    value: str

    @property
    def kind(self):
        return self.action_id.partition("/")[0]

    @property
    def is_command(self):
        return self.kind in {"ask", "turn", "fill"}


@dataclass(frozen=True)
class View:
    """A message or a Home tab.

    Attributes:
        reader: The ID of the only user who sees it, or "" in a channel.
        request_id: The request whose card it is, or whose card it follows or links to.
    """

    name: str
    blocks: list
    reader: str = ""
    request_id: str = ""

    @cached_property
    def text(self):
        return json.dumps(self.blocks, ensure_ascii=False)

    @cached_property
    def buttons(self):
        buttons = []

        def visit(element):
            if element.get("type") == "button" and "url" not in element:
                buttons.append(Button(element["action_id"], element["value"]))

        json.loads(self.text, object_hook=visit)
        return buttons


class Workspace:
    """`messages` has the present content of each message, by its ts."""

    def __init__(self):
        self.messages = {}
        self._numbers = count(1)
        self._delivery = None
        self._card_sync = None
        self._screen = None

    def connect(self, handler, engine, clock):
        """Serve a new process of the bot."""
        services = SimpleNamespace(
            handler=handler,
            requests=handler.approvals.requests,
            approvals=handler.approvals,
            cards=_EagerCards(engine),
            users=handler.directory,
            language_of=None,
            name_approvers=lambda _request: None,
            make=None,
            read_deferred=None,
        )
        with patch.object(slack_parts, "now_us", clock):
            self._delivery = slack_parts.build_delivery(SqlOutbox(engine), services, self)
            self._card_sync = slack_parts.build_card_sync(services, self, "en")
            self._screen = slack_parts.build_button_screen(services)

    def show_alert(self, alert):
        return View("the alert", self._screen.apply_shared(alert)["blocks"])

    def receive(self):
        _start_loop().run_until_complete(self._receive())

    async def _receive(self):
        await self._sync_cards()  # first, so that replies find their threads
        await self._delivery.send_due()
        await self._sync_cards()  # the replies that follow a card
        for sender in (self._card_sync, self._delivery):
            assert not sender.failures.health_error(), f"{type(sender).__name__} failed"

    async def _sync_cards(self):
        # A drill's clock stands still between commands, so Slack's rate limit would hold an approver's copy back.
        with patch.object(UpdateBudget, "record_call"):
            while await self._card_sync.sync_due():
                pass

    async def api_call(self, method, *, json=None, **_others):
        if method == "conversations.info":
            return {"channel": {}}
        channel = json["channel"]
        if method == "chat.update":
            ts = json["ts"]
            self.messages[ts] = replace(self.messages[ts], blocks=json.get("blocks", []))
        else:
            assert method in {"chat.postMessage", "chat.postEphemeral"}, method
            ts = f"{next(self._numbers)}.0"
            self.messages[ts] = self._identify(json)
        return {"channel": channel, "ts": ts}

    async def chat_getPermalink(self, *, message_ts, **_where):  # noqa: N802 - the SDK's name
        return {"permalink": f"{_PERMALINK}{message_ts}"}

    def _identify(self, message):
        reader = message.get("user") or (message["channel"] if PERSON.fullmatch(message["channel"]) else "")
        view = View("message", message.get("blocks", []), reader)
        if thread_ts := message.get("thread_ts"):
            return replace(view, name="thread reply", request_id=self.messages[thread_ts].request_id)
        if link := _LINKED_TS.search(view.text):
            return replace(view, name="direct message", request_id=self.messages[link[1]].request_id)
        for button in view.buttons:
            if button.action_id == "form/plan":
                return replace(view, name="card", request_id=button.value.split()[0])
        return view


class _EagerCards(SqlCards):
    """No time passes while people look, so a card does not wait for the pause between two updates."""

    def due(self, limit, *, now_us):
        return super().due(limit, now_us=now_us + MIN_UPDATE_INTERVAL_US)


class _InlineExecutor(ThreadPoolExecutor):
    """Keeps a drill repeatable, and saves the switches between threads."""

    def submit(self, function, /, *args, **kwargs):
        result = Future()
        try:
            result.set_result(function(*args, **kwargs))
        except Exception as error:  # noqa: BLE001 - raised again where it is awaited
            result.set_exception(error)
        return result


@cache
def _start_loop():
    loop = asyncio.new_event_loop()
    loop.set_default_executor(_InlineExecutor())
    atexit.register(loop.close)
    return loop
