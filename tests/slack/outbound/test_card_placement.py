"""Cards and notices reach the people concerned, and never another organisation."""

from __future__ import annotations

from collections.abc import Callable

import pytest

from bot.app.health import delivery_error
from bot.approvals.repository import RequestUpdate
from bot.approvals.timers import TimerType
from bot.core.action import Report, Severity
from bot.core.i18n import verbatim
from bot.services.request_timers import Reminder
from bot.slack.outbound.card_sync import RECHECK_US
from bot.store import SqlOutbox
from tests.slack.card_helpers import NoCardSync, card_blocks, delete
from tests.slack.harness import OPS, SlackHarness

pytestmark = pytest.mark.integration


async def test_a_bot_removed_from_the_channel_still_reaches_who_can_approve_and_who_asked(office: SlackHarness) -> None:
    async with office.open():
        await office.asks()
        office.channel(OPS, members=frozenset({"U0ALICE", "U0BOB"}))
        delete(office, office.card())
        await office.told("U0CAROL", "approve", office.card("D0CAROL"))
        _tell(office)
        await office.settle()
    assert "approuvée" in card_blocks(office, "D0BOB")
    assert "turned" in office.card("D0ALICE")["text"]


def _tell(office: SlackHarness) -> None:
    report = Report(Severity.GOOD, verbatim("the gear is turned"))
    office.docket.change("req1", lambda now, _at: RequestUpdate(letters=office.notices.tell(now, report)))


def _remind(due: TimerType) -> Callable[[SlackHarness], None]:
    def tell(office: SlackHarness) -> None:
        office.docket.change("req1", lambda now, _at: RequestUpdate(letters=office.notices.remind(now, Reminder(due))))

    return tell


def _alarm(office: SlackHarness) -> None:
    office.docket.change("req1", lambda now, _at: RequestUpdate(letters=office.notices.alarm(now, verbatim("alone"))))


SAID = {
    "report": (_tell, "the gear is turned"),
    "reminder": (_remind(TimerType.REMIND), "Still waiting for approval"),
    "escalation": (_remind(TimerType.ESCALATE), "Still waiting for approval"),
    "alarm": (_alarm, "BREAK-GLASS"),
}


@pytest.mark.parametrize("name", SAID)
async def test_what_is_said_of_a_request_is_said_in_the_thread_of_its_card(office: SlackHarness, name: str) -> None:
    tell, words = SAID[name]
    async with office.open():
        await office.asks()
        tell(office)
        await office.settle()
    (said,) = [one for one in office.messages() if words in one["text"]]
    assert said["thread_ts"] == office.card()["ts"]


async def test_an_alarm_that_does_not_get_into_its_channel_does_not_go_to_who_broke_the_glass(
    glass_office: SlackHarness,
) -> None:
    """They know; /readyz says it."""
    glass_office.channel("C0GENERAL", members=frozenset({"U0BOB"}))
    async with glass_office.open():
        await glass_office.asks()
        _alarm(glass_office)
        await glass_office.settle()
    assert [one for one in glass_office.messages("D0ALICE") if "BREAK-GLASS" in one["text"]] == []
    assert any("BREAK-GLASS" in one["text"] for one in glass_office.messages())
    told = delivery_error(SqlOutbox(glass_office.engine), ["C0OPS", "C0GENERAL"])
    assert told == "The last message to C0GENERAL was not delivered: not_in_channel"


@pytest.mark.parametrize("name", SAID)
async def test_nothing_is_said_where_another_organisation_reads_but_to_who_asked(
    office: SlackHarness, name: str
) -> None:
    tell, words = SAID[name]
    async with office.open():
        await office.asks()
        office.channel(OPS, is_ext_shared=True)
        tell(office)
        await office.settle()
    assert [one for one in office.messages() if words in one["text"]] == []
    assert words in office.card("D0ALICE")["text"]


async def test_a_card_is_never_put_up_where_another_organisation_reads(office: SlackHarness) -> None:
    async with office.open():
        office.hanging = NoCardSync()  # type: ignore[assignment]
        await office.asks()
        office.channel(OPS, is_ext_shared=True)
        office.hanging = office.new_card_sync()
        await office.settle()
        await office.types("requests req1")
    assert [one for one in office.messages() if not one.get("ephemeral_to")] == []
    assert "Turn the gear" in card_blocks(office, "D0CAROL")


async def test_a_card_is_withdrawn_when_its_channel_becomes_shared(office: SlackHarness) -> None:
    async with office.open():
        await office.asks()
        office.channel(OPS, is_ext_shared=True)
        office.later_us += RECHECK_US
        await office.settle()
        assert "Turn the gear" not in card_blocks(office)
        assert "no longer shown here" in office.card()["text"]
        assert office.buttons() == []
        assert "Your decision is recorded" in await office.told("U0CAROL", "approve", office.card("D0CAROL"))
        await office.settle()
    assert "Turn the gear" not in card_blocks(office)
    assert "approuvée" in card_blocks(office, "D0BOB")
