"""A follow-up read for which the first node's answer is usually enough."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Any

from bot.core.names import NodeName


class FallbackReads(dict[NodeName, tuple[str, ...]]):
    """One field of `FollowupReads`. The other nodes are asked only if the first fails or its answer is incomplete."""

    def __init__(self, nodes: Sequence[NodeName], argv: tuple[str, ...], is_complete: Callable[[Any], bool]) -> None:
        super().__init__(dict.fromkeys(nodes, argv))
        self.fallback_nodes = nodes[1:]
        self.is_complete = is_complete
