"""Arguments and facts for service control: the systemd unit, membership, corosync.conf and HA."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from functools import cached_property

from bot.cluster.changes.conf_lock import ConfChange
from bot.cluster.changes.ha_overwrites import FailbackFacts
from bot.cluster.conf.files import ConfCopies, LocalConf, SharedConf
from bot.cluster.corosync.cmap import LoadedTotem
from bot.cluster.corosync.conf_test import ConfTest
from bot.cluster.corosync.service import CorosyncUnit
from bot.cluster.ha.clock import NO_CLOCKS
from bot.cluster.ha.package import HaPackage
from bot.cluster.ha.status import Ha, Lrms
from bot.cluster.ha.watchdog import WatchdogState
from bot.cluster.host.clock import Clock
from bot.cluster.host.crash_advice import CrashFacts
from bot.cluster.host.identity import Identity
from bot.cluster.host.network.reachability import Paths
from bot.cluster.host.network.udp_sockets import UdpSockets
from bot.cluster.host.services import Services
from bot.cluster.pve.guests.counts import Guests
from bot.cluster.pve.storage.replication import Replication
from bot.cluster.pve.usage import ClusterUsage
from bot.cluster.pve.writable import Writable
from bot.cluster.quorum.fingerprints import Fingerprints
from bot.cluster.quorum.membership import Membership
from bot.cluster.quorum.quorumtool import QuorumView
from bot.cluster.quorum.views import ClusterViews
from bot.cluster.quorum.votes import votes_left
from bot.core.action import NOT_QUERIED, Json, PerNode
from bot.core.bmc import BmcState
from bot.core.names import NodeName


@dataclass(frozen=True)
class RestartArgs:
    """Arguments of `corosync restart`. Without `node`, all nodes restart one at a time."""

    node: NodeName | None = field(default=None, kw_only=True)


@dataclass(frozen=True)
class Args:
    node: NodeName = field(kw_only=True)


@dataclass(frozen=True)
class Facts(Membership):
    """The service state of each node.

    Attributes:
        tried: The result of corosync's own test of the local file.
        change: Signs of a corosync.conf change in progress.
    """

    identity: PerNode[Identity]
    unit: PerNode[CorosyncUnit]
    shared: PerNode[SharedConf]
    local: PerNode[LocalConf]
    tried: PerNode[ConfTest]
    loaded: PerNode[LoadedTotem]
    sockets: PerNode[UdpSockets]
    writable: PerNode[Writable]
    change: PerNode[ConfChange]
    guests: PerNode[Guests]
    ha: PerNode[Ha]
    ha_package: PerNode[HaPackage]
    lrm: PerNode[Lrms]
    clocks: PerNode[Clock] = field(default=NO_CLOCKS, kw_only=True)
    rival_power: PerNode[BmcState] = field(default=NOT_QUERIED, kw_only=True)
    # Follow-ups of `corosync start`. A subclass's field of the same name would inherit the default, and not be read.
    start_paths: PerNode[Paths] = field(default=NOT_QUERIED, kw_only=True)
    start_files: PerNode[Fingerprints] = field(default=NOT_QUERIED, kw_only=True)
    start_qnetd: PerNode[Paths] = field(default=NOT_QUERIED, kw_only=True)
    start_replication: PerNode[Replication] = field(default=NOT_QUERIED, kw_only=True)
    start_usage: PerNode[ClusterUsage] = field(default=NOT_QUERIED, kw_only=True)
    start_services: PerNode[Services] = field(default=NOT_QUERIED, kw_only=True)
    crashes: CrashFacts = field(default_factory=CrashFacts, kw_only=True)
    failback: FailbackFacts = field(default_factory=FailbackFacts, kw_only=True)

    @property
    def nodes(self) -> tuple[NodeName, ...]:
        """All queried nodes, reachable or not."""
        return tuple(sorted({*self.identity.by_node, *self.identity.errors}))

    @cached_property
    def views(self) -> ClusterViews:
        return self.build_views(bmc=self.rival_power, local=self.local)

    @property
    def copies(self) -> ConfCopies:
        return ConfCopies(self.shared, self.local)

    @property
    def watchdogs(self) -> WatchdogState:
        return WatchdogState(self.ha, self.ha_package, self.lrm, self.clocks)

    @cached_property
    def ids(self) -> Mapping[NodeName, int]:
        """The node ID of each member, in ascending order."""
        return dict(sorted(self.views.ids.items(), key=lambda member: member[1]))

    def view(self, node: NodeName) -> QuorumView | None:
        """Return the node's own quorum view, or None if it is unreachable or corosync is stopped."""
        quorum = self.quorum.by_node.get(node)
        return quorum.view if quorum else None

    def in_ring(self, node: NodeName) -> bool:
        """Return whether the main partition lists the node as a member."""
        best = self.views.best
        return best is not None and self.ids.get(node) in best.member_ids

    def remaining_votes(self, node: NodeName) -> int:
        """Return the votes that the other nodes keep without this one."""
        return votes_left(self.views, node)

    @property
    def votes_by_node(self) -> dict[str, Json]:
        """The total votes and the QDevice flags of each node in the main partition."""
        return {node: [view.total, self.views.qdevice_flags(node)] for node, view in self.views.ring.items()}

    def is_writable(self, node: NodeName) -> bool:
        """Return whether /etc/pve is writable, which proves that pmxcfs is connected and quorate."""
        probe = self.writable.by_node.get(node)
        return probe is not None and probe.writable

    def runs(self, node: NodeName) -> bool | None:
        """Return whether corosync is running on the node, or None if unknown."""
        unit = self.unit.by_node.get(node)
        return unit.is_running if unit else None
