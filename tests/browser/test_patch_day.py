"""Patch day on a phone: after `updates`, every request comes from a button."""

from collections.abc import Iterator
from pathlib import Path

import pytest
from playwright.sync_api import Page, expect

from tests.browser.conftest import Picture, Windows
from tests.demo.demo_process import Demo, running_demo
from tests.demo.request_cards import tickets, until
from tests.support.deadlines import scaled

PHONE = {"width": 390, "height": 844}
RUN_MS = scaled(45_000)


@pytest.fixture
def online_demo(tmp_path: Path) -> Iterator[Demo]:
    with running_demo(tmp_path) as demo:
        demo.sim("node", node="pve04", power="on")
        yield demo


def approve(page: Page, typed: str = "") -> None:
    page.get_by_role("button", name="Review and approve").click()
    form = page.locator("#modal")
    if typed:
        form.get_by_label(typed).fill(typed)
    form.get_by_role("button", name="Approve").click()
    expect(form).to_be_hidden()


def test_stop_return_update_and_next_node(online_demo: Demo, windows: Windows, picture: Picture) -> None:
    url = online_demo.about["page"]
    alice, carol = (windows(f"{url}&as={user}", viewport=PHONE) for user in ("U0ALICE", "U0CAROL"))
    messages = alice.locator("#messages")
    alice.fill("#line", "/pve-cluster updates")
    alice.press("#line", "Enter")

    update = alice.get_by_role("button", name="Run: update pve01").last
    update.click()
    approve(carol, "pve01")
    # Ask the node, because the card can skip a short step.
    until(lambda: "starting migration of VM 100" in str(tickets(online_demo)) or None)
    alice.get_by_role("button", name="Stop").click()
    expect(messages).to_contain_text("Guests still on other nodes: 100", timeout=RUN_MS)
    expect(messages).to_contain_text("pve01 has not rebooted")
    picture(alice, "patch-day-stopped")

    alice.get_by_role("button", name="Run: return pve01").last.click()
    approve(carol)
    expect(messages).to_contain_text("pve01 is back in service", timeout=RUN_MS)

    update.click()
    approve(carol, "pve01")
    expect(messages).to_contain_text("Nodes up to date: 1 of 4", timeout=RUN_MS)
    expect(messages).to_contain_text("✅ Reboot once", timeout=RUN_MS)

    alice.get_by_role("button", name="Run: update pve02").click()
    expect(carol.locator("#messages")).to_contain_text("Install 8 updates on pve02")


def test_scheduled_rollout_is_listed_and_stops_only_once_confirmed(
    online_demo: Demo, windows: Windows, picture: Picture
) -> None:
    url = online_demo.about["page"]
    alice, carol = (windows(f"{url}&as={user}", viewport=PHONE) for user in ("U0ALICE", "U0CAROL"))
    messages, dialog = alice.locator("#messages"), alice.locator("#confirm")

    def send(line: str) -> None:
        alice.fill("#line", f"/pve-cluster {line}")
        alice.press("#line", "Enter")

    send('update --all --at "in 3h"')
    approve(carol, "pve-prod")
    starts = messages.get_by_text("scheduled to start")
    expect(starts).to_have_count(1, timeout=RUN_MS)
    stop = messages.get_by_role("button", name="Stop the rollout")
    stop.click()
    picture(alice, "rollout-stop")
    dialog.get_by_role("button", name="Go back").click()
    for count, line in enumerate(("requests", "history", "updates"), 2):
        send(line)
        expect(starts).to_have_count(count, timeout=RUN_MS)
        starts.last.scroll_into_view_if_needed()
        picture(alice, f"rollout-in-{line}")
    stop.click()
    dialog.get_by_role("button", name="Stop the rollout").click()
    expect(stop).to_have_count(0)
