"""A hung VM's reboot with `--force --timeout`, on a phone."""

from playwright.sync_api import expect

from tests.browser.helpers import RUN_MS
from tests.demo.demo_process import running_demo
from tests.demo.request_cards import submit_request

PHONE = {"width": 390, "height": 844}


def test_card_and_result_say_that_the_power_is_cut(windows, picture, tmp_path):
    with running_demo(tmp_path) as demo:
        page = windows(demo.about["page"], viewport=PHONE)
        messages = page.locator("#messages")
        page.locator("#guests summary").click()
        page.get_by_label("Faults of").select_option("200")
        page.locator('#guest-faults [data-action="hung"]').check()
        expect(page.locator("#status")).to_contain_text("200 hung: ")
        page.locator("#guests summary").click()

        card = submit_request(demo, "guest reboot 200 --force --timeout 60")
        expect(messages).to_contain_text("is forced off if it has not shut down after 60 s", timeout=RUN_MS)
        picture(page, "timed-force-card")
        card.approve("U0CAROL")
        card.becomes("done")
        expect(messages).to_contain_text("its power was cut", timeout=RUN_MS)
        picture(page, "timed-force-result")
        assert page.evaluate("document.documentElement.scrollWidth") <= PHONE["width"]
        page.close()


def test_stop_cancels_the_power_cut(windows, picture, tmp_path):
    with running_demo(tmp_path) as demo:
        page = windows(demo.about["page"], viewport=PHONE)
        messages = page.locator("#messages")
        page.locator("#guests summary").click()
        page.get_by_label("Faults of").select_option("200")
        for fault in ("hung", "slow"):
            page.locator(f'#guest-faults [data-action="{fault}"]').check()
            expect(page.locator("#status")).to_contain_text(f"200 {fault}: ")
        page.locator("#guests summary").click()

        card = submit_request(demo, "guest shutdown 200 --force --timeout 20")
        card.approve("U0CAROL")
        stop = page.get_by_role("button", name="Stop before the power cut").first
        expect(stop).to_be_visible(timeout=RUN_MS)
        picture(page, "timed-force-running")
        stop.click()
        card.tells("has cancelled the power cut")
        picture(page, "timed-force-stopping")
        card.becomes("stopped")
        expect(messages).to_contain_text("was not forced off, because the request was stopped", timeout=RUN_MS)
        picture(page, "timed-force-stopped")
        assert page.evaluate("document.documentElement.scrollWidth") <= PHONE["width"]
        page.close()
