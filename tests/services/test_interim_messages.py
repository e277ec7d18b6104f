"""Preliminary results and working notices, from the inbox worker to the outbox."""

import json
import sys
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from dataclasses import replace
from queue import Queue
from threading import Event
from unittest.mock import Mock

import pytest

from bot.actions import load_actions
from bot.cli import progress as terminal
from bot.commands.reads.gather import FactCollector
from bot.commands.result import Response
from bot.core import progress
from bot.core.action import RemoteCommand
from bot.demo.cluster.model.state import ClusterState, Layout, Power
from bot.demo.cluster.simulated import SimulatedCluster
from bot.services import interim_messages, read_tracker
from bot.services.inbox_worker import InboxWorker
from bot.services.interim_messages import InterimMessages
from bot.slack.outbound.replies import build_replies
from bot.store import SqlInbox, SqlOutbox
from tests.conftest import NOON_US, noon_us
from tests.connectors.ssh.sshd import until
from tests.services.inbox_worker_helpers import ALICE, People, ask
from tests.support.command_handlers import read_only_handler
from tests.support.processors import make_processor
from tests.support.simulated_nodes import SimulatedNodes

WAIT_S = 30


class HungNodes(SimulatedNodes):
    def __init__(self):
        super().__init__(SimulatedCluster(ClusterState(Layout())))
        self.hung, self.released = {"pve01"}, Event()

    def ask(self, calls):
        if any(call.node in self.hung for call in calls):
            assert self.released.wait(WAIT_S)
        return super().ask(calls)


class Bot:
    def __init__(self, engine):
        self.nodes, self.outbox, self.sent, self.pool = HungNodes(), SqlOutbox(engine), Queue(), ThreadPoolExecutor(1)
        self.workflow = make_processor({"pve-prod": self.nodes.as_cluster()}, load_actions())
        handler, inbox = read_only_handler(self.workflow, People(), noon_us), SqlInbox(engine, noon_us)
        self.inbox_worker = InboxWorker(
            handler, inbox, build_replies, lambda _event: None, self.pool, send_progress=self.send
        )

    def send(self, messages):
        self.outbox.put(messages)
        self.sent.put(*messages)

    def first_message(self, asked):
        self.inbox_worker.inbox.put(asked)
        self.inbox_worker.wake()
        return self.sent.get(timeout=WAIT_S)

    def finish(self):
        self.nodes.released.set()
        self.pool.shutdown()

    def due(self):
        return self.outbox.due(9, now_us=NOON_US)


@pytest.fixture
def bot(engine, monkeypatch):
    monkeypatch.setattr(interim_messages, "PRELIMINARY_AFTER_S", 0)
    monkeypatch.setattr(interim_messages, "POLL_S", 0.01)
    monkeypatch.setattr(progress, "WORKING_AFTER_S", 0)
    monkeypatch.setattr(read_tracker, "QUIET_S", WAIT_S)
    bot = Bot(engine)
    yield bot
    bot.finish()
    bot.nodes.cluster.close()


@pytest.fixture
def preliminary(monkeypatch):
    """Allow the preliminary result as soon as only one node is pending, however busy the machine is."""
    original = read_tracker.ReadTracker.preliminary_answer
    monkeypatch.setattr(progress, "WORKING_AFTER_S", WAIT_S)
    monkeypatch.setattr(read_tracker, "QUIET_S", 0)
    monkeypatch.setattr(
        read_tracker.ReadTracker, "preliminary_answer", lambda self: original(self) if len(self._pending) == 1 else None
    )


def shown(message):
    return json.dumps(message.payload["blocks"], ensure_ascii=False)


@pytest.mark.parametrize(
    ("line", "node", "power", "observed", "mentions"),
    [
        ("status", "pve01", Power.HANG, "4/5 votes", 2),
        ("status", "pve03", Power.ON, "5/5 votes", 2),
        ("nodes", "pve01", Power.HANG, "8.4.1", 2),
        ("diagnose", "pve01", Power.HANG, "pveproxy-ssl.pem", 1),
    ],
)
def test_a_hung_node_is_only_called_pending(bot, preliminary, line, node, power, observed, mentions):
    bot.nodes.hung = {node}
    bot.nodes.cluster.power(node, power)
    text = shown(bot.first_message(ask(line)))
    assert observed in text
    assert text.count(node) == text.count(f"Pending: {node}") + text.count(f"{node} ⏳ pending") == mentions
    assert "offline" not in text
    assert '"button"' not in text
    bot.finish()
    assert "Pending" not in shown(*bot.due())
    reads = len(bot.nodes.asked)
    assert len(bot.workflow.process(line, People().who(ALICE)).outputs) == reads


