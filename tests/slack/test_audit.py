"""`audit` in Slack: queries, paging, request histories and read permissions."""

from __future__ import annotations

import asyncio
from concurrent.futures import ThreadPoolExecutor

import pytest
from sqlalchemy import Engine

from bot.commands.policy import Rule
from bot.config.schema import ReadingTable
from bot.core.events import Event, EventType
from bot.demo.slack.server import LocalSlack
from bot.ledger.query import Scope
from tests.slack.harness import OPS, JsonObject, SlackHarness
from tests.store.ledger.test_chain import without_guards

pytestmark = pytest.mark.integration

OWN = ReadingTable(everybody=Scope.OWN, groups={"glass": Scope.ALL})


def happened(office: SlackHarness, count: int, actor: str = "T0LOCAL/U0BOB", cluster: str | None = "pve-prod") -> None:
    for number in range(count):
        office.ledger.record(
            Event(
                EventType.COMMAND_ANSWERED,
                actor,
                cluster,
                "status",
                outcome="good",
                detail={"line": f"deed {number}", "name": "bob"},
            )
        )


def shown(office: SlackHarness, user: str = "U0ALICE") -> JsonObject:
    return [one for one in office.messages() if one.get("ephemeral_to") == user][-1]


def turns(message: JsonObject) -> dict[str, str]:
    """The lines behind the buttons, by what stands on them."""
    elements = [one for block in message["blocks"] if block["type"] == "actions" for one in block["elements"]]
    return {one["text"]["text"]: one["value"] for one in elements}


async def turned(office: SlackHarness, label: str, user: str = "U0ALICE") -> JsonObject:
    """Press it; what is there then in the place of the message."""
    message = shown(office, user)
    buttons = [one for block in message["blocks"] if block["type"] == "actions" for one in block["elements"]]
    (button,) = [one for one in buttons if one["text"]["text"] == label]
    await office.clicks(user, button["action_id"], message)
    await office.settle()
    return shown(office, user)


async def test_what_happened_is_asked_by_who_what_and_when(office: SlackHarness, transport: str) -> None:
    async with office.open(transport):
        await office.asks()
        await office.told("U0CAROL", "approve")
        for line in ("audit who:carol", "audit what:vote since:yesterday", "audit qui:carol depuis: il y a 2 heures"):
            told = await office.types(line)
            assert "vote.recorded" in told
            assert "carol" in told
            assert "request.created" not in told
        assert "No matching events" in await office.types("audit who:carol until:yesterday")


async def test_the_answer_is_for_who_asked_alone_unless_they_say_otherwise(office: SlackHarness) -> None:
    async with office.open():
        await office.types("audit")
        assert shown(office)["ephemeral_to"] == "U0ALICE"
        await office.types("audit --public")
        public = [one for one in office.messages(OPS) if not one.get("ephemeral_to")]
        assert "Events:" in public[-1]["text"]


async def test_in_a_channel_that_nobody_configured_nothing_is_shown_to_all(office: SlackHarness) -> None:
    async with office.open():
        for line in ("audit --public", "audit chart --public", "audit export --public"):
            assert "Run the command there, or without --public" in await office.types(line, channel="C0GENERAL")


async def test_a_page_where_others_read_stays_when_somebody_turns_it_over(office: SlackHarness) -> None:
    happened(office, 15)
    async with office.open():
        await office.types("audit --public")
        public = [one for one in office.messages(OPS) if not one.get("ephemeral_to")][-1]
        await office.clicks("U0CAROL", "turn/0", public)
        await office.settle()
        assert [one for one in office.messages(OPS) if one["ts"] == public["ts"]] == [public]
        assert "deed 0" in shown(office, "U0CAROL")["text"]


async def test_nothing_is_shown_to_all_where_another_organisation_reads(office: SlackHarness) -> None:
    async with office.open():
        office.channel(OPS, is_ext_shared=True)
        assert "shared with another organization" in await office.types("audit --public")
        assert "Events:" in await office.types("audit")


async def test_pages_are_turned_over_in_place_there_and_back(office: SlackHarness, transport: str) -> None:
    happened(office, 25)
    async with office.open(transport):
        assert "Events: 25" in await office.types("audit who:bob")
        first = shown(office)
        assert turns(first).keys() == {"Older", "Filter…"}
        second = await turned(office, "Older")
        assert second["ts"] == first["ts"]
        assert "deed 14" in second["text"]
        assert "deed 15" not in second["text"]
        assert turns(second).keys() == {"Newer", "Older", "Filter…"}
        third = await turned(office, "Older")
        assert turns(third).keys() == {"Newer", "Filter…"}
        assert "deed 4" in third["text"]
        back = await turned(office, "Newer")
        assert "deed 14" in back["text"]
        assert "deed 4" not in back["text"].replace("deed 14", "")
        assert "deed 24" in (await turned(office, "Newer"))["text"]


