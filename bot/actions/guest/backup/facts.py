"""Arguments and facts for `guest backup`, and the vzdump task that they give each node."""

import re
from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from functools import cached_property, partial
from typing import Any, cast

from bot.actions.guest import facts as guest_facts
from bot.actions.guest import unlock
from bot.actions.guest.backup.reads import GuestArchives, VzdumpDefaults
from bot.actions.guest.facts import Selected
from bot.actions.guest.lists import parts
from bot.actions.guest.reads import STOPPED
from bot.cluster.backups.guest_files import BackupOptions
from bot.cluster.backups.neighbors import BackupNeighbors
from bot.cluster.host.file_systems import FileSystems
from bot.cluster.host.mounts import Mounts
from bot.cluster.pve.args import StorageId
from bot.cluster.pve.guests.exits import GuestExits
from bot.cluster.pve.guests.index import GuestEntry
from bot.cluster.pve.guests.needs import Disk, GuestConfigs
from bot.cluster.pve.guests.snapshots import GuestSnapshots
from bot.cluster.pve.guests.volumes import GuestVolumes
from bot.cluster.pve.node_metrics import NodeMetrics
from bot.cluster.pve.resources import LXC
from bot.cluster.pve.storage.backup_server import Datastore, ServerSpace, with_datastores
from bot.cluster.pve.storage.snapshot_support import SnapshotMethod, snapshot_method
from bot.cluster.pve.storage.space import StorageSpace
from bot.cluster.pve.storage.storages import Storage, Storages
from bot.cluster.pve.tasks.activity import RecentTasks, RunningBackups
from bot.cluster.pve.tasks.history import BACKUP
from bot.cluster.pve.tasks.running import BackupJobs
from bot.cluster.pve.usage import StorageUsage
from bot.cluster.pve.vzdump_jobs import PoolMembers, VzdumpJob, VzdumpJobs, parse_command
from bot.cluster.room import Pools
from bot.core.action import NOT_QUERIED, FollowupReads, PerNode
from bot.core.guest_selector import GuestList
from bot.core.names import NodeName
from bot.core.overrides import AcceptedRisks
from bot.core.reads import StagedReads

STORAGE_KEY = "backup_storage"
_BYTES_PER_S = 50 << 20  # about half of what a gigabit link carries
_OVERHEAD_S = 600


@dataclass(frozen=True)
class Args(guest_facts.Args):
    guest: GuestList
    storage: StorageId | None = field(default=None, kw_only=True)
    accept: AcceptedRisks | None = field(default=None, kw_only=True)


@dataclass(frozen=True, kw_only=True)
class Facts(guest_facts.Facts):
    job_files: PerNode[VzdumpJobs]
    pools: PerNode[PoolMembers] = field()  # in the first round, because they select the jobs
    defaults: PerNode[VzdumpDefaults]
    metrics: PerNode[NodeMetrics]
    neighbors: BackupNeighbors = field(default_factory=BackupNeighbors)
    configs: PerNode[GuestConfigs] = NOT_QUERIED
    options: PerNode[BackupOptions] = NOT_QUERIED
    activity: PerNode[RecentTasks] = NOT_QUERIED
    exits: PerNode[GuestExits] = NOT_QUERIED  # for its failed thaws
    schedule: PerNode[BackupJobs] = NOT_QUERIED
    archives: PerNode[GuestArchives] = NOT_QUERIED
    snapshots: PerNode[GuestSnapshots] = NOT_QUERIED  # for its current settings
    space: PerNode[StorageSpace] = NOT_QUERIED
    servers: PerNode[ServerSpace] = NOT_QUERIED
    mounts: PerNode[Mounts] = NOT_QUERIED
    file_systems: PerNode[FileSystems] = NOT_QUERIED
    # The backups that other nodes are writing, and what gives their size.
    running: PerNode[RunningBackups] = NOT_QUERIED
    running_configs: PerNode[GuestConfigs] = NOT_QUERIED
    running_archives: PerNode[GuestArchives] = NOT_QUERIED


