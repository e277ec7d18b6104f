"""Find `--reason` values in a command line in any quoting style, and limit the length of free text."""

import re
import shlex
from collections.abc import Iterator
from dataclasses import dataclass

from bot.core.i18n import Text, UserError

MAX_FREE_TEXT_LENGTH = 3000  # the limit of a Slack text input
DASH = "[-\u2010-\u2015\u2212\ufe63\uff0d]"
DOUBLE_QUOTE = '["\u201c-\u201f\u00ab\u00bb\u2033]'
SINGLE_QUOTE = "['\u2018-\u201b\u2032\u2039\u203a]"
_NO_OPTION = rf"(?:(?!\s{DASH}{{1,2}}\w).)*?"  # an unclosed quote must not swallow later options
_SHELL = r"""(?:'[^']*'|"(?:\\.|[^"\\])*")+"""  # also as shlex.join writes it: 'don'"'"'t'
QUOTED = (
    _SHELL,
    "\u201c[^\u201c\u201d]*\u201d",
    "\u00ab[^\u00ab\u00bb]*\u00bb",
    "\u201e[^\u201c-\u201e]*[\u201c\u201d]",
    f"{DOUBLE_QUOTE}{_NO_OPTION}{DOUBLE_QUOTE}",
    f"{SINGLE_QUOTE}{_NO_OPTION}{SINGLE_QUOTE}",  # must end before a space, so it may contain apostrophes
    r"[\w%+=:,./@][\w%+=:,./@-]*",  # a word that shlex.join leaves unquoted
)
# Matches the value after --reason, or a fully quoted '--reason=…'.
_REASON = re.compile(
    rf"(?<!\S)(?:{DASH}+reason(?P<glue>\s*=\s*|\s+)(?P<reason>{'|'.join(QUOTED)})"
    rf"|(?=[\"']{DASH}+reason=)(?P<word>{_SHELL}))(?!\S)",
    re.IGNORECASE | re.DOTALL,
)
_UNQUOTED_REASON = re.compile(
    rf"(?<!\S){DASH}+reason(?:=|\s+)"
    rf"(?P<words>(?:'\w+'|\w\S*)(?:\s+(?!{DASH}+[^\W\d]|[\w-]+=|dry.run\b)\S+)+)",
    re.IGNORECASE,
)


@dataclass(frozen=True)
class FreeTextSpan:
    """Free text found at `line[start:end]`. `words` are its tokens for the parser; `value` is the unquoted text."""

    words: tuple[str, ...]
    value: str
    start: int
    end: int


def require_short(*texts: str) -> None:
    """Raise `UserError` if any text is longer than `MAX_FREE_TEXT_LENGTH`."""
    longest = max(map(len, texts))
    if longest > MAX_FREE_TEXT_LENGTH:
        raise UserError(TOO_LONG.format(length=longest, most=MAX_FREE_TEXT_LENGTH))


def find_reasons(line: str) -> Iterator[FreeTextSpan]:
    """Yield each `--reason` in order, skipping any with an unclosed quote."""
    for match in _REASON.finditer(line):
        option, separator, value = _split_option(match)
        words = (f"{option}={value}",) if "=" in separator and value else (option, value)
        yield FreeTextSpan(words, value, match.start(), match.end())


def find_unquoted_reason(line: str) -> FreeTextSpan | None:
    """Return a `--reason` of several words without quotes. It ends at the next option, and `words` are its words."""
    match = _UNQUOTED_REASON.search(line)
    if match is None or any(span.start < match.start() < span.end for span in find_reasons(line)):
        return None
    words = tuple(unquote(word) if re.fullmatch(_SHELL, word) else word for word in match["words"].split())
    return FreeTextSpan(words, " ".join(words), *match.span())


def _split_option(match: re.Match[str]) -> tuple[str, str, str]:
    if match["word"]:
        return shlex.split(match["word"])[0].partition("=")
    return "--reason", match["glue"], unquote(match["reason"]).strip()


def unquote(quoted: str) -> str:
    if re.fullmatch(_SHELL, quoted, re.DOTALL):
        return shlex.split(quoted)[0]
    return quoted[1:-1] if re.match(f"{DOUBLE_QUOTE}|{SINGLE_QUOTE}", quoted) else quoted


TOO_LONG = Text("The text is {length} characters long. The limit is {most}.")
