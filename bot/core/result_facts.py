"""What the report of a run observed, such as a new certificate's fingerprint, as the run's last event records it.

The audit log cannot be edited afterwards. So it takes no code block and nothing below a first line, where reports
quote the nodes, and it masks whatever looks like a secret.
"""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from typing import Any

from bot.core.action import Cell, Json, Report
from bot.core.i18n import Language, Text, join_texts, literal, per_language, verbatim
from bot.core.names import truncate
from bot.core.output.redact import redact_log

FACTS_KEY = "facts"  # in the event's detail
MAX_LINE_LENGTH = 400
MAX_LENGTH = 48_000  # of all lines in both languages; enough for the certificates of 32 nodes
_LABELLED = Text("{label}: {value}")


@dataclass(frozen=True)
class ResultFacts:
    """One line for each labelled value, table row and finding. `omitted` counts those beyond the size limit."""

    lines: tuple[Text, ...] = ()
    omitted: int = 0

    def to_json(self) -> Json:
        lines: list[Json] = [{"en": line.render("en"), "fr": line.render("fr")} for line in self.lines]
        return {"lines": lines, "omitted": self.omitted}


def collect_facts(report: Report) -> ResultFacts | None:
    """Return None if the headline, which the event has as `why`, is all that the report states."""
    lines = [_bound(line) for line in _list_lines(report)]
    length = 0
    for number, line in enumerate(lines):
        length += len(line.render("en")) + len(line.render("fr"))
        if length > MAX_LENGTH:
            return ResultFacts(tuple(lines[:number]), omitted=len(lines) - number)
    return ResultFacts(tuple(lines)) if lines else None


def read_facts(detail: Mapping[str, Any]) -> ResultFacts | None:
    """Return the facts in an event's detail, if any. A corrupt event is for verification to name."""
    try:
        stored = detail[FACTS_KEY]
        lines = tuple(literal(str(line["en"]), str(line["fr"])) for line in stored["lines"])
        return ResultFacts(lines, int(stored["omitted"]))
    except ValueError, TypeError, LookupError:
        return None


def _list_lines(report: Report) -> Iterator[Text]:
    for label, value in report.pairs:
        yield _LABELLED.format(label=label, value=_first_line(value))
    for table in report.tables:
        for row in table.rows:
            cells = zip(table.columns, row, strict=True)
            parts = [_LABELLED.format(label=column, value=_first_line(cell)) for column, cell in cells if cell]
            yield join_texts(parts, " · ")
    for finding in report.findings:
        yield _first_line(finding.text)


def _first_line(cell: Cell) -> Text:
    text = cell if isinstance(cell, Text) else verbatim(cell)
    return per_language(lambda language: text.render(language).strip().partition("\n")[0])


def _bound(line: Text) -> Text:
    def render(language: Language) -> str:
        return truncate(redact_log(line.render(language)), MAX_LINE_LENGTH)

    return literal(render("en"), render("fr"))
