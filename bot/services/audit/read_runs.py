"""Fold consecutive reads, or changes outside the bot, into one row of `audit`, so that requests stay on the page."""

from collections.abc import Sequence
from dataclasses import replace
from itertools import chain, groupby, pairwise

from bot.core.action import Severity
from bot.core.events import EventType
from bot.ledger.outside import GapCause
from bot.ledger.query import AuditQuery, Entry, LedgerReader, Page

EventRun = tuple[Entry, ...]
"""The events of one row, newest first. Only reads, or one cluster's outside changes, share a row."""

_EVENT_LIMITS = (40, 400)  # the second applies if the first does not fill the page
_REPORT_OUTCOMES = frozenset(Severity)
_ACTING_COMMANDS = frozenset({"ack", "snooze", "requests"})  # these answer with a report even when they act


def fetch_folded_page(
    records: LedgerReader, query: AuditQuery, *, before: int | None, after: int | None, rows: int
) -> tuple[Page, list[EventRun]]:
    """Return a page whose events fill at most that many rows, and the events of each row."""
    for limit in _EVENT_LIMITS:
        page = records.page(query, before=before, after=after, limit=limit)
        runs = _fold(page.entries)
        if len(runs) > rows or len(page.entries) < limit:
            break
    if len(runs) <= rows:
        return page, runs
    if after is None:
        runs = runs[:rows]
        page = replace(page, older=runs[-1][-1].seq, looked_back_us=None)
    else:
        runs = runs[-rows:]
        page = replace(page, newer=runs[0][0].seq)
    return replace(page, entries=tuple(chain.from_iterable(runs))), runs


def _fold(entries: Sequence[Entry]) -> list[EventRun]:
    reads = _find_reads(entries)

    def row_key(entry: Entry) -> tuple[str, object]:
        if entry.seq in reads:
            return "reads", None
        return ("outside", entry.cluster) if _is_ordinary_outside(entry) else ("event", entry.seq)

    return [tuple(events) for _, events in groupby(entries, key=row_key)]


def _is_ordinary_outside(entry: Entry) -> bool:
    """Exclude floods, and gaps other than the one with which a node's record begins: they keep their own rows."""
    if entry.kind == EventType.OUTSIDE_GAP:
        return entry.detail.get("cause") == GapCause.FIRST_START
    return entry.kind in {EventType.OUTSIDE_TASK, EventType.OUTSIDE_EDIT}


def _find_reads(entries: Sequence[Entry]) -> set[int]:
    """Return the numbers of the events that reads wrote. Refused and failed commands are not among them."""
    answers = [entry for entry in entries if _answers_read(entry)]
    keys = {str(entry.detail.get("key")) for entry in answers if "key" in entry.detail}
    reads = {entry.seq for entry in answers}
    for newer, entry in pairwise(entries):
        # The `audit` command that shows this page has no answer yet.
        is_search = newer.kind == EventType.AUDIT_READ and newer.actor == entry.actor and newer is entries[0]
        if entry.kind == EventType.COMMAND_RECEIVED and (is_search or str(entry.detail.get("key")) in keys):
            reads.add(entry.seq)
    return reads


def _answers_read(entry: Entry) -> bool:
    if entry.kind == EventType.COMMAND_ANSWERED:
        has_acted = entry.action in _ACTING_COMMANDS and entry.detail.get("verb") != "list"
        has_acted |= entry.detail.get("verb") == "dismiss" and entry.action in {"tasks", "guests"}
        return entry.outcome in _REPORT_OUTCOMES and not has_acted
    return entry.kind == EventType.AUDIT_READ
