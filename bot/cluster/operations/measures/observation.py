"""What one command or poll has seen of a cluster, and what the record keeps of it for the next."""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from functools import cached_property
from typing import Any

from bot.cluster.conf.model import CorosyncConf
from bot.cluster.ha.status import Lrms
from bot.cluster.measures import (
    OpenMeasures,
)
from bot.cluster.pve.guests.needs import GuestConfigs
from bot.cluster.pve.members import Members
from bot.cluster.pve.node_metrics import NodeMetrics
from bot.cluster.pve.resources import Resources
from bot.cluster.pve.usage import ClusterUsage
from bot.cluster.quorum.membership import membership_without_record
from bot.cluster.quorum.quorumtool import Quorum
from bot.cluster.quorum.views import ClusterViews
from bot.core.action import NOT_QUERIED, Fact, PerNode
from bot.core.bmc import BmcState
from bot.core.names import NodeName
from bot.core.units import SECOND_US

CLOCK_MARGIN_S = 60
WantedRead = tuple[type[Fact], NodeName]


@dataclass(frozen=True)
class Baseline:
    """The state with which the next observation is compared. The field names are keys in the database.

    Attributes:
        guests: The VMIDs on each node.
        absent_since_s: When each absent node was first seen to be absent.
        undecided: Guests that are still listed on an absent node, which they left either before or after it failed.
        cleared_jobs: The unsynced jobs for which ZFS has shown no newer disks, so that it is not asked on every poll.
        observed_s: When `guests` was last confirmed. It lags by a few minutes, so that few commands have to store it.
        last_guests: See `OpenMeasures.last_guests`.
        unmanaged: The state of each ignored or disabled HA resource, for which a later step is not to blame.
    """

    guests: Mapping[str, tuple[int, ...]] = field(default_factory=dict)
    absent_since_s: Mapping[str, int] = field(default_factory=dict)
    undecided: tuple[int, ...] = ()
    cleared_jobs: tuple[str, ...] = ()
    observed_s: int = 0
    last_guests: Mapping[str, tuple[int, ...] | None] = field(default_factory=dict)
    unmanaged: Mapping[str, str] = field(default_factory=dict, kw_only=True)


@dataclass(frozen=True)
class Observation:
    """The reads of one command or poll, by the type of their fact.

    Attributes:
        configs: The configurations of the guests of each node that was asked for them, or None if that failed.
    """

    reads: Mapping[type, PerNode[Any]]
    at_us: int
    configs: Mapping[NodeName, GuestConfigs | None] = field(default_factory=dict)

    def read[T](self, fact: type[T]) -> PerNode[T]:
        return self.reads.get(fact, NOT_QUERIED)

    @cached_property
    def views(self) -> ClusterViews:
        membership = membership_without_record(self.read(Quorum), self.read(Members), self.read(CorosyncConf))
        return membership.build_views(bmc=self.read(BmcState))

    @cached_property
    def readers(self) -> list[NodeName]:
        """The cluster's nodes whose /etc/pve responds, those with quorum first."""
        lists = self.read(Members).by_node
        nodes = [node for node in self.views.ids if node in lists and lists[node].cluster]
        return sorted(nodes, key=lambda node: not lists[node].quorate)

    def is_quorate(self, node: NodeName) -> bool:
        view = self.views.by_node.get(node)
        return view is not None and view.quorate and self.read(Members).by_node[node].quorate

    def in_sync_with(self, reader: NodeName) -> set[int]:
        """Return the IDs of the nodes that share a writable /etc/pve with the reader, and its own."""
        if not self.is_quorate(reader):
            return {self.views.ids[reader]}
        entries = self.read(Members).by_node[reader].nodes.values()
        return {entry.id for entry in entries if entry.online} & self.views.by_node[reader].member_ids

    def partition_of(self, reader: NodeName) -> set[int]:
        """Like `in_sync_with`, but also for a partition without quorum."""
        view = self.views.by_node.get(reader)
        return set(view.member_ids) if view and not view.quorate else self.in_sync_with(reader)

    def status_times(self, reader: NodeName) -> dict[NodeName, int]:
        """Return when the reader's /etc/pve last received a write of each node.

        Every LRM writes its status every few seconds while it has quorum, also if HA is unused (pve-ha-manager
        5.2.0, LRM.pm). That shows a rejoin which the bot did not see.
        """
        statuses = self.read(Lrms).by_node.get(reader, Lrms()).by_node
        return {node: statuses[node].at_s for node in self.views.ids if node in statuses}

    def node_time_after(self, at_us: int) -> int:
        """Return a time on the nodes' clocks that is surely later than `at_us` on the bot's."""
        written_s = [at_s for reader in self.readers for at_s in self.status_times(reader).values()]
        clock_lead_s = max(max(written_s, default=0) - self.at_us // SECOND_US, 0)
        return at_us // SECOND_US + clock_lead_s + CLOCK_MARGIN_S

    def has_written_since(self, node: NodeName, at_us: int) -> bool:
        after_s = self.node_time_after(at_us)
        return any(self.status_times(reader).get(node, 0) > after_s for reader in self.readers)

    def informed_readers(self, measures: OpenMeasures) -> Iterator[NodeName]:
        """Yield the nodes that have missed no recovery."""
        recoveries = [change for change in measures.missed if change.source]
        for reader in self.readers:
            if all(self.views.ids[reader] in change.informed_ids for change in recoveries):
                yield reader

    def current_readers(self, measures: OpenMeasures) -> Iterator[NodeName]:
        return filter(self.is_quorate, self.informed_readers(measures))

    def current_copy[T](self, fact: type[T], measures: OpenMeasures) -> T | None:
        copies = self.read(fact).by_node
        return next((copies[reader] for reader in self.current_readers(measures) if reader in copies), None)

    def usage(self, reader: NodeName) -> ClusterUsage | None:
        metrics = self.read(NodeMetrics).by_node.get(reader)
        return self.read(ClusterUsage).by_node.get(reader) or (metrics.usage if metrics else None)

    def guest_nodes(self, reader: NodeName) -> dict[int, str] | None:
        """Return each guest's node, from whichever list was read on `reader`."""
        listing = self.usage(reader) or self.read(Resources).by_node.get(reader)
        return {vmid: guest.node for vmid, guest in listing.guests.items()} if listing else None
