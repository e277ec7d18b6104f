"""Every kind of change has a short card and a complete full plan. Run with -s to read the cards."""

from __future__ import annotations

import pytest

from bot.app.factories.base import all_actions
from bot.commands.plan_summary import fold_findings
from bot.commands.step_commands import main_commands, missing_commands
from bot.core.preconditions import UNDESCRIBED, describe
from bot.slack.views.modals import fits_in_modal, render_request_modal
from bot.slack.views.request_card import render_card
from bot.slack.views.request_summary import RISKS
from tests.demo.request_cards import blocks_text
from tests.slack.demo_plans import SCENARIOS, demo_request
from tests.slack.request_strategies import all_text, missing_scripts, normalize
from tests.support.builders import NOON_US

pytestmark = pytest.mark.integration
every_scenario = pytest.mark.parametrize("scenario", SCENARIOS, ids=lambda one: f"{one[0]} {one[-1][:28]}")


@every_scenario
def test_card_is_short_and_shows_every_risk(scenario):
    request = demo_request(scenario)
    text = blocks_text(render_card(request, NOON_US, "en").blocks)
    print(f"\n--- {len(text)} characters\n{text}")  # noqa: T201
    risks = [finding for level in RISKS for finding in fold_findings(request.plan, level, "en")]
    assert {risk.code for risk in risks} == {one.code for one in request.plan.findings if one.level in RISKS}
    for risk in risks:
        assert normalize(risk.text.render("en")) in normalize(text)
    assert len(text) <= 1_800


@every_scenario
def test_full_plan_is_complete(scenario):
    request = demo_request(scenario)
    shown = normalize(all_text(render_request_modal("plan", request, "C1", "en")["blocks"]))
    assert fits_in_modal(request)
    assert missing_scripts(request.plan, shown) == []
    assert request.plan_hash in shown
    assert request.plan.text == request.plan_text


@every_scenario
def test_guards_and_scripts_are_described(scenario):
    for step in demo_request(scenario).plan.steps:
        title = step.title.render("en")
        assert UNDESCRIBED.render("en") not in [item.words.render("en") for item in describe(step.guard)], title
        assert missing_commands(step) == [], title
        assert main_commands(step), title


def test_scenarios_cover_every_registered_change():
    changes = {(action.name, verb.name) for action in all_actions().values() for verb in action.verbs if verb.change}
    covered = {(request.plan.action, request.plan.verb) for request in map(demo_request, SCENARIOS)}
    assert changes - covered == {("audit", "export")}  # has no steps
