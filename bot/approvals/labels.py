"""Display labels for request states and severities."""

from __future__ import annotations

from collections.abc import Mapping

from bot.approvals.request import State
from bot.core.action import Severity
from bot.core.i18n import Text


def with_severity(level: Severity, said: Text) -> Text:
    """Prefix a message with its severity, for readers who cannot see the icon. Notes get no prefix."""
    return WITH_SEVERITY.format(level=SEVERITY_LABELS[level], said=said) if level in SEVERITY_LABELS else said


WITH_SEVERITY = Text(en="{level} · {said}", fr="{level} · {said}")
SEVERITY_LABELS: Mapping[Severity, Text] = {
    Severity.GOOD: Text(en="OK", fr="OK"),
    Severity.WARNING: Text(en="Warning", fr="Attention"),
    Severity.BAD: Text(en="Problem", fr="Problème"),
    Severity.UNKNOWN: Text(en="Unknown", fr="Inconnu"),
}
STATE_LABELS: Mapping[State, Text] = {
    State.PENDING: Text(en="waiting for approval", fr="en attente d'approbation"),
    State.APPROVED: Text(en="approved and queued", fr="approuvée, en file d'attente"),
    State.RUNNING: Text(en="running", fr="en cours"),
    State.SUCCEEDED: Text(en="done", fr="terminée"),
    State.FAILED: Text(en="failed", fr="en échec"),
    State.ABORTED: Text(en="aborted", fr="interrompue"),
    State.DENIED: Text(en="denied", fr="rejetée"),
    State.CANCELLED: Text(en="cancelled by the requester", fr="annulée par le demandeur"),
    State.EXPIRED: Text(en="expired", fr="expirée"),
    State.SUPERSEDED: Text(en="superseded", fr="caduque"),
    State.INDETERMINATE: Text(en="in an unknown state", fr="dans un état inconnu"),
    State.RECONCILED: Text(en="resolved manually", fr="résolue manuellement"),
    State.REFUSED: Text(en="blocked by a check", fr="bloquée par une vérification"),
}
# For accessibility, always show an icon together with its label.
STATE_ICONS: Mapping[State, str] = {
    State.PENDING: "🟡",
    State.APPROVED: "🔵",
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
