"""`history` in Slack: rows, filters, paging, permissions and exports."""

import csv
import io
from concurrent.futures import ThreadPoolExecutor

import pytest
from sqlalchemy import Engine

from bot.approvals.request import Trigger
from bot.approvals.requirements import ApproverQuota
from bot.commands.policy import Rule
from bot.core.action import Risk
from bot.core.events import Event, EventType
from bot.demo.slack.server import LocalSlack
from bot.slack.views.block_kit import COMMAND_ACTION_ID, FORM_ACTION_ID
from tests.slack.audit_helpers import OWN, page_buttons, shown, turn_page
from tests.slack.handlers.command_form_helpers import elements
from tests.slack.harness import SlackHarness
from tests.slack.outbound.uploads_helpers import ALICE, content, files

pytestmark = pytest.mark.integration

NOTHING = "No matching changes or incidents"


def incident(slack: SlackHarness, seen: str = "pve02 is offline") -> None:
    detail = {"about": ["off pve02"], "seen": seen, "began_us": 1}
    slack.ledger.record(Event(EventType.INCIDENT_BEGAN, "bot", "pve-prod", outcome="bad", detail=detail))


async def changed(slack: SlackHarness) -> None:
    await slack.asks('gear turn --reason "=1+1;@x" --ticket OPS-7')
    await slack.told("U0CAROL", "approve")
    await slack.runs()
    slack.moves(Trigger.SUCCEED)


async def test_rows_filters_and_hint(slack: SlackHarness) -> None:
    async with slack.open():
        await changed(slack)
        incident(slack)
        reply = await slack.send_command("history")
        assert reply.index("pve02 is offline") < reply.index("Requested by alice · approved by carol")
        assert "OPS-7\nOpen req1" in reply
        for line in ("who:carol", "who:alice", "--mine", "what:gear", "what:run", "outcome:done", "text:ops-7"):
            reply = await slack.send_command(f"history {line}")
            assert ("req1" in reply, "offline" in reply) == (True, False), line
        for line in ("pve02", "what:incidents", "what:incident PVE02", "since:yesterday pve02", "outcome:bad"):
            reply = await slack.send_command(f"history {line}")
            assert ("req1" in reply, "offline" in reply) == (False, True), line
        for line in ("outcome:failed", "what:breakglass", "until:yesterday", "105", "pve0"):
            assert NOTHING in await slack.send_command(f"history {line}"), line
        assert "was read as a node name" in await slack.send_command("history alice")
        assert "audit what:vote" in await slack.send_command("history what:vote")
        assert "pve02 is offline" in await slack.send_command("audit node:pve02")
        assert "/pve-cluster history who:alice" in await slack.send_command("audit who:alice outcome:succeeded")
        assert "history" not in await slack.send_command("audit node:pve09")
    assert "history node:pve02" in [one["detail"]["what"] for one in slack.events(EventType.AUDIT_READ)]


async def test_break_glass_is_marked(break_glass_slack: SlackHarness) -> None:
    slack = break_glass_slack
    async with slack.open():
        await slack.asks()
        await slack.clicks("U0ALICE", "form/break_glass")
        await slack.submits("U0ALICE", {"reason": "Everything burns"})
        assert "approved by alice (break-glass)" in await slack.send_command("history what:breakglass")
        assert "req1" in await slack.send_command("history requester:alice")
        reply = await slack.send_command("history approver:alice")
        assert (NOTHING in reply, "only for their requester" in reply) == (True, True)


async def test_requester_and_approver_are_told_apart(slack: SlackHarness) -> None:
    async with slack.open():
        await changed(slack)
        incident(slack)
        for line in (
            "history requester:me",
            "history approver:@Carol today",
            "history requester=alice --approver carol who:carol",
            "history demandeur: moi approbateur: carol",
            "history approved by carol",
            "what did carol approve today?",
        ):
            reply = await slack.send_command(line)
            assert ("req1" in reply, "offline" in reply) == (True, False), line
        for line in ("requester:carol", "approver:me", "requester:alice approver:alice", "approver:carol yesterday"):
            assert NOTHING in await slack.send_command(f"history {line}"), line
        assert "Did you mean “carol”?" in await slack.send_command("history approver:carl")
        assert "approver: is given twice" in await slack.send_command("history approver:carol approver:me")
        assert "Did you mean “requester:”?" in await slack.send_command("history requestor:alice")


@pytest.mark.parametrize("command", ["audit", "audit chart", "audit export"])
async def test_audit_refers_a_role_to_history(slack: SlackHarness, command: str) -> None:
    async with slack.open():
        await changed(slack)
        reply = await slack.send_command(f"{command} approver:carol")
    assert "approver: selects changes, not events" in reply
    assert "/pve-cluster history approver:carol" in reply


async def test_filter_form_keeps_and_changes_roles(slack: SlackHarness) -> None:
    async with slack.open():
        await changed(slack)
        await slack.send_command("history 105 requester:carol text:ops")
        await slack.clicks("U0ALICE", FORM_ACTION_ID, shown(slack))
        fields = elements(await slack.view("U0ALICE"))
        filled = {name: field["initial_value"] for name, field in fields.items() if "initial_value" in field}
        assert filled == {"filters": "105", "filters/requester": "carol", "filters/text": "ops"}
        values = {"filters": None, "filters/requester": "alice", "filters/approver": "carol"}
        assert not (await slack.submits("U0ALICE", values))["errors"]
    assert "req1" in shown(slack)["text"]
    assert page_buttons(shown(slack))["Filter…"] == "history requester:alice approver:carol text:ops"


