"""The guests' part of `reboot`, `update` and `return`: `Drain` empties a node, and `Restore` brings its guests back."""

from bot.cluster.operations.guests.facts import Facts, followup_facts
from bot.cluster.operations.guests.steps import require_no_running_guests
from bot.cluster.operations.reboot.guests.drain import Drain
from bot.cluster.operations.reboot.guests.restore import Restore

__all__ = ["Drain", "Facts", "Restore", "followup_facts", "require_no_running_guests"]
