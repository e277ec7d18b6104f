"""The cluster as placement sees it: guests, nodes, storages and HA rules, joined from the facts."""

import re
from collections.abc import Collection, Mapping
from dataclasses import dataclass, field, replace
from functools import cached_property

from bot.cluster.fitness import Fitness
from bot.cluster.ha.selection import HaScheduler
from bot.cluster.host.guest_support import explain_missing_kvm
from bot.cluster.host.versions import PveVersion
from bot.cluster.measures import NewerDisk
from bot.cluster.overwrites import find_disk
from bot.cluster.placement.facts import PlacementFacts
from bot.cluster.placement.guest import Guest
from bot.cluster.placement.newer_disks import DiskEvidence, describe_recorded
from bot.cluster.pve.guests.needs import Disk, GuestNeeds
from bot.cluster.pve.migration import GuestConditions, MoveConditions
from bot.cluster.pve.migration_settings import MigrationSettings
from bot.cluster.pve.resources import QEMU, Resource, Resources
from bot.cluster.pve.storage.replication import Replication, ReplicationJob
from bot.cluster.pve.storage.storages import Storage, Storages
from bot.cluster.room import Pools
from bot.core.action import NOT_QUERIED, PerNode
from bot.core.i18n import Text, verbatim
from bot.core.names import NodeName

_VOLUME_IN_PATH = re.compile(r"/([a-z-]+-\d+-[^/]+)")  # as in /tank/subvol-102-disk-0/media
_CONNTRACK_SINCE = (9, 0)  # qemu-server 9.0.10, which the first release of Proxmox VE 9 includes
_CONFIG_CHECK_SINCE = (9, 2, 31)
_IDENTITY_SINCE = (9, 2, 33)  # pve-guest-common, GuestIdentity.pm: MIN_PVE_MANAGER_VERSION


