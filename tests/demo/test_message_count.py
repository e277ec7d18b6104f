"""An `update` in the demo gives one card, one direct message per person and one result, which holds the receipt."""

import json
import re

import pytest

from bot.ledger.checkpoint import parse_checkpoint
from tests.demo.demo_process import running_demo
from tests.demo.request_cards import blocks_text, is_public, messages, submit_request, until

pytestmark = pytest.mark.integration


def test_update_messages_and_shared_report(tmp_path):
    with running_demo(tmp_path) as demo:
        demo.sim("node", node="pve04", power="on")
        card = submit_request(demo, "update pve02")
        card.approve("U0BOB", typed="pve02")
        card.becomes("done")
        result = card.tells("Receipt for request")

        sent = messages(demo)
        assert sorted((one["channel"], bool(one.get("thread_ts"))) for one in sent) == [
            ("C0OPS", False),
            ("C0OPS", True),
            ("D0ALICE", False),
            ("D0BOB", False),
            ("D0CAROL", False),
        ]
        assert "Nodes up to date: 1 of 4" in result

        assert "pvecp1/" not in result
        [line] = re.findall(r"pvecp1/[\w/+=-]+", str(sent))
        anchor = tmp_path / "from-slack.jsonl"
        anchor.write_text(line)
        assert demo.shell("audit", "verify", "--anchor", str(anchor)).returncode == 0

        [reply] = [one for one in sent if one.get("thread_ts")]
        demo.sim("click", user="U0CAROL", channel="C0OPS", ts=reply["ts"], action_id="receipt")
        view = until(lambda: next((one for one in demo.sim("state")["views"] if one["user"] == "U0CAROL"), None))
        receipt = json.loads(blocks_text(view["blocks"][1:]))
        assert parse_checkpoint(json.dumps(receipt["checkpoint"])) == parse_checkpoint(line)

        demo.send_command("health", channel="C0OPS")
        report = [one for one in messages(demo) if one.get("ephemeral_to") == "U0ALICE"][-1]
        demo.sim("click", user="U0ALICE", channel="C0OPS", ts=report["ts"], action_id="share")
        shared = until(
            lambda: next((one for one in messages(demo) if "Shared by alice" in one["text"]), None), within_s=30
        )
        assert is_public(shared)
        assert shared["blocks"][1] | {"block_id": ""} == report["blocks"][0] | {"block_id": ""}
