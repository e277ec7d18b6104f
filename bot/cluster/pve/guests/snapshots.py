"""The snapshots of guests, from their configuration files."""

import re
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import ClassVar, Self
from urllib.parse import unquote

from bot.cluster.parsing import filters
from bot.cluster.parsing.perl_read import perl_read
from bot.cluster.pve.guests.needs import NODES_DIR, Disk, parse_needs, require_grep_output
from bot.cluster.pve.guests.recorded import GUEST_FILES
from bot.cluster.pve.resources import LXC, QEMU
from bot.core.action import CommandResult, ParseError
from bot.core.command_patterns import NUMBER, CommandPattern
from bot.core.i18n import Text, UserError
from bot.core.masks import NO_SECRETS, Masks
from bot.core.names import truncate
from bot.core.output.redact import redact_log
from bot.core.script_files import load_script

_START_KEYS = (
    "|arch|balloon|bios|boot|cicustom|cpu|features|hookscript|hugepages|kvm|machine|onboot|protection|runningmachine"
    r"|scsihw|swap|unprivileged|vcpus|(?:dev|hostpci|ipconfig|net|parallel|serial|usb|virtiofs)\d+"
)
_READ = perl_read("guest-snapshots", load_script(__name__, "guest_snapshots.pl"), MORE_KEYS=_START_KEYS)
_NAME = re.compile(r"[a-zA-Z][a-zA-Z0-9_-]{1,39}")  # `pve-snapshot-name` in JSONSchema.pm
_SECTION = re.compile(r"^\[([\w-]+)\]\n", re.MULTILINE)
_LINE = re.compile(rf"{NODES_DIR}/[^/]+/(?:qemu-server|lxc)/(\d{{1,9}})\.conf:(?:\[([\w-]+)\]\s*|(snapstate:).*|.*)")


@dataclass(frozen=True)
class UnfinishedSnapshots:
    """The last snapshot with a `snapstate`, by VMID (pve-guest-common 6.0.2, AbstractConfig.pm). Read it on one member."""

    ARGV: ClassVar[tuple[str, ...]] = ("grep", "-rE", "--include=*.conf", r"^(\[|snapstate:)", NODES_DIR)
    MAX_BYTES: ClassVar[int] = 16 << 20
    MASKS: ClassVar[Masks] = NO_SECRETS
    RECORDED: ClassVar[filters.Filter] = GUEST_FILES

    by_id: Mapping[int, str] = field(default_factory=dict)

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        require_grep_output(output)
        sections: dict[str, str] = {}
        unfinished: dict[int, str] = {}
        for number, line in enumerate(output.stdout.split("\n"), 1):
            if match := _LINE.fullmatch(line):
                vmid, section, state = match.groups()
                if section:
                    sections[vmid] = section
                elif state and vmid in sections:
                    unfinished[int(vmid)] = sections[vmid]
            elif line and not line.startswith(f"{NODES_DIR}/"):
                raise ParseError(f"line {number}: {line[:80]!r}")
        return cls(unfinished)


class SnapshotName(str):
    """A name that Proxmox VE accepts for a snapshot. Raises `UserError` for any other."""

    SHOWN: ClassVar = "SNAPSHOT"

    def __new__(cls, word: str) -> Self:
        if not _NAME.fullmatch(word):
            raise UserError(_INVALID_NAME.format(word=truncate(word)))
        return super().__new__(cls, word)


@dataclass(frozen=True)
class _GuestSettings:
    """A guest's options, now or in a snapshot. `options` lacks those that may hold secrets."""

    options: Mapping[str, str] = field(default_factory=dict)
    disks: tuple[Disk, ...] = ()
    host_paths: tuple[str, ...] = ()


@dataclass(frozen=True)
class Snapshot:
    """One snapshot.

    Attributes:
        taken_s: When it was taken. With the name, it identifies the snapshot.
        description: The first line.
        state: "prepare" or "delete" while it is being taken or deleted, or after that has failed; otherwise "".
        changed: The options that differ from the current ones.
    """

    name: str
    taken_s: int
    has_ram: bool = False
    description: str = ""
    state: str = ""
    changed: tuple[str, ...] = ()
    settings: _GuestSettings = field(default_factory=_GuestSettings)


@dataclass(frozen=True)
class GuestSnapshots:
    """One guest's snapshots, oldest first, as any member reads them. `asked_at_s` is by the bot's clock."""

    COMMAND: ClassVar[tuple[str, ...]] = _READ
    MASKS: ClassVar = Masks(free_text=(r"^#\K.+",))
    ALLOWED_COMMANDS: ClassVar = (CommandPattern(COMMAND, once=(NUMBER,)),)

    snapshots: tuple[Snapshot, ...] = ()
    current: _GuestSettings = field(default_factory=_GuestSettings)
    asked_at_s: int = field(default=0, compare=False)

    @staticmethod
    def argv(vmid: int) -> tuple[str, ...]:
        return (*_READ, str(vmid))

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        path, _, text = output.complete_stdout().partition("\n")
        if not path.startswith(f"file {NODES_DIR}/"):
            raise ParseError(f"line 1: {path[:80]!r}")
        kind = LXC if path.split("/")[-2] == LXC else QEMU
        current, *sections = _SECTION.split(text)
        named = zip(sections[::2], sections[1::2], strict=True)
        snapshots = sorted((_parse_snapshot(kind, *section) for section in named), key=lambda each: each.taken_s)
        return cls(tuple(snapshots), _parse_settings(kind, current), output.sent_at_us // 1_000_000)

    def volumes_beside(self, name: str) -> set[str]:
        """Return the volumes that have another snapshot than this one."""
        return {disk.volume for other in self.snapshots if other.name != name for disk in other.settings.disks}

    def find(self, name: str) -> Snapshot | None:
        return next((snapshot for snapshot in self.snapshots if snapshot.name == name), None)


def _parse_snapshot(kind: str, name: str, text: str) -> Snapshot:
    settings = _parse_settings(kind, text)
    options = settings.options
    description = text.partition("\n")[0].removeprefix("#") if text.startswith("#") else ""
    return Snapshot(
        name,
        int(options.get("snaptime", 0)),
        has_ram="vmstate" in options,
        description=redact_log(unquote(description)),
        state=options.get("snapstate", ""),
        changed=tuple(options.get("changed", "").split()),
        settings=settings,
    )


def _parse_settings(kind: str, text: str) -> _GuestSettings:
    options = {}
    for line in text.splitlines():
        key, _, value = line.partition(":")
        if not line.startswith("#"):
            options[key] = value.strip()
    drives = [f"{key}: {value}" for key, value in options.items() if key != "vmstate" and "media=cdrom" not in value]
    needs = parse_needs(kind, drives)
    return _GuestSettings(options, needs.disks, needs.host_paths)


_INVALID_NAME = Text(
    "“{word}” is not a snapshot name. Use 2 to 40 letters, digits, hyphens or underscores, starting with a letter"
)
