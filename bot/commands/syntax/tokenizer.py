"""Split a command line into tokens, undoing Slack's markup and the smart punctuation of phones."""

from __future__ import annotations

import re
import shlex
import unicodedata

from bot.commands.syntax.aliases import strip_keyword_accents
from bot.commands.syntax.audit_filters import find_filters
from bot.commands.syntax.formatting_marks import strip_formatting
from bot.commands.syntax.log_options import find_log_options
from bot.commands.syntax.time_options import find_times
from bot.core.free_text import find_reasons
from bot.core.i18n import Text, UserError
from bot.core.names import truncate

MAX_LINE_LENGTH = 2000
_TRUNCATED = re.compile(r"… \[(\d{1,9})\]$")
# Slack writes links, mentions and channels as <target|label>, and & < > as entities (its message formatting).
_LINKED = re.compile(r"<([@!#]|(?=[A-Za-z][\w+.-]*://|mailto:|tel:))([^\s<>|]+)(?:\|([^<>]*))?>")
_MAILTO = re.compile(r"^(?:mailto:|tel:)")
_BEFORE_REASON = re.compile(r"[-\u2010-\u2015]reason[\s=]+$", re.IGNORECASE)
# Unassigned, but never drawn: reserved as Default_Ignorable_Code_Point, or noncharacters.
_NEVER_VISIBLE = re.compile(r"[\u2065\ufdd0-\ufdef\ufff0-\ufff8\ufffe\uffff\U000e0000-\U0010ffff]")
_ENTITIES = (("&lt;", "<"), ("&gt;", ">"), ("&amp;", "&"))
# iOS and macOS make one long dash of two hyphens.
_LONG_DASHES = re.compile(r"(?<!\S)-*[\u2012-\u2015]+-*(?=\w)")
_BLANKS = str.maketrans(
    {
        **dict.fromkeys("\t\n\r\u2028\u2029", " "),
        **dict.fromkeys("\u200b\u200c\u200d\u2060\ufeff\u00ad\ufe0e\ufe0f", ""),  # invisible
    }
)
_ASCII_PUNCTUATION = str.maketrans(
    {
        **dict.fromkeys("\u201c\u201d\u201e\u201f\u00ab\u00bb\u2033", '"'),
        **dict.fromkeys("\u2018\u2019\u201a\u201b\u2032", "'"),
        **dict.fromkeys("\u2010\u2011\u2212\ufe63\uff0d", "-"),
    }
)
_ALLOWED = re.compile(r"[A-Za-z0-9_.:/,=@+\[\]'\" -]")


def truncate_line(line: str) -> str:
    """Shorten an overlong line for storage, keeping its original length and enough text for it to be refused."""
    return line if len(line) <= MAX_LINE_LENGTH else f"{line[:MAX_LINE_LENGTH]}… [{len(line)}]"


def tokenize(line: str) -> list[str]:
    """Split a line into tokens. Raise `UserError` for excess length, forbidden characters or an open quote."""
    if len(line) > MAX_LINE_LENGTH:
        marked = _TRUNCATED.search(line)
        raise UserError(TOO_LONG.format(length=marked[1] if marked else len(line), most=MAX_LINE_LENGTH))
    text = _unwrap_links(strip_formatting(_normalize_whitespace(line)))
    tokens, at = [], 0
    spans = (*find_log_options(text), *find_reasons(text), *find_filters(text), *find_times(text))
    for span in sorted(spans, key=lambda span: span.start):
        if span.start < at:  # nested in the previous span
            continue
        _require_visible(span.own)  # free text is only displayed and logged
        tokens += [*_split(text[at : span.start]), *span.words]
        at = span.end
    return tokens + _split(text[at:])


def _split(text: str) -> list[str]:
    plain = _LONG_DASHES.sub("--", strip_keyword_accents(text.translate(_ASCII_PUNCTUATION))).strip()
    _require_allowed(plain)
    try:
        return shlex.split(plain)
    except ValueError as error:
        raise UserError(UNCLOSED_QUOTE.format(line=truncate(plain))) from error


def _require_allowed(plain: str) -> None:
    for character in plain:
        if not _ALLOWED.fullmatch(character):
            raise UserError(_character_error(character))


def _require_visible(free: str) -> None:
    """Reject characters that could hide or reorder free text. Any visible character is allowed."""
    for character in free:
        if _is_invisible(character):
            raise UserError(_character_error(character))


def _is_invisible(character: str) -> bool:
    category = unicodedata.category(character)
    if category == "Cn":  # includes every emoji newer than this Python's Unicode tables
        return bool(_NEVER_VISIBLE.match(character))
    return category[0] == "C"


def _normalize_whitespace(line: str) -> str:
    return "".join(" " if unicodedata.category(c) == "Zs" else c for c in line.translate(_BLANKS))


def _unwrap_links(line: str) -> str:
    reasons = list(find_reasons(line))

    def unwrap(link: re.Match[str]) -> str:
        if any(reason.start < link.start() < reason.end for reason in reasons):
            return _label_with_address(link)
        if _BEFORE_REASON.search(line, 0, link.start()):  # the link is the whole reason
            return shlex.quote(_label_with_address(link))
        return _label(link)

    text = _LINKED.sub(unwrap, line)
    for entity, character in _ENTITIES:
        text = text.replace(entity, character)
    return text


def _label(match: re.Match[str]) -> str:
    mark, target, label = match.groups()
    return mark + (label or _MAILTO.sub("", target))


def _label_with_address(link: re.Match[str]) -> str:
    """Add the address unless the label already shows it, as it does when Slack made the link."""
    label, address = _label(link), _MAILTO.sub("", link[2])
    is_number = link[2].startswith("tel:") and re.sub(r"\D", "", label) == re.sub(r"\D", "", address)
    is_shown = is_number or label.rstrip("/") in {address.rstrip("/"), address.partition("://")[2].rstrip("/")}
    return label if link[1] or is_shown else f"{label} ({address})"


def _character_error(character: str) -> Text:
    code = f"U+{ord(character):04X}"
    if unicodedata.bidirectional(character) in {
        "R",
        "AL",
        "RLE",
        "LRE",
        "RLO",
        "LRO",
        "PDF",
        "RLI",
        "LRI",
        "FSI",
        "PDI",
    }:
        return RIGHT_TO_LEFT.format(code=code)
    if _is_invisible(character):
        return INVISIBLE.format(code=code)
    if character.isascii():
        return SHELL_CHARACTER.format(character=character)
    return UNSUPPORTED_CHARACTER.format(character=character, code=code)


TOO_LONG = Text("The command is {length} characters long. The limit is {most}.")
UNCLOSED_QUOTE = Text("A quote is not closed in “{line}”")
SHELL_CHARACTER = Text("“{character}” is not allowed. Type a single command, without shell syntax.")
UNSUPPORTED_CHARACTER = Text("“{character}” ({code}) is not allowed. Use plain letters, digits and hyphens.")
RIGHT_TO_LEFT = Text(
    "The command contains a right-to-left character ({code}), which can disguise text. Retype it in plain letters."
)
INVISIBLE = Text("The command contains an invisible control character ({code}). Retype it instead of pasting.")
