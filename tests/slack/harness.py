"""The real listeners, services and database on a local Slack. Background work runs only in `settle`."""

import asyncio
import json
from collections.abc import AsyncIterator, Callable, Mapping
from concurrent.futures import ThreadPoolExecutor, wait
from contextlib import asynccontextmanager
from dataclasses import dataclass, field, replace
from itertools import count
from typing import Any

from slack_bolt.async_app import AsyncApp
from sqlalchemy import Engine

from bot import store
from bot.actions.wizard import ACTION as WIZARD
from bot.app.factories import signing
from bot.app.factories.approvals import Dependencies, build_approval_services
from bot.app.factories.snoozes import build_snooze_handler
from bot.approvals.repository import RequestUpdate
from bot.approvals.request import Request, State, Transition, Trigger
from bot.commands.cluster import Cluster
from bot.commands.pipeline import LocalHandler
from bot.commands.policy import Rule
from bot.commands.replies.help import with_help
from bot.config.loader import Config
from bot.config.schema import AuditTable, BreakGlassTable, ReadingTable, SlackTable
from bot.core.events import EventType
from bot.core.i18n import verbatim
from bot.core.names import ClusterName
from bot.demo.slack.server import LocalSlack
from bot.services.approval_service import ApprovalService, CurrentPolicyView
from bot.services.audit.action import ACTION as AUDIT
from bot.services.clock import now_us
from bot.services.delegates.requests import has_access
from bot.services.execution.local_dispatcher import LocalDispatcher
from bot.services.history.action import ACTION as HISTORY
from bot.services.inbox_worker import InboxWorker
from bot.services.requests_command import ACTION, NAME
from bot.slack.api.client import async_client, sync_client
from bot.slack.api.directory import SlackDirectory
from bot.slack.api.settings import Group, SlackSettings
from bot.slack.handlers.buttons import ButtonHandler, register_button_handlers
from bot.slack.handlers.command_form import CommandFormHandler, register_form_handlers
from bot.slack.handlers.commands import CommandReceiver
from bot.slack.handlers.conf_editor import ConfEditor, register_editor_handlers
from bot.slack.handlers.dry_run import DryRunDetails, register_dry_run_handler
from bot.slack.handlers.listeners import register_command_handlers
from bot.slack.handlers.messages import MessageHandler, register_message_handlers
from bot.slack.handlers.modal_window import PLACEHOLDER
from bot.slack.handlers.recorder import InboxRecorder
from bot.slack.handlers.wizard.controller import Wizard
from bot.slack.handlers.wizard.listeners import register_wizard_handlers
from bot.slack.outbound.button_screen import ButtonScreen
from bot.slack.outbound.card_sync import CardSync
from bot.slack.outbound.delivery import OutboxSender
from bot.slack.outbound.replies import build_replies
from bot.store.repositories.cards import MIN_UPDATE_INTERVAL_US
from tests.demo.slack.helpers import sim, until
from tests.slack.bot_helpers import app_on, attached, settings_of
from tests.slack.gear_action import GEAR, GearNodes
from tests.support.processors import make_processor

OPS = "C0OPS"
JsonObject = dict[str, Any]


class RunningListeners:
    """The tasks of an app's listeners. They go on after their acknowledgement, for example to open a form."""

    def __init__(self) -> None:
        self._tasks: set[asyncio.Task[Any] | None] = set()

    async def handle(self, **_request: object) -> None:
        """Bolt calls this in a listener's task, before the listener runs."""
        self._tasks.add(asyncio.current_task())

    async def finished(self) -> None:
        await until(lambda: all(task is None or task.done() for task in self._tasks))


