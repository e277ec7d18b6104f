"""The backups on a storage. The node reduces the list, which can be many megabytes, to the newest or to one guest's."""

import re
from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from enum import StrEnum
from typing import ClassVar, Self

from bot.cluster.parsing import filters
from bot.core.action import CommandResult, ParseError
from bot.core.command_patterns import NODE_NAME, STORAGE_ID, CommandPattern
from bot.core.i18n import Text, verbatim
from bot.core.masks import NO_SECRETS, Masks
from bot.core.names import NodeName
from bot.core.output.failure_cause import find_cause
from bot.core.output.redact import redact_log
from bot.core.reads import SlowFact
from bot.core.script_files import load_script
from bot.core.units import SECOND_US

NAME = "backup-listing"
MARKER = "manual backup by pve-cluster-bot"
"""In the notes of each backup that the bot makes. Later releases find earlier backups by it."""
LIMIT_S = 130  # a listing of Proxmox Backup Server may take 120 s (pve-storage, PBSPlugin.pm: list_volumes)
_ROW = re.compile(r"(\d{1,9}) (qemu|lxc) (\d{1,12}) (\d{1,12})")
_PROTECTED_ROW = re.compile(r"protected (\d{1,9}) (qemu|lxc) (\d{1,12})")
_ARCHIVE_ROW = re.compile(r"(\d{1,9}) (qemu|lxc) (\d{1,12}) (\d{1,20}) (ok|failed|none) (p?e?)\. (\S+) ?(.*)")
_BEFORE_NOTE = r"\d+ (?:\S+ ){6}"
_GUEST = r"[A-Za-z0-9][\w.-]{0,254}"
_STORAGE_FAILED = 3

_REDUCE = load_script(__name__, "newest_backups.pl", MARKER=MARKER)
_PERL = ("sh", "-c", 'exec perl -e "$@"', NAME)


@dataclass(frozen=True)
class Newest:
    """When a guest's newest complete backups started: the good one, and the one that failed verification; 0 for none."""

    good_s: int = 0
    corrupt_s: int = 0


@dataclass(frozen=True)
class Listing:
    """One storage at `listed_s`, by VMID and guest type. `protected_s` has the bot's own protected backups."""

    listed_s: int
    by_guest: Mapping[tuple[int, str], Newest] = field(default_factory=dict)
    protected_s: Mapping[tuple[int, str], list[int]] = field(default_factory=dict)


