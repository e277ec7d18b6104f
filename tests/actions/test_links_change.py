"""links add, remove and priority: everything that forbids them."""

from __future__ import annotations

from dataclasses import replace
from ipaddress import ip_interface

import pytest

from bot.action import EachNode
from bot.actions.links import refusals, refusals_add, refusals_priority, refusals_remove
from bot.actions.links.facts import Facts
from bot.cluster import network_texts, rewrite_refusals
from bot.cluster.addresses import Addresses, Interface
from bot.cluster.candidate import Candidate
from bot.cluster.cmap import LoadedTotem
from bot.cluster.conf_change import ConfChange
from bot.cluster.conf_files import SharedConf
from bot.cluster.corosync_package import CorosyncPackage
from bot.cluster.link_stats import LinkStats
from bot.demo.cluster.simulated import SimulatedCluster
from bot.demo.cluster.situation import Power, Situation
from bot.text import Text, same
from tests.actions.linked_cluster import (
    ADDED,
    PVE01,
    PVE02,
    PVE03,
    RANK,
    RANKED,
    REMOVE,
    REMOVED,
    blocking,
    findings,
    nodes_in,
    on,
    saying,
    silent,
    told_of,
)
from tests.actions.live_cluster import ADD, THREE, Live, look


def one_link() -> Facts:
    found: Facts = look("links remove 0", Live(SimulatedCluster(Situation(replace(THREE, links=1)))))
    return found


def off(*names: str) -> Facts:
    def power(cluster: SimulatedCluster) -> None:
        for name in names:
            cluster.power(name, Power.OFF)

    found: Facts = look(RANK, nodes_in(power))
    return found


IPV6 = saying(lambda text: text.replace("ip_version: ipv4-6", "ip_version: ipv6"), ADD)
UDPU = saying(lambda text: text.replace("link_mode: passive", "transport: udpu"), ADD)
HALF = replace(
    REMOVED,
    stats=on(
        PVE03,
        LinkStats(
            {
                at: replace(stat, connected=at[1] != 0 or stat.mtu == 65535)
                for at, stat in REMOVED.stats.by_node[PVE03].links.items()
            }
        ),
        REMOVED.stats,
    ),
)
CASES: dict[str, list[str]] = {
    "NO_CLUSTER": blocking(RANK, shared=EachNode({}, {})),
    "SILENT": blocking(RANK, quorum=silent(PVE03, RANKED.quorum)),
    "NOT_CONFIGURED": blocking(RANK, look(RANK, Live(names=(PVE01, PVE02)))),
    "NOT_ALL_THERE": blocking(RANK, off("pve03")),
    "NO_QUORUM": blocking(RANK, off("pve02", "pve03")),
    "COPIES_DIFFER": blocking(RANK, shared=on(PVE03, SharedConf(RANKED.text + "# mine\n"), RANKED.shared)),
    "OTHER_LOADED": blocking(RANK, loaded=on(PVE02, LoadedTotem(2), RANKED.loaded)),
    "CHANGING": blocking(RANK, change=on(PVE02, ConfChange(prepared=False, locked=True), RANKED.change)),
    "MIXED_COROSYNC": blocking(RANK, corosync=on(PVE02, CorosyncPackage("3.1.7", (3, 1, 7, 0)), RANKED.corosync)),
    "REJECTED": blocking(ADD, candidate=on(PVE02, Candidate("it is broken"), ADDED.candidate)),
    "NOT_TRIED": blocking(REMOVE, candidate=EachNode({}, {PVE02: same("no route")})),
    "NOTHING_CHANGES": blocking("links priority 0=1"),
    "NO_VERSION": blocking(RANK, saying(lambda text: text.replace("  config_version: 3\n", ""), RANK)),
    "HAS_KEY": blocking(RANK, saying(lambda text: text.replace("totem {\n", "totem {\n  key: deadbeef\n"), RANK)),
    "FLAWED": blocking("links add 2 pve01=10.0.2.11 pve02=10.0.2.12 pve03=10.0.2.13"),
    "TAKEN": blocking(ADD.replace("add 2", "add 1")),
    "NO_ADDRESS": blocking(ADD.rpartition(" ")[0]),
    "NO_SUCH_NODE": blocking(f"{ADD} pve09=10.0.0.19"),
    "GIVEN_TWICE": blocking(f"{ADD} pve03=10.0.0.13"),
    "LOOPBACK": blocking(ADD.replace("10.0.0.13", "127.0.0.1")),
    "NOT_LOCAL": blocking(ADD.replace("10.0.0.13", "10.0.0.99")),
    "ADDRESSES_UNKNOWN": blocking(ADD, addresses=silent(PVE03, ADDED.addresses)),
    "TWO_NETWORKS": blocking(ADD.replace("10.0.0.13", "10.0.2.13")),
    "OTHER_FAMILY": blocking(ADD, IPV6),
    "NOT_KNET": blocking(ADD, UDPU),
    "NOT_THERE": blocking("links remove 5"),
    "LAST": blocking("links remove 0", one_link()),
    "APART": blocking(REMOVE, look(REMOVE, nodes_in(lambda cluster: cluster.link("pve03", 0, up=False)))),
    "UNSEEN": blocking(REMOVE, stats=silent(PVE03, REMOVED.stats)),
    "NO_SUCH_LINK": blocking("links priority 5=10"),
    "RANKED_TWICE": blocking("links priority 1=10 1=20"),
}
CONSTANTS = {
    name: value
    for module in (refusals, refusals_add, refusals_priority, refusals_remove)
    for name, value in vars(module).items()
    if isinstance(value, Text)
}


