"""A dry run in Slack is one short message. Its button opens the plan that it summarized."""

from dataclasses import replace

import pytest
from sqlalchemy import delete

from bot import store
from bot.approvals.messages import DRY_RUN_KEY, InboundCommand
from bot.commands.plans.planner import DryRunReport, dry_run_report
from bot.commands.policy import Rule
from bot.commands.result import Response
from bot.core.action import Finding, Severity, Step, blocker
from bot.core.i18n import UserError, verbatim
from bot.core.identity import Account, MembershipStatus, User
from bot.core.rollout import GuestImpact
from bot.demo.slack.kit.lint import lint_blocks
from bot.slack.handlers.dry_run import DryRunDetails
from bot.slack.outbound.replies import build_replies
from bot.slack.views.dry_run import DETAILS_ACTION_ID
from bot.store.db.tables import outbox
from tests.demo.request_cards import blocks_text
from tests.slack.rollout_samples import rollout
from tests.support.builders import make_plan

ALICE = User(Account("T0LOCAL", "U0ALICE"), "alice", "alice", MembershipStatus.MEMBER, "en")
NEEDS = verbatim("1 approval")
PHONE_SCREEN = 1_650  # characters


def finding(level, text, code):
    return Finding(level, verbatim(text).with_code(code))


def reply_to(report, language="en"):
    """Return the text of the only message, and that of its modal."""
    command = InboundCommand("key", "line", ALICE.account, "slack", 0, "C0OPS")
    answer = Response("line", report, action="reboot", subcommand="reboot", cluster="prod")
    [message] = build_replies(answer, command, replace(ALICE, language=language))
    assert lint_blocks(message.payload["blocks"], "message") == []
    details = message.payload.get(DRY_RUN_KEY, {"modal": {"blocks": []}})["modal"]["blocks"]
    assert not details or lint_blocks(details, "modal") == []
    return blocks_text(message.payload["blocks"]), blocks_text(details)


async def test_full_plan_is_the_one_summarized_and_lasts_as_long_as_the_reply(slack):
    async with slack.open():
        await slack.send_command("gear turn --dry-run")
        [reply] = slack.messages()
        slack.nodes.number = 8
        await slack.clicks("U0ALICE", DETAILS_ACTION_ID, reply)
        view = await slack.view("U0ALICE")
        with slack.engine.begin() as connection:
            connection.execute(delete(outbox))
        assert "no longer stored" in await slack.told("U0ALICE", DETAILS_ACTION_ID, reply)
    text = blocks_text(reply["blocks"])
    assert "Yes, with risks: Turn the gear" in text.splitlines()[0]
    assert all(part in text for part in ("it is hot", "turn --by=0", "turn it back", "Would need"))
    assert "test 7 -eq 7" not in text
    assert "test 7 -eq 7" in blocks_text(view["blocks"])
    assert slack.buttons(reply) == [DETAILS_ACTION_ID]
    assert DRY_RUN_KEY not in reply


async def test_full_plan_needs_the_same_user_and_todays_permission(slack):
    async with slack.open():
        await slack.send_command("gear turn --dry-run")
    [id_] = (block["elements"][0]["value"] for block in slack.messages()[0]["blocks"] if block["type"] == "actions")
    flow = slack.made.handler.workflow
    restarted = DryRunDetails(flow, slack.directory.who, store.SqlOutbox(slack.engine).dry_run)
    assert restarted.load(id_, ALICE.account)["title"]["text"] == "Full plan"
    with pytest.raises(UserError, match="no longer stored"):
        restarted.load(id_, Account("T0LOCAL", "U0BOB"))
    rule = Rule(clusters=frozenset({"pve-prod"}), groups=frozenset({"storage"}))
    with pytest.raises(UserError, match="storage"):
        replace(restarted, workflow=replace(flow, rules=(rule,))).load(id_, ALICE.account)


def test_plan_without_risks_is_a_plain_yes():
    text, _ = reply_to(dry_run_report(replace(make_plan(steps=2), findings=()), NEEDS))
    assert text.startswith("✅ OK · Yes, the checks pass")


@pytest.mark.parametrize("language", ["en", "fr"])
def test_rollout_of_32_nodes_fits_a_screen_with_its_risks(language):
    risks = tuple(finding(Severity.WARNING, f"pve{n:02} is hot", "test.hot") for n in range(1, 33))
    plan = rollout(32, guests=GuestImpact(tuple(range(100, 600))), findings=risks, packages=200).plan
    plan = replace(plan, preconditions={"guests": {str(n): f"{n} (web)" for n in range(100, 600)}, "on": [*plan.hosts]})
    text, details = reply_to(dry_run_report(plan, NEEDS), language)
    assert text.startswith("⚠️")
    assert len(text) < PHONE_SCREEN
    assert "is hot" in text
    assert "500" in text
    assert all(part in details for part in ("pve17 is hot", "599 (web)", "libexample198"))


def test_guest_downtime_alone_is_a_risk():
    plan = replace(rollout(guests=GuestImpact((101,))).plan, preconditions={"guests": {"101": "101 (web)"}})
    assert "Yes, with risks" in reply_to(dry_run_report(plan, NEEDS))[0]


def test_plan_too_long_to_approve_is_a_no():
    plan = make_plan(steps=1)
    step = Step(plan.steps[0].on, verbatim("long"), ("sh", "-c", "true\n" * 60_000))
    text, details = reply_to(dry_run_report(replace(plan, steps=(step,)), NEEDS))
    assert "No, " in text.splitlines()[0]
    assert "too long to show for approval" in text
    assert details.startswith("Only the beginning fits")


def test_risks_beyond_one_message_are_announced():
    risks = tuple(finding(Severity.WARNING, f"risk {n} " + "x" * 400, f"test.kind-{n}") for n in range(40))
    text, details = reply_to(dry_run_report(replace(make_plan(steps=1), findings=risks), NEEDS))
    assert "may include risks" in text
    assert "risk 39" in details


@pytest.mark.parametrize("guests", [1, 1_000])
def test_refusal_says_no_with_every_kind_of_cause(guests):
    stuck = [blocker(verbatim(f"guest {n} has a local disk").with_code("test.disk")) for n in range(guests)]
    findings = (*stuck, finding(Severity.WARNING, "it is hot", "test.hot"))
    text, details = reply_to(DryRunReport(Severity.BAD, verbatim("Cannot"), findings=findings, subject="reboot pve02"))
    assert "No, reboot pve02 cannot run now" in text.splitlines()[0]
    assert len(text) < PHONE_SCREEN
    assert "guest 0 has a local disk" in text
    assert "it is hot" in text
    assert ("All findings" in text, "guest 999 has" in details) == (guests > 1, guests > 1)
