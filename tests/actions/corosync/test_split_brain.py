"""`corosync stop` lets the operator give up either side of a split brain."""

import pytest

from bot.core.action import Severity
from bot.demo.cluster.model import votes
from tests.actions.patch_day.harness import PLAIN, PatchDay, codes


def partitioned():
    state = PLAIN
    for cable in range(state.layout.links):
        state = state.with_link("pve03", cable, up=False)
    return state


@pytest.mark.parametrize(("node", "is_warned"), [("pve01", True), ("pve03", False)])
def test_either_side_can_be_stopped(node, is_warned):
    day, line = PatchDay(votes.force(partitioned(), "pve03", 1)), f"corosync stop --node {node}"
    assert ("corosync.stop-split-brain" in codes(day.plan(line))) == is_warned
    assert day.run(line).level is Severity.GOOD


def test_the_only_quorate_side_is_protected():
    assert PatchDay(partitioned()).blockers("corosync stop --node pve01") == ["corosync.stop-loses-quorum"]
