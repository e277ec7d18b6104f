"""A clock that never goes back, not even where the machine's does: else what waits for its time would wait that much longer."""

from __future__ import annotations

import time
from collections.abc import Callable
from dataclasses import dataclass, field
from threading import Lock


def monotonic_us() -> int:
    return time.monotonic_ns() // 1000


@dataclass
class SteadyClock:
    """Where another clock jumps back, time goes on from where it was, a second each second, until that one has caught up."""

    monotonic_us: Callable[[], int] = monotonic_us
    _at_us: int = 0
    _then_us: int = 0
    _lock: Lock = field(default_factory=Lock)

    def after(self, own_us: int, last_us: int = 0) -> int:
        """*own_us*: what the other clock says now. *last_us*: when something is known to have happened already."""
        with self._lock:
            now_us = self.monotonic_us()
            went_on_us = self._at_us + now_us - self._then_us if self._at_us else 0
            self._at_us = own_us if own_us >= max(last_us, self._at_us) else max(last_us, went_on_us)
            self._then_us = now_us
            return self._at_us


_clock = SteadyClock()


def system_time_us() -> int:
    """What this machine's clock says; it may jump. What other machines say of the time is held against this one."""
    return time.time_ns() // 1000


def now_us() -> int:
    """Unix time in microseconds: every time that the bot ever reads or writes."""
    return _clock.after(system_time_us())


def advance_to(last_us: int) -> None:
    """No time from now on is earlier: what is due then would else wait for a clock that was set back."""
    _clock.after(system_time_us(), last_us)
