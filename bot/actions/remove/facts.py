"""Arguments, facts and derived state of `remove`."""

from __future__ import annotations

import re
from dataclasses import dataclass, field
from functools import cached_property

from bot.cluster.changes.conf_lock import ConfChange
from bot.cluster.conf.model import CorosyncConf, is_ip
from bot.cluster.ha.clock import NO_CLOCKS
from bot.cluster.ha.config import HaResources, HaRules
from bot.cluster.ha.status import Ha, Lrms
from bot.cluster.host.clock import Clock
from bot.cluster.host.reachability import Paths
from bot.cluster.parsing.results import exclude_nodes
from bot.cluster.placement.facts import PlacementFacts
from bot.cluster.pve.api_status import ApiStatus
from bot.cluster.pve.backup_jobs import BackupJobConfig
from bot.cluster.pve.ceph import Ceph
from bot.cluster.pve.guest_config import LocalGuests
from bot.cluster.pve.guests import Guests
from bot.cluster.pve.key_lists import KeyLists
from bot.cluster.pve.members import Members
from bot.cluster.pve.node_dirs import NodeFolders
from bot.cluster.pve.replication import Replication
from bot.cluster.pve.resources import Resources
from bot.cluster.pve.storages import Storages
from bot.cluster.quorum.quorumtool import Quorum, QuorumView
from bot.cluster.quorum.views import ClusterViews
from bot.core.action import NOT_QUERIED, PerNode
from bot.core.names import NodeName

_HOST = re.compile(r"[A-Za-z0-9][A-Za-z0-9.-]*")  # no leading dash, which ping would parse as an option


@dataclass(frozen=True)
class Args:
    node: NodeName
    cleanup: bool = field(default=False, kw_only=True)


@dataclass(frozen=True)
class Facts:
    quorum: PerNode[Quorum]
    members: PerNode[Members]
    conf: PerNode[CorosyncConf]
    guests: PerNode[Guests]
    files: PerNode[LocalGuests]
    ha: PerNode[Ha]
    lrm: PerNode[Lrms]
    rules: PerNode[HaRules]
    storages: PerNode[Storages]
    replication: PerNode[Replication]
    ceph: PerNode[Ceph]
    change: PerNode[ConfChange]
    folders: PerNode[NodeFolders]
    keys: PerNode[KeyLists]
    api: PerNode[ApiStatus]
    paths: PerNode[Paths] = NOT_QUERIED
    clocks: PerNode[Clock] = NO_CLOCKS
    services: PerNode[HaResources] = field(default_factory=lambda: PerNode({}, {}))
    backups: PerNode[BackupJobConfig] = field(default_factory=lambda: PerNode({}, {}))
    resources: PerNode[Resources] = NOT_QUERIED
    placement: PlacementFacts = field(default_factory=PlacementFacts)

    def for_node(self, node: NodeName) -> Removal:
        return Removal(node, self)


@dataclass(frozen=True)
class Removal:
    """The facts, interpreted for the removal of `node`."""

    node: NodeName
    facts: Facts

    @cached_property
    def views(self) -> ClusterViews:
        """The cluster as the other nodes see it. The node's own view may be outdated."""
        facts = self.facts
        return ClusterViews(
            exclude_nodes(facts.quorum, self.node),
            exclude_nodes(facts.members, self.node),
            exclude_nodes(facts.conf, self.node),
        )

    @cached_property
    def ring(self) -> dict[NodeName, QuorumView]:
        """The views of the reachable nodes in the main partition."""
        return self.views.ring

    @property
    def executor(self) -> NodeName:
        """The node that runs the steps: the reachable member with the lowest ID. `check` ensures there is one."""
        return self.views.lowest_node

    @property
    def view(self) -> QuorumView:
        return self.ring[self.executor]

    @property
    def conf(self) -> CorosyncConf | None:
        """The corosync.conf of the executor."""
        return self.facts.conf.by_node.get(self.executor)

    @property
    def unreachable_members(self) -> tuple[NodeName, ...]:
        """The other online members whose own view could not be read."""
        ids = self.view.member_ids
        return tuple(name for name, id_ in self.views.ids.items() if id_ in ids and name not in {*self.ring, self.node})

    @property
    def absent(self) -> tuple[NodeName, ...]:
        """The other nodes that are outside the main partition."""
        ids = self.view.member_ids
        return tuple(name for name, id_ in self.views.ids.items() if id_ not in ids and name != self.node)

    @property
    def is_listed(self) -> bool:
        return self.node in self.views.ids

    @property
    def is_online(self) -> bool:
        return self.views.ids.get(self.node) in self.view.member_ids

    @property
    def in_maintenance(self) -> bool:
        """Whether HA holds a maintenance request for the node."""
        ha = self.facts.ha.by_node.get(self.executor)
        return ha is not None and self.node in ha.asked

    @property
    def addresses(self) -> tuple[str, ...]:
        """All addresses and aliases by which the cluster knows the node."""
        facts = self.facts
        confs = [conf.nodes[self.node] for conf in facts.conf.by_node.values() if self.node in conf.nodes]
        listed = [m.nodes[self.node].address for m in facts.members.by_node.values() if self.node in m.nodes]
        keys = [
            name for lists in facts.keys.by_node.values() for name in lists.names_of(self.node, self.other_addresses)
        ]
        found = {address for node in confs for address in node.addresses.values()} | {*listed, *keys}
        others = {one for one in found - self.other_addresses if one.lower() != self.node.lower()}
        return tuple(sorted(one for one in others if is_ip(one) or _HOST.fullmatch(one)))

    @cached_property
    def other_addresses(self) -> frozenset[str]:
        """The addresses of the other nodes."""
        facts = self.facts
        confs = [node for conf in facts.conf.by_node.values() for name, node in conf.nodes.items() if name != self.node]
        listed = [m.nodes for m in facts.members.by_node.values()]
        return frozenset(
            {address for node in confs for address in node.addresses.values()}
            | {node.address for nodes in listed for name, node in nodes.items() if name != self.node}
        )

    def answers_over_ssh(self, node: NodeName) -> bool:
        """Return whether any SSH read succeeded on the given node."""
        facts = self.facts
        queried = (facts.quorum, facts.members, facts.conf, facts.files, facts.ha, facts.storages, facts.folders)
        return any(node in each.by_node for each in queried)
