"""A snapshot and its rollback on a phone."""

from playwright.sync_api import expect

from tests.browser.helpers import RUN_MS, layout_problems
from tests.browser.page_helpers import type_line
from tests.demo.demo_process import running_demo


def test_a_rollback_shows_its_losses_and_needs_a_second_person(windows, picture, tmp_path):
    with running_demo(tmp_path) as demo:
        demo.sim("guests", cluster="pve-new")
        page = windows(demo.about["page"], toured=False, viewport={"width": 390, "height": 2000})
        page.locator("#channels button", has_text="pve-new").click()
        messages = page.locator("#messages > li")
        type_line(page, '/pve-cluster guest snapshot db before-upgrade --reason "PostgreSQL 18"')
        expect(page.locator("#messages")).to_contain_text("pauses for a moment", timeout=RUN_MS)
        picture(page, "snapshot-card")
        messages.get_by_role("button", name="Confirm", exact=True).click()
        expect(page.locator("#messages")).to_contain_text("— done", timeout=RUN_MS)

        type_line(page, "/pve-cluster guest rollback db before-upgrade")
        card = messages.filter(has_text="waiting for approval")
        expect(card).to_contain_text("is lost", timeout=RUN_MS)
        assert layout_problems(card) == []
        picture(page, "rollback-card")
        page.get_by_label("You are").select_option(label="carol")
        card.get_by_role("button", name="Review and approve").click()
        page.get_by_role("dialog").get_by_role("button", name="Approve", exact=True).click()
        expect(messages.filter(has_text="Roll back VM 133").first).to_contain_text("— done", timeout=RUN_MS)
        picture(page, "rollback-result")
        page.close()
