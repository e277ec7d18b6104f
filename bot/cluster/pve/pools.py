"""The state of a node's ZFS pools and LVM thin pools, and the storage errors that its pvestatd logged."""

import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from typing import ClassVar, Self

from bot.cluster.parsing.journal import LogLine, parse_journal
from bot.cluster.parsing.perl_read import perl_read
from bot.core.action import CommandResult, ParseError
from bot.core.masks import JOURNAL_JSON, NO_SECRETS, Masks
from bot.core.script_files import load_script

_KSTAT = "/proc/spl/kstat/zfs"
_STATE = re.compile(rf"{_KSTAT}/([^/]+)/state:(\w+)")
_THIN = re.compile(r"\s*([^:\s]+):([^:\s]+):(\S{10}):([\d.]*):([\d.]*)\s*")
# A row of the table of `zpool status`: NAME STATE READ WRITE CKSUM. Large counts are abbreviated, as in 1.20K.
_DEVICE = re.compile(r"^\t *(\S+) +[A-Z]+((?: +\d[\d.]*[KMGTPE]?){3})(?!\S)", re.MULTILINE)
_NOT_INSTALLED = 127
_TIMED_OUT = 124
_ZPOOL_TIMEOUT_S = 5
_ZPOOL_FAILED = "zpool-status: exit"
_NO_POOL_LISTED = ("", "all pools are healthy", "no pools available")

_ZPOOL_PERL = perl_read(
    "zpool-status",
    load_script(__name__, "zpool_status.pl"),
    KSTAT=_KSTAT,
    TIMED_OUT=_TIMED_OUT,
    TIMEOUT_S=_ZPOOL_TIMEOUT_S,
    FAILED=_ZPOOL_FAILED,
)


@dataclass(frozen=True)
class ZfsPools:
    """The health of each imported pool, such as ONLINE, DEGRADED or SUSPENDED.

    Unlike `zpool`, these files cannot block on a failing pool (OpenZFS, module/zfs/spa_stats.c, spa_state_init).
    """

    ARGV: ClassVar[tuple[str, ...]] = ("grep", "-r", "--include=state", ".", _KSTAT)
    MASKS: ClassVar[Masks] = NO_SECRETS

    states: Mapping[str, str] = field(default_factory=dict)

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        # The directory is missing until the module is loaded, and those of datasets come and go.
        errors = [line for line in output.stderr.splitlines() if "No such file or directory" not in line]
        if output.exit > 2 or errors or output.truncated:
            raise ParseError(f"exit {output.exit}: {output.stderr.strip()[:200]!r}")
        return cls({row[1]: row[2] for row in _match_lines(_STATE, output.stdout)})


@dataclass(frozen=True)
class ZfsErrors:
    """The errors that leave a pool ONLINE.

    Attributes:
        pools: The pools with permanent data errors.
        devices: By pool, the devices whose READ, WRITE or CKSUM counter is not 0, even if ZFS has repaired the data.
        is_hung: Whether `zpool` did not answer in time, so that the errors are unknown.
    """

    ARGV: ClassVar[tuple[str, ...]] = _ZPOOL_PERL
    MASKS: ClassVar[Masks] = NO_SECRETS

    pools: tuple[str, ...] = ()
    is_hung: bool = False
    devices: Mapping[str, tuple[str, ...]] = field(default_factory=dict, kw_only=True)

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        if output.exit == _TIMED_OUT:
            return cls(is_hung=True)
        if output.exit != 0 or output.truncated or _ZPOOL_FAILED in output.stdout:
            raise ParseError(f"zpool status failed: {(output.stderr or output.stdout).strip()[-200:]!r}")
        start, *sections = re.split(r"(?m)^ *pool: (.+)\n", output.stdout)
        if not sections and start.strip() not in _NO_POOL_LISTED:
            raise ParseError(f"line 1: {start[:200]!r}")
        damaged = []
        devices = {}
        for pool, status in zip(sections[::2], sections[1::2], strict=True):
            if _has_data_errors(pool, status):
                damaged.append(pool)
            if with_errors := _find_devices_with_errors(status):
                devices[pool] = with_errors
        return cls(tuple(damaged), devices=devices)


def _find_devices_with_errors(status: str) -> tuple[str, ...]:
    """Return the rows with errors, which can also be those of a mirror, a RAIDZ group or the pool itself."""
    return tuple(name for name, counters in _DEVICE.findall(status) if counters.split() != ["0", "0", "0"])


def _has_data_errors(pool: str, status: str) -> bool:
    if re.search(r"(?m)^errors: (\d+ data errors|Permanent errors)", status):
        return True
    # A pool that cannot be opened has no error count. `ZfsPools` reports its state.
    if re.search(r"(?m)^(errors: No known data errors| state: (FAULTED|UNAVAIL))$", status):
        return False
    raise ParseError(f"no error count for pool {pool}")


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
    MASKS: ClassVar[Masks] = NO_SECRETS

    by_name: Mapping[str, ThinPool] = field(default_factory=dict)

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        if output.exit == _NOT_INSTALLED:
            return cls()
        stdout = output.complete_stdout()
        rows = (row.groups() for row in _match_lines(_THIN, stdout))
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
    MASKS: ClassVar[Masks] = JOURNAL_JSON

    lines: tuple[LogLine, ...] = ()

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        if output.exit != 0 or output.truncated:
            raise ParseError(output.stderr.strip() or f"exit code {output.exit}, incomplete log")
        return cls(parse_journal(output.stdout))

    def last_error(self, storage: str, volume: str = "", *, unnamed: str = "") -> LogLine | None:
        """Return the last line that names the storage, or the VG/LV behind it (LvmThinPlugin.pm: activate_lv).

        `unnamed` is a pattern for further lines that can only be about this storage.
        """
        names = [f"storage '{re.escape(storage)}'", f"^{re.escape(storage)}: ", *filter(None, [unnamed])]
        if volume:
            names.append(rf"(?<![\w+./-]){re.escape(volume)}(_t(meta|data))?(?![\w+-]|\.\w)")
        return next((line for line in reversed(self.lines) if re.search("|".join(names), line.text)), None)


def _match_lines(pattern: re.Pattern[str], text: str) -> Iterator[re.Match[str]]:
    for number, line in enumerate(text.splitlines(), 1):
        if not (match := pattern.fullmatch(line)):
            raise ParseError(f"line {number}: {line[:200]!r}")
        yield match
