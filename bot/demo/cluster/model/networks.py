"""The networks between the simulated hosts: who has which address, and what comes back from it. Pure."""

from __future__ import annotations

from dataclasses import dataclass

from bot.demo.cluster.model.layout import MANAGEMENT
from bot.demo.cluster.model.state import QNETD, ClusterState, Power

PORTS, QNETD_PORT = (22, 8006), 5403
MANAGEMENT_MS, FIRST_MS, STEP_MS = 0.21, 0.18, 0.04
PREFIX_LENGTH = 24


@dataclass(frozen=True)
class Interface:
    """*address* with *length* bits of network."""

    name: str
    address: str
    mtu: int
    length: int = PREFIX_LENGTH


def interfaces(now: ClusterState, node: str) -> tuple[Interface, ...]:
    """Without the loopback: the bridge of the management network, then a card for each cable."""
    layout = now.layout
    cards = [(f"ens{19 + link}", layout.address(node, link)) for link in range(layout.links)]
    bridge = ("vmbr0", layout.management(node))
    return tuple(Interface(name, address, layout.mtu) for name, address in (bridge, *cards))


def host_of(now: ClusterState, address: str) -> str | None:
    """Whose it is, by address or by host name, short or full."""
    if end := now.layout.end_of(address):
        return end[0]
    name = address.removesuffix(f".{now.layout.domain}")
    return name if name in now.layout.nodes else None


def latency_ms(now: ClusterState, node: str, address: str) -> float | None:
    """There and back from *node*; None: nothing comes back, for it is off, its cable is out, or nobody has the address."""
    host = host_of(now, address)
    if host is None or now.power_of(host) is Power.OFF or now.power_of(node) is not Power.ON:
        return None
    end = now.layout.end_of(address)
    cable = end[1] if end else MANAGEMENT
    if host != node and {(host, cable), (node, cable)} & now.cut:
        return None
    return 0.03 if host == node else dict(now.layout.latencies_ms).get(cable, _default_latency_ms(cable))


def tcp(now: ClusterState, node: str, address: str, port: int) -> str:
    """What a connection from *node* meets: `open`, `refused`, or `silent`."""
    if address == now.layout.qnetd:
        return _qnetd_port_state(now, port)
    if latency_ms(now, node, address) is None:
        return "silent"
    return "open" if port in PORTS else "refused"


def _qnetd_port_state(now: ClusterState, port: int) -> str:
    """The QDevice's host stands on no cable that anybody cuts."""
    if now.power_of(QNETD) is Power.OFF:
        return "silent"
    return "open" if port == PORTS[0] or (port == QNETD_PORT and now.outside.runs) else "refused"


def _default_latency_ms(cable: int) -> float:
    return MANAGEMENT_MS if cable == MANAGEMENT else FIRST_MS + STEP_MS * cable