@dataclass
class SlackHarness:
    """Drives the bot as Slack users would. Each action waits until its listener has finished.

    Attributes:
        clock_us: Advances by one microsecond per reading, however long the test takes.
        later_us: An offset that tests increase to skip ahead.
        glass: The group allowed to use break-glass.
    """

    server: LocalSlack
    engine: Engine
    pool: ThreadPoolExecutor
    later_us: int = 0
    rules: tuple[Rule, ...] = ()
    glass: str = ""
    channels: frozenset[str] = frozenset({OPS})
    nodes: GearNodes = field(default_factory=GearNodes)
    new_docket: Callable[..., store.SqlRequestRepository] = store.SqlRequestRepository
    new_judge: Callable[..., ApprovalService] = ApprovalService
    planted: Mapping[str, LocalHandler] = field(default_factory=dict)
    reading: ReadingTable = field(default_factory=ReadingTable)
    key: str | None = None
    ids: count[int] = field(default_factory=lambda: count(1))
    clock_us: count[int] = field(default_factory=lambda: count(now_us()))

    def __post_init__(self) -> None:
        slack, engine, now = self.server, self.engine, self.now_us
        self.listeners = RunningListeners()
        groups = {"ops": Group(usergroups=frozenset({"S0PVEOPS"})), "glass": Group(frozenset({"T0LOCAL/U0ALICE"}))}
        self.settings: SlackSettings = replace(settings_of(slack), groups=groups, channels=self.channels)
        self.directory = SlackDirectory(sync_client(self.settings), self.settings, now)
        actions = with_help({"gear": GEAR, NAME: ACTION, AUDIT.name: AUDIT, HISTORY.name: HISTORY})
        cluster = Cluster(ClusterName("pve-prod"), self.nodes, self.channels, executor=self.nodes)
        clusters = {cluster.name: cluster}

        def build_processor(history):
            return make_processor(clusters, actions, self.rules, history=history, local_handlers=self.planted)

        origin = Dependencies(now, self._new_id, self.new_docket, self.new_judge)
        config = _config(self.glass, self.reading, self.key)
        self.inbox = store.SqlInbox(engine, now, stamp=signing.build_row_mac(config))
        self.made = build_approval_services(config, engine, clusters, build_processor, self.directory, origin)
        self.requests, self.cards, handler = self.made.requests, self.made.cards, self.made.handler
        self.ledger, self.notices = store.SqlLedger(engine, now), self.made.notices
        self.inbox_worker = InboxWorker(handler, self.inbox, build_replies, lambda _event: None, self.pool)
        self.card_sync = self.new_card_sync()
        client = async_client(self.settings)
        screen = ButtonScreen(handler.buttons, self.requests, now).apply
        self.delivery = OutboxSender(store.SqlOutbox(engine), client, now, self.cards, self.made.make, screen=screen)

    def new_card_sync(self) -> CardSync:
        """Create a `CardSync` with empty caches, as after a restart."""
        client = async_client(self.settings)
        of = self.directory.language_of
        workflow = self.made.handler.workflow
        today = CurrentPolicyView(self.made.users.who, workflow).of
        return CardSync(
            self.cards,
            self.requests,
            client,
            self.now_us,
            buttons=self.made.handler.buttons,
            language_of=of,
            today=today,
            find_posted=store.SqlOutbox(self.engine).find_posted,
            name_approvers=self.made.name_approvers,
            has_access=lambda account, cluster: has_access(workflow, self.made.users.who(account), cluster),
        )

    def now_us(self) -> int:
        return next(self.clock_us) + self.later_us

    def _new_id(self) -> str:
        return f"req{next(self.ids)}"

    @asynccontextmanager
    async def open(
        self, transport: str = "socket", plant: Callable[[AsyncApp], object] = id
    ) -> AsyncIterator[AsyncApp]:
        """Connect the listeners to Slack. `plant` may register a listener ahead of the others."""
        app = app_on(self.server, transport)
        app.listener_runner.listener_start_handler = self.listeners  # type: ignore[assignment]  # same method
        plant(app)
        receiver = CommandReceiver(
            InboxRecorder(self.inbox, lambda: None, self.pool),
            self.now_us,
            record_s=60,
            language_of=self.directory.language_of,
            remembered_language_of=self.directory.remembered_language_of,
        )
        with_wizard = replace(
            self.made.handler.workflow, actions={**self.made.handler.workflow.actions, "wizard": WIZARD}
        )
        wizard = Wizard(app, receiver, self.made.ask, self.made.drafts, with_wizard, self.directory.who)
        editor = ConfEditor(app, receiver, self.made.handler.workflow, self.directory.who)
        snoozes = build_snooze_handler(self.made.handler.workflow, self.engine, self.now_us)
        filler = CommandFormHandler(app, receiver, self.made.handler.workflow, self.directory.who, snoozes)
        opens = (wizard.open, editor.open, filler.open)
        buttons = ButtonHandler(app, receiver, self.requests, self.directory.who, self.made.approvals, opens)
        forms = (wizard, editor, filler)
        register_button_handlers(replace(buttons, has_form=lambda line: any(form.has_form(line, "") for form in forms)))
        details = DryRunDetails(self.made.handler.workflow, self.directory.who, store.SqlOutbox(self.engine).dry_run)
        register_dry_run_handler(app, receiver, details)
        register_message_handlers(MessageHandler(app, receiver, self.directory.who))
        register_editor_handlers(editor)
        register_form_handlers(filler)
        register_wizard_handlers(wizard)
        register_command_handlers(app, receiver, editor.on_command, filler.on_command, wizard.on_command)
        async with attached(self.server, app, transport):
            yield app

    async def settle(self) -> None:
        """Let the listeners finish, process the inbox, sync the cards and drain the outbox."""
        await self.listeners.finished()
        await self.work()
        self.later_us += MIN_UPDATE_INTERVAL_US
        await self.card_sync.sync_due()
        await self.delivery.send_due()

    async def runs(self, id_: str = "req1") -> None:
        """Execute an approved request as the dispatcher would."""
        dispatcher = self.made.dispatcher
        assert isinstance(dispatcher, LocalDispatcher)
        await asyncio.to_thread(dispatcher.attempts.attempt, id_)
        await self.settle()

    async def work(self) -> None:
        """Process every command in the inbox."""
        while True:
            await asyncio.to_thread(self.inbox_worker.wake)
            working = set(self.inbox_worker._under_way)
            if not working:
                break
            await asyncio.to_thread(wait, working)

    async def asks(self, line: str = "gear turn", user: str = "U0ALICE", channel: str = OPS) -> str:
        """Type a command and return the ID of a pending request, or ""."""
        await self.send_command(line, user, channel)
        return next((one.id for one in self.requests.find({State.PENDING})), "")

    async def send_command(self, line: str, user: str = "U0ALICE", channel: str = OPS) -> str:
        """Type a command and return the private reply."""
        before = len(self.private_messages(user))
        asked = {"user": user, "channel": channel, "text": line, "wait_s": 0}
        await asyncio.to_thread(sim, self.server, "slash", asked)
        await self.settle()
        return "\n".join(self.private_messages(user)[before:])

    async def clicks(self, user: str, action: str, card: JsonObject | None = None, **more: Any) -> JsonObject:
        card = card or self.card()
        asked = {"user": user, "channel": card["channel"], "ts": card["ts"], "action_id": action, "wait_s": 0, **more}
        answer = dict(await asyncio.to_thread(sim, self.server, "click", asked))
        await self.listeners.finished()
        return answer

    async def told(self, user: str, action: str, card: JsonObject | None = None) -> str:
        """Click a button and return the private reply."""
        before = len(self.private_messages(user))
        await self.clicks(user, action, card)
        await self.settle()
        return "\n".join(self.private_messages(user)[before:])

    async def votes(self, user: str, action: str, card: JsonObject | None = None) -> bool:
        """Click a button. Return whether that recorded one vote, with the card as the only answer."""
        before = len(self.events(EventType.VOTE_RECORDED))
        reply = await self.told(user, action, card)
        return not reply and len(self.events(EventType.VOTE_RECORDED)) == before + 1

    async def immediate_reply(self, user: str, action: str) -> str:
        """Click a button and return the listener's immediate reply, without processing the inbox."""
        before = len(self.private_messages(user))
        await self.clicks(user, action)
        await until(lambda: len(self.private_messages(user)) > before)
        return "\n".join(self.private_messages(user)[before:])

    async def submits(self, user: str, values: JsonObject, view: JsonObject | None = None) -> JsonObject:
        view = view or await self.view(user)
        named = {name: {name: value} for name, value in values.items()}
        asked = {"user": user, "view_id": view["id"], "values": named}
        answer = dict(await asyncio.to_thread(sim, self.server, "submit", asked))
        await self.settle()
        return answer

    async def view(self, user: str) -> JsonObject:
        """Wait for the user's topmost modal and return it."""
        changes = self.server.workspace.changes

        def open_for() -> list[JsonObject]:
            views = self.server.sim.state()["views"]
            return [one for one in views if one["user"] == user and one.get("callback_id") != PLACEHOLDER]

        await asyncio.to_thread(self.server.run, changes.until(lambda: bool(open_for()), 60))
        return self.server.on_loop(open_for)[-1]

    def views(self, user: str) -> list[JsonObject]:
        return [one for one in self.state()["views"] if one["user"] == user]

    def state(self) -> JsonObject:
        return self.server.on_loop(self.server.sim.state)

    def messages(self, channel: str = OPS) -> list[JsonObject]:
        return [one for one in self.state()["messages"] if one["channel"] == channel]

    def card(self, channel: str = OPS) -> JsonObject:
        """Return the newest card in the channel."""
        return [one for one in self.messages(channel) if not one.get("thread_ts") and not one.get("ephemeral_to")][-1]

    def buttons(self, card: JsonObject | None = None) -> list[str]:
        blocks = (card or self.card())["blocks"]
        return [one["action_id"] for block in blocks if block["type"] == "actions" for one in block["elements"]]

    def ephemerals_on_loop(self, user: str) -> list[str]:
        """Return the user's ephemeral messages. Call this on the local Slack's loop."""
        return [one.text for one in self.server.workspace.messages if one.ephemeral_to == user]

    def private_messages(self, user: str) -> list[str]:
        direct = f"D0{user[2:]}"
        seen = self.state()["messages"]
        alone = [one for one in seen if one.get("ephemeral_to") == user]
        return [one["text"] for one in alone + [one for one in seen if one["channel"] == direct and not one["blocks"]]]

    def request(self, id_: str = "req1") -> Request:
        found = self.requests.get(id_)
        assert found is not None
        return found

    def events(self, *kinds: EventType) -> list[JsonObject]:
        rows = self.ledger.page()
        return [json.loads(row.body) for row in rows if not kinds or row.kind in kinds]

    def knows(self, user: str, **about: Any) -> None:
        """Change a user's attributes in Slack."""
        people = self.server.workspace.people
        self.server.on_loop(lambda: people.update({user: replace(people[user], **about)}))

    def channel(self, id_: str, **about: Any) -> None:
        channels = self.server.workspace.channels
        self.server.on_loop(lambda: channels.update({id_: replace(channels[id_], **about)}))

    def fault(self, name: str, *, on: bool = True, times: int = -1) -> None:
        self.server.on_loop(lambda: self.server.faults.switch(name, on=on, times=times))

    def end(self, state: str, id_: str = "req1") -> None:
        """Expire or supersede a request."""
        self.moves({"expired": Trigger.EXPIRE, "superseded": Trigger.SUPERSEDE}[state], id_)

    def lose(self, id_: str = "req1") -> None:
        """Move a request to the indeterminate state."""
        for move in (Trigger.APPROVE, Trigger.CLAIM, Trigger.LOSE):
            self.moves(move, id_)

    def moves(self, move: Trigger, id_: str = "req1", **fields: object) -> None:
        self.requests.change(
            id_, lambda _request, _at_us: RequestUpdate(moved=Transition(move, verbatim(move), fields))
        )


def _config(glass: str, reading: ReadingTable, key: str | None) -> Config:
    """Build the minimal configuration for approvals. Only `key` refers to a file."""
    broken = BreakGlassTable(group=glass, channel="C0GENERAL") if glass else None
    return Config.model_construct(
        slack=SlackTable(bot_token="env:NONE"),
        clusters={},
        people={},
        groups={},
        break_glass=broken,
        audit=AuditTable(reading=reading, key=key),
    )
