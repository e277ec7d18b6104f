"""A frozen node is fenced through its BMC, recovered on one approval, and powered on again."""

from pathlib import Path

import pytest

from tests.demo.demo_process import running_demo
from tests.demo.recovery_flow import ALICE, Team

pytestmark = pytest.mark.integration


def test_frozen_node_is_fenced_and_recovered(tmp_path: Path) -> None:
    with running_demo(tmp_path) as demo:
        team = Team(demo, "C0OPS")

        def power() -> str:
            return next(node["power"] for node in demo.sim("state")["cluster"]["nodes"] if node["name"] == "pve03")

        demo.sim("node", node="pve03", power="freeze")
        assert "3 of 5 votes" in team.type("status")
        assert "recover pve03 --fence" in team.type("recover pve03")
        assert power() == "freeze"

        team.run("recover pve03 --fence", "pve03", by_button=False)
        assert power() == "off"
        assert any("qemu300" in team.type(f"guests --node {node}") for node in ("pve01", "pve02"))

        team.run("power on pve03", "pve03", by_button=False, approver=ALICE)
        assert "4 of 5 votes" in team.type("status")
        assert power() == "on"
