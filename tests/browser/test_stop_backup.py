"""Another operator stops a routine backup, on a phone and from the shell."""

import tomllib

import tomlkit
from playwright.sync_api import expect

from bot.cli.init import template
from tests.browser.helpers import RUN_MS
from tests.browser.page_helpers import type_line
from tests.demo.demo_process import running_demo

REPLY = "stopping the backup task"


def test_any_operator_stops_a_backup(windows, picture, tmp_path):
    rules = tomllib.loads(template.render("pve-prod", ""))["policy"]
    groups = {"operators": {"people": ["T0LOCAL/U0ALICE", "T0LOCAL/U0CAROL"]}}
    (tmp_path / "policy.toml").write_text(tomlkit.dumps({"groups": groups, "policy": rules}))
    with running_demo(tmp_path) as demo:
        page = windows(demo.about["page"], viewport={"width": 390, "height": 844})

        def start_backup(vmid):
            type_line(page, f"/pve-cluster guest backup {vmid}")
            page.get_by_role("button", name="Confirm", exact=True).click(timeout=RUN_MS)
            expect(page.get_by_role("button", name="Stop now")).to_be_visible(timeout=RUN_MS)

        start_backup(100)
        page.select_option("#person", "U0CAROL")
        page.get_by_role("button", name="Stop now").click()
        expect(page.locator("#messages")).to_contain_text(REPLY, timeout=RUN_MS)
        expect(page.get_by_role("button", name="Stop now")).to_be_hidden(timeout=RUN_MS)
        expect(page.locator("#messages")).to_contain_text("VM 100 qemu100 is not backed up", timeout=RUN_MS)
        picture(page, "backup-stopped")

        start_backup(200)
        [request] = demo.ask("do", "--json", "requests")["data"]["requests"]
        stopped = demo.shell("do", f"requests stop {request['id']}")
        assert stopped.returncode == 0, stopped
        expect(page.get_by_role("button", name="Stop now")).to_be_hidden(timeout=RUN_MS)
        expect(page.locator("#messages")).to_contain_text("VM 200 qemu200 is not backed up", timeout=RUN_MS)
        assert demo.shell("audit", "verify").returncode == 0
        page.close()
