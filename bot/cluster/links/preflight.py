"""Network checks for planned links.

Only `check_link_addresses` blocks a change; the other findings inform approvers. UDP is not probed, because nothing
listens until corosync runs.
"""

from collections.abc import Iterator, Sequence
from ipaddress import ip_address

from bot.cluster.conf.model import DEFAULT_PRIORITY
from bot.cluster.host.network.addresses import Addresses
from bot.cluster.host.network.reachability import Paths, Ping, PingResult, PortState
from bot.cluster.links.args import HIGHEST_PRIORITY
from bot.cluster.links.checks import ONE_LINK, ONE_LINK_FIX
from bot.cluster.links.planned import (
    FIRST_UDP_PORT,
    TCP_PORTS,
    LinkRoute,
    PlannedLinks,
    find_interface,
    max_payload,
    tcp_targets,
)
from bot.core.action import Finding, PerNode, Severity, blocker
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text
from bot.core.names import NodeName

SLOW_MS = 5  # pvecm.adoc, "Cluster Network": below 5 ms between all nodes …
TOO_SLOW_MS = 10  # … and above 10 ms it hardly works with more than three


def check_link_addresses(wanted: PlannedLinks, addresses: PerNode[Addresses]) -> list[Finding]:
    """Block addresses that are not local, not routable or used by two links.

    `pvecm create` accepts them all, but no other node could then join.
    """
    own_addresses = addresses.by_node.get(wanted.node)
    findings = [
        finding
        for link, ip in sorted(wanted.links.items())
        for finding in _check_address(wanted.node, link, ip, own_addresses)
    ]
    seen: dict[object, int] = {}
    for link, ip in sorted(wanted.links.items()):
        first = seen.setdefault(ip_address(ip), link)
        if first != link:
            findings.append(blocker(DUPLICATE_ADDRESS.format(ip=ip, one=first, other=link), USE_ANOTHER))
    return findings


def check_planned_links(wanted: PlannedLinks, addresses: PerNode[Addresses], paths: PerNode[Paths]) -> list[Finding]:
    """Check interfaces, subnets, MTUs, reachability and TCP ports."""
    return [
        *check_interfaces(wanted, addresses),
        *check_subnets(wanted, addresses),
        *_check_redundancy(wanted),
        *check_mtus(wanted, addresses),
        *check_routes(tuple(wanted.routes), addresses, paths),
        *_check_ports(wanted, paths),
        *note_udp_untested(wanted),
    ]


def suggest_link_order(wanted: PlannedLinks, addresses: PerNode[Addresses]) -> Iterator[Finding]:
    """Suggest putting a dedicated network first when creating a cluster."""
    if dedicated := _idle_dedicated_links(wanted, addresses):
        better = [*dedicated, *(link for link in sorted(wanted.links) if link not in dedicated)]
        order = zip(sorted(wanted.links), (wanted.links[link] for link in better), strict=True)
        words = " ".join(f"--link{number} {ip}" for number, ip in order)
        yield Finding(
            Severity.NOTE,
            DEDICATED.format(link=wanted.active_link, other=dedicated[0]),
            DEDICATED_FIX.format(words=words),
        )


def suggest_link_priority(wanted: PlannedLinks, addresses: PerNode[Addresses]) -> Iterator[Finding]:
    """Suggest raising a dedicated network's priority in an existing cluster, whose links keep their numbers."""
    if dedicated := _idle_dedicated_links(wanted, addresses):
        first, other = wanted.active_link, dedicated[0]
        above = wanted.priorities.get(first, DEFAULT_PRIORITY) + 1
        # If the active link already has the highest priority, lower it instead.
        room = above <= HIGHEST_PRIORITY
        changes = f"{other}={above}" if room else f"{other}={HIGHEST_PRIORITY} {first}={HIGHEST_PRIORITY - 1}"
        yield Finding(Severity.NOTE, DEDICATED.format(link=first, other=other), PREFERRED_FIX.format(changes=changes))


