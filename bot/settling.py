"""What a run did comes to rest a moment after it: looked at until it is good, or until two looks say the same."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import TypeVar

from bot.action import Level, Report
from bot.units import SECOND_US

R = TypeVar("R", Report, Report | None)
Clock = Callable[[], int]
EVERY_S = 2.0


def good(
    look: Callable[[], Report], limit_s: float, sleep: Callable[[float], object], now_us: Clock = lambda: 0
) -> Report:
    """The first good report, else the last within *limit_s*."""
    for report in _looks(look, limit_s, sleep, now_us):
        if report.level is Level.GOOD:
            break
    return report


def still(
    look: Callable[[], Report | None], limit_s: float, sleep: Callable[[float], object], now_us: Clock = lambda: 0
) -> Report | None:
    """The first report that is also the next one, else the last within *limit_s*; None where the action tells none.

    What a step gave up, systemd goes on trying: a daemon that did not start may run a second later, or not.
    """
    last: Report | None = None
    for report in _looks(look, limit_s, sleep, now_us):
        if report == last:
            break
        last = report
    return report


def _looks(look: Callable[[], R], limit_s: float, sleep: Callable[[float], object], now_us: Clock) -> Iterator[R]:
    """One at once, and one after each pause. The first look that starts after the deadline is the last."""
    deadline_us = now_us() + limit_s * SECOND_US
    yield look()
    for _ in range(int(limit_s / EVERY_S)):
        sleep(EVERY_S)
        is_last = now_us() >= deadline_us
        yield look()
        if is_last:
            return
