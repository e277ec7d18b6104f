"""The guests' part of `reboot`, `update` and `return`: `Drain` empties a node, and `Restore` brings its guests back."""

from bot.actions.reboot.guests.drain import Drain
from bot.actions.reboot.guests.facts import Facts, followup_facts
from bot.actions.reboot.guests.restore import Restore
from bot.actions.reboot.guests.steps import require_no_running_guests

__all__ = ["Drain", "Facts", "Restore", "followup_facts", "require_no_running_guests"]
