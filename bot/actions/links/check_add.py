"""What forbids `links add`, all of it at once, and what its approvers must know of the new network."""

from __future__ import annotations

from collections.abc import Iterator
from ipaddress import ip_address

from bot.action import Finding, Level, no
from bot.actions.links import refusals_add as refusals
from bot.actions.links.adding import Args
from bot.actions.links.facts import AddFacts, spare
from bot.actions.links.rewriting import checked, first, spared
from bot.cluster import network_findings
from bot.cluster.addresses import Network
from bot.cluster.conf_rewrite import anyhow
from bot.cluster.corosync_conf import DEFAULT_PRIORITY, CorosyncConf, is_ip
from bot.cluster.wanted_links import WantedLinks
from bot.names import NodeName
from bot.text import Text

FAMILIES = {"ipv4": 4, "ipv6": 6}  # ipv4-6 and ipv6-4 take both (corosync.conf(5))


def check(args: Args, facts: AddFacts) -> list[Finding]:
    conf = facts.newest
    if conf is None:
        return checked(args, facts, [])
    incomplete = [*_of_link(args, conf), *_of_nodes(args, conf)]
    own = [*incomplete, *_of_addresses(args, facts), *_of_family(args, conf), *_of_networks(args, facts)]
    if incomplete:  # of half a link there is no file that could be tried
        return [*own, *anyhow(facts)]
    return [*checked(args, facts, own), *_of_ways(args, conf, facts), *_of_spare(args, conf, facts)]


def _of_link(args: Args, conf: CorosyncConf) -> Iterator[Finding]:
    if args.link in conf.links:
        yield no(refusals.TAKEN.fill(link=args.link, links=", ".join(map(str, conf.links))), FREE)
    transport = conf.root.last("totem", "transport")
    if transport is not None and transport.value != "knet":
        yield no(refusals.NOT_KNET.fill(transport=transport.value))


def _of_nodes(args: Args, conf: CorosyncConf) -> Iterator[Finding]:
    missing = [node for node in conf.nodes if node not in args.ips]
    if missing:
        example = " ".join(f"{node}=ADDRESS" for node in missing)
        yield no(refusals.NO_ADDRESS.fill(nodes=", ".join(missing), link=args.link), ALSO.fill(words=example))
    unknown = [node for node in args.ips if node not in conf.nodes]
    if unknown:
        known = ", ".join(conf.nodes)
        yield no(refusals.NO_SUCH_NODE.fill(nodes=", ".join(unknown), cluster=conf.name, known=known))
    if args.twice:
        yield no(refusals.GIVEN_TWICE.fill(nodes=", ".join(args.twice)))


def _of_addresses(args: Args, facts: AddFacts) -> Iterator[Finding]:
    for node, ip in args.ips.items():
        if node in facts.addresses.silent:
            yield no(refusals.ADDRESSES_UNKNOWN.fill(node=node, why=facts.addresses.silent[node]))
        yield from network_findings.refused(WantedLinks(node, {args.link: ip}), facts.addresses)


def _of_family(args: Args, conf: CorosyncConf) -> Iterator[Finding]:
    setting = conf.root.last("totem", "ip_version")
    family = FAMILIES.get(setting.value) if setting else None
    others = [ip for ip in args.ips.values() if family and ip_address(ip).version != family]
    if setting and others:
        yield no(refusals.OTHER_FAMILY.fill(version=setting.value, addresses=", ".join(others)))


def _of_networks(args: Args, facts: AddFacts) -> Iterator[Finding]:
    """The nodes of one link reach each other without a router, or its failure is that of another network. Where each address is
    alone in its network, they are meant to be routed: in a full mesh, or a fabric of Proxmox VE's SDN.
    """
    found = {node: _network(node, ip, facts) for node, ip in args.ips.items()}
    networks = {node: network for node, network in found.items() if network}
    is_routed = all(network.num_addresses == 1 for network in networks.values())
    if len({*networks.values()}) > 1 and not is_routed:
        listed = " · ".join(f"{node}: {network}" for node, network in networks.items())
        yield no(refusals.TWO_NETWORKS.fill(link=args.link, networks=listed), ONE_NETWORK)


def _network(node: NodeName, ip: str, facts: AddFacts) -> Network | None:
    own = facts.addresses.by_node.get(node)
    return own.network_of(ip) if own else None


def _of_ways(args: Args, conf: CorosyncConf, facts: AddFacts) -> Iterator[Finding]:
    """As `create` and `join` look at theirs; a link carries UDP alone, so no TCP port is tried."""
    for node, ip in args.ips.items():
        yield from network_findings.of_interfaces(WantedLinks(node, {args.link: ip}), facts.addresses)
    (node, ip), *others = args.ips.items()
    peers = {peer: {int(args.link): their} for peer, their in others}
    yield from _alike(args, conf, facts)
    yield from network_findings.of_mtus(WantedLinks(node, {args.link: ip}, peers), facts.addresses)
    yield from network_findings.of_ways(tuple(args.ways), facts.addresses, facts.paths)
    yield from network_findings.of_udp(WantedLinks(node, {args.link: ip}))


def _alike(args: Args, conf: CorosyncConf, facts: AddFacts) -> Iterator[Finding]:
    """What every node would say is told once."""
    told: dict[str, Finding] = {}
    for node, ip in args.ips.items():
        others = {link: its for link, its in conf.nodes[node].addresses.items() if is_ip(its)}
        wanted = WantedLinks(node, {**others, args.link: ip})
        told |= {found.text.to("en"): found for found in network_findings.of_networks(wanted, facts.addresses)}
    yield from told.values()


def _of_spare(args: Args, conf: CorosyncConf, facts: AddFacts) -> Iterator[Finding]:
    if len(conf.nodes) > 1:
        links, now = len(conf.links), spare(facts.pairs)
        yield spared((links, links + 1), (now, now + 1))
    if first({**conf.priorities, args.link: DEFAULT_PRIORITY}) != args.link:
        yield Finding(Level.NOTE, RANK.fill(link=args.link), RANK_FIX.fill(link=args.link))


FREE = Text(
    en="Take another number, from 0 to 7; another address of a link that is there: remove it, then add it",
    fr="Prenez un autre numéro, de 0 à 7 ; une autre adresse d'un lien existant : retirez-le, puis ajoutez-le",
)
ALSO = Text(en="Give these too: {words}", fr="Donnez aussi : {words}")
ONE_NETWORK = Text(
    en="Give the addresses that the nodes have in one network",
    fr="Donnez les adresses que les nœuds ont dans un même réseau",
)
RANK = Text(
    code="links.added-as-fallback",
    en="Link {link} is a spare: of equal priority the lowest number carries the traffic",
    fr="Le lien {link} sert de secours : à priorité égale, le plus petit numéro porte le trafic",
)
RANK_FIX = Text(
    en="If it is corosync's own network, afterwards: /pve-cluster links priority {link}=10",
    fr="Si c'est le réseau propre à corosync, ensuite : /pve-cluster links priority {link}=10",
)
