"""Events that a receiver did not take, or not surely."""

from __future__ import annotations

from bot.core.i18n import UserError


class SinkError(UserError):
    """Says why. Nothing of what was sent counts as kept."""
