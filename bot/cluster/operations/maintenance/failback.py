"""Predict which services return to a node after its maintenance."""

from __future__ import annotations

from collections.abc import Sequence

from bot.cluster.ha.facts import HaFacts
from bot.core.names import NodeName


def find_obstacle(facts: HaFacts, sid: str, home: NodeName, targets: Sequence[NodeName]) -> str:
    """Return the state, option or rule that keeps `sid` from returning to `home`, or "" if it returns.

    `targets`: the other nodes that accept services.
    """
    return facts.scheduler.return_obstacle(sid, home, targets)
