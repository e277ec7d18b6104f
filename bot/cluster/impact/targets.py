"""Where a guest could start once its node is gone. Unlike a migration, nothing can be copied from that node."""

from __future__ import annotations

from collections.abc import Hashable, Iterator, Mapping
from dataclasses import dataclass, field, replace
from functools import cached_property

from bot.cluster.impact.facts import ImpactFacts
from bot.cluster.impact.storage import CephImpact, StorageLoss, assess_ceph, find_storage_losses
from bot.cluster.placement.guest import Guest
from bot.cluster.placement.obstacles import host_obstacle, too_few_cpus
from bot.cluster.placement.risks import lacks_cpu_type, missing_bridges
from bot.cluster.pve.guest_needs import Disk
from bot.cluster.pve.replicas import Replica
from bot.core.i18n import Text
from bot.core.names import NodeName


@dataclass(frozen=True)
class Target:
    """A node that has the guest's disks, storages and mapped devices.

    Attributes:
        replica_s: The Unix time of the replica there; None if every disk is on shared storage.
        risks: Why the start may fail nevertheless, such as a missing bridge.
    """

    node: NodeName
    replica_s: int | None = None
    risks: tuple[Text, ...] = ()


@dataclass(frozen=True)
class Options:
    """The nodes that could start one guest. Memory and HA rules are judged separately.

    Attributes:
        targets: Those without risks first, then by the age of the replica, then by node ID.
        obstacles: Why each other surviving node cannot. The text names the node.
        blockers: Why no node can. If there are any, `targets` and `obstacles` are empty.
        is_unknown: Whether a read failed, so that a lack of targets proves nothing.
        has_data: Whether every disk survives, on shared storage or in a replica, even if no node can use it now.
        replica_s: If the disks survive in replicas, the Unix time of the newest.
    """

    targets: tuple[Target, ...] = ()
    obstacles: Mapping[NodeName, Text] = field(default_factory=dict)
    blockers: tuple[Text, ...] = ()
    is_unknown: bool = False
    has_data: bool = False
    replica_s: int | None = None

    @property
    def reasons(self) -> tuple[Text, ...]:
        return (*self.blockers, *self.obstacles.values())


