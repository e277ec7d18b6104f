"""`links add`, `remove` and `priority`: notes and warnings for approvers."""

from dataclasses import replace

from bot.cluster.host.network.addresses import Addresses
from bot.cluster.host.network.reachability import Paths
from bot.core.action import PerNode, Severity
from bot.core.i18n import verbatim
from bot.core.names import NodeName
from bot.demo.cluster.model.state import ClusterState
from bot.demo.cluster.simulated import SimulatedCluster
from tests.actions.links.helpers import (
    ADD_FACTS,
    PRIORITY,
    PVE01,
    PVE02,
    PVE03,
    REMOVE,
    REMOVE_FACTS,
    blocking,
    command,
    findings,
    findings_text,
    nodes_after,
    with_edited_conf,
)
from tests.support.healthy_cluster import ADD, THREE, HealthyNodes, gather_facts, with_answer


def test_approvers_see_how_many_networks_may_fail_before_and_after() -> None:
    assert "Links: 2 → 3. Network failures tolerated: 1 → 2" in findings_text(ADD)
    assert "Links: 2 → 1. Network failures tolerated: 1 → 0" in findings_text(REMOVE)
    (numbers,) = [found for found in findings(REMOVE, REMOVE_FACTS) if found.code == "links.redundancy"]
    assert numbers.level is Severity.WARNING
    assert "Traffic will move from link 0 to link 1" in findings_text(PRIORITY)
    assert "Priority by link: 0: 1 → 1, 1: 1 → 10" in findings_text(PRIORITY)


def test_new_link_is_probed_between_all_nodes() -> None:
    asked: dict[NodeName, tuple[str, ...]] = dict(
        command(ADD).subcommand.followup_reads(command(ADD).args, ADD_FACTS)["paths"]
    )
    pinged = {node: set(argv[4:][1::3]) for node, argv in asked.items()}
    assert pinged == {
        PVE01: {"10.0.0.12", "10.0.0.13"},
        PVE02: {"10.0.0.11", "10.0.0.13"},
        PVE03: {"10.0.0.11", "10.0.0.12"},
    }
    slow = gather_facts(ADD, HealthyNodes(SimulatedCluster(ClusterState(replace(THREE, latencies_ms=((-1, 7.0),))))))
    assert findings_text(ADD, slow).count("is 7 ms:") == 6
    assert "UDP 5407" in findings_text(ADD)


def test_down_mismatched_or_shared_network_endpoints_are_reported() -> None:
    addresses: Addresses = ADD_FACTS.addresses.by_node[PVE03]
    narrow = Addresses(tuple(replace(one, mtu=1400, state="DOWN") for one in addresses.interfaces))
    seen = replace(ADD_FACTS, addresses=with_answer(PVE03, narrow, ADD_FACTS.addresses))
    assert "The ends of link 2 do not have the same MTU" in findings_text(ADD, seen)
    assert "Link 2 would be on vmbr0, which is down on pve03" in findings_text(ADD, seen)
    nowhere = replace(ADD_FACTS, paths=PerNode({PVE01: Paths()}, {PVE02: verbatim("no")}))
    assert "ping is not installed on pve01" in findings_text(ADD, nowhere)
    assert "Cannot test connectivity from pve02" in findings_text(ADD, nowhere)
    assert findings_text("links add 2 pve01=10.0.2.11 pve02=10.0.2.12 pve03=10.0.2.13").count("share a subnet") == 1


def test_ineffective_priorities_are_reported() -> None:
    active = with_edited_conf(lambda text: text.replace("link_mode: passive", "link_mode: active"), PRIORITY)
    assert "priorities apply only in passive mode" in findings_text(PRIORITY, active)
    assert blocking(PRIORITY, active) == []
    cut = gather_facts(PRIORITY, nodes_after(lambda cluster: cluster.link("pve03", 1, up=False)))
    assert "Link 1 would be preferred but does not connect all nodes" in findings_text(PRIORITY, cut)