def _idle_dedicated_links(wanted: PlannedLinks, addresses: PerNode[Addresses]) -> list[int]:
    """Return the links on dedicated networks if the traffic would use the management network."""
    own_addresses, contact = addresses.by_node.get(wanted.node), wanted.contacts.get(wanted.node)
    management = own_addresses.network_of(contact) if own_addresses and contact else None
    if (
        own_addresses is None
        or management is None
        or own_addresses.network_of(wanted.links[wanted.active_link]) != management
    ):
        return []
    return [link for link, ip in sorted(wanted.links.items()) if own_addresses.network_of(ip) not in {None, management}]


def _check_address(node: NodeName, link: int, ip: str, addresses: Addresses | None) -> Iterator[Finding]:
    address = ip_address(ip)
    if address.is_loopback or address.is_link_local:
        yield blocker(LOOPBACK.format(link=link, ip=ip), LOOPBACK_FIX)
    elif addresses is not None and not addresses.has(ip):
        known = ", ".join(
            str(item.ip) for each in addresses.interfaces for item in each.addresses if _is_routable(str(item.ip))
        )
        yield blocker(
            NOT_LOCAL.format(link=link, ip=ip, node=node), NOT_LOCAL_FIX.format(node=node, known=known or "—")
        )


def _is_routable(ip: str) -> bool:
    return not (ip_address(ip).is_loopback or ip_address(ip).is_link_local)


def check_interfaces(wanted: PlannedLinks, addresses: PerNode[Addresses]) -> Iterator[Finding]:
    for link, ip in sorted(wanted.links.items()):
        end = find_interface(addresses, wanted.node, ip)
        if end is not None and end.is_down:
            text = DOWN.format(link=link, interface=end.name, node=wanted.node)
            yield Finding(Severity.WARNING, text, DOWN_FIX.format(name=end.name))


def check_subnets(wanted: PlannedLinks, addresses: PerNode[Addresses]) -> Iterator[Finding]:
    """Warn about links that share a subnet and so add no redundancy."""
    own_addresses, networks = addresses.by_node.get(wanted.node), dict[object, int]()
    for link, ip in sorted(wanted.links.items()):
        network = own_addresses.network_of(ip) if own_addresses else None
        first = networks.setdefault(network, link)
        if network is not None and first != link:
            yield Finding(Severity.WARNING, SHARED_SUBNET.format(one=first, other=link), USE_ANOTHER)


def _check_redundancy(wanted: PlannedLinks) -> Iterator[Finding]:
    if len(wanted.links) == 1:
        yield Finding(Severity.NOTE, ONE_LINK, ONE_LINK_FIX)


def check_mtus(wanted: PlannedLinks, addresses: PerNode[Addresses]) -> Iterator[Finding]:
    ends = {link: {wanted.node: ip} for link, ip in sorted(wanted.links.items())}
    for peer, theirs in sorted(wanted.peers.items()):
        for link in sorted(wanted.links):
            if link in theirs:
                ends[link][peer] = theirs[link]
            elif peer in addresses.by_node:
                yield Finding(Severity.WARNING, NOT_IN_SUBNET.format(node=peer, link=link), NOT_IN_SUBNET_FIX)
    for link, by_node in ends.items():
        interfaces = {node: find_interface(addresses, node, ip) for node, ip in by_node.items()}
        mtus = {node: end.mtu for node, end in interfaces.items() if end}
        if len(set(mtus.values())) > 1:
            listed = " · ".join(f"{node}: {mtu}" for node, mtu in mtus.items())
            yield Finding(Severity.WARNING, MTU.format(link=link, mtus=listed), MTU_FIX)


def check_routes(ways: Sequence[LinkRoute], addresses: PerNode[Addresses], paths: PerNode[Paths]) -> Iterator[Finding]:
    sources = {route.source for route in ways}
    without_ping = sorted(
        node for node, node_paths in paths.by_node.items() if not node_paths.echoes and node in sources
    )
    for node in without_ping:
        yield Finding(Severity.UNKNOWN, NO_PING.format(node=node), NO_PING_FIX.format(node=node))
    for node, reason in sorted(paths.errors.items()):
        yield Finding(Severity.UNKNOWN, REACHABILITY_UNKNOWN.format(node=node, why=reason))
    for route in ways:
        if route.source in paths.by_node and route.source not in without_ping:
            yield from _check_route(route, paths.by_node[route.source], max_payload(route, addresses))


