"""Parse and format times: `yesterday`, `2h`, `la semaine dernière` or a date, from a fixed vocabulary."""

from __future__ import annotations

import re
import unicodedata
from calendar import monthrange
from collections.abc import Mapping
from dataclasses import dataclass
from datetime import UTC, date, datetime, time, timedelta, tzinfo
from difflib import get_close_matches
from typing import Literal

from bot.core.i18n import Text, UserError
from bot.core.names import truncate

PeriodUnit = Literal["week", "month", "year"]
NOW = frozenset({"now", "maintenant"})
DAYS: Mapping[str, int] = {
    **dict.fromkeys(("today", "aujourd'hui", "aujourdhui"), 0),
    **dict.fromkeys(("yesterday", "hier"), -1),
    **dict.fromkeys(("day before yesterday", "the day before yesterday", "avant-hier", "avant hier"), -2),
    **dict.fromkeys(("tomorrow", "demain"), 1),
}
PERIODS: Mapping[str, tuple[PeriodUnit, int]] = {
    **dict.fromkeys(("this week", "cette semaine"), ("week", 0)),
    **dict.fromkeys(
        ("last week", "la semaine derniere", "semaine derniere", "la semaine passee", "semaine passee"), ("week", 1)
    ),
    **dict.fromkeys(("this month", "ce mois", "ce mois-ci"), ("month", 0)),
    **dict.fromkeys(("last month", "le mois dernier", "mois dernier", "le mois passe", "mois passe"), ("month", 1)),
    **dict.fromkeys(("this year", "cette annee"), ("year", 0)),
    **dict.fromkeys(
        ("last year", "l'annee derniere", "annee derniere", "l'an dernier", "l'an passe", "l'annee passee"), ("year", 1)
    ),
}
WEEKDAYS: Mapping[str, int] = {
    name: number
    for names in (
        ("monday", "tuesday", "wednesday", "thursday", "friday", "saturday", "sunday"),
        ("mon", "tue", "wed", "thu", "fri", "sat", "sun"),
        ("lundi", "mardi", "mercredi", "jeudi", "vendredi", "samedi", "dimanche"),
    )
    for number, name in enumerate(names)
}
_MONTHS = (
    "january february march april may june july august september october november december",
    "jan feb mar apr may jun jul aug sep oct nov dec",
    "janvier fevrier mars avril mai juin juillet aout septembre octobre novembre decembre",
    "janv fevr mars avr mai juin juil aout sept oct nov dec",
)
MONTHS: Mapping[str, int] = {name: n for names in _MONTHS for n, name in enumerate(names.split(), start=1)}
UNITS: Mapping[str, str] = {
    **dict.fromkeys(("s", "sec", "second", "seconds", "seconde", "secondes"), "seconds"),
    **dict.fromkeys(("m", "min", "mn", "minute", "minutes"), "minutes"),
    **dict.fromkeys(("h", "hr", "hour", "hours", "heure", "heures"), "hours"),
    **dict.fromkeys(("d", "day", "days", "j", "jour", "jours"), "days"),
    **dict.fromkeys(("w", "week", "weeks", "sem", "semaine", "semaines"), "weeks"),
    **dict.fromkeys(("month", "months", "mois"), "months"),
    **dict.fromkeys(("y", "year", "years", "an", "ans", "annee", "annees"), "years"),
}
_ONE = frozenset({"a", "an", "un", "une"})
AGO = re.compile(
    r"(?:il y a |the last |last |past |depuis |les |la |le )?(?P<count>\d{1,9}|an?|une?)"
    rf" ?(?:derni\w+ )?(?P<unit>{'|'.join(sorted(UNITS, key=len, reverse=True))})(?: ago)?"
)


