"""Divide a time range into hours, days, weeks or months to fit a chart. No I/O."""

from __future__ import annotations

from dataclasses import dataclass
from datetime import datetime, timedelta
from enum import Enum

from bot.core.i18n import Text, format_date, format_date_range, literal, per_language


class BucketSize(Enum):
    """A calendar unit. Its value is the longest range for which it is used."""

    HOUR = timedelta(days=2)
    DAY = timedelta(days=62)
    WEEK = timedelta(days=366)
    MONTH = timedelta.max

    def start_of(self, at: datetime) -> datetime:
        """Return the start of the bucket that contains `at`."""
        if self is BucketSize.HOUR:
            return at.replace(minute=0, second=0, microsecond=0)
        day = at.replace(hour=0, minute=0, second=0, microsecond=0)
        if self is BucketSize.MONTH:
            return day.replace(day=1)
        return day - timedelta(days=day.weekday()) if self is BucketSize.WEEK else day

    def next_start(self, begun: datetime) -> datetime:
        """Return the start of the following bucket."""
        longest = {
            BucketSize.HOUR: timedelta(hours=1),
            BucketSize.DAY: timedelta(days=1),
            BucketSize.WEEK: timedelta(days=7),
        }
        return self.start_of(begun + longest.get(self, timedelta(days=31)))

    def label(self, begun: datetime) -> Text:
        if self is BucketSize.HOUR and begun.hour:
            return literal(en=f"{begun.hour}:00", fr=f"{begun.hour} h")
        parts = "yMMM" if self is BucketSize.MONTH else "MMMd"
        return per_language(lambda language: format_date(begun, parts, language))


@dataclass(frozen=True)
class TimeBuckets:
    """Consecutive buckets of one size. `starts` are naive local times."""

    part: BucketSize
    starts: tuple[datetime, ...]

    @classmethod
    def between(cls, first: datetime, last: datetime) -> TimeBuckets:
        """Return the buckets that cover the range."""
        part = next(part for part in BucketSize if last - first <= part.value)
        starts = [part.start_of(first)]
        while (after := part.next_start(starts[-1])) <= last:
            starts.append(after)
        return cls(part, tuple(starts))

    @property
    def names(self) -> tuple[Text, ...]:
        return tuple(map(self.part.label, self.starts))


def format_range(first: datetime, last: datetime) -> Text:
    return per_language(lambda language: format_date_range(first, last, language))
