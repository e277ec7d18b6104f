"""A public channel gives no access to its cluster. Its buttons and forms are in test_every_action_id.py."""

import asyncio
import re
from dataclasses import replace

import pytest

from bot.approvals.request import State
from bot.demo.slack.people import Person
from tests.slack.private_bot import CHANNEL, OPERATOR, OTHER_OPERATOR, READER, init_config, open_bot

OF_THE_CLUSTER = re.compile(r"pve0[1-4]|10\.0\.\d+\.\d+|\bvm-?\d{3}")
NO_ACCESS = "no access to this cluster"
CAROL = f'[groups.readers]\npeople = ["T0LOCAL/{READER}"]\n'


@pytest.fixture
def start(local_slack, tmp_path):
    def start(extra="", *, anyone_approves=False):
        text = init_config(local_slack, extra)
        if anyone_approves:
            text = re.sub(r"(?m)^approvals.*\n", "", text)
        return open_bot(local_slack, tmp_path, text)

    return start


async def test_member_learns_nothing_and_operators_work_as_usual(start):
    async with start() as bot:
        bot.make_public(CHANNEL)
        request = await bot.request("remove pve04")
        await asyncio.to_thread(bot.parts.services.overview.monitor.refresh, "pve-prod")
        lines = ("status", "guests 100", "overview", "requests", "history", "audit", "snooze", "where is vm 100")
        for line in (*lines, f"requests {request.id}", f"audit request {request.id}", "history export", "audit chart"):
            assert not OF_THE_CLUSTER.search(await bot.type(READER, line)), line
        home = {"type": "app_home_opened", "user": READER, "tab": "home"}
        assert "pve-prod" not in await bot.send({"type": "event_callback", "team_id": "T0LOCAL", "event": home})
        refusal = await bot.type(READER, "nodes")
        assert NO_ACCESS in refusal
        assert "never from a public channel" in refusal
        assert "pve01" in await bot.type(OPERATOR, "nodes")
        assert bot.lookups("conversations.members") == []


@pytest.mark.parametrize(
    ("extra", "can_read"),
    [
        ("workspace_reads = true\n", True),
        (CAROL + '[[policy]]\nactions = ["nodes"]\ngroups = ["readers"]', True),
        ('[clusters.pve-prod.watch]\nchannel = "C0OPS"\n', True),
        ('[clusters.pve-prod.watch]\nchannel = "C0RANDOM"\n', False),
    ],
    ids=["workspace_reads", "a rule", "a private channel for alerts", "a public channel for alerts"],
)
async def test_member_needs_another_source_of_access(start, extra, can_read):
    async with start(extra) as bot:
        bot.make_public(CHANNEL)
        assert ("pve01" in await bot.type(READER, "nodes")) is can_read


async def test_channel_that_is_made_public_stops_giving_access(start):
    async with start(anyone_approves=True) as bot:
        request = await bot.request("ha add 100")
        assert "pve01" in await bot.type(READER, "nodes")  # the channel is now cached as private
        bot.make_public(CHANNEL)
        assert NO_ACCESS in await bot.send(bot.press(READER, "approve", f"{request.id} {request.plan_hash}"))
        assert NO_ACCESS in await bot.type(READER, "nodes")
        assert bot.parts.services.requests.get(request.id).state is State.PENDING


@pytest.mark.parametrize(
    ("error", "advice"),
    [("internal_error", "Try again"), ("missing_scope", "groups:read"), ("channel_not_found", "/invite")],
)
async def test_member_is_refused_while_slack_cannot_say(start, local_slack, error, advice):
    local_slack.web_api.errors["conversations.info"] = error
    async with start() as bot:
        assert "pve01" in await bot.type(OPERATOR, "nodes")
        reply = await bot.type(READER, "nodes")
    assert not OF_THE_CLUSTER.search(reply)
    assert f"whether channel {CHANNEL} is private" in reply
    assert advice in reply


async def test_approver_is_found_without_looking_up_the_channels_members(start, local_slack):
    crowd = {f"U00{number:03}": Person(f"U00{number:03}", "member", "Member") for number in range(300)}
    async with start(anyone_approves=True) as bot:
        workspace = local_slack.workspace
        workspace.people.update(crowd)
        channel = workspace.channels[CHANNEL]
        workspace.channels[CHANNEL] = replace(channel, members=channel.members | set(crowd), is_private=False)
        request = await bot.request("ha add 100")
        assert crowd.keys().isdisjoint(arguments["user"] for arguments in bot.lookups("users.info"))
        await bot.send(bot.press(OTHER_OPERATOR, "approve", f"{request.id} {request.plan_hash}"))
        assert bot.parts.services.requests.get(request.id).state is State.APPROVED


@pytest.mark.parametrize("is_public", [False, True])
async def test_members_are_neither_named_as_approvers_nor_reminded(start, is_public):
    async with start(anyone_approves=True) as bot:
        request = await bot.request("ha add 100")
        if is_public:
            bot.make_public(CHANNEL)
        services = bot.parts.services
        await asyncio.to_thread(services.users.slack.require_internal, CHANNEL)  # renews the cached lookup
        names = await asyncio.to_thread(services.name_approvers, request)
        reminded = await asyncio.to_thread(services.approvals.awaited, request)
    assert (names.render("en"), reminded) == (("olive", (OTHER_OPERATOR,)) if is_public else ("carol", (READER,)))


async def test_members_do_not_count_as_possible_approvers(start, local_slack):
    async with start(anyone_approves=True) as bot:
        bot.make_public(CHANNEL)
        people = local_slack.workspace.people
        people[OTHER_OPERATOR] = replace(people[OTHER_OPERATOR], deleted=True)
        reply = await bot.type(OPERATOR, "ha add 100")
        assert bot.parts.services.requests.find(set(State)) == []
    assert "add a colleague to the operators" in reply
