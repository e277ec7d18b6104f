"""`audit` in Slack: queries, paging, request histories and read permissions."""

import asyncio
from concurrent.futures import ThreadPoolExecutor

import pytest
from sqlalchemy import Engine

from bot.commands.policy import Rule
from bot.config.schema import ReadingTable
from bot.core.events import Event, EventType
from bot.demo.slack.server import LocalSlack
from bot.ledger.query import Scope
from bot.slack.views.block_kit import COMMAND_ACTION_ID
from tests.slack.audit_helpers import OWN, page_buttons, record_events, shown, turn_page
from tests.slack.harness import OPS, SlackHarness
from tests.store.ledger.chain_helpers import without_guards

pytestmark = pytest.mark.integration


async def test_audit_filters_by_actor_action_and_time(slack: SlackHarness, transport: str) -> None:
    async with slack.open(transport):
        await slack.asks()
        await slack.told("U0CAROL", "approve")
        for line in ("audit who:carol", "audit what:vote since:yesterday", "audit qui:carol depuis: il y a 2 heures"):
            reply = await slack.send_command(line)
            assert "Approval given" in reply
            assert "carol" in reply
            assert "Change requested" not in reply
        assert "No matching events" in await slack.send_command("audit who:carol until:yesterday")


async def test_audit_reply_is_private_by_default(slack: SlackHarness) -> None:
    async with slack.open():
        await slack.send_command("audit")
        assert shown(slack)["ephemeral_to"] == "U0ALICE"
        await slack.send_command("audit --public")
        public = [one for one in slack.messages(OPS) if not one.get("ephemeral_to")]
        assert "Events:" in public[-1]["text"]


async def test_unconfigured_channel_gets_no_public_reply(slack: SlackHarness) -> None:
    async with slack.open():
        for line in ("audit --public", "audit chart --public", "audit export --public"):
            assert "Run the command there, or without --public" in await slack.send_command(line, channel="C0GENERAL")


async def test_paging_does_not_replace_public_page(slack: SlackHarness) -> None:
    record_events(slack, 15)
    async with slack.open():
        await slack.send_command("audit who:bob --public")
        public = [one for one in slack.messages(OPS) if not one.get("ephemeral_to")][-1]
        await slack.clicks("U0CAROL", "turn/0", public)
        await slack.settle()
        assert [one for one in slack.messages(OPS) if one["ts"] == public["ts"]] == [public]
        assert "deed 0" in shown(slack, "U0CAROL")["text"]


async def test_shared_channel_gets_no_public_reply(slack: SlackHarness) -> None:
    async with slack.open():
        slack.channel(OPS, is_ext_shared=True)
        assert "shared with another organization" in await slack.send_command("audit --public")
        assert "Events:" in await slack.send_command("audit")


async def test_paging_updates_message_in_both_directions(slack: SlackHarness, transport: str) -> None:
    record_events(slack, 25)
    async with slack.open(transport):
        assert "Events: 25" in await slack.send_command("audit who:bob")
        first = shown(slack)
        assert page_buttons(first).keys() == {"Older", "Filter…"}
        second = await turn_page(slack, "Older")
        assert second["ts"] == first["ts"]
        assert "deed 14" in second["text"]
        assert "deed 15" not in second["text"]
        assert page_buttons(second).keys() == {"Newer", "Older", "Filter…"}
        third = await turn_page(slack, "Older")
        assert page_buttons(third).keys() == {"Newer", "Filter…"}
        assert "deed 4" in third["text"]
        back = await turn_page(slack, "Newer")
        assert "deed 14" in back["text"]
        assert "deed 4" not in back["text"].replace("deed 14", "")
        assert "deed 24" in (await turn_page(slack, "Newer"))["text"]


async def test_repeated_paging_click_is_not_deduplicated(slack: SlackHarness) -> None:
    record_events(slack, 25)
    async with slack.open():
        await slack.send_command("audit who:bob")
        for label in ("Older", "Newer", "Older", "Newer", "Older"):
            page = await turn_page(slack, label)
        assert "deed 14" in page["text"]


async def test_permissions_are_rechecked_on_each_page(
    local_slack: LocalSlack, engine: Engine, threads: ThreadPoolExecutor
) -> None:
    """A forged button value is authorized like any other command."""
    rule = Rule(actions=frozenset({"audit"}), clusters=frozenset({"pve-prod"}), groups=frozenset({"glass"}))
    slack = SlackHarness(local_slack, engine, threads)
    record_events(slack, 25)
    async with slack.open():
        await slack.send_command("audit who:bob", "U0CAROL")
        page = shown(slack, "U0CAROL")
        object.__setattr__(slack.made.handler.workflow, "rules", (rule,))
    closed = SlackHarness(local_slack, engine, threads, rules=(rule,))
    async with closed.open():
        await closed.clicks("U0CAROL", "turn/0", page)
        await closed.settle()
        text = shown(closed, "U0CAROL")["text"]
        assert "deed" not in text
        assert "Events for pve-prod are hidden" in text


