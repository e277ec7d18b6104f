"""A modal or direct message about a request follows it, in its reader's language."""

import json
from dataclasses import replace

import pytest

from bot.approvals.next_steps import NextStep
from bot.approvals.offers import OFFER_US
from bot.approvals.repository import RequestUpdate
from bot.approvals.request import Progress, StepRun, Trigger
from bot.approvals.requirements import REQUESTER, ApproverQuota
from bot.commands.policy import Rule
from bot.core.action import Report, Severity
from bot.core.i18n import verbatim
from bot.core.units import HOUR_US
from bot.store import SqlOutbox
from tests.slack.handlers.modal_helpers import (
    ALICE,
    DIRECT,
    click,
    close,
    modals,
    press_in_modal,
    press_on_home,
    top_text,
)
from tests.slack.harness import SlackHarness

ALONE = Rule(approvals=(ApproverQuota(REQUESTER),))


@pytest.fixture
def alone(slack: SlackHarness) -> SlackHarness:
    return replace(slack, rules=(ALONE,))


async def confirm(slack: SlackHarness) -> None:
    await click(slack, modals(slack)[-1]["id"], "form/approve")
    await slack.submits(ALICE, {})
    await slack.settle()


async def fail_with_next_step(slack: SlackHarness) -> None:
    slack.moves(Trigger.APPROVE)
    slack.moves(Trigger.CLAIM)
    slack.moves(Trigger.FAIL, next_steps=(NextStep("guest start 300"),))
    await slack.settle()


@pytest.mark.parametrize("is_second_modal", [False, True])
async def test_modal_follows_the_run_without_a_receipt(alone: SlackHarness, *, is_second_modal: bool):
    async with alone.open():
        await press_on_home(alone, "help" if is_second_modal else "gear turn")
        await alone.settle()
        if is_second_modal:
            await press_in_modal(alone, "gear turn")
        await confirm(alone)
        assert "— approved" in top_text(alone)
        alone.moves(Trigger.CLAIM)
        await alone.settle()
        assert "— running" in top_text(alone)
        alone.moves(Trigger.SUCCEED)
        await alone.settle()
    assert "— done" in top_text(alone)
    assert "form/approve" not in top_text(alone)
    assert "is recorded" not in json.dumps(alone.messages(DIRECT))


async def test_modal_follows_the_decision_of_someone_else(slack: SlackHarness):
    async with slack.open():
        await press_on_home(slack, "gear turn")
        await slack.settle()
        await slack.clicks("U0CAROL", "deny")
        await slack.settle()
    assert "Denied by carol" in top_text(slack)


async def test_modal_that_has_moved_on_is_left_alone(slack: SlackHarness):
    async with slack.open():
        await press_on_home(slack, "gear turn")
        await slack.settle()
        await press_in_modal(slack, "help gear", "turn/0")
        slack.end("expired")
        await slack.settle()
    assert "/pve-cluster help gear" in top_text(slack)
    assert slack.cards.due(10, now_us=slack.now_us() + OFFER_US) == []


async def test_closed_modal_is_given_up(slack: SlackHarness):
    async with slack.open():
        await press_on_home(slack, "gear turn")
        await slack.settle()
        await close(slack)
        slack.end("expired")
        await slack.settle()
    assert slack.cards.due(10, now_us=slack.now_us() + OFFER_US) == []


async def test_modal_stops_following_for_a_reader_without_access(slack: SlackHarness):
    async with slack.open():
        await press_on_home(slack, "gear turn")
        await slack.settle()
        before = top_text(slack)
        slack.card_sync.has_access = lambda _account, _cluster: False
        slack.end("expired")
        await slack.settle()
    assert top_text(slack) == before


async def test_request_again_answers_in_the_modal(slack: SlackHarness):
    async with slack.open():
        await press_on_home(slack, "gear turn")
        await slack.settle()
        slack.end("expired")
        await slack.settle()
        await click(slack, modals(slack)[-1]["id"], "again")
        await slack.settle()
    assert "req2" in top_text(slack)


async def test_direct_message_has_the_next_step_until_it_is_stale(slack: SlackHarness):
    async with slack.open():
        await slack.asks()
        await fail_with_next_step(slack)
        await slack.settle()
        (message,) = slack.messages(DIRECT)
        assert slack.buttons(message) == ["ask"]
        assert "Open the card and its thread" in str(message["blocks"])
        assert "ask" in slack.buttons()
        slack.later_us += OFFER_US
        await slack.settle()
    (message,) = slack.messages(DIRECT)
    assert "ask" not in slack.buttons(message) + slack.buttons()


async def test_french_requester_is_led_to_the_french_copy(slack: SlackHarness):
    async with slack.open():
        assert "vos messages directs" in await slack.send_command("gear turn", "U0BOB")
        await fail_with_next_step(slack)
    copy, result = slack.messages("D0BOB")
    assert "Plan complet" in str(copy["blocks"])
    assert f"/D0BOB/p{copy['ts'].replace('.', '')}" in str(result["blocks"])
    assert "Ouvrir votre copie" in str(result["blocks"])


@pytest.mark.parametrize("is_repeated", [True, False])
async def test_thread_reply_loses_a_change_that_was_done_or_is_old(slack, is_repeated):
    def offered():
        reply = next(message for message in slack.messages() if "Stuck" in message["text"])
        rows = [block["elements"] for block in reply["blocks"] if block["type"] == "actions"]
        return [button["value"].removesuffix(" --cluster pve-prod") for row in rows for button in row]

    async with slack.open():
        await slack.asks()
        slack.end("expired")
        await slack.settle()
        report = Report(Severity.BAD, verbatim("Stuck"), commands=("gear turn", "requests"))
        SqlOutbox(slack.engine).put(slack.notices.tell(slack.request(), report))
        await slack.settle()
        await slack.settle()
        assert offered() == ["gear turn", "requests"]
        if is_repeated:
            await slack.asks()
            slack.moves(Trigger.APPROVE, "req2")
            slack.moves(Trigger.CLAIM, "req2")
            slack.requests.change("req2", lambda *_: RequestUpdate(step=StepRun(0, Progress.STARTED, started_us=1)))
            slack.moves(Trigger.FAIL, "req2")
        else:
            slack.later_us += OFFER_US - HOUR_US
        await slack.settle()
        assert offered() == ["requests"]
