"""Short forms of package lists and apt errors, for findings."""

from __future__ import annotations

from bot.core.names import abbreviate as abbreviate  # noqa: PLC0414
from bot.core.names import truncate
from bot.core.redact import redact_log


def first_error(text: str) -> str:
    """Return apt's first error. Later ones mislead: after a 401, apt also calls the repository unsigned."""
    lines = text.strip().splitlines() or [""]
    line = next((line.removeprefix("E: ") for line in lines if line.startswith("E: ")), lines[0])
    return truncate(redact_log(" ".join(line.split())), 200)
