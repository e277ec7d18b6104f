"""Merge the nodes' journals into one page that fits a phone."""

from __future__ import annotations

import heapq
from collections import Counter
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass

from bot.actions.logs.journal import Journal, Message
from bot.core.names import NodeName

TEXT_MAX = 600
_COLUMNS = 40  # of a code block on a phone
_ROWS = 32


@dataclass
class Line:
    """A message and its repeats on the page. `at_us` is the newest, and `first_us` the oldest."""

    node: NodeName
    message: Message
    at_us: int
    first_us: int
    count: int = 0


@dataclass(frozen=True)
class Page:
    """The lines of a reply, newest first.

    Attributes:
        cursor: Where the next page starts, if there is one.
        unread_us: Where the search ended, if a node's limit ended it before the page was full.
    """

    lines: tuple[Line, ...]
    cursor: str = ""
    unread_us: int | None = None


def build_page(
    journals: Mapping[NodeName, Journal], is_wanted: Callable[[Message], bool], shown: Mapping[int, int]
) -> Page:
    """Fill a page. `shown` counts, by time, the lines to skip because earlier pages had them.

    The page ends where any node's read ended: older lines of the others would suggest that this node logged nothing.
    """
    streams = [_entries(node, journals[node], is_wanted) for node in sorted(journals)]
    lines: dict[tuple[NodeName, Message], Line] = {}
    passed: Counter[int] = Counter()
    rows = 0
    for at_us, node, message in heapq.merge(*streams, key=lambda entry: -entry[0]):
        cursor = f"{at_us}.{passed[at_us]}"
        if message is None:
            return Page(tuple(lines.values()), cursor, at_us)
        passed[at_us] += 1
        if passed[at_us] <= shown.get(at_us, 0):
            continue
        if (node, message) not in lines:
            if rows >= _ROWS:
                return Page(tuple(lines.values()), cursor)
            rows += 1 + len(f"00:00:00 {node} {message.program}: {message.text[:TEXT_MAX]}") // _COLUMNS
            lines[node, message] = Line(node, message, at_us, at_us)
        line = lines[node, message]
        line.first_us = at_us
        line.count += 1
    return Page(tuple(lines.values()))


def _entries(
    node: NodeName, journal: Journal, is_wanted: Callable[[Message], bool]
) -> Iterator[tuple[int, NodeName, Message | None]]:
    for at_us, message in journal.entries:
        if is_wanted(message):
            yield at_us, node, message
    if journal.unread_us is not None:
        yield journal.unread_us, node, None
