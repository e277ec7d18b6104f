"""Split a report's labelled values between normal and small type."""

from __future__ import annotations

from bot.core.action import Report
from bot.core.i18n import Language
from bot.slack.views import block_kit
from bot.slack.views.block_kit import Block


def render_pairs(report: Report, language: Language) -> list[Block]:
    """Render the values that need attention one per line, then each group of `small_pairs` as a run of small type."""
    small = [label for group in report.small_pairs for label in group]
    blocks = block_kit.pairs(tuple(pair for pair in report.pairs if pair[0] not in small), language)
    for group in report.small_pairs:
        values = [
            block_kit.LABEL.format(label=label).render(language) + block_kit.cell_text(value, language)
            for label, value in report.pairs
            if label in group
        ]
        if values:
            blocks.append(block_kit.context(" · ".join(values)))
    return blocks
