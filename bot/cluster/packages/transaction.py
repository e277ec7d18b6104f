"""The packages that apt would install and remove, from a simulation.

Proxmox's own list omits removals and indirect dependencies (pve-manager 9.2.11, PVE/API2/APT.pm).
"""

import re
from collections.abc import Iterable
from dataclasses import dataclass
from typing import ClassVar, Self

from bot.cluster.host.repositories import first_error
from bot.cluster.parsing.sections import match_line
from bot.core.action import CommandResult, Json, ParseError
from bot.core.command_patterns import CommandPattern
from bot.core.masks import NO_SECRETS, Masks

APT_ERROR = 100
APPROVED_KEY = "packages"
_ABSENT = "(none)"
_NAME, _VERSION = r"[a-z0-9][a-z0-9+.:-]*", r"[0-9][A-Za-z0-9.+:~-]*"
_INSTALL = re.compile(rf"Inst ({_NAME})(?: \[({_VERSION})\])? \(({_VERSION}) .*")
_REMOVE = re.compile(rf"(?:Remv|Purg) ({_NAME})(?: \[({_VERSION})\])?(?: .*)?")
_TOTALS = re.compile(r"^\d+ upgraded, \d+ newly installed, ", re.MULTILINE)
_KEPT_BACK = re.compile(r"^The following packages have been kept back:\n((?: .*\n)+)", re.MULTILINE)
_KERNEL = re.compile(r"(?:proxmox-kernel|pve-kernel|linux-image)-(\d+\.\d+\.\d+.*?-(?:pve|amd64))(?:-(?:un)?signed)?")


@dataclass(frozen=True, order=True)
class PackageChange:
    """`old` is empty for a new package, and `new` for a removal. A foreign architecture is part of `name`."""

    name: str
    old: str = ""
    new: str = ""

    @property
    def argument(self) -> str:
        """The argument that makes `apt-get install` apply this change."""
        return f"{self.name}={self.new}" if self.new else f"{self.name}-"

    @property
    def kernel(self) -> str:
        """The kernel release in this package, if it is a kernel image."""
        match = _KERNEL.fullmatch(self.name)
        return match[1] if match else ""

    @property
    def line(self) -> str:
        """The form stored in a plan's preconditions."""
        return f"{self.name} {self.old or _ABSENT} -> {self.new or _ABSENT}"

    @classmethod
    def from_line(cls, line: str) -> Self:
        name, old, _, new = line.replace(_ABSENT, "").split(" ")
        return cls(name, old, new)


@dataclass(frozen=True)
class PendingUpgrade:
    """The transaction of a full upgrade. `error` is set if apt cannot compute one."""

    ARGV: ClassVar[tuple[str, ...]] = ("apt-get", "-q", "-s", "dist-upgrade")
    MASKS: ClassVar[Masks] = NO_SECRETS

    changes: tuple[PackageChange, ...] = ()
    kept_back: tuple[str, ...] = ()
    error: str = ""

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        if output.exit == APT_ERROR and output.stderr.strip():
            return cls(error=first_error(output.stderr))
        if output.exit != 0 or output.truncated or not _TOTALS.search(output.stdout):
            raise ParseError(f"exit {output.exit}, line 1: {(output.stderr or output.stdout).strip()[:200]!r}")
        # To resolve a conflict, apt may remove a package and install it again. The last line counts.
        changes: dict[str, PackageChange] = {}
        for line in output.stdout.splitlines():
            if line.startswith(("Inst ", "Remv ", "Purg ")):
                match = match_line(_INSTALL if line.startswith("Inst ") else _REMOVE, line)
                changes[match[1]] = PackageChange(*match.groups(""))
        kept = _KEPT_BACK.search(output.stdout)
        return cls(tuple(sorted(changes.values())), tuple(kept[1].split()) if kept else ())

    @property
    def arguments(self) -> tuple[str, ...]:
        return tuple(change.argument for change in self.changes)

    def preconditions(self) -> dict[str, Json]:
        return {APPROVED_KEY: [change.line for change in self.changes]}


@dataclass(frozen=True)
class PinnedUpgrade:
    """The transaction that installs given versions, whatever newer ones the lists have."""

    # The options of the install step that affect the result. With -y, apt refuses held packages and downgrades.
    PREFIX: ClassVar[tuple[str, ...]] = ("apt-get", "-q", "-y", "-s", "--no-install-recommends", "install")
    ALLOWED_COMMANDS: ClassVar = (
        CommandPattern(PREFIX, repeated=(f"{_NAME}(?:={_VERSION}|-)",), needs_root_login=True),
    )
    MASKS: ClassVar[Masks] = NO_SECRETS

    upgrade: PendingUpgrade

    @classmethod
    def argv(cls, changes: Iterable[PackageChange]) -> tuple[str, ...]:
        return (*cls.PREFIX, *(change.argument for change in changes))

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        return cls(PendingUpgrade.parse(output))


@dataclass(frozen=True)
class PendingRepair(PendingUpgrade):
    """The transaction that an interrupted installation needs to satisfy its dependencies."""

    ARGV: ClassVar[tuple[str, ...]] = ("apt-get", "-q", "-s", "--fix-broken", "--no-install-recommends", "install")
    MASKS: ClassVar[Masks] = NO_SECRETS
