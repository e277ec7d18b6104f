"""Fixtures that drive the demo page in Chromium. The tests are skipped if it is not installed."""

import json
import shutil
import urllib.request
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import pytest
from playwright.sync_api import Browser, Locator, Page, expect, sync_playwright

from bot.approvals.messages import InteractionType
from bot.demo.slack.server import LocalSlack
from tests.browser.helpers import RUN_MS
from tests.demo.demo_process import Demo, running_demo
from tests.demo.request_cards import Card, cards
from tests.demo.slack.helpers import running_slack

expect.set_options(timeout=RUN_MS)
type Windows = Callable[..., Page]
type Picture = Callable[[Page | Locator, str], None]
PICTURES = Path(__file__).parents[2] / "dist" / "pictures"  # `make pictures` takes the README's from there
CHROMIUM = shutil.which("chromium") or shutil.which("google-chrome")
# Without these, Chromium contacts Google's servers on every start.
OPTIONS = (
    "--no-sandbox",
    "--disable-gpu",
    "--disable-quic",
    "--no-first-run",
    "--disable-background-networking",
    "--disable-component-update",
    "--disable-sync",
)


def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    for item in items:
        if Path(__file__).parent in item.path.parents:
            item.add_marker(pytest.mark.browser)
            if CHROMIUM is None:
                item.add_marker(pytest.mark.skip(reason="Chromium is not installed (Debian package: chromium)"))


@pytest.fixture(scope="module")
def demo(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Demo]:
    """Run one demo for a file, whose tests must undo their faults. Even an open form would block the next file."""
    with running_demo(tmp_path_factory.mktemp("demo")) as running:
        yield running


@pytest.fixture(scope="module")
def disposable_demo(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Demo]:
    """Run a separate demo for irreversible changes."""
    with running_demo(tmp_path_factory.mktemp("demo")) as running:
        yield running


def withdraw(demo: Demo) -> None:
    """Cancel alice's pending requests, so that the next card is the only one with buttons."""
    for card in (Card(demo, one["ts"]) for one in cards(demo)):
        if InteractionType.CANCEL in card.buttons:
            card.click("U0ALICE", InteractionType.CANCEL)
            card.becomes("cancelled by the requester")


@pytest.fixture
def slack() -> Iterator[LocalSlack]:
    """Run a local Slack without a bot or rate limits."""
    with running_slack(tiers=False) as running:
        yield running


def post(slack: LocalSlack, *blocks: dict[str, Any]) -> None:
    """Post blocks with the bot's token."""
    body = json.dumps({"channel": "C0OPS", "text": "x", "blocks": blocks}).encode()
    headers = {"Authorization": f"Bearer {slack.bot_token}", "Content-Type": "application/json"}
    with urllib.request.urlopen(urllib.request.Request(f"{slack.url}/api/chat.postMessage", body, headers)) as answer:
        response = json.load(answer)
    assert response["ok"], response


@pytest.fixture(scope="package")
def browser() -> Iterator[Browser]:
    with sync_playwright() as play, play.chromium.launch(executable_path=CHROMIUM, args=OPTIONS) as launched:
        yield launched


@pytest.fixture
def windows(browser: Browser) -> Iterator[Windows]:
    """Open pages in isolated browser contexts. Any console error fails the test."""
    complaints: list[str] = []

    def opened(url: str, *, toured: bool = True, **how: Any) -> Page:
        here = browser.new_context(**{"viewport": {"width": 1180, "height": 900}, "locale": "en-GB", **how})
        here.set_default_timeout(RUN_MS)
        here.add_init_script("localStorage.tour ??= 99" if toured else "")
        page = here.new_page()
        page.on("console", lambda message: complaints.append(message.text) if message.type == "error" else None)
        page.on("pageerror", lambda error: complaints.append(str(error)))
        page.goto(url)
        page.locator("#channels button").first.wait_for()
        return page

    yield opened
    for context in browser.contexts:
        context.close()
    assert not complaints


@pytest.fixture
def page(demo: Demo, windows: Windows) -> Page:
    """Open a fresh demo page."""
    return windows(demo.about["page"])


@pytest.fixture
def picture() -> Picture:
    """Save a screenshot of a page or element."""

    def taken(shown: Page | Locator, name: str) -> None:
        PICTURES.mkdir(parents=True, exist_ok=True)
        shown.screenshot(path=PICTURES / f"{name}.png")

    return taken