def _check_route(route: LinkRoute, paths: Paths, size: int) -> Iterator[Finding]:
    small, large = paths.echoes.get(Ping(route.to)), paths.echoes.get(Ping(route.to, size))
    if _is_lost(small) and _is_lost(large):
        yield Finding(
            Severity.WARNING,
            _format_route(route, NO_ANSWER).format(ip=route.to),
            CHECK_ROUTE.format(port=FIRST_UDP_PORT + route.link),
        )
    elif _is_lost(large):
        yield Finding(Severity.WARNING, _format_route(route, FRAGMENTS).format(size=size), FRAGMENTS_FIX)
    latency = paths.latency_ms(route.to)
    if latency is not None and latency > TOO_SLOW_MS:
        yield Finding(Severity.BAD, _format_route(route, TOO_SLOW).format(ms=latency), SLOW_FIX)
    elif latency is not None and latency >= SLOW_MS:
        yield Finding(Severity.WARNING, _format_route(route, SLOW).format(ms=latency), SLOW_FIX)


def _is_lost(echo: PingResult | None) -> bool:
    return echo is not None and echo.received == 0


def _check_ports(wanted: PlannedLinks, paths: PerNode[Paths]) -> Iterator[Finding]:
    names = {ip: node for node, ip in wanted.contacts.items()}
    for source, to in tcp_targets(wanted):
        source_paths = paths.by_node.get(source)
        for port in TCP_PORTS:
            state = source_paths.port_state(to, port) if source_paths else None
            if state is not None and state is not PortState.OPEN:
                text = PORT.format(node=source, port=port, target=names[to], ip=to, door=PORT_STATE_LABELS[state])
                yield Finding(Severity.WARNING, text, PORT_FIX)


def note_udp_untested(wanted: PlannedLinks) -> Iterator[Finding]:
    ports = ", ".join(str(FIRST_UDP_PORT + link) for link in sorted(wanted.links))
    yield Finding(Severity.NOTE, UDP.format(ports=ports), UDP_FIX)


def _format_route(route: LinkRoute, text: Text) -> Text:
    return text.format(link=route.link, node=route.source, target=route.target)


