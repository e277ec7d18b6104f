"""Separate the command in a Slack message from what only accompanies it: quotes, strikethrough and further lines.

Slack repeats the formatting of a message's `rich_text` blocks as marks in its `text`, which is all that a slash command
has (docs.slack.dev/messaging/formatting-message-text).
"""

import re
from dataclasses import dataclass

from bot.commands.syntax.tokenizer import MAX_LINE_LENGTH, QUOTED_VALUE
from bot.core.free_text import DASH, find_reasons
from bot.core.wording.slash_command import strip_command_name

_BREAK = r"[\n\r\u2028\u2029]"
_QUOTE_MARK = r"(?:&gt;|>)"  # a slash command's text is not escaped
_QUOTE = re.compile(rf"\s*{_QUOTE_MARK}")
_QUOTE_TO_END = re.compile(rf"\s*{_QUOTE_MARK}{{3}}")
_QUOTE_INSIDE = re.compile(rf"{_BREAK}\s*{_QUOTE_MARK}")
_BREAK_OR_BLOCK = re.compile(rf"```(?P<code>.*?)```|{_BREAK}", re.DOTALL)
_REST_OF_LINE = re.compile(r"[^\n\r\u2028\u2029]*")
_OPTION = re.compile(rf"\s*{DASH}+[^\W\d]")
# A tilde is literal in code, in a quoted value, inside a word and before a space, as in `~5 min, or ~ 10`.
_LITERAL_OR_STRUCK = re.compile(
    rf"(?<![^\s=,:])(?:{QUOTED_VALUE}|`+[^`]+`+"
    r"|(?P<style>[*_]*)~(?P<struck>[^\s~](?:[^~]*[^\s~])?)~(?P=style)(?![^\s,]))"
)
_GAP = "\x00"
_GAPS_IN_LIST = re.compile(rf"(?:,\s*{_GAP})+|(?:{_GAP},\s*)+")
_GAPS = re.compile(rf" ?{_GAP}")
_COURTESY = re.compile(r"(?:please|thanks|thank you|merci)[\s!.]*", re.IGNORECASE)


@dataclass(frozen=True)
class MessageText:
    """A message's command, and what was left out of it.

    Attributes:
        line: The first line that is neither quoted nor struck through, or "".
        set_aside: The quoted and struck-through text, which its author does not mean as an argument.
        further_lines: The other lines, which may change what the first one means.
    """

    line: str
    set_aside: tuple[str, ...] = ()
    further_lines: tuple[str, ...] = ()


def split_message(text: str) -> MessageText:
    """Find the command. Text that the tokenizer will refuse for its length or a NUL stays whole."""
    if len(text) > MAX_LINE_LENGTH or _GAP in text:
        return MessageText(text)

    own_lines: list[str] = []
    set_aside: list[str] = []
    is_rest_quoted = False
    for line in _split_lines(text):
        is_rest_quoted |= _QUOTE_TO_END.match(line) is not None
        if is_rest_quoted or _QUOTE.match(line):
            set_aside.append(line.strip())
            continue
        kept, struck = _remove_struck(line)
        set_aside += struck
        is_courtesy = bool(own_lines) and _COURTESY.fullmatch(kept) is not None
        if strip_command_name(kept) and not is_courtesy:
            own_lines.append(kept)
    return MessageText(own_lines[0] if own_lines else "", tuple(set_aside), tuple(own_lines[1:]))


def _split_lines(text: str) -> list[str]:
    """Split at line breaks and around code blocks, except inside a reason in quotation marks."""
    reasons = _find_whole_reasons(text)
    lines = []
    start = 0
    for border in _BREAK_OR_BLOCK.finditer(text):
        before = text[start : border.start()]
        is_block = border["code"] is not None
        is_in_reason = any(border.start() in reason for reason in reasons)
        if is_in_reason or (is_block and _QUOTE.match(before)):
            continue
        lines.append(before)
        if is_block:
            lines += _split_code(border["code"])
        start = border.end()
    return [line for line in (*lines, text[start:]) if line.strip()]


def _find_whole_reasons(text: str) -> list[range]:
    """Leave out a reason that ends in a quote, if that quote goes on: its rest would be read as arguments."""
    reasons = []
    for reason in find_reasons(text):
        rest = _REST_OF_LINE.match(text, reason.end)
        is_followed = rest is not None and bool(rest[0].strip())
        if not (is_followed and _QUOTE_INSIDE.search(text, reason.start, reason.end)):
            reasons.append(range(reason.start, reason.end))
    return reasons


def _split_code(code: str) -> list[str]:
    """Join a command that is wrapped before its options. Any other line of the block is a line of its own."""
    lines: list[str] = []
    for line in _split_lines(code):
        if lines and _OPTION.match(line):
            lines[-1] += f" {line.strip()}"
        else:
            lines.append(line.strip())
    return lines


def _remove_struck(line: str) -> tuple[str, list[str]]:
    """Return the line without its struck-through words and their commas, and those words."""
    struck = []

    def mark_gap(span: re.Match[str]) -> str:
        if span["struck"] is None:
            return span[0]
        struck.append(span["struck"])
        return _GAP

    marked = _LITERAL_OR_STRUCK.sub(mark_gap, line)
    return _GAPS.sub("", _GAPS_IN_LIST.sub("", marked)).strip(), struck
