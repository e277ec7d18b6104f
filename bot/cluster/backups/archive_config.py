"""The guest's configuration inside a backup. The node sends only the values that hold no secret."""

import re
from collections.abc import Mapping
from dataclasses import dataclass, field
from functools import cached_property
from typing import ClassVar, Self

from bot.cluster.parsing import filters
from bot.cluster.parsing.perl_read import perl_read
from bot.cluster.parsing.property_string import parse_boolean, parse_properties
from bot.cluster.pve.guests.needs import HARDWARE_KEYS, Disk, GuestNeeds, is_excluded_from_backups, parse_needs
from bot.cluster.pve.guests.recorded import GUEST_LINE
from bot.cluster.pve.resources import LXC, QEMU
from bot.core.action import CommandResult, ParseError
from bot.core.command_patterns import STORAGE_ID, CommandPattern
from bot.core.i18n import Text, verbatim
from bot.core.masks import NO_SECRETS, Masks
from bot.core.output.failure_cause import find_cause
from bot.core.output.redact import redact
from bot.core.reads import SlowFact

NAME = "backup-config"
VOLUME = rf"{STORAGE_ID}:backup(?:/\w[\w.:+=-]{{0,254}}){{1,3}}"
"""The volume ID of an archive (pve-storage, Plugin.pm), or of a snapshot on Proxmox Backup Server (PBSPlugin.pm)."""
_SHOWN_KEYS = (
    "name|hostname|tags|template|onboot|protection|unprivileged|features|ostype|bios|memory|hugepages|cpu|cores|"
    f"sockets|meta|boot|bootdisk|hookscript|cicustom|(net|ipconfig)[0-9]+|{HARDWARE_KEYS}"
)
_FAILED = 3
# pvesm passes the storage's namespace, password and key to the client (PBSPlugin.pm: extract_vzdump_config).
_SCRIPT = r"""
    my @lines = output_of("pvesm", "extractconfig", $ARGV[1]);
    exit @FAILED@ if $?;
    for (@lines) {
        last if /^\[/;
        my ($key, $value) = /^([a-z][\w.-]{0,99})\s*[:=]\s*(.*?)\s*$/a or next;
        print "$key:", $key =~ /^(@KEYS@)$/ ? $value =~ s/[^ -~]/?/gr : ();
    }
"""
_LINE = re.compile(r"([a-z][\w.-]*):(?: (.*))?")
_MOUNTED_KEY = re.compile(r"(?:mp|ide|sata|scsi|virtio)\d+")


@dataclass(frozen=True)
class BackupConfig:
    """A guest's configuration when it was backed up. A backup has no snapshots, pending changes or unused disks.

    Attributes:
        values: By key. Those that may hold a secret, such as `args`, `cipassword` and `lxc.*`, are "".
    """

    values: Mapping[str, str]

    @property
    def kind(self) -> str:
        return LXC if "rootfs" in self.values else QEMU

    @property
    def name(self) -> str:
        return self.values.get("name") or self.values.get("hostname", "")

    @property
    def tags(self) -> tuple[str, ...]:
        return tuple(re.findall(r"[^;, ]+", self.values.get("tags", "")))

    @property
    def is_template(self) -> bool:
        return parse_boolean(self.values.get("template")) is True

    @property
    def uid(self) -> str:
        """The guest's identity (pve-guest-common, GuestIdentity.pm); "" before pve-manager 9.2.33."""
        return parse_properties(self.values.get("meta", "")).get("uid", "")

    @cached_property
    def needs(self) -> GuestNeeds:
        """Its volumes, bind mounts, devices, NICs, snippets and creation time."""
        return parse_needs(self.kind, [f"{key}: {value}" for key, value in self.values.items() if value])

    @cached_property
    def excluded_disks(self) -> tuple[str, ...]:
        """The keys of the disks, mount points and bind mounts whose data the backup lacks."""
        keys = filter(_MOUNTED_KEY.fullmatch, self.values)
        return tuple(key for key in keys if is_excluded_from_backups(key, self.values[key]))

    @cached_property
    def disks(self) -> tuple[Disk, ...]:
        """The volumes on storages whose data it holds."""
        saved = (disk for disk in self.needs.disks if not (disk.is_cdrom or disk.is_cloudinit))
        return tuple(disk for disk in saved if disk.key not in self.excluded_disks)

    @property
    def size(self) -> int:
        """The nominal size of `disks`, in bytes."""
        return sum(disk.size for disk in self.disks)


@dataclass(frozen=True)
class BackupConfigs(SlowFact):
    """By volume ID, the configuration in each backup that one node was asked for, or why it could not be read."""

    COMMAND: ClassVar[tuple[str, ...]] = perl_read(NAME, _SCRIPT, KEYS=_SHOWN_KEYS, FAILED=_FAILED)
    TIMEOUT_S: ClassVar[int] = 60
    MASKS: ClassVar[Masks] = NO_SECRETS
    RECORDED: ClassVar[filters.Filter] = filters.each_line(GUEST_LINE)
    ALLOWED_COMMANDS: ClassVar = (CommandPattern(COMMAND, once=(VOLUME,)),)

    by_volume: Mapping[str, BackupConfig | Text] = field(default_factory=dict)

    @classmethod
    def argv(cls, *volumes: str) -> tuple[str, ...]:
        return (*cls.COMMAND, *volumes)

    @classmethod
    def split(cls, argv: tuple[str, ...]) -> dict[str, tuple[str, ...]]:
        return {volume: cls.argv(volume) for volume in argv[len(cls.COMMAND) :]}

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        if output.exit == _FAILED:
            return cls({"": verbatim(find_cause(output.stderr))})
        values = {}
        for number, line in enumerate(output.complete_stdout().splitlines(), 1):
            match = _LINE.fullmatch(line)
            if match is None:
                raise ParseError(f"line {number}: {line[:80]!r}")
            values[match[1]] = redact(match[2] or "")
        if not values:
            raise ParseError("the configuration is empty")
        return cls({"": BackupConfig(values)})

    @classmethod
    def join(cls, parts: Mapping[str, BackupConfigs | Text]) -> Self:
        return cls({volume: part if isinstance(part, Text) else part.by_volume[""] for volume, part in parts.items()})
