"""Decide what a restore does: which backup, as a copy or in the guest's place, under which VMID, and where."""

from collections.abc import Iterator
from dataclasses import dataclass
from functools import cached_property

from bot.actions.guest.restore.facts import Args, Facts, Mode, PlannedRestore
from bot.actions.guest.restore.leftovers import Vmids, survey_vmids
from bot.cluster.backups.archive_config import BackupConfig
from bot.cluster.backups.points import Flaw, RestorePoint, RestorePoints, find_points
from bot.cluster.ha.status import MAINTENANCE
from bot.cluster.placement.capacity import Intake
from bot.cluster.placement.compatibility import network_gaps
from bot.cluster.placement.guest import Guest
from bot.cluster.placement.obstacles import NO_STORAGE, host_obstacle
from bot.cluster.placement.risks import missing_bridges, missing_snippets
from bot.cluster.pve.guests.needs import Disk
from bot.cluster.pve.migration import GuestConditions
from bot.cluster.pve.resources import LXC, QEMU
from bot.cluster.pve.storage.snapshot_support import is_thick
from bot.cluster.pve.storage.storages import Storage
from bot.cluster.quorum.views import ClusterViews
from bot.cluster.room import COPY_MARGIN, Room, Verdict, Write
from bot.core.guest_selector import guest_type
from bot.core.i18n import Text
from bot.core.names import NodeName
from bot.core.wording.guest_label import guest_label

MAX_PARALLEL = 4  # `MAX_ORDINARY_RUNS` of bot.approvals.queue, which is in a higher layer
_UNSIZED_RATIO = 4  # of data to compressed archive, for a container whose volumes have no size limit


@dataclass(frozen=True)
class Place:
    """A node and a storage that can receive the guest, with what may keep it from starting there."""

    node: NodeName
    storage: str
    room: Room
    start_gaps: tuple[Text, ...]


