"""A waiting request names its approvers, reminds them, and reports why it was denied."""

import asyncio
import json
from dataclasses import replace

import pytest

from bot.approvals.messages import Interaction, InteractionType
from bot.approvals.requirements import ANYONE, REQUESTER, ApprovalRequirements, ApproverQuota
from bot.commands.policy import Rule
from bot.core.action import Severity
from bot.core.events import EventType
from bot.core.i18n import UserError, verbatim
from bot.core.identity import Account
from bot.core.units import MINUTE_US
from bot.demo.slack.people import Person
from bot.services.monitoring.incidents import Incident, IncidentEntry
from bot.services.monitoring.snapshot import HealthIssue
from bot.slack.outbound import delivery
from bot.slack.views.request_card import render_card
from bot.store import SqlSnapshotRepository
from tests.slack.harness import OPS, SlackHarness
from tests.support.builders import NOON_US, make_request


def shown(message):
    return json.dumps(message["blocks"], ensure_ascii=False)


def reminders(slack, channel):
    return [message for message in slack.messages(channel) if "Still waiting" in message["text"]]


def add_members(slack, count):
    workspace = slack.server.workspace
    people = {f"U0X{number:02}": Person(f"U0X{number:02}", f"x{number:02}", "X") for number in range(count)}
    slack.server.on_loop(lambda: workspace.people.update(people))
    slack.channel(OPS, members=workspace.channels[OPS].members | set(people))


def store_alert(slack, cluster, over_us):
    snapshots = SqlSnapshotRepository(slack.engine, slack.now_us)
    entry = IncidentEntry(HealthIssue("off pve02", Severity.BAD, verbatim("offline")), 1, over_us)
    lease = snapshots.take(cluster, 1)
    snapshots.keep(replace(lease, memory=replace(lease.memory, incidents=(Incident(1, (entry,), verbatim("")),))))


async def test_card_names_approvers_until_they_vote(local_slack, engine, threads):
    slack = SlackHarness(local_slack, engine, threads, rules=(Rule(approvals=(ApproverQuota(ANYONE, 2),)),))
    async with slack.open():
        await slack.asks()
        assert 'requester — bob, carol"' in shown(slack.card())
        assert "U0BOB" not in shown(slack.card()) + slack.card()["text"]
        await slack.told("U0CAROL", "approve")
        assert 'requester — bob"' in shown(slack.card())
        await slack.told("U0ALICE", "remind")
    assert not reminders(slack, "D0CAROL")
    assert "Toujours en attente" in slack.messages("D0BOB")[-1]["text"]


@pytest.mark.parametrize(
    ("groups", "names"),
    [(["ops"], "bob"), (["ops", ANYONE], "bob (ops) · bob, carol (any full member but the requester)")],
)
async def test_user_groups_are_resolved_to_names(slack, groups, names):
    requirements = ApprovalRequirements(tuple(map(ApproverQuota, groups)))
    async with slack.open():
        request = replace(slack.requests.get(await slack.asks()), requirements=requirements)
    assert slack.made.name_approvers(request).render("en") == names


@pytest.mark.parametrize(
    ("count", "rest", "is_broadcast"), [(6, "x03 and 2 others", False), (30, "x03 and at least", True)]
)
async def test_long_list_is_counted_and_still_reminded(slack, count, rest, is_broadcast):
    add_members(slack, count)
    async with slack.open():
        await slack.asks()
        assert rest in shown(slack.card())
        await slack.told("U0ALICE", "remind")
    assert bool(reminders(slack, "D0CAROL")) != is_broadcast
    with slack.engine.connect() as connection:  # the local Slack ignores this flag
        payloads = connection.exec_driver_sql("SELECT payload FROM outbox").scalars().all()
    assert any("reply_broadcast" in payload for payload in payloads) == is_broadcast


def test_own_confirmation_has_nobody_to_name_or_remind(slack):
    request = make_request(requirements=ApprovalRequirements((ApproverQuota(REQUESTER),)))
    assert slack.made.name_approvers(request) is None
    assert "remind" not in str(render_card(request, NOON_US, "en").blocks)


