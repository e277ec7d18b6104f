"""The `requests` command lists, reposts, cancels, denies and stops requests."""

from concurrent.futures import ThreadPoolExecutor

import pytest
from sqlalchemy import Engine

from bot.approvals.request import State
from bot.commands.policy import RISKS, Rule
from bot.commands.replies.help import with_help
from bot.commands.syntax.parser import parse
from bot.core.events import EventType
from bot.demo.slack.server import LocalSlack
from bot.services.requests_command import ACTION, INTERACTIONS, MAX_LISTED, list_report
from tests.commands.helpers import shown
from tests.slack.card_helpers import card_text
from tests.slack.harness import SlackHarness
from tests.store.sample_requests import store_request
from tests.support.builders import make_request

pytestmark = pytest.mark.integration


async def test_lists_show_open_waiting_and_own_requests(slack: SlackHarness, transport: str) -> None:
    async with slack.open(transport):
        await slack.asks()
        await slack.asks("gear typed", "U0CAROL")
        await slack.told("U0CAROL", "approve", slack.card("D0CAROL"))
        await slack.asks("gear long")
        await slack.send_command("requests cancel req3")
        everything = await slack.send_command("requests")
        waiting = await slack.send_command("requests pending")
        mine = await slack.send_command("requests mine")
    assert "Open requests: 2" in everything
    assert "approved and queued" in everything
    assert "Requests awaiting approval: 1" in waiting
    assert "req2" in waiting
    assert "req1" not in waiting
    assert "Your requests: 2" in mine
    assert "cancelled by the requester" in mine


def test_only_a_pending_request_has_a_review_button() -> None:
    requests = [make_request(id="req1", state=State.PENDING), make_request(id="req2", state=State.APPROVED)]
    assert [button.line for button in list_report(requests, None).buttons] == ["requests req1"]


async def test_list_uses_users_language(slack: SlackHarness) -> None:
    async with slack.open():
        await slack.asks()
        assert "Demandes en cours\u00a0: 1" in await slack.send_command("requests", "U0BOB")


async def test_deny_command_records_reason(slack: SlackHarness, transport: str) -> None:
    async with slack.open(transport):
        await slack.asks()
        assert "Denied" in await slack.send_command('requests deny req1 --reason "the gear is hot!"', "U0CAROL")
    request = slack.request()
    assert (request.state, request.ended_by) == (State.DENIED, "T0LOCAL/U0CAROL")
    assert "the gear is hot!" in card_text(slack.card())


@pytest.mark.parametrize("quoted", ["“l’engrenage est brûlé”", "‘l’engrenage est brûlé’", "« l’engrenage est brûlé »"])
async def test_reason_accepts_typographic_quotes(slack: SlackHarness, quoted: str, transport: str) -> None:
    async with slack.open(transport):
        await slack.asks()
        assert "Denied" in await slack.send_command(f"requests deny req1 —reason {quoted}", "U0CAROL")
    assert "l’engrenage est brûlé" in card_text(slack.card())


async def test_commands_are_authorized_like_clicks_and_recorded_as_commands(slack: SlackHarness) -> None:
    async with slack.open():
        await slack.asks()
        refused = [
            ("requests cancel req1", "U0CAROL", "Only the requester can cancel"),
            ("requests deny req1", "U0ALICE", "not an approver"),
            ("requests stop req1", "U0CAROL", "Too late: this request is waiting for approval"),
            ("requests stop req1", "U0DAVE", "is a guest"),
            ("requests cancel req9", "U0ALICE", "There is no request req9"),
        ]
        for line, user, why in refused:
            assert why in await slack.send_command(line, user)
    assert slack.request().state is State.PENDING
    recorded = slack.events(EventType.VOTE_REFUSED)
    assert {one["detail"]["via"] for one in recorded} == {"slash"}
    assert len(recorded) == len(refused) - 1  # a guest is not let in at all


