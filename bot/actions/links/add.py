"""`links add N NODE=ADDRESS…`: add a corosync link between all nodes."""

from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass
from ipaddress import ip_address
from itertools import combinations

from bot.actions.links import common
from bot.actions.links.common import active_link, check_conf_update, redundancy_finding
from bot.actions.links.facts import AddFacts, count_redundant_links
from bot.cluster.changes.conf_update import general_blockers
from bot.cluster.conf.edit import with_link
from bot.cluster.conf.model import DEFAULT_PRIORITY, CorosyncConf, is_ip
from bot.cluster.host.network.addresses import Network
from bot.cluster.host.network.reachability import Paths
from bot.cluster.links import preflight
from bot.cluster.links.args import LinkNumber
from bot.cluster.links.node_args import NodeAddress
from bot.cluster.links.planned import LinkRoute, PlannedLinks, pings_for_routes
from bot.core.action import Finding, FollowupReads, Severity, blocker
from bot.core.finding_traits import FindingTrait
from bot.core.i18n import Text
from bot.core.names import NodeName

FAMILIES = {"ipv4": 4, "ipv6": 6}  # ipv4-6 and ipv6-4 take both (corosync.conf(5))

_MAX_NAMED_ADDRESSES = 8  # in the title; the diff has them all


@dataclass(frozen=True)
class Args:
    link: LinkNumber
    addresses: tuple[NodeAddress, ...]

    @property
    def what(self) -> str:
        return f"links add {self.link}"

    @property
    def words(self) -> Text:
        given = self.addresses
        shown = given if len(given) <= _MAX_NAMED_ADDRESSES else (*given[:2], "…", given[-1])
        return SUMMARY.format(link=self.link, addresses=", ".join(shown))

    @property
    def ips(self) -> dict[NodeName, str]:
        return {address.node: address.ip for address in self.addresses}

    @property
    def duplicates(self) -> list[NodeName]:
        return [node for node, count in Counter(address.node for address in self.addresses).items() if count > 1]

    def candidate(self, old: str) -> str:
        return common.edit_conf(old, lambda root: with_link(root, self.link, self.ips))

    def back(self, _conf: CorosyncConf) -> str:
        return f"links remove {self.link}"

    def wanted(self, steady: tuple[int, ...]) -> tuple[int, ...]:
        return (*(link for link in steady if link != self.link), self.link)

    @property
    def routes(self) -> Iterator[LinkRoute]:
        """The routes between every pair of nodes, in both directions."""
        for (node, ip), (peer, their) in combinations(sorted(self.ips.items()), 2):
            yield from PlannedLinks(node, {self.link: ip}, {peer: {self.link: their}}).routes


def followup_facts(args: Args, facts: AddFacts) -> FollowupReads:
    pings = pings_for_routes(args.routes, facts.addresses)
    return {
        **common.followup_facts(args, facts),
        "paths": {node: Paths.argv(node_pings) for node, node_pings in pings.items()},
    }


def check(args: Args, facts: AddFacts) -> list[Finding]:
    conf = facts.newest_conf
    if conf is None:
        return check_conf_update(args, facts, [])
    incomplete = [*_check_link(args, conf), *_check_nodes(args, conf)]
    findings = [
        *incomplete,
        *_check_addresses(args, facts),
        *_check_ip_version(args, conf),
        *_check_same_subnet(args, facts),
    ]
    if incomplete:  # an incomplete link gives no file to validate
        return [*findings, *general_blockers(facts)]
    return [
        *check_conf_update(args, facts, findings),
        *_check_connectivity(args, conf, facts),
        *_redundancy_notes(args, conf, facts),
    ]


def _check_link(args: Args, conf: CorosyncConf) -> Iterator[Finding]:
    if args.link in conf.links:
        yield blocker(TAKEN.format(link=args.link, links=", ".join(map(str, conf.links))), USE_FREE_NUMBER)
    transport = conf.root.last("totem", "transport")
    if transport is not None and transport.value != "knet":
        yield blocker(NOT_KNET.format(transport=transport.value))


def _check_nodes(args: Args, conf: CorosyncConf) -> Iterator[Finding]:
    missing = [node for node in conf.nodes if node not in args.ips]
    if missing:
        example = " ".join(f"{node}=ADDRESS" for node in missing)
        yield blocker(NO_ADDRESS.format(nodes=", ".join(missing), link=args.link), ADD_ADDRESSES.format(words=example))
    unknown = [node for node in args.ips if node not in conf.nodes]
    if unknown:
        known = ", ".join(conf.nodes)
        yield blocker(NO_SUCH_NODE.format(nodes=", ".join(unknown), cluster=conf.name, known=known))
    if args.duplicates:
        yield blocker(GIVEN_TWICE.format(nodes=", ".join(args.duplicates)))


def _check_addresses(args: Args, facts: AddFacts) -> Iterator[Finding]:
    for node, ip in args.ips.items():
        if node in facts.addresses.errors:
            yield blocker(ADDRESSES_UNKNOWN.format(node=node, why=facts.addresses.errors[node]))
        yield from preflight.check_link_addresses(PlannedLinks(node, {args.link: ip}), facts.addresses)


