"""The state of a node's ZFS pools and LVM thin pools, and the storage errors that its pvestatd logged."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from typing import ClassVar, Self

from bot.cluster.parsing.journal import LogLine, parse_journal
from bot.core.action import CommandResult, ParseError

_KSTAT = "/proc/spl/kstat/zfs"
_STATE = re.compile(rf"{_KSTAT}/([^/]+)/state:(\w+)")
_THIN = re.compile(r"\s*([^:\s]+):([^:\s]+):(\S{10}):([\d.]*):([\d.]*)\s*")
_NOT_INSTALLED = 127


@dataclass(frozen=True)
class ZfsPools:
    """The health of each imported pool, such as ONLINE, DEGRADED or SUSPENDED.

    Unlike `zpool`, these files cannot block on a failing pool (OpenZFS, module/zfs/spa_stats.c, spa_state_init).
    """

    ARGV: ClassVar[tuple[str, ...]] = ("grep", "-r", "--include=state", ".", _KSTAT)

    states: Mapping[str, str] = field(default_factory=dict)

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        # The directory is missing until the module is loaded, and those of datasets come and go.
        errors = [line for line in output.stderr.splitlines() if "No such file or directory" not in line]
        if output.exit > 2 or errors or output.truncated:
            raise ParseError(f"exit {output.exit}: {output.stderr.strip()[:200]!r}")
        return cls({row[1]: row[2] for row in _match_lines(_STATE, output.stdout)})


@dataclass(frozen=True)
class ThinPool:
    """One thin pool.

    Attributes:
        health: The ninth character of `lv_attr`: F if failed, M if read-only (lvs(8)).
        is_active: Whether LVM has activated it.
        has_usage: Whether LVM reported the percentages. If not, as for an inactive pool, they are 0.
    """

    health: str
    data_percent: float
    metadata_percent: float
    is_active: bool = True
    has_usage: bool = True


@dataclass(frozen=True)
class ThinPools:
    """The thin pools by VG/LV. pvestatd publishes their data usage, but not that of their metadata."""

    ARGV: ClassVar[tuple[str, ...]] = (
        *("timeout", "-k", "1", "2", "lvs", "--noheadings", "--separator", ":", "--select", "segtype=thin-pool"),
        *("--options", "vg_name,lv_name,lv_attr,data_percent,metadata_percent"),
    )

    by_name: Mapping[str, ThinPool] = field(default_factory=dict)

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        if output.exit == _NOT_INSTALLED:
            return cls()
        if output.exit != 0 or output.truncated:
            raise ParseError(f"exit {output.exit}: {output.stderr.strip()[:200]!r}")
        rows = (row.groups() for row in _match_lines(_THIN, output.stdout))
        return cls(
            {
                f"{group}/{name}": ThinPool(
                    flags[8],
                    float(data or 0),
                    float(metadata or 0),
                    # A pool that only its volumes keep active has the state "-", but reports its usage.
                    is_active=flags[4] != "-" or bool(metadata),
                    has_usage=bool(metadata),
                )
                for group, name, flags, data, metadata in rows
            }
        )


@dataclass(frozen=True)
class StorageLog:
    """The last messages of pvestatd, which logs in every round why it cannot activate a storage."""

    ARGV: ClassVar[tuple[str, ...]] = (
        *("journalctl", "--identifier=pvestatd", "--since=-5min", "--no-pager", "--quiet"),
        *("--output=json", "--output-fields=MESSAGE"),
    )

    lines: tuple[LogLine, ...] = ()

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        if output.exit != 0 or output.truncated:
            raise ParseError(output.stderr.strip() or f"exit code {output.exit}, incomplete log")
        return cls(parse_journal(output.stdout))

    def last_error(self, storage: str, volume: str = "") -> LogLine | None:
        """Return the last line that names the storage, or the VG/LV behind it (LvmThinPlugin.pm: activate_lv)."""
        names = [f"storage '{re.escape(storage)}'", f"^{re.escape(storage)}: "]
        if volume:
            names.append(rf"(?<![\w+./-]){re.escape(volume)}(_t(meta|data))?(?![\w+-]|\.\w)")
        return next((line for line in reversed(self.lines) if re.search("|".join(names), line.text)), None)


def _match_lines(pattern: re.Pattern[str], text: str) -> Iterator[re.Match[str]]:
    for number, line in enumerate(text.splitlines(), 1):
        if not (match := pattern.fullmatch(line)):
            raise ParseError(f"line {number}: {line[:200]!r}")
        yield match
