"""links add, remove and priority: what their approvers are told, beside what forbids them."""

from __future__ import annotations

from dataclasses import replace

from bot.action import EachNode, Level
from bot.cluster.addresses import Addresses
from bot.cluster.paths import Paths
from bot.demo.cluster.simulated import SimulatedCluster
from bot.demo.cluster.situation import Situation
from bot.names import NodeName
from bot.text import same
from tests.actions.linked_cluster import (
    ADDED,
    PVE01,
    PVE02,
    PVE03,
    RANK,
    REMOVE,
    REMOVED,
    blocking,
    command,
    findings,
    nodes_in,
    on,
    saying,
    told_of,
)
from tests.actions.live_cluster import ADD, THREE, Live, look


def test_approvers_see_how_many_networks_may_fail_before_and_after() -> None:
    assert "Links: 2 → 3. Before two nodes lose each other, this many networks may fail: 1 → 2" in told_of(ADD)
    assert "Links: 2 → 1. Before two nodes lose each other, this many networks may fail: 1 → 0" in told_of(REMOVE)
    (numbers,) = [found for found in findings(REMOVE, REMOVED) if found.code == "links.redundancy"]
    assert numbers.level is Level.WARNING
    assert "The traffic goes over link 0 now and will go over link 1" in told_of(RANK)
    assert "Priority by link: 0: 1 → 1, 1: 1 → 10" in told_of(RANK)


def test_the_ways_along_the_new_link_are_looked_at_between_all_nodes() -> None:
    asked: dict[NodeName, tuple[str, ...]] = dict(command(ADD).verb.further(command(ADD).args, ADDED)["paths"])
    pinged = {node: set(argv[4:][1::3]) for node, argv in asked.items()}
    assert pinged == {
        PVE01: {"10.0.0.12", "10.0.0.13"},
        PVE02: {"10.0.0.11", "10.0.0.13"},
        PVE03: {"10.0.0.11", "10.0.0.12"},
    }
    slow = look(ADD, Live(SimulatedCluster(Situation(replace(THREE, latencies_ms=((-1, 7.0),))))))
    assert told_of(ADD, slow).count("is 7 ms away") == 6
    assert "UDP 5407" in told_of(ADD)


def test_ends_that_are_down_differ_or_share_a_network_are_told() -> None:
    addresses: Addresses = ADDED.addresses.by_node[PVE03]
    narrow = Addresses(tuple(replace(one, mtu=1400, state="DOWN") for one in addresses.interfaces))
    seen = replace(ADDED, addresses=on(PVE03, narrow, ADDED.addresses))
    assert "The ends of link 2 do not have the same MTU" in told_of(ADD, seen)
    assert "Link 2 would be on vmbr0, which is down on pve03" in told_of(ADD, seen)
    nowhere = replace(ADDED, paths=EachNode({PVE01: Paths()}, {PVE02: same("no")}))
    assert "pve01 has no ping" in told_of(ADD, nowhere)
    assert "pve02 does not say whom it reaches" in told_of(ADD, nowhere)
    assert told_of("links add 2 pve01=10.0.2.11 pve02=10.0.2.12 pve03=10.0.2.13").count("are in one network") == 1


def test_priorities_that_count_for_nothing_are_told() -> None:
    active = saying(lambda text: text.replace("link_mode: passive", "link_mode: active"), RANK)
    assert "priorities count only with passive" in told_of(RANK, active)
    assert blocking(RANK, active) == []
    cut = look(RANK, nodes_in(lambda cluster: cluster.link("pve03", 1, up=False)))
    assert "Link 1, which would carry the traffic, does not connect all nodes now" in told_of(RANK, cut)