@dataclass(frozen=True)
class NodeBackup:
    """The listed guests of one node. vzdump runs one task at a time there, and a task has one storage."""

    node: NodeName
    guests: tuple[Selected, ...]
    args: Args
    facts: Facts

    @property
    def labels(self) -> str:
        return ", ".join(guest.label for guest in self.guests)

    @property
    def defaults(self) -> Mapping[str, str]:
        return self.facts.defaults.by_node.get(self.node, VzdumpDefaults()).options

    @cached_property
    def jobs(self) -> list[VzdumpJob]:
        """The jobs that may run on this node, the enabled ones first."""
        jobs = self.facts.job_files.by_node.get(self.node, VzdumpJobs()).jobs
        return sorted((job for job in jobs if job.node in {"", self.node}), key=lambda job: not job.is_enabled)

    def jobs_of(self, guest: GuestEntry) -> list[VzdumpJob]:
        return [job for job in self.jobs if self.selects(job, guest)]

    def selects(self, job: VzdumpJob, guest: GuestEntry) -> bool:
        return job.selects(guest.id, self.facts.pools.by_node.get(self.node, PoolMembers()).by_id.get(guest.id, ""))

    def current_jobs(self, guest: Selected) -> list[VzdumpJob]:
        """Return the guest's enabled jobs or, if it has none, its disabled ones."""
        return _prefer_enabled(self.jobs_of(guest.entry))

    def jobs_on_storage(self, guest: Selected) -> list[VzdumpJob]:
        return _prefer_enabled([job for job in self.jobs_of(guest.entry) if self.storage_of(job) == self.storage_id])

    def mode_of(self, job: VzdumpJob) -> str:
        return job.options.get("mode") or self.defaults.get("mode", "snapshot")

    def starts_in_s(self, job: VzdumpJob) -> int | None:
        schedule = self.facts.schedule.by_node.get(self.node)
        return next((due.starts_in_s for due in (schedule.jobs if schedule else ()) if due.id == job.id), None)

    def storage_of(self, job: VzdumpJob) -> str:
        """Return the job's storage, or "" if it writes to a plain directory (VZDump.pm: new)."""
        if job.storage or job.has_dumpdir:
            return job.storage
        return self.defaults.get("storage", "" if "dumpdir" in self.defaults else "local")

    def job_storages(self, guest: Selected) -> list[str]:
        return [*dict.fromkeys(filter(None, map(self.storage_of, self.jobs_of(guest.entry))))]

    @property
    def storages(self) -> Storages:
        return self.facts.storages.by_node.get(self.node, Storages())

    @cached_property
    def usable_storages(self) -> dict[str, Storage]:
        return {id_: storage for id_, storage in self.storages.by_id.items() if self._is_usable(storage)}

    def _is_usable(self, storage: Storage) -> bool:
        content = storage.options.get("content", "backup" if storage.type in {"pbs", "cephfs"} else "")
        is_available = not storage.is_disabled and self.node in (storage.nodes or (self.node,))
        return is_available and "backup" in re.split(r"[\s,;]+", content)

    @cached_property
    def storage_id(self) -> str:
        """The approved or given storage, else one that a job of every guest uses; "" if there is none."""
        if chosen := self.guests[0].facts.approved_guest.backup_storage or self.args.storage:
            return str(chosen)
        first, *others = map(self.job_storages, self.guests)
        common = [id_ for id_ in first if all(id_ in storages for storages in others)]
        return min(common, key=lambda id_: id_ not in self.usable_storages, default="")

    @property
    def storage(self) -> Storage:
        """The chosen storage, which has no type if it is not usable."""
        return self.usable_storages.get(self.storage_id) or Storage("")

    @property
    def is_on_server(self) -> bool:
        """Whether the storage is a Proxmox Backup Server."""
        return self.storage.type == "pbs"

    @property
    def datastore(self) -> Datastore | None:
        """What the storage's Proxmox Backup Server has answered."""
        return self.facts.servers.by_node.get(self.node, ServerSpace()).by_storage.get(self.storage_id)

    @property
    def is_on_s3(self) -> bool | None:
        """None if the storage is a Proxmox Backup Server that has not said so."""
        if not self.is_on_server:
            return False
        return self.datastore.is_on_s3 if self.datastore else None

    @property
    def is_shared(self) -> bool:
        return self.storage.is_shared

    @property
    def archives(self) -> GuestArchives | None:
        return self.facts.archives.by_node.get(self.node)

    @property
    def active_storages(self) -> dict[str, StorageUsage] | None:
        metrics = self.facts.metrics.by_node.get(self.node)
        return metrics.usage.active_storages(self.node) if metrics and metrics.usage else None

    @property
    def pools(self) -> Pools:
        """The pools of all nodes."""
        active = {}
        for node, metrics in self.facts.metrics.by_node.items():
            active[node] = (metrics.usage.active_storages(node) if metrics.usage else None) or {}
        return Pools.of_usage(self.storages, with_datastores(self.facts.space, self.facts.servers), active)

    @property
    def is_by_bot(self) -> bool:
        """Whether a running request of the bot backs up these guests."""
        return any(guest.views.work.is_backing_up(self.node, guest.id) for guest in self.guests)

    def is_ambiguous(self, guest: Selected) -> bool:
        """Return whether the guest's backups on the storage mix with those of another cluster's guest."""
        shared = self.facts.neighbors.sharing(self.storage)
        return shared is not None and shared.is_ambiguous((guest.id, guest.entry.kind))

    def excluded_disks(self, guest: Selected) -> tuple[str, ...]:
        options = self.facts.options.by_node.get(self.node) or self.facts.options.any or BackupOptions()
        return options.excluded_disks.get(guest.id, ())

    def disks(self, guest: Selected) -> list[Disk]:
        """Return the volumes that the backup includes."""
        needs = self.facts.configs.by_node.get(self.node, GuestConfigs()).by_id.get(guest.id)
        current = (disk for disk in (needs.disks if needs else ()) if disk.is_attached and disk.holds_data)
        return [disk for disk in current if disk.key not in self.excluded_disks(guest)]

    def disk_size(self, guest: Selected) -> int:
        return sum(disk.size for disk in self.disks(guest))

    def data_size(self, guest: Selected) -> int:
        """Return what the volumes hold, or their size where that is unknown."""
        return sum(min(disk.size, self._occupied(guest, disk) or disk.size) for disk in self.disks(guest))

    def _occupied(self, guest: Selected, disk: Disk) -> int | None:
        metrics = self.facts.metrics.by_node.get(self.node)
        status = metrics.usage.guests.get(guest.id) if metrics and metrics.usage else None
        if disk.key == "rootfs" and status and status.disk_used:
            return status.disk_used
        # A linked clone and a volume chain keep older data in other volumes.
        if (
            "base" in disk.volume.partition(":")[2]
            or snapshot_method(disk, self.storages) is SnapshotMethod.VOLUME_CHAIN
        ):
            return None
        volumes = self.facts.space.by_node.get(self.node, StorageSpace()).volumes.get((disk.storage, guest.id), {})
        return volumes.get(re.split("[:/]", disk.volume)[-1])

    @property
    def duration_s(self) -> int:
        """A cautious estimate."""
        return _OVERHEAD_S + sum(map(self.disk_size, self.guests)) // _BYTES_PER_S

    def suspends(self, guest: Selected) -> bool:
        """Return whether vzdump may fall back to suspend mode (pve-container 6.1.10, VZDump/LXC.pm: prepare)."""
        if guest.entry.kind != LXC or guest.status == STOPPED:
            return False
        methods = {snapshot_method(disk, self.storages) for disk in self.disks(guest)}
        return not methods or not methods.isdisjoint({SnapshotMethod.NONE, SnapshotMethod.UNKNOWN})

    def find_running(self) -> list[NodeBackup]:
        """Return what running tasks, whoever started them, have yet to write to the same shared storage."""
        if not self.is_shared:
            return []
        args = replace(self.args, storage=StorageId(self.storage_id))
        facts = replace(self.facts, configs=self.facts.running_configs, archives=self.facts.running_archives)
        backups = []
        for node, tasks in facts.running.by_node.items():
            other = NodeBackup(node, (), args, facts)
            for task in tasks.by_upid.values():
                job = parse_command(task.command)
                # vzdump goes through its guests in the order of their VMIDs.
                waiting = (entry for entry in self.facts.entries if entry.node == node and entry.id >= (task.vmid or 0))
                guests = tuple(Selected(entry, facts) for entry in waiting if self.selects(job, entry))
                if guests and other.storage_of(job) == self.storage_id:
                    backups.append(replace(other, guests=guests))
        return backups


