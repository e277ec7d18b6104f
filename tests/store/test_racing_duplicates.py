"""Two replicas that receive the same command store one request, on either database."""

from concurrent.futures import ThreadPoolExecutor
from threading import Barrier

import pytest

from bot.approvals.request import OPEN
from bot.services.command_handler import CommandHandler
from bot.services.inbox_worker import InboxWorker
from bot.slack.outbound.replies import build_replies
from bot.store import SqlInbox, SqlOutbox
from tests.services.waits.duplicates_helpers import REBOOT, command
from tests.services.waits.harness import site as site  # noqa: PLC0414 - a fixture
from tests.support.builders import ALICE, BOB

pytestmark = pytest.mark.integration


def test_racing_replicas_store_one_request(site, monkeypatch):
    both_planned, handle = Barrier(2), CommandHandler.handle

    def handle_together(*args):
        handled = handle(*args)
        both_planned.wait(60)
        return handled

    monkeypatch.setattr(CommandHandler, "handle", handle_together)
    with ThreadPoolExecutor(2) as pool:
        for user in (ALICE, BOB):
            inbox = SqlInbox(site.engine, site.clock)
            inbox.put(command(site, REBOOT, user))
            InboxWorker(site.new_bot().handler, inbox, build_replies, lambda _event: None, pool).wake()
    (request,) = site.bot.requests.find(OPEN)
    replies = [str(message.payload) for message in SqlOutbox(site.engine).due(9, now_us=site.clock())]
    assert any("Already requested" in text and request.id in text for text in replies)
