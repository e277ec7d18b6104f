"""The `corosync edit` modal: loading the file, submitting it and showing errors."""

import asyncio
import json
from collections.abc import AsyncIterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import asynccontextmanager
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import pytest
from sqlalchemy import Engine

from bot.actions import load_actions
from bot.actions.corosync.conf_change import ReplaceArgs
from bot.approvals.messages import InboundCommand
from bot.cluster.conf.packed import MAX_CONF_LENGTH
from bot.commands.cluster import Cluster
from bot.commands.replies.help import with_help
from bot.commands.syntax.parser import parse
from bot.core.identity import Account, MembershipStatus, User
from bot.core.names import ClusterName
from bot.demo.slack.server import LocalSlack
from bot.services.clock import now_us
from bot.slack.handlers.commands import CommandReceiver
from bot.slack.handlers.conf_editor import CALLBACK_ID, CONF, REASON, ConfEditor, register_editor_handlers
from bot.slack.handlers.listeners import register_command_handlers
from bot.slack.handlers.recorder import InboxRecorder
from bot.slack.views.block_kit import COMMAND_ACTION_ID
from bot.store import SqlInbox
from tests.demo.slack.helpers import BUTTON, Person, call, sim, until
from tests.slack.bot_helpers import app_on, attached, delivered, running_bot
from tests.slack.harness import RunningListeners
from tests.support.healthy_cluster import HealthyNodes
from tests.support.processors import make_processor

ACTIONS = with_help(load_actions())
NAME = ClusterName("pve-lab")


@dataclass
class EditorHarness:
    """The editor's listeners with a user, simulated nodes and an inbox."""

    slack: LocalSlack
    inbox: SqlInbox
    threads: ThreadPoolExecutor
    nodes: HealthyNodes = field(default_factory=HealthyNodes)
    standing: MembershipStatus = MembershipStatus.MEMBER

    @asynccontextmanager
    async def open(self) -> AsyncIterator[None]:
        app = app_on(self.slack)
        receiver = CommandReceiver(InboxRecorder(self.inbox, lambda: None, self.threads), now_us)
        processor = make_processor({NAME: Cluster(NAME, self.nodes, frozenset({"C0OPS"}))}, ACTIONS)
        editor = ConfEditor(app, receiver, processor, self.who)
        register_editor_handlers(editor)
        register_command_handlers(app, receiver, editor.on_command)
        app.listener_runner.listener_start_handler = listeners = RunningListeners()
        async with attached(self.slack, app, "socket"):
            yield
            await listeners.finished()

    def who(self, account: Account) -> User:
        return User(account, account.user, account.user, self.standing, "en")

    async def edits(self, line: str = "corosync edit") -> dict[str, Any]:
        """Open the editor and return its view once the nodes have answered."""
        await asyncio.to_thread(
            sim, self.slack, "slash", {"user": "U0ALICE", "channel": "C0OPS", "text": line, "wait_s": 0}
        )
        changes = self.slack.workspace.changes
        await asyncio.to_thread(
            self.slack.run, changes.until(lambda: any("Reading corosync.conf" not in str(v) for v in self._views()), 60)
        )
        return self.slack.on_loop(self._views)[-1]

    async def sends(self, view: dict[str, Any], conf: str, reason: str = "") -> dict[str, Any]:
        values = {CONF: {CONF: conf}, REASON: {REASON: reason}}
        asked = {"user": "U0ALICE", "view_id": view["id"], "values": values}
        return dict(await asyncio.to_thread(sim, self.slack, "submit", asked))

    def taken(self) -> list[InboundCommand]:
        return self.inbox.take(10, now_us=now_us())

    def _views(self) -> list[dict[str, Any]]:
        return [one for one in self.slack.sim.state()["views"] if one["user"] == "U0ALICE"]


@pytest.fixture
def editor_harness(local_slack: LocalSlack, engine: Engine, threads: ThreadPoolExecutor) -> EditorHarness:
    return EditorHarness(local_slack, SqlInbox(engine, now_us), threads)


def file_in(view: dict[str, Any]) -> str:
    return next(str(block["element"]["initial_value"]) for block in view["blocks"] if block.get("block_id") == CONF)


