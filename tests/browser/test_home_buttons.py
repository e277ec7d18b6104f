"""The Home tab's buttons answer in a modal, and long labels are shortened as in Slack."""

import re

from playwright.sync_api import expect

from tests.browser.conftest import post, withdraw
from tests.browser.test_gallery import layout_problems

PHONE = {"width": 390, "height": 844}


def test_report_and_change_from_the_home_tab(demo, windows, picture):
    page = windows(demo.about["page"], viewport=PHONE)
    page.get_by_role("button", name="App Home").click()
    page.locator('#messages .home [value="diagnose --cluster pve-prod"]').first.click()
    modal = page.locator("#modal")
    expect(modal).to_contain_text("/pve-cluster diagnose --cluster pve-prod", timeout=60_000)
    assert layout_problems(modal) == []
    picture(page, "home-answer")

    modal.locator('[value^="certs "]').first.click()
    expect(modal).to_contain_text(re.compile(r"Follow it on its card: #\w+"), timeout=60_000)
    picture(page, "home-change")
    modal.get_by_role("button", name="Close").click()
    expect(modal).to_contain_text("/pve-cluster diagnose --cluster pve-prod")
    withdraw(demo)


def test_label_is_shortened_at_thirty_characters(slack, windows):
    label = {"type": "plain_text", "text": "Run: daemon restart pvestatd --node pve03"}
    post(slack, {"type": "actions", "elements": [{"type": "button", "action_id": "ask", "text": label}]})
    expect(windows(slack.page_url).locator("#messages button").last).to_have_text("Run: daemon restart pvestatd …")
