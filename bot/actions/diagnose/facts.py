"""What a diagnosis looks at: all that any chapter but that of a join asks the nodes."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from functools import cached_property

from bot.action import NOT_ASKED, Asked, EachNode
from bot.cluster import link_ends
from bot.cluster.addresses import Addresses
from bot.cluster.bonds import Bonds, LacpRates
from bot.cluster.certificate_findings import maybe_ordered
from bot.cluster.certificates import Certificates
from bot.cluster.clock import Clock
from bot.cluster.cmap import LoadedTotem
from bot.cluster.conf_copies import Copies
from bot.cluster.conf_files import LocalConf, SharedConf
from bot.cluster.corosync_conf import CorosyncConf
from bot.cluster.corosync_log import CorosyncLog
from bot.cluster.corosync_package import CorosyncPackage
from bot.cluster.coverage import NO_ANSWERS, Reads
from bot.cluster.ha import Ha
from bot.cluster.ha_resources import HaResources
from bot.cluster.ha_rules import HaRules
from bot.cluster.host_keys import HostKeys
from bot.cluster.link_ends import Pair, pairs
from bot.cluster.link_stats import LinkStats
from bot.cluster.lrm import Lrms
from bot.cluster.members import Members
from bot.cluster.node_acme import NodeAcme
from bot.cluster.node_folders import NodeFolders
from bot.cluster.node_health import NodeHealth
from bot.cluster.node_metrics import NodeMetrics
from bot.cluster.own_name import OwnName
from bot.cluster.paths import Paths, Ping
from bot.cluster.pinned_host_keys import PinnedHostKeys
from bot.cluster.pmxcfs_log import PmxcfsLog
from bot.cluster.qdevice import QdeviceDaemon
from bot.cluster.quorum import Quorum
from bot.cluster.replication import Replication
from bot.cluster.root_disk import RootDisk, RootInodes
from bot.cluster.served_certificate import ServedCertificate
from bot.cluster.services import Daemons, Services
from bot.cluster.views import Views
from bot.names import NodeName

LOOPBACK = "127.0.0.1"


@dataclass(frozen=True)
class Node:
    node: NodeName


@dataclass(frozen=True)
class Facts:
    """*served*: what each node's own port 8006 shows. *paths*: along the links that are down.

    *lrm*: HA's part on all nodes, by one node of the ring, which has the same /etc/pve as the others. *bonds*: below the links.
    *acme*: where a certificate is from elsewhere.
    """

    quorum: EachNode[Quorum]
    members: EachNode[Members]
    conf: EachNode[CorosyncConf]
    shared: EachNode[SharedConf]
    local: EachNode[LocalConf]
    loaded: EachNode[LoadedTotem]
    services: EachNode[Services]
    log: EachNode[CorosyncLog]
    pmxcfs: EachNode[PmxcfsLog]
    stats: EachNode[LinkStats]
    ha: EachNode[Ha]
    daemon: EachNode[QdeviceDaemon]
    certificates: EachNode[Certificates]
    own_name: EachNode[OwnName]
    addresses: EachNode[Addresses]
    clocks: EachNode[Clock]
    folders: EachNode[NodeFolders]
    packages: EachNode[CorosyncPackage]
    replication: EachNode[Replication]
    served: EachNode[ServedCertificate] = NOT_ASKED
    paths: EachNode[Paths] = NOT_ASKED
    lrm: EachNode[Lrms] = NOT_ASKED
    bonds: EachNode[Bonds] = NOT_ASKED
    acme: EachNode[NodeAcme] = NOT_ASKED
    lacp: EachNode[LacpRates] = NOT_ASKED
    daemons: EachNode[Daemons] = NO_ANSWERS
    metrics: EachNode[NodeMetrics] = NO_ANSWERS
    disks: EachNode[RootDisk] = NO_ANSWERS
    inodes: EachNode[RootInodes] = NO_ANSWERS
    resources: EachNode[HaResources] = NO_ANSWERS
    rules: EachNode[HaRules] = NO_ANSWERS
    host_keys: EachNode[HostKeys] = NO_ANSWERS
    pinned_keys: EachNode[PinnedHostKeys] = NO_ANSWERS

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
            "certificates": (self.certificates, self.acme),
            "web": (self.served,),
            "host-keys": (self.host_keys, self.pinned_keys),
            "names": (self.own_name,),
            "clocks": (self.clocks,),
            "leftovers": (self.folders, self.replication),
        }

    @property
    def nodes(self) -> tuple[NodeName, ...]:
        """All that were asked."""
        return tuple(sorted({*self.services.by_node, *self.services.silent}))

    @property
    def views(self) -> Views:
        return Views(self.quorum, self.members, self.conf)

    @property
    def copies(self) -> Copies:
        return Copies(self.shared, self.local)

    @property
    def links(self) -> link_ends.Facts:
        return link_ends.Facts(self.conf, self.stats, self.log, self.addresses)

    @cached_property
    def pairs(self) -> tuple[Pair, ...]:
        conf = self.views.file
        return pairs(self.links, conf) if conf else ()

    def runs(self, node: NodeName) -> bool:
        """Whether its corosync does, by its own word."""
        return node in self.stats.by_node and self.stats.by_node[node].links is not None

    def address(self, node: NodeName, link: int) -> str:
        """Of *node* on that link; "" where the file has none, or a name whose address corosync did not log."""
        conf = self.views.file
        return link_ends.link_ip(self.links, conf, node, link) if conf else ""


@dataclass(frozen=True)
class Way:
    """One direction of a link that is down although corosync runs at both ends."""

    pair: Pair
    source: NodeName
    to: str


def down(facts: Facts) -> Iterator[Pair]:
    """The links that corosync at both ends calls down: its running says that nobody is simply off."""
    for pair in facts.pairs:
        if pair.connected is False and facts.runs(pair.a) and facts.runs(pair.b):
            yield pair


def ways(facts: Facts) -> Iterator[Way]:
    for pair in down(facts):
        for source, target in ((pair.a, pair.b), (pair.b, pair.a)):
            if to := facts.address(target, pair.link):
                yield Way(pair, source, to)


def further(_args: object, facts: Facts) -> Asked:
    """What port 8006 shows, whether a ping passes where corosync does not, when HA wrote last, which bonds are below links."""
    pings: dict[NodeName, list[Ping]] = {}
    for way in ways(facts):
        pings.setdefault(way.source, []).append(Ping(way.to))
    readers = sorted(facts.views.ring.keys() - facts.health.unavailable)
    return {
        "served": {node: ServedCertificate.argv(_contact(facts, node)) for node in facts.certificates.by_node},
        "paths": {node: Paths.argv(asked) for node, asked in pings.items()},
        "bonds": {node: Bonds.argv(names) for node in facts.addresses.by_node if (names := _below(facts, node))},
        "lacp": {node: LacpRates.argv(names) for node in facts.addresses.by_node if (names := _below(facts, node))},
        "acme": maybe_ordered(facts.certificates.by_node),
        "lrm": dict.fromkeys(readers[:1], Lrms.ARGV),
    }


def carriers(facts: Facts, node: NodeName, link: int) -> tuple[str, ...]:
    """The bridges and bonds of *node* over which that link goes."""
    own, ip = facts.addresses.by_node.get(node), facts.address(node, link)
    return own.gathering(ip) if own and ip else ()


def _below(facts: Facts, node: NodeName) -> list[str]:
    links = facts.views.file.links if facts.views.file else ()
    return sorted({name for link in links for name in carriers(facts, node, link)})


def _contact(facts: Facts, node: NodeName) -> str:
    members = facts.members.by_node.get(node)
    listed = members.nodes.get(node) if members else None
    return (listed.address if listed else "") or LOOPBACK
