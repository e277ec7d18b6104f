"""The removal of the demo's dead node, from the request to its audit entry."""

from playwright.sync_api import expect

from tests.browser.helpers import RUN_MS
from tests.browser.page_helpers import type_line
from tests.demo.demo_process import running_demo

CAROL_TIME_ZONE = "Europe/Berlin"  # the audit entry uses it, so the page's clock must too


def test_removal_is_reviewed_run_and_audited(windows, picture, tmp_path):
    with running_demo(tmp_path) as demo:
        page = windows(demo.about["page"], viewport={"width": 1180, "height": 600}, timezone_id=CAROL_TIME_ZONE)
        messages, form = page.locator("#messages > li"), page.locator("#modal")
        type_line(page, "/pve-cluster status")
        expect(messages.last).to_contain_text("offline: pve04")
        expect(messages.last).not_to_contain_text("Preliminary")
        picture(page, "status")

        page.set_viewport_size({"width": 1180, "height": 900})
        type_line(page, "/pve-cluster remove pve04")
        expect(messages.filter(has_text="waiting for approval")).to_be_visible()
        page.select_option("#person", "U0CAROL")
        page.get_by_role("button", name="Review and approve").click()
        form.get_by_label("pve04").fill("pve04")
        for fact in ("cannot be undone", "4 of 4"):
            expect(form).to_contain_text(fact)
        expect(form.locator("textarea")).to_have_count(0)  # the BMC verifies that the node is off
        picture(page, "approval")
        request_id = page.get_by_role("button", name="Review and approve").last.get_attribute("value").split()[0]
        form.get_by_role("button", name="Approve").click()
        result = messages.filter(has_text=f"Receipt for request {request_id}")
        expect(result).to_be_visible(timeout=RUN_MS)
        page.set_viewport_size({"width": 390, "height": 2000})
        picture(result, "result")
        assert result.inner_text().count("--cleanup") == 1
        expect(result.get_by_role("button").first).to_contain_text("--cleanup")
        page.set_viewport_size({"width": 1180, "height": 900})

        type_line(page, f"/pve-cluster audit request {request_id}")
        for fact in ("Requested by: alice", "Approved by: carol", "pvecm delnode pve04"):
            expect(messages.last).to_contain_text(fact)
        picture(messages.last, "audit")
        type_line(page, "/pve-cluster audit verify")
        expect(messages.last).to_contain_text("intact")
        page.close()
