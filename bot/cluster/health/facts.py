"""Facts for every `diagnose` subcommand except `join`."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from functools import cached_property

from bot.cluster.certs.acme import NodeAcme
from bot.cluster.certs.checks import acme_queries
from bot.cluster.certs.facts import Certificates, ServedCertificate
from bot.cluster.conf.files import ConfCopies, LocalConf, SharedConf
from bot.cluster.conf.model import CorosyncConf
from bot.cluster.corosync.cmap import LoadedTotem
from bot.cluster.corosync.log import CorosyncLog
from bot.cluster.corosync.pmxcfs_log import PmxcfsLog
from bot.cluster.corosync.service import CorosyncPackage
from bot.cluster.ha.config import HaResources, HaRules
from bot.cluster.ha.status import Ha, Lrms
from bot.cluster.health.coverage import NO_ANSWERS, Reads
from bot.cluster.health.nodes import NodeHealth
from bot.cluster.health.pinned_host_keys import PinnedHostKeys
from bot.cluster.host.addresses import Addresses
from bot.cluster.host.bonds import Bonds, LacpRates
from bot.cluster.host.clock import Clock
from bot.cluster.host.reachability import Paths, Ping
from bot.cluster.host.resolver import OwnName
from bot.cluster.host.root_disk import RootDisk, RootInodes
from bot.cluster.host.services import Daemons, Services
from bot.cluster.host.ssh_keys import HostKeys
from bot.cluster.links import state
from bot.cluster.links.state import LinkPair, LinkStats, link_pairs
from bot.cluster.pve.members import Members
from bot.cluster.pve.node_dirs import NodeFolders
from bot.cluster.pve.node_metrics import NodeMetrics
from bot.cluster.pve.replication import Replication
from bot.cluster.pveceph.health import CephStatus, cluster_status
from bot.cluster.quorum.qdevice import QdeviceDaemon
from bot.cluster.quorum.quorumtool import Quorum
from bot.cluster.quorum.views import ClusterViews
from bot.core.action import NOT_QUERIED, FollowupReads, PerNode
from bot.core.names import NodeName

LOOPBACK = "127.0.0.1"


@dataclass(frozen=True)
class NodeArgs:
    node: NodeName


@dataclass(frozen=True)
class Facts:
    """The state of each node.

    Attributes:
        served: The certificate served on port 8006.
        paths: Ping results over the links that are down.
        lrm: The LRM status of all nodes, read from /etc/pve on one member.
        bonds: The bonds that carry corosync links.
        acme: The ACME settings of nodes with a custom certificate.
    """

    quorum: PerNode[Quorum]
    members: PerNode[Members]
    conf: PerNode[CorosyncConf]
    shared: PerNode[SharedConf]
    local: PerNode[LocalConf]
    loaded: PerNode[LoadedTotem]
    services: PerNode[Services]
    log: PerNode[CorosyncLog]
    pmxcfs: PerNode[PmxcfsLog]
    stats: PerNode[LinkStats]
    ha: PerNode[Ha]
    daemon: PerNode[QdeviceDaemon]
    certificates: PerNode[Certificates]
    own_name: PerNode[OwnName]
    addresses: PerNode[Addresses]
    clocks: PerNode[Clock]
    folders: PerNode[NodeFolders]
    packages: PerNode[CorosyncPackage]
    replication: PerNode[Replication]
    served: PerNode[ServedCertificate] = NOT_QUERIED
    paths: PerNode[Paths] = NOT_QUERIED
    lrm: PerNode[Lrms] = NOT_QUERIED
    bonds: PerNode[Bonds] = NOT_QUERIED
    acme: PerNode[NodeAcme] = NOT_QUERIED
    lacp: PerNode[LacpRates] = NOT_QUERIED
    daemons: PerNode[Daemons] = NO_ANSWERS
    metrics: PerNode[NodeMetrics] = NO_ANSWERS
    disks: PerNode[RootDisk] = NO_ANSWERS
    inodes: PerNode[RootInodes] = NO_ANSWERS
    resources: PerNode[HaResources] = NO_ANSWERS
    rules: PerNode[HaRules] = NO_ANSWERS
    host_keys: PerNode[HostKeys] = NO_ANSWERS
    pinned_keys: PerNode[PinnedHostKeys] = NO_ANSWERS
    ceph: PerNode[CephStatus] = NO_ANSWERS

    @property
    def health(self) -> NodeHealth:
        return NodeHealth(self.members, self.daemons, self.metrics, self.disks, self.pmxcfs, self.clocks, self.inodes)

    @property
    def reads(self) -> Reads:
        return {
            "quorum": (self.quorum, self.members, self.conf),
            "corosync": (self.services, self.shared, self.local, self.loaded, self.log, self.packages),
            "links": (self.stats, self.addresses),
            "network": (self.paths, self.bonds, self.lacp),
            "qdevice": (self.daemon,) if self.views.file and self.views.file.device else (),
            **self.health.reads,
            "ha": (self.ha, self.lrm, self.resources, self.rules),
            "ceph": (self.ceph,) if cluster_status(self.ceph) or not self.ceph.by_node else (),
            "certificates": (self.certificates, self.acme),
            "web": (self.served,),
            "host-keys": (self.host_keys, self.pinned_keys),
            "names": (self.own_name,),
            "clocks": (self.clocks,),
            "leftovers": (self.folders, self.replication),
        }

    @property
    def nodes(self) -> tuple[NodeName, ...]:
        """All queried nodes, reachable or not."""
        return tuple(sorted({*self.services.by_node, *self.services.silent}))

    @property
    def views(self) -> ClusterViews:
        return ClusterViews(self.quorum, self.members, self.conf)

    @property
    def copies(self) -> ConfCopies:
        return ConfCopies(self.shared, self.local)

    @property
    def links(self) -> state.LinkFacts:
        return state.LinkFacts(self.conf, self.stats, self.log, self.addresses)

    @cached_property
    def pairs(self) -> tuple[LinkPair, ...]:
        conf = self.views.file
        return link_pairs(self.links, conf) if conf else ()

    def runs(self, node: NodeName) -> bool:
        """Return whether corosync on the node answered the statistics query."""
        return node in self.stats.by_node and self.stats.by_node[node].links is not None

    def address(self, node: NodeName, link: int) -> str:
        """Return the node's IP address on a link, or "" if it has none or corosync logged none for its hostname."""
        conf = self.views.file
        return state.link_ip(self.links, conf, node, link) if conf else ""


