"""What cards say about HA's moves, against runs of Proxmox's HA simulator. See tests/data/ha/README.md."""

import json
from pathlib import Path

import pytest

from bot.cluster.ha import forecast
from bot.cluster.ha.config import Affinity, HaResource, HaResources, HaRules
from bot.cluster.ha.forecast import forecast_moves
from bot.cluster.ha.requests import SetState
from bot.cluster.ha.selection import HaScheduler
from bot.cluster.ha.status import Ha
from tests.cluster.ha.recorded_ha import ask, forecast_guests, unnamed_moves, vmid_of

RECORDED = Path(__file__).parents[2] / "data/ha/reactions.jsonl"
CASES = [json.loads(line) for line in RECORDED.read_text().splitlines()]


@pytest.mark.integration
@pytest.mark.parametrize("case", CASES, ids=[case["line"] for case in CASES])
def test_card_names_the_guests_that_ha_moved_and_no_others(case):
    plan = ask(case).proposal.plan
    assert unnamed_moves(plan, case["moves"]) == []
    assert forecast_guests(plan.findings) <= {vmid_of(sid) for sid, _, _ in case["moves"]}

    unplanned = {sid for sid, _, _ in case["moves"] if vmid_of(sid) in forecast_guests(plan.findings)}
    restarts = [finding for finding in plan.findings if finding.code == "placement.ha-restarts-guests"]
    if case["line"].startswith("guest start"):
        assert {vmid_of(sid) for sid in unplanned.intersection(case["restarted"])} <= forecast_guests(restarts)


def crowded_cluster(size):
    """All but one of `size` VMs run apart, on 32 nodes. The stopped one shares a node."""
    nodes = [f"pve{number:02}" for number in range(1, 33)]
    sids = [f"vm:{100 + number}" for number in range(size)]
    services = {sid: (node, "started") for sid, node in zip(sids, nodes, strict=False)}
    services[sids[0]] = (nodes[1], "stopped")
    config = HaResources({sid: HaResource(state) for sid, (_, state) in services.items()})
    rules = HaRules(affinities=(Affinity("apart", tuple(sids), apart=True),))
    return HaScheduler(nodes, config, rules, Ha(services)), nodes


def test_large_cluster_is_searched_exactly():
    ha, nodes = crowded_cluster(12)
    moves = forecast_moves(ha, nodes, [SetState("vm:100", "started")], {})
    assert {move.sid for move in moves if move.runs} == {"vm:101"}
    assert {move.target for move in moves if move.sid == "vm:101"} == {nodes[0], *nodes[12:]}


def test_search_that_grows_too_large_names_every_guest_of_the_rule(monkeypatch):
    monkeypatch.setattr(forecast, "_MAX_STATES", 3)
    ha, nodes = crowded_cluster(4)
    moves = forecast_moves(ha, nodes, [SetState("vm:100", "started")], {})
    assert {move.sid for move in moves if move.runs} == {"vm:100", "vm:101", "vm:102", "vm:103"}
