"""Three simulated members whose links are changed: what is found of a line, on links that are well or not."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from typing import Any

from bot.action import EachNode, Finding
from bot.actions import load_actions
from bot.actions.links.facts import AddFacts, Facts
from bot.cluster.conf_files import LocalConf, SharedConf
from bot.cluster.corosync_conf import CorosyncConf
from bot.cluster.corosync_document import parse as parsed
from bot.command_line import Command, parse
from bot.demo.cluster.simulated import SimulatedCluster
from bot.names import NodeName
from bot.text import same
from tests.actions.live_cluster import ADD, THREE, Live, look

ACTIONS = load_actions()
REMOVE, RANK = "links remove 1", "links priority 1=10"
PVE01, PVE02, PVE03 = map(NodeName, THREE.nodes)


def command(line: str) -> Command:
    return parse(line, ACTIONS)


def findings(line: str, seen: Facts) -> list[Finding]:
    verb = command(line).verb
    assert verb.change is not None
    found: list[Finding] = verb.change.check(command(line).args, seen)
    return found


def blocking(line: str, seen: Facts | None = None, **other: Any) -> list[str]:
    seen = replace(seen or look(line), **other)
    return [finding.code for finding in findings(line, seen) if finding.blocks]


def told_of(line: str, seen: Facts | None = None) -> str:
    return "\n".join(finding.text.to("en") for finding in findings(line, seen or look(line)))


def on(node: NodeName, answer: object, others: EachNode[Any]) -> EachNode[Any]:
    return EachNode({**others.by_node, node: answer}, {})


def silent(node: NodeName, others: EachNode[Any]) -> EachNode[Any]:
    return EachNode({name: one for name, one in others.by_node.items() if name != node}, {node: same("no")})


def saying(edit: Callable[[str], str], line: str) -> Facts:
    """All nodes have a file that is edited so, and what is further was asked of that."""
    seen: AddFacts = look(line)
    text = edit(seen.text)
    shared = EachNode(dict.fromkeys(seen.shared.by_node, SharedConf(text)), {})
    local = EachNode(dict.fromkeys(seen.local.by_node, LocalConf(text)), {})
    conf = EachNode(dict.fromkeys(seen.conf.by_node, CorosyncConf.of(parsed(text))), {})
    return replace(seen, shared=shared, local=local, conf=conf)


def nodes_in(change: Callable[[SimulatedCluster], object]) -> Live:
    nodes = Live()
    change(nodes.cluster)
    return nodes


RANKED, REMOVED, ADDED = look(RANK), look(REMOVE), look(ADD)
