"""Aggregate event counts by person, action and time for the activity chart. No I/O."""

from __future__ import annotations

from bisect import bisect_right
from collections import Counter
from collections.abc import Iterable, Mapping
from dataclasses import dataclass

from bot.approvals.repository import BOT
from bot.core.i18n import Text, verbatim
from bot.core.times.parsing import local_time
from bot.ledger.query import ActivityKey
from bot.services.audit.listing import DisplayContext
from bot.services.audit.time_buckets import TimeBuckets, format_range

MAX_PEOPLE, MAX_ACTIONS = 5, 7  # each gets its own color or bar
CountMatrix = list[list[int]]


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
    people = _groups(_totals((reader.name(key.actor), count) for key, count in deeds.items()), MAX_PEOPLE)
    slots = TimeBuckets.between(first, last)
    what = _groups(_totals((key.what, count) for key, count in deeds.items()), MAX_ACTIONS)
    person_of, what_of = _group_indexes(people), _group_indexes(what)
    # A count's quarter-hour may start before the chart does.
    slot_of = {at_us: bisect_right(slots.starts, max(first, at)) - 1 for at_us, at in local.items()}
    by_slot, by_what = [[0] * len(people) for _ in slots.starts], [[0] * len(people) for _ in what]
    for key, count in deeds.items():
        person = person_of[reader.name(key.actor)]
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