async def test_the_same_button_pressed_again_within_a_moment_turns_again(office: SlackHarness) -> None:
    happened(office, 25)
    async with office.open():
        await office.types("audit who:bob")
        for label in ("Older", "Newer", "Older", "Newer", "Older"):
            page = await turned(office, label)
        assert "deed 14" in page["text"]


async def test_rights_are_asked_again_at_each_turn(
    local_slack: LocalSlack, engine: Engine, threads: ThreadPoolExecutor
) -> None:
    """Also of whoever forges the line behind a button: it is a command, and grants nothing."""
    rule = Rule(actions=frozenset({"audit"}), clusters=frozenset({"pve-prod"}), groups=frozenset({"glass"}))
    office = SlackHarness(local_slack, engine, threads)
    happened(office, 25)
    async with office.open():
        await office.types("audit who:bob", "U0CAROL")
        page = shown(office, "U0CAROL")
        object.__setattr__(office.made.clerk.workflow, "rules", (rule,))
    closed = SlackHarness(local_slack, engine, threads, rules=(rule,))
    async with closed.open():
        await closed.clicks("U0CAROL", "turn/0", page)
        await closed.settle()
        told = shown(closed, "U0CAROL")["text"]
        assert "deed" not in told
        assert "Events for pve-prod are hidden" in told


async def test_a_guest_reads_nothing(office: SlackHarness) -> None:
    happened(office, 1)
    async with office.open():
        assert "is a guest" in await office.types("audit", "U0DAVE")


MATRIX = [
    # What who is in the group sees of their own, of a cluster, of no cluster.
    (Scope.OWN, True, False, False),
    (Scope.CLUSTERS, True, True, False),
    (Scope.ALL, True, True, True),
]


@pytest.mark.parametrize(("scope", "own", "of_cluster", "other"), MATRIX)
async def test_each_group_reads_as_far_as_the_configuration_says(
    local_slack: LocalSlack,
    engine: Engine,
    threads: ThreadPoolExecutor,
    scope: Scope,
    *,
    own: bool,
    of_cluster: bool,
    other: bool,
) -> None:
    everybody = Scope.ALL if scope is Scope.OWN else Scope.OWN
    office = SlackHarness(
        local_slack, engine, threads, reading=ReadingTable(everybody=everybody, groups={"ops": scope})
    )
    office.ledger.record(Event(EventType.COMMAND_ANSWERED, "T0LOCAL/U0ALICE", detail={"line": "her own"}))
    office.ledger.record(
        Event(EventType.COMMAND_ANSWERED, "T0LOCAL/U0BOB", "pve-prod", detail={"line": "of the cluster"})
    )
    office.ledger.record(Event(EventType.BOT_STARTED, "bot", detail={"line": "of nothing"}))
    async with office.open():
        told = await office.types("audit", "U0ALICE")
        assert [words in told for words in ("her own", "of the cluster", "of nothing")] == [own, of_cluster, other]
        for seq, may in ((2, own), (3, of_cluster), (4, other)):
            assert ("You are not allowed to read" not in await office.types(f"audit show {seq}", "U0ALICE")) is may


async def test_who_reads_only_their_own_asks_for_nobody_else(
    local_slack: LocalSlack, engine: Engine, threads: ThreadPoolExecutor
) -> None:
    office = SlackHarness(local_slack, engine, threads, reading=OWN)
    happened(office, 3)
    async with office.open():
        assert "You can only read your own events" in await office.types("audit who:bob", "U0CAROL")
        assert "You can only read your own events" in await office.types("audit who:nobody-such", "U0CAROL")
        assert "deed" not in await office.types("audit", "U0CAROL")
        assert "deed 0" in await office.types("audit who:moi", "U0BOB")
        assert "deed 0" in await office.types("audit --mine", "U0BOB")
        assert "deed 0" in await office.types("audit who:bob", "U0ALICE")


