"""The daily overview's count of the changes made outside the bot. It is no part of any verdict."""

import sys
from collections import Counter
from collections.abc import Sequence

from bot.core.action import Finding, Section, Severity
from bot.core.attachments import NavButton
from bot.core.i18n import Text, join_texts, verbatim
from bot.core.names import abbreviate
from bot.core.times.parsing import format_iso_utc
from bot.core.units import DAY_US, SECOND_US
from bot.ledger.outside_history import OutsideQuery
from bot.services.history.outside import OutsideHistory

OUTSIDE_COMMAND = "history --outside"


def count_outside_changes(history: OutsideHistory, clusters: Sequence[str], now_us: int) -> Section:
    """Count by the time of recording, so that a change which the watch found late is not missed."""
    query = OutsideQuery(clusters=frozenset(clusters), recorded_since_us=now_us - DAY_US)
    page, coverage = history.search(query, None, sys.maxsize, now_us)
    counts = Counter(row.cluster for row in page.rows)
    incomplete: set[str] = set()
    for lapse in coverage.lapses:
        if lapse.count:
            counts[lapse.cluster] += lapse.count
        else:
            incomplete.update([lapse.cluster] if lapse.cluster else clusters)

    text = _COUNT.format(n=counts.total()) if counts else _NONE.format(clusters=abbreviate(clusters))
    if counts and len(clusters) > 1:
        by_cluster = abbreviate([f"{name}: {count}" for name, count in counts.most_common()])
        text = join_texts((text, verbatim(f"({by_cluster})")), " ")
    if incomplete:
        text = join_texts((text, _INCOMPLETE.format(clusters=abbreviate(sorted(incomplete)))), ". ")
    starts_us = [now_us - DAY_US, *(row.position.at_us for row in page.rows)]
    starts_us += [lapse.since_us for lapse in coverage.lapses if lapse.count and lapse.since_us]
    buttons = _list_buttons({*counts, *incomplete}, min(starts_us))
    finding = Finding(Severity.NOTE, text.with_code(_COUNT.code))
    return Section(level=Severity.NOTE, title=text, findings=(finding,), buttons=buttons)


def _list_buttons(clusters: set[str], since_us: int) -> tuple[NavButton, ...]:
    line = f"{OUTSIDE_COMMAND} since:{format_iso_utc(since_us - since_us % SECOND_US)}"
    if len(clusters) == 1:
        line += f" --cluster {min(clusters)}"
    return (NavButton(_LIST, line),) if clusters else ()


_COUNT = Text(
    "{n} {n:change|changes} outside the bot {n:was|were} recorded in the last 24 hours", code="overview.outside-changes"
)
_NONE = Text("No change outside the bot was recorded on {clusters} in the last 24 hours")
_INCOMPLETE = Text("The record of {clusters} is incomplete")
_LIST = Text("Outside changes")
