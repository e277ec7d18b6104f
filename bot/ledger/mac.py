"""The stamp (HMAC-SHA256) on what the bot itself wrote into its database: who cannot read the key of [audit] makes none. Pure."""

from __future__ import annotations

import hmac
import json
from collections.abc import Mapping
from dataclasses import dataclass, field, fields, replace
from hashlib import sha256
from typing import Any

from bot.core.events import Event

MAC_FIELD = "stamp"  # in the detail of an event
COVERED_FIELDS = tuple(member.name for member in fields(Event))


@dataclass(frozen=True)
class RowMac:
    """*key*: b"" where [audit] has none: then nothing is stamped, and whatever stands there is taken for the bot's own."""

    key: bytes = field(default=b"", repr=False)

    def of(self, text: str) -> str:
        return hmac.new(self.key, text.encode(), sha256).hexdigest() if self.key else ""

    def verify(self, stamp: object, text: str) -> bool:
        return not self.key or hmac.compare_digest(str(stamp).encode(errors="replace"), self.of(text).encode())

    def sign_event(self, event: Event) -> Event:
        """It binds all that *event* says, also of which request."""
        if not self.key:
            return event
        return replace(event, detail={**event.detail, MAC_FIELD: self.of(_serialize(vars(event)))})

    def verify_event(self, body: Mapping[str, Any], request_id: str) -> bool:
        """Whether *body*, an event as the ledger has it, is one that was stamped for that request."""
        detail = {name: value for name, value in body["detail"].items() if name != MAC_FIELD}
        return self.verify(
            body["detail"].get(MAC_FIELD), _serialize({**body, "request_id": request_id, "detail": detail})
        )


def _serialize(event: Mapping[str, Any]) -> str:
    return json.dumps({name: event[name] for name in COVERED_FIELDS}, sort_keys=True)


NO_MAC = RowMac()
