"""One POST to somebody else's server, of whose answer only the status counts."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from urllib.parse import urlsplit

import requests

from bot.core.names import Secret

TIMEOUT_S = 10.0


@dataclass(frozen=True)
class PostResult:
    """*host*: what may be shown of the address. *status*: None where there was no answer, and then *why*."""

    host: str
    status: int | None = None
    why: str = ""

    @property
    def is_success(self) -> bool:
        return self.status is not None and 200 <= self.status < 300


def post(url: Secret, body: bytes, headers: Mapping[str, str]) -> PostResult:
    """*url* may hold a token. Nobody is followed elsewhere, and what the answer says, perhaps without end, is not read."""
    address = url.reveal()
    host = urlsplit(address).hostname or "?"
    try:
        with requests.post(
            address, body, headers=headers, timeout=TIMEOUT_S, allow_redirects=False, stream=True
        ) as answer:
            return PostResult(host, answer.status_code)
    except requests.RequestException as error:
        return PostResult(host, why=type(error).__name__)
