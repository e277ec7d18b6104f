"""Diagnosis of lost quorum and failed links on simulated nodes."""

import pytest

from bot.actions import load_actions
from bot.cluster.quorum.views import SPLIT_BRAIN, STOP_GUESTS
from bot.commands.replies.suggestions import add_suggestions
from bot.core.action import Report, Severity
from bot.core.names import NodeName
from bot.demo.cluster.model.state import ClusterState, Layout, Power, Service
from bot.demo.cluster.model.votes import force
from bot.demo.cluster.simulated import SimulatedCluster
from tests.actions.diagnose.helpers import (
    STOPPED,
    TWO_LINKS_OUT,
    Fault,
    OverriddenNodes,
    en,
    findings_text,
    first_finding,
    run_diagnosis,
    validated_report,
)
from tests.support.healthy_cluster import THREE, gather_facts

# Quorum


def test_minority_offers_expected_only_if_other_nodes_are_off() -> None:
    off: Fault = lambda now: now.with_power("pve02", Power.OFF).with_power("pve03", Power.OFF)  # noqa: E731 - a value
    for line in ("diagnose", "diagnose quorum"):
        found = first_finding(run_diagnosis(line, off, silent=("pve02", "pve03")))
        assert "No quorum on pve01: 1 of 3 votes, 2 needed" in en(found.text)
        assert "pve01: 1/3 (pve01)" in en(found.text)
        assert "check pve02, pve03 at the console" in en(found.fix)
        assert found.command == "expected 1"


def test_reachable_missing_nodes_get_repair_advice_not_forced_quorum() -> None:
    two: Fault = lambda now: STOPPED(now.with_service("pve02", Service.COROSYNC, runs=False))  # noqa: E731 - a value
    found = first_finding(run_diagnosis("diagnose quorum", two))
    assert "No quorum on pve01" in en(found.text)
    assert "pve02, pve03 are up with corosync stopped, so do not force quorum" in en(found.fix)
    assert found.command == ""


def test_armed_ha_without_quorum_is_a_problem() -> None:
    status = '{"service_status": {"vm:100": {"node": "pve01", "state": "started"}}, "node_status": {}}'
    off: Fault = lambda now: now.with_power("pve02", Power.OFF).with_power("pve03", Power.OFF)  # noqa: E731 - a value
    answers = {("pve01", "cat /etc/pve/ha/manager_status"): (0, status)}
    report = run_diagnosis("diagnose quorum", off, silent=("pve02", "pve03"), said=answers)
    assert "HA is armed on pve01: nodes are fenced after 60 s without quorum" in en(report.headline)


def test_qdevice_without_vote_is_reported() -> None:
    layout = Layout("pve-lab", ("pve01", "pve02"), links=1)
    report = run_diagnosis(
        "diagnose quorum", lambda now: now.with_power("qnetd", Power.OFF), layout=layout, silent=("pve03",)
    )
    assert "pve01, pve02 have no connection to qnetd on 10.0.1.100:5403 (Connect failed)" in findings_text(report)


def test_expected_is_offered_when_the_qdevice_host_is_down_too() -> None:
    layout = Layout("pve-lab", ("pve01", "pve02"), links=1)
    off: Fault = lambda now: now.with_power("pve02", Power.OFF).with_power("qnetd", Power.OFF)  # noqa: E731 - a value
    report = run_diagnosis("diagnose quorum", off, layout=layout, silent=("pve02", "pve03"))
    assert (first_finding(report).code, first_finding(report).command) == ("quorum.lost", "expected 1")
    assert "qdevice.blocks-quorum" in report.data["findings"][0]["symptoms"]


TWO = Layout("pve-lab", ("pve01", "pve02"), links=1, has_qdevice=False)
APART: Fault = lambda now: now.with_link("pve02", 0, up=False)  # noqa: E731 - a value
ONE_VOTE_EACH: Fault = lambda now: force(force(now, "pve01", 1), "pve02", 1)  # noqa: E731 - likewise


def diagnose_partition(line: str, *changes: Fault) -> Report:
    """Diagnose two reachable nodes that are partitioned from each other, and add the suggested commands."""
    report = add_suggestions(run_diagnosis(line, APART, *changes, layout=TWO, silent=("pve03",)), load_actions())
    assert not [one.command for one in report.findings if one.command.startswith("expected")]
    return report


