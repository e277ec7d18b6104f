"""What the guests' configuration files say about backups, and when those files and the jobs last changed."""

import re
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import ClassVar, Self

from bot.cluster.parsing import filters
from bot.cluster.parsing.property_string import parse_properties
from bot.cluster.pve.guests.needs import NODES_DIR, holds_data, is_excluded_from_backups, require_grep_output
from bot.cluster.pve.guests.recorded import GUEST_FILES
from bot.cluster.pve.vzdump_jobs import CRON_FILE, JOBS_FILE, USERS_FILE
from bot.core.action import CommandResult, ParseError
from bot.core.masks import NO_SECRETS, Masks

_FILE = rf"{NODES_DIR}/[^/]+/(?:qemu-server|lxc)/(\d{{1,9}})\.conf"
_PATTERN = r"^(\[|meta:|mp[0-9]+:|(ide|sata|scsi|virtio)[0-9]+:)"
_LINE = re.compile(rf"{_FILE}:([^:]*):? *(.*)")
_TIME = re.compile(r"(\d{1,12})(?:\.\d+)? (/.*)")


@dataclass(frozen=True)
class BackupOptions:
    """All are by VMID.

    Attributes:
        excluded_disks: A VM's disks with `backup=0`; a container's bind mounts, and mount points without `backup=1`.
        created_s: When a guest was created. Containers from before pve-manager 9.2.33 do not record it.
        without_data: The VMs all of whose disks are excluded, so that a backup holds only the configuration.
        uids: A guest's identity, which a restore keeps. Releases before pve-manager 9.2.33 assign none.
    """

    ARGV: ClassVar[tuple[str, ...]] = ("grep", "-rE", "--include=*.conf", _PATTERN, NODES_DIR)
    MAX_BYTES: ClassVar[int] = 16 << 20
    MASKS: ClassVar[Masks] = NO_SECRETS
    RECORDED: ClassVar[filters.Filter] = GUEST_FILES

    excluded_disks: Mapping[int, tuple[str, ...]] = field(default_factory=dict)
    created_s: Mapping[int, int] = field(default_factory=dict)
    without_data: frozenset[int] = frozenset()
    uids: Mapping[int, str] = field(default_factory=dict)

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        require_grep_output(output)
        excluded: dict[int, tuple[str, ...]] = {}
        created: dict[int, int] = {}
        uids: dict[int, str] = {}
        with_data: set[int] = set()
        past_first_section: set[int] = set()
        for number, line in enumerate(output.stdout.splitlines(), 1):
            if not line.startswith(f"{NODES_DIR}/"):
                raise ParseError(f"line {number}: {line[:80]!r}")
            if not (match := _LINE.fullmatch(line)) or (vmid := int(match[1])) in past_first_section:
                continue
            key, value = match[2], match[3].strip()
            if key.startswith("["):
                past_first_section.add(vmid)
            elif key == "meta":
                if ctime := re.search(r"ctime=(\d{1,12})", value):
                    created[vmid] = int(ctime[1])
                if uid := parse_properties(value).get("uid"):
                    uids[vmid] = uid
            elif is_excluded_from_backups(key, value):
                excluded[vmid] = (*excluded.get(vmid, ()), key)
            elif holds_data(key, value):
                with_data.add(vmid)
        # A container's root disk is always included.
        vms = {vmid for vmid, keys in excluded.items() if not keys[0].startswith("mp")}
        return cls(excluded, created, frozenset(vms - with_data), uids)


@dataclass(frozen=True)
class ChangeTimes:
    """The modification times of the guests' files, by VMID, and of the files that define jobs and pools, by path."""

    ARGV: ClassVar[tuple[str, ...]] = (
        *("find", NODES_DIR, JOBS_FILE, CRON_FILE, USERS_FILE),
        *("-maxdepth", "3", "-type", "f", "-printf", "%T@ ", "-print"),
    )
    MAX_BYTES: ClassVar[int] = 8 << 20
    MASKS: ClassVar[Masks] = NO_SECRETS

    guests_s: Mapping[int, int] = field(default_factory=dict)
    files_s: Mapping[str, int] = field(default_factory=dict)

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        require_grep_output(output)  # find reports missing files in the same way
        guests: dict[int, int] = {}
        files: dict[str, int] = {}
        for number, line in enumerate(output.stdout.splitlines(), 1):
            if not (match := _TIME.fullmatch(line)):
                raise ParseError(f"line {number}: {line[:80]!r}")
            if guest := re.fullmatch(_FILE, match[2]):
                guests[int(guest[1])] = int(match[1])
            else:
                files[match[2]] = int(match[1])
        return cls(guests, files)
