"""Time units. Names ending in `_us` are in microseconds; timestamps count from the Unix epoch."""

from __future__ import annotations

SECOND_US = 1_000_000
MINUTE_US = 60 * SECOND_US
