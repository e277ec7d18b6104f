"""Guest configuration files in /etc/pve/nodes, which are readable without corosync or pvestatd."""

import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from itertools import takewhile
from typing import ClassVar, Self

from bot.cluster.parsing import filters
from bot.cluster.pve.guests.needs import HARDWARE_KEYS, NODES_DIR, GuestNeeds, parse_needs
from bot.cluster.pve.guests.recorded import GUEST_LINE
from bot.cluster.pve.resources import LXC, QEMU
from bot.core.action import CommandResult, ParseError
from bot.core.command_patterns import NUMBER, CommandPattern
from bot.core.masks import NO_SECRETS, Masks

_FILE = re.compile(rf"{NODES_DIR}/([^/]+)/(qemu-server|lxc)/(\d{{1,9}})\.conf")
_ABSENT = ("No such file or directory", "Transport endpoint is not connected")

# Read only these keys and the snapshots' headings, because the file may hold passwords.
SCRIPT = f"""set -eu
for file in {NODES_DIR}/*/qemu-server/"$1".conf {NODES_DIR}/*/lxc/"$1".conf; do
  [ -e "$file" ] || continue
  echo "file $file"
  grep -E '^(\\[|(lock|template|{HARDWARE_KEYS}):)' "$file" || true
done
"""


@dataclass(frozen=True)
class LocalGuests:
    """Guest IDs by node. `containers` holds those that are not VMs.

    If `mounted` is False, /etc/pve/nodes is missing: /etc/pve is unavailable or, after a failed join, still empty.
    """

    ARGV: ClassVar[tuple[str, ...]] = ("find", NODES_DIR, "-mindepth", "3", "-maxdepth", "3", "-name", "*.conf")
    MASKS: ClassVar[Masks] = NO_SECRETS

    mounted: bool
    by_node: Mapping[str, tuple[int, ...]] = field(default_factory=dict)
    containers: frozenset[int] = field(default=frozenset(), compare=False)

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        if output.exit != 0 and any(reason in output.stderr for reason in _ABSENT):
            return cls(mounted=False)
        stdout = output.complete_stdout()
        ids_by_node: dict[str, tuple[int, ...]] = {}
        containers: set[int] = set()
        for number, line in enumerate(stdout.splitlines(), 1):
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
        storages: The storages of its attached disks, excluding CD-ROMs and the cloud-init image.
        devices: The host devices that it uses, including mapped ones and the disks that a VM has passed through.
        lock: The lock type, or "".
        is_template: Whether it is a template, which never runs.
        needs: All of its volumes and devices. The other settings are not read.
    """

    COMMAND: ClassVar[tuple[str, ...]] = ("sh", "-c", SCRIPT, "guest-file")
    MASKS: ClassVar[Masks] = NO_SECRETS
    RECORDED: ClassVar[filters.Filter] = filters.after({r"file /etc/pve/nodes/\S+$": filters.unchanged, "": GUEST_LINE})
    ALLOWED_COMMANDS: ClassVar = (CommandPattern(COMMAND, once=(NUMBER,)),)

    exists: bool = False
    storages: tuple[str, ...] = ()
    devices: tuple[str, ...] = ()
    lock: str = ""
    is_template: bool = False
    needs: GuestNeeds = field(default_factory=GuestNeeds, kw_only=True, compare=False)

    @staticmethod
    def argv(id_: int) -> tuple[str, ...]:
        """Build the command, which can run on any member."""
        return (*GuestFile.COMMAND, str(id_))

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        if output.exit != 0 or output.truncated or output.stderr:
            raise ParseError(f"exit {output.exit}: {output.stderr.strip()[:200]!r}")
        lines = output.stdout.splitlines()
        if not lines:
            return cls()
        if not lines[0].startswith(f"file {NODES_DIR}/"):
            raise ParseError(f"line 1: {lines[0][:80]!r}")
        header, *settings = lines
        for number, line in enumerate(settings, 2):
            if ":" not in line and not line.startswith("["):
                raise ParseError(f"line {number}: {line[:80]!r}")
        kind = LXC if header.split("/")[-2] == LXC else QEMU
        needs = parse_needs(kind, settings)
        current = [*takewhile(lambda line: not line.startswith("["), settings)]
        disks = (disk for disk in needs.disks if disk.is_attached and not (disk.is_cdrom or disk.is_cloudinit))
        storages = tuple(sorted({disk.storage for disk in disks}))
        devices = (*needs.devices, *needs.live_devices, *needs.mappings, *_container_devices(current))
        is_template = any(line.replace(" ", "") == "template:1" for line in current)
        return cls(True, storages, devices, needs.lock, is_template, needs=needs)


def _container_devices(lines: Sequence[str]) -> list[str]:
    """Return the options that pass through a device which not every node has."""
    return [line.partition(":")[0] for line in lines if parse_needs(LXC, [line]).wants]
