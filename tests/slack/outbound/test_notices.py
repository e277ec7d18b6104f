"""Outcomes and reminders in threads and direct messages, in each recipient's language."""

from __future__ import annotations

from typing import Any

import pytest

from bot.approvals.request import Progress, Request, State, StepRun, Trigger
from bot.approvals.requirements import ANYONE, ApprovalRequirements, ApproverQuota
from bot.approvals.timers import TimerType
from bot.core.i18n import Language, verbatim
from bot.core.identity import Account
from bot.services.request_timers import Reminder
from bot.slack.outbound.notices import RequestNotices
from tests.slack.harness import OPS, SlackHarness
from tests.support.builders import NOON_US, make_request

ENDS = [state for state in State if not make_request(state=state).is_open and state is not State.REFUSED]
HANGS = ("C1", "UBOB", "UCAROL")


def language_of(user: str) -> Language:
    return "fr" if user == "UBOB" else "en"


notices = RequestNotices(lambda: NOON_US, language_of=language_of)


def told(asked: Request) -> dict[str, str]:
    return {one.to: str(one.payload["text"]) for one in notices.ended(asked, HANGS)}


@pytest.mark.parametrize("state", ENDS)
def test_who_asked_is_told_of_every_end_with_its_reason(state: State) -> None:
    said = told(make_request(state=state, why=verbatim("the reason")))
    assert said.keys() == {"C1#abc-1"} | ({"UALICE"} if state is not State.CANCELLED else set())
    assert all("the reason" in words and "abc-1" in words for words in said.values())


@pytest.mark.parametrize("state", [State.PENDING, State.APPROVED, State.RUNNING])
def test_nobody_is_told_of_what_goes_on(state: State) -> None:
    assert told(make_request(state=state)) == {}


def test_of_an_unknown_outcome_all_who_can_settle_it_are_told_directly_in_their_language() -> None:
    said = told(make_request(state=State.INDETERMINATE))
    assert said.keys() == {"C1#abc-1", "UALICE", "UBOB", "UCAROL"}
    assert "Cluster pve-prod is locked" in said["UCAROL"]
    assert "Le cluster pve-prod est verrouillé" in said["UBOB"]


def test_what_has_its_report_in_the_thread_is_said_once_there() -> None:
    done = make_request(state=State.SUCCEEDED, steps=(StepRun(0, Progress.DONE),))
    assert told(done).keys() == {"UALICE"}


def test_who_asked_at_the_shell_is_no_one_in_slack() -> None:
    assert told(make_request(state=State.DENIED, requester=Account("os", "root"))).keys() == {"C1#abc-1"}


def reminded(reminder: Reminder) -> dict[str, str]:
    asked = make_request(requirements=ApprovalRequirements((ApproverQuota(ANYONE),), escalate_to="chiefs"))
    return {one.to: str(one.payload["text"]) for one in notices.remind(asked, reminder)}


@pytest.mark.parametrize("due", [TimerType.REMIND, TimerType.ESCALATE])
def test_each_who_has_the_card_directly_is_reminded_directly(due: TimerType) -> None:
    said = reminded(Reminder(due, HANGS))
    assert said.keys() == {"C1#abc-1/UALICE", "UBOB", "UCAROL"}
    assert "Toujours en attente" in said["UBOB"]


def test_a_group_has_been_told_only_if_somebody_of_it_was() -> None:
    assert "escalated to chiefs" in reminded(Reminder(TimerType.ESCALATE, HANGS, ("UCHIEF",)))["UCAROL"]
    some = reminded(Reminder(TimerType.ESCALATE, HANGS, ("UCHIEF",), left_out=True))["UCAROL"]
    assert "escalated to the members of chiefs with access" in some
    unreached = reminded(Reminder(TimerType.ESCALATE, HANGS))["UCAROL"]
    assert "no member of chiefs could be reached" in unreached
    assert "escalated to" not in unreached


async def test_a_denial_comes_to_who_asked_and_into_the_thread(slack: SlackHarness) -> None:
    async with slack.open():
        await slack.asks()
        await slack.send_command('requests deny req1 --reason "too hot"', "U0CAROL")
    direct, thread = (_said(slack, channel) for channel in ("D0ALICE", OPS))
    assert "req1" in direct
    assert "Denied by carol" in direct
    assert "too hot" in thread


async def test_who_is_to_settle_it_hears_so_directly(slack: SlackHarness) -> None:
    async with slack.open():
        await slack.asks()
        slack.lose()
        await slack.settle()
    assert "est verrouillé" in _said(slack, "D0BOB")
    assert "is locked until the outcome is confirmed" in _said(slack, "D0CAROL")


async def test_an_end_is_told_in_the_transaction_of_its_move_and_once(slack: SlackHarness) -> None:
    async with slack.open():
        await slack.asks()
        slack.moves(Trigger.EXPIRE)
        for _ in range(2):
            await slack.settle()
    assert _said(slack, "D0ALICE").count("expired") == 1


def _said(slack: SlackHarness, channel: str) -> str:
    """All but cards."""
    said: list[Any] = [one for one in slack.messages(channel) if not any(b["type"] == "actions" for b in one["blocks"])]
    return "\n".join(one["text"] for one in said if not one.get("ephemeral_to"))


@pytest.mark.parametrize(
    ("alarm_channel", "told_in"),
    [("C1", [("C1", True)]), ("C9", [("C1", False), ("C9", False)]), ("", [("C1", False)])],
)
def test_an_alarm_calls_the_channel_also_where_the_card_hangs_in_it(
    alarm_channel: str, told_in: list[tuple[str, bool]]
) -> None:
    """What is only said in a thread notifies nobody else."""
    messages = RequestNotices(lambda: NOON_US, alarm_channel=alarm_channel).alarm(make_request(), verbatim("alone"))
    assert [(one.to.partition("#")[0], bool(one.payload.get("reply_broadcast"))) for one in messages] == told_in
