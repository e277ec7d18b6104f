"""The ports that /etc/network/interfaces assigns to bridges and bonds."""

import re
from collections.abc import Mapping
from dataclasses import dataclass
from typing import ClassVar, Self

from bot.cluster.parsing import filters
from bot.cluster.parsing.masks import COMMENT
from bot.core.action import CommandResult
from bot.core.masks import Masks

_PORT_KEYS = frozenset({"bridge-ports", "bond-slaves", "slaves"})


def _filter_line(line: str, _hide: filters.Hide) -> str:
    """Filter a line of /etc/network/interfaces."""
    key, *values = line.partition("#")[0].split() or [""]
    if key == "iface":
        return " ".join([key, *values[:1]])
    return "\t" + " ".join([key, *values]) if re.fullmatch(r"bridge[-_]ports|(bond[-_])?slaves", key) else "#"


@dataclass(frozen=True)
class ConfiguredPorts:
    """Port names by Linux bridge or bond. Files that `source` includes are not read."""

    ARGV: ClassVar[tuple[str, ...]] = ("cat", "/etc/network/interfaces")
    MASKS: ClassVar[Masks] = Masks(
        hidden=(COMMENT, r"^[ \t]*+(?!(?:iface|bridge[-_]ports|(?:bond[-_])?slaves)\s|#)\K.+")
    )
    RECORDED: ClassVar[filters.Filter] = filters.each_line(_filter_line)

    by_interface: Mapping[str, tuple[str, ...]]

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        stdout = output.complete_stdout()
        by_interface: dict[str, tuple[str, ...]] = {}
        name = ""
        for key, *values in filter(None, map(str.split, stdout.splitlines())):
            if key == "iface" and values:
                name = values[0]
            elif name and key.replace("_", "-") in _PORT_KEYS:
                by_interface[name] = tuple(port for port in values if port != "none")
        return cls(by_interface)
