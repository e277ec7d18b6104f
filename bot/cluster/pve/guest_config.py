"""Guest configuration files in /etc/pve/nodes, which are readable without corosync or pvestatd."""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import ClassVar, Self

from bot.core.action import CommandResult, ParseError

NODES_DIR = "/etc/pve/nodes"
_FILE = re.compile(rf"{NODES_DIR}/([^/]+)/(qemu-server|lxc)/(\d{{1,9}})\.conf")
_ABSENT = ("No such file or directory", "Transport endpoint is not connected")

_KEYS = "lock|template|rootfs|mp[0-9]+|(ide|sata|scsi|virtio)[0-9]+|efidisk0|tpmstate0|(hostpci|usb|dev)[0-9]+"
# Read only these keys, because the file may hold passwords. Skip snapshot sections.
SCRIPT = f"""set -eu
for file in {NODES_DIR}/*/qemu-server/"$1".conf {NODES_DIR}/*/lxc/"$1".conf; do
  [ -e "$file" ] || continue
  echo "file $file"
  sed '/^\\[/,$d' "$file" | grep -E '^({_KEYS}):' || true
done
"""
_DEVICE = re.compile(r"(hostpci|usb|dev)\d+")


@dataclass(frozen=True)
class LocalGuests:
    """Guest IDs by node. `containers` holds those that are not VMs.

    If `mounted` is False, /etc/pve/nodes is missing: /etc/pve is unavailable or, after a failed join, still empty.
    """

    ARGV: ClassVar[tuple[str, ...]] = ("find", NODES_DIR, "-mindepth", "3", "-maxdepth", "3", "-name", "*.conf")

    mounted: bool
    by_node: Mapping[str, tuple[int, ...]] = field(default_factory=dict)
    containers: frozenset[int] = field(default=frozenset(), compare=False)

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        if output.exit != 0 and any(reason in output.stderr for reason in _ABSENT):
            return cls(mounted=False)
        if output.exit != 0 or output.truncated:
            raise ParseError(f"exit {output.exit}: {output.stderr.strip()[:200]!r}")
        ids_by_node: dict[str, tuple[int, ...]] = {}
        containers: set[int] = set()
        for number, line in enumerate(output.stdout.splitlines(), 1):
            if not line.startswith(f"{NODES_DIR}/"):
                raise ParseError(f"line {number}: {line[:200]!r}")
            if match := _FILE.fullmatch(line):
                node, folder, id_ = match.groups()
                ids_by_node[node] = tuple(sorted((*ids_by_node.get(node, ()), int(id_))))
                if folder == "lxc":
                    containers.add(int(id_))
        return cls(mounted=True, by_node=ids_by_node, containers=frozenset(containers))

    def on(self, node: str) -> tuple[int, ...]:
        return self.by_node.get(node, ())

    def owner(self, id_: int) -> str | None:
        return next((node for node, ids in self.by_node.items() if id_ in ids), None)


@dataclass(frozen=True)
class GuestFile:
    """The settings that tie a guest to a node.

    Attributes:
        exists: False if no node has this guest.
        storages: The storages of its disks, excluding CD-ROMs.
        devices: The host devices that it uses.
        lock: The lock type, or "".
        is_template: Whether it is a template, which never runs.
    """

    exists: bool = False
    storages: tuple[str, ...] = ()
    devices: tuple[str, ...] = ()
    lock: str = ""
    is_template: bool = False

    @staticmethod
    def argv(id_: int) -> tuple[str, ...]:
        """Build the command, which can run on any member."""
        return ("sh", "-c", SCRIPT, "guest-file", str(id_))

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        if output.exit != 0 or output.truncated or output.stderr:
            raise ParseError(f"exit {output.exit}: {output.stderr.strip()[:200]!r}")
        lines = output.stdout.splitlines()
        if not lines:
            return cls()
        if not lines[0].startswith(f"file {NODES_DIR}/"):
            raise ParseError(f"line 1: {lines[0][:80]!r}")
        pairs = [_parse_line(number, line) for number, line in enumerate(lines[1:], 2)]
        words, values = {"lock", "template"}, dict(pairs)
        disks = (value for key, value in pairs if key not in words and not _DEVICE.fullmatch(key))
        storages = {storage for value in disks if (storage := _storage_id(value))}
        devices = tuple(key for key, value in pairs if _DEVICE.fullmatch(key) and "spice" not in value)
        is_template = values.get("template") == "1"
        return cls(True, tuple(sorted(storages)), devices, values.get("lock", ""), is_template)


def _parse_line(number: int, line: str) -> tuple[str, str]:
    key, colon, value = line.partition(":")
    if not colon:
        raise ParseError(f"line {number}: {line[:80]!r}")
    return key, value.strip()


def _storage_id(value: str) -> str:
    """Return the storage of a disk such as `local-lvm:vm-101-disk-0`; "" for a CD-ROM, empty drive or host path."""
    volume, _, options = value.partition(",")
    return "" if "media=cdrom" in options or volume.startswith("/") else volume.partition(":")[0].replace("none", "")
