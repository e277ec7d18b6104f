"""Render a report's sections within Slack's limits, without dropping any."""

from __future__ import annotations

import re
from collections.abc import Sequence
from dataclasses import replace

from bot.core.action import Json, Section, Severity
from bot.core.attachments import NavButton
from bot.core.i18n import Language, join_texts, verbatim
from bot.core.names import truncate
from bot.slack.views import block_kit
from bot.slack.views.block_kit import BUTTON_MAX, COMMAND_ACTION_ID, SEVERITY_ICONS, VALUE_MAX, Block

COMMAND_ACTION_IDS = re.compile(rf"\A{COMMAND_ACTION_ID}(/\d+)?\Z")
_GROUP_SIZES = (1, 4, 12, 25)  # Slack allows 25 buttons in a block


def render_sections(sections: Sequence[Section], language: Language, max_blocks: int = 40) -> list[Block]:
    """If blocks run short, several short sections share a row of buttons. In the end, all become short."""
    for size in _GROUP_SIZES:
        blocks = _render(sections, language, size)
        if len(blocks) <= max_blocks:
            return blocks
    short = [
        replace(section, findings=(), lines=(), buttons=section.buttons[:1], is_short=True) for section in sections
    ]
    return _render(short, language, _GROUP_SIZES[-1])


def _render(sections: Sequence[Section], language: Language, group_size: int) -> list[Block]:
    blocks: list[Block] = []
    buttons: list[NavButton] = []
    was_healthy = False
    for section in sections:
        is_healthy = section.level is Severity.GOOD
        if not section.buttons or is_healthy != was_healthy:
            blocks += _render_buttons(buttons, language)
            buttons = []
        blocks += _render_text(section, language)
        buttons += _label_buttons(section)
        was_healthy = is_healthy
        if not section.is_short or len(buttons) >= (_GROUP_SIZES[-1] if is_healthy else group_size):
            blocks += _render_buttons(buttons, language)
            buttons = []
    return block_kit.merge_rich_text(blocks + _render_buttons(buttons, language))


def _label_buttons(section: Section) -> Sequence[NavButton]:
    """Name the cluster on buttons that may share a row. A healthy one's only opens a report, so its name is enough."""
    if not section.is_short:
        return section.buttons
    name = verbatim(section.cluster)
    if section.level is Severity.GOOD:
        return [replace(button, label=name) for button in section.buttons]
    return [replace(button, label=join_texts((name, button.label), " · ")) for button in section.buttons]


def _render_text(section: Section, language: Language) -> list[Block]:
    title = join_texts((verbatim(SEVERITY_ICONS[section.level]), section.title), " ")
    blocks = block_kit.paragraph(title.render(language)) if section.is_short else block_kit.title(title, language)
    for finding in section.findings:
        blocks += block_kit.finding(finding, language)
    blocks += block_kit.paragraph("\n".join(line.render(language) for line in section.lines))
    if section.footer:
        footer = section.footer.render(language)
        spans = list(block_kit.localize_dates(footer))
        for span in spans:
            if span["type"] == "date":
                span["format"] = "{ago}"  # Slack computes the age when it displays the text
        blocks.append(block_kit.rich(*spans, text=footer))
    return blocks


def _render_buttons(buttons: Sequence[NavButton], language: Language) -> list[Block]:
    """Unlike the buttons for paging, these leave their message in place."""
    elements: list[Json] = []
    labels = []
    for button in buttons:
        if len(button.line) > VALUE_MAX:
            continue
        label = truncate(button.label.render(language), BUTTON_MAX - 1)
        action_id = f"{COMMAND_ACTION_ID}/{len(elements)}" if elements else COMMAND_ACTION_ID
        elements.append(
            {"type": "button", "action_id": action_id, "text": block_kit.plain(label), "value": button.line}
        )
        labels.append(label)
    return [Block({"type": "actions", "elements": elements}, ", ".join(labels))] if elements else []
