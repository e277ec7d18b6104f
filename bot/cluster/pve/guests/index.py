"""The name, tags and lock of every guest, from the configuration files. Any member has them, also for a dead node."""

import re
from collections.abc import Mapping
from dataclasses import dataclass, field
from functools import lru_cache
from typing import ClassVar, Self

from bot.cluster.parsing import filters
from bot.cluster.pve.guests.needs import NODES_DIR, require_grep_output
from bot.cluster.pve.guests.recorded import GUEST_FILES
from bot.core.action import CommandResult, ParseError
from bot.core.masks import Masks

# Nothing else: a guest's file may hold passwords. `ostype` and `smbios1` reveal guests without any of the other keys.
_PATTERN = r"^(\[|(name|hostname|tags|lock|template|onboot|memory|ostype|smbios1):)"
_LINE = re.compile(rf"{NODES_DIR}/([^/]+)/(qemu-server|lxc)/(\d{{1,9}})\.conf:([^:]*):?(.*)")
_TRUE = frozenset({"1", "on", "yes", "true"})


@dataclass(frozen=True)
class GuestEntry:
    """One guest or template. `kind` is "qemu" or "lxc"; `name` is "" if it has none."""

    id: int
    kind: str
    node: str
    name: str = ""
    tags: tuple[str, ...] = ()
    lock: str = ""
    is_template: bool = False
    starts_at_boot: bool = False


@dataclass(frozen=True)
class GuestIndex:
    """The guests by VMID. Read it from one quorate member."""

    ARGV: ClassVar[tuple[str, ...]] = ("grep", "-rE", "--include=*.conf", _PATTERN, NODES_DIR)
    MAX_BYTES: ClassVar[int] = 16 << 20
    # smbios1 can hold a cloud-init seed URL, in base64.
    MASKS: ClassVar[Masks] = Masks(hidden=(r"\.conf:smbios1:[ \t]*+\K.+",))
    RECORDED: ClassVar[filters.Filter] = GUEST_FILES

    by_id: Mapping[int, GuestEntry] = field(default_factory=dict)

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        require_grep_output(output)
        return cls(_parse_listing(output.stdout))


@lru_cache(maxsize=1)  # a change asks every node, and all members list the same guests
def _parse_listing(listing: str) -> Mapping[int, GuestEntry]:
    files: dict[tuple[int, str, str], dict[str, str]] = {}
    for number, line in enumerate(listing.split("\n"), 1):
        if match := _LINE.fullmatch(line):
            node, folder, id_, key, value = match.groups()
            keys = files.setdefault((int(id_), "lxc" if folder == "lxc" else "qemu", node), {})
            if "[" not in keys:  # snapshots and pending changes follow the first section header
                keys["[" if key.startswith("[") else key] = value.strip()
        elif line and not line.startswith(f"{NODES_DIR}/"):
            raise ParseError(f"line {number}: {line[:80]!r}")
    return {guest[0]: _parse_entry(*guest, keys) for guest, keys in sorted(files.items())}


def _parse_entry(id_: int, kind: str, node: str, keys: Mapping[str, str]) -> GuestEntry:
    return GuestEntry(
        id_,
        kind,
        node,
        keys.get("hostname" if kind == "lxc" else "name", ""),
        tuple(re.findall(r"[^;,\s]+", keys.get("tags", ""))),
        keys.get("lock", ""),
        is_template=keys.get("template") in _TRUE,
        starts_at_boot=keys.get("onboot") in _TRUE,
    )