async def test_stop_command_stops_approved_request(slack: SlackHarness) -> None:
    async with slack.open():
        await slack.asks()
        await slack.told("U0CAROL", "approve")
        assert (
            "Stopped" in await slack.send_command("requests stop REQ1", "U0BOB")
            or slack.request().state is State.DENIED
        )
    assert slack.request().state is State.DENIED


async def test_approval_by_command_is_not_possible(slack: SlackHarness) -> None:
    async with slack.open():
        await slack.asks()
        reply = await slack.send_command("requests approve req1", "U0CAROL")
        assert "use the button on its card" in reply
    assert slack.request().state is State.PENDING


async def test_unknown_request_is_reported(slack: SlackHarness) -> None:
    async with slack.open():
        assert "There is no request nosuch" in await slack.send_command("requests nosuch")
        assert "is not a request ID" in await slack.send_command("requests ../etc")


async def test_requests_command_queries_no_node(slack: SlackHarness) -> None:
    async with slack.open():
        await slack.asks()
        slack.nodes.asked.clear()
        for line in ("requests", "requests req1", "requests mine", "requests cancel req1"):
            await slack.send_command(line)
    assert slack.nodes.asked == []


async def test_user_without_cluster_access_sees_none_of_its_requests(
    local_slack: LocalSlack, engine: Engine, threads: ThreadPoolExecutor
) -> None:
    """The user cannot open one either. Requests of unrestricted clusters are still listed."""
    only_ops = Rule(actions=frozenset({"requests"}), clusters=frozenset({"pve-prod"}), groups=frozenset({"ops"}))
    slack = SlackHarness(local_slack, engine, threads, rules=(only_ops,))
    async with slack.open():
        await slack.asks()
        store_request(engine, "other", cluster="pve-test", person="T0LOCAL/U0CAROL")
        cards = len(slack.messages("D0CAROL"))
        for words in ("requests", "requests pending"):
            listing = await slack.send_command(words, "U0CAROL")
            assert "req1" not in listing
            assert "other" in listing
            assert "Requests for pve-prod are hidden. “requests” is for members of: ops" in listing
        assert "is for members of: ops" in await slack.send_command("requests req1", "U0CAROL")
        assert len(slack.messages("D0CAROL")) == cards
        assert "are hidden" not in await slack.send_command("requests", "U0ALICE")
        assert "Request req1" in await slack.send_command("requests req1", "U0ALICE")


async def test_cluster_wide_rule_also_restricts_requests(
    local_slack: LocalSlack, engine: Engine, threads: ThreadPoolExecutor
) -> None:
    rule = Rule(clusters=frozenset({"pve-prod"}), groups=frozenset({"ops"}))
    slack = SlackHarness(local_slack, engine, threads, rules=(rule,))
    async with slack.open():
        await slack.asks()
        assert "Open requests: 0" in await slack.send_command("requests", "U0CAROL")
        assert "is for members of: ops" in await slack.send_command("requests req1", "U0CAROL")


def test_every_subcommand_is_open_to_all_with_bilingual_help() -> None:
    assert {(ACTION.name, syntax.name) for syntax in ACTION.subcommands} <= RISKS.keys()
    assert INTERACTIONS.keys() == {syntax.name for syntax in ACTION.subcommands} - {"list"}
    actions = with_help({ACTION.name: ACTION})
    command = parse("requests --help", actions)
    report = command.subcommand.report(command.args, None, None)
    for syntax in ("cancel ID", "deny ID", "stop ID", "requests [list] [WHICH]"):
        assert syntax in shown(report, "fr")


def test_truncated_list_count_is_not_shown_as_total() -> None:
    many = [make_request(id=f"r{n}") for n in range(MAX_LISTED + 1)]
    for found, count in ((many, "50+"), (many[1:], "50")):
        report = list_report(found, None)
        assert report.headline.render("en") == f"Open requests: {count}"
        assert len(report.tables[0].rows) == MAX_LISTED
