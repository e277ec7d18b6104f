"""Cards and alarms survive Slack's errors and limits, and the requester learns why a card is missing."""

import asyncio
from dataclasses import replace

import aiohttp
import pytest

from bot.app import server
from bot.app.factories import database
from bot.approvals.repository import RequestUpdate
from bot.approvals.request import Trigger
from bot.config.loader import load
from bot.core.i18n import verbatim
from bot.slack.api.client import sync_client
from bot.slack.api.rate_limit import COPY_MAX
from bot.slack.api.token_probe import INTERVAL_US, TokenProbe
from bot.slack.views.checkpoints import CheckpointNotices
from tests.demo.slack.helpers import until
from tests.slack.bot_helpers import config_file
from tests.slack.card_helpers import MINUTE_US, NoCardSync, card_blocks
from tests.slack.harness import OPS
from tests.slack.outbound.card_sync_helpers import updates

pytestmark = pytest.mark.integration


async def file_without_cards(slack):
    slack.card_sync = NoCardSync()
    async with slack.open():
        await slack.asks()
    slack.card_sync = slack.new_card_sync()


async def wait(slack, minutes=1, times=1):
    for _ in range(times):
        slack.later_us += minutes * MINUTE_US
        await slack.settle()


def public(slack, channel=OPS):
    return [one["text"] for one in slack.messages(channel) if not one.get("ephemeral_to")]


def explanations(slack):
    return [one for one in slack.private_messages("U0ALICE") if "could not be sent" in one]


async def test_card_and_alarms_arrive_once_after_a_day_of_outage(break_glass_slack):
    slack = break_glass_slack
    await file_without_cards(slack)
    slack.requests.change("req1", lambda now, _at: RequestUpdate(messages=slack.notices.alarm(now, verbatim("alone"))))
    slack.fault("web_api_down")
    await wait(slack, minutes=24, times=60)
    slack.fault("web_api_down", on=False)
    await wait(slack)
    card, alarm = public(slack)
    assert "Turn the gear" in card
    assert "BREAK-GLASS" in alarm
    assert public(slack, "C0GENERAL") == [alarm]


@pytest.mark.parametrize("error", ["rate_limited", "org_login_required", "token_expired"])
async def test_transient_error_is_reported_and_retried(slack, error):
    await file_without_cards(slack)
    slack.server.web_api.errors["chat.postMessage"] = error
    await wait(slack, times=7)
    (explanation,) = explanations(slack)
    assert error in explanation
    slack.server.web_api.errors.clear()
    await wait(slack)
    assert len(public(slack)) == len(public(slack, "D0BOB")) == 1


async def test_requester_is_told_once_and_the_card_follows_the_invitation(slack):
    await file_without_cards(slack)
    members = slack.server.workspace.channels[OPS].members
    slack.channel(OPS, members=frozenset({"U0ALICE"}), is_private=False)
    await wait(slack, times=2)
    slack.card_sync = slack.new_card_sync()
    await wait(slack)
    assert explanations(slack) == [
        (
            "The card of request req1 could not be sent to <#C0OPS> (not_in_channel). "
            "Add the bot to that channel with /invite, and the card will follow"
        )
    ]
    slack.channel(OPS, members=members)
    await wait(slack)
    assert "approve" in slack.buttons()


async def test_rate_limit_on_updates_does_not_delay_a_new_card(slack):
    await file_without_cards(slack)
    await slack.settle()
    slack.moves(Trigger.CANCEL)
    slack.later_us += MINUTE_US // 2
    slack.fault("rate_limited", times=3)
    await slack.card_sync.sync_due()
    slack.fault("rate_limited", on=False)
    assert set(slack.server.web_api.throttled) == {"chat.update"}
    slack.cards.repost("req1", "U0ALICE", now_us=slack.now_us())
    await slack.card_sync.sync_due()
    assert "cancelled" in card_blocks(slack, "D0ALICE")
    assert updates(slack) == 0


async def test_channel_card_shows_new_states_while_copies_wait(slack):
    await file_without_cards(slack)
    await slack.settle()
    for _ in range(COPY_MAX):
        slack.card_sync._budget.record_call()
    for move, state in ((Trigger.APPROVE, "approved"), (Trigger.CLAIM, "running"), (Trigger.SUCCEED, "done")):
        slack.moves(move)
        await slack.settle()
        assert f"— {state}" in slack.card()["text"]
    assert updates(slack) == 3
    await wait(slack)
    assert "— done" in slack.card("D0CAROL")["text"]


async def test_card_with_multibyte_text_is_still_updated(slack):
    await file_without_cards(slack)
    await slack.settle()
    slack.requests.change("req1", lambda _now, _at: RequestUpdate(fields={"why": verbatim("障" * 1500)}))
    await slack.settle()
    assert "障" * 1500 in card_blocks(slack)


async def test_token_probe_follows_slack_and_ignores_outages(slack):
    probe = TokenProbe(sync_client(slack.settings), slack.now_us)

    async def verdict():
        slack.later_us += INTERVAL_US
        probe.problem()
        await until(lambda: not probe._thread.is_alive())
        return probe.problem()

    slack.fault("web_api_down", times=1)
    assert await verdict() is None
    slack.server.web_api.errors["auth.test"] = "token_revoked"
    assert "token_revoked" in await verdict()
    slack.server.web_api.errors.clear()
    assert await verdict() is None


async def test_revoked_token_makes_the_bot_not_ready(tmp_path, local_slack):
    config = load(config_file(tmp_path, local_slack, "http"))
    database.upgrade(config)
    port = asyncio.get_running_loop().create_future()
    bot = asyncio.create_task(server.serve(config, port.set_result))
    try:
        async with asyncio.timeout(60), aiohttp.ClientSession(f"http://127.0.0.1:{await port}") as web:
            local_slack.web_api.errors["auth.test"] = "token_revoked"
            while True:
                response = await web.get("/readyz")
                if "token_revoked" in await response.text():
                    break
                await asyncio.sleep(0.2)
        assert response.status == 503
    finally:
        bot.cancel()
        await asyncio.gather(bot, return_exceptions=True)


@pytest.mark.parametrize(("channel", "is_private"), [("C0GENERAL", False), ("C0GENERAL", True), (OPS, False)])
async def test_alarms_follow_the_invitation(slack, channel, is_private):
    await file_without_cards(slack)
    members, outbox = slack.server.workspace.channels[channel].members, slack.delivery.outbox
    slack.channel(channel, members=frozenset({"U0ALICE"}), is_private=is_private)
    outbox.put(replace(slack.notices, alarm_channel=channel).alarm(slack.request(), verbatim("alone")))
    outbox.put(CheckpointNotices(slack.now_us, channel=channel).broken(verbatim("tampered").with_code("test.tampered")))
    await wait(slack, times=4)
    assert outbox.delivery_error(channel) == ("channel_not_found" if is_private else "not_in_channel")
    slack.channel(channel, members=members)
    await wait(slack, times=2)
    assert [sum(word in text for text in public(slack, channel)) for word in ("BREAK-GLASS", "tampered")] == [1, 1]
    assert outbox.delivery_error(channel) is None
    assert not any("is_alarm" in args for _, args in slack.server.web_api.calls)
