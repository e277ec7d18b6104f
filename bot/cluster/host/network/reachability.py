"""Ping and TCP probes from one node to other hosts."""

import re
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from enum import StrEnum
from statistics import median
from typing import ClassVar, Self

from bot.cluster.conf.model import is_ip
from bot.core.action import CommandResult, ParseError
from bot.core.command_patterns import HOST, NO_OPTION, CommandPattern
from bot.core.masks import NO_SECRETS, Masks

PING_COUNT = 3
CONNECT_S = 3
PING_S = 8  # ping takes 2 s, and a dead name server adds 5 s (resolv.conf(5))
DEFAULT_PAYLOAD = 56
# One line per target keeps parallel output from interleaving. The script takes about 3 s if names resolve.
SCRIPT = f"""\
tell() {{ printf '%s %s|%s\\n' "$1" "$2" "${{3//$'\\n'/|}}"; }}
ping_() {{ said=$(timeout {PING_S} ping -n -c {PING_COUNT} -i 0.2 -W 1 -M do -s "$2" "$1" 2>&1); tell "ping $1 $2" $? "$said"; }}
tcp_() {{ said=$(timeout {CONNECT_S} bash -c ': <>"/dev/tcp/$0/$1"' "$1" "$2" 2>&1); tell "tcp $1 $2" $? "$said"; }}
while [ $# -ge 3 ]; do
  "$1_" "$2" "$3" &
  shift 3
done
wait"""
_LINE = re.compile(r"(ping|tcp) (\S+) (\d{1,6}) (\d{1,3})\|(.*)")
_STATISTICS = re.compile(r"(\d{1,3}) packets transmitted, (\d{1,3}) received")
_TIME = re.compile(r"time=(\d{1,9}(?:\.\d{1,6})?) ms")
# Messages of gai_strerror(3), printed by both ping and bash.
_RESOLVER_ERRORS = (
    "Name or service not known",
    "failure in name resolution",
    "No address associated with hostname",
    "Address family for hostname not supported",
)
_TIMED_OUT = 124  # timeout(1)
_NOT_FOUND = 127


@dataclass(frozen=True)
class Ping:
    """A ping with fragmentation forbidden. `payload` is in bytes, excluding headers."""

    address: str
    payload: int = DEFAULT_PAYLOAD


@dataclass(frozen=True)
class Port:
    address: str
    number: int


@dataclass(frozen=True)
class PingResult:
    """Packet counts and the median round-trip time. The median discounts the slower first packet."""

    sent: int
    received: int
    latency_ms: float | None = None


class PortState(StrEnum):
    """The result of a TCP connect. `SILENT` means unreachable, or no reply within `CONNECT_S` seconds."""

    OPEN = "open"
    REFUSED = "refused"
    SILENT = "silent"


@dataclass(frozen=True)
class Paths:
    """One node's probe results.

    Attributes:
        echoes: The ping results; empty if `ping` is not installed.
        nameless: The host names that did not resolve, and so were not probed.
    """

    COMMAND: ClassVar = ("bash", "-c", SCRIPT, "paths")
    MASKS: ClassVar[Masks] = NO_SECRETS
    # It needs root: ping fails without it on a node whose net.ipv4.ping_group_range is not set.
    ALLOWED_COMMANDS: ClassVar = (
        CommandPattern(COMMAND),
        CommandPattern(COMMAND, repeated=("ping|tcp", HOST, "[0-9]{1,5}")),
        # corosync.conf can hold a mistyped address, which must not keep the others from being probed.
        CommandPattern(COMMAND, repeated=("ping|tcp", NO_OPTION, "[0-9]{1,5}"), needs_root_login=True),
    )
    echoes: Mapping[Ping, PingResult] = field(default_factory=dict)
    ports: Mapping[Port, PortState] = field(default_factory=dict)
    nameless: frozenset[str] = frozenset()

    @staticmethod
    def argv(pings: Iterable[Ping], ports: Iterable[Port] = ()) -> tuple[str, ...]:
        """Build a command that probes each distinct target in parallel."""
        probes = [word for ping in dict.fromkeys(pings) for word in ("ping", ping.address, str(ping.payload))]
        probes += [word for port in dict.fromkeys(ports) for word in ("tcp", port.address, str(port.number))]
        return (*Paths.COMMAND, *probes)

    @classmethod
    def parse(cls, output: CommandResult) -> Self:
        stdout = output.complete_stdout()
        echoes: dict[Ping, PingResult] = {}
        ports: dict[Port, PortState] = {}
        unresolved: set[str] = set()
        for number, line in enumerate(stdout.splitlines(), 1):
            match = _LINE.fullmatch(line)
            if match is None:
                raise ParseError(f"line {number}: {line[:200]!r}")
            kind, address, size, code, text = match.groups()
            if int(code) and any(reason in text for reason in _RESOLVER_ERRORS):
                unresolved.add(address)
            elif kind == "tcp":
                ports[Port(address, int(size))] = _parse_port_state(number, int(code), text)
            elif int(code) == _TIMED_OUT and not is_ip(address):  # no name server answered
                unresolved.add(address)
            elif int(code) != _NOT_FOUND:
                echoes[Ping(address, int(size))] = _parse_ping(number, text)
        # Ports of unresolved names look filtered, but were never contacted.
        probes = {port: state for port, state in ports.items() if port.address not in unresolved}
        return cls(echoes, probes, frozenset(unresolved))

    @property
    def probed_addresses(self) -> frozenset[str]:
        """The addresses that have a result."""
        return frozenset({ping.address for ping in self.echoes} | {port.address for port in self.ports})

    def port_state(self, address: str, port: int) -> PortState | None:
        """Return the state of a port, or None if it was not probed."""
        return self.ports.get(Port(address, port))

    def latency_ms(self, address: str) -> float | None:
        """Return the latency of the smallest ping that was answered."""
        times = [(ping.payload, echo.latency_ms) for ping, echo in self.echoes.items() if ping.address == address]
        return next((latency for _, latency in sorted(times) if latency is not None), None)

    def reaches(self, address: str) -> bool | None:
        """Return whether `address` answered any probe, or None if it was not probed."""
        replies = [echo.received > 0 for ping, echo in self.echoes.items() if ping.address == address]
        replies += [state is not PortState.SILENT for port, state in self.ports.items() if port.address == address]
        return any(replies) if replies else None


def _parse_ping(number: int, text: str) -> PingResult:
    counts = _STATISTICS.search(text)
    if counts is None and "unreachable" not in text:
        raise ParseError(f"line {number}: {text[:200]!r}")
    sent, received = (int(counts[1]), int(counts[2])) if counts else (PING_COUNT, 0)
    times = [float(time) for time in _TIME.findall(text)]
    return PingResult(sent, received, median(times) if times and received else None)


def _parse_port_state(number: int, code: int, text: str) -> PortState:
    if code == 0:
        return PortState.OPEN
    if "Connection refused" in text:
        return PortState.REFUSED
    if code == _TIMED_OUT or "route to host" in text or "unreachable" in text or "timed out" in text:
        return PortState.SILENT
    raise ParseError(f"line {number}: {text[:200]!r}")
