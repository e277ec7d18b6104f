"""Arguments and facts for `guest backup`, and the vzdump task that they give each node."""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import dataclass, field
from functools import cached_property
from typing import Any, ClassVar, Self

from bot.actions.guest import facts as guest_facts
from bot.actions.guest import unlock
from bot.actions.guest._lists import parts
from bot.actions.guest.backup.reads import GuestArchives, VzdumpDefaults
from bot.actions.guest.facts import Selected
from bot.cluster.backups.guest_files import BackupOptions
from bot.cluster.backups.jobs import PoolMembers, VzdumpJob, VzdumpJobs
from bot.cluster.pve.guest_index import GuestEntry
from bot.cluster.pve.guest_needs import Disk, GuestConfigs
from bot.cluster.pve.guest_selector import GuestList
from bot.cluster.pve.node_metrics import NodeMetrics
from bot.cluster.pve.storages import Storage
from bot.cluster.pve.task_activity import RecentTasks
from bot.cluster.pve.tasks import BackupJobs
from bot.cluster.pve.usage import StorageUsage
from bot.core.action import NOT_QUERIED, FollowupReads, PerNode
from bot.core.i18n import Text, UserError
from bot.core.names import NodeName, truncate

STORAGE_KEY = "backup_storage"
_BYTES_PER_S = 50 << 20  # about half of what a gigabit link carries
_OVERHEAD_S = 600


class _BackupStorage(str):
    """A storage ID (`pve-storage-id`, JSONSchema.pm). Raises `UserError` if invalid."""

    SHOWN: ClassVar = "ID"

    def __new__(cls, word: str) -> Self:
        if not re.fullmatch(r"[A-Za-z][A-Za-z0-9._-]*", word):
            raise UserError(_INVALID_STORAGE.format(word=truncate(word)))
        return super().__new__(cls, word)


@dataclass(frozen=True)
class Args(guest_facts.Args):
    guest: GuestList
    storage: _BackupStorage | None = field(default=None, kw_only=True)


@dataclass(frozen=True, kw_only=True)
class Facts(guest_facts.Facts):
    job_files: PerNode[VzdumpJobs]
    pools: PerNode[PoolMembers]
    defaults: PerNode[VzdumpDefaults]
    metrics: PerNode[NodeMetrics]
    configs: PerNode[GuestConfigs] = NOT_QUERIED
    options: PerNode[BackupOptions] = NOT_QUERIED
    activity: PerNode[RecentTasks] = NOT_QUERIED
    schedule: PerNode[BackupJobs] = NOT_QUERIED
    archives: PerNode[GuestArchives] = NOT_QUERIED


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
        pool = self.facts.pools.by_node.get(self.node, PoolMembers()).by_id.get(guest.id, "")
        return [job for job in self.jobs if job.selects(guest.id, pool)]

    def storage_of(self, job: VzdumpJob) -> str:
        """Return the job's storage, or "" if it writes to a plain directory (VZDump.pm: new)."""
        if job.storage or job.has_dumpdir:
            return job.storage
        return self.defaults.get("storage", "" if "dumpdir" in self.defaults else "local")

    def job_storages(self, guest: Selected) -> list[str]:
        return [*dict.fromkeys(filter(None, map(self.storage_of, self.jobs_of(guest.entry))))]

    def job_for(self, guest: Selected) -> VzdumpJob | None:
        """Return the guest's job on the chosen storage."""
        return next((job for job in self.jobs_of(guest.entry) if self.storage_of(job) == self.storage_id), None)

    @cached_property
    def usable_storages(self) -> dict[str, Storage]:
        config = self.facts.storages.by_node.get(self.node)
        return {id_: storage for id_, storage in config.by_id.items() if self._is_usable(storage)} if config else {}

    def _is_usable(self, storage: Storage) -> bool:
        content = storage.options.get("content", "backup" if storage.type in {"pbs", "cephfs"} else "")
        is_available = not storage.is_disabled and self.node in (storage.nodes or (self.node,))
        return is_available and "backup" in re.split(r"[\s,;]+", content)

    @cached_property
    def storage_id(self) -> str:
        """The approved or given storage, else one that a job of every guest uses; "" if there is none."""
        if chosen := self.guests[0].facts.approved.get(STORAGE_KEY) or self.args.storage:
            return str(chosen)
        first, *others = map(self.job_storages, self.guests)
        common = [id_ for id_ in first if all(id_ in storages for storages in others)]
        return min(common, key=lambda id_: id_ not in self.usable_storages, default="")

    @property
    def archives(self) -> GuestArchives | None:
        return self.facts.archives.by_node.get(self.node)

    @property
    def active_storages(self) -> dict[str, StorageUsage] | None:
        metrics = self.facts.metrics.by_node.get(self.node)
        return metrics.usage.active_storages(self.node) if metrics and metrics.usage else None

    def excluded_disks(self, guest: Selected) -> tuple[str, ...]:
        return self.facts.options.by_node.get(self.node, BackupOptions()).excluded_disks.get(guest.id, ())

    def disks(self, guest: Selected) -> list[Disk]:
        """Return the volumes that the backup includes."""
        needs = self.facts.configs.by_node.get(self.node, GuestConfigs()).by_id.get(guest.id)
        current = (disk for disk in (needs.disks if needs else ()) if disk.is_attached and disk.holds_data)
        return [disk for disk in current if disk.key not in self.excluded_disks(guest)]

    def disk_size(self, guest: Selected) -> int:
        return sum(disk.size for disk in self.disks(guest))

    @property
    def duration_s(self) -> int:
        """A cautious estimate."""
        return _OVERHEAD_S + sum(map(self.disk_size, self.guests)) // _BYTES_PER_S


def plan_backups(args: Args, facts: Facts) -> list[NodeBackup]:
    by_node: dict[NodeName, list[Selected]] = {}
    for part in parts.split(unlock.SUBCOMMAND, args, facts):
        # A guest can migrate once its own task has ended, while another node's task goes on.
        node = NodeName(str(part.facts.approved.get("guest_node", part.guest.node)))
        by_node.setdefault(node, []).append(part.guest)
    return [NodeBackup(node, tuple(guests), args, facts) for node, guests in by_node.items()]


def followup_reads(args: Args, facts: Facts) -> FollowupReads:
    """Read each guest as `unlock` does, and ask each node for what concerns its task."""
    reads: dict[str, Any] = dict(parts.followup_reads(unlock.SUBCOMMAND, args, facts))
    for backup in plan_backups(args, facts):
        node = backup.node
        if not backup.guests[0].is_reachable:
            continue
        wanted = {}
        if backup.storage_id in backup.usable_storages:
            wanted["archives"] = GuestArchives.argv(node, backup.storage_id, (guest.id for guest in backup.guests))
        if not facts.approved:
            wanted |= {"configs": GuestConfigs.argv(node), "options": BackupOptions.ARGV, "activity": RecentTasks.ARGV}
            if any(job.is_enabled for job in backup.jobs):
                wanted["schedule"] = BackupJobs.ARGV
        for name, argv in wanted.items():
            reads.setdefault(name, {})[node] = argv
    return reads


_INVALID_STORAGE = Text("“{word}” is not a storage ID")
