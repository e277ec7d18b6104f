"""corosync stop and restart: a QDevice counts for those that it serves."""

from __future__ import annotations

from dataclasses import replace

import pytest

from bot.action import EachNode
from bot.actions.corosync.service import (
    refusals_restart,
    refusals_stop,
    restart,
    restart_check,
    stop,
    stop_check,
)
from bot.actions.corosync.service.facts import Args, Facts, Rolling
from bot.cluster.quorum import Member, QdeviceVotes, Quorum, View
from bot.names import NodeName
from bot.text import same
from tests.actions.served_cluster import (
    NOW,
    PVE01,
    PVE02,
    facts,
)
from tests.actions.test_corosync_service import blocking


def served(*views: tuple[NodeName, str]) -> Facts:
    """Two nodes and a QDevice, which serves those whose cell says so; whoever is not named says nothing."""
    cells = dict(views)
    members = tuple(Member(id_, 1, f"10.0.0.{id_}", cells.get(node, "NR")) for id_, node in ((1, PVE01), (2, PVE02)))
    seen = {node: _counted(members, id_, cells[node]) for id_, node in ((1, PVE01), (2, PVE02)) if node in cells}
    conf = NOW.conf.by_node[PVE01]
    two = replace(conf, nodes={node: conf.nodes[node] for node in (PVE01, PVE02)})
    mute = {node: same("no route") for node in (PVE01, PVE02) if node not in cells}
    return facts(quorum=EachNode(seen, mute), conf=EachNode({PVE01: two}, {}))


def _counted(members: tuple[Member, ...], own: int, cell: str) -> Quorum:
    cast = int(cell.startswith("A,V"))
    view = View(True, "1.9", own, 3, 3, 2 + cast, 2, ("Quorate", "Qdevice"), members, QdeviceVotes(cast, 1))
    return Quorum(view)


GOOD, DEAF = "A,V,NMW", "NR"


@pytest.mark.parametrize("other", [((PVE02, DEAF),), ()])
def test_a_qdevice_that_serves_only_the_one_that_leaves_gives_the_others_no_vote(
    other: tuple[tuple[NodeName, str], ...],
) -> None:
    seen = served((PVE01, GOOD), *other)
    assert refusals_restart.TOO_FEW.code in blocking(restart_check.check(Rolling(node=PVE01), seen))
    assert refusals_stop.LOSES_QUORUM.code in blocking(stop_check.check(Args(node=PVE01), seen))
    _, after = stop.votes(Args(node=PVE01), seen)
    assert after is not None
    assert (after.present, after.quorate) == (1, False)


def test_a_qdevice_that_serves_the_others_keeps_their_quorum() -> None:
    for seen in (served((PVE01, GOOD), (PVE02, GOOD)), served((PVE01, DEAF), (PVE02, GOOD))):
        assert refusals_restart.TOO_FEW.code not in blocking(restart_check.check(Rolling(node=PVE01), seen))
        assert refusals_stop.LOSES_QUORUM.code not in blocking(stop_check.check(Args(node=PVE01), seen))


def test_a_qdevice_that_dies_at_another_node_changes_what_a_plan_rests_on() -> None:
    both, one = served((PVE01, GOOD), (PVE02, GOOD)), served((PVE01, GOOD), (PVE02, DEAF))
    assert restart.rests_on(Rolling(node=PVE01), both) != restart.rests_on(Rolling(node=PVE01), one)
    assert stop.rests_on(Args(node=PVE01), both) != stop.rests_on(Args(node=PVE01), one)


def test_the_guard_of_a_restart_looks_at_the_qdevice_of_every_member_and_at_the_version_in_force() -> None:
    seen = served((PVE01, GOOD), (PVE02, GOOD))
    (step,) = restart.plan(Rolling(node=PVE01), replace(NOW, quorum=seen.quorum))
    assert "0x00000001=A,V,NMW 0x00000002=A,V,NMW" in step.guard
    assert "totem.config_version" in step.guard
