"""Compare the working ports of every bond with the configured ones."""

import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from typing import ClassVar, Self

from bot.cluster.health.declaration import InRollout, declare_per_node
from bot.cluster.health.facts import Facts, failed_pairs, link_interfaces
from bot.cluster.health.node_health import STARTUP_S
from bot.cluster.parsing.masks import COMMENT
from bot.cluster.parsing.perl_read import perl_read
from bot.cluster.parsing.sections import match_line, split_sections
from bot.core.action import CommandResult, Finding, Severity
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text, join_texts
from bot.core.masks import Masks
from bot.core.names import NodeName
from bot.core.script_files import load_script

_PROC = "/proc/net/bonding"
_CONFIGURED = re.compile(r"(\S+) (auto|manual) (linux|ovs)(.*)")
_DRIVER = re.compile(rf"{_PROC}/([^:]+):\s*([^:]+): (.*)")
_DEVICE = re.compile(r"(\S+) (\w+) (0x[0-9a-f]+)")
_IFF_UP = 1
_NO_CARRIER = frozenset({"down", "lowerlayerdown", "notpresent"})

_PERL = perl_read(
    "bond-ports",
    load_script(__name__, "bond_ports.pl"),
    PROC=_PROC,
)


@dataclass
class _Port:
    is_up: bool = False
    aggregator: str = ""


@dataclass
class _Bond:
    """One bond. `ports` and the active `aggregator` are those of Linux's driver, which Open vSwitch does not use."""

    configured: tuple[str, ...] = ()
    is_auto: bool = False
    is_ovs: bool = False
    exists: bool = False
    aggregator: str = ""
    ports: dict[str, _Port] = field(default_factory=dict)


@dataclass(frozen=True)
class BondPorts:
    """The bonds that exist or are configured. Only root sees which LACP aggregator is active.

    Attributes:
        links: The operstate of the bonds and ports that exist, or "disabled" if they are administratively down.
    """

    ARGV: ClassVar[tuple[str, ...]] = _PERL
    MASKS: ClassVar[Masks] = Masks(hidden=(COMMENT,))

    bonds: Mapping[str, _Bond] = field(default_factory=dict)
    links: Mapping[str, str] = field(default_factory=dict)

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        configured, driver, links = split_sections(output, "configured", "driver", "links")
        bonds: dict[str, _Bond] = {}
        for line in configured.splitlines():
            name, start, kind, rest = match_line(_CONFIGURED, line).groups()
            words = [word for word in rest.partition("#")[0].split() if word != "none"]
            is_literal = not {"glob", "regex", "all", "\\"} & {*words}
            bonds[name] = _Bond(tuple(dict.fromkeys(words)) if is_literal else (), start == "auto", kind == "ovs")
        for line in driver.splitlines():
            name, key, value = match_line(_DRIVER, line).groups()
            _add_driver_line(bonds.setdefault(name, _Bond()), key, value)
        devices = (match_line(_DEVICE, line).groups() for line in links.splitlines())
        return cls(bonds, {name: state if int(flags, 16) & _IFF_UP else "disabled" for name, state, flags in devices})


def _add_driver_line(bond: _Bond, key: str, value: str) -> None:
    """Add a line to the last port, or to the bond if none has begun (drivers/net/bonding/bond_procfs.c)."""
    bond.exists = True
    port = next(reversed(bond.ports.values()), None)
    if key == "Slave Interface":
        bond.ports[value] = _Port()
    elif key == "Aggregator ID":
        (port or bond).aggregator = value
    elif port:
        port.is_up = value == "up"


def _check(facts: Facts, node: NodeName, bond_ports: BondPorts) -> Iterator[Finding]:
    for name, bond in sorted(bond_ports.bonds.items()):
        total = max(len(bond.configured), len(bond.ports))
        if not bond.is_ovs and (not bond.exists or bond_ports.links.get(name) == "disabled"):
            if not bond.is_auto:
                continue
            working, faults = 0, [(name, _DISABLED if bond.exists else _MISSING)]
        else:
            working, faults = _count_ports(bond, bond_ports.links)
        if working == total:
            continue
        why = join_texts((fault.format(port=port) for port, fault in faults), ", ")
        values = {"node": node, "bond": name, "working": working, "total": total, "why": why}
        fix = join_texts({_FIXES[fault.en].en: _FIXES[fault.en] for _, fault in faults}.values(), ". ")
        level, text = (Severity.WARNING, _DEGRADED) if working else _rank_outage(facts, node, name)
        yield Finding(level, text.format(**values), fix)


