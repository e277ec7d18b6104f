"""Draw a percentage as a text bar that fits a phone."""

from __future__ import annotations

_CELLS = 5


def format_bar(percent: float) -> str:
    filled = min(_CELLS, max(0, int(percent * _CELLS / 100 + 0.5)))
    return f"{'▰' * filled}{'▱' * (_CELLS - filled)} {percent:.0f}%"
