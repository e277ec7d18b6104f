"""What the local resource manager of each node last wrote of itself: `lrm_status` in its directory of /etc/pve."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from typing import Any, ClassVar, Self

from bot.action import EachNode, Output, Unreadable
from bot.cluster.clock import Clock
from bot.cluster.ha_clock import NO_CLOCKS, offset_s
from bot.cluster.json_answer import read_json
from bot.cluster.local_guests import NODES

MAINTENANCE = "maintenance"
FILE = "lrm_status"
_OLD_S = 60  # it writes every 5 to 10 s while there is quorum
HOLDING = ("active", "lost_agent_lock")
"""The states in which it keeps the watchdog, with services or without (LRM.pm); in maintenance only with services."""


@dataclass(frozen=True)
class Lrm:
    """*mode*: "active", "maintenance", "disarm"…; of a node that is off as it was. *at_s*: its own clock, Unix time."""

    mode: str
    state: str
    at_s: int


@dataclass(frozen=True)
class Lrms:
    """All of them, as one node's /etc/pve has them; none of a node where HA never ran. *asked_at_s*: the bot's clock."""

    ARGV: ClassVar[tuple[str, ...]] = ("grep", "-r", f"--include={FILE}", ".", NODES)

    by_node: Mapping[str, Lrm] = field(default_factory=dict)
    asked_at_s: int = 0
    clocks: EachNode[Clock] = field(default=NO_CLOCKS, compare=False, repr=False)

    @classmethod
    def parse(cls, output: Output) -> Self:
        # 1: there is no such file, or an empty one (grep(1)).
        if output.exit not in {0, 1} or output.truncated or output.stderr:
            raise Unreadable(f"exit {output.exit}: {output.stderr.strip()[:200]!r}")
        found: dict[str, str] = {}
        for number, line in enumerate(output.stdout.splitlines(), 1):
            path, _, text = line.partition(":")
            node, _, name = path.removeprefix(f"{NODES}/").partition("/")
            if not path.startswith(f"{NODES}/") or name != FILE:
                raise Unreadable(f"line {number}: {line[:200]!r}")
            found[node] = f"{found.get(node, '')}{text}\n"
        return cls({node: _lrm(read_json(text, node)) for node, text in found.items()}, output.sent_at_us // 1_000_000)

    def with_clocks(self, clocks: EachNode[Clock]) -> Self:
        """Return a copy that measures ages by the nodes' clocks instead of the bot's."""
        return replace(self, clocks=clocks)

    def in_maintenance(self, node: str) -> bool:
        return node in self.by_node and self.by_node[node].mode == MAINTENANCE

    def is_mute(self, node: str) -> bool:
        """Whether it has not written for so long that it does not run, if the clocks agree."""
        return node not in self.by_node or self.age_s(node) > _OLD_S

    @property
    def holding(self) -> frozenset[str]:
        """The nodes whose watchdog it keeps, and that reset themselves without quorum: also beside a service that is stopped, and
        for ten minutes after the last one has gone.
        """
        return frozenset(node for node, one in self.by_node.items() if one.state in HOLDING and not self.is_mute(node))

    def age_s(self, node: str) -> int:
        """Since *node*, one of `by_node`, wrote last."""
        return self.asked_at_s + offset_s(self.clocks, node) - self.by_node[node].at_s


def _lrm(document: Any) -> Lrm:
    try:
        return Lrm(str(document.get("mode") or ""), str(document["state"]), int(document["timestamp"]))
    except (KeyError, TypeError, AttributeError, ValueError, OverflowError) as error:
        raise Unreadable(f"line 1: not the state of a local resource manager: {error}") from error