@dataclass(frozen=True)
class TargetFinder:
    """The targets for the guests of the node `lost`. Use one finder for all: guests with equal needs share a result."""

    facts: ImpactFacts
    lost: NodeName
    _hosts: dict[Hashable, Options] = field(default_factory=dict, init=False, repr=False, compare=False)

    @cached_property
    def ceph(self) -> CephImpact | None:
        return assess_ceph(self.facts, self.lost)

    @cached_property
    def storage_losses(self) -> Mapping[str, StorageLoss]:
        return find_storage_losses(self.facts, self.lost, self.ceph)

    @cached_property
    def _unread(self) -> Text | None:
        return self.facts.unread

    def options(self, guest: Guest) -> Options:
        model = self.facts.model
        if self._unread or not guest.is_known:
            return Options(blockers=(self._unread or NO_CONFIG,), is_unknown=True)
        # A start needs neither unused disks nor those of snapshots, and creates the cloud-init image anew.
        attached = [disk for disk in guest.conditions.disks if disk.is_attached]
        disks = [disk for disk in attached if not disk.is_cdrom and not disk.is_cloudinit]
        local = [disk for disk in disks if not model.is_shared(disk)]
        losses = [self.storage_losses[name] for name in _storages(disks) if name in self.storage_losses]
        if lost := self._lost_data(guest, local, losses):
            return Options(blockers=lost)
        found = self._host_options(guest, [disk for disk in attached if not disk.is_cdrom])
        found = self._with_replicas(guest, found) if local else found
        devices = [name for name in guest.needs.devices if not name.startswith("usb")]
        ties = [DEVICES.format(devices=", ".join(devices), node=self.lost)] if devices else []
        if guest.needs.mounts:
            ties.append(MOUNTS.format(mounts=", ".join(guest.needs.mounts), node=self.lost))
        if blockers := (*(loss.why for loss in losses), *ties):
            is_unknown = any(loss.is_unknown for loss in losses) or (found.is_unknown and not found.has_data)
            return replace(found, targets=(), obstacles={}, blockers=blockers, is_unknown=is_unknown)
        if risks := tuple(self._guest_risks(guest, attached)):
            return replace(found, targets=tuple(replace(one, risks=(*risks, *one.risks)) for one in found.targets))
        return found

    def _lost_data(self, guest: Guest, local: list[Disk], losses: list[StorageLoss]) -> tuple[Text, ...]:
        """Return why a disk exists nowhere else, as far as the configuration shows."""
        found = [loss.why for loss in losses if loss.loses_data]
        if local and not self.facts.model.replication_targets(guest) - {self.lost}:
            found.append(LOCAL_DISKS.format(storages=", ".join(_storages(local)), node=self.lost))
        elif excluded := [disk.volume for disk in local if not disk.replicate]:
            found.append(NOT_REPLICATED.format(volumes=", ".join(excluded)))
        if paths := [name for name in guest.needs.devices if "/" in name]:
            found.append(HOST_DISKS.format(disks=", ".join(paths), node=self.lost))
        return tuple(found)

    def _host_options(self, guest: Guest, disks: list[Disk]) -> Options:
        """Judge every surviving node as if it had the guest's data."""
        needs = guest.needs
        key = (_storages(disks), guest.runs, needs.bridges, needs.cpu, needs.vcpus, *needs.mappings.values())
        if key not in self._hosts:
            model = self.facts.model
            starting = replace(guest, conditions=replace(guest.conditions, disks=tuple(disks)))
            found = {
                node: host_obstacle(model, starting, node) or too_few_cpus(model, guest, node)
                for node in self.facts.online
                if node != self.lost
            }
            targets = (Target(node, risks=tuple(self._host_risks(guest, node))) for node in found if not found[node])
            self._hosts[key] = Options(
                tuple(sorted(targets, key=_preference)),
                {node: why for node, why in found.items() if why},
                has_data=True,
            )
        return self._hosts[key]

    def _host_risks(self, guest: Guest, node: NodeName) -> Iterator[Text]:
        model, reads, needs = self.facts.model, self.facts.placement, guest.needs
        if bridges := missing_bridges(model, guest, node):
            yield NO_BRIDGE.format(target=node, bridges=", ".join(bridges))
        if lacks_cpu_type(model, guest, node):
            yield NO_CPU_TYPE.format(target=node, cpu=needs.cpu)
        if (
            (needs.bridges and node not in reads.interfaces.by_node)
            or (needs.cpu and node not in reads.processors.by_node)
            or (needs.mappings and reads.mappings.any is None)
        ):
            yield NOT_CHECKED.format(target=node)

    def _guest_risks(self, guest: Guest, attached: list[Disk]) -> Iterator[Text]:
        """Yield what the guest takes from its node and the target may or may not have."""
        model = self.facts.model
        for disk in attached:
            if disk.is_cdrom and (not model.is_shared(disk) or disk.storage in self.storage_losses):
                yield LOCAL_CDROM.format(volume=disk.volume, node=self.lost)
        if devices := (*(name for name in guest.needs.devices if name.startswith("usb")), *guest.needs.wants):
            yield DEVICES.format(devices=", ".join(devices), node=self.lost)

    def _with_replicas(self, guest: Guest, hosts: Options) -> Options:
        """Keep the targets that hold a complete replica."""
        replicas = {node: one for node, one in self.facts.replicas.get(guest.id, {}).items() if node != self.lost}
        if self.lost in self.facts.online:  # a run in progress is normal while the source lives
            replicas = {node: replace(one, ahead=(), is_receiving=False) for node, one in replicas.items()}
        targets, obstacles = [], dict(hosts.obstacles)
        for target in hosts.targets:
            replica = replicas.get(target.node)
            if replica is None:
                obstacles[target.node] = self._no_replica[target.node]
            elif why := _replica_obstacle(target.node, replica):
                obstacles[target.node] = why
            else:
                uneven = [UNEVEN.format(target=target.node, volumes=", ".join(replica.ahead))] if replica.ahead else []
                targets.append(Target(target.node, replica.synced_at_s, (*uneven, *target.risks)))
        offline = {node: TARGET_OFFLINE.format(target=node) for node in replicas if node not in self.facts.online}
        obstacles |= offline
        newest_s = max((one.synced_at_s for one in replicas.values() if one.synced_at_s is not None), default=None)
        return Options(
            tuple(sorted(targets, key=_preference)),
            {**{node: obstacles[node] for node in replicas if node in obstacles}, **obstacles},
            is_unknown=not targets and any(one.unknown for one in replicas.values()),
            has_data=newest_s is not None,
            replica_s=newest_s,
        )

    @cached_property
    def _no_replica(self) -> Mapping[NodeName, Text]:
        return {node: NO_REPLICA.format(target=node) for node in self.facts.online}


def _storages(disks: list[Disk]) -> tuple[str, ...]:
    return tuple(sorted({disk.storage for disk in disks}))


def _preference(target: Target) -> tuple[bool, int]:
    return bool(target.risks), -(target.replica_s or 0)


def _replica_obstacle(node: NodeName, replica: Replica) -> Text | None:
    if replica.unknown:
        return REPLICA_UNKNOWN.format(target=node, why=replica.unknown)
    if replica.missing:
        return REPLICA_INCOMPLETE.format(target=node, volumes=", ".join(replica.missing))
    return RECEIVING.format(target=node) if replica.is_receiving else None


NO_CONFIG = Text("its configuration could not be read")
LOCAL_DISKS = Text("its disks on {storages} are local to {node} and not replicated")
NOT_REPLICATED = Text("excluded from replication (replicate=0): {volumes}")
HOST_DISKS = Text("disks of {node} are passed through: {disks}")
DEVICES = Text("uses devices of {node}: {devices}")
MOUNTS = Text("mounts directories of {node}: {mounts}")
LOCAL_CDROM = Text("the CD image {volume} is on {node}, and a start fails without it")
NO_BRIDGE = Text("{target}: no bridge or VNet {bridges}")
NO_CPU_TYPE = Text("{target}: the processor does not support CPU type {cpu}")
NOT_CHECKED = Text("{target}: bridges, processor or mappings not checked")
NO_REPLICA = Text("{target}: no replica")
TARGET_OFFLINE = Text("{target}: the replication target is offline")
REPLICA_UNKNOWN = Text("{target}: cannot list the replicas ({why})")
REPLICA_INCOMPLETE = Text("{target}: no replica of {volumes}")
RECEIVING = Text("{target}: a replication is still being received")
UNEVEN = Text("{target}: after an interrupted replication, {volumes} is newer than the other disks")
