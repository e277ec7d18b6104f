"""Node state changes in the HA manager's journal, which show when maintenance began."""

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
    """A change of a node's HA state. `at_us` is in Unix microseconds, by the clock of the master that logged it."""

    at_us: int
    node: str
    to: str


@dataclass(frozen=True)
class HaLog:
    """The state changes logged on one node, oldest first. They cover only the periods when it was master."""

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
        # Exit 1: no entry matches (journalctl(1)).
        if output.exit == 1 and not output.stdout and not output.stderr:
            return cls(())
        if output.exit != 0 or output.truncated:
            raise ParseError(output.stderr.strip() or f"exit code {output.exit}, incomplete log")
        # With --grep and --lines, journalctl prints the newest first (journalctl(1)).
        return cls(tuple(sorted(_parse_changes(parse_journal(output.stdout)), key=lambda turn: turn.at_us)))

    def maintenance_since_us(self, node: str) -> int | None:
        """Return when `node` entered maintenance, or None if that is not its last logged change."""
        last = next((turn for turn in reversed(self.turns) if turn.node == node), None)
        return last.at_us if last and last.to == MAINTENANCE else None


def _parse_changes(found: tuple[LogLine, ...]) -> Iterator[NodeStateChange]:
    for line in found:
        if match := _STATE_CHANGE.search(line.text):
            yield NodeStateChange(line.at_us, match[1], match[3])
