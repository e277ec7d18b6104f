"""The Share button posts the report that the user saw, where the policy and the channel allow it."""

from dataclasses import replace

import pytest
from sqlalchemy import delete

from bot.approvals.messages import InboundCommand
from bot.commands import policy, responder
from bot.commands.policy import Rule
from bot.commands.result import Response
from bot.core.action import Report, Risk, Severity
from bot.core.events import EventType
from bot.core.i18n import verbatim
from bot.core.identity import Account, MembershipStatus, User
from bot.slack.outbound import delivery
from bot.slack.outbound.replies import build_replies
from bot.slack.views.block_kit import COMMAND_ACTION_ID
from bot.store.db.tables import outbox
from tests.demo.slack.helpers import post_thread_button
from tests.slack import harness
from tests.slack.gear_action import GEAR
from tests.slack.harness import OPS, SlackHarness

OWNERS = Rule(clusters=frozenset({"pve-prod"}), groups=frozenset({"ops"}))
ALICE = User(Account("T0LOCAL", "U0ALICE"), "alice", "alice", MembershipStatus.MEMBER, "en")


@pytest.fixture(autouse=True)
def gear_read(monkeypatch):
    def report(_args, facts, _after):
        return Report(Severity.GOOD, verbatim(f"<!channel> number {facts.number.value}"))

    show = replace(GEAR.subcommands[0], name="show", change=None, report=report)
    monkeypatch.setattr(harness, "GEAR", replace(GEAR, subcommands=(*GEAR.subcommands, show)))
    monkeypatch.setitem(policy.RISKS, ("gear", "show"), Risk.READ)


async def read(slack, channel=OPS):
    await slack.send_command("gear show", channel=channel)
    return slack.messages(channel)[-1]


def public(slack, channel=OPS):
    return [one for one in slack.messages(channel) if not one.get("ephemeral_to")]


async def test_share_posts_the_report_as_seen_and_is_audited(slack):
    async with slack.open():
        reply = await read(slack)
        assert public(slack) == []
        slack.nodes.number = 8
        await slack.told("U0ALICE", "share", reply)
    [shared] = public(slack)
    assert shared["text"].startswith("Shared by alice")
    assert "&lt;!channel&gt; number 7" in shared["text"]
    assert slack.buttons(shared) == []
    event = slack.events(EventType.COMMAND_ANSWERED)[-1]
    assert (event["cluster"], event["detail"]["line"], event["detail"]["channel"]) == (
        "pve-prod",
        "share gear show",
        OPS,
    )


@pytest.mark.parametrize(("channel", "url_uses"), [(OPS, 0), ("C0RANDOM", 1)])
async def test_share_uses_the_response_url_only_where_the_bot_is_no_member(slack, channel, url_uses):
    async with slack.open():
        await slack.told("U0ALICE", "share", await read(slack, channel))
    assert len(public(slack, channel)) == 1
    assert list(slack.server.response_urls.urls.values())[-1].uses == url_uses


async def test_share_is_withheld_if_the_channel_becomes_external_before_delivery(slack):
    async with slack.open():
        await slack.clicks("U0ALICE", "share", await read(slack))
        await slack.work()
        slack.channel(OPS, is_ext_shared=True)
        await slack.settle()
    assert public(slack) == []
    assert "The report was not shared" in slack.private_messages("U0ALICE")[-1]


@pytest.mark.parametrize("is_member", [True, False])
async def test_report_in_a_thread_is_shared_in_that_thread(slack, is_member):
    async with slack.open():
        button = await post_thread_button(slack.server, COMMAND_ACTION_ID, "gear show")
        await slack.told("U0ALICE", COMMAND_ACTION_ID, button)
        if not is_member:
            slack.channel(OPS, members=frozenset({"U0ALICE"}), is_private=False)
        await slack.told("U0ALICE", "share", slack.messages()[-1])
    shared = public(slack)[-1]
    assert shared["text"].startswith("Shared by alice")
    assert shared["thread_ts"] == button["thread_ts"]


