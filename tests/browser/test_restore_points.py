"""One person picks a restore point on a phone, and gets the request's card."""

import re

from playwright.sync_api import expect

from tests.browser.helpers import RUN_MS, layout_problems
from tests.browser.page_helpers import type_line
from tests.demo.demo_process import running_demo


def test_restore_point_opens_the_form_with_its_backup(windows, picture, tmp_path):
    with running_demo(tmp_path) as demo:
        page = windows(demo.about["page"], viewport={"width": 390, "height": 844})
        type_line(page, "/pve-cluster backups 100")
        reply = page.locator("#messages > li", has_text="Restore points")
        expect(reply).to_contain_text("Newest good backup", timeout=RUN_MS)
        picture(reply, "restore-points")
        assert layout_problems(reply) == []

        reply.get_by_role("button", name="Restore…").nth(1).click()
        form = page.get_by_role("dialog")
        expect(form).to_contain_text("Target node", timeout=RUN_MS)
        chosen = form.get_by_label("Backup").input_value()
        picture(page, "restore-form")
        assert form.locator(".body").evaluate("body => body.scrollWidth <= body.clientWidth")
        form.get_by_role("button", name="Continue").click()
        expect(page.locator("#messages > li", has_text="Requested by")).to_be_visible(timeout=RUN_MS)
        assert chosen == re.findall(r"\w+:backup/\S+", reply.inner_text())[1]
        page.close()
