"""Arguments, facts and derived state of `qdevice setup` and `qdevice remove`."""

from collections.abc import Iterator
from dataclasses import KW_ONLY, dataclass, field
from functools import cached_property
from typing import Any

from bot.cluster.changes import guards
from bot.cluster.changes.conf_lock import ConfChange
from bot.cluster.conf.model import CorosyncConf, Device, is_ip
from bot.cluster.host.apt import AptTrial
from bot.cluster.host.logs.daemon_log import DaemonLog
from bot.cluster.host.network.addresses import Addresses
from bot.cluster.host.network.reachability import Paths
from bot.cluster.host.ssh_keys import HostKeys, OwnKey
from bot.cluster.host.ssh_trust import SshTrust
from bot.cluster.host.temporary_login import BriefLogins
from bot.cluster.quorum.membership import Membership
from bot.cluster.quorum.qdevice import QdeviceDaemon, QdeviceStore, QdeviceUnit
from bot.cluster.quorum.qdevice_args import Cidr, DeviceAddress
from bot.cluster.quorum.qnetd import Qnetd, QnetdCertificates
from bot.cluster.quorum.qnetd_evidence import QnetdEvidence
from bot.cluster.quorum.quorumtool import QuorumView
from bot.cluster.quorum.views import ClusterViews
from bot.cluster.quorum.votes import as_votes, tally
from bot.core.action import NOT_QUERIED, Json, PerNode, Votes
from bot.core.names import NodeName
from bot.core.supplied_facts import ExternalHosts


@dataclass(frozen=True)
class SetupArgs:
    """Arguments of `qdevice setup`.

    Attributes:
        address: The qnetd host.
        force: Accept an odd number of nodes, and clear the leftovers of an earlier setup.
        network: A network that must contain the qnetd host and an address of every node.
        prepare: Install and start what is missing, and give the executor a temporary login on the qnetd host.
    """

    address: DeviceAddress
    _: KW_ONLY
    force: bool = False
    network: Cidr | None = None
    prepare: bool = False

    def command_line(self, *, prepare: bool) -> str:
        """Return the command line for these arguments, with or without `--prepare`."""
        options = "".join(f" --{name}" for name, on in (("force", self.force), ("prepare", prepare)) if on)
        return f"qdevice setup {self.address}{f' --network {self.network}' if self.network else ''}{options}"


@dataclass(frozen=True)
class RemoveArgs:
    """Arguments of `qdevice remove`. `server` also uninstalls qnetd from its host."""

    _: KW_ONLY
    server: bool = False


@dataclass(frozen=True)
class Facts(Membership):
    """Facts about the nodes and, if a login for it is configured, the qnetd host.

    Attributes:
        beside: The configured qnetd host, if any.
        host_keys: Its SSH host keys.
        brief: The executor's temporary logins on it.
        outside: Its IP addresses.
        qnetd: The state of its daemon.
        qnetd_log: Its journal, if it does not run.
        certificates: The cluster certificates that it has signed.
        apt: Dry runs on the hosts where a package is to be installed or removed.
        unit: Only `qdevice remove` reads it, because a failed unit does not hinder a setup.
    """

    daemon: PerNode[QdeviceDaemon]
    store: PerNode[QdeviceStore]
    change: PerNode[ConfChange]
    addresses: PerNode[Addresses]
    own_key: PerNode[OwnKey]
    beside: ExternalHosts
    paths: PerNode[Paths] = NOT_QUERIED
    trust: PerNode[SshTrust] = NOT_QUERIED
    host_keys: PerNode[HostKeys] = NOT_QUERIED
    brief: PerNode[BriefLogins] = NOT_QUERIED
    outside: PerNode[Addresses] = NOT_QUERIED
    qnetd: PerNode[Qnetd] = NOT_QUERIED
    qnetd_log: PerNode[DaemonLog] = field(default=NOT_QUERIED, kw_only=True)
    certificates: PerNode[QnetdCertificates] = NOT_QUERIED
    apt: PerNode[AptTrial] = NOT_QUERIED
    unit: PerNode[QdeviceUnit] = NOT_QUERIED


