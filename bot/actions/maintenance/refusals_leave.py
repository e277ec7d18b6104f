"""What forbids `maintenance leave`."""

from bot.actions.maintenance.refusals import (
    ASLEEP,
    NO_QUORUM,
    NO_SUCH_NODE,
    NO_TELLER,
    NO_VIEW,
    NOT_KNOWN,
    TOO_OLD,
)
from bot.text import Text

__all__ = [
    "ASLEEP",
    "NOT_IN",
    "NOT_KNOWN",
    "NO_QUORUM",
    "NO_SUCH_NODE",
    "NO_TELLER",
    "NO_VIEW",
    "TOO_OLD",
]
NOT_IN = Text(code="maintenance.not-enabled", en="{node} is not in maintenance", fr="{node} n'est pas en maintenance")
