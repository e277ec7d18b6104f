"""A finding and what it rests on; whom it is about; and the order in which findings are told."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import replace

from bot.action import Finding, Level
from bot.names import NodeName
from bot.text import Text, joined

ORDER = (Level.BAD, Level.WARNING, Level.UNKNOWN, Level.NOTE, Level.GOOD)


def seen(finding: Finding, *evidence: Text) -> Finding:
    """*finding* with what was seen, and where."""
    if not evidence:
        return finding
    return replace(finding, text=WITH.fill(what=finding.text, seen=joined(evidence, "\n")).with_code(finding.code))


def plainly(text: Text) -> Text:
    """What a finding says, without its evidence."""
    what = text.values.get("what")
    return plainly(what) if text.en == WITH.en and isinstance(what, Text) else text


def ranked(findings: Iterable[Finding]) -> tuple[Finding, ...]:
    """The worst first; of equals those that were told first, which are the causes. None of them twice."""
    once = {(found.level, found.text.to("en")): found for found in findings}
    return tuple(sorted(once.values(), key=lambda found: ORDER.index(found.level)))


def is_about(finding: Finding, node: NodeName) -> bool:
    """Whether it names *node*: by itself, or in a list."""
    return node in _named(finding.text)


def _named(text: Text) -> set[str]:
    found: set[str] = set()
    for value in text.values.values():
        found |= _named(value) if isinstance(value, Text) else {word.strip(",:;·") for word in str(value).split()}
    return found


WITH = Text(en="{what}\nSeen: {seen}", fr="{what}\nVu : {seen}")
