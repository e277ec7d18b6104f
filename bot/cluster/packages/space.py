"""Free space on the file systems that an update writes to."""

from __future__ import annotations

import re
from dataclasses import dataclass
from typing import ClassVar, Self

from bot.core.action import CommandResult, ParseError

_ROW = re.compile(r"^ *(-?\d{1,18})M +(/\S*) +(/.*)$", re.MULTILINE)


@dataclass(frozen=True)
class PackageSpace:
    """Free MiB by mount point. The partitions of proxmox-boot-tool are normally unmounted, and so not covered."""

    ARGV: ClassVar[tuple[str, ...]] = (
        *("df", "-BM", "--output=avail,file,target"),
        *("/", "/var/cache/apt", "/boot", "/boot/efi"),
    )

    system_mib: dict[str, int]
    boot_mib: dict[str, int]

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        rows = _ROW.findall(output.stdout)
        system = {mount: int(free) for free, path, mount in rows if not path.startswith("/boot")}
        if "/" not in system:  # the exit code is 1 on any node without /boot/efi
            raise ParseError(f"exit {output.exit}, line 1: {(output.stderr or output.stdout).strip()[:200]!r}")
        return cls(system, {mount: int(free) for free, _, mount in rows if mount not in system})