@dataclass(frozen=True)
class ClusterModel:
    """The facts that decide where guests can run.

    Attributes:
        conditions: What the guests' own nodes reported, if they were asked. It adds to the configurations.
        settings: Likewise for bandwidth limits and the replication state.
        newer_disks: The bot's record of the disks that recoveries have left behind.
        arrivals: By VMID, the nodes on which a running request may start a guest, or to which it migrates one.
    """

    resources: Resources = field(default_factory=Resources)
    storages: Storages = field(default_factory=Storages)
    replication: Replication = field(default_factory=Replication)
    ha: HaScheduler = field(default_factory=HaScheduler)
    facts: PlacementFacts = field(default_factory=PlacementFacts)
    versions: PerNode[PveVersion] = NOT_QUERIED
    conditions: PerNode[MoveConditions] = NOT_QUERIED
    settings: PerNode[MigrationSettings] = NOT_QUERIED
    disk_evidence: DiskEvidence = field(default_factory=DiskEvidence, kw_only=True)
    newer_disks: tuple[NewerDisk, ...] = field(default=(), kw_only=True)
    fitness: Fitness = field(default_factory=Fitness, kw_only=True)
    arrivals: Mapping[int, Collection[str]] = field(default_factory=dict, kw_only=True)

    def guest(self, vmid: int) -> Guest | None:
        """Return a guest on any node, or None if there is none with this ID."""
        for node, reported in self.conditions.by_node.items():
            if vmid in reported.by_id:
                return self._reported_guest(node, reported.by_id[vmid])
        resource = self.resources.guests.get(vmid)
        return self._guest(resource.node, GuestConditions(vmid, resource.kind, is_asked=False)) if resource else None

    @cached_property
    def missing_kvm(self) -> Mapping[NodeName, Text]:
        """The nodes that are known to have no KVM, with the reason."""
        support, processors = self.facts.support.by_node, self.facts.processors.by_node
        reasons = {}
        for node in {*support, *processors}:
            if why := explain_missing_kvm(support.get(node), processors.get(node)):
                reasons[node] = why
        return reasons

    def guest_of(self, sid: str) -> Guest | None:
        """Return the guest behind an HA service ID."""
        number = sid.partition(":")[2]
        guest = self.guest(int(number)) if number.isascii() and number.isdecimal() and len(number) <= 9 else None
        return guest if guest and guest.sid == sid else None

    def label_of(self, sid: str) -> str:
        guest = self.guest_of(sid)
        return guest.label if guest else sid

    def reported_guests(self, node: NodeName) -> tuple[Guest, ...]:
        """Return the guests that `node` itself listed, in VMID order."""
        known = (self.conditions.by_node.get(node) or MoveConditions()).by_id
        return tuple(self._reported_guest(node, known[id_]) for id_ in sorted(known))

    def _reported_guest(self, node: NodeName, reported: GuestConditions) -> Guest:
        if (node, reported.id) not in self._joined:
            self._joined[node, reported.id] = self._guest(node, reported)
        return self._joined[node, reported.id]

    @cached_property
    def _joined(self) -> dict[tuple[NodeName, int], Guest]:
        """The guests of `conditions` that have been asked for. A model with other facts starts without any."""
        return {}

    def _guest(self, node: NodeName, reported: GuestConditions) -> Guest:
        needs = self._needs_of(reported.id)
        is_known = reported.id in self.needs or node in self.facts.configs.by_node
        guest = Guest(reported, self.resources.guests.get(reported.id), node=node, needs=needs, is_known=is_known)
        conditions = replace(
            reported,
            lock=reported.lock or needs.lock,
            disks=self._disks(guest),
            devices=reported.devices if reported.is_asked else self._devices(guest),
            mounts=reported.mounts or needs.mounts,
            wants=tuple(dict.fromkeys((*reported.wants, *needs.wants))),
        )
        config = self.ha.config
        is_in_ha = guest.sid in config.by_sid
        is_ha = config.manages(guest.sid)
        return Guest(conditions, guest.resource, is_in_ha, is_ha, node, needs, is_known)

    @property
    def needs(self) -> Mapping[int, GuestNeeds]:
        """The configurations that were read, by VMID."""
        return self.facts.needs

    def _needs_of(self, vmid: int) -> GuestNeeds:
        """Return the guest's configuration, with what its raw options add or override."""
        needs = self.needs.get(vmid) or GuestNeeds()
        options = self.facts.raw_options.any
        raw = options.by_id.get(vmid) if options else None
        if raw is None:
            return needs
        local_paths = (path for path in raw.paths if not self._is_on_shared_storage(path))
        return replace(
            needs,
            cpu=raw.cpu or needs.cpu,
            wants=tuple(dict.fromkeys((*needs.wants, *local_paths, *raw.interfaces))),
            bridges=tuple(sorted({*needs.bridges, *raw.bridges})),
            host_paths=(*needs.host_paths, *raw.paths),
        )

    def _is_on_shared_storage(self, path: str) -> bool:
        """Return whether a host path lies in a storage that every node mounts."""
        for storage in self.storages.by_id.values():
            root = storage.options.get("path", "").rstrip("/")
            is_everywhere = storage.is_shared and not (storage.nodes or storage.is_disabled)
            if root and is_everywhere and f"{path}/".startswith(f"{root}/"):
                return True
        return False

    def volume_users(self, node: str, disk: Disk) -> tuple[Resource, ...]:
        """Return the guests on `node` that have the volume attached, by its ID or by a host path with its name."""
        if node not in self._volume_users:
            self._volume_users[node] = self._index_volume_users(node)
        users = self._volume_users[node]
        name = disk.volume.partition(":")[2].rpartition("/")[2]
        vmids = {*users.get(disk.volume, ()), *users.get(name, ())}
        return tuple(self.resources.guests[vmid] for vmid in sorted(vmids))

    @cached_property
    def _volume_users(self) -> dict[str, Mapping[str, list[int]]]:
        """The index of each node that has been asked about."""
        return {}

    def _index_volume_users(self, node: str) -> Mapping[str, list[int]]:
        users: dict[str, list[int]] = {}
        for resident in self.residents(node):
            needs = self._needs_of(resident.id)
            references = [disk.volume for disk in needs.disks if disk.is_attached]
            for path in needs.host_paths:
                references += _VOLUME_IN_PATH.findall(path)
            for reference in references:
                users.setdefault(reference, []).append(resident.id)
        return users

    def _disks(self, guest: Guest) -> tuple[Disk, ...]:
        """Prefer the configuration: the API lists only local disks, and without their options."""
        unused = (Disk(volume, is_attached=False) for volume in self.settings_of(guest).unused.get(guest.id, ()))
        disk_by_volume: dict[str, Disk] = {}
        for disk in (*guest.needs.disks, *guest.conditions.disks, *unused):
            disk_by_volume.setdefault(disk.volume, disk)
        return tuple(disk_by_volume.values())

    def _devices(self, guest: Guest) -> tuple[str, ...]:
        """Return the local devices, and for a running VM the mapped ones that cannot migrate live."""
        needs, mappings = guest.needs, self.facts.mappings.any
        mapped = (key for key, mapping in needs.mappings.items() if mappings is None or mapping not in mappings.live)
        return (*needs.devices, *((*needs.live_devices, *mapped) if guest.runs else ()))

    def residents(self, node: str) -> tuple[Resource, ...]:
        return self.resources.on(node)

    def allocated_memory(self, node: str, *, stopped_too: bool = False) -> int:
        """Return the configured memory of the node's running guests, or of all, in bytes."""
        return self.resources.allocated_memory(node, stopped_too=stopped_too)

    def arriving_memory(self, node: str) -> int:
        """Return the bytes that running requests are about to take on the node, beyond its reported usage."""
        total = 0
        for vmid, targets in self.arrivals.items():
            guest = self.guest(vmid) if node in targets else None
            # The guest of a dead node arrives only by a recovery, which counts it itself.
            if guest is None or guest.node not in self.resources.nodes:
                continue
            has_arrived = guest.runs and guest.node in targets
            if not has_arrived:
                total += guest.expected_memory
        return total

    def settings_of(self, guest: Guest) -> MigrationSettings:
        for node, settings in self.settings.by_node.items():
            if node == guest.node:
                return settings
        return MigrationSettings()

    @cached_property
    def pools(self) -> Pools:
        return Pools.of_resources(self.storages, self.facts.space.by_node, self.resources)

    def storage_of(self, disk: Disk) -> Storage:
        return self.storages.by_id.get(disk.storage) or Storage("")

    def is_shared(self, disk: Disk) -> bool:
        return disk.is_shared or self.storage_of(disk).is_shared or disk.storage in self._shared_storages

    @cached_property
    def _shared_storages(self) -> frozenset[str]:
        return frozenset(storage for (_, storage), room in self.resources.rooms.items() if room.is_shared)

    def local_disks(self, guest: Guest) -> tuple[Disk, ...]:
        """Return the guest's disks that are not on shared storage."""
        return tuple(disk for disk in guest.conditions.disks if not disk.is_cdrom and not self.is_shared(disk))

    def replication_targets(self, guest: Guest) -> frozenset[NodeName]:
        """Return the nodes that the guest replicates to. Only ZFS supports replication."""
        if guest.id not in self._jobs:
            return frozenset()
        targets = (job.target_from(guest.node) for job in self._jobs[guest.id])
        return frozenset(NodeName(target) for target in targets if target)

    def disabled_job(self, guest: Guest, target: NodeName) -> ReplicationJob | None:
        """Return the disabled replication job that a migration of the guest to `target` would run."""
        job = self._job_to(guest, target)
        return job if job and not job.is_enabled else None

    def describe_newer_disks(self, guest: Guest, target: NodeName) -> Text | None:
        """Name the job, enabled or not, with which a migration to `target` would overwrite data that the guest lacks."""
        job = self._job_to(guest, target)
        if job is None:
            return None
        home = NodeName(guest.node)
        evidence = self.disk_evidence
        if not evidence.has_synced(job, home) and evidence.shows_newer_disks(job, home, target):
            return verbatim(f"{target}: {job.id}")
        return describe_recorded(self.newer_disks, job, self._endangered_node(guest, target))

    def _endangered_node(self, guest: Guest, target: NodeName) -> NodeName:
        """Return `target`, or the guest's own node if its newer disks lie unused there.

        The reversed job deletes those (pve-manager 9.3.1, pvesr.pm: prepare_local_job).
        """
        home = NodeName(guest.node)
        holders = {disk.node for disk in self.newer_disks if disk.guest == guest.id and disk.outdated}
        return home if home in holders and target not in holders else target

    def leaves_newer_disks(self, guest: Guest, target: NodeName) -> bool:
        """Return whether `target` has newer data that a migration would replace by a copy of the guest's outdated disks."""
        return find_disk(self.newer_disks, guest.id, target).outdated is not None

    def disk_at_risk(self, guest: Guest, target: NodeName) -> NewerDisk:
        """Return what is known of the disks that a migration to `target` overwrites."""
        name = guest.resource.name if guest.resource else ""
        disk = find_disk(self.newer_disks, guest.id, self._endangered_node(guest, target), name)
        if disk.synced_s or not self.describe_newer_disks(guest, target):
            return disk
        return replace(disk, synced_s=self.disk_evidence.replica_time_s(guest.id, NodeName(guest.node), target))

    def _job_to(self, guest: Guest, target: NodeName) -> ReplicationJob | None:
        """Return the job that a migration runs. Without one, it gives its copies unused names."""
        for job in self._jobs.get(guest.id, ()):
            if job.target_from(guest.node) == target:
                return job if self.local_disks(guest) or not guest.is_known else None
        return None

    @cached_property
    def _jobs(self) -> Mapping[int, list[ReplicationJob]]:
        by_guest: dict[int, list[ReplicationJob]] = {}
        for job in self.replication.jobs:
            by_guest.setdefault(job.guest, []).append(job)
        return by_guest

    def is_older(self, node: NodeName, *, than: NodeName) -> bool:
        """Return whether `node` is known to run an older Proxmox VE, to which live migration may fail (qm(1))."""
        known = self.versions.by_node
        return node in known and than in known and known[node].release < known[than].release

    def drops_identities(self, source: str, target: NodeName) -> bool:
        """Return whether `source` gives guests a unique ID, and `target` is known to be too old to keep it."""
        return self._keeps_identities.get(source, False) and not self._keeps_identities.get(target, True)

    @cached_property
    def _keeps_identities(self) -> Mapping[str, bool]:
        return {node: version.is_at_least(*_IDENTITY_SINCE) for node, version in self.versions.by_node.items()}

    def may_reject_config(self, source: NodeName, target: NodeName) -> bool:
        """Return whether a migration checks that `target` can parse the configuration, and its release is older."""
        return self.is_older(target, than=source) and self.versions.by_node[source].is_at_least(*_CONFIG_CHECK_SINCE)

    def keeps_connections(self, guest: Guest, source: NodeName, target: NodeName) -> bool:
        """Return whether a live migration should take the firewall's connection tracking state along."""
        versions = (self.versions.by_node.get(node) for node in (source, target))
        is_supported = all(version and version.release >= _CONNTRACK_SINCE for version in versions)
        return guest.kind == QEMU and guest.runs and guest.needs.has_firewall and is_supported

    @property
    def rebalances(self) -> bool:
        """Whether HA may migrate its guests at any time to balance the load."""
        return any(balancer.is_on for balancer in self.facts.balancer.by_node.values())
