"""Whether HA migrates guests by itself to balance the load (pve-ha-manager 5.2.0, Manager.pm: load_balance)."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import ClassVar, Self

from bot.cluster.pve.guest_needs import require_grep_output
from bot.core.action import CommandResult, ParseError

_TRUE = frozenset({"1", "on", "yes", "true"})


@dataclass(frozen=True)
class LoadBalancer:
    # Only this key: the file may hold a proxy password.
    ARGV: ClassVar[tuple[str, ...]] = ("grep", "^crs:", "/etc/pve/datacenter.cfg")

    is_on: bool = False
    moves_on_start: bool = field(default=False, compare=False)

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        require_grep_output(output)
        key, _, value = output.stdout.strip().partition(":")
        if key not in {"", "crs"}:
            raise ParseError(f"line 1: {output.stdout[:80]!r}")
        options = dict(part.partition("=")[::2] for part in value.strip().split(","))
        is_enabled = options.get("ha-auto-rebalance") in _TRUE
        moves_on_start = options.get("ha-rebalance-on-start") in _TRUE
        return cls(is_enabled and options.get("ha") in {"static", "dynamic"}, moves_on_start)
