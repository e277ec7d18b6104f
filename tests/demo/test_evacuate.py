"""`evacuate` in the demo: guests migrate one at a time, and Stop takes effect between migrations."""

from collections.abc import Iterator

import pytest

from tests.demo.demo_process import Demo, running_demo
from tests.demo.request_cards import Card, submit_request, until

pytestmark = pytest.mark.integration


@pytest.fixture(scope="module")
def demo(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Demo]:
    with running_demo(tmp_path_factory.mktemp("demo")) as running:
        yield running


def approved(demo: Demo, line: str) -> Card:
    card = submit_request(demo, line)
    card.click("U0BOB", "approve") if "approve" in card.buttons else card.send(card.open_form("U0BOB"), "U0BOB")
    return card


def test_unknown_target_is_refused(demo: Demo) -> None:
    assert "Target pve04 is offline" in demo.send_command("evacuate pve03 --to pve04")
    assert "pve04 is offline or does not respond" in demo.send_command("evacuate pve04")


def test_stop_ends_evacuation_between_guests(demo: Demo) -> None:
    card = approved(demo, "evacuate pve03 --to pve02")
    until(lambda: "Step 1: started" in card.text or None)
    card.click("U0BOB", "stop")
    card.becomes("stopped")
    assert "Stopped by bob before step 2" in card.text
    card.tells("Migrated: 300 qemu300. Still on pve03")


def test_the_same_command_moves_the_rest(demo: Demo) -> None:
    card = submit_request(demo, "evacuate pve03 --to pve02")
    assert "Containers restart and are down" in card.text
    assert "302 lxc302" in card.text
    card.click("U0BOB", "approve") if "approve" in card.buttons else card.send(card.open_form("U0BOB"), "U0BOB")
    card.becomes("done")
    card.tells("Migrated 2 guests off pve03, which is now empty")
    assert demo.send_command("evacuate pve03").count("pve03 has no guests to migrate") == 1
