"""MERGED

Numbers, plurals and dates as each language writes them: the rules of Unicode's CLDR, by Babel. Pure.

Babel is imported where it is first needed: it takes a tenth of a second, which not every command line owes.

Words for people: every sentence exists in English and in French.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import datetime
from string import Formatter
from typing import Literal

from bot.core.errors import BotError

# International English: 18 Dec 2026.
_LOCALES = {"en": "en_001", "fr": "fr"}


def format_number(value: float, language: str) -> str:
    """To the tenth, if there are any: `5`, `5.2`, `5,2`."""
    from babel.numbers import format_decimal

    return format_decimal(value, "#,##0.#", _LOCALES[language])


def plural_form(n: int, forms: Sequence[str], language: str) -> str:
    """The one of *forms*, singular and plural, that goes with *n*."""
    from babel import Locale

    return forms[Locale.parse(_LOCALES[language]).plural_form(n) != "one"]


def format_date(at: datetime, parts: str, language: str) -> str:
    """*parts*: those of it that are said, `MMMd` for 18 Dec."""
    from babel.dates import format_skeleton

    return format_skeleton(parts, at, locale=_LOCALES[language])


def format_date_range(first: datetime, last: datetime, language: str) -> str:
    """From one day to the other, and what both have in common once."""
    from babel.dates import format_interval

    return format_interval(first, last, "yMMMd", locale=_LOCALES[language])


Language = Literal["en", "fr"]
_LONE_SURROGATES = re.compile("[\ud800-\udfff]")
_NO_BREAK_POSITIONS = re.compile(r"(?<=«) | (?=[:?!»])")  # a semicolon may stand between two commands to copy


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
        if _placeholders(self.en) != _placeholders(self.fr):
            raise ValueError(f"the two languages do not name the same values: {self.en!r}")

    def format(self, **values: object) -> Text:
        """A value may be a `Text` itself: it is shown in the same language as the sentence."""
        return replace(self, values={**self.values, **values})

    def with_code(self, code: str) -> Text:
        """Return this text under *code*, for a text that is composed at run time or wraps another."""
        return replace(self, code=code)

    def render(self, language: Language) -> str:
        template = self.fr if language == "fr" else self.en
        if language == "fr" and not self.is_literal:
            template = _NO_BREAK_POSITIONS.sub("\N{NO-BREAK SPACE}", template)
        return template.format(**{name: _render_value(value, language) for name, value in self.values.items()})


class UserError(BotError):
    """A reason to stop that the person should read; any other exception is a bug."""

    def __init__(self, text: Text) -> None:
        super().__init__(text.render("en"))
        self.text = text


def verbatim(words: str) -> Text:
    """A text that reads alike in both languages: a name, a number, a command."""
    return Text("{words}", "{words}", {"words": words})


def literal(en: str, fr: str) -> Text:
    """A text that is already filled in: what it says is shown as it is, braces too."""
    return Text(_escape_braces(en), _escape_braces(fr), is_literal=True)


def per_language(said: Callable[[Language], str]) -> Text:
    """What *said* says in each language, as it is."""
    return literal(said("en"), said("fr"))


def join_texts(texts: Iterable[Text], between: str) -> Text:
    """One after the other, each with its own values."""
    values = {f"text{number}": text for number, text in enumerate(texts)}
    template = _escape_braces(between).join(f"{{{name}}}" for name in values)
    return Text(template, template, values)


def _escape_braces(words: str) -> str:
    return words.replace("{", "{{").replace("}", "}}")


def pluralize(n: int, *, en: tuple[str, str], fr: tuple[str, str]) -> Text:
    """`1 vote`, `2 votes`: each language's own singular and plural, the number before it."""
    return Text(f"{{n}} {{n:{'|'.join(en)}}}", f"{{n}} {{n:{'|'.join(fr)}}}", {"n": n})


def replace_surrogates(words: str) -> str:
    """What is no character, as a byte of a node's file that is not UTF-8, becomes the replacement character."""
    return _LONE_SURROGATES.sub("\N{REPLACEMENT CHARACTER}", words)


@dataclass(frozen=True)
class _Number:
    n: int
    language: Language

    def __format__(self, forms: str) -> str:
        return plural_form(self.n, forms.split("|"), self.language) if forms else str(self.n)


def _render_value(value: object, language: Language) -> str | _Number:
    match value:
        case Text():
            return value.render(language)
        case int():
            return _Number(value, language)
        case float():
            return format_number(value, language)
    return replace_surrogates(str(value))


def _placeholders(template: str) -> set[str]:
    return {name for _, name, _, _ in Formatter().parse(template) if name}
