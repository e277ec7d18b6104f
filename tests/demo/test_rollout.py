"""`update --all` in the demo, from the request in Slack to the final report."""

import pytest

from bot.demo.cluster.model.packages import NEW_KERNEL
from tests.demo.demo_process import running_demo
from tests.demo.request_cards import request_cards, submit_request
from tests.support.deadlines import scaled

pytestmark = pytest.mark.integration

ORDER = ("pve03", "pve01", "pve02")  # pve03 has the oldest version, and pve04 is off
RUN_S = scaled(100)


def test_one_approval_updates_every_online_node(tmp_path):
    with running_demo(tmp_path) as demo:
        card = submit_request(demo, "update --all --soak 1s")
        assert " → ".join(ORDER) in card.text
        assert "Left out as offline: pve04" in card.text
        assert card.approve("U0BOB", typed="pve-prod")["errors"] == {}
        card.becomes("done", RUN_S)

        rows = dict(line.split(": ", 1) for line in card.tells("Nodes done: 3 of 3").splitlines() if ": " in line)
        for node in ORDER:
            assert f"done · 8 packages · kernel {NEW_KERNEL}" in rows[node]
            assert f"restarted: {node[-1]}02" in rows[node]
        assert [one["ts"] for one in request_cards(demo)] == [card.ts]
        nodes = demo.ask("do", "--json", "updates")["data"]["nodes"]
        assert [one["name"] for one in nodes if (one["pending"], one["kernel"]) == (0, NEW_KERNEL)] == sorted(ORDER)
        assert "approved by bob" in demo.send_command("history pve02 what:reboot")
        assert demo.shell("audit", "verify").returncode == 0