@dataclass(frozen=True)
class Restore:
    """Each choice depends on those above it. `checks` refuses the request at the first that is missing."""

    args: Args
    facts: Facts

    @property
    def views(self) -> ClusterViews:
        return self.facts.ha_facts.views

    @cached_property
    def points(self) -> RestorePoints:
        return find_points(self.args.guest, self.facts.backups)

    @cached_property
    def found_point(self) -> RestorePoint | None:
        return choose_point(self.args, self.facts, self.points)

    @property
    def point(self) -> RestorePoint:
        if self.found_point is None:
            raise ValueError("the restore has no backup")
        return self.found_point

    @property
    def config(self) -> BackupConfig:
        return self.point.config or BackupConfig({})

    @property
    def kind(self) -> str:
        return self.point.archive.kind

    @property
    def label(self) -> str:
        """The guest in the backup."""
        return f"{guest_type(self.kind)} {guest_label(self.points.vmid, self.config.name)}"

    @cached_property
    def vmids(self) -> Vmids:
        return survey_vmids(self.facts)

    @cached_property
    def mode(self) -> Mode:
        """Only the last guest that had a free VMID returns. Any other might meet its original, or a second restore."""
        source = self.points.vmid
        if self.points.guest or self.args.as_ not in {None, source}:
            return Mode.COPY
        if not {Flaw.EARLIER_GUEST, Flaw.OTHER_TYPE}.isdisjoint(self.point.flaws):
            return Mode.COPY
        shared = self.facts.backups.shared_namespaces.get(self.point.location.storage)
        may_run_next_door = shared is not None and shared.is_ambiguous((source, self.kind))
        return Mode.COPY if may_run_next_door and source not in self.vmids.traces.abandoned else Mode.RETURN

    @cached_property
    def vmid(self) -> int:
        """The VMID to create, or 0 if none is free."""
        if self.mode is Mode.RETURN:
            return self.points.vmid
        earlier = self.facts.rechecked_restore
        kept = earlier.vmid if earlier and earlier.mode is Mode.COPY else None
        return int(self.args.as_ or kept or self.vmids.find_clean() or 0)

    @cached_property
    def nodes(self) -> list[NodeName]:
        """The nodes that may be chosen."""
        earlier = self.facts.rechecked_restore
        named = self.args.node or (earlier.node if earlier else self.point.location.node)
        return [NodeName(named)] if named else [*self.facts.backups.readers]

    def node_obstacle(self, node: NodeName) -> Text | None:
        """Return why the node cannot run the restore."""
        facts = self.facts
        if node not in facts.backups.readers:
            return _NOT_ONLINE.format(node=node)
        if fault := self.views.fitness.target_fault(node, by_ha=False):
            return fault.text
        members = facts.members.by_node.get(node)
        if not self.views.is_unjoined(node) and not (members and members.quorate):
            return _NO_QUORUM.format(node=node)
        return self._storage_obstacle(node)

    def _storage_obstacle(self, node: NodeName) -> Text | None:
        location = self.point.location
        if location.node not in {"", node}:
            return _BACKUP_ELSEWHERE.format(node=node, holder=location.node)
        if node != self.point.lister and not self._is_active(node, location.storage):
            return NO_STORAGE.format(target=node, storage=location.storage)
        clashes = [self._find_clash(node, id_) for id_ in self._list_storages(node)]
        if not clashes:
            return self._explain_storage(node)
        return _OLD_CLOUD_INIT.format(node=node, volume=clashes[0]) if all(clashes) else None

    def _is_active(self, node: NodeName, storage: str) -> bool:
        usage = self.facts.model.resources.rooms.get((node, storage))
        return usage is not None and usage.is_there

    def _list_storages(self, node: NodeName) -> list[str]:
        earlier = self.facts.rechecked_restore
        named = self.args.storage or (earlier.storage if earlier else "")
        storages = self.facts.model.storages.by_id
        usable = (id_ for id_, storage in storages.items() if storage.takes_disks_of(self.kind, node))
        return [id_ for id_ in usable if named in {"", id_} and self._is_active(node, id_)]

    def _find_clash(self, node: NodeName, storage: str) -> str:
        """Return an old cloud-init image. Unlike a disk, the new one has a fixed name, so the restore would fail."""
        if not any(disk.is_cloudinit for disk in self.config.needs.disks):
            return ""
        volumes = self.facts.find_volumes(self.vmid, node, storage) or ()
        return next((volume for volume in volumes if Disk(volume).is_cloudinit), "")

    def _explain_storage(self, node: NodeName) -> Text:
        text = _UNUSABLE_STORAGE if self.args.storage else _NO_STORAGE
        return text.format(node=node, storage=str(self.args.storage), type=guest_type(self.kind))

    @cached_property
    def places(self) -> list[Place]:
        """The possible places, the best first."""
        places = []
        for node in self.nodes:
            if self.node_obstacle(node):
                continue
            gaps = tuple(self._find_start_gaps(node))
            for id_ in self._list_storages(node):
                if self._find_clash(node, id_):
                    continue
                write = Write(node, id_, self._estimate_size(self.facts.model.storages.by_id[id_]))
                places.append(Place(node, id_, self.facts.model.pools.judge([write])[0], gaps))
        return sorted(places, key=self._rank)

    @property
    def place(self) -> Place:
        return self.places[0]

    def _rank(self, place: Place) -> tuple[object, ...]:
        model, room, original = self.facts.model, place.room, self.points.guest
        manager = self.facts.ha_facts.state
        needs = self.config.needs
        disks = sorted(self.config.disks, key=lambda disk: (disk.key != needs.boot_disk, not disk.holds_data))
        home = disks[0].storage if disks else ""
        capacity = model.resources.nodes.get(place.node)
        # Stopped guests count, so that the restores of one outage spread over the nodes.
        unallocated = capacity.memory - model.allocated_memory(place.node, stopped_too=True) if capacity else 0
        return (
            room.verdict is Verdict.NO_ROOM,
            bool(place.start_gaps),
            bool(manager and manager.nodes.get(place.node) == MAINTENANCE),
            self.mode is Mode.RETURN and needs.memory > Intake(model, place.node).free_memory,
            room.verdict is not Verdict.FITS,
            place.storage != home,
            original is None or place.node != original.node,
            -unallocated,
            place.node,
            model.storages.by_id[place.storage].type == "dir",  # usually the node's root disk
            -(room.pool.free if room.pool else 0),
            place.storage,
        )

    def _estimate_size(self, storage: Storage) -> int:
        """Return the most that the restore allocates. Nothing short of unpacking tells what a compressed archive holds."""
        archive, config = self.point.archive, self.config
        if self.kind == LXC and storage.type == "lvm":  # excluded mount points are created again, empty
            return sum(disk.size for disk in config.needs.disks)
        if self.kind == QEMU and is_thick(storage):
            return config.size
        source = self.facts.model.storages.by_id.get(self.point.location.storage)
        is_data_size = (source is not None and source.type == "pbs") or archive.volume.endswith((".tar", ".vma"))
        data_size = int(archive.size * COPY_MARGIN)
        if not all(disk.size for disk in config.disks if disk.holds_data):
            return data_size if is_data_size else max(config.size, archive.size * _UNSIZED_RATIO)
        return min(config.size, data_size) if is_data_size else config.size

    def _find_start_gaps(self, node: NodeName) -> Iterator[Text]:
        model = self.facts.model
        guest = Guest(GuestConditions(self.vmid, self.kind, runs=True), None, needs=self.config.needs)
        if bridges := missing_bridges(model, guest, node):
            yield _NO_BRIDGE.format(node=node, bridges=", ".join(bridges))
        yield from network_gaps(model, guest, node)
        if self.mode is Mode.COPY:  # it has no devices and no hook script
            return
        if obstacle := host_obstacle(model, guest, node):
            yield obstacle
        if snippets := missing_snippets(model, guest, node):
            yield _NO_SNIPPET.format(node=node, snippets=", ".join(snippets))
        if self.kind == QEMU and node in model.missing_kvm:
            yield _NO_KVM.format(node=node, why=model.missing_kvm[node])

    @cached_property
    def planned(self) -> PlannedRestore:
        return PlannedRestore(
            mode=self.mode,
            source=self.points.vmid,
            vmid=self.vmid,
            kind=self.kind,
            node=self.place.node,
            storage=self.place.storage,
            backup=self.point.volume,
            old_volumes=self._list_old_volumes(),
            is_small=self._is_small(),
        )

    def _list_old_volumes(self) -> tuple[str, ...] | None:
        """Keep the approved list unless it has grown, so that a storage that fails to answer supersedes nothing."""
        volumes = self.facts.find_volumes(self.vmid, self.place.node, self.place.storage)
        earlier = self.facts.rechecked_restore
        if earlier and (earlier.old_volumes is None or set(earlier.old_volumes).issuperset(volumes or ())):
            return earlier.old_volumes
        return volumes

    def _is_small(self) -> bool:
        """Return whether as many such restores as can run at once would fit. A new plan needs twice that, for drift."""
        room, earlier = self.place.room, self.facts.rechecked_restore
        if room.pool is None or room.verdict is not Verdict.FITS or (earlier and not earlier.is_small):
            return False
        shares = MAX_PARALLEL if earlier else 2 * MAX_PARALLEL
        return room.needed * shares <= room.pool.free - room.reserve


def choose_point(args: Args, facts: Facts, points: RestorePoints) -> RestorePoint | None:
    """Keep the approved backup in a recheck, even if a newer one has been made since."""
    if earlier := facts.rechecked_restore:
        return points.find(earlier.backup, earlier.node)
    return points.find(args.backup, args.node) if args.backup else points.newest_good


def restore_of(args: Args, facts: Facts) -> Restore:
    restore: Restore = facts.restores.setdefault(args, Restore(args, facts))
    return restore


_NOT_ONLINE = Text("{node}: not an online member of the cluster")
_NO_QUORUM = Text("{node}: no quorum")
_BACKUP_ELSEWHERE = Text("{node}: the backup is on a local storage of {holder}")
_NO_STORAGE = Text("{node}: no active storage takes the disks of a {type}")
_UNUSABLE_STORAGE = Text("{node}: {storage} is not an active storage for the disks of a {type}")
_OLD_CLOUD_INIT = Text("{node}: the old cloud-init image {volume} is in the way, remove it or choose another storage")
_NO_BRIDGE = Text("{node}: no bridge {bridges}")
_NO_SNIPPET = Text("{node}: no snippet {snippets}")
_NO_KVM = Text("{node}: no KVM ({why})")
