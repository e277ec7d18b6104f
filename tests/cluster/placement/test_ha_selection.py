"""Where HA may put a service. The outcomes are those of pve-ha-manager's simulator (5.2.0), or follow its source."""

import pytest

from bot.cluster.ha.balancer import LoadBalancer
from bot.cluster.ha.config import Affinity, HaResource, HaResources, HaRule, HaRules
from bot.cluster.ha.selection import HaScheduler
from bot.cluster.ha.status import Ha
from bot.core.action import CommandResult

NODES = ("node1", "node2", "node3")
A, B, C, D = "vm:1", "vm:2", "vm:3", "vm:4"


def prefers(nodes, *sids, name="near", strict=False):
    priorities = {word.partition(":")[0]: "".join(word.partition(":")[1:]) for word in nodes.split(",")}
    return HaRule("node-affinity", name, priorities, sids or (A,), strict=strict)


def apart(*sids):
    return Affinity("apart", sids, apart=True)


def together(*sids):
    return Affinity("together", sids, apart=False)


def scheduler(*rules, stopped=(), places=None):
    places = {A: "node1", B: "node2", C: "node3", D: "node2"} | (places or {})
    return HaScheduler(
        NODES,
        HaResources(dict.fromkeys(places, HaResource("started"))),
        HaRules(*(tuple(rule for rule in rules if isinstance(rule, kind)) for kind in (HaRule, Affinity))),
        Ha({sid: (node, "stopped" if sid in stopped else "started") for sid, node in places.items()}),
    )


@pytest.mark.parametrize(
    ("ha", "candidates"),
    [
        pytest.param(scheduler(), ("node2", "node3"), id="no rules"),
        pytest.param(scheduler(prefers("node1,node2"), apart(A, B)), (), id="no fallback to a lower priority"),
        pytest.param(scheduler(apart(A, B, C), stopped=[C]), ("node3",), id="a stopped service does not count"),
        pytest.param(scheduler(apart(A, B, C, D)), ("node2", "node3"), id="more services than nodes: dropped"),
        pytest.param(scheduler(apart(A, B, C)), (), id="three running services apart"),
        pytest.param(scheduler(prefers("node1", strict=True)), (), id="strict"),
        pytest.param(scheduler(prefers("node1")), ("node2", "node3"), id="not strict"),
        pytest.param(scheduler(prefers("node1:3,node2:1,node3:2")), ("node3",), id="highest priority"),
        pytest.param(scheduler(together(A, C)), ("node3",), id="joins its partner"),
        pytest.param(scheduler(together(A, C), stopped=[C]), ("node2", "node3"), id="not a stopped partner"),
        pytest.param(
            scheduler(together(A, B), prefers("node1,node3", B), places={B: "node1"}), ("node3",), id="shared node rule"
        ),
        pytest.param(
            scheduler(together(A, B), apart(B, C), places={B: "node1"}), ("node2",), id="shared negative affinity"
        ),
        pytest.param(
            scheduler(prefers("node1:2,node2:1"), apart(A, C)), ("node2", "node3"), id="priorities with affinity"
        ),
        pytest.param(
            scheduler(prefers("node2"), prefers("node3", name="other")), ("node2", "node3"), id="two node rules"
        ),
        pytest.param(scheduler(together(A, B), apart(A, B)), ("node2", "node3"), id="contradiction"),
        pytest.param(
            scheduler(prefers("node1", A, B, strict=True), apart(A, B)), ("node2", "node3"), id="too few nodes"
        ),
    ],
)
def test_candidates_when_the_first_node_is_gone(ha, candidates):
    assert ha.candidates(A, NODES[1:]) == candidates
    assert bool(ha.pinning_rules(A, NODES[1:])) == (not candidates)


def test_pinning_rules_name_every_rule_involved():
    assert scheduler(prefers("node1,node2"), apart(A, B)).pinning_rules(A, NODES[1:]) == ("apart", "near")


def test_failback_needs_a_free_node_of_higher_priority():
    assert scheduler(prefers("node2")).would_relocate(A, "node1", NODES)
    assert not scheduler(prefers("node2"), apart(A, B)).would_relocate(A, "node1", NODES)
    assert not scheduler(prefers("node1,node2")).would_relocate(A, "node1", NODES)


@pytest.mark.parametrize(
    ("line", "is_on"),
    [
        ("crs: ha=dynamic,ha-auto-rebalance=1\n", True),
        ("crs: ha-auto-rebalance=1\n", False),
        ("crs: ha=static,ha-rebalance-on-start=1\n", False),
        ("", False),
    ],
)
def test_the_load_balancer_needs_a_load_scheduler(line, is_on):
    assert LoadBalancer.parse(CommandResult("pve01", int(not line), line)).is_on == is_on
