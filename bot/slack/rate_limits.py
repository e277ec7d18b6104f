"""Honour Retry-After separately for each Web API method."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field

from bot.slack.outcomes import FAILURES, Later, sorted_out
from bot.units import SECOND_US


@dataclass
class RateLimits:
    """Slack limits each method separately, and chat.postMessage per channel (docs.slack.dev/apis/web-api/rate-limits)."""

    now_us: Callable[[], int]
    _paused_until_us: dict[tuple[str, str], int] = field(default_factory=dict)

    @contextmanager
    def calling(self, method: str, channel: str = "") -> Iterator[None]:
        """Wrap one call. Raise `Later` while the method is paused, and `Later` or `Never` if the call fails."""
        key = (method, channel if method == "chat.postMessage" else "")
        if (left_us := self._paused_until_us.get(key, 0) - self.now_us()) > 0:
            raise Later("ratelimited", left_us / SECOND_US)
        try:
            yield
        except FAILURES as error:
            outcome = sorted_out(error)
            if isinstance(outcome, Later) and outcome.after_s:
                self._paused_until_us[key] = self.now_us() + round(outcome.after_s * SECOND_US)
            raise outcome from error
