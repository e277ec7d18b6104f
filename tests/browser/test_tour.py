"""The guided tour for first-time visitors."""

from playwright.sync_api import expect

from tests.browser.conftest import Windows
from tests.demo.demo_process import Demo

RUN_MS, ROLLOUT_MS = 120_000, 400_000


def test_tour_covers_status_removal_failure_and_rollout(disposable_demo: Demo, windows: Windows) -> None:
    page = windows(disposable_demo.about["page"], toured=False)
    tour, messages, form = page.locator("#tour"), page.locator("#messages"), page.locator("#modal")
    tour.get_by_role("button", name="Show the status").click()
    expect(messages).to_contain_text("4 of 5 votes")
    tour.get_by_role("button", name="Request removal of pve04").click()
    expect(messages).to_contain_text("waiting for approval")
    tour.get_by_role("button", name="Try to approve").click()
    expect(messages).to_contain_text("Someone else must approve your request")
    expect(tour).to_contain_text("BMC confirms")
    tour.get_by_role("button", name="Review as carol").click()
    form.get_by_label("pve04").fill("pve04")
    expect(form.locator("textarea")).to_have_count(0)  # the BMC verifies that the node is off
    form.get_by_role("button", name="Approve").click()
    expect(messages).to_contain_text("— done", timeout=RUN_MS)
    tour.get_by_role("button", name="Power off pve03").click()
    expect(messages).to_contain_text("3 of 4 votes")
    tour.get_by_role("button", name="Power on and list updates").click()
    expect(messages).to_contain_text("proxmox-kernel")
    tour.get_by_role("button", name="Request update of all nodes").click()
    expect(messages).to_contain_text("waiting for approval")
    tour.get_by_role("button", name="Review as carol").click()
    form.get_by_label("pve-prod").fill("pve-prod")
    form.get_by_role("button", name="Approve").click()
    expect(messages).to_contain_text("Nodes done: 3 of 3", timeout=ROLLOUT_MS)
    expect(tour).to_be_hidden()
    page.reload()
    expect(messages).to_contain_text("Nodes done: 3 of 3")
    expect(tour).to_be_hidden()
