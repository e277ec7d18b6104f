"""The parties, link addresses and votes of a join, derived from the facts."""

from dataclasses import dataclass
from functools import cached_property
from ipaddress import ip_address

from bot.cluster.conf.model import CorosyncConf, is_ip
from bot.cluster.host.network.addresses import Addresses, Network
from bot.cluster.links.args import links_from_args
from bot.cluster.links.planned import PlannedLinks
from bot.cluster.operations.join.facts import Args, Facts
from bot.cluster.quorum.quorumtool import QuorumView
from bot.cluster.quorum.views import ClusterViews
from bot.cluster.quorum.votes import tally
from bot.core.action import ROOT_PASSWORD, Votes
from bot.core.names import NodeName


@dataclass(frozen=True)
class DerivedLink:
    """The new node's address on one link, and how it was chosen.

    Attributes:
        network: The link's network, or None if unknown.
        given: The address from the command line, if any.
        candidates: The new node's addresses in that network.
    """

    network: Network | None
    given: str = ""
    candidates: tuple[str, ...] = ()

    @property
    def address(self) -> str:
        """The address to use, or "" if there is none or it is ambiguous."""
        if self.given:
            return self.given
        return self.candidates[0] if len(self.candidates) == 1 else ""


@dataclass(frozen=True)
class JoinState:
    """The facts, interpreted for one node joining through one member."""

    args: Args
    facts: Facts

    @property
    def new_node(self) -> NodeName:
        return self.args.node

    @property
    def use_ssh(self) -> bool:
        """Whether to join over SSH: on request, or because the API would need a password that is not configured."""
        return self.args.use_ssh or ROOT_PASSWORD in self.facts.missing_secrets

    @cached_property
    def views(self) -> ClusterViews:
        """The cluster as all nodes except the new one see it."""
        return self.facts.views_without(self.new_node)

    @property
    def conf(self) -> CorosyncConf | None:
        return self.views.file

    @property
    def listed(self) -> tuple[NodeName, ...]:
        """The configured nodes that the cluster lists, which may include the new one."""
        return tuple(node for node in self.views.ids if node in self.facts.nodes)

    @property
    def members(self) -> tuple[NodeName, ...]:
        return tuple(node for node in self.listed if node != self.new_node)

    @cached_property
    def member(self) -> NodeName | None:
        """The member to join through, or None if no member has the given name or address."""
        typed = self.args.member
        if not typed.is_address:
            return next((node for node in self.members if str(node) == str(typed)), None)
        return next((node for node in self.members if typed in self._addresses_of(node)), None)

    @property
    def address(self) -> str:
        """The member's IP address for `pvecm add`, or "" if none is known."""
        if self.args.member.is_address or self.member is None:
            return str(self.args.member)
        listed = self.facts.members.by_node.get(self.member)
        listed_node = listed.nodes.get(self.member) if listed else None
        return (
            listed_node.address
            if listed_node and listed_node.address
            else next(filter(is_ip, self._corosync_addresses(self.member)), "")
        )

    @property
    def view(self) -> QuorumView | None:
        """The quorum view of the member to join through."""
        return self.views.by_node.get(self.member) if self.member else None

    @cached_property
    def links(self) -> dict[int, DerivedLink]:
        """The cluster's links and those given on the command line, by number."""
        given = {number: link.address for number, link in links_from_args(self.args).items()}
        known = self.conf.links if self.conf else ()
        return {number: self._derive_link(number, given.get(number, "")) for number in sorted({*known, *given})}

    @property
    def planned_links(self) -> PlannedLinks:
        """The new node's known link addresses, with those of its peers."""
        links = {number: link.address for number, link in self.links.items() if link.address}
        priorities = self.conf.priorities if self.conf else {}
        peers = {node: self._link_ips(node) for node in self.members if node in self.views.quorum.by_node}
        return PlannedLinks(self.new_node, links, peers, self._management_addresses(), priorities)

    @property
    def votes(self) -> int:
        return int(self.args.votes or 1)

    @property
    def fingerprint(self) -> str:
        """The fingerprint of the member's certificate, read from its own files, or "" if it has none."""
        certificates = self.facts.certificates.by_node.get(self.member) if self.member else None
        return certificates.served.fingerprint if certificates and certificates.served else ""

    def _derive_link(self, number: int, given: str) -> DerivedLink:
        network = self._network(number)
        addresses = self.facts.addresses.by_node.get(self.new_node)
        candidates = addresses_in_network(addresses, network) if addresses and network else ()
        return DerivedLink(network, given, candidates)

    def _network(self, number: int) -> Network | None:
        """Return a link's network, from the first member that reports it."""
        for node in (*([self.member] if self.member else []), *self.members):
            addresses = self.facts.addresses.by_node.get(node)
            address = self.conf.nodes[node].addresses.get(number, "") if self.conf else ""
            network = addresses.network_of(address) if addresses and is_ip(address) else None
            if network is not None:
                return network
        return None

    def _link_ips(self, node: NodeName) -> dict[int, str]:
        """Return a node's link addresses, skipping hostnames, which another node may resolve differently."""
        addresses = self.conf.nodes[node].addresses if self.conf and node in self.conf.nodes else {}
        return {number: address for number, address in addresses.items() if is_ip(address)}

    def _management_addresses(self) -> dict[NodeName, str]:
        """Return each node's address for TCP probes, from pmxcfs, the command line or its hostname."""
        lists = self.views.members.by_node.values()
        listed = {node: at.address for each in lists for node, at in each.nodes.items() if at.address}
        mine = self.facts.own_name.by_node.get(self.new_node)
        typed = {self.member: self.address} if self.member and self.address else {}
        return {**listed, **typed, **({self.new_node: mine.address} if mine and mine.address else {})}

    def _corosync_addresses(self, node: NodeName) -> tuple[str, ...]:
        return tuple(self.conf.nodes[node].addresses.values()) if self.conf and node in self.conf.nodes else ()

    def _addresses_of(self, node: NodeName) -> tuple[str, ...]:
        """Return the node's listed addresses, plus the one from the command line if the node has it."""
        listed = (each.nodes[node].address for each in self.views.members.by_node.values() if node in each.nodes)
        addresses = self.facts.addresses.by_node.get(node)
        mine = (self.args.member,) if addresses and addresses.has(self.args.member) else ()
        return (*self._corosync_addresses(node), *listed, *mine)


def routable_addresses(addresses: Addresses) -> tuple[str, ...]:
    """Return the addresses that are neither loopback nor link-local."""
    every = (each.ip for interface in addresses.interfaces for each in interface.addresses)
    return tuple(str(ip) for ip in every if not ip.is_loopback and not ip.is_link_local)


def addresses_in_network(addresses: Addresses, network: Network) -> tuple[str, ...]:
    return tuple(each for each in routable_addresses(addresses) if ip_address(each) in network)


def votes_after_join(joining: JoinState) -> Votes | None:
    """Predict the votes, or return None if unknown. Loading the new corosync.conf resets the expected votes."""
    view, conf, joined = joining.view, joining.conf, joining.votes
    if view is None or conf is None:
        return None
    if joining.new_node in joining.views.ids:  # the join is refused, and its votes would count twice
        return None
    return tally(voters_after_join(joining), conf.votes + joined)


def voters_after_join(joining: JoinState) -> tuple[int, ...]:
    """Return the votes of each member and of the new node. A QDevice has to be removed before a join."""
    members = joining.view.members if joining.view else ()
    return (*(member.votes for member in members), joining.votes)
