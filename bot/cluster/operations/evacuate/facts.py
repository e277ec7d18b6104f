"""Arguments and facts for `evacuate`: the cluster, the node's guests and the possible targets."""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from functools import cached_property

from bot.cluster.conf.model import CorosyncConf
from bot.cluster.ha.checks import master_problem
from bot.cluster.ha.clock import NO_CLOCKS
from bot.cluster.ha.config import HaResources, HaRules
from bot.cluster.ha.package import HaPackage
from bot.cluster.ha.status import Ha
from bot.cluster.host.clock import Clock
from bot.cluster.host.versions import PveVersion
from bot.cluster.operations.overrides import AcceptedRisks
from bot.cluster.pve.args import GuestIds, NodeNames
from bot.cluster.pve.members import Members
from bot.cluster.pve.migration import Disk, GuestConditions, MoveConditions
from bot.cluster.pve.migration_settings import MigrationSettings
from bot.cluster.pve.replication import Replication
from bot.cluster.pve.resources import QEMU, Resource, Resources
from bot.cluster.pve.storages import Storage, Storages
from bot.cluster.quorum.quorumtool import Quorum, QuorumView
from bot.cluster.quorum.views import ClusterViews
from bot.core.action import NOT_QUERIED, ApprovedPreconditions, Finding, FollowupReads, PerNode, ProtectedGuests
from bot.core.names import NodeName


@dataclass(frozen=True)
class Args:
    node: NodeName
    to: NodeNames | None = field(default=None, kw_only=True)
    keep: GuestIds | None = field(default=None, kw_only=True)
    accept: AcceptedRisks | None = field(default=None, kw_only=True)


@dataclass(frozen=True)
class Facts:
    quorum: PerNode[Quorum]
    members: PerNode[Members]
    conf: PerNode[CorosyncConf]
    ha: PerNode[Ha]
    services: PerNode[HaResources]
    rules: PerNode[HaRules]
    storages: PerNode[Storages]
    replication: PerNode[Replication]
    versions: PerNode[PveVersion]
    resources: PerNode[Resources] = NOT_QUERIED
    conditions: PerNode[MoveConditions] = NOT_QUERIED
    settings: PerNode[MigrationSettings] = NOT_QUERIED
    clocks: PerNode[Clock] = NO_CLOCKS
    ha_packages: PerNode[HaPackage] = field(default_factory=lambda: PerNode({}, {}))
    protected: ProtectedGuests = field(default_factory=ProtectedGuests)
    approved: ApprovedPreconditions = field(default_factory=ApprovedPreconditions)

    def of(self, args: Args) -> Evacuation:
        return Evacuation(args, self)


def followup_facts(args: Args, facts: Facts) -> FollowupReads:
    """Request guest details from the source node if it is online. Only it knows which guests are running."""
    if args.node not in facts.of(args).views.ring:
        return {}
    return {
        "resources": {args.node: Resources.ARGV},
        "conditions": {args.node: MoveConditions.argv(args.node)},
        "settings": {args.node: MigrationSettings.argv(args.node)},
    }


@dataclass(frozen=True)
class Guest:
    """A guest on the source node.

    Attributes:
        resource: The API's entry, or None if only the configuration file exists.
        is_in_ha: Whether the guest is listed in the HA resources.
        is_ha: Whether HA also manages the guest, so that only HA may migrate it.
    """

    conditions: GuestConditions
    resource: Resource | None
    is_in_ha: bool = False
    is_ha: bool = False

    @property
    def id(self) -> int:
        return self.conditions.id

    @property
    def kind(self) -> str:
        return self.conditions.kind

    @property
    def sid(self) -> str:
        """The HA service ID."""
        return f"{'vm' if self.kind == QEMU else 'ct'}:{self.id}"

    @property
    def runs(self) -> bool:
        return self.conditions.runs or (self.resource is not None and self.resource.is_running)

    @property
    def migrates_live(self) -> bool:
        """Whether the guest keeps running during migration. Containers restart instead."""
        return self.kind == QEMU and self.runs

    @property
    def memory(self) -> int:
        """The configured memory in bytes."""
        return self.resource.memory if self.resource else 0

    @property
    def label(self) -> str:
        name = self.resource.name if self.resource else ""
        return f"{self.id} {name}".strip()