def test_a_change_is_never_answered_from_some_of_its_facts(bot):
    bot.nodes.hung = set()
    assert bot.workflow.process("expected 3", People().who(ALICE), track=lambda *_: pytest.fail("tracked")).outputs


def test_without_any_answer_there_is_only_a_notice(bot, monkeypatch):
    monkeypatch.setattr(read_tracker, "QUIET_S", 0)
    bot.nodes.hung = set(bot.nodes.names)
    assert progress.WORKING.en in shown(bot.first_message(ask("status")))


def test_a_form_and_a_command_queued_behind_it_both_get_a_notice(bot):
    form = bot.first_message(replace(ask("expected 3", "form/1"), reply_url=""))
    queued = bot.first_message(ask("status", "command/2"))
    assert (form.way, queued.way) == ("ephemeral", "response")
    assert all(progress.WORKING.en in shown(message) for message in (form, queued))


@pytest.mark.parametrize(("key", "replaces"), [("command/1", True), ("ask/1", False), ("turn/1", True)])
def test_the_answer_follows_a_notice_in_flight_and_keeps_a_buttons_message(bot, key, replaces):
    bot.first_message(replace(ask("status", key), replaces=key == "turn/1"))
    [notice] = bot.due()
    assert not notice.payload.get("replace_original")
    bot.finish()
    assert bot.due() == []
    bot.outbox.sent(notice, now_us=NOON_US)
    [answer] = bot.due()
    assert answer.payload.get("replace_original", False) is replaces


def test_a_notice_that_waits_for_a_retry_does_not_delay_the_answer(bot):
    bot.first_message(ask("status"))
    bot.outbox.later(*bot.due(), due_us=2 * NOON_US, why="503")
    bot.finish()
    assert "has quorum" in shown(*bot.due())


def test_nothing_is_sent_if_the_command_ends_while_the_notice_is_written():
    sent = []
    messages = InterimMessages(ask("status"), lambda _answer, _asked: messages.close(), sent.append)
    messages.notify(progress.WORKING)
    assert sent == []


@pytest.mark.parametrize("is_terminal", [True, False])
def test_the_shell_gets_the_notice_only_on_a_terminal(monkeypatch, is_terminal):
    notified = Event()
    monkeypatch.setattr(terminal, "NOTICE_AFTER_S", 0)
    monkeypatch.setattr(terminal, "print_stderr", lambda _line: notified.set())
    monkeypatch.setattr(sys.stderr, "isatty", lambda: is_terminal)
    with terminal.notice_if_slow():
        assert notified.wait(WAIT_S if is_terminal else 0.05) is is_terminal


def test_the_notice_is_still_sent_if_the_preliminary_result_fails(bot, monkeypatch):
    monkeypatch.setattr(read_tracker.ReadTracker, "preliminary_answer", Mock(side_effect=KeyError("pve01")))
    sent = Queue()
    with closing(InterimMessages(ask("status"), lambda answer, _asked: answer.message, sent.put)) as messages:
        messages.track(FactCollector(bot.nodes), Mock())
        messages.start(0)
        assert sent.get(timeout=5) == progress.WORKING


def test_unchanged_outputs_are_evaluated_only_once(bot, monkeypatch):
    monkeypatch.setattr(read_tracker, "QUIET_S", 0)
    respond = Mock(return_value=Response("status", refusal=read_tracker.NOT_YET))
    tracker = read_tracker.ReadTracker(FactCollector(bot.nodes), respond)
    bot.pool.submit(tracker.ask, [RemoteCommand(node, ("true",)) for node in ("pve01", "pve02")])
    until(lambda: tracker.preliminary_answer() is None and respond.called, WAIT_S)
    assert tracker.preliminary_answer() is None
    assert respond.call_count == 1