@dataclass(frozen=True)
class RelativeTime:
    """An amount of time before now, with calendar months and years. `typed` is the original text."""

    count: int
    unit: str
    typed: str = ""

    @classmethod
    def of(cls, found: re.Match[str]) -> RelativeTime:
        """Build from a match of `AGO`."""
        count = 1 if found["count"] in _ONE else int(found["count"])
        return cls(count, UNITS[found["unit"]], found[0])

    def before(self, now: datetime) -> datetime:
        """Subtract from `now`. Raise `OverflowError` or `ValueError` if the result is before year 1."""
        if self.unit not in {"months", "years"}:
            return now - timedelta(**{self.unit: self.count})
        months = now.year * 12 + now.month - 1 - self.count * (12 if self.unit == "years" else 1)
        year, month = months // 12, months % 12 + 1
        return now.replace(year=year, month=month, day=min(now.day, monthrange(year, month)[1]))


def calendar_words() -> list[str]:
    """Return the fixed phrases to offer as spelling suggestions."""
    return [*NOW, *DAYS, *PERIODS, *(name for name in WEEKDAYS if len(name) > 3)]


TIMESTAMP_PATTERN = re.compile(r"\b\d{4}-\d\d-\d\d \d\d:\d\d:\d\d UTC\b", re.ASCII)
_TIMESTAMP_FORMAT = "%Y-%m-%d %H:%M:%S UTC"
MAX_TIME_US = 2**63 - 1  # the largest database integer
_TIME = r"(?P<hour>\d{1,2})(?::|h)(?P<minute>\d{2})(?::(?P<second>\d{2})(?:[.,]\d{1,6})?)?"
_ZONE = r"(?P<zone>z|[+-]\d{2}:?\d{2})?"
_AT_END = re.compile(rf"(?:^|(?P<glue>t|(?<=\d)t|\s+(?:at |a )?)){_TIME}{_ZONE}$")
_TWELVE_HOUR = re.compile(r"(?<![\d:])(?P<hour>1[0-2]|0?[1-9])(?P<minute>:\d\d)? ?(?P<half>[ap])m$")
_HOUR_ONLY = re.compile(r"(?<= )(\d{1,2})h$")  # `demain 2h`. Alone, `2h` could also be a delay
_DURATION = re.compile(r"(?P<count>\d{1,6}) ?(?P<unit>[a-z]+)")
_DELAY = re.compile(r"(?:in |dans |\+)(.+)")
_TONIGHT = frozenset({"tonight", "ce soir", "cette nuit"})
_ISO = re.compile(r"(?P<year>\d{4})-(?P<month>\d{1,2})-(?P<day>\d{1,2})")
_EUROPEAN = re.compile(r"(?P<day>\d{1,2})[/.](?P<month>\d{1,2})(?:[/.](?P<year>\d{4}))?")
_NAMED = re.compile(
    r"(?:le |the )?(?P<day>\d{1,2})(?:st|nd|rd|th|er)? (?:of )?(?P<name>[a-z]+)\.?(?: (?P<year>\d{4}))?"
)
_NAMED_FIRST = re.compile(r"(?P<name>[a-z]+)\.? (?P<day>\d{1,2})(?:st|nd|rd|th)?(?:,? (?P<year>\d{4}))?")

_ASCII_EQUIVALENTS = str.maketrans({"\N{RIGHT SINGLE QUOTATION MARK}": "'", "\u0153": "oe", "\u00e6": "ae"})


@dataclass(frozen=True)
class TimeRange:
    """The interval [start_us, end_us) in Unix microseconds. For an instant, both are equal."""

    start_us: int
    end_us: int


@dataclass(frozen=True)
class Calendar:
    """The reference for relative times: the naive local time `now` in `zone` (None for the system's zone)."""

    now: datetime
    zone: tzinfo | None = None

    @classmethod
    def at(cls, now_us: int, zone: tzinfo | None = None) -> Calendar:
        return cls(local_time(now_us, zone), zone)

    def to_us(self, wall: datetime) -> int:
        """Convert a local time to Unix microseconds, clamped to the range from 0 to `MAX_TIME_US`."""
        try:
            return max(0, int((wall if wall.tzinfo else wall.replace(tzinfo=self.zone)).timestamp() * 1_000_000))
        except (ValueError, OverflowError):
            return 0 if wall.year == 1 else MAX_TIME_US


