"""Approval in the browser: alice requests, bob approves, and the card shows success."""

from collections.abc import Iterator

import pytest
from playwright.sync_api import Locator, Page, expect

from tests.browser.conftest import Windows, withdraw
from tests.browser.helpers import RUN_MS
from tests.demo.demo_process import Demo
from tests.demo.request_cards import lose_quorum

pytestmark = pytest.mark.smoke

MOST_STEPS = 40


@pytest.fixture
def pending_card(page: Page, demo: Demo, request) -> Iterator[Locator]:
    """Return the card of alice's request on a cluster without quorum. A node that is still on needs a statement."""
    lose_quorum(demo)
    line = "/pve-cluster expected 2"
    if stuck_node := getattr(request, "param", None):
        demo.sim("node", node=stuck_node, power="freeze")
        line += " --accept powered-on"
    page.get_by_role("button", name="# ops").click()
    page.fill("#line", line)
    page.press("#line", "Enter")
    card = page.locator("#messages > li", has=page.get_by_role("button", name="Review and approve")).last
    card.wait_for()
    yield card
    withdraw(demo)
    for host in ("pve01", "pve02", "pve03", "qnetd"):
        demo.sim("node", node=host, power="off")
        demo.sim("node", node=host, power="on")


@pytest.mark.parametrize("pending_card", ["pve03"], indirect=True)
def test_request_approved_in_second_browser_shows_as_done(
    page: Page, pending_card: Locator, demo: Demo, windows: Windows
) -> None:
    expect(pending_card).to_contain_text("waiting for approval")
    his = windows(demo.about["page"] + "&as=U0BOB")
    his.get_by_role("button", name="Review and approve").last.click()
    form = his.locator("#modal")
    expect(form.locator("pre").last).to_have_text("pve01: pvecm expected 2")
    form.get_by_label("pve-prod").fill("pve-prd")
    form.locator("textarea").fill("It is stuck in its firmware.\nI stand before the rack.")
    form.locator("footer button.primary").click()
    expect(form.locator(".input .error").first).to_contain_text("pve-prod")
    assert form.locator("textarea").input_value().startswith("It is stuck in its firmware.")
    form.locator("label.input input").fill("pve-prod")
    form.locator("footer button.primary").click()
    expect(form).to_be_hidden()
    done = page.locator("#messages > li", has_text="— done").last
    expect(done).to_contain_text("I stand before the rack.", timeout=RUN_MS)
    replies = page.locator("#messages > li.reply")
    expect(replies.filter(has_text="Quorum")).to_be_visible(timeout=RUN_MS)
    expect(replies.filter(has_text="Receipt for request")).to_be_visible(timeout=RUN_MS)
    expect(done.get_by_role("button")).to_have_text(["Full plan"])


def test_audit_shows_requester_approver_and_steps(page: Page, pending_card: Locator) -> None:
    request_id = pending_card.get_by_role("button", name="Full plan").get_attribute("value").split()[0]
    page.select_option("#person", "U0CAROL")
    page.get_by_role("button", name="Review and approve").last.click()
    form = page.locator("#modal")
    form.locator("label.input input").fill("pve-prod")
    form.locator("footer button.primary").click()
    receipt = page.locator("#messages > li.reply", has_text=f"Receipt for request {request_id}")
    expect(receipt).to_be_visible(timeout=RUN_MS)
    page.fill("#line", f"/pve-cluster audit request {request_id}")
    page.press("#line", "Enter")
    entry = page.locator("#messages > li:not(.reply)", has_text="Only visible to you").filter(has_text=request_id).last
    for text in ("Requested by: alice", "Approved by: carol", "pve01: pvecm expected 2"):
        expect(entry).to_contain_text(text)


def test_requester_cannot_approve(page: Page, pending_card: Locator) -> None:
    pending_card.get_by_role("button", name="Review and approve").click()
    expect(page.locator("#messages > li").last).to_contain_text("Someone else must approve your request")
    expect(page.locator("#modal")).to_be_hidden()
    expect(pending_card).to_contain_text("waiting for approval")


