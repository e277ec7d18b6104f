"""When something is allowed: `Mon-Fri 08:00-18:00 Europe/Paris`, or `Sat 22:00-04:00 Europe/Paris` over the night. Pure."""

from __future__ import annotations

import re
from collections.abc import Iterable
from dataclasses import dataclass
from datetime import UTC, datetime, time
from zoneinfo import ZoneInfo, ZoneInfoNotFoundError

from bot.core.units import MINUTE_US, SECOND_US

DAYS = ("Mon", "Tue", "Wed", "Thu", "Fri", "Sat", "Sun")
WEEK_US = 7 * 24 * 60 * MINUTE_US
MONDAY_US = 1_767_571_200 * SECOND_US  # 5 January 2026
_FORM = re.compile(
    r"(?P<first>[A-Z][a-z]{2})(?:-(?P<last>[A-Z][a-z]{2}))? (?P<from>\d\d:\d\d)-(?P<to>\d\d:\d\d) (?P<zone>[\w/+-]+)"
)


@dataclass(frozen=True)
class TimeWindow:
    """*days*: 0 is Monday. On each of them from *start*, included, to *end*, not included; that is on the next day where it
    is not later than *start*.
    """

    days: frozenset[int]
    start: time
    end: time
    zone: ZoneInfo

    def contains(self, at_us: int) -> bool:
        there = datetime.fromtimestamp(at_us / 1e6, UTC).astimezone(self.zone)
        day, now = there.weekday(), there.time()
        if self.start < self.end:
            return day in self.days and self.start <= now < self.end
        return (day in self.days and now >= self.start) or ((day - 1) % 7 in self.days and now < self.end)


def parse(words: str) -> TimeWindow:
    """Raise `ValueError` if *words* is not of the form above."""
    found = _FORM.fullmatch(words)
    if found is None:
        raise ValueError(f"not hours, as in “Mon-Fri 08:00-18:00 Europe/Paris”: {words!r}")
    first = DAYS.index(found["first"])
    last = DAYS.index(found["last"] or found["first"])
    days = frozenset((first + n) % 7 for n in range((last - first) % 7 + 1))
    if found["from"] == found["to"]:
        raise ValueError(f"ends when it begins: {words!r}")
    start, end = (time.fromisoformat(clock) for clock in (found["from"], found["to"].replace("24:00", "00:00")))
    try:
        return TimeWindow(days, start, end, ZoneInfo(found["zone"]))
    except (ZoneInfoNotFoundError, ValueError, OSError):
        raise ValueError(f"no such time zone: {found['zone']!r}") from None


def is_within(words: str, at_us: int) -> bool:
    return parse(words).contains(at_us)


def windows_open_between(every: Iterable[str], from_us: int, until_us: int) -> bool:
    """Whether all of them allow some moment from *from_us*, included, to *until_us*, not included: looked at by the minute."""
    hours = [parse(words) for words in every]
    return any(all(one.contains(at_us) for one in hours) for at_us in range(from_us, until_us, MINUTE_US))


def windows_overlap(one: str, other: str) -> bool:
    """Whether some moment of a week is allowed by both; in winter, for not all clocks change on the same day."""
    return windows_open_between((one, other), MONDAY_US, MONDAY_US + WEEK_US)
