"""HA starts a guest on an old volume in the demo. The alert, the summaries and the way out, on a phone."""

from pathlib import Path

from playwright.sync_api import expect

from tests.browser.conftest import Picture, Windows, post
from tests.browser.helpers import layout_problems
from tests.demo.demo_process import running_demo
from tests.demo.recovery_flow import Team
from tests.demo.request_cards import blocks_text, until

PROBLEM = "has used outdated disks"


def test_problem_lasts_until_the_newer_data_is_given_up(slack, windows: Windows, picture: Picture, tmp_path: Path):
    with running_demo(tmp_path) as demo:
        team = Team(demo, "C0NEW")
        demo.sim("guests", cluster="pve-new")
        assert "HA may recover vm:133 to a node without its disks: new01" in team.type("ha add 133")
        team.run("ha add 133 --accept replication", by_button=False)
        assert "vm:133 (new01)" in team.type("diagnose")

        demo.sim("node", node="new03", power="off")
        team.wait_for_message(PROBLEM)
        alert = next(message for message in team.messages if PROBLEM in blocks_text(message["blocks"]))
        team.run("replication disable 133-0")
        demo.sim("node", node="new03", power="on")
        until(lambda: "3 of 3 votes" in team.type("status") or None)
        for line in ("status", "diagnose", "overview", "guests 133", "replication 133"):
            assert PROBLEM in team.type(line), line
        assert "--accept replication" in team.type("guest migrate 133 new02")

        card = team.run("return new03 --no-migrate --accept replication", "pve-new", by_button=False)
        assert "its newer data is on new02" in team.type("status")
        team.run("return new02 --accept replication", "pve-new", by_button=False)
        assert PROBLEM not in team.type("status")
        shown = {"outdated-disks-alert": alert, "outdated-disks-return": card.message}

    page = windows(slack.page_url, viewport={"width": 390, "height": 1400})
    for name, message in shown.items():
        post(slack, *message["blocks"])
        element = page.locator("#messages > li").last
        expect(element).to_contain_text("133")
        assert layout_problems(element) == []
        picture(element, name)
