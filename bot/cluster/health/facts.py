"""The facts that the health checks read, and their follow-ups."""

from collections.abc import Iterator
from dataclasses import dataclass, field, fields, replace
from functools import cached_property

from bot.cluster.certs.acme import NodeAcme
from bot.cluster.certs.checks import acme_queries
from bot.cluster.certs.facts import Certificates, ServedCertificate
from bot.cluster.conf.files import ConfCopies, LocalConf, SharedConf
from bot.cluster.corosync.cmap import LoadedTotem
from bot.cluster.corosync.log import CorosyncLog
from bot.cluster.corosync.pmxcfs_log import PmxcfsLog
from bot.cluster.corosync.service import CorosyncPackage
from bot.cluster.corosync.show import check_conf_loaded
from bot.cluster.ha.balancer import LoadBalancer
from bot.cluster.ha.config import HaResources, HaRules
from bot.cluster.ha.log import FenceLog
from bot.cluster.ha.selection import HaScheduler
from bot.cluster.ha.status import Ha, Lrms
from bot.cluster.health.cause_facts import CauseFacts, cause_followups
from bot.cluster.health.dpkg_status import DpkgStatus
from bot.cluster.health.inquorate_guests import InquorateFacts
from bot.cluster.health.long_absence import LongAbsenceFacts
from bot.cluster.health.node_health import NodeHealth
from bot.cluster.health.pinned_host_keys import PinnedHostKeys
from bot.cluster.health.reads import NO_ANSWERS
from bot.cluster.health.replication_evidence import ReplicationEvidence, replication_followups
from bot.cluster.host.clock import Clock
from bot.cluster.host.daemon_probe import DaemonProbe
from bot.cluster.host.network.addresses import Addresses
from bot.cluster.host.network.bonds import Bonds, LacpRates
from bot.cluster.host.network.reachability import Paths, Ping
from bot.cluster.host.network.resolver import OwnName
from bot.cluster.host.root_disk import RootDisk, RootInodes
from bot.cluster.host.services import COROSYNC, Daemons, Services
from bot.cluster.host.ssh_keys import HostKeys
from bot.cluster.host.versions import PveVersion
from bot.cluster.links import state
from bot.cluster.links.state import LinkPair, LinkStats, link_pairs
from bot.cluster.packages.dpkg import DpkgState
from bot.cluster.packages.last_install import LastInstall
from bot.cluster.pve.config_digest import ConfigDigest
from bot.cluster.pve.guests.index import GuestIndex
from bot.cluster.pve.guests.processes import GuestProcesses
from bot.cluster.pve.node_dirs import NodeFolders
from bot.cluster.pve.node_metrics import NodeMetrics
from bot.cluster.pve.pools import StorageLog, ThinPools, ZfsPools
from bot.cluster.pve.run_record import RunRecords
from bot.cluster.pve.storage.replication import Replication, ReplicationStates
from bot.cluster.pve.storage.storages import Storage, Storages
from bot.cluster.pve.tasks.history import TaskLogs
from bot.cluster.pve.usage import ClusterUsage, StorageUsage
from bot.cluster.pveceph.followups import Queries, retry_query, with_retry
from bot.cluster.pveceph.health import CephStatus
from bot.cluster.quorum.membership import Membership
from bot.cluster.quorum.qdevice import QdeviceDaemon
from bot.cluster.quorum.qnetd_evidence import QnetdEvidence
from bot.cluster.quorum.views import ClusterViews
from bot.core.action import NOT_QUERIED, FollowupReads, PerNode, followups_in
from bot.core.bmc import BmcState
from bot.core.names import NodeName
from bot.core.units import SECOND_US

LOOPBACK = "127.0.0.1"
FOLLOWUP = "followup"  # the key of a declared read's selector in its field's metadata


def field_of(fact: type) -> str:
    return f"declared_{fact.__name__}"


@dataclass(frozen=True)
class NodeArgs:
    node: NodeName


