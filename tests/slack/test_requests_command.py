"""The `requests` command lists, reposts, cancels, denies and stops requests."""

from __future__ import annotations

from concurrent.futures import ThreadPoolExecutor

import pytest
from sqlalchemy import Engine

from bot.approvals.request import State
from bot.commands.help import with_help
from bot.commands.parser import parse
from bot.commands.policy import RISKS, Rule
from bot.core.events import EventType
from bot.demo.slack.server import LocalSlack
from bot.services.requests_command import ACTION, INTERACTIONS, MAX_LISTED, list_report
from tests.commands.test_help import shown
from tests.slack.card_helpers import card_text
from tests.slack.harness import SlackHarness
from tests.store.sample_requests import store_request
from tests.support.builders import make_request

pytestmark = pytest.mark.integration


async def test_the_lists_are_of_what_is_open_what_waits_and_ones_own(office: SlackHarness, transport: str) -> None:
    async with office.open(transport):
        await office.asks()
        await office.asks("gear typed", "U0CAROL")
        await office.told("U0CAROL", "approve", office.card("D0CAROL"))
        await office.asks("gear long")
        await office.types("requests cancel req3")
        everything = await office.types("requests")
        waiting = await office.types("requests pending")
        mine = await office.types("requests mine")
    assert "Open requests: 2" in everything
    assert "approved and queued" in everything
    assert "Requests awaiting approval: 1" in waiting
    assert "req2" in waiting
    assert "req1" not in waiting
    assert "Your requests: 2" in mine
    assert "cancelled by the requester" in mine


async def test_each_reads_the_list_in_their_language(office: SlackHarness) -> None:
    async with office.open():
        await office.asks()
        assert "Demandes en cours\u00a0: 1" in await office.types("requests", "U0BOB")


async def test_a_request_is_denied_by_word_with_its_reason(office: SlackHarness, transport: str) -> None:
    async with office.open(transport):
        await office.asks()
        assert "Denied" in await office.types('requests deny req1 --reason "the gear is hot!"', "U0CAROL")
    request = office.request()
    assert (request.state, request.ended_by) == (State.DENIED, "T0LOCAL/U0CAROL")
    assert "the gear is hot!" in card_text(office.card())


@pytest.mark.parametrize("quoted", ["“l’engrenage est brûlé”", "‘l’engrenage est brûlé’", "« l’engrenage est brûlé »"])
async def test_a_reason_is_quoted_as_keyboards_quote_it(office: SlackHarness, quoted: str, transport: str) -> None:
    async with office.open(transport):
        await office.asks()
        assert "Denied" in await office.types(f"requests deny req1 —reason {quoted}", "U0CAROL")
    assert "l’engrenage est brûlé" in card_text(office.card())


async def test_words_are_judged_as_presses_are_and_recorded_as_words(office: SlackHarness) -> None:
    async with office.open():
        await office.asks()
        refused = [
            ("requests cancel req1", "U0CAROL", "Only the requester can cancel"),
            ("requests deny req1", "U0ALICE", "not an approver"),
            ("requests stop req1", "U0CAROL", "Too late: this request is waiting for approval"),
            ("requests stop req1", "U0DAVE", "is a guest"),
            ("requests cancel req9", "U0ALICE", "There is no request req9"),
        ]
        for line, user, why in refused:
            assert why in await office.types(line, user)
    assert office.request().state is State.PENDING
    recorded = office.events(EventType.VOTE_REFUSED)
    assert {one["detail"]["via"] for one in recorded} == {"slash"}
    assert len(recorded) == len(refused) - 1  # a guest is not let in at all


async def test_an_approved_request_is_stopped_by_word(office: SlackHarness) -> None:
    async with office.open():
        await office.asks()
        await office.told("U0CAROL", "approve")
        assert "Stopped" in await office.types("requests stop REQ1", "U0BOB") or office.request().state is State.DENIED
    assert office.request().state is State.DENIED


async def test_nothing_is_approved_by_word(office: SlackHarness) -> None:
    async with office.open():
        await office.asks()
        said = await office.types("requests approve req1", "U0CAROL")
        assert "Unexpected argument" in said
    assert office.request().state is State.PENDING


async def test_a_request_that_there_is_not_is_said_so(office: SlackHarness) -> None:
    async with office.open():
        assert "There is no request nosuch" in await office.types("requests nosuch")
        assert "is not a request ID" in await office.types("requests ../etc")


async def test_no_node_is_asked_for_what_the_bot_keeps(office: SlackHarness) -> None:
    async with office.open():
        await office.asks()
        office.nodes.asked.clear()
        for line in ("requests", "requests req1", "requests mine", "requests cancel req1"):
            await office.types(line)
    assert office.nodes.asked == []


async def test_who_may_not_read_of_a_cluster_sees_none_of_its_requests(
    local_slack: LocalSlack, engine: Engine, threads: ThreadPoolExecutor
) -> None:
    """Nor do they open one; those of a cluster that no rule closes are listed all the same."""
    only_ops = Rule(actions=frozenset({"requests"}), clusters=frozenset({"pve-prod"}), groups=frozenset({"ops"}))
    office = SlackHarness(local_slack, engine, threads, rules=(only_ops,))
    async with office.open():
        await office.asks()
        store_request(engine, "other", cluster="pve-test", person="T0LOCAL/U0CAROL")
        cards = len(office.messages("D0CAROL"))
        for words in ("requests", "requests pending"):
            listing = await office.types(words, "U0CAROL")
            assert "req1" not in listing
            assert "other" in listing
            assert "Requests for pve-prod are hidden. “requests” is for members of: ops" in listing
        assert "is for members of: ops" in await office.types("requests req1", "U0CAROL")
        assert len(office.messages("D0CAROL")) == cards
        assert "are hidden" not in await office.types("requests", "U0ALICE")
        assert "Request req1" in await office.types("requests req1", "U0ALICE")


async def test_a_rule_for_everything_on_a_cluster_closes_its_requests_too(
    local_slack: LocalSlack, engine: Engine, threads: ThreadPoolExecutor
) -> None:
    rule = Rule(clusters=frozenset({"pve-prod"}), groups=frozenset({"ops"}))
    office = SlackHarness(local_slack, engine, threads, rules=(rule,))
    async with office.open():
        await office.asks()
        assert "Open requests: 0" in await office.types("requests", "U0CAROL")
        assert "is for members of: ops" in await office.types("requests req1", "U0CAROL")


def test_every_verb_is_for_everybody_and_has_its_help_in_both_languages() -> None:
    assert {(ACTION.name, verb.name) for verb in ACTION.verbs} <= RISKS.keys()
    assert INTERACTIONS.keys() == {verb.name for verb in ACTION.verbs} - {"list"}
    actions = with_help({ACTION.name: ACTION})
    command = parse("requests --help", actions)
    report = command.verb.report(command.args, None, None)
    for verb in ("cancel ID", "deny ID", "stop ID", "requests [list] [WHICH]"):
        assert verb in shown(report, "fr")


def test_more_than_are_shown_are_not_counted_as_if_that_were_all() -> None:
    many = [make_request(id=f"r{n}") for n in range(MAX_LISTED + 1)]
    for found, count in ((many, "50+"), (many[1:], "50")):
        report = list_report(found, None)
        assert report.headline.render("en") == f"Open requests: {count}"
        assert len(report.tables[0].rows) == MAX_LISTED
