"""When systemd last started the daemons of the cluster and of Proxmox VE."""

import re
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import ClassVar, Self

from bot.cluster.host.services import COROSYNC, DAEMONS, PMXCFS
from bot.cluster.parsing.journal import parse_journal
from bot.core.action import CommandResult, ParseError
from bot.core.masks import JOURNAL_JSON, Masks

# systemd 252 and 257. A simple service, such as watchdog-mux, logs only "Started".
_START = re.compile(r"Start(?:ing|ed) ([\w-]+)\.service\b")


@dataclass(frozen=True)
class DaemonStarts:
    """The times at which each unit began or completed a start, oldest first, also in earlier boots."""

    ARGV: ClassVar[tuple[str, ...]] = (
        *("journalctl", "--identifier=systemd"),
        *(f"--unit={unit}" for unit in (COROSYNC, PMXCFS, *DAEMONS)),
        *("--no-pager", "--quiet", "--output=json", "--output-fields=MESSAGE", "--lines=400"),
    )
    MASKS: ClassVar[Masks] = JOURNAL_JSON

    times_us: Mapping[str, tuple[int, ...]] = field(default_factory=dict)

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        if output.exit != 0 or output.truncated:
            raise ParseError(output.stderr.strip() or f"exit code {output.exit}, incomplete log")
        times_us: dict[str, list[int]] = {}
        for line in parse_journal(output.stdout):
            if match := _START.match(line.text):
                times_us.setdefault(match[1], []).append(line.at_us)
        return cls({unit: tuple(sorted(times)) for unit, times in times_us.items()})
