"""The command line prints a report's text exactly, whatever it contains."""

import pytest

from bot.cli.output import print_report
from bot.core.action import CodeBlock, Report, Severity, Table
from bot.core.i18n import verbatim


@pytest.mark.parametrize("content", [r"grep '^\[PENDING]'", r"a\[0]", "[bold]x[/bold]", "end\\"])
def test_brackets_and_backslashes_are_printed_unchanged(capsys, content):
    text = verbatim(content)
    table = Table((text,), ((content,),))
    print_report(Report(Severity.NOTE, text, tables=(table,), code=(CodeBlock(text, content),), next=(text,)), "en")
    assert capsys.readouterr().out.count(content) == 6
