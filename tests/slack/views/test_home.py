"""Decisions and read permissions on the Home tab."""

from __future__ import annotations

import asyncio
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC
from typing import Any

import pytest
from sqlalchemy import Engine

from bot.actions.status import STANDALONE
from bot.approvals.request import State
from bot.approvals.requirements import ApproverQuota
from bot.commands.policy import Rule
from bot.config.schema import ReadingTable
from bot.core.action import Severity
from bot.core.events import EventType
from bot.core.i18n import Text, verbatim
from bot.core.names import ClusterName
from bot.core.timeparse import Calendar
from bot.demo.slack.kit.lint import lint_blocks
from bot.demo.slack.server import LocalSlack
from bot.ledger.query import Scope
from bot.services.monitoring.snapshot import LINKS, STATUS, HealthSnapshot, Verdict
from bot.slack.outbound.card_sync import RECHECK_US
from bot.slack.views.home import COMMAND_LABELS, render_home
from bot.slack.views.home_data import ClusterOverview, HomeData
from tests.conftest import NOON_US
from tests.demo.slack.helpers import until
from tests.slack.bot_helpers import delivered
from tests.slack.card_helpers import card_text
from tests.slack.harness import SlackHarness
from tests.slack.home_harness import HomeHarness
from tests.support.builders import make_request

pytestmark = pytest.mark.integration


@pytest.fixture
def visits(slack: SlackHarness) -> HomeHarness:
    return HomeHarness.of(slack)


async def test_a_request_is_approved_from_the_home_of_who_can(visits: HomeHarness, transport: str) -> None:
    slack = visits.slack
    async with visits.open(transport):
        await slack.asks("gear typed")
        assert "À traiter" in await visits.comes("U0BOB")
        assert "Turn the gear" in await visits.comes("U0CAROL")
        await visits.presses("U0CAROL", "form/approve")
        await slack.submits("U0CAROL", {"typed": "pve-prod", "statement": "I looked"}, await visits.form("U0CAROL"))
        assert slack.request().state is State.APPROVED
        await visits.happens()
        assert "No requests need your attention" in visits.sees("U0CAROL")


async def test_who_asked_sees_it_as_theirs_and_can_only_take_it_back(visits: HomeHarness) -> None:
    async with visits.open():
        await visits.slack.asks()
        told = await visits.comes("U0ALICE")
        assert "No requests need your attention" in told
        assert "Your latest requests" in told
        assert [one for one in visits.buttons("U0ALICE") if "turn" not in one] == ["cancel", "form/plan"]
        await visits.presses("U0ALICE", "cancel")
        await visits.slack.settle()
    assert visits.slack.request().state is State.CANCELLED


@pytest.mark.parametrize(("then", "now"), [("glass", "ops"), ("ops", "glass")])
async def test_an_unknown_outcome_waits_for_those_who_settle_it_today(
    local_slack: LocalSlack, engine: Engine, threads: ThreadPoolExecutor, then: str, now: str
) -> None:
    """Bob is one of ops alone. Its card, too, names those of today."""
    before, after = (
        SlackHarness(local_slack, engine, threads, rules=(Rule(approvals=(ApproverQuota(group),)),))
        for group in (then, now)
    )
    async with before.open():
        await before.asks(user="U0CAROL")
        before.lose()
        await before.settle()
    assert f"Approvers: {then}" in card_text(before.card())
    after.later_us = before.later_us + RECHECK_US
    visits = HomeHarness.of(after)
    async with visits.open():
        await visits.comes("U0BOB")
        await after.settle()
    assert ("did" in visits.buttons("U0BOB")) is (now == "ops")
    assert f"Approvers: {now}" in card_text(after.card())


async def test_a_refusal_reaches_who_pressed_directly(visits: HomeHarness) -> None:
    async with visits.open():
        await visits.slack.asks()
        await visits.comes("U0CAROL")
        visits.slack.end("expired")
        await visits.presses("U0CAROL", "deny")
        await visits.slack.settle()
    direct = [one["text"] for one in visits.slack.messages("D0CAROL")]
    assert any("expired" in text for text in direct), direct


