"""The demo page keeps to a phone's width."""

from playwright.sync_api import expect

from tests.browser.conftest import Windows
from tests.browser.test_page import type_line
from tests.demo.demo_process import Demo


def test_a_long_command_does_not_widen_the_page(demo: Demo, windows: Windows) -> None:
    page = windows(demo.about["page"], viewport={"width": 390, "height": 844})
    type_line(page, "/pve-cluster diagnose corosync pve01 --cluster pve-prod")
    expect(page.locator("#status")).to_contain_text(" ms")
    assert page.locator("#composer").evaluate("form => form.getBoundingClientRect().right") <= 390