async def test_editor_shows_file_and_submits_a_command(editor_harness: EditorHarness) -> None:
    async with editor_harness.open():
        view = await editor_harness.edits()
        conf = file_in(view)
        assert "cluster_name: pve-lab" in conf
        await editor_harness.sends(
            view, conf.replace("link_mode: passive", "link_mode: passive\n  token: 5000"), "we're slow"
        )
    opened, sent = editor_harness.taken()
    assert opened.line == "corosync edit"
    command = parse(sent.line, ACTIONS)
    assert isinstance(command.args, ReplaceArgs)
    assert "token: 5000" in command.args.text.text
    assert (command.cluster, command.reason, sent.channel) == (NAME, "we're slow", "C0OPS")
    assert command.args.objection(conf) is None
    assert command.args.objection(conf + "#") is not None


async def test_duplicate_submission_is_recorded_once(editor_harness: EditorHarness) -> None:
    async with editor_harness.open():
        await editor_harness.edits()
        for _ in range(2):
            await delivered(editor_harness.slack, "interactive", submission("totem {\n}\n"))
    assert len(editor_harness.taken()) == 2, "the command, and the form"


def submission(conf: str, **more: Any) -> dict[str, Any]:
    about = {"cluster": "pve-lab", "since": "0" * 40, "channel": "C0OPS"} | more
    view = {
        "id": "V1",
        "hash": "h",
        "type": "modal",
        "callback_id": CALLBACK_ID,
        "private_metadata": json.dumps(about),
        "state": {"values": {CONF: {CONF: {"value": conf}}}},
    }
    return {
        "type": "view_submission",
        "team": {"id": "T0LOCAL"},
        "user": {"id": "U0ALICE", "team_id": "T0LOCAL"},
        "api_app_id": "A0PVEBOT",
        "trigger_id": "1.2.3",
        "view": view,
    }


@pytest.mark.parametrize(
    ("conf", "why"),
    [
        ("#" * (MAX_CONF_LENGTH + 1), "corosync set KEY=VALUE"),
        ("".join(chr(0x4E00 + n * 37 % 20_000) for n in range(1000)), "too large for one command"),
        ("totem {\u202e\n}\n", "invisible"),
    ],
)
async def test_unsendable_content_shows_field_error(editor_harness: EditorHarness, conf: str, why: str) -> None:
    async with editor_harness.open():
        ack = await delivered(editor_harness.slack, "interactive", submission(conf))
    assert why in str(ack.body)
    assert "'errors'" in str(ack.body)
    assert editor_harness.taken() == []


async def test_invalid_form_metadata_is_refused_and_not_recorded(editor_harness: EditorHarness) -> None:
    async with editor_harness.open():
        for strange in (submission("x", surprise=1), submission("x", cluster=3), submission("x", cluster="a b")):
            ack = await delivered(editor_harness.slack, "interactive", strange)
            assert "nothing was done" in str(ack.body) or "errors" in str(ack.body)
    assert editor_harness.taken() == []


async def test_unauthorized_user_sees_no_file(editor_harness: EditorHarness) -> None:
    editor_harness.standing = MembershipStatus.GUEST
    async with editor_harness.open():
        view = await editor_harness.edits()
    assert "only full members" in str(view)
    assert "cluster_name" not in str(view)


async def test_editor_reports_when_no_node_answers(editor_harness: EditorHarness) -> None:
    editor_harness.nodes = HealthyNodes(silent=frozenset({"pve01", "pve02", "pve03"}))
    async with editor_harness.open():
        view = await editor_harness.edits()
    assert "not in a cluster or do not respond" in str(view)


async def test_finding_button_opens_editor(tmp_path: Path, local_slack: LocalSlack) -> None:
    """The bot's nodes are unreachable, so the modal shows an error instead of the file."""
    button = BUTTON | {"action_id": COMMAND_ACTION_ID, "value": "corosync edit --cluster pve-prod"}
    blocks = [{"type": "actions", "elements": [button]}]
    async with running_bot(tmp_path, local_slack):
        found = await call(local_slack, "chat.postMessage", channel="C0OPS", text="a flaw", blocks=blocks)
        await asyncio.to_thread(Person(local_slack).clicks, COMMAND_ACTION_ID, ts=found["ts"], wait_s=0)
        await until(lambda: "not in a cluster or do not respond" in str(local_slack.sim.state()["views"]))


async def test_other_commands_open_nothing(editor_harness: EditorHarness) -> None:
    async with editor_harness.open():
        for line in ("corosync show", "corosync edit now", "corosync", "help corosync"):
            await asyncio.to_thread(
                sim, editor_harness.slack, "slash", {"user": "U0ALICE", "channel": "C0OPS", "text": line, "wait_s": 0}
            )
    assert editor_harness.slack.on_loop(editor_harness._views) == []