async def test_a_request_is_told_as_minutes_in_both_languages(office: SlackHarness) -> None:
    async with office.open():
        await office.asks('gear typed --reason "the gear is hot"')
        await office.told("U0CAROL", "approve")
        await office.types("requests deny req1 --reason no", "U0BOB")
        english = await office.types("audit request req1")
        french = await office.types("audit show req1", "U0BOB")
    assert "History of request req1: Turn the gear" in english
    for words in ("Participants: ", "alice created the request: “the gear is hot”", "Command: gear typed"):
        assert words in english
    assert "Historique de la demande req1\u00a0: Tourner l'engrenage" in french
    assert "alice a créé la demande\u00a0: «\u00a0the gear is hot\u00a0»" in french


async def test_a_request_of_ones_own_is_told_whole_also_to_who_reads_only_their_own(
    local_slack: LocalSlack, engine: Engine, threads: ThreadPoolExecutor
) -> None:
    office = SlackHarness(local_slack, engine, threads, reading=ReadingTable(everybody=Scope.OWN))
    async with office.open():
        await office.asks()
        await office.told("U0CAROL", "approve")
        told = await office.types("audit request req1")
        assert "approved it on the card" in told
        assert "approved it on the card" in await office.types("audit request req1", "U0CAROL")
        assert "Vous n'avez pas accès à req1" in await office.types("audit request req1", "U0BOB")


async def test_times_are_those_where_the_person_is(office: SlackHarness) -> None:
    happened(office, 1)
    async with office.open():
        assert "When (Europe/London)" in await office.types("audit")
        assert "Quand (Europe/Paris)" in await office.types("audit", "U0BOB")
        office.knows("U0ALICE", tz="")
        office.later_us += 61_000_000  # what Slack said is believed for a minute
        assert "When (UTC)" in await office.types("audit")


async def test_that_the_ledger_was_read_is_in_the_ledger_with_the_question_only(office: SlackHarness) -> None:
    happened(office, 1)
    async with office.open():
        await office.types("audit who:bob text:deed")
        await office.types("audit show 2")
    reads = office.events(EventType.AUDIT_READ)
    assert [one["detail"]["what"] for one in reads] == ["audit who:bob text:deed", "show 2"]
    assert {one["actor"] for one in reads} == {"T0LOCAL/U0ALICE"}
    assert all("deed 0" not in str(one) for one in reads)


async def test_what_cannot_be_is_said_plainly(office: SlackHarness) -> None:
    happened(office, 1)
    refused = {
        "audit who:bobb": "No events for user “bobb”. Did you mean “bob”?",
        "audit whom:bob": "“whom:bob” is not a filter. Did you mean “who:”?",
        "audit what:vottes": "is neither an action nor an event type. Did you mean “vote”?",
        "audit since:yesteday": "“yesteday” is not a recognized date or time. Did you mean “yesterday”?",
        "audit since:2026-02-30": "is not a valid date",
        "audit since:25:61": "is not a valid time",
        "audit since:demain": "is in the future",
        "audit since:today until:last week": "is not before",
        "audit since:2h until:3h": "is not before",
        "audit cluster:pve-prd": "Unknown cluster “pve-prd”. Did you mean “pve-prod”?",
        "audit outcome:godo": "Did you mean “good”?",
        "audit who:bob who:alice": "who: is given twice",
        "audit who:": "who: needs a value",
        "audit who:bob --mine": "--mine conflicts",
        "audit cluster:pve-prod --cluster pve-prod2": "cluster: is given twice",
        "audit node:../etc": "is not a node name",
        "audit show nosuch": "The audit log has no request nosuch",
        "audit show 999": "The audit log has no event 999",
        "audit show 0": "is not an event number",
        "audit 12": "/pve-cluster audit show 12",
        "audit lst": "Did you mean “audit list”?",
    }
    async with office.open():
        for line, why in refused.items():
            assert why in await office.types(line), line


async def test_what_is_past_one_thousand_is_not_counted(office: SlackHarness) -> None:
    await asyncio.to_thread(happened, office, 1005)
    async with office.open():
        assert "Events: 1000+" in await office.types("audit who:bob")


async def test_the_ledger_is_verified_and_the_first_bad_row_named(office: SlackHarness) -> None:
    happened(office, 3)
    async with office.open():
        assert "events are intact" in await office.types("audit verify")
        without_guards(office.engine, "UPDATE audit_event SET body = body || ' ' WHERE seq = 3")
        told = await office.types("audit verify")
        assert "has been altered: body altered at 3" in told
        assert "audit verify with --anchor on the bot's server" in told
        assert "a été altéré" in await office.types("audit verify", "U0BOB")
