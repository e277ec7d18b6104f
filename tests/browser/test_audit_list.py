"""Plain `audit` on a phone."""

import pytest
from playwright.sync_api import expect

from tests.demo.demo_process import running_demo
from tests.demo.request_cards import submit_request

pytestmark = pytest.mark.smoke


def test_reads_share_a_line_and_need_no_sideways_scrolling(windows, picture, tmp_path):
    with running_demo(tmp_path) as demo:
        submit_request(demo, "guest migrate 100 pve02")
        for line in ("status", "nodes", "audit"):
            demo.send_command(line)
        page = windows(demo.about["page"], viewport={"width": 390, "height": 844})
        messages = page.locator("#messages")
        expect(messages).to_contain_text("audit, nodes, status")
        expect(messages).to_contain_text("Change requested")
        expect(messages.locator("table", has_text="Change requested")).to_have_count(0)
        picture(page, "audit-list")
        page.locator('#messages [value^="audit show"]').first.click()
        expect(messages).to_contain_text("Integrity")
        page.close()