@dataclass(frozen=True)
class BackupListings(SlowFact):
    """The storages that one node listed, each with its listing or the reason why there is none."""

    COMMAND: ClassVar[tuple[str, ...]] = (*_PERL, _REDUCE, str(LIMIT_S))
    TIMEOUT_S: ClassVar[int] = LIMIT_S + 20
    MAX_BYTES: ClassVar[int] = 8 << 20
    MASKS: ClassVar[Masks] = NO_SECRETS
    ALLOWED_COMMANDS: ClassVar = (CommandPattern(COMMAND, once=(NODE_NAME, STORAGE_ID)),)

    by_storage: Mapping[str, Listing | Text] = field(default_factory=dict)

    @classmethod
    def argv(cls, node: NodeName, *storages: str) -> tuple[str, ...]:
        return (*cls.COMMAND, node, *storages)

    @classmethod
    def split(cls, argv: tuple[str, ...]) -> dict[str, tuple[str, ...]]:
        """Return one command per storage, so that a storage that hangs hides no other."""
        node, *storages = argv[len(cls.COMMAND) :]
        return {storage: (*cls.COMMAND, node, storage) for storage in storages}

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        """Parse the output for one storage. `join` gives it its name."""
        if output.exit == _STORAGE_FAILED:
            return cls({"": verbatim(find_cause(output.stderr))})
        stdout = output.complete_stdout()
        by_guest = {}
        protected_s: dict[tuple[int, str], list[int]] = {}
        for number, line in enumerate(stdout.splitlines(), 1):
            if row := _ROW.fullmatch(line):
                by_guest[int(row[1]), row[2]] = Newest(int(row[3]), int(row[4]))
            elif row := _PROTECTED_ROW.fullmatch(line):
                protected_s.setdefault((int(row[1]), row[2]), []).append(int(row[3]))
            else:
                raise ParseError(f"line {number}: {line[:80]!r}")
        return cls({"": Listing(output.sent_at_us // SECOND_US, by_guest, protected_s)})

    @classmethod
    def join(cls, parts: Mapping[str, BackupListings | Text]) -> Self:
        return cls({id_: part if isinstance(part, Text) else part.by_storage[""] for id_, part in parts.items()})


class Verification(StrEnum):
    """Only Proxmox Backup Server verifies backups (proxmox-backup, pbs-api-types: VerifyState)."""

    OK = "ok"
    FAILED = "failed"
    NONE = "none"


@dataclass(frozen=True)
class Archive:
    """One backup as its storage lists it.

    Attributes:
        at_s: When it started.
        size: In bytes: of the compressed file, or on Proxmox Backup Server of the data before deduplication.
        volume: Its volume ID, with "?" for each space or unusual character.
        note: The first line of its notes, masked. Anyone who may back the guest up can write it.
    """

    vmid: int
    kind: str
    at_s: int
    size: int
    verification: Verification
    volume: str
    note: str = ""
    is_protected: bool = False
    is_encrypted: bool = False

    @property
    def is_complete(self) -> bool:
        """An unfinished snapshot has size 1 (PBSPlugin.pm), and an unfinished file is not listed (VZDump.pm: .dat)."""
        return self.size > 1


@dataclass(frozen=True)
class GuestListing:
    """One guest's backups on one storage at `listed_s`."""

    listed_s: int
    archives: tuple[Archive, ...] = ()


@dataclass(frozen=True)
class GuestListings(SlowFact):
    """`BackupListings` for one guest, with all its backups. By VMID, Proxmox Backup Server lists only that group."""

    TIMEOUT_S: ClassVar[int] = BackupListings.TIMEOUT_S
    MAX_BYTES: ClassVar[int] = BackupListings.MAX_BYTES
    MASKS: ClassVar[Masks] = Masks(free_text=(rf"^{_BEFORE_NOTE}\K.+",))
    RECORDED: ClassVar[filters.Filter] = filters.after({_BEFORE_NOTE: lambda note, hide: hide(note)})
    ALLOWED_COMMANDS: ClassVar = (CommandPattern(BackupListings.COMMAND, once=(NODE_NAME, STORAGE_ID, _GUEST)),)

    by_storage: Mapping[str, GuestListing | Text] = field(default_factory=dict)

    @classmethod
    def argv(cls, node: NodeName, guest: str, *storages: str) -> tuple[str, ...]:
        return (*BackupListings.argv(node, *storages), guest)

    @classmethod
    def split(cls, argv: tuple[str, ...]) -> dict[str, tuple[str, ...]]:
        return {storage: (*part, argv[-1]) for storage, part in BackupListings.split(argv[:-1]).items()}

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        if output.exit == _STORAGE_FAILED:
            return cls({"": verbatim(find_cause(output.stderr))})
        archives = []
        # Not `splitlines`, which would also split a note at Unicode's line separators.
        for number, line in enumerate(filter(None, output.complete_stdout().split("\n")), 1):
            row = _ARCHIVE_ROW.fullmatch(line)
            if row is None:
                raise ParseError(f"line {number}: {line[:80]!r}")
            vmid, kind, at_s, size, state, flags, volume, note = row.groups()
            archive = Archive(int(vmid), kind, int(at_s), int(size), Verification(state), volume)
            note = redact_log(" ".join(note.split()))
            archives.append(replace(archive, note=note, is_protected="p" in flags, is_encrypted="e" in flags))
        return cls({"": GuestListing(output.sent_at_us // SECOND_US, tuple(archives))})

    @classmethod
    def join(cls, parts: Mapping[str, GuestListings | Text]) -> Self:
        return cls({id_: part if isinstance(part, Text) else part.by_storage[""] for id_, part in parts.items()})
