"""The guests that their node starts at boot (pve-manager 9.2.11, API2/Nodes.pm: get_start_stop_list)."""

from __future__ import annotations

import re
from dataclasses import dataclass
from typing import ClassVar, Self

from bot.cluster.pve.guest_config import NODES_DIR
from bot.core.action import CommandResult, ParseError

_LINE = re.compile(r"/(?:qemu-server|lxc)/(\d{1,9})\.conf:(\[|onboot|template)(?::\s*(\S*))?")
_TRUE = frozenset({"1", "on", "yes", "true"})


@dataclass(frozen=True)
class OnBoot:
    """The VMIDs with `onboot` set, except templates. The option has no effect on guests that HA manages."""

    ARGV: ClassVar[tuple[str, ...]] = ("grep", "-rE", "--include=*.conf", r"^(\[|onboot:|template:)", NODES_DIR)

    ids: frozenset[int] = frozenset()

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        if output.exit not in {0, 1} or output.truncated or output.stderr:  # 1: no match
            raise ParseError(f"exit {output.exit}: {output.stderr.strip()[:200]!r}")
        in_snapshots: set[str] = set()
        enabled: dict[str, set[int]] = {"onboot": set(), "template": set()}
        for number, line in enumerate(output.stdout.splitlines(), 1):
            if not line.startswith("/"):
                raise ParseError(f"line {number}: no file name in {line!r}")
            for id_, key, value in _LINE.findall(line):
                if key == "[":
                    in_snapshots.add(id_)
                elif id_ not in in_snapshots and value.lower() in _TRUE:
                    enabled[key].add(int(id_))
        return cls(frozenset(enabled["onboot"] - enabled["template"]))
