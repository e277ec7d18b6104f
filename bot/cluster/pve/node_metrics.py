"""When each node's pvestatd last published its status in /etc/pve/.rrd."""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import dataclass
from typing import ClassVar, Self

from bot.cluster.pve.guests import Guests
from bot.core.action import CommandResult, ParseError

# Uptime, subscription level, timestamp. Both keys were recorded side by side on Proxmox VE 9.2.
_NODE = re.compile(r"^(?:pve2-node|pve-node-[\d.]+)/([^:\n]+):[^:\n]*:[^:\n]*:(\d{1,15}):", re.MULTILINE)


@dataclass(frozen=True)
class NodeMetrics:
    """`updated_s` uses each node's own clock. An entry expires after 5 minutes (pve-cluster 9.1.6, status.c)."""

    ARGV: ClassVar[tuple[str, ...]] = Guests.ARGV

    updated_s: Mapping[str, int]
    asked_at_us: int = 0

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        _, header, rrd = output.stdout.partition("==> /etc/pve/.rrd <==\n")
        if output.exit != 0 or not header:
            raise ParseError(f"exit {output.exit}, line 1: {(output.stderr or output.stdout).strip()[:200]!r}")
        if output.truncated or len(rrd) >= int(cls.ARGV[cls.ARGV.index("-c") + 1]):
            raise ParseError("truncated output")
        return cls(dict(sorted((node, int(at_s)) for node, at_s in _NODE.findall(rrd))), output.sent_at_us)
