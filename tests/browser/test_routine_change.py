"""With the policy that `init` writes, one person migrates a VM on a phone."""

import tomllib

import tomlkit
from playwright.sync_api import expect

from bot.cli.init import template
from tests.browser.helpers import RUN_MS, layout_problems
from tests.browser.page_helpers import type_line
from tests.demo.demo_process import running_demo
from tests.demo.request_cards import messages


def test_migration_takes_one_typed_line_one_tap_and_two_messages(windows, picture, tmp_path):
    rules = tomllib.loads(template.render("pve-prod", ""))["policy"]
    groups = {"operators": {"people": ["T0LOCAL/U0ALICE", "T0LOCAL/U0CAROL"]}}
    (tmp_path / "policy.toml").write_text(tomlkit.dumps({"groups": groups, "policy": rules}))
    with running_demo(tmp_path) as demo:
        page = windows(demo.about["page"], viewport={"width": 390, "height": 844})
        type_line(page, "/pve-cluster guest migrate 100 pve02")
        card = page.locator("#messages > li", has_text="Requested by")
        button = card.locator('[data-action="approve"]')
        expect(button).to_be_in_viewport(timeout=RUN_MS)
        picture(page, "routine-card")
        expect(card).to_contain_text("qm migrate 100 pve02 --online")
        expect(card.locator("button[data-action]")).to_have_text(["Confirm", "Cancel", "Full plan"])
        assert layout_problems(card) == []

        button.click()
        expect(card).to_contain_text("— done", timeout=RUN_MS)
        expect(page.locator("#messages > li.reply").get_by_role("button", name="Receipt")).to_be_visible(timeout=RUN_MS)
        picture(page.locator("#messages > li.reply"), "routine-result")
        for clutter in ("U0ALICE", "pvecp1/", "Quorum"):
            expect(page.locator("#messages")).not_to_contain_text(clutter)
        sent = [(message["channel"], bool(message.get("thread_ts"))) for message in messages(demo)]
        assert sent == [("C0OPS", False), ("C0OPS", True)]
        assert "pve02" in demo.send_command("guests 100")
        assert "confirmed alone (routine)" in demo.send_command("history")
        assert "No matching changes" in demo.send_command("history approver:me")

        type_line(page, "/pve-cluster history requester:me")
        listing = page.locator("#messages > li", has_text="History, newest first").last
        button = listing.get_by_role("button", name="Open ")
        expect(button).to_be_in_viewport()
        assert layout_problems(listing) == []
        request_id = button.inner_text().removeprefix("Open ")
        button.click()
        expect(page.locator("#messages > li").last).to_contain_text(f"audit request {request_id}")
        expect(listing).to_be_attached()
        page.close()