async def test_button_of_an_event_has_the_check_of_the_command(
    local_slack: LocalSlack, engine: Engine, threads: ThreadPoolExecutor
) -> None:
    slack = SlackHarness(local_slack, engine, threads, reading=OWN)
    record_events(slack, 1)
    async with slack.open():
        await slack.send_command("audit who:bob --public")
        public = [one for one in slack.messages(OPS) if not one.get("ephemeral_to")][-1]
        for user, answer in (("U0ALICE", "deed 0"), ("U0CAROL", "You are not allowed to read 2")):
            await slack.clicks(user, COMMAND_ACTION_ID, public)
            await slack.settle()
            assert answer in shown(slack, user)["text"]


@pytest.mark.parametrize(
    ("scope", "limited", "complete"),
    [
        (Scope.OWN, ("", "cluster:pve-prod"), ("--mine",)),
        (Scope.CLUSTERS, ("", "who:bob", "who:bob until:yesterday"), ("who:me", "cluster:pve-prod")),
        (Scope.ALL, (), ("", "who:bob")),
    ],
)
async def test_list_says_when_access_limits_it(
    local_slack: LocalSlack,
    engine: Engine,
    threads: ThreadPoolExecutor,
    scope: Scope,
    limited: tuple[str, ...],
    complete: tuple[str, ...],
) -> None:
    slack = SlackHarness(local_slack, engine, threads, reading=ReadingTable(everybody=scope))
    record_events(slack, 1)
    async with slack.open():
        for words in (*limited, *complete):
            assert ("Read access" in await slack.send_command(f"audit {words}")) == (words in limited), words
        assert ("Read access" in await slack.send_command("audit chart")) == bool(limited)


async def test_outside_changes_share_a_row(slack: SlackHarness) -> None:
    for kind in (EventType.OUTSIDE_FLOOD, *[EventType.OUTSIDE_TASK] * 12):
        slack.ledger.record(Event(kind, "bot", "pve-prod", detail={"seen": "Stop of VM 100"}))
    async with slack.open():
        reply = await slack.send_command("audit")
        assert "12 events about changes outside the bot" in reply
        assert "Too many changes" in reply
        assert "Task outside the bot: Stop of VM 100" in await slack.send_command(
            page_buttons(shown(slack))["List them"]
        )


async def test_a_guest_reads_nothing(slack: SlackHarness) -> None:
    record_events(slack, 1)
    async with slack.open():
        assert "is a guest" in await slack.send_command("audit", "U0DAVE")


MATRIX = [
    # What who is in the group sees of their own, of a cluster, of no cluster.
    (Scope.OWN, True, False, False),
    (Scope.CLUSTERS, True, True, False),
    (Scope.ALL, True, True, True),
]


