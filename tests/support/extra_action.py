"""Load an action file as if it were in bot/actions."""

import sys
from unittest.mock import patch

from bot import actions


def load_with(directory, name, source):
    """Return all actions, including the one that `source` defines."""
    (directory / f"{name}.py").write_text(source, encoding="utf-8")
    with patch.object(actions, "__path__", [*actions.__path__, str(directory)]):
        sys.modules.pop(f"bot.actions.{name}", None)
        return actions.load_actions()
