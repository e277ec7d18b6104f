"""Translate the incidents that earlier releases stored in English only, by finding their messages in the catalog."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from dataclasses import replace
from functools import cache, lru_cache
from gettext import GNUTranslations
from io import BytesIO
from pkgutil import get_data
from string import Formatter
from typing import NamedTuple

from bot.core.i18n import Text, join_texts, literal, verbatim

_SEPARATOR = re.compile(r"(; |\. )")  # between messages, but also inside some
_MAX_CLAUSES = 4  # of one message
_MAX_LENGTH = 1000  # more than `history` shows
_MIN_FIXED = 13  # characters outside the placeholders; shorter templates match unrelated text
_NESTED = frozenset({"age", "changes", "days", "impact", "last", "what", "when", "why"})  # hold messages themselves
_NUMBERS = frozenset({"n", "count"})
_WORDS = frozenset({"a", "b", "file", "link", "node", "pool", "sid", "source", "storage", "target", "unit", "vmid"})


class _Template(NamedTuple):
    """A message, with the longest of its fixed parts and their total length."""

    en: str
    fr: str
    longest: str
    fixed: int


class _Translation(NamedTuple):
    """`score` counts the characters that templates account for."""

    score: int
    parts: tuple[Text, ...]


@lru_cache(maxsize=256)
def translate_stored(english: str) -> Text:
    """Return the text in both languages. Clauses that match no message, and quoted errors, stay in English."""
    head, tail = english[:_MAX_LENGTH], english[_MAX_LENGTH:]
    return literal(english, _translate(head, is_nested=False).render("fr") + tail)


def _translate(english: str, *, is_nested: bool) -> Text:
    """Split the text into the messages that account for most of it."""
    candidates = [
        template
        for template in _templates()
        if template.longest in english and (is_nested or template.fixed >= _MIN_FIXED)
    ]
    pieces = _SEPARATOR.split(english)  # clauses at even indexes
    best = {len(pieces) + 1: _Translation(0, ())}
    for start in reversed(range(0, len(pieces), 2)):
        options = []
        for end in range(start + 1, min(start + 2 * _MAX_CLAUSES, len(pieces) + 1), 2):
            clause, rest = "".join(pieces[start:end]), best[end + 1]
            score, text = next(_matches(clause, candidates), (0, verbatim(clause)))
            separator = "".join(pieces[end : end + 1])
            joint = literal(separator, separator.replace(";", " ;"))
            options.append(_Translation(score + rest.score, (text, joint, *rest.parts)))
        best[start] = max(options, key=lambda option: option.score)
    return join_texts(best[0].parts, "")


def _matches(clause: str, candidates: Sequence[_Template]) -> Iterator[tuple[int, Text]]:
    for template in candidates:
        match = _pattern(template.en).fullmatch(clause) if template.longest in clause else None
        if match is None:
            continue
        text = replace(verbatim(""), en=template.en, fr=template.fr, values=_values(match))
        if text.render("en") == clause:
            yield template.fixed, text


def _values(match: re.Match[str]) -> dict[str, object]:
    groups = match.groupdict()
    values: dict[str, object] = {}
    for group, value in groups.items():
        name, _, plural = group.partition("__")
        if plural:
            shown = groups.get(name, "")
            values[name] = int(shown) if shown.isdecimal() else 1 if value is None else 2
        elif name not in values:
            values[name] = _translate(value, is_nested=True) if name in _NESTED else value
    return values


@cache
def _pattern(template: str) -> re.Pattern[str]:
    """Capture each value under its name. The group `NAME__N` is set if a plural form was chosen."""
    pattern, names = "", set[str]()
    for at, (fixed, name, forms, _) in enumerate(Formatter().parse(template)):
        pattern += re.escape(fixed)
        if forms:
            singular, _, plural = map(re.escape, forms.partition("|"))
            pattern += f"(?:(?P<{name}__{at}>{plural})|{singular})"
        elif name in names:
            pattern += f"(?P={name})"
        elif name:
            value = "[0-9]+" if name in _NUMBERS else r"\S+" if name in _WORDS else ".+?"
            pattern += f"(?P<{name}>{value})"
            names.add(name)
    return re.compile(pattern)


@cache
def _templates() -> list[_Template]:
    """Return the catalog's messages, the most specific first."""
    catalog = vars(GNUTranslations(BytesIO(get_data("bot.core", "locales/fr.mo") or b"")))["_catalog"]
    templates = []
    for key, french in catalog.items():
        english = key.rpartition("\x04")[2]  # without its context
        parts = list(Formatter().parse(english))
        fixed = [words for words, *_ in parts]
        if any(map(str.isalpha, "".join(fixed))) or any(forms for _, _, forms, _ in parts):
            templates.append(_Template(english, french, max(fixed, key=len), sum(map(len, fixed))))
    return sorted(templates, key=lambda template: -template.fixed)


# When an alert is reworded, list its released text here, which keeps it in the catalog.
_REWORDED = (
    Text(
        "{n} {n:guest runs|guests run} twice, on {node} and in the cluster, which corrupts disks on shared storage: "
        "{guests}"
    ),
)
