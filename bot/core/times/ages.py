"""Say how long ago something happened, as for a backup or a replica."""

from __future__ import annotations

from bot.core.i18n import Text
from bot.core.times.clock_times import as_age

_HOUR_S, _DAY_S = 3600, 86_400


def format_age(age_s: int) -> Text:
    return as_age(_in_largest_unit(age_s), max(0, age_s))


def _in_largest_unit(age_s: int) -> Text:
    if age_s >= 2 * _DAY_S:
        return DAYS_AGO.format(n=age_s // _DAY_S)
    return HOURS_AGO.format(n=age_s // _HOUR_S) if age_s >= 2 * _HOUR_S else MINUTES_AGO.format(n=max(0, age_s) // 60)


DAYS_AGO = Text("{n} days ago")
HOURS_AGO = Text("{n} h ago")
MINUTES_AGO = Text("{n} min ago")
