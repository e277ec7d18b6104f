"""Approvals in large, slow and Enterprise Grid workspaces."""

from collections import Counter
from dataclasses import replace

import pytest

from bot.approvals.messages import InboundCommand
from bot.approvals.repository import RequestUpdate
from bot.approvals.request import State, Trigger, Verdict, Vote
from bot.approvals.requirements import ApproverQuota
from bot.commands.policy import Rule
from bot.core.events import EventType
from bot.core.identity import Account
from bot.demo.slack import people
from bot.demo.slack.people import BOT_USER, TEAM
from bot.slack.api.lookup_cache import CACHE_TTL_US
from bot.slack.api.settings import Group
from bot.slack.handlers import modal_window
from tests.slack.harness import OPS, SlackHarness

pytestmark = pytest.mark.integration

STAFF = tuple(f"U0STAFF{number:03}" for number in range(120))


def large(slack: SlackHarness, *slots: ApproverQuota) -> SlackHarness:
    """Return a harness with eight user groups: g0 has 10 members, g1 has 120. Only g1 may file requests."""
    slack = replace(slack, rules=(Rule(actions=frozenset({"gear"}), groups=frozenset({"g1"}), approvals=slots),))
    slack.server.workspace.people.update({user: people.Person(user, user, user) for user in STAFF})
    for number in range(8):
        set_members(slack, number, STAFF if number == 1 else STAFF[:10])
    groups = {f"g{number}": Group(usergroups=frozenset({f"S{number}"})) for number in range(8)}
    slack.directory.settings = replace(slack.settings, groups=groups)
    return slack


def set_members(slack: SlackHarness, number: int, users: tuple[str, ...]) -> None:
    slack.server.workspace.groups[f"S{number}"] = people.Group(f"S{number}", f"g{number}", f"g{number}", users)


def take_calls(slack: SlackHarness) -> Counter[str]:
    calls = Counter(method for method, _ in slack.server.web_api.calls)
    slack.server.web_api.calls.clear()
    return calls


def file(slack: SlackHarness, user: str) -> tuple[str, ...]:
    """File a request without drawing its cards, and return where they go. Cancel it, as the next is identical."""
    done = slack.made.handler.handle(
        InboundCommand(user, "gear typed", Account(TEAM, user), "slack", slack.now_us(), OPS)
    )
    assert done.filing, done.answer.refusal
    slack.requests.file(done.filing, done.event)
    slack.moves(Trigger.CANCEL, done.filing.request.id)
    return done.filing.places


@pytest.mark.parametrize(
    ("group", "cards", "users", "method"), [("g0", 11, 11, "usergroups.list"), ("g1", 1, 13, "usergroups.users.list")]
)
async def test_filing_and_voting_stay_within_the_rate_tiers(
    slack: SlackHarness, group: str, cards: int, users: int, method: str
) -> None:
    slack = large(slack, ApproverQuota(group))
    slack.server.web_api.tiers = True
    async with slack.open():
        await slack.asks(user=STAFF[99])
        for user in STAFF[100:119]:
            file(slack, user)
        slack.later_us += CACHE_TTL_US
        take_calls(slack)
        assert len(file(slack, STAFF[119])) == cards
        filing = {"auth.test": 1, "users.info": users, "usergroups.list": 1, "conversations.info": 1}
        assert take_calls(slack) == filing | {"usergroups.users.list": 1}
        await slack.clicks(STAFF[0], "approve")
        await slack.work()
    assert slack.request().state is State.APPROVED
    assert take_calls(slack) == {"users.info": 2, method: 1, "conversations.info": 1}
    assert slack.server.web_api.throttled == []


async def test_an_approving_group_of_eight_user_groups_stays_within_the_rate_tiers(slack: SlackHarness) -> None:
    slack = large(slack, ApproverQuota("g0"))
    everyone = Group(usergroups=frozenset(f"S{number}" for number in range(8)))
    slack.directory.settings = replace(slack.directory.settings, groups={"g0": everyone, "g1": everyone})
    slack.server.web_api.tiers = True
    async with slack.open():
        await slack.asks(user=STAFF[99])
        await slack.told(STAFF[50], "approve")
    assert slack.request().state is State.APPROVED
    calls = take_calls(slack)
    assert (calls["usergroups.list"] <= 2, calls["usergroups.users.list"]) == (True, 0)


def test_user_groups_are_read_singly_if_the_list_lacks_them_or_fails(slack: SlackHarness) -> None:
    slack = large(slack)
    del slack.server.workspace.groups["S2"]
    assert slack.directory.look_up_user(Account(TEAM, STAFF[50])).unknown_groups == {"g2": "no_such_subteam"}
    slack.server.web_api.errors["usergroups.list"] = "missing_argument"
    assert slack.directory.look_up_user(Account(TEAM, STAFF[50])).groups == {"g1"}


async def test_one_server_error_does_not_cost_a_vote(slack: SlackHarness) -> None:
    async with slack.open():
        await slack.asks()
        await slack.clicks("U0BOB", "approve")
        slack.fault("web_api_down", times=2)
        await slack.work()
    assert slack.request().state is State.APPROVED


def test_the_search_for_approvers_continues_until_every_seat_can_be_filled(slack: SlackHarness) -> None:
    slack = large(slack, ApproverQuota("g0", 9), ApproverQuota("g1", 15))
    assert file(slack, STAFF[0]) == (OPS,)
    assert take_calls(slack)["users.info"] == 24


