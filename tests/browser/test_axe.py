"""Accessibility checks of the demo page with axe."""

from collections.abc import Iterator
from pathlib import Path
from typing import Any, Literal

import pytest
from playwright.sync_api import Page, expect

from tests.browser.conftest import Windows, withdraw
from tests.browser.test_page import DRAWN_MS, type_line
from tests.demo.demo_process import Demo
from tests.demo.request_cards import Card, submit_request
from tests.peers import node

pytestmark = pytest.mark.peer
SCHEMES: tuple[Literal["light", "dark"], ...] = ("light", "dark")
AXE = Path(node.__file__).parent / "node_modules/axe-core/axe.min.js"


def serious(page: Page) -> list[str]:
    """Each serious finding, by day and by night, with the first place where it is."""
    found: list[dict[str, Any]] = []
    for scheme in SCHEMES:
        page.emulate_media(color_scheme=scheme)
        found += page.evaluate("axe.run()")["violations"]
    grave = [one for one in found if one["impact"] in {"serious", "critical"}]
    return [f"{one['id']}: {one['nodes'][0]['html']} {one['nodes'][0]['failureSummary']}" for one in grave]


@pytest.fixture(scope="module")
def card(demo: Demo) -> Iterator[Card]:
    node.require_package("axe-core")
    yield submit_request(demo, "remove pve04")
    withdraw(demo)


@pytest.fixture
def checked(demo: Demo, card: Card, windows: Windows) -> Page:
    """Of somebody who reads French, on the first visit, with a card."""
    page = windows(demo.about["page"] + "&as=U0BOB", toured=False)
    page.evaluate(AXE.read_text())
    page.get_by_role("button", name="# ops").click()
    return page


def test_axe_finds_nothing_serious_on_a_page_with_a_tour_an_answer_the_wire_and_what_can_be_typed(
    checked: Page,
) -> None:
    type_line(checked, "/pve-cluster statut")
    expect(checked.locator("#messages > li").last).to_contain_text("4 voix sur 5")
    checked.locator("summary", has_text="Trafic").click()
    checked.locator("#sent summary").first.click()
    checked.locator("#line").press_sequentially("/pve-cluster l")
    expect(checked.locator("#offers li")).not_to_have_count(0)
    assert serious(checked) == []


def test_nor_on_the_home_with_the_troubles_open(checked: Page) -> None:
    checked.locator("#channels button").first.click()
    expect(checked.locator(".home .header")).to_be_visible()
    checked.locator("summary", has_text="Pannes").click()
    assert serious(checked) == []


def test_nor_in_a_form_with_something_amiss(checked: Page) -> None:
    checked.get_by_role("button", name="Review and approve").last.click()
    form = checked.locator("#modal")
    form.get_by_role("button", name="Approuver").click()
    expect(form.locator("[aria-invalid=true]")).to_have_count(2)
    assert serious(checked) == []
    form.get_by_role("button", name="Fermer").click()
    expect(form).to_be_hidden()


def test_nor_in_a_thread_with_a_picture(checked: Page) -> None:
    expect(checked.locator("#messages > li.reply img").last).to_be_visible(timeout=DRAWN_MS)
    assert serious(checked) == []
