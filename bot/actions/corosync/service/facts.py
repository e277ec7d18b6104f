"""What restart, start and stop look at: corosync's unit on each node, the ring, its file, and what HA guards."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field

from bot.action import EachNode, Json
from bot.cluster.clock import Clock
from bot.cluster.cmap import LoadedTotem
from bot.cluster.conf_change import ConfChange
from bot.cluster.conf_copies import Copies
from bot.cluster.conf_files import LocalConf, SharedConf
from bot.cluster.conf_test import ConfTest
from bot.cluster.corosync_conf import CorosyncConf
from bot.cluster.corosync_unit import CorosyncUnit
from bot.cluster.guests import Guests
from bot.cluster.ha import Ha
from bot.cluster.ha_clock import NO_CLOCKS
from bot.cluster.ha_package import HaPackage
from bot.cluster.ha_standing import HaStanding
from bot.cluster.identity import Identity
from bot.cluster.lrm import Lrms
from bot.cluster.members import Members
from bot.cluster.quorum import Quorum, View
from bot.cluster.udp_sockets import UdpSockets
from bot.cluster.views import Views
from bot.cluster.votes_without import seen_without, votes_left
from bot.cluster.writable import Writable
from bot.names import NodeName


@dataclass(frozen=True)
class Rolling:
    """*node*: None for all, one after the other."""

    node: NodeName | None = field(default=None, kw_only=True)


@dataclass(frozen=True)
class Args:
    node: NodeName = field(kw_only=True)


@dataclass(frozen=True)
class Facts:
    identity: EachNode[Identity]
    unit: EachNode[CorosyncUnit]
    quorum: EachNode[Quorum]
    members: EachNode[Members]
    conf: EachNode[CorosyncConf]
    shared: EachNode[SharedConf]
    local: EachNode[LocalConf]
    tried: EachNode[ConfTest]
    loaded: EachNode[LoadedTotem]
    sockets: EachNode[UdpSockets]
    writable: EachNode[Writable]
    change: EachNode[ConfChange]
    guests: EachNode[Guests]
    ha: EachNode[Ha]
    ha_package: EachNode[HaPackage]
    lrm: EachNode[Lrms]
    clocks: EachNode[Clock] = field(default=NO_CLOCKS, kw_only=True)

    @property
    def nodes(self) -> tuple[NodeName, ...]:
        """Those that were asked."""
        return tuple(sorted({*self.identity.by_node, *self.identity.silent}))

    @property
    def views(self) -> Views:
        return Views(self.quorum, self.members, self.conf)

    @property
    def copies(self) -> Copies:
        return Copies(self.shared, self.local)

    @property
    def standing(self) -> HaStanding:
        return HaStanding(self.ha, self.ha_package, self.lrm, self.clocks)

    @property
    def ids(self) -> Mapping[NodeName, int]:
        """The nodes of the cluster by their numbers, the lowest first."""
        return dict(sorted(self.views.ids.items(), key=lambda one: one[1]))

    def view(self, node: NodeName) -> View | None:
        """As the node itself sees it; None also where its corosync does not run."""
        own = self.quorum.by_node.get(node)
        return own.view if own else None

    def in_ring(self, node: NodeName) -> bool:
        """Whether it is in the ring that counts, as that sees it."""
        best = self.views.best
        return best is not None and self.ids.get(node) in best.member_ids

    def without(self, node: NodeName) -> View | None:
        """As `seen_without`."""
        return seen_without(self.views, node)

    def left(self, node: NodeName) -> int:
        """The votes that are left to the others without it."""
        return votes_left(self.views, node)

    @property
    def counted(self) -> dict[str, Json]:
        """The votes as each node of the ring counts them, and what its QDevice is to it."""
        return {node: [view.total, self.views.cell(node)] for node, view in self.views.ring.items()}

    def is_written(self, node: NodeName) -> bool:
        """Whether /etc/pve takes writes there: its file system has found corosync, and quorum."""
        own = self.writable.by_node.get(node)
        return own is not None and own.writable

    def runs(self, node: NodeName) -> bool | None:
        """Whether corosync runs there; None: the node does not say."""
        own = self.unit.by_node.get(node)
        return own.runs if own else None