@pytest.mark.parametrize(("scope", "own", "of_cluster", "other"), MATRIX)
async def test_read_scope_follows_group_config(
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
    slack = SlackHarness(local_slack, engine, threads, reading=ReadingTable(everybody=everybody, groups={"ops": scope}))
    slack.ledger.record(Event(EventType.COMMAND_ANSWERED, "T0LOCAL/U0ALICE", detail={"line": "her own"}))
    slack.ledger.record(
        Event(EventType.COMMAND_ANSWERED, "T0LOCAL/U0BOB", "pve-prod", detail={"line": "of the cluster"})
    )
    slack.ledger.record(Event(EventType.BOT_STARTED, "bot", detail={"line": "of nothing"}))
    async with slack.open():
        reply = await slack.send_command("audit", "U0ALICE")
        assert [words in reply for words in ("her own", "of the cluster", "of nothing")] == [own, of_cluster, other]
        for seq, may in ((2, own), (3, of_cluster), (4, other)):
            assert (
                "You are not allowed to read" not in await slack.send_command(f"audit show {seq}", "U0ALICE")
            ) is may


async def test_own_scope_user_cannot_query_others(
    local_slack: LocalSlack, engine: Engine, threads: ThreadPoolExecutor
) -> None:
    slack = SlackHarness(local_slack, engine, threads, reading=OWN)
    record_events(slack, 3)
    async with slack.open():
        assert "You can only read your own events" in await slack.send_command("audit who:bob", "U0CAROL")
        assert "You can only read your own events" in await slack.send_command("audit who:nobody-such", "U0CAROL")
        assert "deed" not in await slack.send_command("audit", "U0CAROL")
        assert "deed 0" in await slack.send_command("audit who:moi", "U0BOB")
        assert "deed 0" in await slack.send_command("audit --mine", "U0BOB")
        assert "deed 0" in await slack.send_command("audit who:bob", "U0ALICE")


async def test_request_history_is_shown_in_both_languages(slack: SlackHarness) -> None:
    async with slack.open():
        await slack.asks('gear typed --reason "the gear is hot"')
        await slack.told("U0CAROL", "approve")
        await slack.send_command("requests deny req1 --reason no", "U0BOB")
        english = await slack.send_command("audit request req1 --view timeline")
        french = await slack.send_command("audit show req1 --view timeline", "U0BOB")
    assert "History of request req1: Turn the gear" in english
    for words in ("Participants: ", "alice created the request: “the gear is hot”", "Command: gear typed"):
        assert words in english
    assert "Historique de la demande req1\u00a0: Tourner l'engrenage" in french
    assert "alice a créé la demande\u00a0: «\u00a0the gear is hot\u00a0»" in french


async def test_own_scope_user_sees_full_history_of_own_request(
    local_slack: LocalSlack, engine: Engine, threads: ThreadPoolExecutor
) -> None:
    slack = SlackHarness(local_slack, engine, threads, reading=ReadingTable(everybody=Scope.OWN))
    async with slack.open():
        await slack.asks()
        await slack.told("U0CAROL", "approve")
        reply = await slack.send_command("audit request req1")
        assert "Approved by: carol" in reply
        assert "approved it on the card" in await slack.send_command("audit request req1 --view timeline", "U0CAROL")
        assert "pas accès à req1" in await slack.send_command("audit request req1 --view full", "U0BOB")
        assert "Vous n'avez pas accès à req1" in await slack.send_command("audit request req1", "U0BOB")


async def test_refused_vote_does_not_open_the_request(
    local_slack: LocalSlack, engine: Engine, threads: ThreadPoolExecutor
) -> None:
    slack = SlackHarness(local_slack, engine, threads, reading=ReadingTable(everybody=Scope.OWN))
    async with slack.open():
        await slack.asks()
        await slack.send_command("requests stop req1", "U0CAROL")
        assert len(slack.events(EventType.VOTE_REFUSED)) == 1
        assert "not allowed to read req1" in await slack.send_command("audit request req1", "U0CAROL")


async def test_times_use_users_time_zone(slack: SlackHarness) -> None:
    record_events(slack, 1)
    async with slack.open():
        assert "newest first (Europe/London)" in await slack.send_command("audit")
        assert "(Europe/London)" in await slack.send_command("audit who:bob")
        assert "(Europe/Paris)" in await slack.send_command("audit who:bob", "U0BOB")
        slack.knows("U0ALICE", tz="")
        slack.later_us += 61_000_000  # what Slack said is believed for a minute
        assert "newest first (UTC)" in await slack.send_command("audit")


async def test_audit_read_is_recorded_with_query_only(slack: SlackHarness) -> None:
    record_events(slack, 1)
    async with slack.open():
        await slack.send_command("audit who:bob text:deed")
        await slack.send_command("audit show 2")
    reads = slack.events(EventType.AUDIT_READ)
    assert [one["detail"]["what"] for one in reads] == ["audit who:bob text:deed", "show 2"]
    assert {one["actor"] for one in reads} == {"T0LOCAL/U0ALICE"}
    assert all("deed 0" not in str(one) for one in reads)


async def test_invalid_query_gets_clear_error(slack: SlackHarness) -> None:
    record_events(slack, 1)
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
        "audit show 1 --view timeline": "A single event has no timeline",
        "audit 12": "/pve-cluster audit show 12",
        "audit lst": "Did you mean “audit list”?",
    }
    async with slack.open():
        for line, why in refused.items():
            assert why in await slack.send_command(line), line


async def test_count_is_capped_at_one_thousand(slack: SlackHarness) -> None:
    await asyncio.to_thread(record_events, slack, 1005)
    async with slack.open():
        assert "Events: 1000+" in await slack.send_command("audit who:bob")


async def test_the_ledger_is_verified_and_the_first_bad_row_named(slack: SlackHarness) -> None:
    record_events(slack, 3)
    async with slack.open():
        assert "events are intact" in await slack.send_command("audit verify")
        without_guards(slack.engine, "UPDATE audit_event SET body = body || ' ' WHERE seq = 3")
        reply = await slack.send_command("audit verify")
        assert "has been altered: body altered at 3" in reply
        assert "audit verify with --anchor on the bot's server" in reply
        assert "a été altéré" in await slack.send_command("audit verify", "U0BOB")
