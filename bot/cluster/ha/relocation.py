"""Predict whether HA moves a started service by itself (pve-ha-manager 5.2.0, Manager.pm: select_service_node)."""

from __future__ import annotations

from bot.cluster.ha.config import HaResources, HaRules
from bot.cluster.ha.facts import HaFacts
from bot.cluster.ha.status import Ha
from bot.core.names import NodeName


def would_relocate(facts: HaFacts, sid: str, node: NodeName, *, returning: str = "") -> bool:
    """Return whether HA would move `sid` off `node`, assuming that `returning` has left maintenance."""
    ha, rules, config = facts.state or Ha(), facts.rule_config or HaRules(), facts.resource_config or HaResources()
    places, group = {other: place for other, (place, _) in ha.services.items()}, config.group(sid)
    available = [
        name for name in facts.nodes if name == returning or (facts.views.online(name) and name not in ha.asked)
    ]
    allowed = [name for name in available if not rules.excluding(sid, name, places, group)]
    if node not in allowed:
        return bool(allowed)
    own = [rule for partner in rules.colocated(sid) for rule in rules.for_service(partner, group)]
    if (sid in config.by_sid and not config.by_sid[sid].failback) or not all(rule.failback for rule in own):
        return False

    def rank(name: NodeName) -> int:
        return min((-1 if (priority := rule.priority(name)) is None else priority for rule in own), default=0)

    return max(map(rank, allowed)) > rank(node)