def local_time(at_us: int, zone: tzinfo | None) -> datetime:
    """Return the naive local time in `zone`."""
    return datetime.fromtimestamp(at_us / 1_000_000, UTC).astimezone(zone).replace(tzinfo=None)


def format_timestamp(at_us: int) -> str:
    """Format a time in UTC for messages. The Slack views convert this form to each reader's time zone."""
    return datetime.fromtimestamp(at_us // 1_000_000, UTC).strftime(_TIMESTAMP_FORMAT)


def parse_timestamp(words: str) -> int | None:
    """Parse the output of `format_timestamp`; return None if it is not a valid time."""
    try:
        return int(datetime.strptime(words, _TIMESTAMP_FORMAT).replace(tzinfo=UTC).timestamp()) * 1_000_000
    except ValueError:
        return None


def format_iso_utc(at_us: int) -> str:
    """Format a time to the second, so that `parse_time_range` reads it identically in every zone."""
    try:
        return datetime.fromtimestamp(at_us // 1_000_000, UTC).strftime("%Y-%m-%dT%H:%M:%SZ")
    except (ValueError, OverflowError, OSError):
        return "9999-12-31"


def fold(words: str) -> str:
    """Normalize accents, case and whitespace: “La semaine dernière” becomes `la semaine derniere`."""
    plain = unicodedata.normalize("NFKD", words.translate(_ASCII_EQUIVALENTS))
    return " ".join("".join(c for c in plain if not unicodedata.combining(c)).lower().split())


def parse_time_range(words: str, calendar: Calendar) -> TimeRange:
    """Parse a time expression, or raise `UserError` with the closest known phrase."""
    normalized = fold(words)
    for parser in (_parse_instant, _parse_period, _parse_day):
        found = parser(normalized, calendar)
        if found is not None:
            return found
    raise UserError(_unknown_time_message(words, normalized))


def parse_duration_s(words: str) -> int | None:
    """Parse a duration of up to days, such as `10m` or `2 hours`; return None if the text is not one."""
    found = _DURATION.fullmatch(fold(words))
    if found is None or UNITS.get(found["unit"]) not in {"seconds", "minutes", "hours", "days"}:
        return None
    return int(timedelta(**{UNITS[found["unit"]]: int(found["count"])}).total_seconds())


def parse_future_time(words: str, now_us: int, zone: tzinfo, after_us: int | None = None) -> int:
    """Parse an instant such as `02:00`, `tonight 2am`, `sat 22:30`, `in 2h` or `2026-11-25T02:00+01:00`.

    A time of day or a weekday means its first occurrence after `after_us`, by default now. Other forms may be past.

    Raises:
        UserError: The text is no instant, or a change of daylight saving time skips or repeats it.
    """
    normalized = fold(words)
    if normalized in NOW:
        return now_us
    if (delay := _DELAY.fullmatch(normalized)) and (seconds := parse_duration_s(delay[1])) is not None:
        return now_us + seconds * 1_000_000
    first, _, last = normalized.rpartition(" ")
    if last in {*DAYS, *WEEKDAYS, *_TONIGHT}:
        normalized = f"{last} {first}"
    normalized = _HOUR_ONLY.sub(r"\1:00", _TWELVE_HOUR.sub(_to_24_hours, normalized))
    timed = _AT_END.search(normalized)
    if timed is None:
        raise UserError(NO_FUTURE_TIME.format(word=truncate(words)))
    clock, offset = _parse_time(timed), _parse_zone(timed["zone"])
    now, after = (local_time(at_us, offset or zone) for at_us in (now_us, after_us or now_us))
    day = _future_date(normalized[: timed.start()].strip(), clock, now, after)
    if day is None:
        raise UserError(NO_FUTURE_TIME.format(word=truncate(words)))
    wall = datetime.combine(day, clock, offset or zone)
    _require_unambiguous(wall)
    return Calendar(now, zone).to_us(wall)


def _to_24_hours(found: re.Match[str]) -> str:
    return f"{int(found['hour']) % 12 + (12 if found['half'] == 'p' else 0)}{found['minute'] or ':00'}"


def _future_date(day: str, clock: time, now: datetime, after: datetime) -> date | None:
    if day in _TONIGHT:
        return now.date() + timedelta(days=clock.hour < 12 and clock <= now.time())
    if not day or day in WEEKDAYS:
        ahead = (WEEKDAYS[day] - after.weekday()) % 7 if day else 0
        is_over = ahead == 0 and clock <= after.time()
        return after.date() + timedelta(days=(7 if day else 1) if is_over else ahead)
    # A date without a year is read as its latest occurrence, so look back from half a year ahead.
    is_relative = day in DAYS or day.removeprefix("last ").removesuffix(" dernier") in WEEKDAYS
    return _parse_date(day, now if is_relative else now + timedelta(days=182))


def _require_unambiguous(wall: datetime) -> None:
    first, second = wall.utcoffset(), wall.replace(fold=1).utcoffset()
    if first is not None and second is not None and first != second:
        one, other = (wall.replace(fold=fold).isoformat(timespec="minutes") for fold in (0, 1))
        text = TIME_SKIPPED if first < second else TIME_REPEATED
        raise UserError(text.format(time=f"{wall:%Y-%m-%d %H:%M}", zone=str(wall.tzinfo), one=one, other=other))


def _parse_instant(normalized: str, calendar: Calendar) -> TimeRange | None:
    if normalized in NOW:
        return _instant_range(calendar, calendar.now)
    ago = AGO.fullmatch(normalized)
    if ago:
        return _instant_range(calendar, _resolve_relative(calendar, RelativeTime.of(ago)))
    timed = _AT_END.search(normalized)
    if timed is None:
        return None
    day = normalized[: timed.start()].strip()
    on = _parse_date(day, calendar.now) if day else calendar.now.date()
    if on is None:
        raise UserError(_unknown_time_message(day, day))
    return _instant_range(calendar, datetime.combine(on, _parse_time(timed), _parse_zone(timed["zone"])))


def _parse_period(normalized: str, calendar: Calendar) -> TimeRange | None:
    if normalized not in PERIODS:
        return None
    length, back = PERIODS[normalized]
    start = _period_start(calendar.now.date(), length, back)
    return _day_range(calendar, start, _period_start(start, length, -1))


def _parse_day(normalized: str, calendar: Calendar) -> TimeRange | None:
    day = _parse_date(normalized, calendar.now)
    return None if day is None else _day_range(calendar, day, _add_days(day, 1))


def _parse_date(normalized: str, now: datetime) -> date | None:
    """Parse a date, or return None if the text is not one. Raise `UserError` for an impossible date."""
    if normalized in DAYS:
        return now.date() + timedelta(days=DAYS[normalized])
    name = normalized.removeprefix("last ").removesuffix(" dernier")
    if name in WEEKDAYS:
        back = (now.weekday() - WEEKDAYS[name]) % 7
        return now.date() - timedelta(days=back or (7 if name != normalized else 0))
    for form in (_ISO, _EUROPEAN, _NAMED, _NAMED_FIRST):
        found = form.fullmatch(normalized)
        if found and ("name" not in found.groupdict() or found["name"] in MONTHS):
            return _calendar_day(found, now, normalized)
    return None


def _calendar_day(found: re.Match[str], now: datetime, normalized: str) -> date:
    """Build a date from a match. Without a year, use its most recent occurrence."""
    month = MONTHS[found["name"]] if "name" in found.groupdict() else int(found["month"])
    try:
        if found["year"]:
            return date(int(found["year"]), month, int(found["day"]))
        this = date(now.year, month, int(found["day"]))
        return this if this <= now.date() else this.replace(year=now.year - 1)
    except ValueError:
        raise UserError(NO_SUCH_DAY.format(word=truncate(normalized))) from None


def _parse_time(found: re.Match[str]) -> time:
    try:
        return time(int(found["hour"]), int(found["minute"]), int(found["second"] or 0))
    except ValueError:
        raise UserError(NO_SUCH_TIME.format(word=found[0].strip())) from None


def _parse_zone(word: str | None) -> tzinfo | None:
    if not word:
        return None
    if word == "z":
        return UTC
    try:
        return datetime.strptime(word, "%z").tzinfo
    except ValueError:
        raise UserError(NO_SUCH_TIME.format(word=word)) from None


def _resolve_relative(calendar: Calendar, ago: RelativeTime) -> datetime:
    """Return the time that long ago, or raise `UserError` if it is out of range."""
    # Units up to hours are elapsed time, even across a DST change. Days and longer follow the calendar.
    is_short = ago.unit in {"hours", "minutes", "seconds"}
    try:
        return ago.before(calendar.now.replace(tzinfo=calendar.zone).astimezone(UTC) if is_short else calendar.now)
    except (OverflowError, ValueError):
        raise UserError(TOO_LONG_AGO.format(word=truncate(ago.typed))) from None


def _period_start(day: date, length: PeriodUnit, back: int) -> date:
    """Return the first day of the period that is `back` periods before the one containing `day`."""
    match length:
        case "week":
            return day - timedelta(days=day.weekday() + 7 * back)
        case "month":
            months = day.year * 12 + day.month - 1 - back
            return date(months // 12, months % 12 + 1, 1)
        case "year":
            return date(day.year - back, 1, 1)


def _add_days(day: date, days: int) -> date:
    return day + timedelta(days=days) if day < date.max else day


def _instant_range(calendar: Calendar, wall: datetime) -> TimeRange:
    us = calendar.to_us(wall)
    return TimeRange(us, us)


def _day_range(calendar: Calendar, first: date, after: date) -> TimeRange:
    if after == first:  # date.max has no next day
        return TimeRange(MAX_TIME_US, MAX_TIME_US)
    return TimeRange(*(calendar.to_us(datetime.combine(day, time())) for day in (first, after)))


def _unknown_time_message(words: str, normalized: str) -> Text:
    near = get_close_matches(normalized, calendar_words(), n=1, cutoff=0.6)
    hint = DID_YOU_MEAN.format(near=near[0]) if near else EXAMPLES
    return NO_TIME.format(word=truncate(words), hint=hint)


NO_TIME = Text("“{word}” is not a recognized date or time. {hint}")
DID_YOU_MEAN = Text("Did you mean “{near}”?")
EXAMPLES = Text("Examples: yesterday, 2h, last week, monday 9:00, 2026-11-25, 2026-11-25 14:30")
NO_SUCH_DAY = Text("“{word}” is not a valid date. Use year-month-day, as in 2026-11-25, or day/month/year.")
NO_SUCH_TIME = Text("“{word}” is not a valid time. Use hours:minutes, as in 14:30.")
TOO_LONG_AGO = Text("“{word}” is too far in the past. Use a date such as 2026-11-25.")
NO_FUTURE_TIME = Text(
    "“{word}” is not a recognized time. Examples: 02:00, tonight 2am, saturday 22:30, in 2h, 2026-11-25T02:00+01:00"
)
TIME_SKIPPED = Text(
    "{time} does not exist in {zone}, because the clocks go forward. Choose another time, or add an offset: "
    "{other} or {one}"
)
TIME_REPEATED = Text(
    "{time} occurs twice in {zone}, because the clocks go back. Choose another time, or add an offset: {one} or {other}"
)
