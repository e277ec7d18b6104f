"""CSV export (RFC 4180), protected against formula injection in spreadsheets."""

from __future__ import annotations

import csv
import re
from collections.abc import Iterable, Iterator
from datetime import UTC, datetime, timedelta
from io import StringIO

from bot.core.events import canonical
from bot.core.i18n import replace_surrogates
from bot.ledger.formats.record import Record

COLUMNS = ("seq", "at", "kind", "actor", "cluster", "action", "request", "outcome", "detail", "hash")
# Common spreadsheets treat a cell starting with one of these as a formula, even after spaces.
FORMULA_PREFIXES = ("=", "+", "-", "@", "\t", "\r", "\n", "＝", "＋", "－", "＠")
_FORMULA_START = re.compile(rf"""(?:^|(?<=[;\r\n]))(?=[ "]*[{re.escape("".join(FORMULA_PREFIXES))}])""")
EPOCH = datetime(1970, 1, 1, tzinfo=UTC)


def csv_lines(records: Iterable[Record]) -> Iterator[str]:
    """Yield the header and one line per event, each ending in CRLF."""
    yield _line(COLUMNS)
    for record in records:
        yield _line(_cells(record))


def text_line(cells: Iterable[str]) -> str:
    """Format a line of free text. An apostrophe precedes whatever could start a formula, also after a semicolon."""
    return _line(_FORMULA_START.sub("'", replace_surrogates(cell)) for cell in cells)


def _cells(record: Record) -> tuple[str, ...]:
    words = (record.get_str(name) for name in ("kind", "actor", "cluster", "action", "request_id", "outcome"))
    return (
        str(record.seq),
        format_time(record.at_us),
        *map(_escape_formula, words),
        _escape_formula(canonical(record.detail)),
        record.hash,
    )


def _escape_formula(cell: str) -> str:
    """Prefix a possible formula with an apostrophe: https://owasp.org/www-community/attacks/CSV_Injection."""
    # French Excel splits cells at ";", which could start a formula. The escape is equivalent in JSON.
    cell = cell.replace(";", r"\u003b")
    return f"'{cell}" if cell.lstrip(" ").startswith(FORMULA_PREFIXES) else cell


def _line(cells: Iterable[str]) -> str:
    line = StringIO()
    csv.writer(line).writerow(cells)
    return line.getvalue()


def format_time(at_us: int) -> str:
    try:
        return (EPOCH + timedelta(microseconds=at_us)).isoformat(timespec="microseconds")
    except OverflowError:  # corrupt timestamp
        return str(at_us)
