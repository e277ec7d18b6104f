"""A delegate's Home tab and `requests` load only their team's requests, and judge those as they are stored."""

import asyncio
import re
import threading

import pytest

from bot.services import requests_command
from bot.store.repositories import requests as stored_requests
from tests.slack.action_probes import home, search
from tests.slack.delegates.helpers import DELEGATE, TEAMMATE, ask, open_delegated_bot, request
from tests.slack.private_bot import OPERATOR, OTHER_OPERATOR
from tests.support.deadlines import scaled

# The second team shares the pool dev, and has the pool finance to itself.
SECOND_TEAM = f"""
[groups.books]
people = ["T0LOCAL/{OTHER_OPERATOR}"]

[[delegation]]
groups = ["books"]
pools = ["finance"]
actions = ["guest reboot", "guest shutdown"]
"""
SHARED = '[[delegation]]\ngroups = ["books", "devs"]\npools = ["dev"]\nactions = ["guest reboot"]\n'


@pytest.fixture
def loaded(monkeypatch):
    """The IDs of the requests that are read from the database."""
    ids = []
    load = stored_requests.load_request

    def record(connection, id_, **options):
        ids.append(id_)
        return load(connection, id_, **options)

    monkeypatch.setattr(stored_requests, "load_request", record)
    return ids


async def test_other_groups_requests_are_not_loaded(local_slack, tmp_path, loaded):
    async with open_delegated_bot(local_slack, tmp_path, SECOND_TEAM) as bot:
        own = await request(bot, "guest reboot 100", TEAMMATE)
        await request(bot, "guest reboot 7711", OPERATOR)
        await request(bot, "guest shutdown 7711", OTHER_OPERATOR)
        loaded.clear()
        assert own.id in await ask(bot, "requests")
        assert own.id in await bot.send(home(bot, DELEGATE, None))
        assert set(loaded) == {own.id}


async def test_a_sharing_groups_other_requests_take_no_place_in_the_list(local_slack, tmp_path, monkeypatch):
    monkeypatch.setattr(requests_command, "MAX_LISTED", 1)
    async with open_delegated_bot(local_slack, tmp_path, SECOND_TEAM + SHARED) as bot:
        shared = await request(bot, "guest reboot 100", OTHER_OPERATOR)
        for line in ("guest reboot 7711", "guest shutdown 7711"):
            await request(bot, line, OTHER_OPERATOR)
        listing = await ask(bot, "requests")
        assert shared.id in listing
        assert set(re.findall(r"Open requests: (\S+?)\b", listing)) == {"1"}


async def test_home_offers_a_request_whose_view_differs_from_its_plan(local_slack, tmp_path):
    async with open_delegated_bot(local_slack, tmp_path) as bot:
        pending = await request(bot, 'guest reboot 102 --reason "ticket 4711"', TEAMMATE)
        tab = await bot.send(home(bot, DELEGATE, None))
        assert f"{pending.id} {pending.plan_hash}" in tab
        assert "No requests need" not in tab


async def test_a_search_leaves_no_thread(local_slack, tmp_path):
    """Each reload builds another search."""
    async with open_delegated_bot(local_slack, tmp_path) as bot:
        await bot.send(search(bot, DELEGATE, None))
        for thread in threading.enumerate():
            if thread.name.startswith("delegate-search"):
                await asyncio.to_thread(thread.join, scaled(30))
                assert not thread.is_alive()
