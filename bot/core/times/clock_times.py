"""Turn ages into clock times, for a message that is read long after it was written."""

from dataclasses import replace

from bot.core.action import Finding
from bot.core.i18n import Text
from bot.core.times.parsing import format_timestamp
from bot.core.units import SECOND_US

_AGE_KEY = "stated_age_s"


def as_age(text: Text, age_s: int) -> Text:
    """Mark a text such as "2 min ago" for `with_clock_times`."""
    return text.format(**{_AGE_KEY: age_s})


def with_clock_times(text: Text, now_us: int) -> Text:
    """Replace the ages in a text, at any depth."""
    age_s = text.values.get(_AGE_KEY)
    if isinstance(age_s, int):
        return _ON.format(timestamp=format_timestamp(now_us - age_s * SECOND_US))
    parts = {name: with_clock_times(part, now_us) for name, part in text.values.items() if isinstance(part, Text)}
    return text.format(**parts) if parts else text


def date_finding(finding: Finding, now_us: int) -> Finding:
    fix = finding.fix and with_clock_times(finding.fix, now_us)
    return replace(finding, text=with_clock_times(finding.text, now_us), fix=fix)


_ON = Text("on {timestamp}")
