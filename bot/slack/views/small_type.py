"""Lay out a report's labelled values: in normal or small type, and with their buttons."""

from bot.core.action import Cell, Report
from bot.core.i18n import Language, Text
from bot.slack.views import block_kit
from bot.slack.views.block_kit import COMMAND_ACTION_ID, FORM_ACTION_ID, Block


def render_pairs(report: Report, language: Language) -> list[Block]:
    """Render the values that need attention one per line, then each group of `small_pairs` as a run of small type."""
    small = [label for group in report.small_pairs for label in group]
    blocks: list[Block] = []
    waiting: list[tuple[Text, Cell]] = []
    for number, (label, value) in enumerate(report.pairs):
        if button := report.pair_buttons.get(number):
            last = (label, block_kit.cell_text(value, language).rstrip("\n"))  # the button separates the pairs
            blocks += block_kit.pairs((*waiting, last), language)
            action_id = FORM_ACTION_ID if button.has_form else COMMAND_ACTION_ID
            blocks.append(block_kit.button_row(action_id, button.line, button.label.render(language)))
            waiting = []
        elif label not in small:
            waiting.append((label, value))
    blocks += block_kit.pairs(tuple(waiting), language)
    for group in report.small_pairs:
        values = [
            block_kit.LABEL.format(label=label).render(language) + block_kit.cell_text(value, language)
            for label, value in report.pairs
            if label in group
        ]
        if values:
            blocks.append(block_kit.context(" · ".join(values)))
    return blocks
