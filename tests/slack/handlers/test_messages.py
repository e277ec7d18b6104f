"""A message is stored before it is acknowledged, over Socket Mode and HTTP."""

import asyncio
from contextlib import asynccontextmanager

from bot.core.i18n import UserError, verbatim
from bot.demo.slack.people import PARTNER
from bot.services.clock import now_us
from bot.slack.handlers.listeners import register_command_handlers
from bot.slack.handlers.messages import MessageHandler, register_message_handlers
from bot.store import SqlInbox
from bot.store.db.errors import StorageError
from tests.demo.slack.helpers import until
from tests.slack.bot_helpers import BlockingInbox, app_on, attached, delivered, make_receiver
from tests.slack.message_events import MENTION, message_event


class FullInbox:
    def put(self, *_commands):
        raise StorageError(verbatim("The disk is full"))


def fail_lookup(_account):
    raise UserError(verbatim("Slack is down"))


@asynccontextmanager
async def listening(slack, receiver, transport):
    app = app_on(slack, transport)
    register_message_handlers(MessageHandler(app, receiver, fail_lookup))
    register_command_handlers(app, receiver)
    async with attached(slack, app, transport):
        yield


async def test_message_is_acknowledged_only_once_it_is_stored(local_slack, engine, threads, transport):
    inbox = BlockingInbox(SqlInbox(engine, now_us))
    async with listening(local_slack, make_receiver(inbox, threads), transport):
        body = message_event("U0ALICE", "C0OPS", f"{MENTION} status")
        ack = asyncio.create_task(delivered(local_slack, "events_api", body))
        await until(inbox.reached.is_set)
        other = await delivered(local_slack, "events_api", message_event("U0ALICE", "C0OPS", "", bot_id="B1"))
        is_early = ack.done()
        inbox.gate.set()
        assert (other.error, is_early, (await ack).error) == (None, False, None)
    assert [command.line for command in inbox.take(9, now_us=now_us())] == ["status"]


async def test_author_is_told_if_the_message_cannot_be_stored(local_slack, threads, transport):
    async with listening(local_slack, make_receiver(FullInbox(), threads), transport):
        ack = await delivered(local_slack, "events_api", message_event("U0ALICE", "C0OPS", f"{MENTION} status"))
        await until(lambda: local_slack.workspace.messages)
    (notice,) = local_slack.workspace.messages
    assert (ack.error, notice.text, notice.ephemeral_to) == (None, "The disk is full", "U0ALICE")


async def test_author_who_may_be_external_is_left_to_a_retry_if_the_lookup_fails(
    local_slack, engine, threads, transport
):
    inbox = SqlInbox(engine, now_us)
    async with listening(local_slack, make_receiver(inbox, threads), transport):
        body = message_event("U0ERIN", "C0PARTNER", f"{MENTION} status", user_team=PARTNER)
        ack = await delivered(local_slack, "events_api", body)
    assert ack.error
    assert inbox.take(9, now_us=now_us()) == []
