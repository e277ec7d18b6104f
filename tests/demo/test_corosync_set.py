"""`corosync set` in the demo changes the token on a live cluster after approval."""

from collections.abc import Iterator

import pytest

from tests.demo.demo_process import Demo, running_demo
from tests.demo.request_cards import submit_request

pytestmark = pytest.mark.integration


@pytest.fixture(scope="module")
def demo(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Demo]:
    with running_demo(tmp_path_factory.mktemp("demo")) as running:
        yield running


def test_while_a_node_is_off_nothing_is_changed(demo: Demo) -> None:
    reply = demo.send_command("corosync set totem.token=5000")
    assert "Offline: pve04" in reply
    assert "Cannot check corosync or its config on pve04" in reply


def test_the_token_is_changed_on_all_nodes(demo: Demo) -> None:
    demo.sim("node", node="pve04", power="on")
    card = submit_request(demo, "corosync set totem.token=5000")
    assert "+  token: 5000" in card.text
    assert "token 3250 → 5250 ms" in card.text
    card.click("U0BOB", "approve") if "approve" in card.buttons else card.send(card.open_form("U0BOB"), "U0BOB")
    card.becomes("done")
    shown = demo.send_command("corosync show")
    assert "5250" in shown
    assert "corosync.conf is loaded on all nodes" in card.text


def test_reload_applies_conf_on_all_nodes(demo: Demo) -> None:
    """The command uses the shell's spelling."""
    card = submit_request(demo, "corosync-cfgtool -R")
    assert "it does not show link status" in card.full_plan()
    card.click("U0BOB", "approve") if "approve" in card.buttons else card.send(card.open_form("U0BOB"), "U0BOB")
    card.becomes("done")
    assert "corosync.conf is loaded on all nodes" in card.text
