"""Split a command line into tokens, undoing Slack's markup and the smart punctuation of phones."""

import re
import shlex
import unicodedata
from collections.abc import Iterator
from datetime import UTC

from bot.commands.syntax import time_options
from bot.commands.syntax.aliases import strip_keyword_accents
from bot.commands.syntax.audit_filters import find_filters
from bot.commands.syntax.time_options import find_times
from bot.core import free_text
from bot.core.free_text import FreeTextSpan, find_reasons
from bot.core.i18n import Text, UserError
from bot.core.names import truncate
from bot.core.times.parsing import Calendar, parse_time_range

MAX_LINE_LENGTH = 2000
_TRUNCATED = re.compile(r"… \[(\d{1,9})\]$")
# Slack writes links, mentions and channels as <target|label>, and & < > as entities (its message formatting).
_LINKED = re.compile(r"<([@!#]|(?=[A-Za-z][\w+.-]*://|mailto:|tel:))([^\s<>|]+)(?:\|([^<>]*))?>")
_MAILTO = re.compile(r"^(?:mailto:|tel:)")
_BEFORE_REASON = re.compile(r"[-\u2010-\u2015]reason[\s=]+$", re.IGNORECASE)
# Unassigned, but never drawn: reserved as Default_Ignorable_Code_Point, or noncharacters.
_NEVER_VISIBLE = re.compile(r"[\u2065\ufdd0-\ufdef\ufff0-\ufff8\ufffe\uffff\U000e0000-\U0010ffff]")
_REORDERING_CLASSES = frozenset({"R", "AL", "RLE", "LRE", "RLO", "LRO", "PDF", "RLI", "LRI", "FSI", "PDI"})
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
# Strikethrough means "not this". Any that `message_text` has not taken out keeps its marks, and is refused.
_MARK = r"(?P<mark>```|[`*_])"
_MARKED_LINE = re.compile(rf"\s*{_MARK}(?P<inner>.+)(?P=mark)\s*")
QUOTED_VALUE = r""""[^"]*"|'[^']*'|“[^”]*”|«[^»]*»|‘[^’]*’"""
_MARKED_SPAN = re.compile(rf"(?<![^\s=,:])(?:{QUOTED_VALUE}|{_MARK}(?P<inner>.+?)(?P=mark)(?![^\s,]))")
_NESTING_MAX = 3  # bold, italic and code
_LOGS_COMMAND = re.compile(r"\s*(?:/[\w-]+\s+)?(?:(?:--cluster[ =])?\w\S*\s+)?logs\s", re.IGNORECASE)
_LOG_WORD = (
    rf"(?!{free_text.DASH}|{free_text.DOUBLE_QUOTE}|{free_text.SINGLE_QUOTE})[^\s;|&$`]+"  # shell syntax needs quotes
)
_LOG_VALUE = "|".join((*free_text.QUOTED, _LOG_WORD))
_LOG_OPTION = re.compile(
    rf"(?<!\S){free_text.DASH}+(grep|unit|since|until)(?:=|\s+)({_LOG_VALUE})(?!\S)", re.IGNORECASE
)
_ANY_DAY = Calendar.at(1_735_600_000_000_000, UTC)  # the end of a leap year, so every date has passed


def truncate_line(line: str) -> str:
    """Shorten an overlong line for storage, keeping its original length and enough text for it to be refused."""
    return line if len(line) <= MAX_LINE_LENGTH else f"{line[:MAX_LINE_LENGTH]}… [{len(line)}]"


def tokenize(line: str) -> list[str]:
    """Split a line into tokens. Raise `UserError` for excess length, forbidden characters or an open quote."""
    if len(line) > MAX_LINE_LENGTH:
        marked = _TRUNCATED.search(line)
        length = marked[1] if marked else len(line)
        raise UserError(TOO_LONG.format(length=length, most=MAX_LINE_LENGTH))
    text = _as_plain_text(line)
    tokens: list[str] = []
    position = 0
    spans = (*_find_log_options(text), *find_reasons(text), *find_filters(text), *find_times(text))
    for span in sorted(spans, key=lambda span: span.start):
        if span.start < position:  # nested in the previous span
            continue
        _require_visible(span.value)  # free text is only displayed and logged
        tokens += _split(text[position : span.start])
        tokens += span.words
        position = span.end
    return tokens + _split(text[position:])


