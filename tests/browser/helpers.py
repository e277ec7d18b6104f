"""Helpers that the tests of this folder share."""

from playwright.sync_api import Locator

from tests.support.deadlines import scaled

RUN_MS = scaled(30_000)  # also the default: a reply can wait 20 s for each round of slow reads

# `{{guestname}}` is not an unfilled placeholder of the bot: vzdump fills it in, in the notes of a backup.
FLAWS = """drawn => [drawn, ...drawn.querySelectorAll("*")].flatMap(one => [
  /^\\[\\w+\\]$|{[a-z_]\\w*}/.test(one.textContent.replaceAll("{{guestname}}", "")) && `${one.textContent} is not drawn`,
  one.scrollWidth > one.clientWidth + 1 && one.matches("li, .body, .block") && `${one.className} is too wide`,
]).filter(Boolean)"""


def layout_problems(drawn: Locator) -> list[str]:
    """Return the unsupported and overflowing elements."""
    found: list[str] = drawn.evaluate(FLAWS)
    return found
