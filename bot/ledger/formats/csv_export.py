"""CSV export (RFC 4180), for spreadsheets: no cell is a formula or too long."""

import csv
import re
from collections.abc import Callable, Iterable, Iterator
from datetime import UTC, datetime, timedelta
from io import StringIO
from itertools import chain

from bot.core.events import canonical
from bot.core.i18n import replace_surrogates
from bot.ledger.formats.record import Record
from bot.ledger.formats.recorded_command import recorded_command
from bot.ledger.formats.shortening import excerpts, show_command

COLUMNS = ("seq", "at", "kind", "actor", "cluster", "action", "request", "outcome", "detail", "hash", "name", "command")
# Common spreadsheets treat a cell starting with one of these as a formula, even after spaces.
FORMULA_PREFIXES = ("=", "+", "-", "@", "\t", "\r", "\n", "＝", "＋", "－", "＠")
_FORMULA_START = re.compile(rf"""(?:^|(?<=[;\r\n]))(?=[ "]*[{re.escape("".join(FORMULA_PREFIXES))}])""")
_CONTROL = re.compile(r"[\x00-\x1f\x7f-\x9f\u2028\u2029]")
_MAX_CELL_UNITS = 32_767  # Excel's limit, in UTF-16 code units
EPOCH = datetime(1970, 1, 1, tzinfo=UTC)


def csv_lines(
    records: Iterable[Record],
    *,
    command: Callable[[Record], str] = recorded_command,
) -> Iterator[str]:
    """Yield the header and one line per event, each ending in CRLF. `command` fills that column."""
    yield _line(COLUMNS)
    for record in records:
        cells = (*_cells(record), _escape_text(record.person), _escape_text(command(record)))
        yield _line(_fit_cell(cell, show_command(record.seq)) for cell in cells)


def text_line(cells: Iterable[str], *, full_text_at: str = "the audit log") -> str:
    """Format a line of free text. An apostrophe precedes whatever could start a formula, also after a semicolon."""
    return _line(_fit_cell(_FORMULA_START.sub("'", replace_surrogates(cell)), full_text_at) for cell in cells)


def _cells(record: Record) -> tuple[str, ...]:
    words = (record.get_str(name) for name in ("kind", "actor", "cluster", "action", "request_id", "outcome"))
    return (str(record.seq), format_time(record.at_us), *map(_escape_formula, words), _detail_cell(record), record.hash)


def _detail_cell(record: Record) -> str:
    """Shorten inside the JSON, so that programs can still parse the cell. It is ASCII: one unit per character."""
    for version in chain([record], excerpts(record, _MAX_CELL_UNITS)):
        cell = _escape_formula(canonical(version.detail))
        if len(cell) <= _MAX_CELL_UNITS:
            break
    return cell


def _fit_cell(cell: str, full_text_at: str) -> str:
    """Cut an escaped cell to the limit. The note comes first, because a spreadsheet shows only the beginning."""
    max_bytes = 2 * _MAX_CELL_UNITS
    if len(cell.encode("utf-16-le", "replace")) <= max_bytes:
        return cell
    noted = f"[Shortened. Full text: {full_text_at}] {cell}".encode("utf-16-le", "replace")
    return noted[: max_bytes - 2].decode("utf-16-le", "ignore") + "…"  # drops half a surrogate pair


def _escape_text(text: str) -> str:
    """Keep user text on its event's line, and from becoming a number or a date, as 007 and 1/2 would."""
    if text.lstrip()[:1].isdecimal():
        text = f"'{text}"
    return _escape_formula(_CONTROL.sub(lambda match: f"\\u{ord(match[0]):04x}", replace_surrogates(text)))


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
