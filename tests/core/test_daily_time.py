"""A daily time occurs once on every day, also when the clocks change."""

from datetime import UTC, datetime

import pytest
from pydantic import ValidationError

from bot.config.schema import WatchTable
from bot.core.times.daily_time import DailyTime
from bot.core.units import MINUTE_US, SECOND_US


@pytest.mark.parametrize(
    ("words", "day", "expected"),
    [
        ("08:00 Europe/Paris", "2026-03-29", ["28 07:00", "29 06:00", "30 06:00"]),
        ("02:30 Europe/Paris", "2026-03-29", ["28 01:30", "29 01:30", "30 00:30"]),
        ("02:30 Europe/Paris", "2026-10-25", ["24 00:30", "25 00:30", "26 01:30"]),
        ("0:00 Pacific/Auckland", "2026-01-01", ["31 11:00", "01 11:00", "02 11:00"]),
    ],
)
def test_occurrences_in_utc(words, day, expected):
    start_us = int(datetime.fromisoformat(f"{day}T00:00Z").timestamp()) * SECOND_US
    daily = DailyTime.parse(words)
    moments = sorted({daily.latest_us(start_us + minute * MINUTE_US) for minute in range(0, 48 * 60, 10)})
    assert [f"{datetime.fromtimestamp(at_us / SECOND_US, UTC):%d %H:%M}" for at_us in moments] == expected


@pytest.mark.parametrize("words", ["08:00", "24:00 UTC", "08:60 UTC", "08:00 Paris", "08:00 Europe", "08:00 /UTC"])
def test_config_rejects_an_invalid_time(words):
    with pytest.raises(ValidationError, match="daily_time"):
        WatchTable(daily_overview=words)