async def test_a_cluster_is_looked_at_because_somebody_came_and_then_shown(visits: HomeHarness) -> None:
    async with visits.open():
        assert "for the first time" in await visits.comes("U0ALICE")
        await visits.happens()
        assert "4 of 5 votes" in visits.sees("U0ALICE")
        visits.cluster.power("pve03", "off")
        assert "4 of 5 votes" in await visits.comes("U0ALICE")
        await visits.happens()
        assert "4 of 5 votes" in visits.sees("U0ALICE")  # seen a moment ago: not old
        visits.slack.later_us += 180_000_000
        await visits.comes("U0ALICE")
        await visits.happens()
        assert "3 of 5 votes" in visits.sees("U0ALICE")


@pytest.mark.parametrize(("user", "why"), [("U0DAVE", "guest"), ("U0ERIN", "another organization")])
async def test_who_is_not_one_of_us_sees_only_why(visits: HomeHarness, user: str, why: str) -> None:
    async with visits.open():
        await visits.slack.asks()
        told = await visits.comes(user)
    assert why in told
    assert "pve-prod" not in told
    assert "gear" not in told
    assert visits.buttons(user) == []


@pytest.mark.parametrize(("asks", "buttons"), [({"wizard"}, 1), (set(), 0)])
@pytest.mark.parametrize(
    ("verdict", "are_alone"),
    [
        (STANDALONE, 1),
        (verbatim("reworded").with_code("status.standalone"), 1),
        (verbatim("Not in a cluster: the nodes that answered stand alone"), 1),
        (verbatim("4 of 5 votes"), 0),
    ],
)
def test_hosts_that_stand_alone_have_the_wizard(asks: set[str], buttons: int, verdict: Text, are_alone: int) -> None:
    sight = HealthSnapshot(1, {STATUS: Verdict(Severity.NOTE, verdict)})
    load_home = HomeData(healths=(ClusterOverview(ClusterName("pve-new"), frozenset(asks), sight, None),))
    drawn = str(render_home(load_home, Calendar.at(NOON_US, UTC), "en")["blocks"])
    assert drawn.count("'value': 'wizard --cluster pve-new'") == buttons * are_alone


@pytest.mark.parametrize("asks", [{"diagnose", "status"}, set()])
def test_each_cluster_has_the_buttons_of_what_they_may_ask_of_it(asks: set[str]) -> None:
    sight = HealthSnapshot(1, {STATUS: Verdict(Severity.GOOD, verbatim("fine"))})
    load_home = HomeData(healths=(ClusterOverview(ClusterName("pve-new"), frozenset(asks), sight, None),))
    drawn = str(render_home(load_home, Calendar.at(NOON_US, UTC), "en")["blocks"])
    assert {line for line in COMMAND_LABELS if f"'{line} --cluster pve-new'" in drawn} == asks


def test_each_cluster_shows_its_links_and_what_last_changed_it() -> None:
    sight = HealthSnapshot(
        1, {STATUS: Verdict(Severity.GOOD, verbatim("fine")), LINKS: Verdict(Severity.BAD, verbatim("link 1 is down"))}
    )
    ran = make_request(state=State.SUCCEEDED, ended_us=NOON_US)
    load_home = HomeData(healths=(ClusterOverview(ClusterName("pve-new"), frozenset({LINKS}), sight, ran),))
    drawn = str(render_home(load_home, Calendar.at(NOON_US, UTC), "en")["blocks"])
    assert "⛔ Problem · link 1 is down" in drawn
    assert f"{ran.plan.summary.render('en')} ({Calendar.at(NOON_US, UTC).now:%Y-%m-%d %H:%M:%S})" in drawn


async def test_what_a_rule_closes_to_somebody_is_not_on_their_home(visits: HomeHarness) -> None:
    slack = visits.slack
    closing = (Rule(clusters=frozenset({"pve-prod"}), groups=frozenset({"glass"})),)  # alice alone is in it
    workflow = visits.homes.source.workflow  # type: ignore[attr-defined]  # of the real one
    object.__setattr__(workflow, "rules", closing)
    object.__setattr__(slack.made.audit.setting, "rules", closing)
    async with visits.open():
        await slack.asks()
        assert "pve-prod" in await visits.comes("U0ALICE")
        told = await visits.comes("U0CAROL")
    assert "pve-prod" not in told
    assert "gear" not in told