@pytest.mark.parametrize("line", ["diagnose", "diagnose quorum"])
def test_two_inquorate_partitions_keep_one_without_forcing_quorum(line: str) -> None:
    report = diagnose_partition(line)
    assert "No quorum on pve01, pve02: 1 of 2 votes, 2 needed" in en(first_finding(report).text)
    assert "do not force quorum. Reconnect pve02 to pve01" in en(first_finding(report).fix)
    assert "power one side off" in en(first_finding(report).fix)
    assert SPLIT_BRAIN.code not in [one.code for one in report.findings]


@pytest.mark.parametrize("line", ["diagnose", "diagnose quorum"])
def test_of_two_sides_with_quorum_one_is_stopped_and_powered_off(line: str) -> None:
    split = next(one for one in diagnose_partition(line, ONE_VOTE_EACH).findings if one.code == SPLIT_BRAIN.code)
    assert (split.level, split.fix, split.command) == (Severity.BAD, STOP_GUESTS, "")
    assert "stop the guests on the other, then power it off" in en(split.fix)


# The links


def test_a_link_that_pings_but_carries_no_corosync_is_a_firewall() -> None:
    """Simulated nodes do not answer pings on a cut link, so the test overrides the probes."""
    echo = (
        "|".join([f"64 bytes: time=0.{n} ms" for n in (1, 2, 3)]) + "|3 packets transmitted, 3 received, 0% packet loss"
    )
    addresses = {node: [f"10.0.{link + 1}.1{n}" for link in (0, 1) for n in (1, 2, 3)] for node in THREE.nodes}
    answers = {
        (node, "bash -c"): (0, "".join(f"ping {ip} 56 0|PING {ip}|{echo}\n" for ip in ips))
        for node, ips in addresses.items()
    }
    report = run_diagnosis("diagnose", TWO_LINKS_OUT, said=answers)
    assert "Link 0: ping works between pve03 and pve01, pve02, but a firewall blocks corosync's UDP 5405" in en(
        first_finding(report).text
    )
    assert "pve01 → 10.0.1.13: 3/3, 0.2 ms" in en(first_finding(report).text)
    assert "UDP 5406" in findings_text(report)
    assert "No link connects pve03" not in findings_text(report)


def test_unplugged_cable_is_reported_with_failed_pings() -> None:
    found = first_finding(run_diagnosis("diagnose", TWO_LINKS_OUT))
    assert "No link connects pve03 to any other node" in en(found.text)
    assert "pve01 → 10.0.1.13: 0/3" in en(found.text)


SIX = Layout("pve-lab", tuple(f"pve{number:02}" for number in range(1, 7)), has_qdevice=False, version=3)


def diagnose_six_nodes(*cut: str, passes: bool = False) -> list[str]:
    """Diagnose a cluster with link 0 down on these nodes. If `passes` is set, pings still succeed."""
    nodes = OverriddenNodes(SimulatedCluster(ClusterState(SIX)), names=tuple(map(NodeName, SIX.nodes)))
    echo = "64 bytes: time=0.2 ms|3 packets transmitted, 3 received, 0% packet loss"
    for node in cut:
        nodes.cluster.link(node, 0, up=False)
    if passes:
        output = "".join(f"ping 10.0.1.1{id_} 56 0|{echo}\n" for id_ in range(1, 7))
        nodes.said = dict.fromkeys([(node, "bash -c") for node in SIX.nodes], (0, output))
    report = validated_report("diagnose", gather_facts("diagnose", nodes))
    return [en(one.text) for one in report.findings if "Link 0" in en(one.text)]


def test_isolated_node_in_large_cluster_is_reported_once() -> None:
    (one,) = diagnose_six_nodes("pve02")
    assert "Link 0 of pve02 is down to all other nodes" in one
    assert "pve01 → 10.0.1.12: 0/3, – · pve02 → 10.0.1.11: 0/3, –" in one
    assert " · 2 more; corosync reports" in one


def test_firewalled_link_in_large_cluster_is_reported_once() -> None:
    (one,) = diagnose_six_nodes(*SIX.nodes, passes=True)
    assert "between pve01 and pve02, pve03, pve04, pve05, pve06, but a firewall blocks corosync's UDP 5405" in one
    assert " · 22 more; corosync reports" in one
