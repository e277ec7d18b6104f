"""The bot as `serve` builds it from the config that `init` writes, driven one Slack payload at a time."""

import asyncio
import json
from concurrent.futures import wait
from contextlib import ExitStack, asynccontextmanager, contextmanager
from dataclasses import dataclass, field, replace
from itertools import count
from types import SimpleNamespace
from unittest.mock import patch

from slack_bolt.async_app import AsyncApp
from slack_bolt.request.async_request import AsyncBoltRequest

from bot import store
from bot.app import container
from bot.app.factories import base, configuration, database
from bot.app.web.reloadable import ReloadableApp
from bot.approvals.repository import RequestUpdate
from bot.approvals.request import State, Transition
from bot.cli.init import template
from bot.config.loader import database_url
from bot.core.i18n import verbatim
from bot.core.plan import Host
from bot.core.wording.slash_command import slash_command
from bot.demo.cluster.simulated import SimulatedCluster, pve_new
from bot.demo.slack.people import BOT_USER, Channel, Person
from bot.demo.slack.server import LocalSlack
from bot.services.clock import now_us
from tests.support.secured_config import AUDIT_KEY
from tests.support.simulated_nodes import SimulatedNodes

CHANNEL, ELSEWHERE = "C0PROD", "C0GENERAL"
OPERATOR, OTHER_OPERATOR = "U0ALICE", "U0OLIVE"  # the second is not in the channel
READER = "U0CAROL"  # only in the channel
OUTSIDER = "U0NORA"  # a full member of the workspace, and no more
GUEST, EXTERNAL, DEACTIVATED = "U0DAVE", "U0ERIN", "U0FRANK"  # all in the channel, and listed as operators
_OPERATORS = [f"T0LOCAL/{user}" for user in (OPERATOR, OTHER_OPERATOR, GUEST, EXTERNAL, DEACTIVATED)]
_LOOKUPS = ("auth.", "users.", "usergroups.", "conversations.")
_REGISTRATIONS = ("action", "view", "view_closed", "options", "event", "command", "shortcut")


def _host(node):
    return Host(f"root@{node}:22", "SHA256:key")


def init_config(slack, extra=""):
    """Return what `init` writes for one cluster, with its channel and operators. `extra` follows the cluster's keys."""
    nodes = "\n".join(f'{{ name = "{node}", host = "127.0.0.1", port = 9 }},' for node in ("pve01", "pve02", "pve03"))
    text = template.render("pve-prod", nodes).replace(template.SLACK_URL, f"{slack.url}/api/")
    text = text.replace("people = []", f"people = {json.dumps(_OPERATORS)}")
    return text.replace("channels = []", f'channels = ["{CHANNEL}"]') + extra


