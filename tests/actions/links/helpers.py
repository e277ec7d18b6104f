"""Helpers that check link changes on a simulated three-node cluster."""

from collections.abc import Callable
from dataclasses import replace
from typing import Any

from bot.actions import load_actions
from bot.actions.links.facts import AddFacts, Facts
from bot.cluster.conf.files import LocalConf, SharedConf
from bot.cluster.conf.model import CorosyncConf
from bot.cluster.conf.parser import parse as parsed
from bot.commands.syntax.parser import Command, parse
from bot.core.action import Finding, PerNode
from bot.core.names import NodeName
from bot.demo.cluster.simulated import SimulatedCluster
from tests.support.healthy_cluster import ADD, THREE, HealthyNodes, gather_facts

ACTIONS = load_actions()
REMOVE, PRIORITY = "links remove 1", "links priority 1=10"
PVE01, PVE02, PVE03 = map(NodeName, THREE.nodes)


def command(line: str) -> Command:
    return parse(line, ACTIONS)


def findings(line: str, seen: Facts) -> list[Finding]:
    subcommand = command(line).subcommand
    assert subcommand.change is not None
    found: list[Finding] = subcommand.change.check(command(line).args, seen)
    return found


def blocking(line: str, seen: Facts | None = None, **other: Any) -> list[str]:
    seen = replace(seen or gather_facts(line), **other)
    return [finding.code for finding in findings(line, seen) if finding.blocks]


def findings_text(line: str, seen: Facts | None = None) -> str:
    return "\n".join(finding.text.render("en") for finding in findings(line, seen or gather_facts(line)))


def with_edited_conf(edit: Callable[[str], str], line: str) -> Facts:
    """Return facts in which every node has the edited corosync.conf."""
    seen: AddFacts = gather_facts(line)
    text = edit(seen.text)
    shared = PerNode(dict.fromkeys(seen.shared.by_node, SharedConf(text)), {})
    local = PerNode(dict.fromkeys(seen.local.by_node, LocalConf(text)), {})
    conf = PerNode(dict.fromkeys(seen.conf.by_node, CorosyncConf.from_tree(parsed(text))), {})
    return replace(seen, shared=shared, local=local, conf=conf)


def nodes_after(change: Callable[[SimulatedCluster], object]) -> HealthyNodes:
    nodes = HealthyNodes()
    change(nodes.cluster)
    return nodes


PRIORITY_FACTS, REMOVE_FACTS, ADD_FACTS = gather_facts(PRIORITY), gather_facts(REMOVE), gather_facts(ADD)
