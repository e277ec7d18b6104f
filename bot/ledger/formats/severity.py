"""Classify events by severity and by success or failure, for external systems."""

from collections.abc import Mapping
from enum import IntEnum

from bot.core.events import EventType
from bot.ledger.formats.record import Record
from bot.ledger.outside import OUTSIDE_KINDS


class EventSeverity(IntEnum):
    """The values of OCSF's `severity_id`."""

    INFORMATIONAL = 1
    LOW = 2
    MEDIUM = 3
    HIGH = 4


class EventStatus(IntEnum):
    """The values of OCSF's `status_id`."""

    UNKNOWN = 0
    SUCCESS = 1
    FAILURE = 2


# All other event types are informational.
_SEVERITIES: Mapping[str, EventSeverity] = {
    EventType.COMMAND_REFUSED: EventSeverity.LOW,
    EventType.COMMAND_FAILED: EventSeverity.MEDIUM,
    EventType.REQUEST_REFUSED: EventSeverity.LOW,
    EventType.REQUEST_DENIED: EventSeverity.LOW,
    EventType.VOTE_REFUSED: EventSeverity.LOW,
    EventType.RUN_ABORTED: EventSeverity.LOW,
    EventType.RUN_FAILED: EventSeverity.MEDIUM,
    EventType.RUN_INDETERMINATE: EventSeverity.HIGH,
    EventType.RUN_UNDONE: EventSeverity.MEDIUM,
    EventType.BREAKGLASS_OPENED: EventSeverity.HIGH,
    EventType.OUTSIDE_TASK: EventSeverity.LOW,
    EventType.OUTSIDE_EDIT: EventSeverity.LOW,
    EventType.OUTSIDE_GAP: EventSeverity.LOW,
    EventType.OUTSIDE_FLOOD: EventSeverity.MEDIUM,
}
_OUTSIDE_STATUSES = {"succeeded": EventStatus.SUCCESS, "failed": EventStatus.FAILURE}
_FAILED = ("refused", "failed", "denied", "aborted", "expired", "superseded", "undone")


def event_severity(record: Record) -> EventSeverity:
    return _SEVERITIES.get(record.get_str("kind"), EventSeverity.INFORMATIONAL)


def event_status(record: Record) -> EventStatus:
    """Classify an event. An indeterminate run or unreadable event is UNKNOWN, never FAILURE."""
    kind = record.get_str("kind")
    if not kind or kind == EventType.RUN_INDETERMINATE:
        return EventStatus.UNKNOWN
    if kind in OUTSIDE_KINDS:
        return _OUTSIDE_STATUSES.get(record.get_str("outcome"), EventStatus.UNKNOWN)
    return EventStatus.FAILURE if kind.endswith(_FAILED) else EventStatus.SUCCESS
