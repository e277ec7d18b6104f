"""MERGED

The times that words have in UTC, as Slack shows them to whoever reads them: in their own zone. Pure.

The pieces of a message: each a block and the same in plain text. Pure.

People's and nodes' words go into plain_text, raw_text and rich_text elements only, which Slack takes literally;
so nothing needs escaping but the top-level text.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from dataclasses import dataclass
from itertools import chain

from bot.approvals.labels import with_severity
from bot.approvals.messages import OutboundMessage
from bot.core.action import Cell, CodeBlock, Finding, Json, Severity, Table
from bot.core.attachments import NavButton
from bot.core.i18n import Language, Text
from bot.core.timeparse import TIMESTAMP_PATTERN, parse_timestamp
from bot.core.units import SECOND_US

DATE_FORMAT = "{date_num} {time_secs}"
SINCE_PREFIX = re.compile(r"\b(?:since|depuis) $")


def localize_dates(words: str) -> Iterator[dict[str, Json]]:
    """Of rich text. What has no time in it stays one piece."""
    end = 0
    for found in re.finditer(TIMESTAMP_PATTERN, words):
        at_us = parse_timestamp(found[0])
        if at_us is not None:
            before = words[end : found.start()]
            # For how long by now, Slack itself says whenever it is read.
            shown = f"{DATE_FORMAT} ({{ago}})" if SINCE_PREFIX.search(before) else DATE_FORMAT
            yield from _text_element(before)
            yield {"type": "date", "timestamp": at_us // SECOND_US, "format": shown, "fallback": found[0]}
            end = found.end()
    yield from _text_element(words[end:])


def _text_element(words: str) -> Iterator[dict[str, Json]]:
    if words:
        yield {"type": "text", "text": words}


SEVERITY_ICONS = {
    Severity.GOOD: "✅",
    Severity.NOTE: "💬",
    Severity.WARNING: "⚠️",
    Severity.BAD: "⛔",
    Severity.UNKNOWN: "❔",
}
HEADER_MAX, BUTTON_MAX, VALUE_MAX = 150, 75, 2_000
COMMAND_ACTION_ID, FORM_ACTION_ID = "ask", "fill"
PAGE_ACTION_IDS = re.compile(r"\Aturn/\d\Z")
COMMAND_LABEL = Text(en="Ask: {line}", fr="Demander : {line}")
TEXT_MAX = 2_900  # of one element; Slack documents 3,000 for a section and nothing for rich text
COLUMN_WIDTH_MAX = 60
ROWS_MAX, COLUMNS_MAX, CELLS_MAX = 100, 20, 9_000
EMPTY = "–"  # Slack refuses an element or a cell without text
# Control characters and lone surrogates, which JSON or Slack would not carry, and what turns the reading direction round.
UNSAFE_CHARACTERS = re.compile("[\x00-\x08\x0b-\x1f\x7f-\x9f\ud800-\udfff\u202a-\u202e\u2066-\u2069]")
LABEL = Text(en="{label}: ", fr="{label} : ")
Object = dict[str, Json]


@dataclass(frozen=True)
class Block:
    """*text* is what a screen reader gets of *block*."""

    block: Object
    text: str

    @property
    def is_table(self) -> bool:
        return self.block["type"] == "table"

    @property
    def size(self) -> int:
        """How many characters of the top-level text it takes."""
        return len(escape(self.text))


def escape(words: str) -> str:
    """Slack's own three characters; after this nothing can mention, link or become markup."""
    return words.replace("&", "&amp;").replace("<", "&lt;").replace(">", "&gt;")


def plain(text: str) -> Object:
    return {"type": "plain_text", "text": clean(text), "emoji": False}


def build_message(to: str, drawn: list[Block], at_us: int) -> OutboundMessage:
    """One message of these, as it waits to be sent."""
    text = escape("\n".join(part.text for part in drawn))
    return OutboundMessage("message", to, {"text": text, "blocks": [part.block for part in drawn]}, at_us)


def headline(level: Severity, text: Text, language: Language) -> list[Block]:
    words = f"{SEVERITY_ICONS[level]} {clean(with_severity(level, text).render(language))}"
    if len(words) > HEADER_MAX:
        return [rich(_span(piece, bold=True), text=piece) for piece in _split_text(words)]
    return [Block({"type": "header", "text": plain(words)}, words)]


