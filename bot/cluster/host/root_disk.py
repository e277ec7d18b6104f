"""Space on a node's root file system, which holds the pmxcfs database."""

from __future__ import annotations

import re
from dataclasses import dataclass
from typing import ClassVar, Self

from bot.core.action import CommandResult, ParseError

_ROW = re.compile(r" (-?\d{1,18}) +(\d{1,3})% +/$", re.MULTILINE)
_INODES = re.compile(r"^ *(\d{1,20}) +(\d{1,20})$", re.MULTILINE)


@dataclass(frozen=True)
class RootDisk:
    """The POSIX output of df(1), in blocks of 1 KiB, as recorded on Proxmox VE 9.2."""

    ARGV: ClassVar[tuple[str, ...]] = ("df", "-P", "/")

    available_kib: int
    used_percent: int

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        row = _ROW.search(output.stdout)
        if output.exit != 0 or row is None:
            raise ParseError(f"exit {output.exit}, line 1: {(output.stderr or output.stdout).strip()[:200]!r}")
        return cls(max(0, int(row[1])), int(row[2]))


@dataclass(frozen=True)
class RootInodes:
    """The inode counts of df(1), coreutils 9.1. `total` is 0 on a file system without an inode limit."""

    ARGV: ClassVar[tuple[str, ...]] = ("df", "--output=itotal,iavail", "/")

    total: int
    available: int

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        row = _INODES.search(output.stdout)
        if output.exit != 0 or row is None:
            raise ParseError(f"exit {output.exit}, line 1: {(output.stderr or output.stdout).strip()[:200]!r}")
        return cls(int(row[1]), int(row[2]))