# Blockers
LOOPBACK = Text(
    "Link {link} would be {ip}, which no other host can reach",
    code="network.loopback-address",
    traits=FindingTrait.OUTAGE_IF_PROBLEM | FindingTrait.IMPACT_REDUNDANCY,
)
LOOPBACK_FIX = Text(
    "Use the address of a NIC. If the host name resolves to loopback, map it to the real address in "
    "/etc/hosts and remove any 127.0.1.1 line"
)
NOT_LOCAL = Text(
    "Link {link} would be {ip}, which is not configured on {node}",
    code="network.address-not-local",
    traits=FindingTrait.OUTAGE_IF_PROBLEM | FindingTrait.IMPACT_REDUNDANCY,
)
NOT_LOCAL_FIX = Text("{node} has {known}")
DUPLICATE_ADDRESS = Text(
    "Links {one} and {other} would both be {ip}",
    code="network.duplicate-address",
    traits=FindingTrait.OUTAGE_IF_PROBLEM | FindingTrait.IMPACT_REDUNDANCY,
)
USE_ANOTHER = Text("Put each link on a separate network for redundancy")
# Warnings and notes
SHARED_SUBNET = Text(
    "Links {one} and {other} share a subnet and can fail together",
    code="network.shared-subnet",
    traits=FindingTrait.OUTAGE_IF_PROBLEM | FindingTrait.MINOR | FindingTrait.IMPACT_REDUNDANCY,
)
DOWN = Text(
    "Link {link} would be on {interface}, which is down on {node}",
    code="network.interface-down",
    traits=FindingTrait.OUTAGE_IF_PROBLEM | FindingTrait.IMPACT_REDUNDANCY,
)
DOWN_FIX = Text("Check the cable and run ip link set {name} up")
DEDICATED = Text(
    "corosync would prefer link {link}, the management network, over the dedicated link {other}",
    code="network.no-dedicated-link",
    traits=FindingTrait.OUTAGE_IF_PROBLEM | FindingTrait.MINOR | FindingTrait.IMPACT_REDUNDANCY,
)
DEDICATED_FIX = Text("Put the dedicated network first: {words}; or give it the higher priority")
PREFERRED_FIX = Text("Prefer the dedicated network: {suggestion}").suggest("links priority {changes:words}")
NOT_IN_SUBNET = Text(
    "{node} has no address in the network of link {link}",
    code="network.no-address-in-subnet",
    traits=FindingTrait.OUTAGE_IF_PROBLEM | FindingTrait.IMPACT_REDUNDANCY,
)
NOT_IN_SUBNET_FIX = Text("Add an address in that network: every node needs every link")
MTU = Text(
    "The ends of link {link} do not have the same MTU: {mtus}",
    code="network.interface-mtu-mismatch",
    traits=FindingTrait.OUTAGE_IF_PROBLEM | FindingTrait.IMPACT_REDUNDANCY,
)
MTU_FIX = Text("Set one MTU on all interfaces and switches of that network")
NO_PING = Text(
    "ping is not installed on {node}: link latency and MTU are unknown",
    code="network.ping-not-installed",
    traits=FindingTrait.NOT_CHECKED | FindingTrait.OUTAGE_IF_PROBLEM | FindingTrait.IMPACT_REDUNDANCY,
)
NO_PING_FIX = Text("On {node}: apt install iputils-ping")
REACHABILITY_UNKNOWN = Text(
    "Cannot test connectivity from {node}: {why}",
    code="network.reachability-unknown",
    traits=FindingTrait.NOT_CHECKED | FindingTrait.OUTAGE_IF_PROBLEM | FindingTrait.IMPACT_REDUNDANCY,
)
NO_ANSWER = Text(
    "On link {link}, {node} cannot reach {target} ({ip})",
    code="network.ping-failed",
    traits=FindingTrait.OUTAGE_IF_PROBLEM | FindingTrait.IMPACT_REDUNDANCY,
)
CHECK_ROUTE = Text("Check the cable, VLAN and firewall: ping and UDP {port} must pass both ways")
FRAGMENTS = Text(
    "On link {link}, small packets from {node} reach {target}, but none with {size} bytes, which the interfaces allow",
    code="network.path-mtu-low",
    traits=FindingTrait.OUTAGE_IF_PROBLEM | FindingTrait.IMPACT_REDUNDANCY,
)
FRAGMENTS_FIX = Text("Look for a switch, bridge or tunnel with a smaller MTU on that path")
SLOW = Text(
    "On link {link}, latency from {node} to {target} is {ms} ms: a stable cluster needs 5 ms or less",
    code="network.latency-high",
    traits=FindingTrait.OUTAGE_IF_PROBLEM | FindingTrait.IMPACT_REDUNDANCY,
)
TOO_SLOW = Text(
    "On link {link}, latency from {node} to {target} is {ms} ms: above 10 ms, clusters of more than three "
    "nodes are unreliable",
    code="network.latency-too-high",
    traits=FindingTrait.OUTAGE_IF_PROBLEM | FindingTrait.IMPACT_REDUNDANCY,
)
SLOW_FIX = Text("Give corosync a dedicated local network, without storage or migration traffic")
PORT = Text(
    "From {node}, TCP {port} of {target} ({ip}) is {door}",
    code="network.tcp-port-unreachable",
    traits=FindingTrait.NODE_ABSENT | FindingTrait.OUTAGE_IF_PROBLEM | FindingTrait.IMPACT_REDUNDANCY,
)
CLOSED = Text("closed")
FILTERED = Text("filtered, probably by a firewall")
PORT_FIX = Text("Open TCP 22 and 8006 between the nodes: joining needs 8006, migration and consoles 22")
UDP = Text(
    "UDP {ports} cannot be tested until corosync runs at both ends",
    code="network.udp-not-checked",
    traits=FindingTrait.NOT_CHECKED | FindingTrait.OUTAGE_IF_PROBLEM | FindingTrait.IMPACT_REDUNDANCY,
)
UDP_FIX = Text("Allow UDP 5405-5412 between the nodes (nc -zu proves nothing). Verify afterwards: corosync-cfgtool -n")

PORT_STATE_LABELS = {PortState.REFUSED: CLOSED, PortState.SILENT: FILTERED}
