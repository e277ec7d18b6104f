"""The state of each OSD, from `ceph osd dump`."""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import ClassVar, Self

from bot.core.action import CommandResult, ParseError

_OSD = re.compile(r"^(osd\.\d+) +(up|down) +(in|out) ", re.MULTILINE)


@dataclass(frozen=True)
class OsdStates:
    """States such as `up/in` or `down/out`, by daemon name. Read it only if the monitors answer, or it hangs."""

    ARGV: ClassVar[tuple[str, ...]] = ("ceph", "osd", "dump")

    by_name: Mapping[str, str] = field(default_factory=dict)

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        if output.exit != 0 or output.truncated:
            raise ParseError(f"exit {output.exit}: {output.stderr.strip()[:200]!r}")
        states = {name: f"{up}/{in_}" for name, up, in_ in _OSD.findall(output.stdout)}
        if not states and not output.stdout.startswith("epoch "):
            raise ParseError(f"line 1: {output.stdout[:80]!r}")
        return cls(states)
