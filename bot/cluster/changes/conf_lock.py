"""Whether somebody is changing corosync.conf at this moment: its lock, and the file in which it is prepared."""

from __future__ import annotations

from dataclasses import dataclass
from typing import ClassVar, Self

from bot.core.action import CommandResult, ParseError

STAGING_PATH = "/etc/pve/corosync.conf.new"
LOCK = "/etc/pve/priv/lock/file-corosync_conf"
EXPIRES_S = 120  # pmxcfs gives an older lock to whoever wants it (Cluster.pm, cfs_lock)
HELD_MIN = 3
HELD_S = HELD_MIN * 60  # how long an abandoned lock blocks the bot
_ABSENT = "No such file or directory"


@dataclass(frozen=True)
class ConfChange:
    """*prepared*: a corosync.conf.new lies there. *locked*: some `pvecm` holds the lock, or died with it a moment ago."""

    ARGV: ClassVar[tuple[str, ...]] = (
        "find",
        STAGING_PATH,
        LOCK,
        "-maxdepth",
        "0",
        "(",
        "-path",
        STAGING_PATH,
        "-o",
        "-mmin",
        f"-{HELD_MIN}",
        ")",
    )

    prepared: bool
    locked: bool

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        unknown = [line for line in output.stderr.splitlines() if _ABSENT not in line]
        # 1: one of the two is not there (find(1)).
        if output.exit not in {0, 1} or unknown:
            raise ParseError(f"exit {output.exit}: {output.stderr.strip()[:200]!r}")
        found = output.stdout.splitlines()
        if odd := set(found) - {STAGING_PATH, LOCK}:
            raise ParseError(f"line 1: {min(odd)[:200]!r}")
        return cls(STAGING_PATH in found, LOCK in found)
