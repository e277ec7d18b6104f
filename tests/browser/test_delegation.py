"""On a phone, taps alone take a delegate from the Home tab to a rebooted VM, past no guest of another team."""

import re

import pytest
from playwright.sync_api import expect

from tests.browser.helpers import layout_problems
from tests.demo.demo_process import running_demo
from tests.support.deadlines import scaled

pytestmark = pytest.mark.smoke

PHONE = {"width": 390, "height": 844}
PATIENCE_MS = scaled(30_000)
STAGING = re.compile(r"qemu\d01|\b[1-3]01\b")
# All of the demo's people are in its channel, so the rule is what takes the cluster from carol.
POLICY = """
[groups.operators]
people = ["T0LOCAL/U0ALICE", "T0LOCAL/U0BOB"]

[groups.devs]
people = ["T0LOCAL/U0CAROL"]

[[policy]]
groups = ["operators"]

[[delegation]]
groups = ["devs"]
clusters = ["pve-prod"]
pools = ["production"]
actions = ["guest start", "guest reboot", "guest snapshot"]
confirm_alone = ["guest reboot"]
"""


@pytest.fixture
def delegated_demo(tmp_path):
    (tmp_path / "policy.toml").write_text(POLICY)
    with running_demo(tmp_path) as demo:
        yield demo


def test_reboot_from_home(delegated_demo, windows, picture):
    page = windows(f"{delegated_demo.about['page']}&as=U0CAROL", viewport=PHONE)
    page.set_default_timeout(PATIENCE_MS)
    home, modal = page.locator("#messages .home"), page.locator("#modal")

    def check(shown, text, name):
        expect(shown).to_contain_text(text, timeout=PATIENCE_MS)
        expect(shown).not_to_contain_text(STAGING)
        assert layout_problems(shown) == []
        picture(page, f"delegate-{name}")

    def press(label):
        modal.get_by_role("button", name=label, exact=True).click()

    page.get_by_role("button", name="App Home").click()
    check(home, "Your guests on pve-prod", "home")
    home.get_by_role("button", name="List guests").click()
    check(modal, "qemu200", "list")
    press("Close")

    home.get_by_label("Find a guest").click()
    page.keyboard.type("u20")
    expect(page.locator(".search .results button")).to_have_text(["200 qemu200 · pve-prod"], timeout=PATIENCE_MS)
    page.get_by_role("button", name="200 qemu200").click()
    check(modal, "VM 200 qemu200 on pve02", "details")
    expect(modal.get_by_role("button", name="Shut down…")).to_have_count(0)

    press("Reboot…")
    press("Continue")
    check(modal, "needs your confirmation", "request")
    press("Review and confirm")
    check(modal, "in pool production", "confirm")
    press("Confirm")

    check(modal, "VM 200 qemu200 has restarted and is running on pve02", "confirmed")
    press("Close")
    check(home, "✅ Reboot VM 200 qemu200 on pve02", "home-afterwards")
    page.locator("#channels button", has_text="pve-cluster-bot").click()
    card = page.locator("#messages > li", has_text="Reboot VM 200 qemu200").first
    check(card, "VM 200 qemu200 has restarted and is running on pve02", "result")
    check(
        page.locator("#messages > li").last, re.compile(r"Request \w+, Reboot VM 200 qemu200 on pve02 — done"), "told"
    )
