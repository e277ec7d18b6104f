"""Cards and alarms survive Slack's errors and limits, and the requester learns why a card is missing."""

import asyncio
from dataclasses import replace

import aiohttp
import pytest

from bot.app import server
from bot.app.factories import base
from bot.approvals.repository import RequestUpdate
from bot.approvals.request import Trigger
from bot.config.loader import load
from bot.core.i18n import verbatim
from bot.slack.api.client import sync_client
from bot.slack.api.rate_limit import COPY_MAX
from bot.slack.api.token_probe import INTERVAL_US, TokenProbe
from bot.slack.outbound import card_sync
from bot.slack.views.checkpoints import CheckpointNotices
from bot.slack.views.request_card import RenderedCard
from tests.demo.slack.helpers import until
from tests.slack.bot_helpers import config_file
from tests.slack.card_helpers import MINUTE_US, NoCardSync, card_blocks
from tests.slack.harness import OPS
from tests.slack.outbound.test_card_sync import updates

pytestmark = pytest.mark.integration


async def file_without_cards(office):
    office.hanging = NoCardSync()
    async with office.open():
        await office.asks()
    office.hanging = office.new_card_sync()


async def wait(office, minutes=1, times=1):
    for _ in range(times):
        office.later_us += minutes * MINUTE_US
        await office.settle()


def public(office, channel=OPS):
    return [one["text"] for one in office.messages(channel) if not one.get("ephemeral_to")]


def explanations(office):
    return [one for one in office.private_messages("U0ALICE") if "could not be sent" in one]


async def test_card_and_alarms_arrive_once_after_a_day_of_outage(glass_office):
    office = glass_office
    await file_without_cards(office)
    office.docket.change("req1", lambda now, _at: RequestUpdate(letters=office.notices.alarm(now, verbatim("alone"))))
    office.fault("web_api_down")
    await wait(office, minutes=24, times=60)
    office.fault("web_api_down", on=False)
    await wait(office)
    card, alarm = public(office)
    assert "Turn the gear" in card
    assert "BREAK-GLASS" in alarm
    assert public(office, "C0GENERAL") == [alarm]


@pytest.mark.parametrize("error", ["rate_limited", "org_login_required", "token_expired"])
async def test_transient_error_is_reported_and_retried(office, error):
    await file_without_cards(office)
    office.slack.web_api.errors["chat.postMessage"] = error
    await wait(office, times=7)
    (explanation,) = explanations(office)
    assert error in explanation
    office.slack.web_api.errors.clear()
    await wait(office)
    assert len(public(office)) == len(public(office, "D0BOB")) == 1


async def test_requester_is_told_once_and_the_card_follows_the_invitation(office):
    await file_without_cards(office)
    members = office.slack.workspace.channels[OPS].members
    office.channel(OPS, members=frozenset({"U0ALICE"}))
    await wait(office, times=2)
    office.hanging = office.new_card_sync()
    await wait(office)
    assert explanations(office) == [
        (
            "The card of request req1 could not be sent to <#C0OPS> (not_in_channel). "
            "Add the bot to that channel with /invite, and the card will follow"
        )
    ]
    office.channel(OPS, members=members)
    await wait(office)
    assert "approve" in office.buttons()


async def test_rate_limit_on_updates_does_not_delay_a_new_card(office):
    await file_without_cards(office)
    await office.settle()
    office.moves(Trigger.CANCEL)
    office.later_us += MINUTE_US // 2
    office.fault("rate_limited", times=3)
    await office.hanging.sync_due()
    office.fault("rate_limited", on=False)
    assert set(office.slack.web_api.throttled) == {"chat.update"}
    office.cards.put_up("req1", "U0ALICE", now_us=office.now_us())
    await office.hanging.sync_due()
    assert "cancelled" in card_blocks(office, "D0ALICE")
    assert updates(office) == 0


async def test_channel_card_shows_new_states_while_copies_wait(office):
    await file_without_cards(office)
    await office.settle()
    for _ in range(COPY_MAX):
        office.hanging._budget.record_call()
    for move, state in ((Trigger.APPROVE, "approved"), (Trigger.CLAIM, "running"), (Trigger.SUCCEED, "done")):
        office.moves(move)
        await office.settle()
        assert f"— {state}" in office.card()["text"]
    assert updates(office) == 3
    await wait(office)
    assert "— done" in office.card("D0CAROL")["text"]


async def test_card_with_rejected_blocks_is_approved_only_through_the_form(office, monkeypatch):
    await file_without_cards(office)
    monkeypatch.setattr(card_sync, "render_card", lambda *_, **__: RenderedCard("text", [{"type": "unknown"}]))
    await office.settle()
    assert "Turn the gear" in card_blocks(office)
    assert office.buttons() == ["form/approve", "deny", "cancel", "form/plan"]


async def test_card_with_multibyte_text_is_still_updated(office):
    await file_without_cards(office)
    await office.settle()
    office.docket.change("req1", lambda _now, _at: RequestUpdate(fields={"why": verbatim("障" * 1500)}))
    await office.settle()
    assert "障" * 1500 in card_blocks(office)


async def test_disabled_uploads_are_explained_in_the_thread(office):
    office.slack.workspace.takes_files = False
    async with office.open():
        await office.asks("gear long")
        await office.told("U0ALICE", "cancel")
    (reply,) = [one["text"] for one in office.messages() if "file_uploads_disabled" in one["text"] and one["thread_ts"]]
    assert "Full plan" in reply
    assert "cancelled" in card_blocks(office)


async def test_token_probe_follows_slack_and_ignores_outages(office):
    probe = TokenProbe(sync_client(office.settings), office.now_us)

    async def verdict():
        office.later_us += INTERVAL_US
        probe.problem()
        await until(lambda: not probe._thread.is_alive())
        return probe.problem()

    office.fault("web_api_down", times=1)
    assert await verdict() is None
    office.slack.web_api.errors["auth.test"] = "token_revoked"
    assert "token_revoked" in await verdict()
    office.slack.web_api.errors.clear()
    assert await verdict() is None


async def test_revoked_token_makes_the_bot_not_ready(tmp_path, local_slack):
    config = load(config_file(tmp_path, local_slack, "http"))
    base.upgrade(config)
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
async def test_alarms_follow_the_invitation(office, channel, is_private):
    await file_without_cards(office)
    members, outbox = office.slack.workspace.channels[channel].members, office.delivery.outbox
    office.channel(channel, members=frozenset({"U0ALICE"}), is_private=is_private)
    outbox.put(replace(office.notices, alarm_channel=channel).alarm(office.request(), verbatim("alone")))
    outbox.put(
        CheckpointNotices(office.now_us, channel=channel).broken(verbatim("tampered").with_code("test.tampered"))
    )
    await wait(office, times=4)
    assert outbox.delivery_error(channel) == ("channel_not_found" if is_private else "not_in_channel")
    office.channel(channel, members=members)
    await wait(office, times=2)
    assert [sum(word in text for text in public(office, channel)) for word in ("BREAK-GLASS", "tampered")] == [1, 1]
    assert outbox.delivery_error(channel) is None
    assert not any("is_alarm" in args for _, args in office.slack.web_api.calls)
