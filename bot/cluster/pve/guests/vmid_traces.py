"""What /etc/pve says about VMIDs outside the guests' configurations. It applies to any guest that gets the VMID."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import ClassVar, Self

from bot.cluster.parsing.perl_read import perl_read
from bot.cluster.parsing.property_string import parse_boolean, parse_properties
from bot.core.action import CommandResult, ParseError
from bot.core.masks import NO_SECRETS, Masks
from bot.core.script_files import load_script


@dataclass(frozen=True)
class NextId:
    """The option `next-id` of datacenter.cfg (pve-cluster, DataCenterConfig.pm). `upper` is exclusive."""

    lower: int = 100
    upper: int = 1_000_000
    is_unique: bool = False
    is_enforced: bool = False

    @classmethod
    def parse(cls, value: str) -> Self:
        options = parse_properties(value)
        bounds = {key: int(options[key]) for key in ("lower", "upper") if options.get(key, "").isdecimal()}
        return cls(
            bounds.get("lower", cls.lower),
            bounds.get("upper", cls.upper),
            is_unique=bool(parse_boolean(options.get("unique"))),
            is_enforced=bool(parse_boolean(options.get("enforce"))),
        )


@dataclass(frozen=True)
class VmidTraces:
    """The VMIDs that each file names.

    Attributes:
        used: The VMIDs that any guest has had. Proxmox VE 9.3 began to record them.
        abandoned: The node of each configuration that `recover --abandon` has set aside.
    """

    ARGV: ClassVar[tuple[str, ...]] = perl_read("vmid-traces", load_script(__name__, "vmid_traces.pl"))
    MAX_BYTES: ClassVar[int] = 4 << 20
    MASKS: ClassVar[Masks] = NO_SECRETS

    next_id: NextId = field(default_factory=NextId)
    used: tuple[range, ...] = ()
    permissions: frozenset[int] = frozenset()
    firewalls: frozenset[int] = frozenset()
    ha_rules: frozenset[int] = frozenset()
    abandoned: Mapping[int, tuple[str, ...]] = field(default_factory=dict)

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        *lines, last = output.complete_stdout().removesuffix("\n").split("\n")
        next_id = NextId()
        used = []
        named: dict[str, set[int]] = {"permissions": set(), "firewall": set(), "ha-rule": set()}
        abandoned: dict[int, tuple[str, ...]] = {}
        for number, line in enumerate(lines, 1):
            match line.split():
                case ("next-id", value):
                    next_id = NextId.parse(value)
                case ("used", first, end) if first.isdecimal() and end.isdecimal():
                    used.append(range(int(first), int(end) + 1))
                case ("abandoned", vmid, node) if vmid.isdecimal():
                    abandoned[int(vmid)] = (*abandoned.get(int(vmid), ()), node)
                case (kind, vmid) if kind in named and vmid.isdecimal():
                    named[kind].add(int(vmid))
                case _:
                    raise ParseError(f"line {number}: {line[:80]!r}")
        if last != "end":
            raise ParseError(f"line {len(lines) + 1}: {last[:80]!r}")
        return cls(
            next_id,
            tuple(sorted(used, key=lambda ids: ids.start)),
            permissions=frozenset(named["permissions"]),
            firewalls=frozenset(named["firewall"]),
            ha_rules=frozenset(named["ha-rule"]),
            abandoned=abandoned,
        )

    def is_rejected(self, vmid: int) -> bool:
        """Return whether Proxmox VE refuses a new guest this VMID (pve-guest-common, GuestID.pm: register_used_id)."""
        if not self.next_id.is_enforced:
            return False
        is_reused = self.next_id.is_unique and any(vmid in ids for ids in self.used)
        return is_reused or not self.next_id.lower <= vmid < self.next_id.upper

    def find_unused(self, taken: set[int]) -> int | None:
        """Return the lowest VMID in the range of `next-id` that is not `taken`, and that no guest is known to have had."""
        vmid = self.next_id.lower
        for ids in (*self.used, range(self.next_id.upper, self.next_id.upper)):
            while vmid < ids.start and vmid in taken:
                vmid += 1
            if vmid < ids.start:
                break
            vmid = max(vmid, ids.stop)
        return vmid if vmid < self.next_id.upper else None
