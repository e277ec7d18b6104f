"""Formatting of sizes and guest lists for messages about placement."""

from __future__ import annotations

from collections.abc import Iterable

from bot.cluster.placement.guest import Guest
from bot.core.i18n import Text

_MIB, _GIB = 1024**2, 1024**3


def format_gib(size: float) -> Text:
    """Format bytes in GiB, or in MiB below that. Only zero is shown as 0."""
    if abs(size) >= _GIB:
        return GIB.format(size=size / _GIB)
    return _IN_MIB.format(n=max(size / _MIB, 0.1) if size > 0 else size / _MIB)


def format_guests(guests: Iterable[Guest]) -> str:
    return ", ".join(guest.label for guest in guests)


def guest_count(count: int) -> Text:
    return GUEST_COUNT.format(n=count)


GIB = Text("{size} GiB")
_IN_MIB = Text("{n} MiB")
GUEST_COUNT = Text("{n} {n:guest|guests}")
DETAIL = Text("{guest} ({why})")
