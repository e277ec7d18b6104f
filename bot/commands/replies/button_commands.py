"""Parse the command of a button, for code that has no configuration at hand, such as a view."""

from functools import cache, lru_cache

from bot.actions import load_actions
from bot.commands.syntax.parser import Command, parse
from bot.core.i18n import UserError

_load_built_in_actions = cache(load_actions)


@lru_cache(maxsize=1_024)  # cards and Home tabs are rendered again and again
def parse_button(line: str) -> Command | None:
    """Return None unless it is a complete command of an action in `bot.actions`."""
    try:
        return parse(line, _load_built_in_actions())
    except UserError:
        return None
