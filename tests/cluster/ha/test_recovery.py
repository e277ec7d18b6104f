"""The forecast of HA's recovery, held to the outcomes of Proxmox's HA simulator (tests/data/ha/README.md)."""

import json
import sys
from pathlib import Path

import pytest

from bot.cluster.ha import checks
from bot.cluster.ha.config import Affinity, HaResource, HaResources, HaRule, HaRules
from bot.cluster.ha.recovery import HaOutcome, HaRecovery, expects_master, forecast_recovery
from bot.cluster.ha.selection import HaScheduler
from bot.cluster.ha.status import Ha
from bot.core.action import CommandResult, Finding, Severity

DATA = Path(__file__).parents[2] / "data/ha/recovery.jsonl"
CASES = {f"{case['version']}: {case['name']}": case for case in map(json.loads, DATA.read_text().splitlines())}
each_case = pytest.mark.parametrize("case", CASES.values(), ids=CASES)

# The manager's final state of a resource that stays on the lost node. Without a working manager, it is unchanged.
FINAL_STATES = {
    HaOutcome.STUCK: "recovery",
    HaOutcome.CONTESTED: "recovery",
    HaOutcome.IGNORED: None,
    HaOutcome.DISABLED: "stopped",
    HaOutcome.MAINTENANCE: "stopped",
    HaOutcome.ERROR: "error",
    HaOutcome.FROZEN: "freeze",
}
RECOVERED = {HaOutcome.STARTED, HaOutcome.MOVED, HaOutcome.CONTESTED}


def output(text):
    return CommandResult("node2", 0, text, "")


def forecast(case, moment="before", sids=None):
    files = "\n".join(f"==> /etc/pve/ha/{name} <==\n{case[name]}" for name in ("rules.cfg", "groups.cfg"))
    scheduler = HaScheduler(
        case["nodes"],
        HaResources.parse(output(case["resources.cfg"])),
        HaRules.parse(output(files)),
        Ha.parse(output(json.dumps(case[moment]))),
    )
    survivors = set(case["online"]) - {case["lost"]}
    return forecast_recovery(
        scheduler,
        case["lost"],
        case["outcomes"]["even"] if sids is None else sids,
        case["online"] if moment == "before" else survivors,
        has_master=any(f"crm {node} stop" not in case["commands"] for node in survivors),
        quorate=2 * len(survivors) > len(case["nodes"]),
    )


@each_case
def test_forecast_matches_the_simulator(case):
    found = forecast(case)
    assert found.keys() == case["outcomes"]["even"].keys()
    for sid, recovery in found.items():
        ends = [run[sid] for run in case["outcomes"].values()]
        moved = [end for end in ends if end[0] != case["lost"]]
        stayed = [end for end in ends if end[0] == case["lost"]]
        if recovery.outcome is not HaOutcome.CONTESTED:
            assert not (stayed if recovery.outcome in RECOVERED else moved), (sid, recovery)
        assert {node for node, _, _ in moved} <= set(recovery.candidates), (sid, recovery)
        if recovery.outcome in {HaOutcome.STARTED, HaOutcome.MOVED}:
            expected = ["started", True] if recovery.outcome is HaOutcome.STARTED else ["stopped", False]
            assert all(end[1:] == expected for end in moved), (sid, recovery)
        unchanged = case["before"]["service_status"].get(sid, {}).get("state")
        assert all(end[1:] == [FINAL_STATES.get(recovery.outcome, unchanged), False] for end in stayed), (sid, recovery)


@pytest.mark.parametrize("name", [name for name, case in CASES.items() if len(case["outcomes"]) > 1])
def test_every_candidate_is_chosen_under_some_load(name):
    runs = CASES[name]["outcomes"].values()
    for sid, recovery in forecast(CASES[name]).items():
        if recovery.outcome in {HaOutcome.STARTED, HaOutcome.MOVED}:
            assert {run[sid][0] for run in runs} == set(recovery.candidates), sid


@each_case
def test_resources_left_on_the_dead_node_keep_their_outcome(case):
    left = [sid for sid, end in case["outcomes"]["even"].items() if end[0] == case["lost"]]
    before = {sid: recovery.outcome for sid, recovery in forecast(case).items() if sid in left}
    expected = {sid: HaOutcome.STUCK if outcome is HaOutcome.CONTESTED else outcome for sid, outcome in before.items()}
    assert {sid: recovery.outcome for sid, recovery in forecast(case, "after", left).items()} == expected


def test_recordings_cover_every_outcome():
    assert {recovery.outcome for case in CASES.values() for recovery in forecast(case).values()} == set(HaOutcome)


@pytest.mark.parametrize(
    ("name", "rules"),
    [
        ("5.2.0: preferred node taken by a separated resource", ("apart", "near")),
        ("5.2.0: three apart", ("apart",)),
        ("4.0.7: restricted group of the lost node only", ("front",)),
        ("5.2.0: all other nodes in maintenance", ()),
    ],
)
def test_stuck_resource_names_its_rules(name, rules):
    assert forecast(CASES[name])["vm:101"] == HaRecovery(HaOutcome.STUCK, rules=rules)


def test_guests_without_ha_are_left_out():
    assert [*forecast(CASES["5.2.0: no rules"], sids=["vm:101", "vm:999"])] == ["vm:101"]


def test_only_a_pending_takeover_promises_a_master():
    assert expects_master(None)
    assert expects_master(Finding(Severity.BAD, checks.MASTER_OFFLINE.format(node="node1", age="1 min")))
    assert not expects_master(Finding(Severity.BAD, checks.MASTER_STALE.format(node="node1", age="1 h")))


def count_steps(count):
    """Count the Python lines that run for all nodes, with a node rule and two affinity rules per four resources."""
    nodes = [f"node{index}" for index in range(4)]
    places = {f"vm:{id_}": nodes[id_ // 2 % 4] for id_ in range(count)}
    fours = [tuple(f"vm:{id_ + offset}" for offset in range(4)) for id_ in range(0, count, 4)]
    rules = HaRules(
        tuple(HaRule("node-affinity", sids[0], dict.fromkeys(nodes, ""), sids[:1]) for sids in fours),
        tuple(Affinity(sids[0], sids[int(apart) :][:2], apart) for sids in fours for apart in (False, True)),
    )
    status = Ha({sid: (node, "started") for sid, node in places.items()})
    scheduler = HaScheduler(nodes, HaResources(dict.fromkeys(places, HaResource("started"))), rules, status)
    steps = 0

    def trace(*_):
        nonlocal steps
        steps += 1
        return trace

    previous = sys.gettrace()
    sys.settrace(trace)
    try:
        for node in nodes:
            forecast_recovery(scheduler, node, [sid for sid in places if places[sid] == node], nodes)
    finally:
        sys.settrace(previous)
    return steps


def test_work_grows_linearly():
    assert count_steps(200) < 5.2 * count_steps(40)
