"""Sort the words of `history` that have no filter name into a VMID, a name and a period."""

from __future__ import annotations

import re
from collections.abc import Collection, Iterator, Sequence
from dataclasses import dataclass

from bot.commands.syntax.audit_filters import FILTER_ALIASES
from bot.core.i18n import Text, UserError
from bot.core.names import NodeName
from bot.core.times.parsing import AmbiguousMonthError, Calendar, TimeRange, normalize_words, parse_time_range
from bot.services.audit.args import Filter

# As in `history of vm 130` and `historique du conteneur 200`.
_GUEST_WORDS = frozenset(
    {"vm", "ct", "guest", "vmid", "container", "conteneur", "invite", "of", "for", "de", "du", "pour", "la", "le"}
)
_YEAR = re.compile(r"20[0-9]{2}")
_FIRST_VMID = 100  # `pve-vmid` in JSONSchema.pm
_MAX_TIME_WORDS = 8


@dataclass(frozen=True)
class BareWords:
    """`names` are nodes or clusters, and `period` holds the `since:` and `until:` filters that a time stands for."""

    guests: tuple[str, ...]
    names: tuple[str, ...]
    period: tuple[Filter, ...]


def sort_words(words: Sequence[str], known: Collection[str], calendar: Calendar) -> BareWords:
    """Sort the words. A `known` name is never a time. Raise `UserError` for a word that is none of the three."""
    rest, period = list(words), list[Filter]()
    while time_run := _find_time(rest, known, calendar):
        start, end, span = time_run
        typed, bound = (
            " ".join(rest[start:end]),
            FILTER_ALIASES.get(normalize_words(rest[start - 1])) if start else None,
        )
        if bound in {"since", "until"}:
            start, bounds = start - 1, [bound]
        else:
            has_ended = span.start_us < span.end_us <= calendar.to_us(calendar.now)
            bounds = ["since", "until"] if has_ended else ["since"]
        period += [Filter(f"{name}:{typed}") for name in bounds]
        del rest[start:end]
    guests = tuple(dict.fromkeys(word for word in rest if word.isdecimal()))
    names = [word for word in rest if word not in guests]
    names = [word for word in names if word in known or not (guests and normalize_words(word) in _GUEST_WORDS)]
    for name in names:
        _require_name(name, calendar)
    if small := [word for word in guests if int(word) < _FIRST_VMID]:
        raise UserError(_NOT_A_VMID.format(word=small[0]))
    return BareWords(guests, tuple(names), tuple(period))


def _require_name(word: str, calendar: Calendar) -> None:
    if word[0].isdecimal():
        try:
            NodeName(word)
        except UserError:
            parse_time_range(word, calendar)  # raises with the cause
    NodeName(word)


def _find_time(words: Sequence[str], known: Collection[str], calendar: Calendar) -> tuple[int, int, TimeRange] | None:
    """Return the longest run of words that is a time."""
    for start, end in _runs(words):
        run = words[start:end]
        ends_with_vmid = run[-1].isdecimal() and int(run[-1]) >= _FIRST_VMID and not _YEAR.fullmatch(run[-1])
        if ends_with_vmid or "".join(run).isdecimal() or any(word in known for word in run):
            continue
        try:
            return start, end, parse_time_range(" ".join(run), calendar)
        except AmbiguousMonthError:
            raise
        except UserError:
            continue
    return None


def _runs(words: Sequence[str]) -> Iterator[tuple[int, int]]:
    for length in range(min(len(words), _MAX_TIME_WORDS), 0, -1):
        yield from ((start, start + length) for start in range(len(words) - length + 1))


_NOT_A_VMID = Text("“{word}” is not a VMID: they start at 100. For a period, add a unit, as in 7d.")
