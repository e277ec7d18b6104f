"""What a refused change can offer in its place. `bot.commands.plans.alternatives` offers only one that would plan."""

from dataclasses import dataclass
from typing import Any

from bot.core.i18n import Text


@dataclass(frozen=True)
class Alternative:
    """Another way to the same end.

    Attributes:
        reason: Why it would work. A delegate reads it, so it names no guest.
        args: Its arguments. The risks that were accepted for the refused change are left out of its command.
        subcommand: The name of another subcommand of the same action, if it is one.
    """

    reason: Text
    args: Any
    subcommand: str = ""
