"""The tour from a node's power loss to a normal cluster, on a phone."""

from pathlib import Path

from playwright.sync_api import expect

from tests.browser.conftest import Picture, Windows
from tests.browser.helpers import RUN_MS
from tests.demo.demo_process import running_demo
from tests.demo.recovery_flow import Team


def test_tour_recovers_and_returns_a_dead_node(windows: Windows, picture: Picture, tmp_path: Path) -> None:
    with running_demo(tmp_path) as demo:
        page = windows(demo.about["page"], toured=False, viewport={"width": 390, "height": 844})
        tour, messages, form = page.locator("#tour"), page.locator("#messages"), page.locator("#modal")

        def step(label: str, shown: str) -> None:
            tour.get_by_role("button", name=label).click(timeout=RUN_MS)
            expect(messages).to_contain_text(shown, timeout=RUN_MS)

        def approve(name: str, result: str, *, confirmation: str, statement: str = "") -> None:
            expect(tour).to_contain_text(f"type {confirmation}", ignore_case=True)
            tour.get_by_role("button", name="Review as carol").click()
            form.get_by_label(confirmation).first.fill(confirmation)
            if statement:
                form.locator("textarea").fill(statement)
            picture(page, f"recovery-{name}-form")
            form.get_by_role("button", name="Approve").click()
            expect(messages).to_contain_text(result, timeout=RUN_MS)

        tour.get_by_role("button", name="Or recover a dead node").click()
        step("Create it and list the guests", "wiki")
        team = Team(demo, "C0NEW")
        guests_before = team.type("guests")
        step("Power off new03", "new03 is down with")
        step("Show the impact", "/pve-cluster impact new03")
        step("Request recovery", "waiting for approval")
        approve("recover", "Recovered 3 guests", confirmation="new03")
        step("Request the restore", "It has no later data")
        tour.get_by_role("button", name="Review as carol").click()
        form.get_by_role("button", name="Approve").click()
        expect(messages).to_contain_text("134 files is restored", timeout=RUN_MS)
        step("Start CT 134", "waiting for confirmation")
        tour.get_by_role("button", name="Review and confirm").click()
        form.get_by_role("button", name="Confirm").click()
        expect(messages).to_contain_text("134 files is running", timeout=RUN_MS)
        step("Request the return", "waiting for approval")
        approve("return", "new03 is back in service", confirmation="pve-new", statement="Not needed")
        step("Check the result", "OK · pve-new has quorum: 3 of 3 votes")
        expect(messages).to_contain_text("recovered after", timeout=RUN_MS)
        assert "2 replication jobs: 2 OK" in team.type("replication")
        assert "new03 keeps the old disks of 134 files" in team.type("status --all")
        assert team.type("guests") == guests_before.replace("134 filesnew03", "134 filesnew01")
        expect(tour).to_be_hidden()
        page.close()