def _count_ports(bond: _Bond, links: Mapping[str, str]) -> tuple[int, list[tuple[str, Text]]]:
    """Return the number of working ports, and what is wrong with the others."""
    ports = {name: _Port(is_up=True) for name in bond.configured if name in links} if bond.is_ovs else bond.ports
    faults = []
    for name, port in ports.items():
        if links.get(name) == "disabled":
            faults.append((name, _DISABLED))
        elif not port.is_up or links.get(name) in _NO_CARRIER:  # with miimon 0, the driver never notices
            faults.append((name, _NO_LINK))
        elif bond.aggregator and port.aggregator != bond.aggregator:
            faults.append((name, _OTHER_AGGREGATOR))
    working = len(ports) - len(faults)
    # The configuration may use a port's alternative name, so only a lower number shows that one is absent.
    if len(ports) < len(bond.configured):
        faults += [
            (name, _NOT_ENSLAVED if name in links else _MISSING) for name in bond.configured if name not in ports
        ]
    return working, faults


def _rank_outage(facts: Facts, node: NodeName, name: str) -> tuple[Severity, Text]:
    """Rank a bond without a port as a Problem, unless nothing uses it or the link checks rank its only use."""
    addresses = facts.addresses.by_node.get(node)
    interfaces = addresses.interfaces if addresses else ()
    bond = next((interface for interface in interfaces if interface.name == name), None)
    if addresses is None or bond is None:
        return Severity.BAD, _DOWN
    layers = [bond, *(interface for interface in interfaces if interface.below == name)]
    is_bridged = any(layer.master for layer in layers)
    names = {name for layer in layers for name in (layer.name, layer.master)}
    for link in {pair.link for pair in failed_pairs(facts) if node in (pair.a, pair.b)}:
        ip = facts.address(node, link)
        if (ip and addresses.interface_of(ip) in layers) or names & {*link_interfaces(facts, node, link)}:
            return Severity.BAD if is_bridged else Severity.WARNING, _DOWN_WITH_LINK
    is_used = is_bridged or any(not address.ip.is_link_local for layer in layers for address in layer.addresses)
    return Severity.BAD if is_used else Severity.WARNING, _DOWN


_DEGRADED = Text("{bond} on {node} has {working} of {total} ports left: {why}", code="network.bond-degraded")
_DOWN = Text("{bond} on {node} has no working port: {why}", code="network.bond-down")
_DOWN_WITH_LINK = _DOWN.with_code("network.bond-down-with-link")
_NO_LINK = Text("{port} has no link")
_DISABLED = Text("{port} is administratively down")
_MISSING = Text("{port} is configured but does not exist")
_NOT_ENSLAVED = Text("{port} is configured but not in the bond")
_OTHER_AGGREGATOR = Text("{port} is not in the active LACP aggregator")
_RELOAD = Text(
    "Find out why with `{log_command}`. To apply /etc/network/interfaces again, disarm HA if it is armed, then "
    "run `ifreload -a` from the node's console"
).suggest_log("journalctl -b")
_FIXES = {
    _NO_LINK.en: Text("Check the cable and the switch port"),
    _DISABLED.en: _RELOAD,
    _NOT_ENSLAVED.en: _RELOAD,
    _MISSING.en: Text(
        "Compare `ip link` with /etc/network/interfaces: a NIC may have failed or been renamed. See `{log_command}`"
    ).suggest_log("journalctl -k -b"),
    _OTHER_AGGREGATOR.en: Text(
        "Check that all of the bond's switch ports are in one LACP group and have the same speed"
    ),
}
CHECK = declare_per_node(
    "bond-ports",
    Text("bond ports"),
    BondPorts,
    _check,
    _DEGRADED,
    _DOWN,
    _DOWN_WITH_LINK,
    key="bond",
    parts=("bond",),
    resolved=Text("{bond} on {node} no longer lacks a port"),
    rollout=InRollout.WAIT,
    traits=FindingTrait.ABOUT_NETWORK | FindingTrait.OUTAGE_IF_PROBLEM | FindingTrait.IMPACT_REDUNDANCY,
    grace_s=STARTUP_S,
)