def test_escalation_to_a_large_group_reads_its_members_in_bulk(slack: SlackHarness) -> None:
    slack = large(slack)
    slack.knows(STAFF[0], locale="fr-FR")
    assert len(slack.directory.called("g1").people) == 120
    assert slack.directory.language_of(STAFF[0]) == "fr"
    assert take_calls(slack) == {"auth.test": 1, "usergroups.list": 1, "users.list": 1}


@pytest.mark.parametrize("change", ["voter leaves", "voter is deactivated", "requester leaves"])
@pytest.mark.parametrize("before", ["vote", "run"])
async def test_votes_and_runs_bypass_the_cache(slack: SlackHarness, change: str, before: str) -> None:
    slack = large(slack, ApproverQuota("g0"))
    async with slack.open():
        await slack.asks(user=STAFF[99])
        if before == "run":
            assert await slack.votes(STAFF[0], "approve")
        if change == "voter is deactivated":
            slack.knows(STAFF[0], deleted=True)
        else:
            set_members(slack, int(change == "requester leaves"), STAFF[1:10])
        await (slack.runs() if before == "run" else slack.told(STAFF[0], "approve"))
    assert slack.request().state is (State.SUPERSEDED if before == "run" else State.PENDING)


def join_grid(slack: SlackHarness, *users: str) -> None:
    for user in users:
        slack.knows(user, team_id="T0OTHER", grid_teams=("T0OTHER", TEAM))


async def test_grid_members_approve_and_cancel_but_never_approve_their_own_request(slack: SlackHarness) -> None:
    join_grid(slack, "U0ALICE", "U0CAROL")
    slack.knows("U0ERIN", team_id="T0OTHER", grid_teams=("T0OTHER",))
    async with slack.open():
        await slack.asks()
        assert "Someone else must approve" in await slack.told("U0ALICE", "approve")
        assert "another organization" in await slack.told("U0ERIN", "approve")
        assert await slack.votes("U0CAROL", "approve")
        assert not await slack.told("U0ALICE", "cancel")
        assert slack.request().state is State.CANCELLED
    assert slack.request().person == "E0LOCAL/U0ALICE"  # as the release stored it
    assert {event["actor"].partition("/")[0] for event in slack.events(EventType.COMMAND_RECEIVED)} == {TEAM}


@pytest.mark.parametrize("person", ["E0LOCAL/U0CAROL", "T0OTHER/U0CAROL"])
async def test_a_vote_stored_under_another_workspace_counts_once(slack: SlackHarness, person: str) -> None:
    slack = replace(slack, rules=(Rule(approvals=(ApproverQuota("*", 2),)),))
    join_grid(slack, "U0CAROL")
    async with slack.open():
        await slack.asks()
        account, plan_hash = Account("T0OTHER", "U0CAROL"), slack.request().plan_hash
        vote = Vote(Verdict.APPROVE, account, person, "carol", plan_hash, slack.now_us(), "button")
        slack.requests.change("req1", lambda _request, _at_us: RequestUpdate(str(account), vote=vote))
        assert "already" in await slack.told("U0CAROL", "approve")
        assert slack.request().state is State.PENDING
        await slack.told("U0BOB", "approve")
    assert slack.request().state is State.APPROVED


async def test_a_requester_stored_as_another_person_cannot_approve(slack: SlackHarness) -> None:
    async with slack.open():
        await slack.asks()
        join_grid(slack, "U0ALICE")
        assert "Submit a new request" in await slack.told("U0ALICE", "approve")
    assert slack.request().votes == ()


async def test_no_request_is_filed_until_the_bot_can_post_in_the_channel(slack: SlackHarness) -> None:
    members = slack.server.workspace.channels[OPS].members
    async with slack.open():
        slack.channel(OPS, is_archived=True)
        assert "#ops is archived" in await slack.send_command("gear turn", channel="C0GENERAL")
        slack.channel(OPS, is_archived=False, members=members - {BOT_USER}, is_private=False)
        assert "/invite @pve-cluster-bot" in await slack.send_command("gear turn")
        assert slack.requests.find(frozenset(State)) == []
        slack.channel(OPS, members=members)
        assert await slack.asks() == "req1"


async def test_a_slow_form_opens_as_a_placeholder_first(slack: SlackHarness, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(modal_window, "PLACEHOLDER_AFTER_S", 0)
    async with slack.open():
        await slack.asks("gear typed")
        slack.later_us += CACHE_TTL_US
        slack.server.web_api.latency_s = 0.1
        await slack.clicks("U0ALICE", "form/approve")
        assert "Someone else must approve" in str((await slack.view("U0ALICE"))["blocks"])
        await slack.clicks("U0CAROL", "form/approve")
        await slack.submits("U0CAROL", {"typed": "pve-prod", "statement": "I pulled the plug"})
    assert take_calls(slack)["views.update"] == 2
    assert slack.request().state is State.APPROVED


async def test_a_connection_lost_while_opening_a_form_is_reported(slack: SlackHarness) -> None:
    async with slack.open():
        await slack.asks("gear typed")
        slack.fault("cut_before_answer", times=1)
        assert "The form could not be opened" in await slack.immediate_reply("U0CAROL", "form/approve")
