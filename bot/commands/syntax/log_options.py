"""Find the values of the options of `logs` that may hold any character, or several words without quotes."""

from __future__ import annotations

import re
from collections.abc import Iterator
from datetime import UTC

from bot.commands.syntax import time_options
from bot.core import free_text
from bot.core.free_text import FreeTextSpan
from bot.core.i18n import UserError
from bot.core.times.parsing import Calendar, parse_time_range

_COMMAND = re.compile(r"\s*(?:/pve-cluster\s+)?(?:(?:--cluster[ =])?\w\S*\s+)?logs\s", re.IGNORECASE)
_WORD = (
    rf"(?!{free_text.DASH}|{free_text.DOUBLE_QUOTE}|{free_text.SINGLE_QUOTE})[^\s;|&$`]+"  # shell syntax needs quotes
)
_VALUE = "|".join((*free_text.QUOTED, _WORD))
_OPTION = re.compile(rf"(?<!\S){free_text.DASH}+(grep|unit|since|until)(?:=|\s+)({_VALUE})(?!\S)", re.IGNORECASE)
_ANY_DAY = Calendar.at(1_735_600_000_000_000, UTC)  # the end of a leap year, so every date has passed


def find_log_options(line: str) -> Iterator[FreeTextSpan]:
    if not _COMMAND.match(line):
        return
    for option in _OPTION.finditer(line):
        name = option[1].lower()
        value = free_text.unquote(option[2])
        if option[2].startswith(("\u00ab", "\u2039")):  # a French keyboard adds spaces inside guillemets
            value = value.strip()
        end = option.end()
        if name in {"since", "until"}:
            value, end = time_options.read_time_value(line, option.start(2), _is_time)
        yield FreeTextSpan((f"--{name}", value), value, option.start(), end)


def _is_time(words: str) -> bool:
    try:
        parse_time_range(words, _ANY_DAY)
    except UserError:
        return False
    return True
