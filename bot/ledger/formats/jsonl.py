"""An event as a line of JSON that can be verified: the exact text that was hashed is in it, as text."""

from __future__ import annotations

from bot.core.events import canonical
from bot.ledger.formats.record import Record


def format_jsonl(record: Record) -> str:
    """ASCII, so no reader takes a character in it for the end of the line."""
    chain = {"prev_hash": record.prev_hash, "hash": record.hash}
    return canonical({"type": "event", "v": 1, "seq": record.seq, **chain, "body": record.text})
