"""Follow-up reads whose answers decide what to read next, or that a reply does not wait for."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any

from bot.core.action import FollowupReads
from bot.core.names import NodeName


class StagedReads(dict[str, Mapping[NodeName, tuple[str, ...]]]):
    """`FollowupReads` with a further round, which `then` selects from the facts once these are read."""

    def __init__(self, reads: FollowupReads, then: Callable[[Any], FollowupReads]) -> None:
        super().__init__(reads)
        self.then = then


class PromptReads(dict[NodeName, tuple[str, ...]]):
    """One `SlowFact` field of `FollowupReads`, with a shorter wait. The reads go on in the background.

    `max_age_s` can shorten the time for which the cache reuses a result.
    """

    def __init__(
        self, reads: Mapping[NodeName, tuple[str, ...]], wait_s: float, max_age_s: float = float("inf")
    ) -> None:
        super().__init__(reads)
        self.wait_s = wait_s
        self.max_age_s = max_age_s
