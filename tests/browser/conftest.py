"""A real Chromium on the demo's page. Skipped by name where there is none."""

from __future__ import annotations

import json
import shutil
import urllib.request
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any, TypeAlias

import pytest
from playwright.sync_api import Browser, Locator, Page, expect, sync_playwright

from bot.approvals.messages import InteractionType
from bot.demo.slack.server import LocalSlack
from tests.demo.demo_process import Demo, running_demo
from tests.demo.request_cards import Card, cards
from tests.demo.slack.helpers import running_slack

expect.set_options(timeout=30_000)  # on a machine that does much else
Windows: TypeAlias = Callable[..., Page]
Picture: TypeAlias = Callable[[Page | Locator, str], None]
PICTURES = Path(__file__).parents[2] / "dist" / "pictures"  # `make pictures` takes the README's from there
CHROMIUM = shutil.which("chromium") or shutil.which("google-chrome")
# Without these Chromium looks for its maker's hosts at every start.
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


@pytest.fixture(scope="package")
def demo(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Demo]:
    """One for all: who breaks something there mends it again."""
    with running_demo(tmp_path_factory.mktemp("demo")) as running:
        yield running


@pytest.fixture(scope="package")
def spent_demo(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Demo]:
    """For what cannot be taken back."""
    with running_demo(tmp_path_factory.mktemp("demo")) as running:
        yield running


def withdraw(demo: Demo) -> None:
    """What alice asked for and nobody decided, so that the next card is the only one with buttons."""
    for card in (Card(demo, one["ts"]) for one in cards(demo)):
        if InteractionType.CANCEL in card.buttons:
            card.click("U0ALICE", InteractionType.CANCEL)
            card.becomes("cancelled by the requester")


@pytest.fixture
def slack() -> Iterator[LocalSlack]:
    """Without a bot, and without its limits."""
    with running_slack(tiers=False) as running:
        yield running


def post(slack: LocalSlack, *blocks: dict[str, Any]) -> None:
    """As a bot would."""
    body = json.dumps({"channel": "C0OPS", "text": "x", "blocks": blocks}).encode()
    headers = {"Authorization": f"Bearer {slack.bot_token}", "Content-Type": "application/json"}
    with urllib.request.urlopen(urllib.request.Request(f"{slack.url}/api/chat.postMessage", body, headers)) as answer:
        said = json.load(answer)
    assert said["ok"], said


@pytest.fixture(scope="package")
def browser() -> Iterator[Browser]:
    with sync_playwright() as play, play.chromium.launch(executable_path=CHROMIUM, args=OPTIONS) as launched:
        yield launched


@pytest.fixture
def windows(browser: Browser) -> Iterator[Windows]:
    """Opens windows, each as on a computer of its own; whatever one complains of in its console fails the test."""
    complaints: list[str] = []

    def opened(url: str, *, toured: bool = True, **how: Any) -> Page:
        here = browser.new_context(**{"viewport": {"width": 1180, "height": 900}, "locale": "en-GB", **how})
        here.add_init_script("localStorage.tour ??= 9" if toured else "")
        page = here.new_page()
        page.on("console", lambda said: complaints.append(said.text) if said.type == "error" else None)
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
    """The page, opened anew."""
    return windows(demo.about["page"])


@pytest.fixture
def picture() -> Picture:
    """Keeps what a window, or a part of it, shows."""

    def taken(shown: Page | Locator, name: str) -> None:
        PICTURES.mkdir(parents=True, exist_ok=True)
        shown.screenshot(path=PICTURES / f"{name}.png")

    return taken
