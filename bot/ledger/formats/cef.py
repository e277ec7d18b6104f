"""ArcSight Common Event Format (CEF), version 0."""

import re
from collections.abc import Mapping

from bot.core.events import canonical
from bot.core.names import truncate
from bot.ledger.formats.product import NAME, VERSION
from bot.ledger.formats.record import Record
from bot.ledger.formats.severity import EventSeverity, event_severity, event_status
from bot.ledger.formats.shortening import show_command
from bot.ledger.outside import OutsideChange, read_outside

MAX_MSG_LENGTH = 1023  # CEF's limit for `msg`
_SEVERITIES: Mapping[EventSeverity, int] = {
    EventSeverity.INFORMATIONAL: 1,
    EventSeverity.LOW: 3,
    EventSeverity.MEDIUM: 6,
    EventSeverity.HIGH: 9,
}
_IN_HEADER = re.compile(r"([\\|])")
_IN_VALUE = re.compile(r"([\\=])")


def format_cef(record: Record) -> str:
    """Format an event as one line. Long details are truncated in `msg`, and `cs4` then says where the rest is."""
    kind = record.get_str("kind") or "unreadable"
    head = ("CEF:0", NAME, NAME, VERSION, kind, kind.replace(".", " "), str(_SEVERITIES[event_severity(record)]))
    pairs = (f"{key}={_escape_value(value)}" for key, value in _extension(record).items() if value)
    return "|".join((*map(_escape_header, head), " ".join(pairs)))


def _extension(record: Record) -> dict[str, str]:
    detail = canonical(record.detail)
    is_shortened = len(detail) > MAX_MSG_LENGTH or record.full_text is not None
    outside = read_outside(record.get_str("kind"), record.detail)
    return {
        "rt": str(record.at_us // 1000),
        "externalId": record.get_str("event_id"),
        "suser": outside.qualified_account if isinstance(outside, OutsideChange) else record.get_str("actor"),
        "act": record.get_str("action"),
        "outcome": event_status(record).name.lower(),
        "reason": record.get_str("outcome"),
        **_custom_field("cs1", "cluster", record.get_str("cluster")),
        **_custom_field("cs2", "request", record.get_str("request_id")),
        **_custom_field("cs3", "hash", record.hash),
        **_custom_field("cn1", "seq", str(record.seq)),
        **_custom_field("cs4", "shortened", show_command(record.seq) if is_shortened else ""),
        **_custom_field("cs5", "person", record.person),
        "msg": truncate(detail, MAX_MSG_LENGTH),
    }


def _custom_field(key: str, label: str, value: str) -> dict[str, str]:
    return {f"{key}Label": label, key: value} if value else {}


def _escape_header(word: str) -> str:
    return _IN_HEADER.sub(r"\\\1", " ".join(word.split()))


def _escape_value(word: str) -> str:
    return _IN_VALUE.sub(r"\\\1", word).replace("\r", "\\r").replace("\n", "\\n")
