"""Whatever may have been recorded is never answered with "nothing was done"."""

import asyncio
import json

import pytest
from slack_bolt.request.async_request import AsyncBoltRequest

from bot.core.i18n import verbatim
from bot.core.progress import MAY_STILL_RUN
from bot.services.clock import now_us
from bot.slack.handlers.listeners import register_command_handlers
from bot.slack.handlers.messages import MessageHandler, register_message_handlers
from bot.slack.views.modals import render_error_modal
from bot.store import SqlInbox
from bot.store.db.errors import StorageError
from tests.demo.slack.helpers import until
from tests.slack.bot_helpers import SLASH, AliceDirectory, BlockingInbox, app_on, make_receiver
from tests.slack.message_events import MENTION, message_event

UNCONFIRMED = MAY_STILL_RUN.render("en")
FORM = {"type": "view_submission", "user": {"id": "U0ALICE"}, "view": {"type": "modal", "callback_id": "form/approve"}}


class BusyInbox:
    def put(self, *_commands):
        raise StorageError(verbatim("Not recorded, so nothing was done"))


def listen(slack, receiver):
    app = app_on(slack)
    register_message_handlers(MessageHandler(app, receiver, AliceDirectory().who))
    register_command_handlers(app, receiver)
    return app


async def dispatch(app, body, headers=None):
    return await app.async_dispatch(AsyncBoltRequest(body=body, headers=headers, mode="socket_mode"))


@pytest.mark.parametrize(("body", "lines"), [(SLASH, ["help"]), (FORM, [])])
async def test_listener_that_outlasts_bolts_wait_may_still_run(local_slack, engine, threads, body, lines):
    inbox = SqlInbox(engine, now_us)
    app = listen(local_slack, make_receiver(inbox, threads, record_s=60))
    for listener in app._async_listeners:
        listener.ack_timeout = -1  # as after a stall of the whole process
    tasks = asyncio.all_tasks()
    ack = await dispatch(app, body)
    await asyncio.wait(asyncio.all_tasks() - tasks)
    assert UNCONFIRMED in ack.body
    assert "nothing was done" not in ack.body.lower()
    assert [command.line for command in inbox.take(9, now_us=now_us())] == lines


async def test_slow_recording_of_a_message_may_still_run(local_slack, engine, threads):
    inbox = BlockingInbox(SqlInbox(engine, now_us))
    app = listen(local_slack, make_receiver(inbox, threads, record_s=0.01))
    await dispatch(app, message_event("U0ALICE", "C0OPS", f"{MENTION} status"))
    inbox.gate.set()
    await until(lambda: local_slack.workspace.messages)
    assert [notice.text for notice in local_slack.workspace.messages] == [UNCONFIRMED]


@pytest.mark.parametrize(("attempt", "is_certain"), [("0", True), ("1", False)])
async def test_failure_of_a_retry_says_nothing_about_the_first_delivery(local_slack, threads, attempt, is_certain):
    app = listen(local_slack, make_receiver(BusyInbox(), threads, record_s=60))
    await dispatch(app, message_event("U0ALICE", "C0OPS", f"{MENTION} status"), {"x-slack-retry-num": attempt})
    await until(lambda: local_slack.workspace.messages)
    assert ("nothing was done" in local_slack.workspace.messages[0].text) is is_certain


@pytest.mark.parametrize(("language", "denial"), [("en", "Nothing was done"), ("fr", "Aucune action")])
def test_title_of_the_modal_does_not_deny_it_either(language, denial):
    assert denial in json.dumps(render_error_modal(verbatim("no"), language))
    assert denial not in json.dumps(render_error_modal(MAY_STILL_RUN, language))
