"""The snapshots whose creation or deletion has not finished."""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import ClassVar, Self

from bot.cluster.pve.guest_config import NODES_DIR
from bot.cluster.pve.guest_needs import require_grep_output
from bot.core.action import CommandResult, ParseError

_LINE = re.compile(rf"{NODES_DIR}/[^/]+/(?:qemu-server|lxc)/(\d{{1,9}})\.conf:(?:\[([\w-]+)\]\s*|(snapstate:).*|.*)")


@dataclass(frozen=True)
class UnfinishedSnapshots:
    """The last snapshot with a `snapstate`, by VMID (pve-guest-common 6.0.2, AbstractConfig.pm). Read it on one member."""

    ARGV: ClassVar[tuple[str, ...]] = ("grep", "-rE", "--include=*.conf", r"^(\[|snapstate:)", NODES_DIR)
    MAX_BYTES: ClassVar[int] = 16 << 20

    by_id: Mapping[int, str] = field(default_factory=dict)

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        require_grep_output(output)
        sections: dict[str, str] = {}
        found: dict[int, str] = {}
        for number, line in enumerate(output.stdout.split("\n"), 1):
            if match := _LINE.fullmatch(line):
                vmid, section, state = match.groups()
                if section:
                    sections[vmid] = section
                elif state and vmid in sections:
                    found[int(vmid)] = sections[vmid]
            elif line and not line.startswith(f"{NODES_DIR}/"):
                raise ParseError(f"line {number}: {line[:80]!r}")
        return cls(found)
