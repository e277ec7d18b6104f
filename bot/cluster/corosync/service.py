"""MERGED

The corosync package that a node has: its revision says which of Proxmox VE's own corrections are in it.

What systemd says of corosync on a node: whether it runs, whether it may start, and which start this is.
"""

from __future__ import annotations

import re
from dataclasses import dataclass
from typing import ClassVar, Self

from bot.core.action import CommandResult, ParseError

_VERSION = re.compile(
    r"^Version: ((?:\d{1,4}:)?(\d{1,6})\.(\d{1,6})\.(\d{1,6})(?:-pve(\d{1,6}))?[\w.:~+-]*)$", re.MULTILINE
)
_REJOIN_FIXED_IN = (3, 1, 10, 3)  # corosync-pve, changelog of 3.1.10-pve3
_TIMERS_FIXED_IN = (3, 1, 10, 1)  # corosync-pve, patch 0003


@dataclass(frozen=True)
class CorosyncPackage:
    """*numbers*: of the version, and Proxmox VE's revision, 0 for a package of somebody else."""

    ARGV: ClassVar = ("dpkg-query", "--status", "corosync")

    version: str
    numbers: tuple[int, int, int, int]

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        found = _VERSION.search(output.stdout)
        if output.exit != 0 or found is None:
            raise ParseError(f"line 1: {(output.stdout or output.stderr).strip()[:200]!r}")
        version, *numbers = found.groups()
        major, minor, patch, revision = (int(number or 0) for number in numbers)
        return cls(version, (major, minor, patch, revision))

    @property
    def has_stale_rejoin_bug(self) -> bool:
        """Whether a node with an outdated corosync.conf that comes back can hang /etc/pve on all nodes."""
        return self.numbers < _REJOIN_FIXED_IN

    @property
    def keeps_old_timers(self) -> bool:
        """Whether after a reload with another token the links go on with timers of the old one."""
        return self.numbers < _TIMERS_FIXED_IN


_KEYS = ("LoadState", "ActiveState", "InvocationID")


@dataclass(frozen=True)
class CorosyncUnit:
    """*load*: "loaded", "masked", "not-found"…; *active*: "active", "inactive", "failed"…, as systemd names them.

    *invocation*: another one after each start; "" where it was not started since the node booted.
    """

    ARGV: ClassVar = ("systemctl", "show", f"--property={','.join(_KEYS)}", "corosync")

    load: str
    active: str
    invocation: str = ""

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        said = dict(line.partition("=")[::2] for line in output.stdout.splitlines())
        if output.exit != 0 or not said.get("LoadState") or not said.get("ActiveState"):
            raise ParseError(f"exit {output.exit}, line 1: {(output.stdout or output.stderr).strip()[:200]!r}")
        return cls(*(said.get(key, "") for key in _KEYS))

    @property
    def is_running(self) -> bool:
        return self.active in {"active", "reloading"}

    @property
    def is_masked(self) -> bool:
        return self.load == "masked"
