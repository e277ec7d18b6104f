"""The button "Cannot tell" resolves a request at once, opens a form, or says why it cannot."""

import asyncio
import json
from dataclasses import replace
from threading import Event

import pytest

from bot.approvals.decisions import BreakGlassPolicy
from bot.approvals.lost_step import UNCHECKED, StepCheck
from bot.approvals.request import State
from bot.core.claims import Claims, ClaimType
from bot.core.i18n import verbatim
from bot.services.lost_steps import LostSteps
from bot.slack.outbound.notices import RequestNotices
from bot.slack.views.modals import read_inputs
from bot.slack.views.request_card import render_card
from tests.slack.harness import until
from tests.support.builders import make_plan, make_request

pytestmark = pytest.mark.integration


async def lose(slack, monkeypatch, check):
    monkeypatch.setattr(LostSteps, "check", lambda *_: check())
    await slack.asks()
    slack.lose()
    await slack.settle()


async def test_one_tap_suffices_even_if_the_proof_is_slow(slack, monkeypatch):
    is_read = Event()
    async with slack.open():
        await lose(slack, monkeypatch, lambda: is_read.wait(30) and StepCheck(verbatim("it is off")))
        click = asyncio.create_task(slack.clicks("U0CAROL", "cannot_tell"))
        await until(lambda: slack.views("U0CAROL"))
        is_read.set()
        await click
        assert "answer was sent" in json.dumps(slack.views("U0CAROL"))
        await slack.settle()
        assert "it is off" in json.dumps(slack.card())
    assert (slack.request().state, slack.request().did) == (State.RECONCILED, None)


@pytest.mark.parametrize(("user", "inputs"), [("U0CAROL", {}), ("U0ALICE", {"reason": "alone"})])
async def test_form_takes_the_statement(break_glass_slack, monkeypatch, user, inputs):
    slack = break_glass_slack
    monkeypatch.setattr(BreakGlassPolicy, "covers", lambda *_: True)  # as within the window of an earlier use
    async with slack.open():
        await lose(slack, monkeypatch, lambda: UNCHECKED)
        await slack.clicks(user, "cannot_tell")
        assert "statement" in (await slack.submits(user, {"statement": " ", **inputs}))["errors"]
        await slack.submits(user, {"statement": "unplugged", **inputs})
    assert (slack.request().state, slack.request().votes[-1].statement) == (State.RECONCILED, "unplugged")


async def test_form_about_a_power_cut_never_resolves_the_request(slack, monkeypatch):
    checks = [replace(UNCHECKED, power_cut=make_request())]
    async with slack.open():
        await lose(slack, monkeypatch, lambda: checks[-1])
        await slack.clicks("U0CAROL", "cannot_tell")
        checks.append(UNCHECKED)  # the cut is superseded while the form is open
        await slack.submits("U0CAROL", {"statement": "it hangs"})
    assert slack.request().state is State.INDETERMINATE


async def test_refusal_comes_before_any_form(slack, monkeypatch):
    async with slack.open():
        await lose(slack, monkeypatch, lambda: StepCheck(verbatim("it still runs"), is_refused=True))
        assert "it still runs" in await slack.immediate_reply("U0CAROL", "cannot_tell")
    assert slack.request().state is State.INDETERMINATE


def test_optional_reason_may_stay_empty():
    values = {"reason": {"reason": {"value": None}}}
    assert read_inputs({"blocks": [{"block_id": "reason", "optional": True}], "state": {"values": values}}) == {}


def test_lost_guest_run_locks_only_its_guest():
    plan = replace(make_plan(), claims=Claims(ClaimType.GUEST, frozenset({"200"})))
    request = make_request(state=State.INDETERMINATE, made=plan)
    for shown in (str(render_card(request, 0, "en")), str(RequestNotices(lambda: 0).ended(request, ()))):
        assert "Changes to guest 200" in shown
        assert "is locked" not in shown
        assert "no other change" not in shown
