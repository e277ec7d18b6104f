"""The multiplier stretches the deadlines of a local Slack, except in tests of those deadlines."""

import asyncio
import time

import pytest

from tests.demo.slack.helpers import SECTION, Person, app_of, call, connected, running_slack, until
from tests.demo.slack.manual_clock import ManualClock
from tests.support import deadlines
from tests.support.deadlines import scaled

REAL = pytest.mark.real_deadlines
MODAL = {"type": "modal", "title": {"type": "plain_text", "text": "x"}, "blocks": [SECTION]}


@pytest.fixture
def slack():
    with running_slack(clock=ManualClock(time.time())) as slack:
        yield slack


@pytest.mark.parametrize(
    "limit_s", [pytest.param(3, marks=REAL("trigger")), scaled(3), pytest.param(scaled(3), marks=REAL("ack"))]
)
async def test_trigger_expires_at_its_limit(slack, limit_s):
    early, late = slack.on_loop(lambda: [slack.workspace.new_trigger("U0ALICE", None) for _ in range(2)])
    slack.clock.advance(limit_s - 0.1)
    assert (await call(slack, "views.open", trigger_id=early, view=MODAL))["ok"]
    slack.clock.advance(0.2)
    assert (await call(slack, "views.open", trigger_id=late, view=MODAL))["error"] == "expired_trigger_id"


@pytest.mark.parametrize("transport", ["socket", "http"])
async def test_ack_may_take_until_the_stretched_limit(slack, transport):
    app = app_of(slack)

    @app.middleware
    async def stall(next_):
        await until(lambda: bool(slack.clock.waits_s))
        slack.clock.advance(scaled(3) - 0.1)
        await asyncio.sleep(0.05)  # lets a timeout come first
        await next_()

    @app.command("/pve-cluster")
    async def answer(ack):
        await ack()

    async with connected(slack, app, transport):
        reply = await asyncio.to_thread(Person(slack).send_command, "status", wait_s=0)
    assert reply["ack"]["ok"]


@pytest.mark.parametrize("text", ["0", "0.5", "nan", "inf", "slow"])
def test_unusable_multiplier_is_refused(monkeypatch, text):
    monkeypatch.setenv("TEST_TIME_MULTIPLIER", text)
    with pytest.raises(ValueError, match="TEST_TIME_MULTIPLIER must be a number"):
        deadlines._read_multiplier()
