"""A bot command that a finding suggests is not refused in the same state."""

from dataclasses import replace
from functools import cache

import pytest

from bot.commands.suggestions import extract_command
from bot.core.names import NodeName
from bot.demo.cluster.model.state import QNETD, Power, Service
from bot.demo.cluster.simulated import SimulatedCluster, pve_new, pve_prod
from tests.contract import scenarios
from tests.field.player import CASES, FieldNodes
from tests.real_pve.replay import STATES, ReplayedNodes, commands
from tests.support.in_process import ACTIONS, run
from tests.support.simulated_nodes import SimulatedNodes

REPORTS = ("status", "diagnose", "nodes", "links", "expected", "qdevice", "certs", "corosync", "ha", "maintenance")
CLUSTER_CHANGES = (
    "expected 1",
    "qdevice remove",
    "qdevice restore",
    "qdevice setup 10.0.1.100",
    "corosync restart",
    "corosync reload",
    "corosync set totem.token=5000",
    "links remove 1",
    "certs renew-ca",
    "ha disarm",
    "ha arm",
)


def changes(nodes):
    verbs = (
        "evacuate",
        "maintenance enter",
        "remove",
        "reset",
        f"join {nodes.names[0]} --node",
        "corosync stop --node",
        "corosync start --node",
        "certs update --node",
    )
    per_node = (f"{verb} {node}" for verb in verbs for node in nodes.names[-2:])
    return (*per_node, *CLUSTER_CHANGES)


@pytest.fixture(params=["reports", pytest.param("changes", marks=pytest.mark.integration)])
def lines(request):
    return changes if request.param == "changes" else lambda _nodes: REPORTS


def _off(situation, *hosts):
    for host in hosts:
        situation = situation.with_power(host, Power.OFF)
    return situation


PROD = pve_prod()
WITH_HA = replace(PROD, layout=replace(PROD.layout, files=(*PROD.layout.files, ("ha/resources.cfg", "vm: 300\n"))))
DEMO = {name: case.simulated for name, case in scenarios.CASES.items()} | {
    "pve-new": pve_new(),
    "pve-prod": PROD,
    "two nodes off": _off(PROD, "pve03"),
    "lone survivor": _off(PROD, "pve02", "pve03"),
    "lone survivor without qnetd": _off(PROD, "pve02", "pve03", QNETD),
    "one of two without qnetd": _off(scenarios.PAIRED, "pve02", QNETD),
    "a node and qnetd off": _off(PROD, QNETD),
    "a node isolated": PROD.with_link("pve03", 0, up=False).with_link("pve03", 1, up=False),
    "a node off and corosync stopped": PROD.with_service("pve03", Service.COROSYNC, runs=False),
    "HA": WITH_HA,
    "HA node off": _off(WITH_HA, "pve03"),
}


def refused_suggestions(answer, lines):
    """Follow the suggestions of `lines`, including those of refusals, and describe each one that is refused."""
    answer, refused = cache(answer), set()
    for line in lines:
        assert answer(line).answer.action, answer(line).text
        if answer(line).answer.proposal:
            continue  # a plan's advice is for the state after the change
        for finding in answer(line).findings:
            for suggested in {finding.ask, extract_command(finding.fix, ACTIONS) if finding.fix else ""} - {""}:
                if (result := answer(suggested)).refused:
                    reasons = sorted({blocker.code for blocker in result.findings if blocker.blocks}) or result.text
                    refused.add(f"{finding.code} suggests `{suggested}`, refused: {reasons}")
    return sorted(refused)


@pytest.mark.parametrize("case", CASES)
def test_field_case(case, lines):
    nodes = FieldNodes(case)
    assert refused_suggestions(lambda line: run(nodes, line), lines(nodes)) == []


@pytest.mark.parametrize("state", STATES)
def test_recording(state):
    lines = {*REPORTS, *(line.removesuffix(" --dry-run") for line in commands(state))}
    assert refused_suggestions(lambda line: run(ReplayedNodes(state, line), line), lines) == []


@pytest.mark.parametrize("situation", DEMO)
def test_demo(situation, lines):
    nodes = SimulatedNodes(SimulatedCluster(DEMO[situation]))
    assert refused_suggestions(lambda line: run(nodes, line, beside=(NodeName(QNETD),)), lines(nodes)) == []