def _prefer_enabled(jobs: list[VzdumpJob]) -> list[VzdumpJob]:
    return [job for job in jobs if job.is_enabled] or jobs


def plan_backups(args: Args, facts: Facts) -> list[NodeBackup]:
    by_node: dict[NodeName, list[Selected]] = {}
    for part in parts.split(unlock.SUBCOMMAND, args, facts):
        # A guest can migrate once its own task has ended, while another node's task goes on.
        node = NodeName(part.facts.approved_guest.node or part.guest.node)
        by_node.setdefault(node, []).append(part.guest)
    return [NodeBackup(node, tuple(guests), args, facts) for node, guests in by_node.items()]


def guest_settings(guest: Selected) -> Mapping[str, str] | None:
    listed = cast("Facts", guest.facts).snapshots.by_node.get(guest.node)
    return listed.current.options if listed else None


def _guest_reads(args: guest_facts.Args, facts: guest_facts.Facts) -> FollowupReads:
    guest = guest_facts.select(args, facts)
    reads = unlock.SUBCOMMAND.followup_reads(args, facts)
    if facts.approved or not guest.is_reachable:
        return reads
    return {
        **reads,
        **guest_facts.config_reads(guest),
        "snapshots": {guest.node: GuestSnapshots.argv(guest.id)},
        "volumes": {guest.node: GuestVolumes.argv(guest.id)},
    }