def pairs(rows: tuple[tuple[Text, Cell], ...], language: Language) -> list[Block]:
    """`label: value` lines, as many to a block as fit; a value too long for one goes on in the next."""
    blocks: list[list[tuple[str, str]]] = [[]]
    for line in _pair_lines(rows, language):
        if blocks[-1] and sum(len(name) + len(said) for name, said in [*blocks[-1], line]) > TEXT_MAX:
            blocks.append([])
        blocks[-1].append(line)
    return [_pairs(lines) for lines in blocks if lines]


def finding(found: Finding, language: Language) -> list[Block]:
    words = f"{SEVERITY_ICONS[found.level]} {clean(with_severity(found.level, found.text).render(language))}"
    fix = f"\n→ {clean(found.fix.render(language))}" if found.fix else ""
    return [rich(*_spans(piece), text=piece) for piece in _split_text(words + fix)]


def suggestion_button(found: Finding, cluster: str, language: Language) -> list[Block]:
    """The button that asks for what would mend it, where there is such a command of ours."""
    return command_button(found.ask, cluster, language) if found.ask else []


def command_button(ask: str, cluster: str, language: Language, named: Text = COMMAND_LABEL) -> list[Block]:
    """The button of a command; one too long for a button is typed."""
    line = f"{ask} --cluster {cluster}" if cluster else ask
    if len(line) > VALUE_MAX:
        return []
    label = named.format(line=ask).render(language)[:BUTTON_MAX]
    button: Object = {"type": "button", "action_id": COMMAND_ACTION_ID, "text": plain(label), "value": line}
    return [Block({"type": "actions", "elements": [button]}, label)]


def navigation_buttons(wanted: tuple[NavButton, ...], language: Language) -> list[Block]:
    """The buttons to the other pages, or to a form, side by side."""
    if not wanted:
        return []
    labels = [turn.label.render(language)[:BUTTON_MAX] for turn in wanted]
    buttons: list[Json] = [
        _button(FORM_ACTION_ID if turn.has_form else f"turn/{number}", turn.line, labels[number])
        for number, turn in enumerate(wanted)
    ]
    return [Block({"type": "actions", "elements": buttons}, " · ".join(labels))]


def _button(action_id: str, line: str, label: str) -> Object:
    return {"type": "button", "action_id": action_id, "text": plain(label), "value": line}


def next_steps(texts: tuple[Text, ...], language: Language) -> list[Block]:
    """What to do next, one line each."""
    words = "\n".join(f"→ {clean(text.render(language))}" for text in texts)
    return [rich(*_spans(piece), text=piece) for piece in _split_text(words)] if words else []


def table(drawn: Table, language: Language) -> list[Block]:
    """A native table where Slack can draw it, else lines of a fixed width."""
    rows = _rows(drawn, language)
    cells: list[Json] = [[_cell(cell) for cell in row] for row in rows]
    native = Block({"type": "table", "rows": cells}, align_columns(rows))
    if len(rows) > ROWS_MAX or len(drawn.columns) > COLUMNS_MAX or native.size > CELLS_MAX:
        return plain_table(drawn, language)
    return [*title(drawn.title, language), native]


def plain_table(drawn: Table, language: Language) -> list[Block]:
    """A table that is not the message's first: Slack draws one native table per message."""
    return [*title(drawn.title, language), *preformatted(align_columns(_rows(drawn, language)))]


def code(lines: CodeBlock, language: Language) -> list[Block]:
    return [*title(lines.title, language), *preformatted(cell_text(lines.lines, language))]


def title(text: Text | None, language: Language) -> list[Block]:
    words = clean(text.render(language)) if text else ""
    return [rich(_span(piece, bold=True), text=piece) for piece in _split_text(words)]


def context(words: str) -> Block:
    said = clean(words)[:TEXT_MAX]
    return Block({"type": "context", "elements": [plain(said)]}, said)


def preformatted(text: str) -> list[Block]:
    return [_preformatted(piece) for piece in _split_text(text)]


def merge_rich_text(drawn: list[Block]) -> list[Block]:
    """The same in as few blocks as hold it: rich text that follows rich text shares a block, up to a block's text."""
    found: list[Block] = []
    for part in drawn:
        found.append(_merge(found.pop(), part) if found and _can_merge(found[-1], part) else part)
    return found


