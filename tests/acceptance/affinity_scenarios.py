"""Scenarios in which the start of one HA container makes HA restart another."""

from tests.acceptance.cleanup import SHARED_STORAGE
from tests.acceptance.hosts import Node
from tests.acceptance.scenario import Scenario
from tests.acceptance.testbed import HA_CT, Stage, Testbed

_PARTNER = 99930
_RULE = "acceptance"
_START = f"guest start {_PARTNER}"
_RESTARTS = f"restart them on another node: {HA_CT}"


def _add_stopped_partner(bed: Testbed, node: Node, affinity: str) -> None:
    bed.create_container(node, _PARTNER, SHARED_STORAGE)
    node.run(f"pct shutdown {_PARTNER}; ha-manager add ct:{_PARTNER} --state stopped")
    _wait_until_stopped(node)
    node.run(
        f"ha-manager rules add resource-affinity {_RULE} --affinity {affinity} --resources ct:{HA_CT},ct:{_PARTNER}"
    )


def _wait_until_stopped(node: Node) -> None:
    node.wait_for(f"ha-manager status | grep -qE 'ct:{_PARTNER} \\([^,]*, stopped\\)'", 300)


def _wait_for_node(bed: Testbed, vmid: int, nodes: list[Node]) -> Node:
    """Return the one of `nodes` on which HA has started the container."""
    names = "|".join(map(str, nodes))
    nodes[0].wait_for(f"ha-manager status | grep -qE 'ct:{vmid} \\(({names}), started\\)'", 300)
    (node,) = bed.nodes_running(vmid)
    return node


def _process_of_ha_container(node: Node) -> str:
    return node.run(f"pgrep -f '^[^ ]*lxc-start .*-n {HA_CT}$'")


def _expect_routine_start(bed: Testbed, ha_node: Node) -> None:
    """Now that the rule holds, neither a shutdown nor a start touches the other container."""
    process = _process_of_ha_container(ha_node)
    bed.team.change(f"guest shutdown {_PARTNER}")
    _wait_until_stopped(ha_node)
    assert str(HA_CT) not in bed.team.ask(f"{_START} --dry-run"), "the plan names a container that HA leaves alone"
    bed.team.change_alone(_START)
    assert _process_of_ha_container(ha_node) == process, f"a routine start restarted container {HA_CT}"


def _remove_partner(bed: Testbed) -> None:
    home = bed.nodes[2]
    (node,) = bed.nodes_running(_PARTNER)
    node.run(f"ha-manager rules remove {_RULE}; ha-manager remove ct:{_PARTNER}")
    node.wait_for(f"! grep -q ct:{_PARTNER} /etc/pve/ha/manager_status", 120)
    bed.destroy_container(node, _PARTNER)
    home.run(f"ha-manager migrate ct:{HA_CT} {home}")
    bed.wait_for_ha(home)


def _negative_affinity(bed: Testbed) -> None:
    *others, home = bed.nodes
    _add_stopped_partner(bed, home, "negative")
    bed.team.change(_START, "waiting for approval", _RESTARTS)
    ha_node = _wait_for_node(bed, HA_CT, others)
    assert _wait_for_node(bed, _PARTNER, bed.nodes) != ha_node, "HA left both containers on one node"
    _expect_routine_start(bed, ha_node)
    _remove_partner(bed)


def _positive_affinity(bed: Testbed) -> None:
    other = bed.nodes[0]
    _add_stopped_partner(bed, other, "positive")
    bed.team.change(_START, "waiting for approval", _RESTARTS, f"to {other}")
    for vmid in (HA_CT, _PARTNER):
        _wait_for_node(bed, vmid, [other])
    _expect_routine_start(bed, other)
    _remove_partner(bed)


SCENARIOS = (
    Scenario(_negative_affinity, Stage.GUESTS, "`guest start` names the container that a negative rule drives away"),
    Scenario(_positive_affinity, Stage.GUESTS, "`guest start` names the container that a positive rule draws along"),
)