def followup_reads(args: Args, facts: Facts) -> FollowupReads:
    """Read each guest with its settings, and ask each node for what concerns its task."""
    for_one_guest = replace(unlock.SUBCOMMAND, followup_reads=_guest_reads)
    reads: dict[str, Any] = dict(parts.followup_reads(partial(parts.split, for_one_guest), args, facts))
    for backup in plan_backups(args, facts):
        node = backup.node
        if not backup.guests[0].is_reachable:
            continue
        wanted = {}
        if backup.storage_id in backup.usable_storages:
            wanted["archives"] = GuestArchives.argv(node, backup.storage_id, (guest.id for guest in backup.guests))
        if not facts.approved:
            wanted |= _check_reads(backup)
            if backup.is_shared:
                reads.setdefault("activity", {}).update(dict.fromkeys(backup.guests[0].views.ring, RecentTasks.ARGV))
        for name, argv in wanted.items():
            reads.setdefault(name, {})[node] = argv
    return StagedReads(reads, partial(_running_task_reads, args))


def _check_reads(backup: NodeBackup) -> dict[str, tuple[str, ...]]:
    """Return what the checks need from the task's node, by field."""
    wanted = {
        "space": StorageSpace.ARGV,
        "configs": GuestConfigs.argv(backup.node),
        "options": BackupOptions.ARGV,
        "activity": RecentTasks.ARGV,
    }
    if backup.is_on_server:
        wanted["servers"] = ServerSpace.argv([backup.storage_id])
    if any(guest.status != STOPPED for guest in backup.guests):
        wanted["exits"] = GuestExits.ARGV
    if any(job.is_enabled for job in backup.jobs):
        wanted["schedule"] = BackupJobs.ARGV
    if any(guest.entry.kind == LXC for guest in backup.guests):
        wanted |= {"mounts": Mounts.ARGV, "file_systems": FileSystems.ARGV}
    return wanted


def _running_task_reads(args: Args, facts: Facts) -> FollowupReads:
    logs = {}
    for node, activity in facts.activity.by_node.items():
        if tasks := [task for task in activity.running if task.type == BACKUP]:
            logs[node] = RunningBackups.argv(tasks)
    return StagedReads({"running": logs}, partial(_running_size_reads, args)) if logs else {}


def _running_size_reads(args: Args, facts: Facts) -> FollowupReads:
    configs, archives = {}, {}
    for backup in plan_backups(args, facts):
        for other in backup.find_running():
            configs[other.node] = GuestConfigs.argv(other.node)
            archives[other.node] = GuestArchives.argv(
                other.node, other.storage_id, (guest.id for guest in other.guests)
            )
    return {"running_configs": configs, "running_archives": archives}
