"""Everyday phrases about a guest, on a phone."""

import re

import pytest
from playwright.sync_api import expect

from tests.browser.helpers import layout_problems
from tests.browser.page_helpers import type_line
from tests.support.deadlines import scaled

pytestmark = pytest.mark.smoke

REPLY_MS = scaled(30_000)


def test_symptom_keeps_the_buttons_and_an_exact_order_gives_the_card(disposable_demo, windows, picture):
    page = windows(disposable_demo.about["page"], viewport={"width": 390, "height": 844})
    messages = page.locator("#messages > li")
    type_line(page, "/pve-cluster qemu200 is hung")
    details = messages.filter(has_text="VM 200 qemu200").filter(has=page.get_by_role("button")).last
    expect(details.get_by_role("button", name=re.compile("^Reboot"))).to_be_visible(timeout=REPLY_MS)
    picture(details, "phrase-symptom")
    assert layout_problems(details) == []

    type_line(page, "/pve-cluster snapshot qemu200 before the upgrade")
    card = messages.filter(has_text="Requested by")
    expect(card).to_contain_text("before the upgrade", timeout=REPLY_MS)
    picture(page, "phrase-card")
    expect(page.locator("#messages")).not_to_contain_text("Did you mean")
    assert layout_problems(card) == []
    assert "history approver:carol since:today" in disposable_demo.send_command("what did carol approve today?")
    page.close()
