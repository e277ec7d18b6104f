"""The network interfaces of a node and their addresses: the answer of `ip -j addr`."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from ipaddress import IPv4Interface, IPv4Network, IPv6Interface, IPv6Network, ip_address, ip_interface
from typing import Any, ClassVar, Self

from bot.cluster.parsing.json_output import read_json
from bot.core.action import CommandResult, ParseError

Network = IPv4Network | IPv6Network


@dataclass(frozen=True)
class Interface:
    """*state*: as the kernel calls it, `UP`, `DOWN`, `UNKNOWN` for what has no carrier. *addresses*: with their networks.

    *master*: the bridge or bond that it is part of. *below*: the interface on which it is a VLAN. "" for neither.
    """

    name: str
    mtu: int
    state: str
    addresses: tuple[IPv4Interface | IPv6Interface, ...] = ()
    master: str = ""
    below: str = ""

    @property
    def is_down(self) -> bool:
        return self.state in {"DOWN", "LOWERLAYERDOWN", "NOTPRESENT"}


@dataclass(frozen=True)
class Addresses:
    """Loopback included, as it is."""

    ARGV: ClassVar[tuple[str, ...]] = ("ip", "-j", "addr")

    interfaces: tuple[Interface, ...]

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        if output.exit != 0 or output.truncated:
            raise ParseError(f"exit {output.exit}: {output.stderr.strip()[:200]!r}")
        try:
            return cls(tuple(_parse_interface(each) for each in read_json(output.stdout)))
        except (KeyError, TypeError, AttributeError, ValueError) as error:
            raise ParseError(f"line 1: not a list of interfaces: {error}") from error

    @property
    def reachable(self) -> tuple[str, ...]:
        """Those that other hosts may know it by."""
        own = (address.ip for one in self.interfaces for address in one.addresses)
        return tuple(str(ip) for ip in own if not (ip.is_loopback or ip.is_link_local))

    def interface_of(self, ip: str) -> Interface | None:
        return next((one for one in self.interfaces if self._network(one, ip) is not None), None)

    def has(self, ip: str) -> bool:
        return self.interface_of(ip) is not None

    def network_of(self, ip: str) -> Network | None:
        """The network in which this node has *ip*; None: it does not have it."""
        found = (self._network(one, ip) for one in self.interfaces)
        return next((network for network in found if network is not None), None)

    def address_in(self, network: Network) -> str | None:
        """The first address that this node has in *network*."""
        own = (address.ip for one in self.interfaces for address in one.addresses)
        return next((str(ip) for ip in own if ip.version == network.version and ip in network), None)

    def bridges_and_bonds(self, ip: str) -> tuple[str, ...]:
        """The interfaces through which *ip* goes that others are part of: its bridge, and the bond below that."""
        own, known = self.interface_of(ip), {one.name: one for one in self.interfaces}
        ways, found = [own.name] if own else [], dict[str, bool]()
        while ways:
            name = ways.pop()
            if name in known and name not in found:
                parts = [one.name for one in self.interfaces if one.master == name]
                found[name] = bool(parts)
                ways += [*parts, known[name].below]
        return tuple(sorted(name for name, gathers in found.items() if gathers))

    @staticmethod
    def _network(interface: Interface, ip: str) -> Network | None:
        wanted = ip_address(ip)
        return next((address.network for address in interface.addresses if address.ip == wanted), None)


def _parse_interface(each: Mapping[str, Any]) -> Interface:
    addresses = tuple(ip_interface(f"{one['local']}/{one['prefixlen']}") for one in each["addr_info"] if "local" in one)
    master, below = (str(each.get(key, "")) for key in ("master", "link"))
    return Interface(str(each["ifname"]), int(each["mtu"]), str(each["operstate"]), addresses, master, below)
