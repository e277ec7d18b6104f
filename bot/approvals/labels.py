"""Display labels for request states and severities."""

from collections.abc import Mapping

from bot.approvals.request import State
from bot.core.action import Severity
from bot.core.i18n import Text
from bot.core.run_result import RunResult


def with_severity(level: Severity, text: Text) -> Text:
    if level not in SEVERITY_LABELS:
        return text
    return WITH_SEVERITY.format(level=SEVERITY_LABELS[level], text=text)


def is_done_with_warning(state: State, result: RunResult | None) -> bool:
    """Return whether a success has left a warning or a Problem."""
    return state is State.SUCCEEDED and result is not None and result.level in {Severity.WARNING, Severity.BAD}


def state_icon(state: State, result: RunResult | None) -> str:
    """Return the icon of a request. A success is green only if its report is."""
    if result and result.is_unverified:
        return "❓"
    if result and is_done_with_warning(state, result):
        return "⛔" if result.level is Severity.BAD else "⚠️"
    return STATE_ICONS[state]


def state_label(state: State, result: RunResult | None, *, is_rollout: bool = False) -> Text:
    if result and result.is_unverified:
        return _RESULT_UNKNOWN
    return (ROLLOUT_STATE_LABELS if is_rollout else STATE_LABELS)[state]


_RESULT_UNKNOWN = Text("result unknown")
WITH_SEVERITY = Text("{level} · {text}")
SEVERITY_LABELS: Mapping[Severity, Text] = {
    Severity.GOOD: Text("OK"),
    Severity.WARNING: Text("Warning"),
    Severity.BAD: Text("Problem"),
    Severity.UNKNOWN: Text("Unknown"),
}
STATE_LABELS: Mapping[State, Text] = {
    State.PENDING: Text("waiting for approval"),
    State.APPROVED: Text("approved and queued"),
    State.ACTIVE: Text("in progress"),
    State.RUNNING: Text("running"),
    State.SUCCEEDED: Text("done"),
    State.FAILED: Text("failed"),
    State.ABORTED: Text("aborted"),
    State.DENIED: Text("denied"),
    State.CANCELLED: Text("cancelled by the requester"),
    State.EXPIRED: Text("expired"),
    State.SUPERSEDED: Text("superseded"),
    State.INDETERMINATE: Text("in an unknown state"),
    State.RECONCILED: Text("resolved manually"),
    State.REFUSED: Text("blocked by a check"),
}
ROLLOUT_STATE_LABELS: Mapping[State, Text] = {
    **STATE_LABELS,
    State.FAILED: Text("halted"),
    State.ABORTED: Text("stopped"),
}
# For accessibility, always show an icon together with its label.
STATE_ICONS: Mapping[State, str] = {
    State.PENDING: "🟡",
    State.APPROVED: "🔵",
    State.ACTIVE: "▶️",
    State.RUNNING: "🔄",
    State.SUCCEEDED: "✅",
    State.FAILED: "❌",
    State.ABORTED: "🟠",
    State.DENIED: "🚫",
    State.CANCELLED: "↩️",
    State.EXPIRED: "⌛",
    State.SUPERSEDED: "🔀",
    State.INDETERMINATE: "❓",
    State.RECONCILED: "⚖️",
    State.REFUSED: "⛔",
}
