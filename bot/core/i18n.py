"""User-facing text in English and French, with numbers, plurals and dates formatted by CLDR rules.

The source holds the English; the French is in the gettext catalog `locales/fr.po`.
Babel is imported lazily, because it adds 0.1 s to startup and many CLI commands do not need it.
"""

import re
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import InitVar, dataclass, field, replace
from datetime import datetime
from functools import cache, lru_cache
from gettext import GNUTranslations
from io import BytesIO
from pkgutil import get_data
from string import Formatter
from typing import Literal

from bot.core.errors import BotError
from bot.core.finding_traits import FindingTrait, declare_traits
from bot.core.wording.slash_command import rename_command
from bot.core.wording.suggestion import LogSuggestion, Suggestion

# International English: 18 Dec 2026.
_LOCALES = {"en": "en_001", "fr": "fr"}
_FROM_CATALOG = "\0"
_SUGGESTIONS = (Suggestion, LogSuggestion)

Language = Literal["en", "fr"]
_LONE_SURROGATES = re.compile("[\ud800-\udfff]")
_NO_BREAK_POSITIONS = re.compile(r"(?<=«) | (?=[:?!»])")  # not before ";", which may separate shell commands


@dataclass(frozen=True)
class Text:
    """A message template in both languages, rendered when the reader's language is known.

    `{n:vote|votes}` selects the plural form for `n`. Floats are shown with at most one decimal.

    Attributes:
        fr: By default the catalog's translation, or the English if there is none.
        context: Tells apart equal English messages that need different translations.
        is_literal: Whether the text is final. It gets neither French no-break spaces nor the slash command's name.
        code: The stable name of the message, such as `ha.master-stale`. The text of every finding has one.
        traits: What the code means to shared code. `Finding.has` and `traits_of` look them up.
    """

    en: str
    fr: str = _FROM_CATALOG
    values: Mapping[str, object] = field(default_factory=dict)
    is_literal: bool = field(default=False, kw_only=True)
    code: str = field(default="", kw_only=True, compare=False)
    context: InitVar[str] = field(default="", kw_only=True)
    traits: InitVar[FindingTrait | None] = field(default=None, kw_only=True)

    def __post_init__(self, context: str, traits: FindingTrait | None) -> None:
        if traits is not None:
            declare_traits(self.code, traits)
        if self.fr == _FROM_CATALOG:
            object.__setattr__(self, "fr", _translate(self.en, context))
        elif _placeholders(self.en) != _placeholders(self.fr):
            raise ValueError(f"the English and French placeholders differ: {self.en!r}")

    def format(self, **values: object) -> Text:
        """Return a copy with placeholder values bound. A `Text` value is rendered in the same language."""
        return replace(self, values={**self.values, **values})

    def suggest(self, template: str, *, has_button: bool = True) -> Text:
        """Return a copy whose `{suggestion}` is this command. See `Suggestion`."""
        return self.format(suggestion=Suggestion(template, has_button=has_button))

    def suggest_log(self, template: str) -> Text:
        """Return a copy whose `{log_command}` is this shell command. See `LogSuggestion`."""
        return self.format(log_command=LogSuggestion(template))

    @property
    def log_suggestion(self) -> LogSuggestion | None:
        """The log that this text suggests reading, apart from the texts within it."""
        suggestion = self.values.get("log_command")
        is_shown = "log_command" in _placeholders(self.en)  # a wrapper may carry the values of the text within it
        return suggestion if is_shown and isinstance(suggestion, LogSuggestion) else None

    def suggestions(self) -> Iterator[tuple[str, str]]:
        """Yield the line and the button of each command that the text suggests, in the order of the English."""
        for _, name, _, _ in Formatter().parse(self.en):
            value = self.values.get(name or "")
            if isinstance(value, Text):
                yield from value.suggestions()
            elif isinstance(value, Suggestion):
                values = self._render_values("en")
                yield value.line(values), value.button(values)

    def with_code(self, code: str, *, traits: FindingTrait | None = None) -> Text:
        """Return this text under `code`, for a text that is composed at run time or wraps another."""
        return replace(self, code=code, traits=traits)

    def with_web_link(self) -> Text:
        """Mark advice to use Proxmox VE, so that the reply that shows it gets a link. The text itself has no URL."""
        return self.format(has_web_link=True)  # a value, because earlier releases cannot load a new field

    @property
    def refers_to_web(self) -> bool:
        return any("has_web_link" in part.values for part in self.parts())

    @property
    def placeholders(self) -> frozenset[str]:
        """The names of the values that the message shows. It can carry others, for decisions."""
        names = _placeholders(self.en)
        for name, value in self.values.items():
            if isinstance(value, _SUGGESTIONS) and name in names:
                names = names - {name} | _placeholders(value.template)
        return names

    def parts(self) -> Iterator[Text]:
        """Yield this text, and every text that it shows, however deeply nested."""
        yield self
        for name, value in self.values.items():
            if isinstance(value, Text) and name in _placeholders(self.en):
                yield from value.parts()

    def is_from(self, message: Text) -> bool:
        """Return whether this is `message`, with at least its values. For stored text, see `legacy.sentences`."""
        return self.en == message.en and message.values.items() <= self.values.items()

    def includes(self, message: Text) -> bool:
        """Return whether this text was composed from `message`. A quotation of the same words does not count."""
        return any(part.is_from(message) for part in self.parts())

    def render(self, language: Language) -> str:
        """Return the message in one language, with its placeholders filled in."""
        template = self.fr if language == "fr" else self.en
        if not self.is_literal:
            template = rename_command(template)
            if language == "fr":
                template = _NO_BREAK_POSITIONS.sub("\N{NO-BREAK SPACE}", template)
        return template.format(**self._render_values(language))

    def _render_values(self, language: Language) -> dict[str, str | _Number]:
        rendered = {}
        suggestions = {}
        for name, value in self.values.items():
            if isinstance(value, _SUGGESTIONS):
                suggestions[name] = value
            else:
                rendered[name] = _render_value(value, language)
        for name, suggestion in suggestions.items():
            rendered[name] = suggestion.render(rendered)
        return rendered


