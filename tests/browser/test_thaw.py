"""The way from a frozen VM's alert to its thaw, on a phone."""

import time
from dataclasses import replace
from unittest.mock import patch

import pytest
from playwright.sync_api import expect

from bot.core.wording.guest_buttons import THAW
from bot.demo.guest_faults import fail_thaw
from bot.slack.outbound.incidents import render_incident
from bot.slack.outbound.replies import render_report
from bot.slack.views.request_card import render_card
from tests.actions.guest.commands_helpers import ask, locked
from tests.actions.patch_day.harness import PatchDay
from tests.browser.conftest import post
from tests.browser.helpers import layout_problems
from tests.services.monitoring import stopped_guests_helpers
from tests.slack.demo_plans import pending_request
from tests.support.builders import NOON_US

pytestmark = pytest.mark.smoke

FROZEN = replace(locked(100, "backup"), unthawed_guests=frozenset({100}))


def render_alert(engine, language):
    watch = stopped_guests_helpers.Watch(engine)
    watch.cluster.change(lambda state: fail_thaw(state, 120, time.time()))

    def render(cluster, incident, _language):
        return render_incident(cluster, incident, language)

    with patch.object(stopped_guests_helpers, "render_incident", render):
        watch.looks(4)
    return watch.messages["1.0"]["blocks"]


@pytest.mark.parametrize("language", ["en", "fr"])
def test_screens_fit_and_lead_to_the_thaw(slack, windows, picture, engine, language):
    reports = {
        "details": ask("guests 100", FROZEN).report,
        "refusal": ask("guest thaw 100", replace(FROZEN, tasks=(("pve01", "vzdump", "100"),))).report,
        "result": PatchDay(FROZEN).run("guest thaw 100"),
    }
    screens = {
        name: [part.block for part in render_report(report, language, "lab")] for name, report in reports.items()
    }
    screens["alert"] = render_alert(engine, language)
    screens["card"] = render_card(pending_request(("unthawed", "guest thaw 100")), NOON_US, language).blocks

    labels = {"alert": THAW.render(language), "details": "guest thaw 100"}
    page = windows(slack.page_url, viewport={"width": 390, "height": 3000})
    for number, (name, blocks) in enumerate(screens.items()):
        post(slack, *blocks)
        message = page.locator("#messages > li").nth(number)
        expect(message).to_be_visible()
        assert layout_problems(message) == []
        if name in labels:
            expect(message.get_by_role("button").first).to_contain_text(labels[name])
    picture(page.locator("#messages"), f"thaw-{language}")
