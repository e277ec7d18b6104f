"""Aggregate event counts by person, action and time for the activity chart. No I/O."""

from bisect import bisect_right
from collections import Counter
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from datetime import datetime, timedelta
from enum import Enum

from bot.approvals.repository import BOT
from bot.core.i18n import Text, format_date, format_date_range, literal, per_language, verbatim
from bot.core.times.parsing import local_time
from bot.ledger.query import ActivityKey
from bot.services.audit.listing import DisplayContext

MAX_PEOPLE, MAX_ACTIONS = 5, 7  # each gets its own color or bar
CountMatrix = list[list[int]]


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


@dataclass(frozen=True)
class ChartGroup:
    """People or actions counted as one series. `is_rest` marks the "others" group."""

    name: Text
    members: frozenset[str]
    is_rest: bool = False


@dataclass(frozen=True)
class Chart:
    """The data of an activity chart.

    Attributes:
        people: The people, most active first.
        what: The actions, most frequent first.
        by_slot: Counts with a row per time bucket and a column per person.
        by_what: Counts with a row per action and a column per person.
    """

    title: Text
    span: Text
    people: tuple[ChartGroup, ...]
    what: tuple[ChartGroup, ...]
    slots: TimeBuckets
    by_slot: CountMatrix
    by_what: CountMatrix


def build_chart(deeds: Mapping[ActivityKey, int], reader: DisplayContext, first_us: int, last_us: int) -> Chart:
    """Build a chart from non-empty counts within the time range. They are either all users' or all the bot's."""
    local = {at_us: local_time(at_us, reader.zone) for at_us in {first_us, last_us, *(key.from_us for key in deeds)}}
    # When clocks go back, the last local time may not be the greatest.
    first, last = local[first_us], max(local.values())
    people = _groups(_totals((key.name or key.actor, count) for key, count in deeds.items()), MAX_PEOPLE)
    slots = TimeBuckets.between(first, last)
    what = _groups(_totals((key.what, count) for key, count in deeds.items()), MAX_ACTIONS)
    person_of, what_of = _group_indexes(people), _group_indexes(what)
    # A count's quarter-hour may start before the chart does.
    slot_of = {at_us: bisect_right(slots.starts, max(first, at)) - 1 for at_us, at in local.items()}
    by_slot, by_what = [[0] * len(people) for _ in slots.starts], [[0] * len(people) for _ in what]
    for key, count in deeds.items():
        person = person_of[key.name or key.actor]
        by_slot[slot_of[key.from_us]][person] += count
        by_what[what_of[key.what]][person] += count
    return Chart(_title(deeds, people), format_range(first, last), people, what, slots, by_slot, by_what)


def _title(activity: Mapping[ActivityKey, int], people: tuple[ChartGroup, ...]) -> Text:
    events = EVENT_COUNT.format(n=sum(activity.values()))
    if any(key.actor == BOT for key in activity):
        return events
    persons = sum(len(group.members) for group in people)
    by = PEOPLE_COUNT.format(n=persons)
    return TITLE.format(events=events, people=by)


def _totals(counts: Iterable[tuple[str, int]]) -> Counter[str]:
    totals: Counter[str] = Counter()
    for name, count in counts:
        totals[name] += count
    return totals


def _groups(totals: Counter[str], most: int) -> tuple[ChartGroup, ...]:
    """Return at most `most` groups, combining the least frequent names in the last."""
    names = sorted(totals, key=lambda name: (-totals[name], name))
    single = names if len(names) <= most else names[: most - 1]
    rest = frozenset(names[len(single) :])
    others = (ChartGroup(OTHERS.format(count=len(rest)), rest, is_rest=True),) if rest else ()
    return (*(ChartGroup(verbatim(name), frozenset({name})) for name in single), *others)


def _group_indexes(groups: tuple[ChartGroup, ...]) -> dict[str, int]:
    return {member: number for number, group in enumerate(groups) for member in group.members}


EVENT_COUNT = Text("{n} {n:event|events}")
PEOPLE_COUNT = Text("{n} {n:person|people}")
TITLE = Text("{events}, {people}")
OTHERS = Text("{count} others")