@dataclass(frozen=True)
class QdeviceState:
    """The cluster's membership, QDevice configuration and setup leftovers, derived from the facts."""

    facts: Facts

    @cached_property
    def views(self) -> ClusterViews:
        return self.facts.build_views()

    @cached_property
    def ring(self) -> dict[NodeName, QuorumView]:
        """The views of the reachable nodes in the main partition."""
        return self.views.ring

    @property
    def executor(self) -> NodeName:
        """The node that runs pvecm: the reachable member with the lowest ID. The checks ensure there is one."""
        return self.views.lowest_node

    @property
    def view(self) -> QuorumView:
        return self.ring[self.executor]

    @property
    def conf(self) -> CorosyncConf | None:
        """The corosync.conf of the executor."""
        return self.facts.conf.by_node.get(self.executor)

    @property
    def nodes(self) -> tuple[NodeName, ...]:
        return tuple(self.views.ids)

    @property
    def device(self) -> Device | None:
        """The QDevice in the newest corosync.conf."""
        return self.views.file.device if self.views.file else None

    @property
    def offline(self) -> tuple[NodeName, ...]:
        ids = self.view.member_ids
        return tuple(node for node, id_ in self.views.ids.items() if id_ not in ids)

    @cached_property
    def leftovers(self) -> dict[NodeName, tuple[str, ...]]:
        """The files that a setup created, by node. Hosts of other clusters are ignored."""
        stores = sorted(self.facts.store.by_node.items())
        return {node: store.paths for node, store in stores if store.paths and node in self.nodes}

    @property
    def running_daemons(self) -> tuple[NodeName, ...]:
        """The nodes on which corosync-qdevice runs."""
        daemons = sorted(self.facts.daemon.by_node.items())
        return tuple(node for node, daemon in daemons if daemon.running and node in self.nodes)

    @property
    def failed_daemons(self) -> tuple[NodeName, ...]:
        """The nodes on which systemd lists corosync-qdevice as failed."""
        return tuple(sorted(node for node, unit in self.facts.unit.by_node.items() if unit.has_failed))

    @cached_property
    def failing_nodes(self) -> tuple[NodeName, ...]:
        """The nodes that are not connected to qnetd or do not count its vote."""
        return tuple(node for node in self.nodes if not self.works_on(node))

    def works_on(self, node: NodeName) -> bool:
        daemon, view = self.facts.daemon.by_node.get(node), self.views.by_node.get(node)
        counts = bool(view and view.qdevice and view.qdevice.cast)
        return counts and bool(daemon and daemon.connected)

    @property
    def qnetd_host(self) -> NodeName | None:
        """The QDevice's host, if its login is configured."""
        return next(iter(self.facts.beside), None)

    @property
    def qnetd_evidence(self) -> QnetdEvidence:
        facts = self.facts
        return QnetdEvidence(facts.beside, facts.paths, facts.outside, facts.qnetd, facts.qnetd_log)

    def is_qnetd_address(self, address: str) -> bool:
        """Return whether the qnetd host has this IP address. A hostname, which corosync.conf allows, never matches."""
        addresses = self.facts.outside.by_node.get(self.qnetd_host) if self.qnetd_host else None
        return addresses is not None and is_ip(address) and addresses.has(address)

    @cached_property
    def ssh_addresses(self) -> dict[str, NodeName]:
        """The addresses that the nodes use to log in to each other, as listed by pmxcfs."""
        lists = self.facts.members.by_node.values()
        node_by_address = {at.address: node for each in lists for node, at in each.nodes.items() if at.address}
        return {address: node for address, node in sorted(node_by_address.items()) if node in self.nodes}

    def owner_of(self, address: str) -> NodeName | None:
        """Return the node that has this address according to its interfaces, corosync.conf or pmxcfs."""
        for node, addresses in self.facts.addresses.by_node.items():
            if node in self.nodes and addresses.has(address):
                return node
        for conf in self.facts.conf.by_node.values():
            for name, listed in conf.nodes.items():
                if address in listed.addresses.values():
                    return name
        return self.ssh_addresses.get(address)

    def unanswered(self, *asked: PerNode[Any]) -> Iterator[NodeName]:
        """Yield the online members for which any of the given facts is missing."""
        ids = self.view.member_ids
        for node, id_ in self.views.ids.items():
            if id_ in ids and any(node not in each.by_node for each in asked):
                yield node

    def guards(self) -> tuple[str, ...]:
        """Return guard lines that require the approved executor, cluster, config version, membership and votes."""
        conf = (self.conf.name, self.conf.version) if self.conf else ("", 0)
        return guards.require_hostname(self.executor), *guards.require_conf(*conf), *guards.require_ring(self.view)

    def preconditions(self) -> dict[str, Json]:
        view = self.view
        return {
            "cluster": self.views.name,
            "config_version": self.conf.version if self.conf else None,
            "nodes": [*sorted(self.nodes)],
            "ring": [*sorted(view.member_ids)],
            "votes": view.total,
            "expected": view.expected,
            "quorate": view.quorate,
            "device": self.device.host if self.device else None,
            "traces": {node: [*paths] for node, paths in self.leftovers.items()},
        }

    def current_votes(self) -> Votes:
        return as_votes(self.view)

    def votes_with(self, worth: int) -> Votes:
        """Predict the votes with a working QDevice that has `worth` votes; 0 means no QDevice."""
        listed = self.conf.nodes if self.conf else {}
        expected = sum(node.votes for node in listed.values()) + worth
        member_votes = [member.votes for member in self.view.members]
        return tally((*member_votes, worth), expected)
