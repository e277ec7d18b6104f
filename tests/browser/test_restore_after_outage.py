"""From the alert about a dead node to its running guest that had only a backup, by taps on a phone."""

import re

from playwright.sync_api import expect

from tests.browser.helpers import RUN_MS, layout_problems
from tests.demo.demo_process import running_demo
from tests.demo.recovery_flow import Team

_PHONE = {"width": 390, "height": 1400}


def test_guest_with_only_a_backup_runs_again_without_a_typed_command(windows, picture, tmp_path):
    with running_demo(tmp_path) as demo:
        demo.sim("guests", cluster="pve-new", backup_only=True)
        requester, approver = (windows(demo.about["page"], viewport=_PHONE) for _ in range(2))
        for page, user in ((requester, "U0ALICE"), (approver, "U0CAROL")):
            page.select_option("#person", user)
            page.locator("#channels button", has_text="pve-new").click()

        def look_at(view, name):
            view.evaluate("element => element.scrollIntoView()")
            picture(view.page, f"outage-restore-{name}")
            assert layout_problems(view) == []

        def tap(command, name):
            button = f'button[value^="{command}"]'
            message = requester.locator("#messages > li").filter(has=requester.locator(button)).last
            expect(message).to_be_visible(timeout=RUN_MS)
            look_at(message, name)
            message.locator(button).first.click()

        def approve(page, name, *quotes, confirmation=""):
            button = '[data-action="approve"], [data-action="form/approve"]'
            cards = page.locator("#messages > li:not(.ephemeral)")
            card = cards.filter(has=page.locator(button))
            expect(card).to_have_count(1, timeout=RUN_MS)
            for quote in quotes:
                expect(card).to_contain_text(quote)
            look_at(card, f"{name}-card")
            has_form = card.locator('[data-action="form/approve"]').count()
            card.locator(button).click()
            if has_form:
                form = page.locator("#modal")
                submit = form.get_by_role("button", name=re.compile("Approve|Confirm"))
                expect(submit).to_be_visible()
                look_at(form, f"{name}-form")
                if confirmation:
                    form.get_by_label(confirmation).first.fill(confirmation)
                submit.click()
                expect(form).to_be_hidden()
            expect(card).to_have_count(0)

        team = Team(demo, "C0NEW")
        demo.sim("node", node="new03", power="freeze")
        tap("impact new03", "alert")
        tap("recover new03 --fence --abandon 134", "impact")
        approve(approver, "recover", "loses everything written since the last backup: 134 files", confirmation="new03")
        tap("guest restore 134", "given-up")
        approve(approver, "restore", "It has no later data")
        tap("guest start 134", "restored")
        approve(requester, "start")
        results = requester.locator("#messages > li").filter(has_text=re.compile("OK · .*134 files"))
        expect(results).to_have_count(2, timeout=RUN_MS)  # of the restore and of the start
        look_at(requester.locator("#messages > li").last, "running")
        assert "running" in team.type("guests 134")
        assert "given up" not in team.type("status --all")
        requester.close()
        approver.close()
