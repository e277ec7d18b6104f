"""Words for people: every sentence exists in English and in French."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass, field, replace
from string import Formatter
from typing import Literal

from bot.locales import decimal, form

Language = Literal["en", "fr"]
_LONE_SURROGATES = re.compile("[\ud800-\udfff]")
_KEPT_TOGETHER = re.compile(r"(?<=«) | (?=[:?!»])")  # a semicolon may stand between two commands to copy


@dataclass(frozen=True)
class Text:
    """One sentence in both languages; its {names} are filled in later, by the edge that shows it.

    `{n} {n:vote|votes}`: the word in the form that goes with the number. What is no whole number is shown to the tenth.
    *is_literal*: shown to the letter, for it may hold a line to copy; else French gets its no-break spaces here.
    *code*: the stable name of the message, such as `ha.master-stale`. Every text that a finding states has one.
    """

    en: str
    fr: str
    values: Mapping[str, object] = field(default_factory=dict)
    is_literal: bool = field(default=False, kw_only=True)
    code: str = field(default="", kw_only=True, compare=False)

    def __post_init__(self) -> None:
        if _names(self.en) != _names(self.fr):
            raise ValueError(f"the two languages do not name the same values: {self.en!r}")

    def fill(self, **values: object) -> Text:
        """A value may be a `Text` itself: it is shown in the same language as the sentence."""
        return replace(self, values={**self.values, **values})

    def with_code(self, code: str) -> Text:
        """Return this text under *code*, for a text that is composed at run time or wraps another."""
        return replace(self, code=code)

    def to(self, language: Language) -> str:
        template = self.fr if language == "fr" else self.en
        if language == "fr" and not self.is_literal:
            template = _KEPT_TOGETHER.sub("\N{NO-BREAK SPACE}", template)
        return template.format(**{name: _shown(value, language) for name, value in self.values.items()})


class Refused(Exception):
    """A reason to stop that the person should read; any other exception is a bug."""

    def __init__(self, text: Text) -> None:
        super().__init__(text.to("en"))
        self.text = text


def same(words: str) -> Text:
    """A text that reads alike in both languages: a name, a number, a command."""
    return Text("{words}", "{words}", {"words": words})


def literal(en: str, fr: str) -> Text:
    """A text that is already filled in: what it says is shown as it is, braces too."""
    return Text(_whole(en), _whole(fr), is_literal=True)


def in_each(said: Callable[[Language], str]) -> Text:
    """What *said* says in each language, as it is."""
    return literal(said("en"), said("fr"))


def joined(texts: Iterable[Text], between: str) -> Text:
    """One after the other, each with its own values."""
    values = {f"text{number}": text for number, text in enumerate(texts)}
    template = _whole(between).join(f"{{{name}}}" for name in values)
    return Text(template, template, values)


def _whole(words: str) -> str:
    return words.replace("{", "{{").replace("}", "}}")


def counted(n: int, *, en: tuple[str, str], fr: tuple[str, str]) -> Text:
    """`1 vote`, `2 votes`: each language's own singular and plural, the number before it."""
    return Text(f"{{n}} {{n:{'|'.join(en)}}}", f"{{n}} {{n:{'|'.join(fr)}}}", {"n": n})


def clean(words: str) -> str:
    """What is no character, as a byte of a node's file that is not UTF-8, becomes the replacement character."""
    return _LONE_SURROGATES.sub("\N{REPLACEMENT CHARACTER}", words)


@dataclass(frozen=True)
class _Number:
    n: int
    language: Language

    def __format__(self, forms: str) -> str:
        return form(self.n, forms.split("|"), self.language) if forms else str(self.n)


def _shown(value: object, language: Language) -> str | _Number:
    match value:
        case Text():
            return value.to(language)
        case int():
            return _Number(value, language)
        case float():
            return decimal(value, language)
    return clean(str(value))


def _names(template: str) -> set[str]:
    return {name for _, name, _, _ in Formatter().parse(template) if name}
