"""How grave an event is, for systems that sort by it; and whether what it tells of came out well."""

from __future__ import annotations

from collections.abc import Mapping
from enum import IntEnum

from bot.core.events import EventType
from bot.ledger.formats.record import Record


class EventSeverity(IntEnum):
    """In the order of OCSF's severity, whose numbers they are."""

    INFORMATIONAL = 1
    LOW = 2
    MEDIUM = 3
    HIGH = 4


class EventStatus(IntEnum):
    """OCSF's status, whose numbers they are."""

    UNKNOWN = 0
    SUCCESS = 1
    FAILURE = 2


# What stands out; all else is informational.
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
}
_FAILED = ("refused", "failed", "denied", "aborted", "expired", "superseded", "undone")


def event_severity(record: Record) -> EventSeverity:
    return _SEVERITIES.get(record.get_str("kind"), EventSeverity.INFORMATIONAL)


def event_status(record: Record) -> EventStatus:
    """What could not be told is unknown, never a failure."""
    kind = record.get_str("kind")
    if not kind or kind == EventType.RUN_INDETERMINATE:
        return EventStatus.UNKNOWN
    return EventStatus.FAILURE if kind.endswith(_FAILED) else EventStatus.SUCCESS
