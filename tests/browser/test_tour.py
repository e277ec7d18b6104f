"""The guided tour for first-time visitors, on a phone. Each button is pressed as soon as it allows."""

from playwright.sync_api import expect

from tests.demo.demo_process import running_demo

RUN_MS, ROLLOUT_MS = 120_000, 400_000


def test_tour_covers_everyday_work_a_repair_and_patch_day(windows, picture, tmp_path):
    with running_demo(tmp_path) as demo:
        page = windows(demo.about["page"], toured=False, viewport={"width": 390, "height": 844})
        tour, messages, form = page.locator("#tour"), page.locator("#messages"), page.locator("#modal")

        def step(label, shown=""):
            tour.get_by_role("button", name=label).click(timeout=RUN_MS)
            if shown:
                expect(messages).to_contain_text(shown, timeout=RUN_MS)
                picture(page, f"tour-{label.lower().replace(' ', '-')}")

        step("Show the overview", "3/4 nodes online")
        step("Migrate CT 202", "waiting for approval")
        step("Try to approve", "Someone else must approve your request")
        step("Approve as carol")
        step("Show the history", "/pve-cluster history")
        expect(messages.locator("> li").last).to_contain_text("done")
        step("Stop pve-ha-lrm", "pve-ha-lrm is not running on new02")
        step("Press its button", "waiting for approval")
        step("Approve as carol")
        step("Update all nodes", "Update and reboot 3 nodes")
        step("Review as carol")
        form.get_by_label("pve-new").fill("pve-new")
        form.get_by_role("button", name="Approve").click()
        expect(messages).to_contain_text("Nodes done: 3 of 3", timeout=ROLLOUT_MS)
        expect(messages.get_by_role("button", name="Run: daemon start")).to_have_count(0)  # the alert has ended
        expect(tour).to_be_hidden()
        page.reload()
        expect(messages).to_contain_text("Nodes done: 3 of 3")
        expect(tour).to_be_hidden()
        page.close()


def test_step_that_cannot_work_says_why_and_can_be_skipped(slack, windows):
    page = windows(slack.page_url)
    page.evaluate("localStorage.tour = 2")
    page.reload()
    tour = page.locator("#tour")
    expect(tour).to_contain_text("No request is waiting")
    expect(tour.get_by_role("button", name="Try to approve")).to_be_disabled()
    tour.get_by_role("button", name="Skip").click()
    expect(tour).to_contain_text("A second person approves")
