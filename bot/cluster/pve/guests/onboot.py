"""Which guests their node starts at boot, and in which order (pve-manager 9.2.11, API2/Nodes.pm: get_start_stop_list)."""

import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from typing import ClassVar, Self

from bot.cluster.parsing import filters
from bot.cluster.pve.guests.needs import NODES_DIR
from bot.cluster.pve.guests.recorded import GUEST_FILES
from bot.core.action import CommandResult, ParseError
from bot.core.masks import NO_SECRETS, Masks

_LINE = re.compile(r"/(?:qemu-server|lxc)/(\d{1,9})\.conf:(\[|onboot|template|startup)(?::\s*(\S*))?")
_STARTUP_PART = re.compile(r"(?:(order|up|down)=)?(\d{1,9})")
_TRUE = frozenset({"1", "on", "yes", "true"})


@dataclass(frozen=True)
class OnBoot:
    """The VMIDs with `onboot` set, except templates. The option has no effect on guests that HA manages."""

    ARGV: ClassVar[tuple[str, ...]] = ("grep", "-rE", "--include=*.conf", r"^(\[|onboot:|template:)", NODES_DIR)
    MASKS: ClassVar[Masks] = NO_SECRETS
    RECORDED: ClassVar[filters.Filter] = GUEST_FILES

    ids: frozenset[int] = frozenset()

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        enabled = {(key, vmid) for vmid, key, value in _options(output) if value.lower() in _TRUE}
        return cls(frozenset(vmid for key, vmid in enabled if key == "onboot" and ("template", vmid) not in enabled))


@dataclass(frozen=True)
class StartupOption:
    """A guest's `startup` option.

    Attributes:
        up_s: The delay before the next guest starts.
        down_s: The time that the guest may take to shut down.
    """

    order: int | None = None
    up_s: int = 0
    down_s: int = 0


@dataclass(frozen=True)
class Startup:
    """The `startup` option of each guest that has one."""

    ARGV: ClassVar[tuple[str, ...]] = ("grep", "-rE", "--include=*.conf", r"^(\[|startup:)", NODES_DIR)
    MASKS: ClassVar[Masks] = NO_SECRETS
    RECORDED: ClassVar[filters.Filter] = GUEST_FILES

    by_id: Mapping[int, StartupOption] = field(default_factory=dict)

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        return cls({vmid: _parse_startup(value) for vmid, key, value in _options(output) if key == "startup"})

    def of(self, vmid: int) -> StartupOption:
        return self.by_id.get(vmid, StartupOption())

    def position(self, vmid: int) -> tuple[bool, int, int]:
        """Return the sort key for starting: by order, then by VMID, guests without an order last. Stop in reverse."""
        order = self.of(vmid).order
        return order is None, order or 0, vmid


def _parse_startup(value: str) -> StartupOption:
    """Parse `[order=]N,up=N,down=N` (pve-common, JSONSchema.pm: pve_parse_startup_order)."""
    parts = filter(None, map(_STARTUP_PART.fullmatch, value.split(",")))
    options = {part[1] or "order": int(part[2]) for part in parts}
    return StartupOption(options.get("order"), options.get("up", 0), options.get("down", 0))


def _options(output: CommandResult) -> Iterator[tuple[int, str, str]]:
    """Yield the VMID, key and value of each line that grep found outside snapshots and pending changes."""
    errors = output.stderr.splitlines()
    # The file of a guest that migrates can vanish while grep runs.
    have_migrated = all(line.endswith(".conf: No such file or directory") for line in errors)
    expected_exits = {2} if errors else {0, 1}  # 1: no match
    if output.exit not in expected_exits or output.truncated or not have_migrated:
        raise ParseError(f"exit {output.exit}: {output.stderr.strip()[:200]!r}")
    in_sections: set[str] = set()
    for number, line in enumerate(output.stdout.splitlines(), 1):
        if not line.startswith("/"):
            raise ParseError(f"line {number}: no file name in {line!r}")
        for id_, key, value in _LINE.findall(line):
            if key == "[":
                in_sections.add(id_)
            elif id_ not in in_sections:
                yield int(id_), key, value
