"""Whether HA migrates guests by itself to balance the load (pve-ha-manager 5.2.0, Manager.pm: load_balance)."""

from dataclasses import dataclass, field
from typing import ClassVar, Self

from bot.cluster.parsing import filters
from bot.cluster.parsing.property_string import parse_boolean, parse_properties
from bot.cluster.pve.guests.needs import require_grep_output
from bot.core.action import CommandResult, ParseError
from bot.core.masks import NO_SECRETS, Masks


@dataclass(frozen=True)
class LoadBalancer:
    # Only this key: the file may hold a proxy password.
    ARGV: ClassVar[tuple[str, ...]] = ("grep", "^crs:", "/etc/pve/datacenter.cfg")
    MASKS: ClassVar[Masks] = NO_SECRETS
    RECORDED: ClassVar[filters.Filter] = filters.each_line(filters.setting(filters.DATACENTER_KEYS))

    is_on: bool = False
    moves_on_start: bool = field(default=False, compare=False)

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        require_grep_output(output)
        key, _, value = output.stdout.strip().partition(":")
        if key not in {"", "crs"}:
            raise ParseError(f"line 1: {output.stdout[:80]!r}")
        options = parse_properties(value)
        is_enabled = parse_boolean(options.get("ha-auto-rebalance")) is True
        moves_on_start = parse_boolean(options.get("ha-rebalance-on-start")) is True
        return cls(is_enabled and options.get("ha") in {"static", "dynamic"}, moves_on_start)
