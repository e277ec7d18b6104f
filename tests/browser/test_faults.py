"""The page's fault switches take effect, and the bot recovers."""

from __future__ import annotations

import re
from collections.abc import Iterator

import pytest
from playwright.sync_api import Page, expect

from tests.browser.test_page import type_line
from tests.demo.demo_process import Demo
from tests.demo.request_cards import until

SAID = re.compile(r"help architecture: \w+( ms)?$")


@pytest.fixture
def troubled(page: Page, demo: Demo) -> Iterator[Page]:
    """With the panel open."""
    page.get_by_role("button", name="# general").click()
    page.locator("summary", has_text="Faults").click()
    yield page
    for name, is_on in demo.sim("state")["faults"].items():
        if is_on:
            demo.sim("fault", name=name, on=False)


def switch(page: Page, label: str) -> None:
    """Done once it is said: a line typed before could overtake it."""
    page.get_by_label(label).click()
    expect(page.locator("#status")).to_have_text(re.compile(rf"{label}: \d+ ms"))


def test_each_trouble_has_a_switch_with_words(troubled: Page, demo: Demo) -> None:
    switches = troubled.locator("#faults li")
    expect(switches).to_have_count(len(demo.sim("state")["faults"]))
    expect(switches.filter(has_text="_")).to_have_count(0)


def test_a_command_that_slack_delivers_twice_is_answered_once(troubled: Page) -> None:
    switch(troubled, "Duplicate deliveries")
    type_line(troubled, "/pve-cluster help network")
    sent = troubled.locator("#sent summary", has_text="/pve-cluster help network")
    troubled.locator("summary", has_text="Traffic").click()
    expect(sent).to_have_count(2)
    expect(
        troubled.locator("#messages > li", has_text="/pve-cluster help network", has_not_text="Still working")
    ).to_have_count(1)


def test_an_ack_that_gets_lost_is_told_as_slack_does_and_the_answer_comes_all_the_same(troubled: Page) -> None:
    switch(troubled, "Lost acknowledgements")
    type_line(troubled, "/pve-cluster help quorum")
    expect(troubled.locator("#status")).to_contain_text("operation_timeout")
    expect(troubled.locator("#messages > li").last).to_contain_text("/pve-cluster help quorum")


def test_a_bot_that_is_killed_comes_back_and_answers(troubled: Page) -> None:
    troubled.get_by_role("button", name="Kill and restart the bot").click()

    def is_back() -> bool | None:
        type_line(troubled, "/pve-cluster help architecture")
        expect(troubled.locator("#status")).to_have_text(SAID)
        return troubled.locator("#status").inner_text().endswith(" ms") or None

    until(is_back)
    expect(troubled.locator("#messages > li").last).to_contain_text("/pve-cluster help architecture")
