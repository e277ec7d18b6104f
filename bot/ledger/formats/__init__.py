"""The ledger's events in the forms that other systems read. Pure.

Every form carries the number and the hash of the event, so that what arrived can be held against the ledger.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping

from bot.ledger.formats.cef import format_cef
from bot.ledger.formats.jsonl import format_jsonl
from bot.ledger.formats.ocsf import format_ocsf
from bot.ledger.formats.record import Record

__all__ = ["FORMATTERS", "Record"]

# One line of text for one event, without its end.
FORMATTERS: Mapping[str, Callable[[Record], str]] = {"jsonl": format_jsonl, "ocsf": format_ocsf, "cef": format_cef}
