"""A leaver's requests end, and their remaining access is named, under the config that `init` writes."""

import asyncio
from contextlib import asynccontextmanager
from unittest.mock import patch

import pytest

from bot.app.factories import base, configuration
from bot.app.leavers import find_leavers, list_remaining_access
from bot.approvals.messages import Interaction, InteractionType
from bot.approvals.request import State, Trigger
from bot.cli.init.operators import remove_people
from bot.core.events import EventType
from bot.core.identity import Account
from bot.core.units import SECOND_US
from bot.services.clock import now_us
from bot.slack.api.directory import DirectorySnapshot, SlackLookupError
from tests.slack.private_bot import CHANNEL, DEACTIVATED, OPERATOR, OTHER_OPERATOR, READER, init_config, open_bot

pytestmark = pytest.mark.integration

TWO_FOR_REBOOTS = '[[policy]]\nactions = ["guest reboot"]\napprovals = [{ group = "operators", count = 2 }]\n'
EXTRAS = f"""
[groups.devs]
people = ["T0LOCAL/{OPERATOR}"]
[groups.oncall]
usergroups = ["S0ONCALL"]
[break_glass]
group = "oncall"
channel = "{CHANNEL}"
[[delegation]]
groups = ["devs"]
pools = ["dev"]
actions = ["guest start"]
"""


def without(text, user):
    return text.replace(f'"T0LOCAL/{user}", ', "", 1)


async def approve(bot, request):
    click = Interaction(
        InteractionType.APPROVE, request.id, "button", request.plan_hash, typed=request.plan.confirm, statement="yes"
    )
    await asyncio.to_thread(bot.parts.services.approvals.handle, click, Account("T0LOCAL", OTHER_OPERATOR))


async def file_requests(bot):
    """Have the operator request, and the other one approve. Return the IDs by how far each request got."""
    untouched = await bot.request("remove pve04")
    half = await bot.request("guest reboot 100")
    await approve(bot, half)
    queued = await bot.request("guest shutdown 100")
    await approve(bot, queued)
    scheduled = await bot.request("reboot --all --at 'tomorrow 22:00'")
    await approve(bot, scheduled)
    bot.update(scheduled, Trigger.ACTIVATE)
    return {"untouched": untouched.id, "half": half.id, "queued": queued.id, "scheduled": scheduled.id}


@pytest.fixture
def start(local_slack, tmp_path):
    @asynccontextmanager
    async def start(leaver=None):
        text = init_config(local_slack, TWO_FOR_REBOOTS).replace(DEACTIVATED, READER)
        async with open_bot(local_slack, tmp_path, without(text, leaver)) as bot:
            yield bot

    return start


async def check_rights(bot):
    await asyncio.to_thread(bot.parts.services.watch.calls[0])


def list_ended(bot, ids):
    return {name for name, id_ in ids.items() if bot.parts.services.requests.get(id_).state is State.SUPERSEDED}


@pytest.mark.parametrize("by_init", [True, False])
@pytest.mark.parametrize(
    ("leaver", "ended"),
    [
        (OPERATOR, {"untouched", "half", "queued", "scheduled"}),
        (OTHER_OPERATOR, {"half", "queued", "scheduled"}),
        (None, set()),
    ],
)
async def test_requests_that_rest_on_a_leaver_end(start, tmp_path, capsys, leaver, ended, by_init):
    async with start() as bot:
        ids = await file_requests(bot)
    if by_init:
        await asyncio.to_thread(remove_people, tmp_path / "config.toml", [f"T0LOCAL/{leaver or READER}"])
        printed = capsys.readouterr().err
        assert {name for name, id_ in ids.items() if f"Ended request {id_}" in printed} == ended
    async with start(leaver) as bot:
        if not by_init:
            await check_rights(bot)
        assert list_ended(bot, ids) == ended
        later_us = now_us() + 30 * SECOND_US  # past the pause between two updates of a card
        with patch.object(bot.parts.card_sync, "now_us", lambda: later_us):
            while await bot.parts.card_sync.sync_due():
                pass
        cards = [message for message in bot.slack.workspace.messages if message.channel == CHANNEL]
        for name in ended:
            assert bot.parts.services.requests.events(ids[name])[-1].kind == EventType.REQUEST_SUPERSEDED
            plan_hash = bot.parts.services.requests.get(ids[name]).plan_hash
            card = next(str(card.blocks) for card in cards if plan_hash in str(card.blocks))
            assert "is no longer authorized" in card
        assert bot.parts.services.audit.verify(()).level.value != "bad"


async def test_request_stays_until_slack_answers(start):
    async with start() as bot:
        ids = {"pending": (await bot.request("remove pve04")).id}
    async with start(OPERATOR) as bot:
        with patch.object(DirectorySnapshot, "user", side_effect=SlackLookupError("users.info", "ratelimited")):
            await check_rights(bot)
        assert not list_ended(bot, ids)
        await check_rights(bot)
        assert list_ended(bot, ids) == {"pending"}


async def test_remaining_access_is_named(local_slack, tmp_path):
    text = init_config(local_slack, EXTRAS)
    async with open_bot(local_slack, tmp_path, text):
        before = base.config_snapshot(configuration.load_config(tmp_path / "config.toml"))
    (tmp_path / "config.toml").write_text(without(text, OPERATOR))
    config = configuration.load_config(tmp_path / "config.toml")
    (leaver,) = find_leavers(before, config)

    def list_codes(person, config=config):
        return {line.code.removeprefix("leaver.") for line in list_remaining_access(config, person)}

    known = {"group", "private-channel", "cluster", "delegation", "audit"}
    assert list_codes(leaver) == known | {"usergroup-unchecked"}
    with patch.object(DirectorySnapshot, "members", return_value=[OPERATOR]):
        assert list_codes(leaver) == known | {"usergroup", "break-glass"}
    assert list_codes(f"T0LOCAL/{DEACTIVATED}") == {"group"}
    with patch.object(DirectorySnapshot, "user", side_effect=SlackLookupError("users.info", "ratelimited")):
        assert list_codes(leaver) == {"group", "slack-unchecked"}
