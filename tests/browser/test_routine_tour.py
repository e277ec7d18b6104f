"""The tour that switches routine changes on, on a phone."""

from playwright.sync_api import expect

from tests.browser.helpers import RUN_MS
from tests.demo.demo_process import running_demo
from tests.demo.request_cards import Card, request_cards


def test_one_tap_migrates_a_vm_but_not_a_container(windows, picture, tmp_path):
    with running_demo(tmp_path) as demo:
        page = windows(demo.about["page"], viewport={"width": 390, "height": 844})
        tour = page.locator("#tour")
        messages = page.locator("#messages")
        page.get_by_role("button", name="Routine work").click()
        tour.get_by_role("button", name="Switch it on").click()
        tour.get_by_role("button", name="Migrate VM 100").click()
        confirm = messages.locator('[data-action="approve"]')
        expect(confirm).to_be_visible(timeout=RUN_MS)
        picture(page, "routine-card")
        confirm.click()
        card = Card(demo, request_cards(demo)[0]["ts"])
        card.becomes("done")
        assert "Confirmed alone by: alice" in demo.send_command(f"audit request {card.request_id}")

        tour.get_by_role("button", name="Migrate CT 102").click()
        expect(messages).to_contain_text("Containers restart", timeout=RUN_MS)
        confirm.click()
        expect(messages).to_contain_text("Someone else must approve")

        tour.get_by_role("button", name="Back up VM 100").click()
        expect(confirm).to_have_count(2, timeout=RUN_MS)
        confirm.last.click()
        [backup] = [message for message in request_cards(demo) if "Back up" in message["text"]]
        Card(demo, backup["ts"]).becomes("done")
        assert "Needed: the requester" in demo.shell("do", "pmxcfs", "backup").stderr
        assert demo.shell("audit", "verify").returncode == 0
        page.close()
