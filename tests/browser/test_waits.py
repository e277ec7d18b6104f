"""The cards of waiting requests on a phone."""

import pytest
from playwright.sync_api import expect

from bot.approvals.request import Trigger
from bot.commands.policy import Rule
from tests.browser.conftest import post
from tests.browser.test_gallery import layout_problems
from tests.services.waits.harness import site as site  # noqa: PLC0414 - a fixture

pytestmark = pytest.mark.smoke


@pytest.fixture
def show(site, slack, windows, picture):
    page = windows(slack.page_url, viewport={"width": 390, "height": 1600})

    def show_card(id_, name, words):
        post(slack, *site.card(id_))
        message = page.locator("#messages > li").last
        expect(message).to_contain_text(words)
        assert layout_problems(message) == []
        picture(message, f"wait-{name}")

    return show_card


def test_behind_a_snapshot(site, show):
    snapshot = site.hold("guest snapshot 200")
    site.clock.advance(720)
    show(snapshot, "agent", "most likely")
    show(site.submit("guest start 103"), "none", "Start limit")
    show(site.submit("guest reboot 200"), "two-person", "Will wait behind")
    site.restart((*site.rules, Rule(execute_within_s=900)))
    waiter = site.approved("guest reboot 200")
    show(waiter, "team-limit", "may expire first")
    site.advance(900)
    show(waiter, "expired", "It waited behind")


def test_forced_stop(site, show):
    shutdown = site.hold("guest shutdown 100,200,300")
    force = site.submit("guest shutdown 200 --force")
    show(force, "overrules", "Will stop")
    site.move(shutdown, Trigger.ABORT)
    reboot = site.hold("reboot pve02")
    show(site.approve(force), "node-run", "Stop the change ahead")
    site.move(reboot, Trigger.LOSE)
    show(force, "unknown", "Cannot tell if")


def test_recover(site, show):
    show(site.recover_behind_migration(), "recover", "Recover the other guests")