def _check_ip_version(args: Args, conf: CorosyncConf) -> Iterator[Finding]:
    setting = conf.root.last("totem", "ip_version")
    family = FAMILIES.get(setting.value) if setting else None
    others = [ip for ip in args.ips.values() if family and ip_address(ip).version != family]
    if setting and others:
        yield blocker(OTHER_FAMILY.format(version=setting.value, addresses=", ".join(others)))


def _check_same_subnet(args: Args, facts: AddFacts) -> Iterator[Finding]:
    """Require one subnet, because a routed link depends on another network.

    Host addresses (/32, /128) are exempt: they are meant to be routed, in a full mesh or an SDN fabric.
    """
    network_by_node = {node: _network(node, ip, facts) for node, ip in args.ips.items()}
    networks = {node: network for node, network in network_by_node.items() if network}
    is_routed = all(network.num_addresses == 1 for network in networks.values())
    if len({*networks.values()}) > 1 and not is_routed:
        listed = " · ".join(f"{node}: {network}" for node, network in networks.items())
        yield blocker(TWO_NETWORKS.format(link=args.link, networks=listed), ONE_NETWORK)


def _network(node: NodeName, ip: str, facts: AddFacts) -> Network | None:
    addresses = facts.addresses.by_node.get(node)
    return addresses.network_of(ip) if addresses else None


def _check_connectivity(args: Args, conf: CorosyncConf, facts: AddFacts) -> Iterator[Finding]:
    """Run the network checks of `create` and `join`, without the TCP ports: a link only carries UDP."""
    for node, ip in args.ips.items():
        yield from preflight.check_interfaces(PlannedLinks(node, {args.link: ip}), facts.addresses)
    (node, ip), *others = args.ips.items()
    peers = {peer: {int(args.link): their} for peer, their in others}
    yield from _check_shared_networks(args, conf, facts)
    yield from preflight.check_mtus(PlannedLinks(node, {args.link: ip}, peers), facts.addresses)
    yield from preflight.check_routes(tuple(args.routes), facts.addresses, facts.paths)
    yield from preflight.note_udp_untested(PlannedLinks(node, {args.link: ip}))


def _check_shared_networks(args: Args, conf: CorosyncConf, facts: AddFacts) -> Iterator[Finding]:
    """Compare the new network with the existing links, reporting identical findings once."""
    unique: dict[str, Finding] = {}
    for node, ip in args.ips.items():
        others = {link: its for link, its in conf.nodes[node].addresses.items() if is_ip(its)}
        wanted = PlannedLinks(node, {**others, args.link: ip})
        unique |= {finding.text.render("en"): finding for finding in preflight.check_subnets(wanted, facts.addresses)}
    yield from unique.values()


def _redundancy_notes(args: Args, conf: CorosyncConf, facts: AddFacts) -> Iterator[Finding]:
    if len(conf.nodes) > 1:
        links, now = len(conf.links), count_redundant_links(facts.pairs)
        yield redundancy_finding((links, links + 1), (now, now + 1))
    if active_link({**conf.priorities, args.link: DEFAULT_PRIORITY}) != args.link:
        yield Finding(Severity.NOTE, STANDBY_LINK.format(link=args.link), RAISE_PRIORITY.format(link=args.link))


TAKEN = Text("Link {link} already exists. Links: {links}", code="links.link-exists")
NO_ADDRESS = Text("Link {link} needs an address for every node. Missing: {nodes}", code="links.address-missing")
NO_SUCH_NODE = Text(
    "Not in cluster {cluster}: {nodes}. Nodes: {known}", code="links.add-unknown-node", traits=FindingTrait.UNKNOWN_NODE
)
GIVEN_TWICE = Text(
    "More than one address was given for {nodes}; a link takes one per node", code="links.duplicate-node"
)
ADDRESSES_UNKNOWN = Text(
    "Cannot check the addresses of {node} ({why}), and corosync does not validate them", code="links.addresses-unknown"
)
TWO_NETWORKS = Text("Link {link} would span several subnets: {networks}", code="links.several-networks")
OTHER_FAMILY = Text(
    "The cluster's ip_version is {version}, which excludes {addresses}", code="links.wrong-address-family"
)
NOT_KNET = Text("Redundant links require knet, but this cluster uses transport {transport}", code="links.knet-required")

SUMMARY = Text("Add link {link}: {addresses}")

USE_FREE_NUMBER = Text("Use a free number from 0 to 7. To change a link's addresses, remove it and add it again.")
ADD_ADDRESSES = Text("Add to the command: {words}")
ONE_NETWORK = Text("Use addresses from a single subnet")
STANDBY_LINK = Text(
    "Link {link} will be a standby: at equal priority, the lowest link number carries the traffic",
    code="links.added-as-fallback",
)
RAISE_PRIORITY = Text("For a dedicated corosync network, run afterwards: {suggestion}").suggest(
    "links priority {link}=10"
)