@dataclass(frozen=True)
class FailedDirection:
    """One direction of a link that is down although corosync runs at both ends."""

    pair: LinkPair
    source: NodeName
    to: str


def failed_pairs(facts: Facts) -> Iterator[LinkPair]:
    """Yield the connections that are down although corosync runs at both ends, so neither node is just off."""
    for pair in facts.pairs:
        if pair.connected is False and facts.runs(pair.a) and facts.runs(pair.b):
            yield pair


def failed_directions(facts: Facts) -> Iterator[FailedDirection]:
    for pair in failed_pairs(facts):
        for source, target in ((pair.a, pair.b), (pair.b, pair.a)):
            if to := facts.address(target, pair.link):
                yield FailedDirection(pair, source, to)


def followup_facts(_args: object, facts: Facts) -> FollowupReads:
    """Request served certificates, pings over failed links, bond settings, ACME settings and LRM status."""
    pings: dict[NodeName, list[Ping]] = {}
    for way in failed_directions(facts):
        pings.setdefault(way.source, []).append(Ping(way.to))
    readers = sorted(facts.views.ring.keys() - facts.health.unavailable)
    return {
        "served": {node: ServedCertificate.argv(_node_address(facts, node)) for node in facts.certificates.by_node},
        "paths": {node: Paths.argv(targets) for node, targets in pings.items()},
        "bonds": {
            node: Bonds.argv(names) for node in facts.addresses.by_node if (names := _all_link_interfaces(facts, node))
        },
        "lacp": {
            node: LacpRates.argv(names)
            for node in facts.addresses.by_node
            if (names := _all_link_interfaces(facts, node))
        },
        "acme": acme_queries(facts.certificates.by_node),
        "lrm": dict.fromkeys(readers[:1], Lrms.ARGV),
    }


def link_interfaces(facts: Facts, node: NodeName, link: int) -> tuple[str, ...]:
    """Return the node's bridges and bonds that carry the link."""
    own, ip = facts.addresses.by_node.get(node), facts.address(node, link)
    return own.bridges_and_bonds(ip) if own and ip else ()


def _all_link_interfaces(facts: Facts, node: NodeName) -> list[str]:
    links = facts.views.file.links if facts.views.file else ()
    return sorted({name for link in links for name in link_interfaces(facts, node, link)})


def _node_address(facts: Facts, node: NodeName) -> str:
    members = facts.members.by_node.get(node)
    listed = members.nodes.get(node) if members else None
    return (listed.address if listed else "") or LOOPBACK
