"""The README's first example in the browser. `make pictures` copies these screenshots to docs/."""

import re

from playwright.sync_api import expect

from tests.browser.test_page import type_line
from tests.demo.demo_process import running_demo
from tests.support.doc_commands import readme_example

RUN_MS = 120_000
CAROL_TIME_ZONE = "Europe/Berlin"  # the audit entry uses it, so the page's clock must too


def test_example_shows_what_the_readme_promises(windows, picture, tmp_path):
    change, confirmation, audit, verify = readme_example()
    with running_demo(tmp_path) as demo:
        page = windows(demo.about["page"], viewport={"width": 1180, "height": 600}, timezone_id=CAROL_TIME_ZONE)
        messages, form = page.locator("#messages > li"), page.locator("#modal")
        type_line(page, "/pve-cluster status")
        expect(messages.last).to_contain_text("offline: pve04")
        expect(messages.last).not_to_contain_text("Preliminary")
        picture(page, "status")

        page.set_viewport_size({"width": 1180, "height": 900})
        type_line(page, change)
        expect(messages.filter(has_text="waiting for approval")).to_be_visible()
        page.select_option("#person", "U0CAROL")
        page.get_by_role("button", name="Review and approve").click()
        form.get_by_label(confirmation).fill(confirmation)
        for fact in ("cannot be undone", "4 of 4"):
            expect(form).to_contain_text(fact)
        picture(page, "approval")
        request_id = re.search(r"Request (\w+) · plan", form.inner_text())[1]
        form.get_by_role("button", name="Approve").click()
        result = messages.filter(has_text=f"Receipt for request {request_id}")
        expect(result).to_be_visible(timeout=RUN_MS)
        page.set_viewport_size({"width": 390, "height": 2000})
        picture(result, "result")
        assert result.inner_text().count("--cleanup") == 1
        expect(result.get_by_role("button").first).to_contain_text("--cleanup")
        page.set_viewport_size({"width": 1180, "height": 900})

        type_line(page, audit.replace("ID", request_id))
        for fact in ("alice created the request", "carol approved it", "pvecm delnode pve04"):
            expect(messages.last).to_contain_text(fact)
        picture(messages.last, "audit")
        type_line(page, verify)
        expect(messages.last).to_contain_text("intact")
        page.close()
