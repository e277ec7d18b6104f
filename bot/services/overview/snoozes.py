"""State which nodes are snoozed, or the whole cluster. It matters most while nothing is wrong yet."""

from __future__ import annotations

from bot.core.action import Finding, Severity
from bot.core.i18n import Text
from bot.services.monitoring.snoozes import SNOOZE, group_by_command, name_targets
from bot.services.overview.state import OverviewState

_MAX_LINES = 3


def list_wide_snoozes(state: OverviewState) -> list[Finding]:
    """Return a note for each command that set some, with the cluster's first."""
    wide = sorted((snooze for snooze in state.snoozes if snooze.is_wide), key=lambda snooze: snooze.node)
    groups = group_by_command(wide)
    texts = [_SNOOZED.format(targets=name_targets(group), note=group[0].note) for group in groups[:_MAX_LINES]]
    if others := [snooze for group in groups[_MAX_LINES:] for snooze in group]:
        texts.append(_ALSO_SNOOZED.format(targets=name_targets(others)))
    command = SNOOZE if state.may_run(SNOOZE) else ""
    return [Finding(Severity.NOTE, text, command=command) for text in texts]


_SNOOZED = Text("Alerts for {targets} · {note}", code="overview.snoozed")
_ALSO_SNOOZED = Text("Also snoozed: {targets}", code="overview.more-snoozes")
