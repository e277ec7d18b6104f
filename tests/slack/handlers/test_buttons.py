"""Each click on a card records at most one vote and gets a reply, over both transports."""

from concurrent.futures import ThreadPoolExecutor

import pytest
from sqlalchemy import Engine

from bot.approvals.request import State, Trigger, Verdict
from bot.approvals.requirements import ApproverQuota
from bot.commands.policy import Rule
from bot.core.events import EventType
from bot.core.times.parsing import Calendar
from bot.demo.slack.server import LocalSlack
from bot.slack.views.home import render_home
from bot.slack.views.home_data import ActionableRequest, HomeData
from bot.slack.views.modals import render_request_modal
from tests.slack.harness import OPS, SlackHarness
from tests.support.gates import shared_gate

pytestmark = pytest.mark.integration


async def test_a_second_person_approves_with_one_press(slack: SlackHarness, transport: str) -> None:
    async with slack.open(transport):
        assert await slack.asks() == "req1"
        assert await slack.votes("U0CAROL", "approve")
    assert slack.request().state is State.APPROVED
    (vote,) = slack.request().votes_for(Verdict.APPROVE)
    assert (str(vote.account), vote.plan_hash) == ("T0LOCAL/U0CAROL", slack.request().plan_hash)


async def test_self_approval_is_refused_with_reason_and_recorded(slack: SlackHarness, transport: str) -> None:
    async with slack.open(transport):
        await slack.asks()
        assert "Someone else must approve your request" in await slack.told("U0ALICE", "approve")
    assert slack.request().state is State.PENDING
    (refused,) = slack.events(EventType.VOTE_REFUSED)
    assert refused["actor"] == "T0LOCAL/U0ALICE"
    assert refused["detail"]["deed"] == "approve"
    assert "Someone else" in refused["detail"]["why"]


async def test_typed_confirmation_requires_form(slack: SlackHarness, transport: str) -> None:
    async with slack.open(transport):
        await slack.asks("gear typed")
        assert "approve" not in slack.buttons()
        await slack.clicks("U0CAROL", "form/approve")
        wrong = await slack.submits("U0CAROL", {"typed": "pve-prob", "statement": "I pulled the plug"})
        assert wrong["errors"] == {"typed": "Type exactly: pve-prod"}
        assert slack.request().state is State.PENDING
        right = await slack.submits("U0CAROL", {"typed": " Pve-prod ", "statement": "I pulled the plug"})
    assert (right["errors"], slack.views("U0CAROL")) == ({}, [])
    (vote,) = slack.request().votes
    assert (vote.typed, vote.statement, vote.via) == ("Pve-prod", "I pulled the plug", "modal")
    assert slack.request().state is State.APPROVED
    assert "I pulled the plug" in str(slack.card()["blocks"])


async def test_form_uses_openers_language(slack: SlackHarness) -> None:
    async with slack.open():
        await slack.asks("gear typed")
        await slack.clicks("U0BOB", "form/approve")
        view = await slack.view("U0BOB")
        assert view["title"]["text"] == "Approuver"
        assert "Tourner l'engrenage" in str(view["blocks"])
        assert "Comment le savez-vous" in str(view["blocks"])
        wrong = await slack.submits("U0BOB", {"typed": "x", "statement": "y"}, view)
        assert wrong["errors"] == {"typed": "Tapez exactement\u00a0: pve-prod"}


async def test_denying_is_one_press_and_its_reason_comes_after(slack: SlackHarness, transport: str) -> None:
    async with slack.open(transport):
        await slack.asks()
        assert not await slack.told("U0CAROL", "deny")
        assert "denied" in slack.card()["text"]
        assert slack.request().state is State.DENIED
        await slack.submits("U0CAROL", {"reason": "The gear is hot"})
    assert slack.request().why is not None
    assert "The gear is hot" in str(slack.card()["blocks"])
    assert "form/explain" in slack.buttons()


