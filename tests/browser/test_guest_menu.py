"""On a phone, taps alone lead from the Home tab to a guest's rollback, migration and forced stop."""

from dataclasses import dataclass

import pytest
from playwright.sync_api import Page, expect

from tests.browser.helpers import layout_problems
from tests.demo.demo_process import running_demo
from tests.demo.request_cards import submit_request, until
from tests.support.deadlines import scaled

pytestmark = pytest.mark.smoke

PHONE = {"width": 390, "height": 844}
PATIENCE_MS = scaled(30_000)


@dataclass
class Thumb:
    """Counts the taps since the Home tab was open."""

    page: Page
    taps: int = 0

    @property
    def modal(self):
        return self.page.locator("#modal")

    def tap(self, target):
        target.click(timeout=PATIENCE_MS)
        self.taps += 1

    def press(self, label):
        self.tap(self.modal.get_by_role("button", name=label, exact=True))

    def choose(self, field, value):
        self.modal.get_by_label(field).select_option(value)
        self.taps += 2

    def find(self, part, label):
        self.tap(self.page.locator("#messages .home").get_by_label("Find a guest"))
        self.page.keyboard.type(part)
        self.tap(self.page.get_by_role("button", name=label))

    def open_card(self, summary):
        """Leave the answer for the channel, and return the card."""
        expect(self.modal).to_contain_text("#ops", timeout=PATIENCE_MS)
        self.press("Close")
        self.tap(self.page.locator("#channels button", has_text="ops"))
        card = self.page.locator("#messages > li", has_text=summary).last
        expect(card.get_by_role("button", name="Full plan")).to_be_visible(timeout=PATIENCE_MS)
        return card


@pytest.fixture(scope="module")
def fresh_demo(tmp_path_factory):
    with running_demo(tmp_path_factory.mktemp("guest-menu")) as demo:
        yield demo


@pytest.fixture
def thumb(fresh_demo, windows):
    def is_known():
        view = fresh_demo.sim("open_home", user="U0ALICE")["view"]
        found = fresh_demo.sim("suggest", user="U0ALICE", view_id=view["id"], action_id="find-guest", value="200")
        return any(option["text"]["text"].startswith("200 ") for option in found["options"])

    until(lambda: is_known() or None)
    page = windows(fresh_demo.about["page"], viewport=PHONE)
    page.get_by_role("button", name="App Home").click()
    return Thumb(page)


def test_rollback(thumb, fresh_demo, picture):
    snapshot = submit_request(fresh_demo, "guest snapshot 200 before-upgrade")
    snapshot.click("U0ALICE", "approve")
    snapshot.becomes("done")
    thumb.tap(thumb.page.get_by_label("Find a guest"))
    thumb.page.keyboard.type("u")
    thumb.page.locator("#messages .home").evaluate("home => home.dataset.old = true")
    fresh_demo.sim("open_home", user="U0ALICE")  # an update of the tab must not interrupt the typing
    expect(thumb.page.locator("#messages .home[data-old]")).to_have_count(0)
    thumb.page.keyboard.type("20")
    expect(thumb.page.locator(".search .results button").first).to_have_text("200 qemu200 · pve-prod")
    picture(thumb.page, "guest-menu")
    thumb.tap(thumb.page.get_by_role("button", name="200 qemu200"))
    expect(thumb.modal).to_contain_text("VM 200 qemu200", timeout=PATIENCE_MS)
    picture(thumb.page, "guest-menu-details")
    thumb.press("Roll back…")
    expect(thumb.modal.get_by_role("heading", name="Roll back a guest")).to_be_visible(timeout=PATIENCE_MS)
    expect(thumb.modal.locator("option:checked")).to_have_text("before-upgrade · 0 min ago")
    expect(thumb.modal).not_to_contain_text("Risks")
    assert layout_problems(thumb.modal) == []
    picture(thumb.page, "guest-menu-rollback")
    thumb.press("Continue")
    expect(thumb.modal).to_contain_text("#ops", timeout=PATIENCE_MS)
    picture(thumb.page, "guest-menu-answer")
    expect(thumb.open_card("Roll back VM 200 qemu200")).to_contain_text("before-upgrade")
    assert thumb.taps == 6


def test_migration(thumb, picture):
    thumb.find("u10", "100 qemu100")
    thumb.press("Migrate…")
    targets = thumb.modal.get_by_label("Target node").locator("option")
    expect(targets).to_have_text(["—", "pve02", "pve03"], timeout=PATIENCE_MS)
    expect(thumb.modal).to_contain_text("pve04")
    assert layout_problems(thumb.modal) == []
    picture(thumb.page, "guest-menu-migrate")
    thumb.press("Continue")
    thumb.open_card("Migrate VM 100 qemu100")
    assert thumb.taps == 6


def test_forced_stop(thumb, picture):
    thumb.find("30", "300 ")
    thumb.press("Shut down…")
    force = thumb.modal.get_by_label("Stop it at once")
    expect(force).not_to_be_checked(timeout=PATIENCE_MS)
    picture(thumb.page, "guest-menu-shutdown")
    thumb.tap(force)
    thumb.press("Continue")
    assert thumb.taps == 5
    expect(thumb.open_card("300")).to_contain_text("Force")
