"""`corosync edit` in the demo: the form shows the file, and the submitted text is installed after approval."""

from collections.abc import Iterator
from typing import Any

import pytest

from tests.demo.demo_process import Demo, running_demo
from tests.demo.request_cards import Card, blocks_text, cards, messages, until


@pytest.fixture(scope="module")
def demo(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Demo]:
    with running_demo(tmp_path_factory.mktemp("demo")) as running:
        running.sim("node", node="pve04", power="on")
        yield running


def form(demo: Demo) -> dict[str, Any]:
    demo.sim("slash", user="U0ALICE", channel="C0OPS", text="corosync edit")
    return until(
        lambda: next((v for v in demo.sim("state")["views"] if v.get("callback_id") == "edited/corosync"), None)
    )


def test_conf_edited_in_form_is_installed_after_approval(demo: Demo) -> None:
    view = form(demo)
    conf = next(block["element"]["initial_value"] for block in view["blocks"] if block.get("block_id") == "conf")
    before = {one["ts"] for one in cards(demo)}
    edited = conf.replace("link_mode: passive\n", "link_mode: passive\n  token: 6000\n")
    demo.sim("submit", user="U0ALICE", view_id=view["id"], values={"conf": edited, "reason": "slow links"})
    why = lambda: "\n".join(blocks_text(one["blocks"]) for one in messages(demo)[-3:])  # noqa: E731 - one use
    card = Card(demo, until(lambda: next((c["ts"] for c in cards(demo) if c["ts"] not in before), None), why))
    assert "Replace corosync.conf with the edited file" in card.text
    assert "+  token: 6000" in card.text
    assert "slow links" in card.text
    card.click("U0BOB", "approve") if "approve" in card.buttons else card.send(card.open_form("U0BOB"), "U0BOB")
    card.becomes("done")
    assert "token: 6000" in demo.send_command("corosync show")
