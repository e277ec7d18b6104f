"""One person backs up a VM on a phone, and sees its progress and result."""

import tomllib

import tomlkit
from playwright.sync_api import expect

from bot.cli.init import template
from tests.browser.helpers import RUN_MS, layout_problems
from tests.browser.page_helpers import type_line
from tests.demo.demo_process import running_demo


def test_backup_shows_its_progress_and_its_result(windows, picture, tmp_path):
    rules = tomllib.loads(template.render("pve-prod", ""))["policy"]
    groups = {"operators": {"people": ["T0LOCAL/U0ALICE", "T0LOCAL/U0CAROL"]}}
    (tmp_path / "policy.toml").write_text(tomlkit.dumps({"groups": groups, "policy": rules}))
    with running_demo(tmp_path) as demo:
        page = windows(demo.about["page"], viewport={"width": 390, "height": 844})
        type_line(page, "/pve-cluster guest backup 100,200")
        card = page.locator("#messages > li", has_text="Requested by")
        expect(card).to_contain_text("Nothing is pruned", timeout=RUN_MS)
        picture(card, "backup-card")
        assert layout_problems(card) == []

        card.get_by_role("button", name="Confirm", exact=True).click()
        expect(card).to_contain_text("0%", timeout=RUN_MS)
        expect(card.get_by_role("button", name="Stop now")).to_be_visible()
        picture(card, "backup-progress")
        result = page.locator("#messages > li.reply")
        expect(result).to_contain_text("Backed up", timeout=RUN_MS)
        picture(page, "backup-result")
        page.close()