@pytest.mark.parametrize("name", CASES)
def test_each_refusal_has_a_situation_in_which_it_forbids_it(name: str) -> None:
    assert CONSTANTS[name].code in CASES[name]


def test_no_refusal_is_without_a_situation() -> None:
    assert CASES.keys() == CONSTANTS.keys()
    common = {name for name, value in vars(rewrite_refusals).items() if isinstance(value, Text)}
    assert common <= CASES.keys()


@pytest.mark.parametrize("line", [ADD, REMOVE, RANK, "links remove 0"])
def test_nothing_forbids_it_where_all_is_well_and_what_changes_is_said(line: str) -> None:
    assert blocking(line) == []
    assert {"-  config_version: 3", "+  config_version: 4"} <= set(told_of(line).splitlines())


@pytest.mark.parametrize("net", ["10.9.0.", "fd00:9::"])
def test_a_routed_mesh_where_each_address_is_alone_in_its_network_can_be_a_link(net: str) -> None:
    ips = {node: f"{net}{number}" for number, node in enumerate((PVE01, PVE02, PVE03), 1)}
    line = " ".join(("links add 2", *(f"{node}={ip}" for node, ip in ips.items())))
    dummies = {node: Interface("dummy_mesh", 1500, "UNKNOWN", (ip_interface(ip),)) for node, ip in ips.items()}
    own = {node: Addresses((*one.interfaces, dummies[node])) for node, one in ADDED.addresses.by_node.items()}
    assert blocking(line, addresses=EachNode(own, {})) == []


@pytest.mark.parametrize("ip", ["192.0.2.50", "10.0.0.250"])
def test_one_address_alone_in_its_network_is_no_mesh(ip: str) -> None:
    """The second is what keepalived gives a node, and takes away again."""
    own = ADDED.addresses.by_node[PVE03]
    more = Interface("vmbr9", 1500, "UP", (ip_interface(ip),))
    addresses = on(PVE03, Addresses((*own.interfaces, more)), ADDED.addresses)
    assert blocking(ADD.replace("10.0.0.13", ip), addresses=addresses) == [refusals_add.TWO_NETWORKS.code]


def test_one_end_that_is_down_is_enough_to_be_apart() -> None:
    (said,) = [found.text.to("en") for found in findings(REMOVE, HALF) if found.blocks]
    assert "pve01 ↔ pve03, pve02 ↔ pve03" in said


def test_a_link_that_nobody_needs_goes_even_where_it_is_down() -> None:
    cut = look(REMOVE, nodes_in(lambda cluster: cluster.link("pve03", 1, up=False)))
    assert blocking(REMOVE, cut) == []


def test_what_is_missing_is_all_said_at_once() -> None:
    line = "links add 1 pve01=10.0.0.99 pve02=10.0.0.12 pve02=10.0.0.12 pve09=10.0.0.19"
    assert set(blocking(line)) == {
        text.code
        for text in (
            refusals_add.TAKEN,
            refusals_add.NO_ADDRESS,
            refusals_add.NO_SUCH_NODE,
            refusals_add.GIVEN_TWICE,
            network_texts.NOT_LOCAL,
        )
    }


@pytest.mark.parametrize(
    ("line", "own"),
    [
        (ADD.replace("add 2", "add 1"), refusals_add.TAKEN),
        ("links remove 5", refusals_remove.NOT_THERE),
        ("links priority 5=10", refusals_priority.NO_SUCH_LINK),
    ],
)
def test_a_wrong_number_of_a_link_hides_nothing_of_the_cluster(line: str, own: Text) -> None:
    """Who types it right next time would only then read that somebody is at the file, or that a member is gone."""
    held = on(PVE02, ConfChange(prepared=False, locked=True), RANKED.change)
    assert blocking(line, change=held) == [own.code, refusals.CHANGING.code]
    assert refusals.NOT_ALL_THERE.code in blocking(
        line, look(line, nodes_in(lambda cluster: cluster.power("pve03", Power.OFF)))
    )
