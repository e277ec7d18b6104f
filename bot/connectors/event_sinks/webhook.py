"""A server that is given the events by HTTP, a line for each, and says that it has them."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from typing import ClassVar

from bot.connectors.event_sinks.errors import SinkError
from bot.connectors.http import post
from bot.core.i18n import Text
from bot.core.names import Secret
from bot.ledger.formats import Record

SEQUENCE_HEADER = "X-Pve-Cluster-Bot-Sequence"  # FIRST-LAST: the same once more is the same events


@dataclass(frozen=True)
class WebhookSink:
    """*url* may hold a token, so it is never shown. *authorization*: the header's whole value, if there is one."""

    url: Secret
    form: Callable[[Record], str]
    authorization: Secret | None = None
    says_what_it_keeps: ClassVar = True

    def send(self, records: Sequence[Record]) -> None:
        """Raise `NotSent` unless the server says that it has them all."""
        body = "".join(f"{self.form(record)}\n" for record in records).encode()
        headers = {"Content-Type": "application/x-ndjson", SEQUENCE_HEADER: f"{records[0].seq}-{records[-1].seq}"}
        if self.authorization:
            headers["Authorization"] = self.authorization.reveal()
        done = post(self.url, body, headers)
        if done.status is None:
            raise SinkError(NO_RESPONSE.format(host=done.host, why=done.why))
        if not done.is_success:
            raise SinkError(REJECTED.format(host=done.host, status=done.status))


NO_RESPONSE = Text(en="{host} does not answer ({why})", fr="{host} ne répond pas ({why})")
REJECTED = Text(en="{host} answers with status {status}", fr="{host} répond avec le statut {status}")