async def test_unauthorized_denier_gets_no_reason_form(slack: SlackHarness) -> None:
    async with slack.open():
        await slack.asks()
        assert "not an approver" in await slack.told("U0ALICE", "deny")
        await slack.told("U0CAROL", "deny")
        await slack.submits("U0CAROL", {"reason": "hot"})
        assert "Only the person who denied" in await slack.immediate_reply("U0ALICE", "form/explain")
    assert slack.views("U0ALICE") == []


async def test_only_requester_can_cancel(slack: SlackHarness, transport: str) -> None:
    async with slack.open(transport):
        await slack.asks()
        assert "Only the requester can cancel" in await slack.told("U0CAROL", "cancel")
        assert not await slack.told("U0ALICE", "cancel")
        assert "cancelled" in slack.card()["text"]
    assert slack.request().state is State.CANCELLED
    assert slack.buttons() == ["form/plan"]


@pytest.mark.parametrize("user", ["U0ALICE", "U0CAROL"])
async def test_an_approved_request_is_stopped_before_it_runs(slack: SlackHarness, user: str, transport: str) -> None:
    async with slack.open(transport):
        await slack.asks()
        await slack.told("U0CAROL", "approve")
        assert not await slack.told(user, "stop")
        assert "Stopped by" in str(slack.card()["blocks"])
    assert slack.request().state is State.DENIED


async def test_without_break_glass_in_the_configuration_there_is_no_such_button(slack: SlackHarness) -> None:
    async with slack.open():
        await slack.asks()
    assert "form/break_glass" not in slack.buttons()


async def test_break_glass_uses_form_raises_alarm_and_needs_review(
    break_glass_slack: SlackHarness, transport: str
) -> None:
    slack = break_glass_slack
    async with slack.open(transport):
        await slack.asks()
        await slack.clicks("U0ALICE", "form/break_glass")
        await slack.submits("U0ALICE", {"reason": "Everything burns"})
        assert slack.request().state is State.APPROVED
        assert slack.request().is_break_glass
        assert "BREAK-GLASS: alice" in slack.card("C0GENERAL")["text"]
        assert any("BREAK-GLASS" in one["text"] for one in slack.messages() if one.get("thread_ts"))
        for move in (Trigger.CLAIM, Trigger.SUCCEED):
            slack.moves(move)
        await slack.settle()
        assert "review" in slack.buttons()
        alarm = str(slack.card("C0GENERAL")["blocks"])
        assert f"/p{slack.card()['ts'].replace('.', '')}" in alarm
        request = slack.request()
        offer = ActionableRequest(request, shared_gate())
        home = render_home(HomeData(waiting=(offer,)), Calendar.at(slack.now_us()), "en")
        for view in (alarm, slack.card()["blocks"], home, render_request_modal("plan", request, "", "en")):
            assert "Reason for break-glass" in str(view)
            assert "Everything burns" in str(view)
        assert "not an approver" in await slack.told("U0ALICE", "review")
        assert not await slack.told("U0CAROL", "review")
        assert "reviewed by carol" in str(slack.card()["blocks"])
    assert slack.request().reviewed_by == "carol"
    assert "review" not in slack.buttons()


@pytest.mark.parametrize(("glass", "state"), [("glass", State.APPROVED), ("", None)])
async def test_unapprovable_request_is_filed_for_break_glass_user(
    local_slack: LocalSlack, engine: Engine, threads: ThreadPoolExecutor, glass: str, state: State | None
) -> None:
    """The requester is the only member of the approving group."""
    slack = SlackHarness(local_slack, engine, threads, glass=glass, rules=(Rule(approvals=(ApproverQuota("glass"),)),))
    async with slack.open():
        if await slack.asks():
            await slack.clicks("U0ALICE", "form/break_glass")
            await slack.submits("U0ALICE", {"reason": "Everything burns"})
    assert [one.state for one in slack.requests.find(frozenset(State))] == ([state] if state else [])


