"""The input of the formatters."""

import json
from collections.abc import Mapping
from dataclasses import dataclass, field
from functools import cached_property

from bot.core.action import Json
from bot.ledger.holders import recorded_name

NO_BODY: Mapping[str, Json] = {}


@dataclass(frozen=True)
class Record:
    """A ledger row to export. `text` is the exact body that was hashed; the hashes are 64 hex digits.

    In a shortened event, `text` is an excerpt and `full_text` is the hashed body.
    `holder` is who had the actor's account at the time, if that was looked up.
    """

    seq: int
    text: str
    prev_hash: str
    hash: str
    full_text: str | None = None
    holder: str = field(default="", kw_only=True)

    @cached_property
    def body(self) -> Mapping[str, Json]:
        """The parsed text; empty if it is corrupt."""
        try:
            body = json.loads(self.text)
        except ValueError, RecursionError:
            return NO_BODY
        return body if isinstance(body, dict) else NO_BODY

    def get_str(self, name: str) -> str:
        """Return a string field of the body, or an empty string."""
        value = self.body.get(name)
        return value if isinstance(value, str) else ""

    @property
    def at_us(self) -> int:
        """The event time in Unix microseconds, or 0 if missing."""
        value = self.body.get("at_us")
        return value if isinstance(value, int) else 0

    @property
    def person(self) -> str:
        return recorded_name(self.get_str("actor"), self.detail) or self.holder

    @property
    def detail(self) -> Mapping[str, Json]:
        value = self.body.get("detail")
        return value if isinstance(value, dict) else NO_BODY