async def test_button_opens_the_request_and_keeps_the_list(slack: SlackHarness) -> None:
    async with slack.open():
        await changed(slack)
        incident(slack)
        await slack.send_command("history")
        listing = shown(slack)
        buttons = page_buttons(listing)
        assert [*buttons] == ["Open req1", "Filter…", "Export as CSV", "Outside the bot"]
        assert buttons["Open req1"] == "audit request req1"
        await slack.clicks("U0ALICE", COMMAND_ACTION_ID, listing)
        await slack.settle()
        assert shown(slack)["ts"] != listing["ts"]
    assert slack.events(EventType.AUDIT_READ)[-1]["detail"]["what"] == "request req1"


async def test_full_page_with_long_reasons_is_one_message(slack: SlackHarness) -> None:
    async with slack.open():
        for number in range(1, 12):
            await slack.asks(f"gear turn --reason {'é' * 200} --ticket OPS-{number}")
            await slack.send_command(f"requests cancel req{number}")
        await slack.send_command("history requester:alice")
        opened = [f"Open req{number}" for number in range(11, 1, -1)]
        assert [*page_buttons(shown(slack))] == [*opened, "Older", "Filter…", "Export as CSV"]
        older = page_buttons(await turn_page(slack, "Older"))
    assert (older["Open req1"], older["Newest"]) == ("audit request req1", "history requester:alice")


async def test_older_button_keeps_filters(slack: SlackHarness) -> None:
    for number in range(12):
        incident(slack, f"problem {number}.")
    async with slack.open():
        assert "problem 2." in await slack.send_command("history pve02 since:2h")
        older = await turn_page(slack, "Older")
        assert [number for number in range(12) if f"problem {number}." in older["text"]] == [0, 1]
        assert "Older" not in page_buttons(older)
        assert "problem 11." in (await turn_page(slack, "Newest"))["text"]
        assert "There is no node “pve9”" in (await slack.send_command("history pve9")).partition("\n")[0]
        assert "problem 11." in await slack.send_command("history what:incident pve02 7j")
        assert "Understood as" not in await slack.send_command("history 200 aujourd'hui")
        assert NOTHING in await slack.send_command("history la semaine dernière")


@pytest.mark.parametrize("action", ["audit", "history"])
@pytest.mark.parametrize("clusters", [frozenset(), frozenset({"pve-prod"})])
async def test_policy_restricts_history(
    local_slack: LocalSlack, engine: Engine, threads: ThreadPoolExecutor, action: str, clusters: frozenset[str]
) -> None:
    rule = Rule(frozenset({action}), clusters, groups=frozenset({"glass"}))  # only alice
    hint = "audit who:alice outcome:succeeded"  # only the history has matches
    slack = SlackHarness(local_slack, engine, threads, rules=(rule,))
    async with slack.open():
        await changed(slack)
        incident(slack)
        for line in ("history", "history request:req1", "history approver:me", "history export", hint):
            reply = await slack.send_command(line, "U0CAROL")
            assert [word for word in ("OPS-7", "offline", "has matches", "rows of") if word in reply] == []
        assert "OPS-7" in await slack.send_command("history")


async def test_own_scope_shows_only_requests_taken_part_in(
    local_slack: LocalSlack, engine: Engine, threads: ThreadPoolExecutor
) -> None:
    slack = SlackHarness(local_slack, engine, threads, reading=OWN)
    async with slack.open():
        await changed(slack)
        incident(slack)
        reply = await slack.send_command("history", "U0CAROL")
        assert ("OPS-7" in reply, "offline" in reply, "and no incidents" in reply) == (True, False, True)
        assert "Open req1" in await slack.send_command("history approver:me", "U0CAROL")
        for line in ("history requester:alice", "history requester:nobody"):
            assert "remove the requester: filter" in await slack.send_command(line, "U0CAROL")
        assert "Aucune modification ni aucun incident" in await slack.send_command(
            "history", "U0BOB"
        )  # Bob reads French


@pytest.mark.parametrize("person", ["who:carol", "approver:carol", "requester:alice"])
async def test_export_is_confirmed_recorded_and_formula_safe(slack: SlackHarness, person: str) -> None:
    async with slack.open():
        await changed(slack)
        incident(slack)  # only the filter keeps it out of the file
        await slack.send_command(f"history {person}")
        await turn_page(slack, "Export as CSV")
        assert files(slack, ALICE) == []
        await slack.told("U0ALICE", "approve", slack.card(ALICE))
        await slack.runs("req2")
        assert "req2" not in await slack.send_command("history")
    (file,) = [one for one in files(slack, ALICE) if one["name"].endswith(".csv")]
    (row,) = csv.DictReader(io.StringIO(content(slack, file).decode()))
    assert (row["requester"], row["approvers"], row["outcome"]) == ("alice", "carol", "succeeded")
    assert row["reason"] == "'=1+1;'@x"
    assert [one["detail"]["events"] for one in slack.events(EventType.AUDIT_EXPORTED)] == [1]


async def test_export_needs_the_approvers_of_audit_export(
    local_slack: LocalSlack, engine: Engine, threads: ThreadPoolExecutor
) -> None:
    rule = Rule(
        frozenset({"audit"}), frozenset({"pve-prod"}), frozenset({Risk.CHANGE}), approvals=(ApproverQuota("ops"),)
    )
    slack = SlackHarness(local_slack, engine, threads, rules=(rule,))
    incident(slack)
    async with slack.open():
        await slack.send_command("history export")
    assert slack.request().requirements.slots == (ApproverQuota("ops"),)
