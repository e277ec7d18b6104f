"""What whoever started the process wants of it: to end, in time, or to go on with another configuration."""

from __future__ import annotations

import asyncio
import os
import signal
import threading
from dataclasses import dataclass, field

import structlog

log = structlog.get_logger()
SHUTDOWN_TIMEOUT_S = 25.0  # systemd waits for 90 s, Docker for 10


@dataclass(frozen=True)
class ProcessSignals:
    """What whoever started the process wants of it."""

    stop: asyncio.Event = field(default_factory=asyncio.Event)
    change: asyncio.Event = field(default_factory=asyncio.Event)
    ends_within_s: float = SHUTDOWN_TIMEOUT_S

    @classmethod
    def install(cls, ends_within_s: float = SHUTDOWN_TIMEOUT_S) -> ProcessSignals:
        told, loop = cls(ends_within_s=ends_within_s), asyncio.get_running_loop()
        for number in (signal.SIGINT, signal.SIGTERM):
            loop.add_signal_handler(number, told.request_stop)
        loop.add_signal_handler(signal.SIGHUP, told.change.set)
        return told

    def request_stop(self) -> None:
        """In time, whatever hangs: what is not done then is found again by the next start, as after a crash."""
        self.stop.set()
        late = threading.Timer(self.ends_within_s, _force_exit)
        late.daemon = True
        late.start()

    async def wait_and_continue(self, *news: asyncio.Event) -> bool:
        """Wait for a signal or for one of *news*; whether it is to go on."""
        await wait_for_any(self.stop, self.change, *news)
        return not self.stop.is_set()

    def consume_reload(self) -> bool:
        """Whether it was told to go on with another configuration. What comes from now on is another time."""
        is_told = self.change.is_set()
        self.change.clear()
        return is_told


def _force_exit() -> None:
    log.warning("not all that was begun has ended: the next start goes on with it")
    os._exit(0)


async def wait_for_any(*events: asyncio.Event) -> None:
    """Slack may be long in coming; a signal must not wait for it."""
    waits = [asyncio.create_task(one.wait()) for one in events]
    await asyncio.wait(waits, return_when=asyncio.FIRST_COMPLETED)
    for one in waits:
        one.cancel()
