"""`update` in the demo: stopped while the node reboots, then finished without a second reboot."""

import pytest

from tests.demo.demo_process import running_demo
from tests.demo.request_cards import submit_request, until

pytestmark = pytest.mark.integration


def test_stop_and_finish(tmp_path):
    with running_demo(tmp_path) as demo:
        demo.sim("node", node="pve04", power="on")
        card = submit_request(demo, "update pve02")
        assert "pve-manager 9.1.4 -> 9.1.5" in card.full_plan()
        card.approve("U0BOB", typed="pve02")
        until(lambda: "for pve02 to boot" in card.text or None, lambda: card.text)
        card.click("U0BOB", "stop")
        card.becomes("stopped")
        assert "Guests still on other nodes" in card.tells("The work on pve02 is unfinished")

        until(lambda: "it has already rebooted" in demo.send_command("update pve02 --dry-run") or None)
        card = submit_request(demo, "update pve02")
        card.approve("U0BOB", typed="pve02")
        card.becomes("done")
        assert "update pve03" in card.tells("Nodes up to date: 1 of 4")
