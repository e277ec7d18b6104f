"""From three empty hosts to a cluster with quorum, by the buttons on the page."""

import pytest
from playwright.sync_api import expect

from tests.browser.conftest import Windows
from tests.browser.helpers import RUN_MS
from tests.browser.page_helpers import type_line
from tests.demo.demo_process import Demo

pytestmark = pytest.mark.smoke

SHOWN = {"1 of 3": "pve-cluster-bot init root@ADDRESS --name pve-new", "2 of 3": "10.20.1.11", "3 of 3": "over SSH"}


def test_the_wizard_leads_to_a_healthy_cluster(disposable_demo: Demo, windows: Windows) -> None:
    alice, carol = (windows(f"{disposable_demo.about['page']}&as={user}") for user in ("U0ALICE", "U0CAROL"))
    for page in (alice, carol):
        page.get_by_role("button", name="# pve-new").click()
    type_line(alice, "/pve-cluster wizard")
    for step, button in (("1 of 3", "Next"), ("2 of 3", "Next"), ("3 of 3", "Request approval")):
        expect(alice.locator("#modal")).to_contain_text(step)
        expect(alice.locator("#modal")).to_contain_text(SHOWN[step])
        alice.locator("#modal").get_by_role("button", name=button).click()
    expect(alice.locator("#modal")).to_be_hidden()
    carol.get_by_role("button", name="Review and approve").last.click()
    carol.locator("#modal").get_by_role("button", name="Approve").click()
    expect(alice.locator("#messages > li", has_text="— done")).to_be_visible(timeout=RUN_MS)
    type_line(alice, "/pve-cluster status")
    expect(alice.locator("#messages > li").last).to_contain_text("has quorum: 3 of 3 votes")