def remove_markup(line: str) -> str:
    """Return a Slack message as it was typed, unless `tokenize` would then read it differently."""
    if len(line) > MAX_LINE_LENGTH:
        return line
    plain = _as_plain_text(line)
    return plain if _as_plain_text(plain) == plain else line


def _as_plain_text(line: str) -> str:
    return _unwrap_links(_strip_formatting(_normalize_whitespace(line)))


def _split(text: str) -> list[str]:
    plain = text.translate(_ASCII_PUNCTUATION)
    plain = strip_keyword_accents(plain)
    plain = _LONG_DASHES.sub("--", plain).strip()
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
    characters = []
    for character in line.translate(_BLANKS):
        is_space = unicodedata.category(character) == "Zs"
        characters.append(" " if is_space else character)
    return "".join(characters)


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
    mark, target, _ = link.groups()
    label = _label(link)
    address = _MAILTO.sub("", target)
    is_same_number = target.startswith("tel:") and re.sub(r"\D", "", label) == re.sub(r"\D", "", address)
    without_scheme = address.partition("://")[2]
    is_same_address = label.rstrip("/") in {address.rstrip("/"), without_scheme.rstrip("/")}
    if mark or is_same_number or is_same_address:
        return label
    return f"{label} ({address})"


def _character_error(character: str) -> Text:
    code = f"U+{ord(character):04X}"
    if unicodedata.bidirectional(character) in _REORDERING_CLASSES:
        return RIGHT_TO_LEFT.format(code=code)
    if _is_invisible(character):
        return INVISIBLE.format(code=code)
    if character.isascii():
        return SHELL_CHARACTER.format(character=character)
    return UNSUPPORTED_CHARACTER.format(character=character, code=code)


def _strip_formatting(line: str) -> str:
    """Remove Slack's formatting marks around the whole line or around words. Reasons and quoted values keep theirs."""
    for _ in range(_NESTING_MAX):
        whole = _MARKED_LINE.fullmatch(line)
        line = whole["inner"] if whole and _is_single_span(whole) else _strip_words(line)
    return line


def _is_single_span(whole: re.Match[str]) -> bool:
    """Tell `*a b*` from `*a* *b*`."""
    unquoted = re.sub(QUOTED_VALUE, "''", whole["inner"])
    return not any(whole["mark"] + separator in unquoted for separator in " ,")


def _strip_words(line: str) -> str:
    stripped = ""
    position = 0
    for reason in find_reasons(line):
        stripped += _strip_spans(line[position : reason.start])
        stripped += line[reason.start : reason.end]
        position = reason.end
    return stripped + _strip_spans(line[position:])


def _strip_spans(text: str) -> str:
    return _MARKED_SPAN.sub(lambda span: span["inner"] or span[0], text)


def _find_log_options(line: str) -> Iterator[FreeTextSpan]:
    """Find the values of the options of `logs` that may hold any character, or several words without quotes."""
    if not _LOGS_COMMAND.match(line):
        return
    for option in _LOG_OPTION.finditer(line):
        name = option[1].lower()
        value = free_text.unquote(option[2])
        if option[2].startswith(("\u00ab", "\u2039")):  # a French keyboard adds spaces inside guillemets
            value = value.strip()
        end = option.end()
        if name in {"since", "until"}:
            value, end = time_options.read_time_value(line, option.start(2), _is_time)
        yield FreeTextSpan((f"--{name}", value), value, option.start(), end)


def _is_time(words: str) -> bool:
    try:
        parse_time_range(words, _ANY_DAY)
    except UserError:
        return False
    return True


TOO_LONG = Text("The command is {length} characters long. The limit is {most}.")
UNCLOSED_QUOTE = Text("A quote is not closed in “{line}”")
SHELL_CHARACTER = Text("“{character}” is not allowed. Type a single command, without shell syntax.")
UNSUPPORTED_CHARACTER = Text("“{character}” ({code}) is not allowed. Use plain letters, digits and hyphens.")
RIGHT_TO_LEFT = Text(
    "The command contains a right-to-left character ({code}), which can disguise text. Retype it in plain letters."
)
INVISIBLE = Text("The command contains an invisible control character ({code}). Retype it instead of pasting.")
