"""Resolve node names."""

import _socket  # what `socket` wraps: a third of its import time

from .command import CommandError
from .files import NODE


def own_ip() -> str:
    try:
        found = _addresses(NODE)
    except OSError as error:
        raise CommandError(f"hostname lookup '{NODE}' failed - {error.strerror}") from None
    for address in found:
        if not address.startswith("127."):
            return address
    raise CommandError(f"address lookup for '{NODE}' did not find any IP address")


def ip_of(name: str) -> str | None:
    try:
        return _addresses(name)[0]
    except OSError:
        return None


def _addresses(name: str) -> list[str]:
    """Resolve a name, passed as bytes because the IDNA codec is slow to import."""
    return [str(found[4][0]) for found in _socket.getaddrinfo(name.encode(), None, _socket.AF_INET)]
