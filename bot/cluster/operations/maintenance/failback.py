"""Predict which services return to a node after its maintenance.

The `maintenance_node` mark stays in manager_status either way, so it proves no return. This follows select_service_node and
next_state_stopped in Manager.pm of pve-ha-manager 4.0.7 and 5.2.0.
"""

from __future__ import annotations

from collections.abc import Sequence

from bot.cluster.ha.config import HaResources, HaRule, HaRules
from bot.cluster.ha.facts import HaFacts
from bot.core.names import NodeName

_NOT_RUNNING = frozenset({"stopped", "request_stop", "disabled", "ignored", "error"})


def find_obstacle(facts: HaFacts, sid: str, home: NodeName, targets: Sequence[NodeName]) -> str:
    """Return the state, option or rule that keeps `sid` from returning to `home`, or "" if it returns.

    `targets`: the other nodes that accept services.
    """
    configured, bound = facts.resource_config or HaResources(), facts.rule_config or HaRules()
    services = facts.state.services if facts.state else {}
    resource, group = configured.by_sid.get(sid), configured.group(sid)
    for state in (services.get(sid, ("", ""))[1], resource.state if resource else ""):
        if state in _NOT_RUNNING:
            return state
    if resource and not resource.failback:
        return "failback 0"
    rules = [rule for other in sorted(bound.colocated(sid)) for rule in bound.for_service(other, group)]
    if any(not rule.failback for rule in rules):
        return "nofailback 1"
    if names := bound.excluding(sid, home, {other: node for other, (node, _) in services.items()}, group):
        return ", ".join(names)
    has_partner = bool((bound.colocated(sid) - {sid}) & services.keys())
    shared = (rule.name for rule in bound.affinities if has_partner and not rule.apart and sid in rule.resources)
    return _preference_obstacle(rules, home, targets, next(shared, ""))


def _preference_obstacle(
    rules: Sequence[HaRule], home: NodeName, targets: Sequence[NodeName], together_rule: str
) -> str:
    def rank(node: NodeName) -> int:
        return min((-1 if (priority := rule.priority(node)) is None else priority for rule in rules), default=0)

    best_other = max((rank(node) for node in targets if node != home), default=-1)
    if rank(home) < best_other:
        return rules[0].name
    # At equal priority, services that are kept together hold each other where they are (Rules/ResourceAffinity.pm).
    return together_rule if rank(home) == best_other else ""
