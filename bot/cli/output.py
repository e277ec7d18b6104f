"""Print reports for a terminal, or JSON for scripts. Commands print through this module, which escapes controls."""

import json
import os
import sys
from collections.abc import Mapping
from typing import Any

from rich.cells import cell_len
from rich.console import Console
from rich.padding import Padding
from rich.table import Table as Grid
from rich.text import Text as Styled

from bot.approvals.labels import with_severity
from bot.core.action import Cell, CodeBlock, Finding, Json, Report, Section, Severity, Table
from bot.core.i18n import Language, Text, replace_surrogates
from bot.core.output.control_characters import escape_controls
from bot.core.overrides import end_with_override
from bot.core.wording.slash_command import slash_command
lazy from bot.cluster.health.headlines import split_lead

MARKS = {Severity.GOOD: "✅", Severity.NOTE: "•", Severity.WARNING: "⚠️ ", Severity.BAD: "⛔", Severity.UNKNOWN: "❔"}

UNBOUNDED = 100_000

LABEL = Text("{label}: ")


class _EscapingConsole(Console):
    """Rich passes every string through `render_str`, also those in tables, before it adds its own styles."""

    def render_str(self, text: str, **options: Any) -> Styled:
        return super().render_str(escape_controls(text), **options)


def language() -> Language:
    """Return the language set in the locale environment variables."""
    lang = next((os.environ[name] for name in ("LC_ALL", "LC_MESSAGES", "LANG") if os.environ.get(name)), "")
    return "fr" if lang.startswith("fr") else "en"


def print_stderr(line: str) -> None:
    """Print a message for the user, keeping stdout for results."""
    _EscapingConsole(file=sys.stderr, soft_wrap=True, highlight=False, emoji=False, markup=False).print(line)


def print_line(line: str) -> None:
    """Print a result for people to read."""
    print(escape_controls(line), flush=True)  # noqa: T201


def print_raw(content: str) -> None:
    """Print content that a file or a pipe must receive unchanged. Only a terminal gets it escaped."""
    print(escape_controls(content) if sys.stdout.isatty() else replace_surrogates(content), flush=True)  # noqa: T201


def print_json(value: Mapping[str, Json]) -> None:
    print_line(json.dumps(value, ensure_ascii=False, indent=2))


def print_report(report: Report, spoken: Language) -> None:
    """Print a report's sections in the same order as Slack's full report."""
    console = _console()
    console.print(f"{MARKS[report.level]} {with_severity(report.level, report.headline).render(spoken)}", style="bold")
    lead, others = split_lead(report, spoken)
    if lead and (details := f"{_format_advice(lead.finding, spoken)}\n{lead.details}".strip("\n")):
        console.print(details)
    for code in report.code if report.code_first else ():
        _print_code(console, code, spoken)
    if report.summary:
        console.print(f"\n{report.summary.render(spoken)}")
    findings = end_with_override(others)
    for finding in findings if report.findings_first else ():
        console.print(f"\n{format_finding(finding, spoken)}")
    if report.pairs or not others:  # each finding starts with its own blank line
        console.print()
    for label, value in report.pairs:
        content = render_cell(value, spoken).replace("\n", "\n    ")
        console.print(f"  {LABEL.format(label=label).render(spoken)}{content}")
    for finding in () if report.findings_first else findings:
        console.print(f"\n{format_finding(finding, spoken)}")
    _print_details(console, report, spoken)


def _print_details(console: Console, report: Report, spoken: Language) -> None:
    for section in report.sections:
        _print_section(console, section, spoken)
    for table in report.tables:
        _print_table(console, table, spoken)
    for code in () if report.code_first else report.code:
        _print_code(console, code, spoken)
    for step in report.next:
        console.print(f"→ {step.render(spoken)}")


def _print_section(console: Console, section: Section, lang: Language) -> None:
    console.print(f"{MARKS[section.level]} {section.title.render(lang)}", style=None if section.is_short else "bold")
    for finding in section.findings:
        console.print(f"   {MARKS[finding.level]} {with_severity(finding.level, finding.text).render(lang)}")
    for line in section.lines:
        console.print(f"   {line.render(lang)}")
    for button in section.buttons:
        console.print(f"   → {slash_command()} {button.line}")
    if section.footer or not section.is_short:
        console.print()
    if section.footer:
        console.print(section.footer.render(lang))


def _console() -> Console:
    """Return a console that does not wrap tables when stdout is a pipe."""
    wide = None if sys.stdout.isatty() else UNBOUNDED
    return _EscapingConsole(soft_wrap=True, highlight=False, emoji=False, markup=False, width=wide)


def format_finding(finding: Finding, spoken: Language) -> str:
    text = with_severity(finding.level, finding.text).render(spoken)
    return f"{MARKS[finding.level]} {text}{_format_advice(finding, spoken)}"


def _format_advice(finding: Finding, spoken: Language) -> str:
    fix = f"\n   → {finding.fix.render(spoken)}" if finding.fix else ""
    command = f"{slash_command()} {finding.command}"
    is_named = fix.endswith(command) or f"{command}. " in fix
    ask = f"\n   → {command}" if finding.command and not is_named else ""
    return fix + ask


def render_cell(cell: Cell, spoken: Language) -> str:
    """Return the cell as it is printed, so that a table can measure it."""
    return escape_controls(cell.render(spoken) if isinstance(cell, Text) else cell)


def _print_table(console: Console, table: Table, lang: Language) -> None:
    """Print a grid if it fits without splitting a word, or else one block of labelled values per row."""
    if widths := _column_widths(table, lang, console.width):
        console.print(_grid(table, lang, widths), soft_wrap=False)
        return
    if table.title:
        console.print(f"\n{table.title.render(lang)}", style="bold", soft_wrap=False)
    for row in table.rows:
        console.print()
        for number, (column, cell) in enumerate(zip(table.columns, row, strict=True)):
            if value := render_cell(cell, lang):
                line = LABEL.format(label=column).render(lang) + value
                shown = Padding.indent(line, 2) if number else console.render_str(line, style="bold")
                console.print(shown, soft_wrap=False)


def _column_widths(table: Table, lang: Language, available: int) -> list[int] | None:
    """Narrow the widest columns until the table fits. Return None if that would split a word."""
    columns = [
        "\n".join(render_cell(cell, lang) for cell in cells) for cells in zip(table.columns, *table.rows, strict=True)
    ]
    widths = [max(map(cell_len, column.expandtabs().split("\n"))) for column in columns]
    minimums = [max(map(cell_len, column.split()), default=0) for column in columns]
    room = available - 3 * len(columns) - 1  # borders and padding
    if sum(minimums) > room:
        return None
    while sum(widths) > room:
        shrinkable = [column for column, width in enumerate(widths) if width > minimums[column]]
        widest = max(shrinkable, key=lambda column: widths[column])
        widths[widest] -= 1
    return widths


def _grid(table: Table, lang: Language, widths: list[int]) -> Grid:
    grid = Grid(title=table.title.render(lang) if table.title else None, title_justify="left")
    for column, width in zip(table.columns, widths, strict=True):
        grid.add_column(column.render(lang), overflow="fold", width=width)
    for row in table.rows:
        grid.add_row(*(render_cell(cell, lang) for cell in row))
    return grid


def _print_code(console: Console, code: CodeBlock, lang: Language) -> None:
    console.print(f"\n{code.title.render(lang)}", style="bold")
    console.print(render_cell(code.lines, lang))