async def test_remind_is_limited_audited_and_leads_to_the_card(slack):
    async with slack.open():
        await slack.asks()
        assert "guest" in await slack.told("U0DAVE", "remind")
        await slack.told("U0ALICE", "remind")
        assert "remind" not in slack.buttons()
        press = Interaction(InteractionType.REMIND, slack.request().id, "button")
        with pytest.raises(UserError, match="reminded recently"):
            await asyncio.to_thread(slack.made.approvals.handle, press, Account("T0LOCAL", "U0CAROL"))
        (reminder,) = reminders(slack, "D0CAROL")
        assert slack.card()["ts"].replace(".", "") in shown(reminder)
        slack.later_us += 5 * MINUTE_US
        await slack.settle()
        await slack.told("U0ALICE", "remind")
        await slack.clicks("U0CAROL", "form/approve", reminder)
        await slack.submits("U0CAROL", {})
    assert slack.request().approved_us
    assert [event["actor"] for event in slack.events(EventType.REQUEST_REMINDED)] == ["T0LOCAL/U0ALICE"] * 2
    assert slack.ledger.verify().problem is None


async def test_replicas_send_one_reminder(slack, local_slack, engine, threads):
    async with slack.open():
        await slack.asks()
    replicas = [slack, SlackHarness(local_slack, engine, threads)] * 2
    click = (Interaction(InteractionType.REMIND, "req1", "button"), slack.request().requester)
    calls = [asyncio.to_thread(replica.made.approvals.handle, *click) for replica in replicas]
    replies = await asyncio.gather(*calls, return_exceptions=True)
    assert sum(isinstance(reply, UserError) for reply in replies) == 3
    assert len(slack.events(EventType.REQUEST_REMINDED)) == 1


@pytest.mark.parametrize(
    ("cluster", "alert_minute", "over_us", "expected"),
    [
        ("pve-prod", 0, None, [5, 15, 30, 60, 120]),
        ("pve-prod", 40, None, [40, 60, 120]),
        ("pve-prod", 0, 2, [120]),
        ("pve-test", 0, None, [120]),
    ],
)
async def test_open_alert_brings_reminders_forward(slack, cluster, alert_minute, over_us, expected):
    async with slack.open():
        await slack.asks()
    reminded_at = []
    for minute in (0, 4, 5, 6, 14, 15, 30, 40, 59, 60, 119, 120):
        slack.later_us = minute * MINUTE_US + MINUTE_US // 2
        if minute == alert_minute:
            store_alert(slack, cluster, over_us)
        slack.made.sweep.fire_due_timers()
        if len(slack.events(EventType.REQUEST_REMINDED)) > len(reminded_at):
            reminded_at.append(minute)
    assert reminded_at == expected


async def test_late_reason_gets_a_message_of_its_own(slack, monkeypatch):
    monkeypatch.setattr(delivery, "_REVISION_US", -1)
    async with slack.open():
        await slack.asks()
        await slack.told("U0CAROL", "deny")
        await slack.submits("U0CAROL", {"reason": "not now"})
    assert ["not now" in message["text"] for message in slack.messages("D0ALICE")] == [False, True]


@pytest.mark.parametrize("via", ["button", "command"])
async def test_denial_reaches_requester_and_history_with_its_reason(slack, via):
    reason = "not now <!channel>"
    async with slack.open():
        await slack.asks()
        if via == "button":
            await slack.told("U0CAROL", "deny")
            await slack.submits("U0CAROL", {"reason": reason})
        else:
            await slack.send_command(f'requests deny req1 --reason "{reason}"', "U0CAROL")
        direct = slack.messages("D0ALICE")
        thread = [message for message in slack.messages() if message.get("thread_ts")]
        await slack.send_command("history")
    assert len(direct) == 1
    assert ["Denied by carol: not now" in shown(message) for message in thread] == [True]
    assert shown(direct[0]).lower().count("denied") == 1
    assert "Denied by carol: not now" in shown(direct[-1])
    assert "not now" in direct[-1]["text"]
    assert "<!channel>" not in direct[-1]["text"]
    assert "U0CAROL" not in "".join(map(shown, [*direct, slack.card()]))
    assert "Denied by carol: not now" in shown(slack.messages()[-1])
