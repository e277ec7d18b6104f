"""The forms of a length of time, at the boundaries between their units."""

import pytest

from bot.core.times.spans import format_duration, format_elapsed, format_exact, format_rough


@pytest.mark.parametrize(
    ("seconds", "exact", "rough", "duration", "elapsed"),
    [
        (0, "0 s", "0 min", "0 min", "0 s"),
        (90, "90 s", "1 min", "1 min", "1 min 30 s"),
        (3600, "1 h", "60 min", "1 h 0 min", "1 h 0 min"),
        (7140, "119 min", "119 min", "1 h 59 min", "1 h 59 min"),
        (86_400, "24 h", "24 h", "1 d 0 h", "1 d 0 h"),
        (180_000, "50 h", "2 days", "2 d 2 h", "2 d 2 h"),
    ],
)
def test_forms(seconds, exact, rough, duration, elapsed):
    texts = format_exact(seconds), format_rough(seconds), format_duration(seconds), format_elapsed(seconds * 10**6)
    assert [text.render("en") for text in texts] == [exact, rough, duration, elapsed]
