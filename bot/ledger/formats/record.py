"""One event of the ledger on its way out."""

from __future__ import annotations

import json
from collections.abc import Mapping
from dataclasses import dataclass
from functools import cached_property

from bot.core.action import Json

NO_BODY: Mapping[str, Json] = {}


@dataclass(frozen=True)
class Record:
    """*text*: the exact body that was hashed. *hash* and *prev_hash*: hex, 64 digits."""

    seq: int
    text: str
    prev_hash: str
    hash: str

    @cached_property
    def body(self) -> Mapping[str, Json]:
        """What the text says; nothing if somebody made it something else than the text of an event."""
        try:
            body = json.loads(self.text)
        except (ValueError, RecursionError):
            return NO_BODY
        return body if isinstance(body, dict) else NO_BODY

    def get_str(self, name: str) -> str:
        """One of the body's texts; "" if it has none."""
        value = self.body.get(name)
        return value if isinstance(value, str) else ""

    @property
    def at_us(self) -> int:
        """Microseconds since 1970, UTC; 0 where the text says no time."""
        value = self.body.get("at_us")
        return value if isinstance(value, int) else 0

    @property
    def detail(self) -> Mapping[str, Json]:
        value = self.body.get("detail")
        return value if isinstance(value, dict) else NO_BODY
