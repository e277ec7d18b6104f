"""The tour about guest care and the switches for a guest's faults, on a phone."""

from playwright.sync_api import expect

from tests.browser.helpers import RUN_MS
from tests.demo.demo_process import running_demo
from tests.demo.request_cards import Card, request_cards, submit_request, until

PHONE = {"width": 390, "height": 844}


def last_card(demo):
    return Card(demo, request_cards(demo)[-1]["ts"])


def test_tour_leads_from_a_snapshot_to_its_rollback(windows, picture, tmp_path):
    with running_demo(tmp_path) as demo:
        page = windows(demo.about["page"], viewport=PHONE)
        tour = page.locator("#tour")
        messages = page.locator("#messages")
        form = page.locator("#modal")

        def submit(label):
            form.get_by_role("button", name=label, exact=True).click(timeout=RUN_MS)

        def take_step(label):
            tour.get_by_role("button", name=label).click(timeout=RUN_MS)

        page.get_by_role("button", name="Look after a guest").click()
        take_step("Show the overview")
        expect(messages).to_contain_text("6/9 guests running", timeout=RUN_MS)
        messages.get_by_label("Find a guest").fill("200", timeout=RUN_MS)
        expect(messages.locator(".results button").first).to_contain_text("200 qemu200", timeout=RUN_MS)
        picture(page, "care-search")
        for label in ("Take a snapshot", "Back up VM 200"):
            take_step(label)
            expect(tour).to_contain_text("Confirm the card first", timeout=RUN_MS)
            picture(page, "care-card")
            messages.get_by_role("button", name="Confirm", exact=True).click()
            last_card(demo).becomes("done")
            demo.send_command("guests 200")  # the first call caches the list of backups

        take_step("Show VM 200")
        details = messages.locator("> li", has_text="Last good backup").last
        expect(details).to_contain_text("Last good backup: 0 min ago, on nfs", timeout=RUN_MS)
        expect(details).to_contain_text("Snapshots: snap-")
        picture(page, "care-details")

        take_step("Hang it and press Reboot…")
        form.get_by_label("Reset it at once").check(timeout=RUN_MS)
        submit("Continue")
        hung = page.locator('#guest-faults [data-action="hung"]')
        expect(hung).to_be_checked()
        take_step("Review as carol")
        submit("Approve")
        assert "Reset VM 200" in last_card(demo).becomes("done")
        expect(hung).not_to_be_checked()

        take_step("Press Roll back…")
        submit("Continue")
        expect(messages).to_contain_text("Last backup: 0 min ago", timeout=RUN_MS)
        picture(page, "care-rollback")
        take_step("Review as carol")
        submit("Approve")
        assert "is rolled back to snap-" in last_card(demo).becomes("done")
        expect(tour).to_be_hidden()
        assert page.evaluate("document.documentElement.scrollWidth") <= PHONE["width"]
        page.close()


def test_switches_fail_a_start_and_slow_a_change(windows, picture, tmp_path):
    with running_demo(tmp_path) as demo:
        page = windows(demo.about["page"], viewport=PHONE)
        page.locator("#guests summary").click()
        page.get_by_label("Faults of").select_option(label="101 qemu101 (pve-prod)")
        page.get_by_label("Fails to start").check()
        expect(page.locator("#status")).to_contain_text(" ms")
        picture(page, "guest-faults")
        card = submit_request(demo, "guest start 101")
        card.approve("U0ALICE")
        assert "hookscript error for 101" in card.becomes("failed")

        page.get_by_label("Faults of").select_option("100")
        page.get_by_label("Slow: changes").check()
        expect(page.locator("#status")).to_contain_text("100 slow: ")
        card = submit_request(demo, "guest snapshot 100")
        card.click("U0ALICE", "approve")
        until(lambda: "lock" in demo.send_command("guests 100").lower() or None)
        page.get_by_label("Slow: changes").uncheck()
        card.becomes("done")

        page.select_option("#person", "U0BOB")
        expect(page.get_by_label("Ne démarre pas")).not_to_be_checked()
        page.close()