async def test_of_a_cluster_is_shown_what_they_may_ask_for(visits: HomeHarness) -> None:
    workflow = visits.homes.source.workflow  # type: ignore[attr-defined]  # of the real one
    object.__setattr__(workflow, "rules", (Rule(actions=frozenset({"certs"}), groups=frozenset({"glass"})),))
    async with visits.open():
        for user in ("U0ALICE", "U0CAROL"):
            await visits.comes(user)
        await visits.happens()
        assert "pveproxy-ssl.pem expires" in visits.sees("U0ALICE")
        told = visits.sees("U0CAROL")
    assert "pve04 is offline" in told
    assert "pveproxy-ssl.pem" not in told
    assert "Certificates" not in told


async def test_what_happened_is_shown_as_far_as_they_may_read_it(slack: SlackHarness) -> None:
    object.__setattr__(slack.made.audit.setting.rights, "everybody", Scope.OWN)
    visits = HomeHarness.of(slack)
    async with visits.open():
        await slack.asks()
        assert "change requested" in await visits.comes("U0ALICE")
        assert "change requested" not in await visits.comes("U0CAROL")
    assert ReadingTable().everybody is Scope.CLUSTERS


async def test_that_somebody_came_is_recorded_and_that_it_is_drawn_anew_is_not(visits: HomeHarness) -> None:
    async with visits.open():
        await visits.comes("U0ALICE")
        await visits.slack.asks()
        await visits.happens()
        await visits.happens()
    assert [one["detail"]["what"] for one in visits.slack.events(EventType.AUDIT_READ)] == ["home"]


async def test_nothing_is_published_while_nothing_happens(visits: HomeHarness) -> None:
    async with visits.open():
        await visits.comes("U0ALICE")
        await visits.happens()
        await visits.happens()
        before = visits.view("U0ALICE")["hash"]
        await visits.happens()
        assert visits.view("U0ALICE")["hash"] == before
        await visits.slack.asks()
        await visits.happens()
        assert visits.view("U0ALICE")["hash"] != before


async def test_who_slack_told_to_wait_is_shown_it_later(visits: HomeHarness) -> None:
    async with visits.open():
        await visits.comes("U0ALICE")
        await visits.happens()
        await visits.slack.asks()
        visits.slack.fault("rate_limited", times=1)
        await visits.happens()
        assert "Turn the gear" not in visits.sees("U0ALICE")
        visits.slack.later_us += 60_000_000
        await visits.happens()
    assert "Turn the gear" in visits.sees("U0ALICE")


async def test_a_home_that_cannot_be_published_fails_quietly_and_is_shown_later(visits: HomeHarness) -> None:
    unhandled: list[dict[str, Any]] = []
    asyncio.get_running_loop().set_exception_handler(lambda _loop, about: unhandled.append(about))
    async with visits.open():
        visits.slack.fault("web_api_down")
        opened = {"team_id": "T0LOCAL", "event": {"type": "app_home_opened", "user": "U0ALICE", "tab": "home"}}
        ack = await delivered(
            visits.slack.server, "events_api", {**opened, "type": "event_callback", "event_id": "Ev1"}
        )
        await until(lambda: visits.homes.came == 1)
        visits.slack.fault("web_api_down", on=False)
        visits.slack.later_us += 60_000_000
        await visits.happens()
    assert ack.error is None
    assert unhandled == []
    assert "pve-prod" in visits.sees("U0ALICE")


async def test_it_fits_whatever_there_is(slack: SlackHarness) -> None:
    """More clusters and requests than a view has blocks for."""
    visits = HomeHarness.of(slack, *(f"cluster-{number:02}" for number in range(30)))
    async with visits.open():
        for _ in range(12):
            await slack.send_command("gear long")
        await visits.comes("U0CAROL")
        await visits.happens()
        blocks = visits.view("U0CAROL")["blocks"]
    assert lint_blocks(blocks, "home") == []
    assert "cluster-29" in visits.sees("U0CAROL")
