"""Which backups a retention keeps (pve-storage 9.1.7, Storage.pm: prune_mark_backup_group)."""

from __future__ import annotations

import re
from collections.abc import Collection, Mapping
from datetime import UTC, datetime

# In the order in which they apply, with the format that names a backup's period.
_PERIODS = {
    "last": "%F %T",
    "hourly": "%F %H",
    "daily": "%F",
    "weekly": "%G-%V",
    "monthly": "%Y-%m",
    "yearly": "%Y",
}


def parse_retention(options: Mapping[str, str]) -> dict[str, int] | None:
    """Return the counts by period, which are empty if all is kept, or None if the options set no retention."""
    if text := options.get("prune-backups"):
        counts = {period: int(count) for period, count in re.findall(r"keep-(\w+)=(\d{1,9})", text)}
        return {} if counts.get("all") else {period: counts[period] for period in _PERIODS if counts.get(period)}
    if (most := options.get("maxfiles", "")).isdecimal():  # Proxmox VE 8
        return {"last": int(most)} if int(most) else {}
    return None


def format_retention(retention: Mapping[str, int]) -> str:
    return ",".join(f"keep-{period}={count}" for period, count in retention.items())


def find_displaced(
    times_s: Collection[int], new_s: int, next_job_s: int | None, retention: Mapping[str, int], utc_offset_s: int
) -> set[int]:
    """Return the backups that pruning keeps without the new one but not with it, now or after the job's next run."""
    displaced: set[int] = set()
    for later in ((), *([(next_job_s,)] if next_job_s else ())):
        without = find_kept({*times_s, *later}, retention, utc_offset_s)
        displaced |= without - find_kept({*times_s, *later, new_s}, retention, utc_offset_s)
    return displaced.intersection(times_s)


def find_kept(times_s: set[int], retention: Mapping[str, int], utc_offset_s: int) -> set[int]:
    if not retention:
        return times_s
    kept: set[int] = set()
    undecided = sorted(times_s, reverse=True)
    for period, count in retention.items():
        names = {at_s: datetime.fromtimestamp(at_s + utc_offset_s, UTC).strftime(_PERIODS[period]) for at_s in times_s}
        covered = {names[at_s] for at_s in kept}
        added: set[str] = set()
        for at_s in [*undecided]:
            if names[at_s] in covered:
                continue
            if names[at_s] not in added:
                if len(added) >= count:
                    break
                added.add(names[at_s])
                kept.add(at_s)
            undecided.remove(at_s)
    return kept