class UserError(BotError):
    """An expected failure whose `text` is shown to the user."""

    def __init__(self, text: Text) -> None:
        super().__init__(text.render("en"))
        self.text = text


def verbatim(words: str) -> Text:
    """Wrap a string that needs no translation, such as a name, number or shell command."""
    return Text("{words}", "{words}", {"words": words})


def suggest(line: str, *, has_button: bool = True) -> Text:
    """Return a text that is only a command. `line` is complete, has no /pve-cluster, and is composed by the bot."""
    suggestion = Suggestion(_escape_braces(replace_surrogates(line)), has_button=has_button)
    return Text("{suggestion}", "{suggestion}", {"suggestion": suggestion})


def literal(en: str, fr: str) -> Text:
    """Wrap already rendered translations, which are shown unchanged, braces included."""
    return Text(_escape_braces(en), _escape_braces(fr), is_literal=True)


def per_language(render: Callable[[Language], str]) -> Text:
    """Build a literal text by calling a function once for each language."""
    return literal(render("en"), render("fr"))


def join_texts(texts: Iterable[Text], between: str) -> Text:
    """Join texts with a separator. Each keeps its own values."""
    values = {f"text{number}": text for number, text in enumerate(texts)}
    template = _escape_braces(between).join(f"{{{name}}}" for name in values)
    return Text(template, template, values)


def _escape_braces(words: str) -> str:
    return words.replace("{", "{{").replace("}", "}}")


def format_number(value: float, language: str) -> str:
    """Format with at most one decimal: `5`, `5.2`, `5,2`."""
    from babel.numbers import format_decimal

    return format_decimal(value, "#,##0.#", _LOCALES[language])


def plural_form(n: int, forms: Sequence[str], language: str) -> str:
    """Choose the singular or plural from `forms` for the number `n`."""
    return forms[_plural_rule(language)(n) != "one"]


@cache
def _plural_rule(language: str) -> Callable[[int], str]:
    from babel import Locale

    return Locale.parse(_LOCALES[language]).plural_form


def format_date(at: datetime, parts: str, language: str) -> str:
    """Format a date by a CLDR skeleton (`parts`), such as `MMMd` for 18 Dec."""
    from babel.dates import format_skeleton

    return format_skeleton(parts, at, locale=_LOCALES[language])


def format_date_range(first: datetime, last: datetime, language: str) -> str:
    """Format a range of days without repeating a shared month or year."""
    from babel.dates import format_interval

    return format_interval(first, last, "yMMMd", locale=_LOCALES[language])


def replace_surrogates(words: str) -> str:
    """Replace lone surrogates, such as those from invalid UTF-8 in a node's file, with U+FFFD."""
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


@cache
def _catalog() -> GNUTranslations:
    return GNUTranslations(BytesIO(get_data("bot.core", "locales/fr.mo") or b""))


def _translate(english: str, context: str) -> str:
    if not english:  # gettext would return the catalog's header
        return ""
    return _catalog().pgettext(context, english) if context else _catalog().gettext(english)


@lru_cache(maxsize=4096)  # every `Text.format` checks both templates again
def _placeholders(template: str) -> frozenset[str]:
    return frozenset(name for _, name, _, _ in Formatter().parse(template) if name)
