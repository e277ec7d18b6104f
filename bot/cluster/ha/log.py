"""When nodes came into maintenance and left it, by the journal of HA's manager on one node."""

from __future__ import annotations

import re
from collections.abc import Iterator
from dataclasses import dataclass
from typing import ClassVar, Self

from bot.cluster.ha.status import MAINTENANCE
from bot.cluster.parsing.journal import LogLine, parse_journal
from bot.core.action import CommandResult, ParseError

_STATE_CHANGE = re.compile(r"node '([^']+)': state changed from '([^']+)' => '([^']+)'")


@dataclass(frozen=True)
class NodeStateChange:
    """HA took a node for something else. *at_us*: the clock of whoever was its master then, Unix time in microseconds."""

    at_us: int
    node: str
    to: str


@dataclass(frozen=True)
class HaLog:
    """Oldest first. Only the master writes of nodes, and another one may have been master before."""

    ARGV: ClassVar[tuple[str, ...]] = (
        "journalctl",
        "--identifier=pve-ha-crm",
        "--grep=^node .*: state changed from",
        "--no-pager",
        "--quiet",
        "--output=json",
        "--output-fields=MESSAGE",
        "--lines=200",
    )

    turns: tuple[NodeStateChange, ...]

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        # 1: no line has these words (journalctl(1)).
        if output.exit == 1 and not output.stdout and not output.stderr:
            return cls(())
        if output.exit != 0 or output.truncated:
            raise ParseError(output.stderr.strip() or f"exit code {output.exit}, the log is not whole")
        # With --grep and --lines, journalctl prints the newest first (journalctl(1)).
        return cls(tuple(sorted(_parse_changes(parse_journal(output.stdout)), key=lambda turn: turn.at_us)))

    def maintenance_since_us(self, node: str) -> int | None:
        """Since when *node* is in maintenance by the last word on it; None if that is another one, or there is none."""
        last = next((turn for turn in reversed(self.turns) if turn.node == node), None)
        return last.at_us if last and last.to == MAINTENANCE else None


def _parse_changes(found: tuple[LogLine, ...]) -> Iterator[NodeStateChange]:
    for line in found:
        if match := _STATE_CHANGE.search(line.text):
            yield NodeStateChange(line.at_us, match[1], match[3])