@dataclass(repr=False)  # asyncio formats the result of a fixture, and this one is huge
class PrivateBot:
    """`registered` holds the kind and the ID or pattern of each listener."""

    slack: LocalSlack
    parts: container.Container = None
    app: AsyncApp = None
    registered: list = field(default_factory=list)
    numbers: count = field(default_factory=lambda: count(1))

    async def send(self, body):
        """Return everything that the bot sends to Slack because of the payload, including the acknowledgement."""
        calls = self.slack.web_api.calls
        before, posted = len(calls), len(self.slack.workspace.messages)
        tasks = asyncio.all_tasks()
        ack = await self.app.async_dispatch(AsyncBoltRequest(body=body, mode="socket_mode"))
        if begun := asyncio.all_tasks() - tasks:
            await asyncio.wait(begun)
        await asyncio.to_thread(self.parts.inbox_worker.wake)
        await asyncio.to_thread(wait, set(self.parts.inbox_worker._under_way))
        await self.parts.card_sync.sync_due()
        await self.parts.delivery.send_due()
        sent = [call for call in calls[before:] if not call[0].startswith(_LOOKUPS)]
        replies = [message.text for message in self.slack.workspace.messages[posted:]]  # also through a response_url
        return json.dumps([ack.body, sent, replies], ensure_ascii=False)

    async def type(self, user, line, channel=CHANNEL):
        body = {"command": slash_command(), "text": line, "team_id": "T0LOCAL", "user_id": user, "channel_id": channel}
        return await self.send(body | {"response_url": "", "trigger_id": self._trigger(user)})

    def press(self, user, action_id, value, **more):
        number = next(self.numbers)
        action = {"action_id": action_id, "block_id": "b", "action_ts": f"{number}00.1", "value": value}
        place = {"container": {"type": "message", "message_ts": "1.1"}, "channel": {"id": CHANNEL}}
        return self.interaction(user, "block_actions", actions=[action], **place, **more)

    def view(self, callback_id, metadata, values):
        state = {"values": {name: {name: value} for name, value in values.items()}}
        blocks = [{"type": "input", "block_id": name} for name in values]
        names = {"id": f"V{next(self.numbers)}", "hash": "h", "type": "modal", "callback_id": callback_id}
        return names | {"private_metadata": metadata, "state": state, "blocks": blocks}

    def interaction(self, user, kind, **more):
        who = {"team": {"id": "T0LOCAL"}, "user": {"id": user, "team_id": "T0LOCAL"}}
        return {"type": kind, "api_app_id": "A0PVEBOT", "trigger_id": self._trigger(user), **who, **more}

    def _trigger(self, user):
        return self.slack.on_loop(lambda: self.slack.workspace.new_trigger(user))

    async def request(self, line):
        """Have the operator request a change, and return it."""
        reply = await self.type(OPERATOR, line)
        pending = self.parts.services.requests.find({State.PENDING})
        assert pending, reply
        return pending[0]

    def update(self, request, trigger=None, **changes):
        update = RequestUpdate(moved=Transition(trigger, verbatim("because")) if trigger else None, **changes)
        return self.parts.services.requests.change(request.id, lambda _request, _at_us: update)

    def make_public(self, channel):
        channels = self.slack.workspace.channels
        channels[channel] = replace(channels[channel], is_private=False)

    def lookups(self, method):
        return [arguments for name, arguments in self.slack.web_api.calls if name == method]


def _add_people(workspace):
    for id_ in (OUTSIDER, OTHER_OPERATOR):
        workspace.people[id_] = Person(id_, id_[2:].lower(), id_[2:].title())
    members = frozenset({OPERATOR, READER, GUEST, EXTERNAL, DEACTIVATED, BOT_USER})
    workspace.channels[CHANNEL] = Channel(CHANNEL, "prod", members, is_private=True)
    general = workspace.channels[ELSEWHERE]
    # Private too, so that it gives access to a second cluster whose channel it is.
    others = general.members | {OUTSIDER, OTHER_OPERATOR}
    workspace.channels[ELSEWHERE] = replace(general, members=others, is_private=True)


@asynccontextmanager
async def open_bot(slack, folder, text):
    """Build the bot without starting its background tasks. Its nodes are simulated in this process."""
    slack.on_loop(lambda: _add_people(slack.workspace))
    files = {"bot_token": slack.bot_token, "app_token": slack.app_token, "audit.key": AUDIT_KEY, "config.toml": text}
    for name, content in files.items():
        (folder / name).write_text(content)
    (folder / "checkpoints.jsonl").touch()
    config = configuration.load_config(folder / "config.toml")
    database.upgrade(config)
    bot = PrivateBot(slack)
    real_clusters, real_app = base.open_clusters, container.new_app

    @contextmanager
    def simulated_clusters(*arguments):
        executor = SimpleNamespace(host=_host, trusted_host=_host)
        with real_clusters(*arguments) as clusters:
            yield {
                name: replace(cluster, nodes=SimulatedNodes(_simulate(name)), executor=executor, cache=None)
                for name, cluster in clusters.items()
            }

    def recording_app(*arguments):
        bot.app = real_app(*arguments)
        for kind in _REGISTRATIONS:
            setattr(bot.app, kind, _record(bot.registered, kind, getattr(bot.app, kind)))
        return bot.app

    with ExitStack() as stack:
        engine = store.open_engine(database_url(config))
        stack.callback(engine.dispose)
        resources = container.SharedResources(engine, store.SqlInbox(engine, now_us), ReloadableApp())
        with patch.object(base, "open_clusters", simulated_clusters), patch.object(container, "new_app", recording_app):
            bot.parts = container.build_container(config, resources, stack)
        yield bot


def _simulate(name):
    return SimulatedCluster() if name == "pve-prod" else SimulatedCluster(pve_new())


def _record(registered, kind, register):
    def record(id_, **options):
        registered.append((kind, id_))
        return register(id_, **options)

    return record