async def test_share_is_refused_in_an_externally_shared_channel(slack):
    async with slack.open():
        reply = await read(slack)
        slack.channel(OPS, is_ext_shared=True)
        assert "another organization" in await slack.told("U0ALICE", "share", reply)
    assert public(slack) == []
    assert len(slack.events(EventType.COMMAND_REFUSED)) == 1


@pytest.mark.parametrize(
    ("rules", "channel", "count"), [((OWNERS,), OPS, 1), ((OWNERS,), "C0GENERAL", 0), ((), "C0GENERAL", 1)]
)
async def test_restricted_report_is_shared_only_in_the_clusters_channels(
    local_slack, engine, threads, rules, channel, count
):
    slack = SlackHarness(local_slack, engine, threads, rules=rules)
    async with slack.open():
        reply = await slack.told("U0ALICE", "share", await read(slack, channel))
    assert len(public(slack, channel)) == count
    assert ("restricted to ops" in reply) == (count == 0)


@pytest.mark.parametrize(("channel", "count"), [(OPS, 1), ("C0GENERAL", 0)])
async def test_report_that_includes_another_read_follows_its_restriction(
    local_slack, engine, threads, monkeypatch, channel, count
):
    monkeypatch.setattr(responder, "with_evidence", lambda response, *_: replace(response, includes=("gear turn",)))
    rule = Rule(risks=frozenset({Risk.DESTRUCTIVE}), groups=frozenset({"ops"}))
    slack = SlackHarness(local_slack, engine, threads, rules=(rule,))
    async with slack.open():
        await slack.told("U0ALICE", "share", await read(slack, channel))
    assert len(public(slack, channel)) == count


async def test_user_who_lost_access_cannot_share(slack):
    async with slack.open():
        reply = await read(slack)
        slack.knows("U0ALICE", is_restricted=True)
        slack.later_us += 3600 * 1_000_000
        await slack.told("U0ALICE", "share", reply)
    assert public(slack) == []
    assert "guest" in slack.events(EventType.COMMAND_REFUSED)[0]["detail"]["said"]


async def test_expired_report_is_explained(slack):
    async with slack.open():
        reply = await read(slack)
        with slack.engine.begin() as connection:
            connection.execute(delete(outbox))
        assert "Run the command again" in await slack.told("U0ALICE", "share", reply)


@pytest.mark.parametrize(
    ("action", "subcommand", "cluster", "channel", "is_offered"),
    [
        ("status", "status", "pve-prod", OPS, True),
        ("diagnose", "diagnose", "pve-prod", OPS, True),
        ("status", "status", "pve-prod", "D0ALICE", False),
        ("status", "status", "pve-prod", "", False),
        ("audit", "list", None, OPS, False),
        ("certs", "backup", "pve-prod", OPS, False),
        ("remove", "remove", "pve-prod", OPS, False),
    ],
)
def test_share_is_offered_only_for_cluster_reads_in_a_channel(action, subcommand, cluster, channel, is_offered):
    answer = Response(
        action, Report(Severity.GOOD, verbatim("fine")), action=action, subcommand=subcommand, cluster=cluster
    )
    [reply] = build_replies(answer, InboundCommand("key", action, ALICE.account, "slack", 0, channel), ALICE)
    assert ("'action_id': 'share'" in str(reply.payload["blocks"])) == is_offered


@pytest.mark.parametrize(("status", "code"), [(404, "expired_url"), (403, "restricted_action")])
async def test_share_that_slack_refuses_is_reported_and_not_shown_as_shared(slack, monkeypatch, status, code):
    async def refuse(*_args):
        delivery._raise_for_response(status, None, code)

    async with slack.open():
        reply = await read(slack)
        slack.channel(OPS, members=frozenset({"U0ALICE"}), is_private=False)
        monkeypatch.setattr(delivery.OutboxSender, "_respond", refuse)
        await slack.told("U0ALICE", "share", reply)
    answer = slack.messages("D0ALICE")[-1]["text"]
    assert "The report was not shared" in answer
    assert "Shared by" not in answer
    assert public(slack) == []
