"""Detection of externally shared channels, where requests and their results are never shown."""

import asyncio
from collections.abc import Callable
from dataclasses import dataclass, field

from slack_sdk.web.async_client import AsyncWebClient

from bot.slack.api.channel_kinds import DM_PREFIXES, SHARED_FLAGS
from bot.slack.api.errors import SHARED, PermanentError
from bot.slack.api.rate_limit import RateLimits

CACHE_TTL_US = 60 * 1_000_000


@dataclass
class SharedChannelGuard:
    """Checks channels for external sharing. Updates may use a result up to a minute old; new messages may not."""

    client: AsyncWebClient
    now_us: Callable[[], int]
    _ours_us: dict[str, int] = field(default_factory=dict)
    _lookups: dict[str, asyncio.Task[bool]] = field(default_factory=dict)

    def __post_init__(self) -> None:
        self._limits = RateLimits(self.now_us)

    async def is_shared(self, channel: str, *, now: bool) -> bool:
        """Return whether the channel is externally shared. `now` bypasses the cache.

        Raise `RetryableError` or `PermanentError` if the lookup fails.
        """
        if channel.startswith(DM_PREFIXES):
            return False
        if not now and self.now_us() - self._ours_us.get(channel, -CACHE_TTL_US) < CACHE_TTL_US:
            return False
        if channel not in self._lookups or self._lookups[channel].done():  # concurrent callers share one call
            self._lookups[channel] = asyncio.create_task(self._look_up(channel))
        return await self._lookups[channel]

    async def _look_up(self, channel: str) -> bool:
        with self._limits.calling("conversations.info"):
            response = await self.client.api_call("conversations.info", data={"channel": channel})
        if any(response["channel"].get(flag) for flag in SHARED_FLAGS):
            self._ours_us.pop(channel, None)
            return True
        self._ours_us[channel] = self.now_us()
        return False

    async def require_internal(self, channel: str) -> None:
        """Raise `PermanentError` if the channel is shared now. Lookup failures propagate."""
        if await self.is_shared(channel, now=True):
            raise PermanentError(SHARED)
