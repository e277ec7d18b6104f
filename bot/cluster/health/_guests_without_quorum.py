"""What the loss of quorum means for the guests of the nodes that respond."""

from __future__ import annotations

from dataclasses import replace

from bot.cluster.ha.status import WATCHDOG_STATES, Ha
from bot.cluster.ha.watchdog import armed_nodes
from bot.cluster.health.facts import Facts
from bot.core.action import Finding
from bot.core.i18n import Text, join_texts
from bot.core.names import NodeName

_NONE_RUNNING = Text("No guest is running on {nodes}")
_WILL_STOP = Text("HA is armed on {nodes}: fencing stops the guests there after {seconds} s without quorum")
_KEEP_RUNNING = Text("HA is not armed on {nodes}, so running guests stay up")


def with_guest_state(finding: Finding, facts: Facts) -> Finding:
    """Append to a finding about lost quorum what is known about the guests."""
    armed = armed_nodes(facts.ha, facts.lrm, facts.clocks)
    idle, at_risk, safe = [], [], []
    for node in facts.views.known_nodes:
        processes = facts.processes.by_node.get(node)
        if processes is not None and not processes.kinds:
            idle.append(node)
        elif node in armed:
            at_risk.append(node)
        elif _is_watchdog_released(facts, node):
            safe.append(node)
    groups = (_WILL_STOP, at_risk), (_NONE_RUNNING, idle), (_KEEP_RUNNING, safe)
    sentences = [text.format(nodes=", ".join(nodes), seconds=Ha.WATCHDOG_S) for text, nodes in groups if nodes]
    return replace(finding, text=join_texts((finding.text, *sentences), ". ").with_code(finding.code))


def _is_watchdog_released(facts: Facts, node: NodeName) -> bool:
    """Judge by the LRM's last status, however old: it cannot write a new one without quorum."""
    lrms = facts.lrm.by_node.get(node) or facts.lrm.any
    if lrms is None or node not in facts.ha.by_node:
        return False
    return node not in lrms.by_node or lrms.by_node[node].state not in WATCHDOG_STATES
