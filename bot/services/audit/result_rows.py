"""Show the facts that a run's last event records. No I/O."""

from collections.abc import Iterable

from bot.core.action import Cell
from bot.core.events import EventType
from bot.core.i18n import Text, join_texts, verbatim
from bot.core.result_facts import read_facts
from bot.ledger.entries import Entry

_MAX_SUMMARY_LINES = 12


def event_rows(entry: Entry) -> list[tuple[Text, Cell]]:
    """Return all facts of one event, as a labelled row."""
    facts = read_facts(entry.detail)
    if facts is None:
        return []
    return _as_rows(facts.lines, _NOT_RECORDED.format(n=facts.omitted) if facts.omitted else None)


def request_rows(newest_first: Iterable[Entry]) -> list[tuple[Text, Cell]]:
    """Return the first facts of a request's last run, and say which event has the others."""
    for entry in newest_first:
        if entry.kind == EventType.RUN_CLAIMED:  # any earlier facts are those of a loss, and outdated
            break
        facts = read_facts(entry.detail)
        if facts is None:
            continue
        if len(facts.lines) <= _MAX_SUMMARY_LINES:
            return event_rows(entry)
        rest = _MORE.format(n=len(facts.lines) - _MAX_SUMMARY_LINES, seq=entry.seq)
        return _as_rows(facts.lines[:_MAX_SUMMARY_LINES], rest)
    return []


def _as_rows(lines: Iterable[Text], remark: Text | None) -> list[tuple[Text, Cell]]:
    items = [join_texts((verbatim("•"), line), " ") for line in lines]
    if remark:
        items.append(remark)
    return [(_OBSERVED, join_texts((verbatim(""), *items), "\n"))]


_OBSERVED = Text("Observed after the run")
_MORE = Text("{n} more in event {seq}")
_NOT_RECORDED = Text("{n} more {n:line was|lines were} not recorded: the result was too long")
