"""The newest backups on a storage. The node reduces the listing, which can be many megabytes, to a line per guest."""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import ClassVar, Self

from bot.core.action import CommandResult, ParseError
from bot.core.failure_cause import find_cause
from bot.core.i18n import Text, verbatim
from bot.core.names import NodeName
from bot.core.script_files import load_script
from bot.core.units import SECOND_US

NAME = "backup-listing"
LIMIT_S = 130  # a listing of Proxmox Backup Server may take 120 s (pve-storage, PBSPlugin.pm: list_volumes)
_ROW = re.compile(r"(\d{1,9}) (qemu|lxc) (\d{1,12}) (\d{1,12})")
_STORAGE_FAILED = 3

_REDUCE = load_script(__name__, "newest_backups.pl")
_COMMAND = ("sh", "-c", 'exec perl -e "$@"', NAME, _REDUCE, str(LIMIT_S))


@dataclass(frozen=True)
class Newest:
    """When a guest's newest complete backups started: the good one, and the one that failed verification; 0 for none."""

    good_s: int = 0
    corrupt_s: int = 0


@dataclass(frozen=True)
class Listing:
    """One storage at `listed_s`, by VMID and guest type."""

    listed_s: int
    by_guest: Mapping[tuple[int, str], Newest] = field(default_factory=dict)


@dataclass(frozen=True)
class BackupListings:
    """The storages that one node listed, each with its listing or the reason why there is none. A `SlowFact`."""

    TIMEOUT_S: ClassVar[int] = LIMIT_S + 20
    MAX_BYTES: ClassVar[int] = 8 << 20

    by_storage: Mapping[str, Listing | Text] = field(default_factory=dict)

    @staticmethod
    def argv(node: NodeName, *storages: str) -> tuple[str, ...]:
        return (*_COMMAND, node, *storages)

    @staticmethod
    def split(argv: tuple[str, ...]) -> dict[str, tuple[str, ...]]:
        """Return one command per storage, so that a storage that hangs hides no other."""
        node, *storages = argv[len(_COMMAND) :]
        return {storage: (*_COMMAND, node, storage) for storage in storages}

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        """Parse the output for one storage. `join` gives it its name."""
        if output.exit == _STORAGE_FAILED:
            return cls({"": verbatim(find_cause(output.stderr))})
        if output.exit != 0 or output.truncated:
            raise ParseError(f"exit {output.exit}: {output.stderr.strip()[:200]!r}")
        by_guest = {}
        for number, line in enumerate(output.stdout.splitlines(), 1):
            if not (row := _ROW.fullmatch(line)):
                raise ParseError(f"line {number}: {line[:80]!r}")
            by_guest[int(row[1]), row[2]] = Newest(int(row[3]), int(row[4]))
        return cls({"": Listing(output.sent_at_us // SECOND_US, by_guest)})

    @classmethod
    def join(cls, parts: Mapping[str, BackupListings | Text]) -> Self:
        return cls({id_: part if isinstance(part, Text) else part.by_storage[""] for id_, part in parts.items()})
