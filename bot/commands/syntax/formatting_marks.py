"""Remove the marks that Slack sends for formatted text, such as a command pasted as code."""

from __future__ import annotations

import re

from bot.core.free_text import find_reasons

# A struck-through option may mean "not this one", so it keeps its marks and is refused.
_MARK = r"(?P<mark>```|[`*_]|~(?![-\u2010-\u2015]))"
_LINE = re.compile(rf"\s*{_MARK}(?P<inner>.+)(?P=mark)\s*")
_QUOTED = r""""[^"]*"|'[^']*'|“[^”]*”|«[^»]*»|‘[^’]*’"""
_SPAN = re.compile(rf"(?<![^\s=,:])(?:{_QUOTED}|{_MARK}(?P<inner>.+?)(?P=mark)(?![^\s,]))")
_NESTING_MAX = 4  # bold, italic, strikethrough and code


def strip_formatting(line: str) -> str:
    """Remove matching marks around the whole line or around words. Reasons and quoted values keep theirs."""
    for _ in range(_NESTING_MAX):
        whole = _LINE.fullmatch(line)
        line = whole["inner"] if whole and _is_one_span(whole) else _strip_words(line)
    return line


def _is_one_span(whole: re.Match[str]) -> bool:
    """Tell `*a b*` from `*a* *b*`."""
    unquoted = re.sub(_QUOTED, "''", whole["inner"])
    return not any(whole["mark"] + separator in unquoted for separator in " ,")


def _strip_words(line: str) -> str:
    stripped, at = "", 0
    for reason in find_reasons(line):
        stripped += _strip_spans(line[at : reason.start]) + line[reason.start : reason.end]
        at = reason.end
    return stripped + _strip_spans(line[at:])


def _strip_spans(text: str) -> str:
    return _SPAN.sub(lambda span: span["inner"] or span[0], text)