def test_a_request_is_reviewed_and_denied_by_keyboard_alone(
    pending_card: Locator, demo: Demo, windows: Windows
) -> None:
    hers = windows(demo.about["page"] + "&as=U0CAROL")
    expect(hers.locator("#line")).to_be_focused()
    move_focus(hers, "Shift+Tab", hers.get_by_role("button", name="Review and approve").last)
    hers.keyboard.press("Enter")
    expect(hers.get_by_role("heading", name="Approve request")).to_be_focused()
    hers.keyboard.press("Escape")
    expect(hers.locator("#modal")).to_be_hidden()
    move_focus(hers, "Tab", hers.get_by_role("button", name="Deny").last)
    hers.keyboard.press("Enter")
    move_focus(hers, "Tab", hers.locator("#modal textarea"))
    hers.keyboard.type("Somebody is on the way")
    move_focus(hers, "Tab", hers.locator("#modal footer button.primary"))
    hers.keyboard.press("Enter")
    expect_denied_card(pending_card.page, "Somebody is on the way")


def expect_denied_card(page: Page, reason: str) -> None:
    """Wait for the card itself. The reply in its thread also has the reason, and may arrive first."""
    card = page.locator("#messages > li:not(.reply)", has_text="— denied").filter(has_text=reason)
    expect(card).to_be_visible(timeout=RUN_MS)


def move_focus(page: Page, key: str, to: Locator) -> None:
    """Press `key` until the element has the focus."""
    to.wait_for()
    for _ in range(MOST_STEPS):
        if to.evaluate("node => node === document.activeElement"):
            return
        page.keyboard.press(key)
    pytest.fail(f"{key} does not lead to {to}")


def test_denial_prompts_for_reason_and_card_shows_it(page: Page, pending_card: Locator) -> None:
    page.select_option("#person", "U0CAROL")
    page.get_by_role("button", name="Deny").last.click()
    page.locator("#modal textarea").fill("pve02 still blinks")
    page.locator("#modal footer button.primary").click()
    expect_denied_card(page, "pve02 still blinks")


def test_closing_form_changes_nothing(page: Page, pending_card: Locator) -> None:
    page.select_option("#person", "U0CAROL")
    page.get_by_role("button", name="Review and approve").last.click()
    page.locator("#modal label.input input").fill("pve-prod")
    expect(page.locator("#modal textarea")).to_have_count(0)  # the BMCs verify that the nodes are off
    page.locator("#modal footer button").first.click()
    expect(page.locator("#modal")).to_be_hidden()
    expect(page.get_by_role("button", name="Review and approve").last).to_be_visible()


@pytest.fixture
def cut_off(demo: Demo) -> Iterator[str]:
    """Cut all links of a running node."""
    demo.sim("node", node="pve04", power="on")
    for link in (0, 1):
        demo.sim("link", node="pve04", link=link, up=False)
    yield "pve04"
    withdraw(demo)
    for link in (0, 1):
        demo.sim("link", node="pve04", link=link, up=True)
    demo.sim("node", node="pve04", power="off")


def test_long_plan_is_sent_as_a_file_on_request(page: Page, cut_off: str) -> None:
    page.get_by_role("button", name="# ops").click()
    page.fill("#line", f"/pve-cluster reset {cut_off}")
    page.press("#line", "Enter")
    card = page.locator("#messages > li", has=page.get_by_role("button", name="Review and approve")).last
    card.get_by_role("button", name="Full plan").click()
    form = page.locator("#modal")
    form.get_by_role("button", name="Send me the file").click()
    form.get_by_role("button", name="Close").last.click()
    page.get_by_role("button", name="✉ pve-cluster-bot").click()
    attached = page.locator("#messages > li a.file").last
    expect(attached).to_contain_text(".txt", timeout=RUN_MS)
    with page.context.expect_page() as opened:
        attached.click()
    expect(opened.value.locator("body")).to_contain_text("rm -f /etc/pve/corosync.conf")
