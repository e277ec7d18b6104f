"""Cards and notices reach the people concerned, and never another organisation."""

from collections.abc import Callable

import pytest

from bot.app.health import delivery_error
from bot.approvals.reminders import Reminder
from bot.approvals.repository import RequestUpdate
from bot.approvals.timers import TimerType
from bot.core.action import Report, Severity
from bot.core.i18n import verbatim
from bot.slack.outbound.card_sync import RECHECK_US
from bot.store import SqlOutbox
from tests.slack.card_helpers import NoCardSync, card_blocks, delete
from tests.slack.harness import OPS, SlackHarness

pytestmark = pytest.mark.integration


async def test_bot_removed_from_channel_still_reaches_approvers_and_requester(slack: SlackHarness) -> None:
    async with slack.open():
        await slack.asks()
        slack.channel(OPS, members=frozenset({"U0ALICE", "U0BOB"}))
        delete(slack, slack.card())
        await slack.told("U0CAROL", "approve", slack.card("D0CAROL"))
        _queue_report(slack)
        await slack.settle()
    assert "approuvée" in card_blocks(slack, "D0BOB")
    assert "turned" in slack.card("D0ALICE")["text"]


def _queue_report(slack: SlackHarness) -> None:
    report = Report(Severity.GOOD, verbatim("the gear is turned"))
    slack.requests.change("req1", lambda now, _at: RequestUpdate(messages=slack.notices.tell(now, report)))


def _remind(due: TimerType) -> Callable[[SlackHarness], None]:
    def tell(slack: SlackHarness) -> None:
        slack.requests.change("req1", lambda now, _at: RequestUpdate(messages=slack.notices.remind(now, Reminder(due))))

    return tell


def _alarm(slack: SlackHarness) -> None:
    slack.requests.change("req1", lambda now, _at: RequestUpdate(messages=slack.notices.alarm(now, verbatim("alone"))))


SAID = {
    "report": (_queue_report, "the gear is turned"),
    "reminder": (_remind(TimerType.REMIND), "Still waiting for approval"),
    "escalation": (_remind(TimerType.ESCALATE), "Still waiting for approval"),
    "alarm": (_alarm, "BREAK-GLASS"),
}


@pytest.mark.parametrize("name", SAID)
async def test_request_notices_go_to_card_thread(slack: SlackHarness, name: str) -> None:
    tell, words = SAID[name]
    async with slack.open():
        await slack.asks()
        tell(slack)
        await slack.settle()
    (message,) = [one for one in slack.messages() if words in one["text"]]
    assert message["thread_ts"] == slack.card()["ts"]


async def test_undeliverable_alarm_is_not_sent_to_break_glass_user(
    break_glass_slack: SlackHarness,
) -> None:
    """The user already knows of the break-glass, and /readyz reports the failed delivery."""
    break_glass_slack.channel("C0GENERAL", members=frozenset({"U0BOB"}))
    async with break_glass_slack.open():
        await break_glass_slack.asks()
        _alarm(break_glass_slack)
        await break_glass_slack.settle()
    assert [one for one in break_glass_slack.messages("D0ALICE") if "BREAK-GLASS" in one["text"]] == []
    assert any("BREAK-GLASS" in one["text"] for one in break_glass_slack.messages())
    message = delivery_error(SqlOutbox(break_glass_slack.engine), ["C0OPS", "C0GENERAL"])
    assert message == "The last message to C0GENERAL was not delivered: not_in_channel"


@pytest.mark.parametrize("name", SAID)
async def test_shared_channel_notices_go_only_to_requester(slack: SlackHarness, name: str) -> None:
    tell, words = SAID[name]
    async with slack.open():
        await slack.asks()
        slack.channel(OPS, is_ext_shared=True)
        tell(slack)
        await slack.settle()
    assert [one for one in slack.messages() if words in one["text"]] == []
    assert words in slack.card("D0ALICE")["text"]


async def test_card_is_never_posted_in_shared_channel(slack: SlackHarness) -> None:
    async with slack.open():
        slack.card_sync = NoCardSync()  # type: ignore[assignment]
        await slack.asks()
        slack.channel(OPS, is_ext_shared=True)
        slack.card_sync = slack.new_card_sync()
        await slack.settle()
        await slack.send_command("requests req1")
    assert [one for one in slack.messages() if not one.get("ephemeral_to")] == []
    assert "Turn the gear" in card_blocks(slack, "D0CAROL")


async def test_a_card_is_withdrawn_when_its_channel_becomes_shared(slack: SlackHarness) -> None:
    async with slack.open():
        await slack.asks()
        slack.channel(OPS, is_ext_shared=True)
        slack.later_us += RECHECK_US
        await slack.settle()
        assert "Turn the gear" not in card_blocks(slack)
        assert "no longer shown here" in slack.card()["text"]
        assert slack.buttons() == []
        assert await slack.votes("U0CAROL", "approve", slack.card("D0CAROL"))
        await slack.settle()
    assert "Turn the gear" not in card_blocks(slack)
    assert "approuvée" in card_blocks(slack, "D0BOB")