@dataclass(frozen=True)
class Facts(Membership):
    """The state of each node. A subclass skips a read by giving its field the default `NOT_QUERIED`.

    Attributes:
        served: The certificate served on port 8006.
        paths: Ping results over the links that are down.
        lrm: The LRM status of all nodes, read from /etc/pve on one member.
        bonds: The bonds that carry corosync links.
        acme: The ACME settings of nodes with a custom certificate.
        dpkg: The package state of the nodes where `dpkg_status` is not settled.
        processes_again: A second read on the nodes concerned by `suspected_copies`.
        guest_index: The guests' owners and locks at the time of that second read, or while recovered guests are away.
        digests: A subclass that reads these gets each cluster-wide file from one member of each partition.
        bmc: What the BMCs of silent nodes report. Only `power_followups` requests it.
        balancer: Read only while HA is in use, and a node is missing or holds newer disks.
        ceph: The first, quick read. Checks use `ceph_answers`, which includes `ceph_retry`.
        start_logs: The logs of the failed starts of guests that should run.
    """

    shared: PerNode[SharedConf] = NO_ANSWERS
    local: PerNode[LocalConf] = NO_ANSWERS
    loaded: PerNode[LoadedTotem] = NO_ANSWERS
    services: PerNode[Services] = NO_ANSWERS
    log: PerNode[CorosyncLog] = NO_ANSWERS
    pmxcfs: PerNode[PmxcfsLog] = NO_ANSWERS
    stats: PerNode[LinkStats] = NO_ANSWERS
    ha: PerNode[Ha] = NO_ANSWERS
    daemon: PerNode[QdeviceDaemon] = NO_ANSWERS
    certificates: PerNode[Certificates] = NO_ANSWERS
    own_name: PerNode[OwnName] = NO_ANSWERS
    addresses: PerNode[Addresses] = NO_ANSWERS
    clocks: PerNode[Clock] = NO_ANSWERS
    folders: PerNode[NodeFolders] = NO_ANSWERS
    packages: PerNode[CorosyncPackage] = NO_ANSWERS
    replication: PerNode[Replication] = NO_ANSWERS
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
    storages: PerNode[Storages] = NO_ANSWERS
    zfs_pools: PerNode[ZfsPools] = NO_ANSWERS
    thin_pools: PerNode[ThinPools] = NO_ANSWERS
    storage_logs: PerNode[StorageLog] = NOT_QUERIED
    replication_states: PerNode[ReplicationStates] = NO_ANSWERS
    fence_logs: PerNode[FenceLog] = NO_ANSWERS
    versions: PerNode[PveVersion] = NO_ANSWERS
    dpkg_status: PerNode[DpkgStatus] = NO_ANSWERS
    dpkg: PerNode[DpkgState] = NOT_QUERIED
    last_install: PerNode[LastInstall] = NOT_QUERIED
    causes: CauseFacts = field(default_factory=CauseFacts)
    processes: PerNode[GuestProcesses] = field(default=NO_ANSWERS, kw_only=True)
    processes_again: PerNode[GuestProcesses] = field(default=NOT_QUERIED, kw_only=True)
    guest_index: PerNode[GuestIndex] = field(default=NOT_QUERIED, kw_only=True)
    records: PerNode[RunRecords] = field(default=NO_ANSWERS, kw_only=True)
    digests: PerNode[ConfigDigest] = field(default=NOT_QUERIED, kw_only=True)
    bmc: PerNode[BmcState] = field(default=NOT_QUERIED, kw_only=True)
    balancer: PerNode[LoadBalancer] = field(default=NOT_QUERIED, kw_only=True)
    ceph_retry: PerNode[CephStatus] = field(default=NOT_QUERIED, kw_only=True)
    start_logs: PerNode[TaskLogs] = field(default=NOT_QUERIED, kw_only=True)
    inquorate: InquorateFacts = field(default_factory=InquorateFacts, kw_only=True)
    replication_evidence: ReplicationEvidence = field(default_factory=ReplicationEvidence, kw_only=True)
    qnetd: QnetdEvidence = field(default_factory=QnetdEvidence, kw_only=True)
    absences: LongAbsenceFacts = field(default_factory=LongAbsenceFacts, kw_only=True)

    @property
    def ceph_answers(self) -> PerNode[CephStatus]:
        return with_retry(self.ceph, self.ceph_retry)

    @property
    def ceph_retry_query(self) -> Queries:
        """Empty if quorum and half of the nodes are gone. That explains Ceph's silence, and its report is urgent."""
        best = self.views.best
        is_outage = best is not None and not best.quorate and len(self.quorum.errors) >= len(self.quorum.by_node)
        return {} if is_outage else retry_query(self.ceph)

    @property
    def replication_reads(self) -> FollowupReads:
        """The follow-ups for a field named `replication_evidence`."""
        config = self.from_member(self.replication)
        reads = replication_followups(config, self.replication_states, self.from_member(self.members), self.node_time_s)
        return followups_in("replication_evidence", reads)

    @property
    def health(self) -> NodeHealth:
        return NodeHealth(
            self.members,
            self.daemons,
            self.metrics,
            self.disks,
            self.pmxcfs,
            self.clocks,
            self.inodes,
            causes=self.causes,
        )

    def read[T](self, fact: type[T]) -> PerNode[T]:
        """Return a fact that a check declares as its `Read`. It is empty unless this class was given that read."""
        return getattr(self, field_of(fact), NOT_QUERIED)

    @property
    def nodes(self) -> tuple[NodeName, ...]:
        """All queried nodes, reachable or not."""
        return tuple(sorted({*self.services.by_node, *self.services.errors}))

    @cached_property
    def views(self) -> ClusterViews:
        return self.build_views(bmc=self.bmc, other_reads=(self.clocks,), local=self.local)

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

    @cached_property
    def down_pairs(self) -> tuple[LinkPair, ...]:
        return tuple(pair for pair in self.pairs if pair.connected is False) if self.has_link_trouble else ()

    @cached_property
    def has_link_trouble(self) -> bool:
        """Whether a node reports a link to a peer as down or slow. This is much cheaper than building `pairs`."""
        ids = {name: node.id for name, node in self.views.file.nodes.items()} if self.views.file else {}
        return any(
            not stat.connected or stat.latency_us >= state.SLOW_US
            for node, stats in self.stats.by_node.items()
            for (peer, _), stat in (stats.links or {}).items()
            if peer != ids.get(node)
        )

    @cached_property
    def readers(self) -> tuple[NodeName, ...]:
        """The nodes with an up-to-date /etc/pve: the main partition, or any host if corosync runs nowhere.

        They are sorted by name. If `digests` were read, those whose copy is stale or differs from most come last.
        """
        nodes = sorted((self.views.ring or self.members.by_node).keys() - self.health.unavailable)
        return tuple(sorted(nodes, key=self._staleness) if self.views.ring and self.digests.by_node else nodes)

    def _staleness(self, node: NodeName) -> tuple[int, int]:
        digests, metrics = self.digests.by_node, self.metrics.by_node.get(node)
        agreeing = sum(digests.get(other) == digests[node] for other in self.views.ring) if node in digests else 0
        clocks = self.clocks.by_node.items()
        current = sum(metrics.is_current(other, clock.offset_us) for other, clock in clocks) if metrics else 0
        return -current, -agreeing

    @cached_property
    def standalone_hosts(self) -> tuple[NodeName, ...]:
        """The hosts outside any cluster. Each has its own /etc/pve, so their storage IDs and VMIDs are unrelated."""
        return tuple(filter(self.views.is_unjoined, sorted(self.members.by_node)))

    def from_member[T](self, fact: PerNode[T], node: NodeName | None = None) -> T | None:
        """Return one reader's copy of a cluster-wide file, or that of `node` if it is a standalone host."""
        readers = (node,) if node is not None and node in self.standalone_hosts else self.readers
        return next((fact.by_node[reader] for reader in readers if reader in fact.by_node), None)

    @cached_property
    def scheduler(self) -> HaScheduler:
        config = self.from_member(self.resources) or HaResources()
        rules = self.from_member(self.rules) or HaRules()
        scheduler = HaScheduler(tuple(self.views.ids), config, rules, self.from_member(self.ha) or Ha())
        return scheduler.with_balancer(self.balancer)

    def started_within(self, node: NodeName, seconds: int) -> bool:
        """Return whether pmxcfs started that recently on the node, as it does at boot."""
        log = self.pmxcfs.by_node.get(node)
        return log is not None and self.node_time_s(node, log.asked_at_us) - log.started_us // SECOND_US < seconds

    def node_time_s(self, node: NodeName, bot_time_us: int) -> int:
        clock = self.clocks.by_node.get(node)
        return (bot_time_us + (clock.offset_us if clock else 0)) // SECOND_US

    @cached_property
    def cluster_usage(self) -> ClusterUsage:
        """The published guests and storages. Nodes outside the main partition are never current."""
        return self._usage_from(self.readers)

    @cached_property
    def usage_by_node(self) -> dict[NodeName, ClusterUsage]:
        """The copy that has each node's guests and storages."""
        shared = dict.fromkeys(sorted(self.views.ids or self.readers), self.cluster_usage)
        return shared | {host: self._usage_from((host,)) for host in self.standalone_hosts}

    def _usage_from(self, readers: tuple[NodeName, ...]) -> ClusterUsage:
        copies = (self.metrics.by_node[node].usage for node in readers if node in self.metrics.by_node)
        usage = next(filter(None, copies), ClusterUsage())
        offline = self.views.missing() if self.views.best else ()
        return replace(
            usage,
            updated_s={node: at_s for node, at_s in usage.updated_s.items() if node not in offline},
            offsets_s={node: clock.offset_us // SECOND_US for node, clock in self.clocks.by_node.items()},
        )

    @cached_property
    def suspected_copies(self) -> dict[tuple[NodeName, int], str]:
        """The owner of each guest that has a process on another online member, by that member and the VMID."""
        guests = self.cluster_usage.guests
        return {
            (node, vmid): guests[vmid].node
            for node, processes in self.processes.by_node.items()
            if self.views.online(node)
            for vmid in processes.kinds
            if vmid in guests and guests[vmid].node != node
        }

    def enabled_storages(self, node: NodeName) -> dict[str, Storage]:
        config = self.from_member(self.storages, node) or Storages()
        return {
            id_: storage
            for id_, storage in config.by_id.items()
            if not storage.is_disabled and node in (storage.nodes or (node,))
        }

    @cached_property
    def active_storages(self) -> dict[NodeName, dict[str, StorageUsage]]:
        """The active storages of each node for which they are known."""
        usages = self.usage_by_node.items()
        return {node: active for node, usage in usages if (active := usage.active_storages(node)) is not None}

    @cached_property
    def inactive_storages(self) -> dict[NodeName, dict[str, Storage]]:
        return {
            node: inactive
            for node, active in self.active_storages.items()
            if (inactive := {id_: storage for id_, storage in self.enabled_storages(node).items() if id_ not in active})
        }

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
    for pair in facts.down_pairs:
        if facts.runs(pair.a) and facts.runs(pair.b):
            yield pair


def failed_directions(facts: Facts) -> Iterator[FailedDirection]:
    for pair in failed_pairs(facts):
        for source, target in ((pair.a, pair.b), (pair.b, pair.a)):
            if to := facts.address(target, pair.link):
                yield FailedDirection(pair, source, to)


def quick_followups(facts: Facts) -> FollowupReads:
    """Request the follow-ups that are fast, or needed only where something is already wrong."""
    responding = facts.members.by_node.keys()
    unsettled = [node for node, status in facts.dpkg_status.by_node.items() if not status.is_settled]
    needs_log = facts.log is NOT_QUERIED and (
        (facts.has_link_trouble and any((pair.latency_us or 0) >= state.SLOW_US for pair in facts.pairs))
        or any(failed_pairs(facts))
        or any(check_conf_loaded(facts.loaded, facts.local))
    )
    causes = cause_followups(
        facts.views,
        daemons=facts.daemons,
        services=facts.services,
        qdevices=facts.daemon,
        packages=facts.packages,
        cut_off={node for pair in failed_pairs(facts) for node in (pair.a, pair.b)},
        probes=facts.read(DaemonProbe),
    )
    suspects = {name for (node, _), owner in facts.suspected_copies.items() for name in (node, owner)}
    needs_locks = suspects or facts.views.measures.recovered
    may_fail_back = (facts.views.measures.newer_disks or facts.views.missing()) and facts.scheduler.config.by_sid
    return {
        "ceph_retry": facts.ceph_retry_query,
        "balancer": dict.fromkeys(facts.readers[:1] if may_fail_back else (), LoadBalancer.ARGV),
        "processes_again": {node: GuestProcesses.ARGV for node in facts.processes.by_node if node in suspects},
        "guest_index": dict.fromkeys(facts.readers[:1] if needs_locks else (), GuestIndex.ARGV),
        "lrm": dict.fromkeys(sorted(facts.views.ring.keys() & facts.readers)[:1], Lrms.ARGV)
        if facts.lrm is NOT_QUERIED
        else {},
        "log": dict.fromkeys(responding if needs_log else _failed_without_log(facts), CorosyncLog.ARGV),
        "storage_logs": dict.fromkeys(sorted(facts.inactive_storages.keys() & responding), StorageLog.ARGV),
        "dpkg": dict.fromkeys(unsettled, DpkgState.ARGV),
        "last_install": dict.fromkeys(unsettled, LastInstall.ARGV),
        **followups_in("causes", causes),
        **facts.replication_reads,
        **followups_in("qnetd", facts.qnetd.followup_reads(facts.views.file, facts.daemon)),
        **followups_in("inquorate", InquorateFacts.followup_reads(facts.views)),
        **{spec.name: select(facts) for spec in fields(facts) if (select := spec.metadata.get(FOLLOWUP))},
    }


def _failed_without_log(facts: Facts) -> list[NodeName]:
    """Return the nodes where corosync has failed, unless its log was read anyway."""
    if facts.log is not NOT_QUERIED:
        return []
    return [node for node, services in facts.services.by_node.items() if services.by_name[COROSYNC].failed]


def followup_facts(_args: object, facts: Facts) -> FollowupReads:
    """Request all follow-ups: also served certificates, pings over failed links, bond settings and ACME settings."""
    pings: dict[NodeName, list[Ping]] = {}
    for way in failed_directions(facts):
        pings.setdefault(way.source, []).append(Ping(way.to))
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
        **quick_followups(facts),
    }


def link_interfaces(facts: Facts, node: NodeName, link: int) -> tuple[str, ...]:
    """Return the node's bridges and bonds that carry the link."""
    addresses, ip = facts.addresses.by_node.get(node), facts.address(node, link)
    return addresses.bridges_and_bonds(ip) if addresses and ip else ()


def _all_link_interfaces(facts: Facts, node: NodeName) -> list[str]:
    links = facts.views.file.links if facts.views.file else ()
    return sorted({name for link in links for name in link_interfaces(facts, node, link)})


def _node_address(facts: Facts, node: NodeName) -> str:
    members = facts.members.by_node.get(node)
    listed = members.nodes.get(node) if members else None
    return (listed.address if listed else "") or LOOPBACK