async def test_user_outside_group_gets_no_break_glass_form(break_glass_slack: SlackHarness) -> None:
    async with break_glass_slack.open():
        await break_glass_slack.asks()
        assert "only on their own requests" in await break_glass_slack.immediate_reply("U0CAROL", "form/break_glass")
    assert break_glass_slack.views("U0CAROL") == []
    assert break_glass_slack.request().state is State.PENDING
    assert "members of glass" in break_glass_slack.events(EventType.VOTE_REFUSED)[-1]["detail"]["why"]


@pytest.mark.parametrize("ended", ["expired", "superseded"])
async def test_expired_request_is_resubmitted_and_replanned_in_one_click(
    slack: SlackHarness, ended: str, transport: str
) -> None:
    async with slack.open(transport):
        await slack.asks()
        slack.end(ended)
        await slack.settle()
        slack.nodes.number = 8
        answer = await slack.told("U0CAROL", "again")
        assert not answer
        assert "req2" in slack.card()["text"]
    new = slack.request("req2")
    assert (new.state, str(new.requester)) == (State.PENDING, "T0LOCAL/U0CAROL")
    assert new.plan.preconditions == {"number": 8}
    assert slack.request().plan.preconditions == {"number": 7}


@pytest.mark.parametrize(("button", "did"), [("did", True), ("did_not", False)])
async def test_unknown_outcome_is_reconciled_by_users(
    slack: SlackHarness, button: str, *, did: bool, transport: str
) -> None:
    async with slack.open(transport):
        await slack.asks()
        slack.lose()
        await slack.settle()
        assert slack.buttons() == ["did", "did_not", "cannot_tell", "form/plan"]
        assert "not an approver" in await slack.told("U0ALICE", button)
        assert await slack.votes("U0CAROL", button)
    assert (slack.request().state, slack.request().did) == (State.RECONCILED, did)


async def test_non_approver_gets_no_form_and_refusal_is_recorded(slack: SlackHarness) -> None:
    async with slack.open():
        await slack.asks("gear typed")
        assert "Someone else must approve your request" in await slack.immediate_reply("U0ALICE", "form/approve")
    assert slack.views("U0ALICE") == []
    assert "Someone else" in slack.events(EventType.VOTE_REFUSED)[0]["detail"]["why"]


async def test_blank_input_shows_error_and_keeps_form_open(slack: SlackHarness) -> None:
    async with slack.open():
        await slack.asks("gear typed")
        await slack.clicks("U0CAROL", "form/approve")
        blank = await slack.submits("U0CAROL", {"typed": "pve-prod", "statement": " \n"})
        assert blank["errors"] == {"statement": "This field is required"}
        assert len(slack.views("U0CAROL")) == 1
    assert slack.events(EventType.VOTE_REFUSED) == []


async def test_vote_in_newly_shared_channel_is_refused(slack: SlackHarness, transport: str) -> None:
    """A vote must not rely on the cached sharing status."""
    async with slack.open(transport):
        await slack.asks()
        slack.channel(OPS, is_ext_shared=True)
        assert "is shared with another organization" in await slack.told("U0CAROL", "approve")
        assert slack.request().state is State.PENDING
        assert await slack.votes("U0CAROL", "approve", slack.card("D0CAROL"))
    (refused,) = slack.events(EventType.VOTE_REFUSED)
    assert (refused["actor"], refused["request_id"]) == ("T0LOCAL/U0CAROL", "req1")
    assert "shared with another organization" in refused["detail"]["why"]


async def test_vote_after_policy_change_announces_need_to_resubmit(
    slack: SlackHarness, local_slack: LocalSlack, threads: ThreadPoolExecutor
) -> None:
    """Another replica has since started with the new policy."""
    stricter = SlackHarness(local_slack, slack.engine, threads, rules=(Rule(approvals=(ApproverQuota("ops", 2),)),))
    async with slack.open():
        await slack.asks()
    stricter.later_us = slack.later_us
    async with stricter.open():
        assert "policy" in await stricter.told("U0CAROL", "approve")
        assert "superseded" in stricter.card()["text"]
        assert "again" in stricter.buttons()
    assert (stricter.request().state, stricter.request().votes) == (State.SUPERSEDED, ())