@dataclass(frozen=True)
class Evacuation:
    """The facts as seen from the source node, `args.node`. Of equally safe targets, `preferred` ones are used first."""

    args: Args
    facts: Facts
    preferred: frozenset[NodeName] = frozenset()

    @property
    def node(self) -> NodeName:
        return self.args.node

    @cached_property
    def views(self) -> ClusterViews:
        return ClusterViews(self.facts.quorum, self.facts.members, self.facts.conf)

    @property
    def view(self) -> QuorumView:
        """The source node's quorum view. `check` refuses if there is none."""
        return self.views.ring[self.node]

    @property
    def conf(self) -> CorosyncConf | None:
        return self.facts.conf.by_node.get(self.node)

    @cached_property
    def resources(self) -> Resources:
        return self.facts.resources.by_node.get(self.node) or Resources()

    @cached_property
    def ha(self) -> Ha:
        return self.facts.ha.by_node.get(self.node) or Ha()

    @cached_property
    def ha_master_problem(self) -> Finding | None:
        return master_problem(self.views, self.facts.ha, NOT_QUERIED, self.facts.clocks, resources=self.facts.services)

    @property
    def ha_takes_commands(self) -> bool:
        is_awake = bool(self.services.by_sid) or all(
            package.accepts_commands_when_idle for package in self.facts.ha_packages.by_node.values()
        )
        return is_awake and not self.ha.disarm and self.ha_master_problem is None

    @cached_property
    def services(self) -> HaResources:
        return self.facts.services.by_node.get(self.node) or HaResources()

    @cached_property
    def rules(self) -> HaRules:
        return self.facts.rules.by_node.get(self.node) or HaRules()

    @cached_property
    def storages(self) -> Storages:
        return self.facts.storages.by_node.get(self.node) or Storages()

    def storage_of(self, disk: Disk) -> Storage:
        return self.storages.by_id.get(disk.storage, Storage(""))

    @cached_property
    def settings(self) -> MigrationSettings:
        return self.facts.settings.by_node.get(self.node) or MigrationSettings()

    @cached_property
    def replication(self) -> Replication:
        return self.facts.replication.by_node.get(self.node) or Replication()

    @cached_property
    def guests(self) -> tuple[Guest, ...]:
        """All guests on the source node, in VMID order."""
        known = self.facts.conditions.by_node.get(self.node) or MoveConditions()
        return tuple(self._guest(known.by_id[id_]) for id_ in sorted(known.by_id))

    def _guest(self, conditions: GuestConditions) -> Guest:
        if conditions.kind != QEMU:  # the API lists a VM's detached disks itself
            known = {disk.volume for disk in conditions.disks}
            unused = (Disk(volume) for volume in self.settings.unused.get(conditions.id, ()) if volume not in known)
            conditions = replace(conditions, disks=(*conditions.disks, *unused))
        guest = Guest(conditions, self.resources.guests.get(conditions.id))
        sid = guest.sid
        return replace(guest, is_in_ha=sid in self.services.by_sid, is_ha=self.services.manages(sid))

    @cached_property
    def base_volumes(self) -> frozenset[str]:
        """The volumes that linked clones on this node depend on."""
        return frozenset(disk.base for guest in self.guests for disk in guest.conditions.disks if disk.is_linked)

    @cached_property
    def service_nodes(self) -> dict[str, str]:
        return {sid: node for sid, (node, _) in self.ha.services.items()}

    @cached_property
    def kept(self) -> tuple[Guest, ...]:
        """The guests excluded with `--keep`."""
        return tuple(guest for guest in self.guests if self.args.keep and guest.id in self.args.keep.ids)

    @cached_property
    def leaving(self) -> tuple[Guest, ...]:
        return tuple(guest for guest in self.guests if not self.args.keep or guest.id not in self.args.keep.ids)

    def in_maintenance(self, node: NodeName) -> bool:
        """Return whether the node is in maintenance, so that HA keeps services off it."""
        return self.ha.nodes.get(node) == "maintenance"

    def is_older(self, node: NodeName) -> bool:
        """Return whether the node is known to run an older Proxmox VE than the source.

        Live migration to an older version may fail (qm(1), Live Migration).
        """
        known = self.facts.versions.by_node
        return node in known and self.node in known and known[node].release < known[self.node].release

    @cached_property
    def targets(self) -> tuple[NodeName, ...]:
        """The nodes allowed by `--to` that are online, report their memory and are not in maintenance."""
        wanted = self.args.to.names if self.args.to else tuple(self.views.ids)
        return tuple(sorted(name for name in wanted if name != self.node and self.accepts_guests(name)))

    def is_online(self, node: NodeName) -> bool:
        return bool(self.views.online(node)) and node in self.resources.nodes

    def accepts_guests(self, node: NodeName) -> bool:
        return self.is_online(node) and not self.in_maintenance(node)