def _can_merge(one: Block, other: Block) -> bool:
    is_rich = one.block["type"] == other.block["type"] == "rich_text"
    return is_rich and len(one.text) + len(other.text) < TEXT_MAX


def _merge(one: Block, other: Block) -> Block:
    elements = [*_end_line(_elements(one)), *_elements(other)]
    return Block({"type": "rich_text", "elements": elements}, f"{one.text}\n{other.text}")


def _end_line(elements: list[Json]) -> list[Json]:
    """A section does not end its line by itself, whatever follows it."""
    *before, last = elements
    if not isinstance(last, dict) or last["type"] != "rich_text_section":
        return elements
    spans = last["elements"] if isinstance(last["elements"], list) else []
    return [*before, {**last, "elements": [*spans, {"type": "text", "text": "\n"}]}]


def _elements(part: Block) -> list[Json]:
    elements = part.block["elements"]
    return elements if isinstance(elements, list) else []


def rich(*spans: Object, text: str) -> Block:
    section: Object = {"type": "rich_text_section", "elements": list(spans)}
    return Block({"type": "rich_text", "elements": [section]}, text)


def align_columns(rows: list[list[str]]) -> str:
    """In columns; one very wide cell is not worth padding all the others."""
    widths = [min(COLUMN_WIDTH_MAX, max(len(row[column]) for row in rows)) for column in range(len(rows[0]))]
    return "\n".join(
        "  ".join(cell.ljust(width) for cell, width in zip(row, widths, strict=True)).rstrip() for row in rows
    )


def cell_text(cell: Cell, language: Language) -> str:
    return clean(cell.render(language) if isinstance(cell, Text) else cell)


def clean(words: str) -> str:
    """What cannot be shown as it is becomes the replacement character, so that it is seen."""
    return UNSAFE_CHARACTERS.sub("\N{REPLACEMENT CHARACTER}", words)


def _pair_lines(rows: tuple[tuple[Text, Cell], ...], language: Language) -> Iterator[tuple[str, str]]:
    for label, value in rows:
        first, *more = _split_text(cell_text(value, language)) or [EMPTY]
        yield clean(LABEL.format(label=label).render(language)), first
        yield from (("", piece) for piece in more)


def _pairs(lines: list[tuple[str, str]]) -> Block:
    spans: list[Object] = []
    for number, (name, said) in enumerate(lines):
        bold = ("\n" if number else "") + name
        spans += [*([_span(bold, bold=True)] if bold else []), *_spans(said)]
    return rich(*spans, text="\n".join(name + said for name, said in lines))


def _rows(drawn: Table, language: Language) -> list[list[str]]:
    rows = [drawn.columns, *drawn.rows]
    return [[cell_text(cell, language) or EMPTY for cell in row] for row in rows]


def _cell(words: str) -> Json:
    return (
        rich(*_spans(words), text=words).block
        if TIMESTAMP_PATTERN.search(words)
        else {"type": "raw_text", "text": words}
    )


def _preformatted(text: str) -> Block:
    inner: Object = {"type": "rich_text_preformatted", "elements": [{"type": "text", "text": text}]}
    return Block({"type": "rich_text", "elements": [inner]}, text)


def _span(text: str, *, bold: bool = False, code: bool = False) -> Object:
    style: Object = {**({"bold": True} if bold else {}), **({"code": True} if code else {})}
    return {"type": "text", "text": text, **({"style": style} if style else {})}


def _spans(words: str) -> list[Object]:
    """`words between backticks` in a fixed width; what is typed there can do no more than that."""
    pieces = words.split("`")
    if len(pieces) % 2 == 0:
        return [*localize_dates(words)]
    spans = ([_span(one, code=True)] if number % 2 else localize_dates(one) for number, one in enumerate(pieces) if one)
    return [*chain.from_iterable(spans)] or [_span(words)]


def _split_text(text: str) -> list[str]:
    """*text* in pieces that fit, cut at line ends where there are any."""
    found: list[str] = []
    rest = text
    while len(rest) > TEXT_MAX:
        at = rest.rfind("\n", 1, TEXT_MAX) + 1 or TEXT_MAX
        found.append(rest[:at].rstrip("\n") or EMPTY)
        rest = rest[at:]
    return [*found, rest] if rest.strip() else found
