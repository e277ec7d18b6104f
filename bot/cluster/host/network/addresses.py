"""A node's network interfaces and addresses, from `ip -j addr`."""

from collections.abc import Mapping
from dataclasses import dataclass
from functools import lru_cache
from ipaddress import IPv4Interface, IPv4Network, IPv6Interface, IPv6Network, ip_address, ip_interface
from typing import Any, ClassVar, Self

from bot.cluster.parsing import filters
from bot.cluster.parsing.json_output import read_json
from bot.core.action import CommandResult, ParseError
from bot.core.masks import NO_SECRETS, Masks

Network = IPv4Network | IPv6Network

_GUEST_PORTS = ("tap", "veth", "fwpr", "fwln")  # pve-common 9.2.1, Network.pm
_parse_ip = lru_cache(maxsize=4096)(ip_address)


@dataclass(frozen=True)
class Interface:
    """One network interface.

    Attributes:
        state: The kernel's operstate, such as `UP`, `DOWN`, or `UNKNOWN` for devices without a carrier.
        master: The bridge or bond that it belongs to, or "".
        below: The parent interface of a VLAN, or "".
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
    """All interfaces of a node, including loopback."""

    ARGV: ClassVar[tuple[str, ...]] = ("ip", "-j", "addr")
    MASKS: ClassVar[Masks] = NO_SECRETS
    RECORDED: ClassVar[filters.Filter] = filters.document(
        {**filters.whole("ifname link master mtu operstate"), "addr_info": filters.whole("local prefixlen")}
    )

    interfaces: tuple[Interface, ...]

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        stdout = output.complete_stdout()
        try:
            return cls(tuple(_parse_interface(each) for each in read_json(stdout)))
        except (KeyError, TypeError, AttributeError, ValueError) as error:
            raise ParseError(f"line 1: not a list of interfaces: {error}") from error

    @property
    def reachable(self) -> tuple[str, ...]:
        """The addresses that are neither loopback nor link-local."""
        ips = (address.ip for item in self.interfaces for address in item.addresses)
        return tuple(str(ip) for ip in ips if not (ip.is_loopback or ip.is_link_local))

    def interface_of(self, ip: str) -> Interface | None:
        return next((item for item in self.interfaces if self._network(item, ip) is not None), None)

    def has(self, ip: str) -> bool:
        return self.interface_of(ip) is not None

    def network_of(self, ip: str) -> Network | None:
        """Return the subnet of `ip`, or None if the node does not have that address."""
        networks = (self._network(item, ip) for item in self.interfaces)
        return next((network for network in networks if network is not None), None)

    def address_in(self, network: Network) -> str | None:
        """Return the node's first address in `network`."""
        ips = (address.ip for item in self.interfaces for address in item.addresses)
        return next((str(ip) for ip in ips if ip.version == network.version and ip in network), None)

    def bridges_and_bonds(self, ip: str) -> tuple[str, ...]:
        """Return the bridges and bonds that carry the traffic of `ip`."""
        interface, known = self.interface_of(ip), {item.name: item for item in self.interfaces}
        pending, visited = [interface.name] if interface else [], dict[str, bool]()
        while pending:
            name = pending.pop()
            if name in known and name not in visited:
                parts = [item.name for item in self.interfaces if item.master == name]
                visited[name] = bool(parts)
                pending += [*parts, known[name].below]
        return tuple(sorted(name for name, has_ports in visited.items() if has_ports))

    def narrowest_interfaces(self) -> dict[Network, Interface]:
        """Return for each subnet the interface that limits its MTU: the one with the address, or a port below it."""
        narrowest: dict[Network, Interface] = {}
        for interface in self.interfaces:
            subnets = [address.network for address in interface.addresses if is_on_link(address.network)]
            if not subnets or interface.is_down or interface.name == "lo":
                continue
            limit = self._limit_of(interface, frozenset())
            for subnet in subnets:
                narrowest[subnet] = min(narrowest.get(subnet, limit), limit, key=_mtu_of)
        return narrowest

    def _limit_of(self, interface: Interface, above: frozenset[str]) -> Interface:
        """Of a bridge's ports, the widest counts: which of them leads to the other nodes is unknown."""
        above |= {interface.name}
        limits = []
        for lower in self.interfaces:
            is_below = lower.master == interface.name or lower.name == interface.below
            if is_below and not (lower.name in above or lower.is_down or lower.name.startswith(_GUEST_PORTS)):
                limits.append(self._limit_of(lower, above))
        return min(interface, max(limits, key=_mtu_of, default=interface), key=_mtu_of)

    @staticmethod
    def _network(interface: Interface, ip: str) -> Network | None:
        wanted = _parse_ip(ip)
        return next((address.network for address in interface.addresses if address.ip == wanted), None)


def is_on_link(network: Network) -> bool:
    """In a routed mesh the address is on a loopback or dummy interface, whose MTU says nothing about the path."""
    return network.num_addresses > 1


def _mtu_of(interface: Interface) -> int:
    return interface.mtu


def _parse_interface(each: Mapping[str, Any]) -> Interface:
    addresses = tuple(
        ip_interface(f"{item['local']}/{item['prefixlen']}") for item in each["addr_info"] if "local" in item
    )
    master, below = (str(each.get(key, "")) for key in ("master", "link"))
    return Interface(str(each["ifname"]), int(each["mtu"]), str(each["operstate"]), addresses, master, below)
