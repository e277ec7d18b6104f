"""A delegate whose cluster is not the default needs no `--cluster`, and is never sent to a cluster's channel."""

import pytest

from bot.approvals.request import State
from tests.slack.delegates.helpers import DELEGATE, ask, open_delegated_bot, request
from tests.slack.message_events import MENTION, message_event
from tests.slack.private_bot import ELSEWHERE, OPERATOR, READER

LAB_CHANNEL = "C0OPS"
LAB = f"""
[clusters.lab]
default = true
channels = ["{LAB_CHANNEL}"]
nodes = [{{ name = "new01", host = "127.0.0.1" }}]
"""
EAST = '[clusters.east]\nnodes = [{ name = "new01", host = "127.0.0.2" }]\n'


@pytest.fixture
async def bot(local_slack, tmp_path):
    async with open_delegated_bot(local_slack, tmp_path, f'clusters = ["pve-prod"]{LAB}') as opened:
        yield opened


async def test_commands_phrases_and_forms_use_the_only_cluster(bot):
    for line in ("guests", "guests 100", "is shop-web running?"):
        assert "shop-web" in await ask(bot, line), line
    for line in ("guest reboot 100", "shut down shop-web"):
        assert (await request(bot, line)).cluster == "pve-prod"
    assert "102 shop-cache" in await bot.send(
        bot.press(DELEGATE, "fill", "guest migrate shop-cache") | {"channel": {"id": ELSEWHERE}}
    )


async def test_messages_use_the_only_cluster(bot):
    direct = bot.slack.on_loop(lambda: bot.slack.workspace.direct(DELEGATE).id)
    await bot.send(message_event(DELEGATE, direct, "reboot shop-web"))
    await bot.send(message_event(DELEGATE, direct, "guest start 101", thread_ts="1.1"))
    await bot.send(message_event(DELEGATE, ELSEWHERE, f"{MENTION} guest reboot 103", thread_ts="1.2"))
    assert [pending.cluster for pending in bot.parts.services.requests.find({State.PENDING})] == ["pve-prod"] * 3


async def test_a_refusal_names_the_cluster_and_no_channel(bot):
    bot.make_public(LAB_CHANNEL)
    replies = [await bot.type(DELEGATE, line, LAB_CHANNEL) for line in ("guests", "guest reboot 100", "reboot vm 100")]
    replies += [await ask(bot, line) for line in ("status", "what is wrong?", "history --cluster lab")]
    replies.append(await bot.send(bot.press(DELEGATE, "fill", "guest migrate --cluster lab")))
    for reply in replies:
        assert "Your team's guests are on pve-prod" in reply.replace("\\'", "'")
        assert "private channel" not in reply
    assert not bot.parts.services.requests.find(set(State))


async def test_whoever_has_access_keeps_the_default(bot):
    for user in (OPERATOR, READER):  # the second is a delegate too, but has access to the default cluster
        assert "lab · " in await ask(bot, "guests", user)


async def test_several_clusters_are_named(local_slack, tmp_path):
    async with open_delegated_bot(local_slack, tmp_path, f'clusters = ["pve-prod", "east"]{LAB}{EAST}') as bot:
        assert "Add --cluster with one of: pve-prod, east" in await ask(bot, "guest reboot 100")
        assert "may also have guests on pve-prod." in await ask(bot, "guests --cluster east")
        for vmid in (7711, 7719):
            assert "may also have guests on east." in await ask(bot, f"guest reboot {vmid} --cluster pve-prod")
