"""Clock offsets for HA timestamps, which each daemon writes by its own node's clock."""

from __future__ import annotations

from statistics import median_low

from bot.cluster.host.clock import Clock
from bot.core.action import PerNode

NO_CLOCKS: PerNode[Clock] = PerNode({}, {})
"""A default for a `clocks` field. Unlike with `NOT_ASKED`, every node is still asked."""


def offset_s(clocks: PerNode[Clock], node: str) -> int:
    """Return `node`'s clock minus the bot's, or the cluster's median if the node did not answer.

    This is the lower bound, so a slow connection never makes a timestamp look older.
    """
    offsets = {str(name): round((item.offset_us - item.error_us) / 1_000_000) for name, item in clocks.by_node.items()}
    return offsets.get(node, median_low(offsets.values())) if offsets else 0
