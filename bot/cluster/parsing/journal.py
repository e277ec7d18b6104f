"""The lines of a node's journal as `journalctl --output=json` prints them."""

from __future__ import annotations

import re
from dataclasses import dataclass

from bot.cluster.parsing.json_output import read_json
from bot.core.action import ParseError

_MAX_TIMESTAMP_US = 10**16  # in the year 2286; far beyond, no calendar has the day


@dataclass(frozen=True)
class LogLine:
    """One entry; *at_us* is the node's own clock, Unix time in microseconds."""

    at_us: int
    text: str


def parse_journal(text: str) -> tuple[LogLine, ...]:
    """As they stand there. Raise `Unreadable`, naming the line, for what is no entry."""
    numbered = enumerate(text.split("\n"), start=1)
    return tuple(_parse_entry(number, raw) for number, raw in numbered if raw.strip())


def lines_after(entries: tuple[LogLine, ...], marker: re.Pattern[str]) -> tuple[LogLine, ...]:
    """Return the entries after the last one that matches *marker*, or all if none does."""
    return entries[max((number for number, line in enumerate(entries, 1) if marker.search(line.text)), default=0) :]


def _parse_entry(number: int, raw: str) -> LogLine:
    entry = read_json(raw, first_line=number)
    try:
        return LogLine(_parse_timestamp(entry["__REALTIME_TIMESTAMP"]), _parse_message(entry["MESSAGE"]))
    except (ValueError, KeyError, TypeError, OverflowError) as error:
        raise ParseError(f"line {number}: {raw[:80]!r}") from error


def _parse_timestamp(value: str) -> int:
    at_us = int(value)
    if not 0 <= at_us < _MAX_TIMESTAMP_US:
        raise ValueError(at_us)
    return at_us


def _parse_message(value: object) -> str:
    """A list of bytes when it is not UTF-8, null when it is too long (journalctl(1), JSON)."""
    if isinstance(value, list):
        return bytes(value).decode(errors="replace").strip()
    return value.strip() if isinstance(value, str) else "…"
