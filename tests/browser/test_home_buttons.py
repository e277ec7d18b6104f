"""The Home tab's buttons answer in a modal, and long labels are shortened as in Slack."""

from playwright.sync_api import expect

from bot.core.action import Report, Severity
from bot.core.i18n import verbatim
from bot.slack.outbound.replies import render_report
from tests.browser.conftest import post
from tests.browser.helpers import layout_problems
from tests.demo.demo_process import running_demo

PHONE = {"width": 390, "height": 844}


def test_report_and_change_from_the_home_tab(windows, picture, tmp_path):
    """Use a fresh demo: the advice depends on pve04's history, and an open modal would cover other tests' pages."""
    with running_demo(tmp_path) as demo:
        page = windows(demo.about["page"], viewport=PHONE)
        page.get_by_role("button", name="App Home").click()
        page.locator('#messages .home [value="diagnose --all --cluster pve-prod"]').first.click()
        modal = page.locator("#modal")
        expect(modal).to_contain_text("/pve-cluster diagnose --all --cluster pve-prod")
        assert layout_problems(modal) == []
        picture(page, "home-answer")

        modal.locator('[value^="power on pve04"]').first.click()
        expect(modal).to_contain_text("#ops")
        picture(page, "home-change")
        modal.get_by_role("button", name="Close").click()
        expect(modal).to_contain_text("/pve-cluster diagnose --all --cluster pve-prod")
        page.close()


def test_long_labels_are_shortened_and_their_commands_stay_readable(slack, windows, picture):
    commands = tuple(f"certs acme order --node {node} --force" for node in ("pve02", "pve03"))
    blocks = render_report(Report(Severity.BAD, verbatim("Two certificates have expired"), commands=commands), "en", "")
    post(slack, *(part.block for part in blocks))
    message = windows(slack.page_url, viewport=PHONE).locator("#messages > li").last
    expect(message.locator("button[value]")).to_have_text([f"pve0{n}: certs acme order --for…" for n in (2, 3)])
    for command in commands:
        expect(message).to_contain_text(f"/pve-cluster {command}")
    picture(message, "long-labels")
