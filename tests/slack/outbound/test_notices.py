"""Outcomes and reminders in threads and direct messages, in each recipient's language."""

from typing import Any

import pytest

from bot.approvals.reminders import Reminder
from bot.approvals.request import Progress, Request, State, StepRun, Trigger
from bot.approvals.requirements import ANYONE, ApprovalRequirements, ApproverQuota
from bot.approvals.timers import TimerType
from bot.core.i18n import Language, verbatim
from bot.core.identity import Account
from bot.slack.outbound.notices import RequestNotices
from tests.slack.harness import OPS, SlackHarness
from tests.support.builders import NOON_US, make_request

ENDS = [state for state in State if not make_request(state=state).is_open and state is not State.REFUSED]
HANGS = ("C1", "UBOB", "UCAROL")


def language_of(user: str) -> Language:
    return "fr" if user == "UBOB" else "en"


notices = RequestNotices(lambda: NOON_US, language_of=language_of)


def end_notices(asked: Request) -> dict[str, str]:
    return {one.to: str(one.payload["text"]) for one in notices.ended(asked, HANGS)}


@pytest.mark.parametrize("state", ENDS)
def test_requester_is_notified_of_every_outcome_with_reason(state: State) -> None:
    messages = end_notices(make_request(state=state, why=verbatim("the reason")))
    assert messages.keys() == {"C1#abc-1"} | ({"UALICE"} if state is not State.CANCELLED else set())
    assert all("the reason" in words and "abc-1" in words for words in messages.values())


@pytest.mark.parametrize("state", [State.PENDING, State.APPROVED, State.RUNNING])
def test_intermediate_states_send_no_notice(state: State) -> None:
    assert end_notices(make_request(state=state)) == {}


def test_unknown_outcome_notifies_reconcilers_in_their_language() -> None:
    messages = end_notices(make_request(state=State.INDETERMINATE))
    assert messages.keys() == {"C1#abc-1", "UALICE", "UBOB", "UCAROL"}
    assert "Cluster pve-prod is locked" in messages["UCAROL"]
    assert "Le cluster pve-prod est verrouillé" in messages["UBOB"]


def test_outcome_with_report_is_posted_once_in_thread() -> None:
    done = make_request(state=State.SUCCEEDED, steps=(StepRun(0, Progress.DONE),))
    assert end_notices(done).keys() == {"UALICE"}


def test_shell_requester_gets_no_slack_notice() -> None:
    assert end_notices(make_request(state=State.DENIED, requester=Account("os", "root"))).keys() == {"C1#abc-1"}


def reminded(reminder: Reminder) -> dict[str, str]:
    asked = make_request(requirements=ApprovalRequirements((ApproverQuota(ANYONE),), escalate_to="chiefs"))
    return {one.to: str(one.payload["text"]) for one in notices.remind(asked, reminder)}


@pytest.mark.parametrize("due", [TimerType.REMIND, TimerType.ESCALATE])
def test_direct_card_recipients_get_direct_reminders(due: TimerType) -> None:
    messages = reminded(Reminder(due, HANGS))
    assert messages.keys() == {"C1#abc-1/UALICE", "UBOB", "UCAROL"}
    assert "Toujours en attente" in messages["UBOB"]


def test_group_counts_as_notified_only_if_a_member_was() -> None:
    assert "escalated to chiefs" in reminded(Reminder(TimerType.ESCALATE, HANGS, ("UCHIEF",)))["UCAROL"]
    some = reminded(Reminder(TimerType.ESCALATE, HANGS, ("UCHIEF",), left_out=True))["UCAROL"]
    assert "escalated to the members of chiefs with access" in some
    unreached = reminded(Reminder(TimerType.ESCALATE, HANGS))["UCAROL"]
    assert "no member of chiefs could be reached" in unreached
    assert "escalated to" not in unreached


async def test_denial_goes_to_requester_and_thread(slack: SlackHarness) -> None:
    async with slack.open():
        await slack.asks()
        await slack.send_command('requests deny req1 --reason "too hot"', "U0CAROL")
    direct, thread = (_channel_text(slack, channel) for channel in ("D0ALICE", OPS))
    assert "req1" in direct
    assert "Denied by carol" in direct
    assert "too hot" in thread


async def test_reconcilers_are_notified_directly(slack: SlackHarness) -> None:
    async with slack.open():
        await slack.asks()
        slack.lose()
        await slack.settle()
    assert "est verrouillé" in _channel_text(slack, "D0BOB")
    assert "is locked until the outcome is confirmed" in _channel_text(slack, "D0CAROL")


async def test_outcome_notice_is_queued_once_in_transition_transaction(slack: SlackHarness) -> None:
    async with slack.open():
        await slack.asks()
        slack.moves(Trigger.EXPIRE)
        for _ in range(2):
            await slack.settle()
    assert _channel_text(slack, "D0ALICE").count("expired") == 1


def _channel_text(slack: SlackHarness, channel: str) -> str:
    """Return the text of the channel's public messages, except cards."""
    messages: list[Any] = [
        one for one in slack.messages(channel) if not any(b["type"] == "actions" for b in one["blocks"])
    ]
    return "\n".join(one["text"] for one in messages if not one.get("ephemeral_to"))


@pytest.mark.parametrize(
    ("alarm_channel", "expected"),
    [("C1", [("C1", True)]), ("C9", [("C1", False), ("C9", False)]), ("", [("C1", False)])],
)
def test_alarm_mentions_channel_even_if_card_is_there(alarm_channel: str, expected: list[tuple[str, bool]]) -> None:
    """A thread reply alone would not notify the channel."""
    messages = RequestNotices(lambda: NOON_US, alarm_channel=alarm_channel).alarm(make_request(), verbatim("alone"))
    assert [(one.to.partition("#")[0], bool(one.payload.get("reply_broadcast"))) for one in messages] == expected
